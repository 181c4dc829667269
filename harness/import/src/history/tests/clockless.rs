//! Histories without a clock, and the format of Plume.

use super::*;

fn by_process(text: &str) -> History {
    let options = ReadOptions { process_order: true, ..ReadOptions::default() };
    let loaded = read_with(text.as_bytes(), &options).unwrap();
    assert_eq!((loaded.notices, loaded.disorder.is_some()), (Vec::new(), false));
    loaded.history
}

#[test]
fn only_the_order_of_each_process_remains() {
    // Client by client, each with a clock and indices of its own; invocations are optional.
    let history = by_process(
        "{:process 0 :time 90 :type :invoke :f :write :value 1}
         {:process 0 :time 80 :type :ok :f :write :value 1}
         {:process 0 :type :ok :f :read :value 1}
         {:process 1 :time 5 :type :ok :f :read :value 1}
         {:process 1 :time 7 :type :invoke :f :read}",
    );
    let wanted = ["#0 p0 write 1 -> 1", "#3 p1 read -> 1", "#2 p0 read -> 1", "#4 p1 read -> info"];
    assert_eq!(shown(&history), wanted);
    assert!(!history.has_real_time() && history.end() == danso_vocab::Time::ZERO);
    assert!(history.ops().all(|a| history.ops().all(|b| a.inv_rank() < b.res_rank())));
    assert!(history.ops().all(|op| history.op(op.id()).unwrap().row() == op.row()));
}

#[test]
fn plume_has_a_line_for_each_micro_operation() {
    let text = "w(1,5,0,10)\r\nr(1,0,3,11)\n\nr(2, 0, 0, 10)\nw(2,7,3,-1)\nr(9,9,3,-1)\nw(1,6,3,-1)\n\
                w(1,6,3,4)\nw(1,0,-1,-1)\nr(18446744073709551615,0,0,12)";
    let loaded = strict(text).unwrap();
    let wanted = [
        "#1 p0 txn [[w 1 5] [r 2 nil]] -> [[w 1 5] [r 2 0]]",
        "#2 p3 txn [[r 1 nil]] -> [[r 1 0]]",
        "#5 p3 txn [[w 2 7]] -> fail (aborted)",
        "#8 p3 txn [[w 1 6]] -> [[w 1 6]]",
        r#"#10 p0 txn [[r "18446744073709551615" nil]] -> [[r "18446744073709551615" 0]]"#,
    ];
    assert_eq!(shown(&loaded.history), wanted);
    assert!(!loaded.history.has_real_time());
    assert_eq!(loaded.history.initial(), Some(&0.into()));
    assert!(loaded.notices[1].starts_with("3×: lines were left out"), "{:?}", loaded.notices);
    // The initial state as a transaction.
    assert_eq!(
        strict("r(1,0,0,0)\nw(2,3,0,1)\nw(1,0,1,2)\nw(2,0,1,2)\n").unwrap().history.len(),
        2
    );
    for wrong in ["r(1,2,3)", "r(1,2,3,4,5)", "x(1,2,3,4)", "r(1,2,3,4", "r(1,,3,4)"] {
        let error = strict(&format!("{}{wrong}", "w(1,5,0,0)\n".repeat(20))).unwrap_err();
        assert_eq!(error.line, 21, "{wrong}");
    }
}

#[test]
fn reading_stops_when_asked_to() {
    for (head, line) in [
        ("", "{:process :nemesis :type :info}\n"),
        ("", "{\"process\":\"nemesis\",\"type\":\"info\"}\n"),
        ("", "r(1,0,0,0)\n"),
        ("", "{\"f\":\"read\",\"start\":1,\"end\":2}\n"),
        ("process,f,value,start,end\n", "0,read,1,1,2\n"),
    ] {
        let options = ReadOptions::default();
        options.stop.trip();
        let text = format!("{head}{}", line.repeat(40_000));
        let message = read_with(text.as_bytes(), &options).map(drop).unwrap_err().message;
        assert!(message.contains("stopped"), "{line}: {message}");
    }
}
