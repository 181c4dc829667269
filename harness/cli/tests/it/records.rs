//! `danso check` on histories with one record per operation, as applications log them.

mod effects;
mod expected;
mod fields;
mod limits;
mod outcomes;
mod traces;

use crate::harness::{danso, project};

#[test]
fn files_of_applications_are_decided() {
    let check = |args: &[&str]| danso(&project(), &[&["check"], args].concat());
    check(&["docs/examples/histories/requests.jsonl", "--model", "register"])
        .exits(1)
        .says("stale-read");
    check(&["docs/examples/histories/requests.csv", "--model", "cas-register"])
        .exits(0)
        .says("4 operations");
    check(&["docs/examples/histories/porcupine.json", "--model", "kv"])
        .exits(0)
        .says("nanoseconds");
}

#[test]
fn several_files_are_one_history() {
    let dir = tempfile::tempdir().unwrap();
    let proof = dir.path().join("proof.json");
    let (proof, etcd) = (proof.to_str().unwrap(), "docs/examples/histories/etcd");
    let one = "docs/examples/histories/etcd/client-1/operations.json";
    let two = "docs/examples/histories/etcd/client-2/operations.json";
    let model = ["--model", "cas-register"];
    let run = |args: &[&str]| danso(&project(), args);
    // Each client on its own reads values that it never wrote.
    run(&[&["check", one], &model[..]].concat()).exits(1).says("--merge");
    run(&[&["check", etcd, "--merge"], &model[..]].concat()).exits(0).says("3 operations");
    let certified = ["check", one, two, "--merge", "--json", "--certificate", proof];
    let said = run(&[&certified[..], &model].concat());
    said.exits(0);
    let results: serde_json::Value = serde_json::from_str(&said.out).unwrap();
    assert_eq!(results["verdict"], "valid");
    run(&["verify", proof, one, two, "--merge"]).exits(0).says("verified: valid");
    run(&["verify", proof, etcd, "--merge"]).exits(0);
    run(&["verify", proof, one, two]).exits(254).says("--merge");
}

#[test]
fn merged_files_can_be_shrunk_and_drawn() {
    let dir = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| std::fs::write(dir.path().join(name), text).unwrap();
    write("a.csv", "client,op,value,start,end\na,write,1,1,2\na,write,2,3,4\na,read,2,7,8\n");
    write("b.csv", "client,op,value,start,end\nb,read,1,5,6\n");
    let run = |args: &[&str]| danso(dir.path(), args);
    let common = ["a.csv", "b.csv", "--merge", "--model", "register"];
    run(&[&["check"], &common[..], &["--report", "r.html"]].concat())
        .exits(1)
        .says("a.csv and 1 more");
    assert!(std::fs::read_to_string(dir.path().join("r.html")).unwrap().contains("stale-read"));
    run(&[&["shrink"], &common[..], &["--out", "small.jsonl"]].concat()).exits(1);
    run(&["check", "small.jsonl", "--model", "register"]).exits(1);
    write("b.csv", "client,op,value,start,end\nb,read,1,5,soon\n");
    run(&[&["check"], &common[..]].concat())
        .exits(254)
        .says("b.csv:2:")
        .says("`soon` is not a time");
}

#[test]
fn requests_on_several_keys_keep_a_verdict_from_being_valid() {
    let dir = tempfile::tempdir().unwrap();
    let put = |key: &str| {
        format!(
            "{{\"Type\":\"put-operation\",\"Put\":{{\"Key\":\"{key}\",\"Value\":{{\"Value\":\"1\"}}}}}}"
        )
    };
    let text = format!(
        "{{\"ClientId\":1,\"Input\":{{\"Type\":\"txn\",\"Txn\":{{\"OperationsOnSuccess\":[{},{}]}}}},\"Call\":1,\"Output\":{{\"Txn\":{{\"Results\":[{{}},{{}}]}},\"Revision\":2}},\"Return\":2}}",
        put("x"),
        put("y")
    );
    std::fs::write(dir.path().join("operations.json"), text).unwrap();
    let check = ["check", "operations.json", "--model", "cas-register"];
    danso(dir.path(), &check).exits(2).says("txn");
}
