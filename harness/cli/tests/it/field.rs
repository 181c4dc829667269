//! Histories from the field: the output of other tools, Windows and converters.

mod expected;
mod jepsen;
mod limits;
mod notations;

use std::path::Path;

use crate::harness::{Ran, danso};

/// Writes a history and checks it.
fn check(text: impl AsRef<[u8]>, args: &[&str]) -> Ran {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("h"), text).unwrap();
    danso(dir.path(), &[&["check", "h"], args].concat())
}

fn register(text: impl AsRef<[u8]>, more: &[&str]) -> Ran {
    check(text, &[&["--model", "register"], more].concat())
}

/// Events `process type f value time` as JSON lines.
fn events(events: &[&str]) -> String {
    let line = |event: &&str| {
        let words: Vec<&str> = event.split(' ').collect();
        let [process, kind, f, value, time] = words[..] else { panic!("{event}") };
        format!(
            "{{\"process\":{process},\"type\":\"{kind}\",\"f\":\"{f}\",\"value\":{value},\"time\":{time}}}\n"
        )
    };
    events.iter().map(line).collect()
}

/// Client by client. In the order of lines the read misses the write; by time they are concurrent.
const FALSE_ALARM: &[&str] = &[
    "0 invoke write 1 10000",
    "0 ok write 1 90000",
    "1 invoke read null 5000",
    "1 ok read null 50000",
];

/// In the order of lines the read comes after the write, by time it reads a future value.
const MISSED: &[&str] = &[
    "0 invoke write 1 10000",
    "0 ok write 1 20000",
    "1 invoke read null 2000",
    "1 ok read 1 5000",
];

#[test]
fn lines_that_contradict_timestamps_decide_nothing_alone() {
    let alarm = events(FALSE_ALARM);
    register(&alarm, &[])
        .exits(254)
        .says("line 3 has an earlier timestamp")
        .says("invalid in the order of lines, valid in the order of timestamps");
    register(&alarm, &["--order", "time"]).exits(0);
    register(&alarm, &["--order", "lines"]).exits(1);
    let missed = events(MISSED);
    register(&missed, &[]).exits(254).says("--order time or --order lines");
    register(&missed, &["--order", "time"]).exits(1);
    register(&missed, &["--order", "lines"]).exits(0);
    // Where both orders agree, there is a verdict and a note.
    let same = alarm
        .replace("\"read\",\"value\":null,\"time\":50000", "\"read\",\"value\":1,\"time\":50000");
    register(&same, &[]).exits(0).says("the verdict is the same in both orders");
    register(&same, &["--json"]).exits(0).says("the verdict is the same in both orders");
}

#[test]
fn proofs_and_small_histories_are_about_the_order_of_the_verdict() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    std::fs::write(dir.join("h"), events(MISSED)).unwrap();
    let model = ["--model", "register"];
    let run = |args: &[&str]| danso(dir, &[args, &model].concat());
    run(&["check", "h", "--order", "time", "--certificate", "c", "--report", "r.html"]).exits(1);
    danso(dir, &["verify", "c", "h", "--order", "time"]).exits(0).says("verified: invalid");
    danso(dir, &["verify", "c", "h"]).exits(0).says("in another order that their timestamps allow");
    danso(dir, &["verify", "c", "h", "--order", "lines"]).exits(1);
    run(&["shrink", "h", "--order", "time"]).exits(1);
    run(&["check", "shrunk.jsonl"]).exits(1);
    run(&["shrink", "h"]).exits(254).says("--order time or --order lines");
}

#[test]
fn a_process_is_sequential_even_if_its_clock_is_coarse() {
    let stale = events(&[
        "0 invoke write 1 1000",
        "0 ok write 1 2000",
        "0 invoke read null 2000",
        "0 ok read null 3000",
    ]);
    register(&stale, &[]).exits(1).says("stale-read");
    register(
        stale.replace("\"ok\",\"f\":\"read\",\"value\":null", "\"ok\",\"f\":\"read\",\"value\":1"),
        &[],
    )
    .exits(0);
    // Another process may have read at any time between.
    register(
        stale
            .replace("0,\"type\":\"invoke\",\"f\":\"read", "1,\"type\":\"invoke\",\"f\":\"read")
            .replace("0,\"type\":\"ok\",\"f\":\"read", "1,\"type\":\"ok\",\"f\":\"read"),
        &[],
    )
    .exits(0);
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("h"), &stale).unwrap();
    danso(dir.path(), &["check", "h", "--model", "register", "--certificate", "c"]).exits(1);
    danso(dir.path(), &["verify", "c", "h"]).exits(0).says("verified: invalid");
    let csv =
        "client,op,value,result,start,end\na,write,1,,0,10\na,read,,2,10,20\nb,write,2,,0,10\n";
    check(csv, &["--model", "register"]).exits(0);
    check(csv.replace(",2,10", ",0,10"), &["--model", "register", "--initial", "0"]).exits(1);
}

#[test]
fn lines_out_of_order_are_sorted_by_index() {
    let text = r#"{"index":0,"process":0,"type":"invoke","f":"write","value":1}
{"index":2,"process":0,"type":"ok","f":"write","value":1}
{"index":1,"process":1,"type":"invoke","f":"read","value":null}
{"index":3,"process":1,"type":"ok","f":"read","value":null}"#;
    register(text, &[]).exits(0).says("sorted by index");
}

#[test]
fn completions_may_name_the_value() {
    let chosen = "{:process 0, :type :invoke, :f :write, :value nil}
{:process 0, :type :ok, :f :write, :value 5}
{:process 1, :type :invoke, :f :read, :value nil}
{:process 1, :type :ok, :f :read, :value 5}";
    register(chosen, &[]).exits(0);
    register(chosen.replace("5}\n", "6}\n"), &[]).exits(1);
    let set = chosen.replace(":write", ":add").replace(":read, :value 5", ":read, :value [5]");
    check(&set, &["--model", "set"]).exits(0);
    // A write of unknown outcome may have stored the value that was read, so nothing is certain.
    let lost = "{:process 2, :type :invoke, :f :write, :value nil}
{:process 2, :type :info, :f :write, :value nil, :error :timeout}\n";
    let text = format!("{lost}{}", chosen.replace("5}\n", "6}\n"));
    register(&text, &[]).exits(2).says("the history does not name");
    register(&text, &["--certificate", "c"]).exits(2);
    register(format!("{lost}{chosen}"), &[]).exits(0);
}

#[test]
fn registers_begin_empty_unless_they_are_knossos() {
    let txn = "{:process 0, :type :invoke, :f :txn, :value [[:r :x nil]]}
{:process 0, :type :ok, :f :txn, :value [[:r :x nil]]}
{:process 0, :type :invoke, :f :txn, :value [[:w :x 1]]}
{:process 0, :type :ok, :f :txn, :value [[:w :x 1]]}";
    check(txn, &["--model", "multi-register"]).exits(0);
    let knossos = txn.replace(":r ", ":read ").replace(":w ", ":write ");
    let zero = knossos.replacen(
        "nil]]}\n{:process 0, :type :invoke",
        "0]]}\n{:process 0, :type :invoke",
        1,
    );
    check(zero, &["--model", "multi-register"]).exits(0).says("registers begin with 0");
}

#[test]
fn what_was_there_before_is_hinted_at() {
    let text = events(&[
        "0 invoke read null 1000",
        "0 ok read 0 2000",
        "1 invoke write 0 900000000",
        "1 fail write 0 900001000",
    ]);
    register(&text, &[]).exits(1).says("check with `--initial 0`");
    register(&text, &["--initial", "0"]).exits(0);
}

#[test]
fn spellings_and_encodings_are_read() {
    let log = "2031-03-04 09:10:11,001{GMT}\tINFO\t[jepsen test runner] jepsen.core: Running test:
{:name \"shop\"
 :concurrency 2}
2031-03-04 09:10:12,000{GMT}\tINFO\t[jepsen worker 0] jepsen.util: 0\t:invoke\t:write\t1
2031-03-04 09:10:12,010{GMT}\tINFO\t[jepsen worker 0] jepsen.util: 0\t:ok\t:write\t1
2031-03-04 09:10:12,020{GMT}\tINFO\t[jepsen worker 0] jepsen.util: 0\t:invoke\t:read\tnil
2031-03-04 09:10:12,030{GMT}\tINFO\t[jepsen worker 0] jepsen.util: 0\t:ok\t:read\t1\n";
    register(log, &[]).exits(0);
    let object =
        "{:process :nemesis, :type :info, :f :start, :value #object[shop.Cut 0x5d1a \"cut\"]}
{:process 0, :type :invoke, :f :write, :value 1}
{:process 0, :type :ok, :f :write, :value 1}
{:process 0, :type :invoke, :f :read}
{:process 0, :type :ok, :f :read, :value 1}";
    register(object, &[]).exits(0);
    register(events(&["0 invoke read null 0.5", "0 ok read null \"0.75\""]), &[]).exits(0);
    let stale = events(&[
        "0 invoke write 1 10",
        "0 ok write 1 20",
        "1 invoke read null 30",
        "1 ok read null 40",
    ]);
    let utf16: Vec<u8> =
        format!("\u{feff}{stale}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    register(utf16, &[]).exits(1);
    let numbered: String =
        (1..).zip(stale.lines()).map(|(i, line)| format!("{i:6}\t{line}\n")).collect();
    register(numbered, &[]).exits(254).says("remove the line numbers");
    let other = stale.replace("write", "store");
    register(&other, &["--as", "store=write"]).exits(1);
    let nameless = "{:type :invoke, :f :read}\n{:type :invoke, :f :write, :value 1}";
    register(nameless, &[]).exits(254).says("number the clients");
}

#[test]
fn several_histories_are_one_document() {
    let dir = tempfile::tempdir().unwrap();
    let good = events(&["0 invoke read null 10", "0 ok read null 20"]);
    std::fs::write(dir.path().join("a"), good).unwrap();
    std::fs::write(dir.path().join("b"), events(MISSED)).unwrap();
    let args = ["check", "a", "b", "--model", "register", "--json"];
    let said = danso(dir.path(), &args);
    said.exits(254);
    let all: serde_json::Value = serde_json::from_str(&said.out).unwrap();
    assert_eq!((&all[0]["history"], &all[0]["verdict"]), (&"a".into(), &"valid".into()));
    assert!(all[1]["error"].as_str().unwrap().contains("--order"), "{all}");
    let one = danso(dir.path(), &["check", "a", "--model", "register", "--json"]);
    let one: serde_json::Value = serde_json::from_str(&one.out).unwrap();
    assert_eq!(one["verdict"], "valid");
}

#[test]
fn models_are_suggested_by_operations() {
    let queue = events(&["0 invoke enqueue 1 10", "0 ok enqueue 1 20"]);
    let said = check(&queue, &[]);
    said.exits(254).says("fifo-queue").says("total-queue");
    assert!(!said.err.contains("mutex"), "{}", said.err);
    check(queue.replace("enqueue", "frob"), &[]).exits(254).says("--as");
}

#[test]
fn a_reader_who_stops_early_misses_no_file() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("h"), events(MISSED)).unwrap();
    let command = format!(
        "'{}' check h --model register --order time --report r.html --certificate c | true",
        crate::harness::DANSO
    );
    crate::harness::shell(dir.path(), &command).exits(0);
    for file in ["r.html", "c"] {
        assert!(Path::new(&dir.path().join(file)).exists(), "{file}");
    }
}
