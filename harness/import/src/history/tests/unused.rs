//! Fields of events that danso does not know, and `--field`.

use super::*;

/// Operations of process 0 as JSON lines: f, the other fields of the invocation, and those of the
/// completion.
fn lines(ops: &[(&str, &str, &str)]) -> String {
    let event = |kind, f, more: &str| {
        format!("{{\"process\":0,\"type\":\"{kind}\",\"f\":\"{f}\"{more}}}\n")
    };
    ops.iter().map(|(f, begin, end)| event("invoke", f, begin) + &event("ok", f, end)).collect()
}

fn with(text: &str, roles: &[&str]) -> Result<Loaded, ReadError> {
    let fields = roles.iter().map(|role| role.parse().unwrap()).collect();
    read_with(text.as_bytes(), &ReadOptions { fields, ..ReadOptions::default() })
}

/// These events in every notation that has names.
fn notations(lines: &str) -> [String; 3] {
    let array = format!("[{}]", lines.trim_end().replace('\n', ",\n"));
    let edn =
        lines.replace("{\"", "{:").replace(",\"", " :").replace("\":", " ").replace("null", "nil");
    [lines.to_owned(), array, edn]
}

#[test]
fn harmless_fields_are_named() {
    let text = lines(&[
        (
            "write",
            r#","value":7,"trace":"a91f","node":"db.local""#,
            r#","trace":"a91f","took":1.5"#,
        ),
        ("read", r#","trace":"77c0""#, r#","value":7,"trace":"77c0","took":0.5,"debug":[1]"#),
    ]);
    for text in notations(&text) {
        let notices = strict(&text).unwrap().notices;
        assert_eq!(notices.len(), 1, "{notices:?}");
        assert!(notices[0].contains("not used: debug, node, took, trace;"), "{notices:?}");
        let notices = with(&text, &["trace=ignore", "took=ignore"]).unwrap().notices;
        assert!(notices[0].contains("not used: debug, node;"), "{notices:?}");
        assert!(with(&text, &["trase=ignore"]).unwrap_err().message.contains("`trace`"));
        assert!(with(&text, &["took=latency"]).unwrap_err().message.contains("has events"));
    }
    let latin = b"{\"process\":0,\"type\":\"invoke\",\"f\":\"read\",\"msg\":\"caf\xe9\"}";
    assert!(read(&latin[..], &Options::default()).unwrap().notices[0].contains("msg"));
}

#[test]
fn a_field_that_carries_meaning_needs_a_role() {
    let one = r#","value":1"#;
    let cases: [(String, usize, &str, &str); 5] = [
        (
            lines(&[("write", one, ""), ("read", "", r#","value":null,"received":1"#)]),
            4,
            "received=result",
            "#2 p0 read -> 1",
        ),
        (
            lines(&[("read", "", one), ("write", r#","sent":1"#, "")]),
            3,
            "sent=value",
            "#2 p0 write 1 -> ok",
        ),
        (
            lines(&[
                ("write", r#","value":1,"object":"a""#, ""),
                ("write", r#","value":2,"object":"b""#, ""),
                ("read", r#","object":"a""#, one),
            ]),
            1,
            "object=key",
            "#4 p0 read a -> 1",
        ),
        (
            lines(&[
                ("write", one, r#","timed_out":false"#),
                ("write", one, r#","timed_out":true"#),
            ]),
            4,
            "timed_out:true=info",
            "#2 p0 write 1 -> info",
        ),
        (
            lines(&[
                ("write", one, r#","outcome":"ok""#),
                ("write", one, r#","outcome":"refused""#),
            ]),
            4,
            "outcome=status",
            "#2 p0 write 1 -> fail",
        ),
    ];
    for (text, line, role, last) in cases {
        for text in notations(&text) {
            let error = strict(&text).unwrap_err();
            assert!(error.message.contains(&format!("--field {role}")), "{text}{error}");
            assert_eq!(error.line, line, "{text}{error}");
            let loaded = with(&text, &[role]).unwrap();
            assert_eq!(
                (shown(&loaded.history).pop().unwrap(), loaded.notices),
                (last.to_owned(), vec![])
            );
            with(&text, &[&format!("{}=ignore", role.split([':', '=']).next().unwrap())]).unwrap();
        }
    }
}

#[test]
fn all_fields_of_an_event_may_have_other_names() {
    let text = r#"{"client":3,"phase":"invoke","op":"cas","table":"t","row":1,"from":1,"to":2,"at":10,"time":"noon"}
                  {"client":3,"phase":"ok","op":"cas","problem":"timeout","at":20}"#;
    let roles =
        "client=process phase=type op=f table=key row=key from=old to=new at=time problem=error";
    let loaded = with(text, &roles.split(' ').chain(["time=ignore"]).collect::<Vec<_>>()).unwrap();
    assert_eq!(shown(&loaded.history), ["#0 p3 cas [t 1] [1 2] -> info (timeout)"]);
    assert_eq!(loaded.history.end(), danso_vocab::Time(20));
}
