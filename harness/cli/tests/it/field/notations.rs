//! Store folders, histories without a clock, completions only, and fractions.

use super::{check, events, register};
use crate::harness::{danso, shell};

#[test]
fn a_store_folder_stands_for_its_history() {
    let dir = tempfile::tempdir().unwrap();
    let script = "mkdir -p store/kv/1 store/kv/2; ln -s kv/2 store/latest
        printf '0\\t:invoke\\t:read\\tnil\\n0\\t:ok\\t:read\\tnil\\n' | tee store/kv/{1,2}/history.txt
        echo '{:process 0 :type :invoke :f :read} {:process 0 :type :ok :f :read :value 3}' |
            gzip > store/kv/2/history.edn.gz";
    shell(dir.path(), script).exits(0);
    let run = |command, folder| danso(dir.path(), &[command, folder, "--model", "register"]);
    run("check", "store/kv/1").exits(0).says("store/kv/1/history.txt");
    for folder in ["store/kv/2", "store/latest", "store"] {
        run("check", folder).exits(1).says("history.edn.gz");
    }
    run("shrink", "store/latest").exits(1);
    run("check", "store/kv").exits(254).says("not a run folder");
}

#[test]
fn without_a_clock_real_time_decides_nothing() {
    // In the order of lines, the first read is from the future and the last is stale.
    let lines = events(&[
        "1 invoke read null 1",
        "1 ok read 1 2",
        "0 invoke write 1 3",
        "0 ok write 1 4",
        "2 invoke read null 5",
        "2 ok read null 6",
    ]);
    let by_process =
        |text: &str, level| register(text, &["--order", "process", "--consistency", level]);
    register(&lines, &[]).exits(1);
    register(&lines, &["--order", "process"]).exits(2).says("--consistency sequential");
    for level in ["sequential", "causal", "read-your-writes", "all"] {
        by_process(&lines, level).exits(0).says("nothing was checked against real time");
    }
    by_process(&lines, "all").says("proven: sequential;");
    for level in ["linearizable", "last-write", "bounded-staleness", "causal,linearizable"] {
        by_process(&lines, level).exits(2);
    }
    let own_write_missed = lines.replace("\"process\":2", "\"process\":0");
    for level in ["sequential", "causal", "read-your-writes"] {
        by_process(&own_write_missed, level).exits(1);
    }
    let invented = lines.replace("\"write\",\"value\":1", "\"write\",\"value\":2");
    register(invented, &["--order", "process"]).exits(1);
}

#[test]
fn plume_has_sessions_but_no_clock() {
    let plume =
        |text: &str, more: &[&str]| check(text, &[&["--model", "rw-register"], more].concat());
    let sessions = ["--consistency", "strong-session-serializable"];
    let serial = "r(1,5,0,0)\nr(2,0,0,0)\nw(1,5,1,1)\nr(1,0,2,2)\n";
    plume(serial, &sessions).exits(0).says("keys begin with 0");
    plume(serial, &[]).exits(2).says("strict-serializable depends on real time");
    plume(serial, &["--consistency", "serializable", "--linearizable-keys"]).exits(2);
    plume(serial, &["--consistency", "serializable", "--anomalies", "G-single-realtime"]).exits(2);
    let own_write_missed = serial.replace("0,2,2", "0,1,2");
    plume(&own_write_missed, &["--consistency", "serializable"]).exits(0);
    plume(&own_write_missed, &sessions).exits(1);
    plume(&own_write_missed, &[]).exits(1);
    plume(&serial.replace("5,1,1", "5,1,-1"), &["--consistency", "read-committed"])
        .exits(1)
        .says("G1a");
    let dir = tempfile::tempdir().unwrap();
    for (text, code) in [(serial, 0), (&own_write_missed, 1)] {
        std::fs::write(dir.path().join("h"), text).unwrap();
        let args =
            ["check", "h", "--model", "rw-register", "--certificate", "c", "--report", "r.html"];
        danso(dir.path(), &[&args[..], &sessions].concat()).exits(code);
        danso(dir.path(), &["verify", "c", "h"]).exits(0);
    }
}

#[test]
fn completions_alone_keep_the_order_of_their_process() {
    let dir = tempfile::tempdir().unwrap();
    let stale =
        events(&["0 ok write 1 10", "1 ok write 3 15", "0 ok write 2 20", "0 ok read 1 30"]);
    std::fs::write(dir.path().join("h"), &stale).unwrap();
    let run = |args: &[&str]| danso(dir.path(), &[args, &["--model", "register"]].concat());
    run(&["check", "h", "--lenient", "--certificate", "c", "--report", "r.html"]).exits(1);
    run(&["verify", "c", "h", "--lenient"]).exits(0);
    run(&["shrink", "h", "--lenient"]).exits(1).says("shrunk.jsonl");
    run(&["check", "shrunk.jsonl"]).exits(1);
    register(stale.replace("1,\"time\":30", "3,\"time\":30"), &["--lenient"]).exits(0);
    register(stale.replace("1,\"time\":30", "2,\"time\":30"), &["--lenient"]).exits(0);
}

#[test]
fn fractions_are_compared_exactly() {
    let read = |written: &str, read: &str| {
        let (write, read) = (format!("0 invoke write {written} 1"), format!("0 ok read {read} 4"));
        register(events(&[&write, "0 ok write null 2", "0 invoke read null 3", &read]), &[])
    };
    read("1.50", "15e-1").exits(0);
    read("2.0", "2").exits(0);
    read("0.1", "0.10000000000000000001").exits(1);
    read("18446744073709551616", "18446744073709551617").exits(1);
}
