use super::*;
use crate::history::read_merged;

/// A request as etcd's tests write it, in short.
fn request(client: u32, call: u32, input: &str, output: &str) -> String {
    let end = call + 5;
    format!(
        "{{\"ClientId\":{client},\"Input\":{input},\"Call\":{call},\"Output\":{output},\"Return\":{end}}}\n"
    )
}

fn txn(conditions: &str, success: &str, failure: &str) -> String {
    format!(
        "{{\"Type\":\"txn\",\"Range\":null,\"Txn\":{{\"Conditions\":{conditions},\"OperationsOnSuccess\":[{success}],\"OperationsOnFailure\":[{failure}]}}}}"
    )
}

fn put(key: &str, value: &str, lease: u32) -> String {
    format!(
        "{{\"Type\":\"put-operation\",\"Put\":{{\"Key\":\"{key}\",\"Value\":{{\"Value\":\"{value}\",\"Hash\":0}},\"LeaseID\":{lease}}}}}"
    )
}

fn get(key: &str) -> String {
    format!(
        "{{\"Type\":\"range-operation\",\"Range\":{{\"Start\":\"{key}\",\"End\":\"\",\"Limit\":0}}}}"
    )
}

fn delete(key: &str) -> String {
    format!("{{\"Type\":\"delete-operation\",\"Delete\":{{\"Key\":\"{key}\"}}}}")
}

fn done(failure: bool, results: &str, revision: u32) -> String {
    format!(
        "{{\"Txn\":{{\"Failure\":{failure},\"Results\":[{results}]}},\"Range\":null,\"Revision\":{revision},\"Error\":\"\"}}"
    )
}

fn found(key: &str, value: &str, revision: u32) -> String {
    format!(
        "{{\"KVs\":[{{\"Key\":\"{key}\",\"Value\":{{\"Value\":\"{value}\"}},\"ModRevision\":{revision}}}],\"Count\":1,\"Deleted\":0}}"
    )
}

fn range(start: &str, end: &str, revision: u32) -> String {
    format!(
        "{{\"Type\":\"range\",\"Range\":{{\"Start\":\"{start}\",\"End\":\"{end}\",\"Limit\":0,\"Revision\":{revision}}},\"Txn\":null}}"
    )
}

const EMPTY: &str = "{\"KVs\":null,\"Count\":0,\"Deleted\":0}";
const FAILED: &str = "{\"Txn\":null,\"Range\":null,\"Revision\":0,\"Error\":\"timed out\"}";

#[test]
fn requests_on_one_key_are_read_write_and_cas() {
    let revision = |key: &str, revision: u32| {
        format!("[{{\"Key\":\"{key}\",\"ExpectedRevision\":{revision}}}]")
    };
    let first = [
        request(1, 10, &txn("null", &put("a", "1", 0), ""), &done(false, EMPTY, 2)),
        request(
            1,
            20,
            &range("a", "", 0),
            &format!("{{\"Range\":{},\"Revision\":2}}", found("a", "1", 2)),
        ),
        request(1, 30, &range("b", "", 0), "{\"Range\":{\"KVs\":[],\"Count\":0},\"Revision\":2}"),
        request(
            1,
            40,
            &txn(&revision("a", 2), &put("a", "2", 0), &get("a")),
            &done(false, EMPTY, 3),
        ),
        request(
            1,
            50,
            &txn(&revision("a", 2), &put("a", "3", 0), &get("a")),
            &done(true, &found("a", "2", 3), 3),
        ),
        request(1, 60, &txn(&revision("a", 3), &put("a", "4", 0), ""), FAILED),
        request(2, 70, &txn(&revision("c", 0), &put("c", "5", 0), ""), &done(false, EMPTY, 4)),
        request(2, 80, &txn(&revision("c", 3), &put("c", "6", 0), ""), &done(true, "", 4)),
        request(
            2,
            90,
            &txn("[]", &delete("c"), ""),
            &done(false, &EMPTY.replace("\"Deleted\":0", "\"Deleted\":1"), 5),
        ),
        request(2, 100, &txn("[]", &delete("c"), ""), &done(false, EMPTY, 5)),
        request(2, 110, "{\"Type\":\"defragment\",\"Defragment\":{}}", "{\"Defragment\":{}}"),
        request(
            2,
            120,
            &range("a", "", 2),
            &format!("{{\"Range\":{},\"Revision\":5}}", found("a", "1", 2)),
        ),
        request(2, 130, &txn("[]", &put("c", &"x".repeat(20), 0), ""), &done(false, EMPTY, 6)),
        request(
            2,
            140,
            &range("c", "", 0),
            "{\"Range\":{\"KVs\":[{\"Key\":\"c\",\"Value\":{\"Hash\":1525680021},\"ModRevision\":6}]},\"Revision\":6}",
        ),
    ];
    let loaded = read(&first.concat());
    let ops: Vec<String> =
        shown(&loaded).iter().map(|op| op.rsplit_once(' ').unwrap().0.to_owned()).collect();
    let hash = ops.last().unwrap().rsplit_once("-> ").unwrap().1.to_owned();
    assert!(hash.starts_with("\"hash "), "{hash}");
    assert_eq!(
        ops,
        [
            "p1 write a \"1\" -> ok",
            "p1 read a -> \"1\"",
            "p1 read b -> nil",
            "p1 cas a [\"1\" \"2\"] -> ok",
            "p1 read a -> \"2\"",
            "p1 cas a [\"2\" \"4\"] -> info (timed out)",
            "p2 cas c [nil \"5\"] -> ok",
            "p2 cas c [nil nil] -> fail (mismatch)",
            "p2 write c -> nil",
            "p2 read c -> nil",
            &format!("p2 write c {hash} -> ok"),
            &format!("p2 read c -> {hash}"),
        ]
    );
    assert!(loaded.notices.iter().any(|n| n.contains("--merge")), "{:?}", loaded.notices);
    assert!(
        loaded.notices.iter().any(|n| n.starts_with("2 requests are left out")),
        "{:?}",
        loaded.notices
    );
}

#[test]
fn requests_on_several_keys_are_checked_key_by_key_and_never_valid() {
    let both = txn("[]", &[put("a", "1", 0), get("b")].join(","), "");
    let one = request(1, 10, &both, &done(false, &[EMPTY, EMPTY].join(","), 2));
    let list = format!("{{\"Range\":{},\"Revision\":2}}", found("a", "1", 2));
    let two = request(2, 20, &range("a", "z", 0), &list);
    let leased = request(2, 30, &txn("[]", &put("d", "3", 7), ""), &done(false, EMPTY, 3));
    let unknown =
        request(2, 40, &txn("[]", &[put("a", "5", 0), put("b", "6", 0)].join(","), ""), FAILED);
    let files = [one, two + &leased + &unknown];
    let inputs = files.iter().map(|text| text.as_bytes());
    let loaded = read_merged(inputs, &ReadOptions::default()).unwrap();
    let mut ops: Vec<String> =
        shown(&loaded).iter().map(|op| op.split_once(' ').unwrap().1.to_owned()).collect();
    ops.sort();
    assert_eq!(
        ops,
        [
            "read a -> \"1\" 20-25",
            "read b -> nil 10-15",
            "txn [a b] -> info (timed out) 40-45",
            "txn [a b] -> nil 10-15",
            "write a \"1\" -> ok 10-15",
            "write a \"5\" -> info (timed out) 40-45",
            "write b \"6\" -> info (timed out) 40-45",
            "write d \"3\" -> ok 30-35",
            "write d -> info (lease) 30-35",
        ]
    );
    assert!(!loaded.notices.iter().any(|n| n.contains("--merge")), "{:?}", loaded.notices);
}
