//! The files of Jepsen 0.3.13.

use crate::harness::{Ran, danso};

fn check(name: &str, text: &str, model: &str) -> Ran {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join(name), text).unwrap();
    danso(dir.path(), &["check", name, "--model", model])
}

/// Operations of one process, each with its name, its argument, and the rest of its completion.
fn history(ops: &[(&str, &str, &str)]) -> String {
    let events = |(f, arg, end): &(&str, &str, &str)| {
        format!(
            "{{:process 0, :type :invoke, :f :{f}, :value {arg}}}\n{{:process 0, :f :{f}, :type {end}}}\n"
        )
    };
    ops.iter().map(events).collect()
}

#[test]
fn the_log_has_the_logger_print() {
    let log = |read: u32| {
        let events = [
            ":invoke\t:write\t1",
            ":ok\t:write\t1",
            ":invoke\t:read\tnil",
            &format!(":ok\t:read\t{read}"),
        ];
        events.map(|it| format!("2027-01-05 10:00:00,100{{GMT}}\tINFO\t[jepsen worker 0] jepsen.print: 0\t{it}\n")).concat()
    };
    check("jepsen.log", &log(1), "register").exits(0).says("2 operations");
    check("jepsen.log", &log(2), "register").exits(1);
}

#[test]
fn a_counter_is_nil_only_before_its_first_addition() {
    let (read, add) = (("read", "nil", ":ok, :value nil"), ("add", "3", ":ok, :value 3"));
    check("h.edn", &history(&[read, add, ("read", "nil", ":ok, :value 3")]), "counter").exits(0);
    check("h.edn", &history(&[add, read]), "counter").exits(1);
}

#[test]
fn an_unused_field_is_not_the_key_of_pairs() {
    let ops = [
        ("write", "[0 0]", ":ok, :value [0 0]"),
        ("write", "[1 2]", ":ok, :value [1 2]"),
        ("cas", "[0 [1 0]]", ":fail, :value [0 [1 0]], :error :mismatch, :found 0"),
        ("cas", "[1 [1 0]]", ":fail, :value [1 [1 0]], :error :mismatch, :found 2"),
        ("cas", "[0 [2 1]]", ":fail, :value [0 [2 1]], :error :mismatch, :found 0"),
        ("read", "[1 nil]", ":ok, :value [1 2]"),
    ];
    check("h.edn", &history(&ops), "cas-register").exits(0).says("[key value]");
}
