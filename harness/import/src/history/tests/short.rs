//! Lines in exactly the notation of danso take a shorter path than the same lines with a space.

use proptest::prelude::*;

use super::*;

/// An event of a few clients, which often follows from the ones before it.
#[derive(Clone, Debug)]
struct Likely {
    process: usize,
    f: &'static str,
    key: &'static str,
    value: &'static str,
    node: &'static str,
    /// How far index and time are ahead of those before.
    step: (i64, i64),
    /// 0 for what must come next in this process; other numbers for other events.
    odd: u32,
}

fn likely() -> impl Strategy<Value = Likely> {
    use proptest::sample::select;
    let f = select(vec!["read", "write", "write", "cas", "increment"]);
    let key = select(vec!["", "\"key\":\"a\",", "\"key\":\"a\",", "\"key\":\"b\",", "\"key\":7,"]);
    let value = select(vec!["null", "1", "2", "[1,2]", "\"x\"", "4294967296"]);
    let node = select(vec!["", ",\"node\":\"n2\"", ",\"node\":\"db\""]);
    let step =
        (prop_oneof![20 => Just(1), 1 => -1i64..4], prop_oneof![9 => 0i64..9, 1 => -9i64..0]);
    (0..4usize, f, key, value, node, step, 0u32..60).prop_map(
        |(process, f, key, value, node, step, odd)| Likely {
            process,
            f,
            key,
            value,
            node,
            step,
            odd,
        },
    )
}

/// A history in JSON lines.
fn written(events: &[Likely], first: &str) -> String {
    let mut text = first.to_owned();
    let mut open: [Option<&Likely>; 4] = [None; 4];
    let (mut index, mut time) = (0, 100);
    for event in events {
        (index, time) = (index + event.step.0, time + event.step.1);
        let Likely { process, value, .. } = event;
        let (kind, call) = match open[*process] {
            None => ("invoke", event),
            Some(call) => (["info", "fail", "ok"][event.odd.min(2) as usize], call),
        };
        let Likely { f, key, .. } = if event.odd == 3 { event } else { call };
        if event.odd != 4 {
            open[*process] = (kind == "invoke").then_some(event);
        }
        let node = if kind == "invoke" { event.node } else { "" };
        text += &format!(
            "{{\"index\":{index},\"time\":{time},\"process\":{process},\"type\":\"{kind}\",\"f\":\"{f}\",{key}\"value\":{value}{node}}}\n"
        );
    }
    text
}

/// Everything that comes out of reading.
fn result(text: &str, options: &ReadOptions) -> Result<String, (usize, String)> {
    let loaded = read_with(text.as_bytes(), options).map_err(|e| (e.line, e.message))?;
    let Loaded { history, notices, disorder, .. } = loaded;
    // Which values share an id matters, but not which id that is.
    let ids = history.ops().flat_map(|op| [op.key_id(), Some(op.arg_id()), op.ret_id()]);
    let ids: Vec<Option<u32>> = ids.collect();
    let values: Vec<_> = ids.iter().map(|id| ids.iter().position(|other| other == id)).collect();
    let times: Vec<_> = history.ops().map(|op| (op.inv_time(), op.res_time())).collect();
    Ok(format!("{:?} {values:?} {times:?} {notices:?} {disorder:?}", seen(&history)))
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(3000))]

    #[test]
    fn a_space_changes_nothing(
        events in proptest::collection::vec(likely(), 1..30),
        native in any::<bool>(),
        lenient in any::<bool>(),
        order in proptest::sample::select(vec![None, Some(Order::Lines), Some(Order::Time)]),
        independent in proptest::option::of(any::<bool>()),
    ) {
        let first = r#"{"format":1,"index":0,"time":0,"process":"nemesis","type":"info","f":"history","value":null}"#;
        let text = written(&events, &if native { format!("{first}\n") } else { String::new() });
        let options = ReadOptions { lenient, order, independent, ..ReadOptions::default() };
        let spaced = text.replace("{\"index\"", "{ \"index\"");
        prop_assert_eq!(result(&text, &options), result(&spaced, &options), "{}", text);
    }
}

#[test]
fn most_likely_events_are_histories() {
    use proptest::strategy::ValueTree;
    let mut runner = proptest::test_runner::TestRunner::deterministic();
    let events = proptest::collection::vec(likely(), 1..30);
    let mut drawn = (0..300).map(|_| events.new_tree(&mut runner).unwrap().current());
    let mut read = 0;
    drawn.by_ref().for_each(|events| read += u32::from(strict(&written(&events, "")).is_ok()));
    assert!(read > 60, "{read} of 300");
}

/// Long blocks are parsed by a second thread, which also counts their lines.
#[test]
fn an_error_has_its_line_number_after_lines_of_any_kind() {
    let mut text = String::new();
    for index in 0..150 {
        let kind = ["invoke", "ok"][index % 2];
        let end = ["\n", "\n", "\n", "\r\n", "\n\n", " \n", "\n \t\n\n"][index % 7];
        text += &format!(r#"{{"index":{index},"time":{index},"process":0,"type":"{kind}","#);
        text += &format!(r#""f":"read","value":null}}{end}"#);
        let wrong = format!("{text}{{\"index\":}}\n{text}");
        let (line, _) = result(&wrong, &ReadOptions::default()).unwrap_err();
        assert_eq!(line, text.lines().count() + 1, "after {index}");
    }
}
