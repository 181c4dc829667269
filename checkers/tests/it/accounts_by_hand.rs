//! Small histories as users record them, with operations of other names and clients that read once.

use danso_checkers::find;
use danso_import::history::{Options, read};
use danso_vocab::{Finding, Limits, Value, Verdict};

fn check(history: &str, what: &str) -> Finding {
    let path = format!("{}/tests/histories/{history}.jsonl", env!("CARGO_MANIFEST_DIR"));
    let text = std::fs::read(path).unwrap();
    let history = read(&text[..], &Options::default()).unwrap().history;
    find(what).unwrap().starting(Value::Nil).unwrap().check(&history, &Limits::default())
}

#[test]
fn operations_of_other_names_are_asked_about() {
    for (history, what, hint) in [
        ("queue-other-name", "total-queue", "--as publish=enqueue"),
        ("bank-other-name", "bank", "--as deposit=transfer"),
        ("bank-other-name", "bank-negative-balances", "--as deposit=transfer"),
        ("queue-other-name", "set", "--as dequeue=read"),
    ] {
        let finding = check(history, what);
        assert_eq!(finding.verdict, Verdict::Unknown, "{history}: {}", finding.reason);
        assert!(finding.reason.contains(hint), "{history}: {}", finding.reason);
    }
    for what in ["set", "set-full"] {
        assert_eq!(check("set-other-name", what).verdict, Verdict::Valid, "{what}");
    }
    // One final read does not show that replicas agree.
    assert_eq!(check("set-other-name", "g-set").verdict, Verdict::Unknown);
}

#[test]
fn an_element_that_a_later_read_shows_is_not_lost() {
    for what in ["set", "set-full"] {
        let finding = check("set-late-reader", what);
        assert_eq!(finding.verdict, Verdict::Valid, "{what}: {}", finding.reason);
    }
    assert_eq!(check("set-late-reader", "set-full").stats["stale"], 1);
}
