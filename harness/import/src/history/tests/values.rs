//! Values that only completions contain.

use super::*;

#[test]
fn updates_take_the_value_of_their_completion() {
    let cases = [
        ("write", "nil", "5", "write 5 -> 5"),
        ("add", "nil", "5", "add 5 -> 5"),
        ("enqueue", "nil", "[1 2]", "enqueue [1 2] -> [1 2]"),
        (
            "txn",
            "[[:r x nil] [:w y nil]]",
            "[[:r x 3] [:w y 7]]",
            "txn [[r x nil] [w y 7]] -> [[r x 3] [w y 7]]",
        ),
        // Results, not arguments.
        ("dequeue", "nil", "5", "dequeue -> 5"),
        ("read", "nil", "5", "read -> 5"),
        ("add", "nil", "true", "add -> true"),
        ("write", "nil", "nil", "write -> nil"),
        ("write", "3", "nil", "write 3 -> ok"),
    ];
    for (f, arg, ret, want) in cases {
        let line = |kind, value: &str| format!("0\t:{kind}\t:{f}\t{value}\n");
        let txt = line("invoke", arg) + &line("ok", ret);
        assert_eq!(shown(&strict(&txt).unwrap().history), [format!("#0 p0 {want}")], "{txt}");
        let map =
            |kind, value: &str| format!("{{:process 0 :type :{kind} :f :{f} :value {value}}}");
        let edn = map("invoke", arg) + &map("ok", ret);
        assert_eq!(shown(&strict(&edn).unwrap().history), [format!("#0 p0 {want}")], "{edn}");
    }
}

#[test]
fn keyed_values_too() {
    let text = "{:process 0 :type :invoke :f :write :value [7 nil]}{:process 0 :type :ok :f :write :value [7 5]}
{:process 0 :type :invoke :f :read :value [7 nil]}{:process 0 :type :ok :f :read :value [7 5]}";
    for independent in [None, Some(true)] {
        let loaded = read(text.as_bytes(), &Options { independent, ..Options::default() }).unwrap();
        assert_eq!(shown(&loaded.history), ["#0 p0 write 7 5 -> 5", "#2 p0 read 7 -> 5"]);
    }
    let keyed = text.replace("[7 nil]", "nil :key 7").replace("[7 5]", "5 :key 7");
    assert_eq!(shown(&strict(&keyed).unwrap().history)[0], "#0 p0 write 7 5 -> 5");
}

#[test]
fn a_value_that_is_nowhere_may_be_any() {
    let chosen = "{:process 0 :type :invoke :f :write}{:process 0 :type :ok :f :write :value 5}\n";
    let lost = "{:process 1 :type :invoke :f :write}{:process 1 :type :info :f :write}\n";
    let unrecorded = |text: &str| {
        strict(text).unwrap().history.unrecorded().map(|op| op.id().0).collect::<Vec<_>>()
    };
    assert_eq!(unrecorded(&format!("{chosen}{lost}")), [2]);
    assert_eq!(unrecorded(lost), [0]);
    assert_eq!(unrecorded(&lost.replace(":info", ":fail")), [0; 0]);
    // The `info` may contain the value.
    let body = lost.replace(":info :f :write", ":info :f :write :value 8");
    let loaded = strict(&format!("{chosen}{body}")).unwrap();
    assert_eq!(shown(&loaded.history)[1], "#2 p1 write 8 -> info");
    assert_eq!(loaded.history.unrecorded().count(), 0);
    // An update that has its value elsewhere can mean nil.
    let nil = "{:process 2 :type :invoke :f :write :value 3}\n";
    assert_eq!(unrecorded(&format!("{nil}{lost}")), [0; 0]);
}

#[test]
fn equal_numbers_are_equal_values_in_every_format() {
    let json =
        |value: &str| format!(r#"{{"process":0,"type":"invoke","f":"write","value":{value}}}"#);
    let texts = [
        json("[1.50,2.0,18446744073709551616]"),
        format!("[{}]", json("[15e-1,2e0,1.8446744073709551616e19]")),
        "{:process 0 :type :invoke :f :write :value [1.50M 4/2 18446744073709551616N]}".to_owned(),
        "0\t:invoke\t:write\t[3/2 2.0 18446744073709551616]\n".to_owned(),
    ];
    for text in texts {
        let wanted = r#"#0 p0 write ["1.5" 2 "18446744073709551616"] -> info"#;
        assert_eq!(shown(&strict(&text).unwrap().history), [wanted], "{text}");
    }
}

#[test]
fn the_values_of_one_event_are_limited() {
    let most = crate::quota::MAX_VALUES;
    let edn = |list: String| format!("{{:process 0 :type :invoke :f :add :value [{list}]}}");
    let json =
        |list: String| format!(r#"{{"process":0,"type":"invoke","f":"add","value":[{list}]}}"#);
    for text in [
        edn("1 ".repeat(most) + "1"),
        edn("1 ".repeat(2 * most)),
        edn(":a ".repeat(most)),
        edn("{1 2} ".repeat(most / 10)),
        edn(format!("#{{{}}}", "1 ".repeat(most))),
        json("1,".repeat(most) + "1"),
        json("{},".repeat(most / 10) + "1"),
        format!("0\t:invoke\t:add\t[{}]\n", "1 ".repeat(most)),
    ] {
        let message = strict(&text).map(drop).unwrap_err().message;
        assert!(message.contains("values in one event"), "{}: {message}", &text[..60]);
    }
    // Each event has the whole limit.
    let large = edn("1 ".repeat(most - 100));
    let two = format!("{large}{}", large.replace(":process 0", ":process 1"));
    assert_eq!(strict(&two).unwrap().history.len(), 2);
}
