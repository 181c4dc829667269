use danso_vocab::codec::json;

use super::*;
use crate::client;

/// The settings of a target with the roles web, hotel and none, and this client.
fn settings(client: &str) -> Settings {
    let roles =
        r#"[{"name":"web","nodes":2},{"name":"hotel","nodes":1},{"name":"none","nodes":0}]"#;
    let all = json::from_str(&format!(r#"{{"role":{roles},"client":{client}}}"#)).unwrap();
    all.map().unwrap().clone()
}

fn http(op: &str) -> String {
    format!(r#"{{"kind":"http","ops":{{"f":{{{op}}},"g":{{{GET}}}}}}}"#)
}

const GET: &str = r#""send":"GET /","ok":{"200":"text"}"#;

#[test]
fn operations_of_all_clients_are_supported() {
    for op in [
        format!(r#""role":"hotel",{GET}"#),
        format!(r#""role":"{{service}}","steps":[{{{GET}}}]"#),
        r#""client":{"kind":"command","role":"hotel","command":["cat"]}"#.to_owned(),
        r#""client":{"kind":"tcp-line"},"send":"GET {hotel:1.addr}","ok":{"OK":"nil"}"#.to_owned(),
    ] {
        let (protocol, _) = client::build(&settings(&http(&op))).unwrap();
        assert_eq!(protocol.supported_ops().unwrap(), ["f", "g"], "{op}");
    }
    let program = r#"{"kind":"command","command":["cat"],"ops":{"f":{"role":"hotel"}}}"#;
    assert_eq!(client::build(&settings(program)).unwrap().0.supported_ops(), None);
}

#[test]
fn mistakes_name_their_key_and_the_fix() {
    let with = |keys: &str| http(&format!("{keys},{GET}"));
    let program =
        |op: &str| format!(r#"{{"kind":"command","command":["cat"],"ops":{{"f":{op}}}}}"#);
    for (client, at, says) in [
        (with(r#""role":"hotle""#), "role", "did you mean `hotel`?"),
        (with(r#""role":"none""#), "role", "has no nodes"),
        (with(r#""role":"{kye}""#), "role", "did you mean `{key}`?"),
        (with(r#""role":3"#), "role", "not a role's name"),
        (with(r#""rol":"web""#), "rol", "did you mean `role`?"),
        (with(r#""client":"http""#), "client", "write client = {"),
        (with(r#""client":{"kind":"htp"}"#), "client.kind", "did you mean `http`?"),
        (with(r#""client":{"kind":"http","prot":1}"#), "client.prot", "did you mean `port`?"),
        (with(r#""client":{"kind":"http","role":"db"}"#), "client.role", "there is no role `db`"),
        (with(r#""body":"{hotel:2.addr}""#), "body", "as in {db:1.addr}"),
        (http(&format!(r#""steps":[{{"role":"web",{GET}}}]"#)), "steps.0.role", "out of this step"),
        (program(r#"{"send":"x"}"#), "send", "has only `role` and `client`"),
    ] {
        let error = client::build(&settings(&client)).err().unwrap();
        assert_eq!(error.at.join("."), format!("client.ops.f.{at}"), "{error}");
        assert!(error.why.contains(says), "{error}");
    }
}

#[test]
fn the_role_of_a_call_is_checked() {
    let settings = settings(&http(&format!(r#""role":"{{service}}",{GET}"#)));
    let of = |service: &str| Call::new("f", Value::from_entries([("service", service.into())]));
    assert_eq!(check_role(&settings, &of("hotel")), Ok(()));
    assert_eq!(check_role(&settings, &Call::new("f", ())), Ok(()));
    let error = check_role(&settings, &of("car")).unwrap_err().to_string();
    assert!(error.starts_with("client.ops.f.role: there is no role `car`"), "{error}");
}
