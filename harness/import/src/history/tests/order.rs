//! Lines, indices and timestamps that disagree about the order of events.

use danso_vocab::{Event, Time};
use proptest::prelude::*;

use super::round::{edn, events};
use super::*;

fn ordered(text: &str, order: Option<Order>) -> Result<Loaded, ReadError> {
    read_with(text.as_bytes(), &ReadOptions { order, ..ReadOptions::default() })
}

const BY_CLIENT: &str = r#"{"process":0,"type":"invoke","f":"write","value":1,"time":10000}
{"process":0,"type":"ok","f":"write","value":1,"time":90000}
{"process":1,"type":"invoke","f":"read","value":null,"time":5000}
{"process":1,"type":"ok","f":"read","value":null,"time":50000}
"#;

#[test]
fn contradictions_are_reported_with_their_first_line() {
    let loaded = ordered(BY_CLIENT, None).unwrap();
    let disorder = loaded.disorder.unwrap();
    assert_eq!((disorder.line, disorder.lines, disorder.numbered), (Some(3), 1, false));
    assert_eq!(disorder.step.as_nanos(), 85_000);
    assert_eq!(shown(&loaded.history), ["#0 p0 write 1 -> 1", "#2 p1 read -> nil"]);
    let sorted = ["#0 p1 read -> nil", "#1 p0 write 1 -> 1"];
    assert_eq!(shown(&loaded.history.by_time().unwrap()), sorted);
    let timed = ordered(BY_CLIENT, Some(Order::Time)).unwrap();
    assert_eq!(shown(&timed.history), sorted);
    assert!(timed.disorder.is_none());
    assert_eq!(timed.notices, ["events were sorted by time and numbered in that order"]);
    assert!(ordered(BY_CLIENT, Some(Order::Lines)).unwrap().disorder.is_none());
    let untimed = BY_CLIENT.replace(",\"time\":50000", "");
    assert!(ordered(&untimed, None).unwrap().disorder.is_none());
    let error = ordered(&untimed, Some(Order::Time)).unwrap_err();
    assert!(error.message.contains("no timestamps"), "{error}");
}

#[test]
fn steps_back_that_change_nothing_are_none() {
    // Two invocations, then two completions, each pair in reverse order.
    let text =
        "{:process 0 :type :invoke :f :read :time 5}{:process 1 :type :invoke :f :read :time 4}
{:process 0 :type :ok :f :read :time 9}{:process 1 :type :ok :f :read :time 8}";
    assert!(strict(text).unwrap().disorder.is_none());
    let timed = ordered(text, Some(Order::Time)).unwrap();
    assert_eq!(shown(&timed.history), ["#0 p1 read -> nil", "#1 p0 read -> nil"]);
}

#[test]
fn recorders_that_number_overlapping_operations_are_believed() {
    let line = |index, process, kind, time: i64| {
        format!("{{:index {index} :process {process} :type :{kind} :f :read :time {time}}}\n")
    };
    let text = |step: i64| {
        line(0, 0, "invoke", 1_000_000_000)
            + &line(1, 1, "invoke", 1_000_001_000)
            + &line(2, 0, "ok", 1_000_002_000)
            + &line(3, 2, "invoke", 1_000_002_000 - step)
            + &line(4, 1, "ok", 1_000_004_000)
    };
    let numbered = |text: &str| strict(text).unwrap().disorder.map(|disorder| disorder.numbered);
    assert_eq!(numbered(&text(0)), None);
    assert_eq!(numbered(&text(500)), Some(true));
    assert_eq!(numbered(&text(200_000_000)), Some(false));
    assert_eq!(numbered(&text(500).replacen(":index 0 ", "", 1)), Some(false));
    // A program that writes client after client can number lines as well.
    let by_client = (0..)
        .zip(BY_CLIENT.lines())
        .map(|(index, line)| line.replacen('{', &format!("{{\"index\":{index},"), 1) + "\n");
    assert_eq!(numbered(&by_client.collect::<String>()), Some(false));
}

#[test]
fn indices_order_lines() {
    let text = r#"{"index":0,"process":0,"type":"invoke","f":"write","value":1}
{"index":2,"process":0,"type":"ok","f":"write","value":1}
{"index":1,"process":1,"type":"invoke","f":"read","value":null}
{"index":3,"process":1,"type":"ok","f":"read","value":null}"#;
    let loaded = strict(text).unwrap();
    assert_eq!(shown(&loaded.history), ["#0 p0 write 1 -> 1", "#1 p1 read -> nil"]);
    assert_eq!(loaded.history.row(0).res_rank(), 2);
    assert!(loaded.notices[0].contains("sorted by index"), "{:?}", loaded.notices);
    let lines = ordered(text, Some(Order::Lines)).unwrap();
    assert_eq!(lines.history.row(0).res_rank(), 1);
    let twice = strict(&text.replace("\"index\":1", "\"index\":0")).unwrap_err();
    assert!(twice.message.contains("indices must grow, so sort the events by index"), "{twice}");
}

#[test]
fn a_history_that_is_none_in_any_order_is_refused_where_lines_go_wrong() {
    let text = "{:process 0 :type :invoke :f :read :time 5}\n{:process 0 :type :invoke :f :read :time 6}\n{:process 1 :type :invoke :f :read :time 2}";
    let error = strict(text).unwrap_err();
    assert_eq!((error.line, error.column), (2, 2));
    assert!(error.message.starts_with("p0 invokes `read` while its operation #0"), "{error}");
}

#[test]
fn a_completion_keeps_nothing_of_an_invocation_that_only_its_line_follows() {
    for (failed, later) in [("nil", "[2]"), ("[1]", "[nil]")] {
        let mut lines = [
            "{:time 0 :process 1 :type :invoke :f :read}\n".to_owned(),
            "{:time 1 :process 1 :type :ok :f :read}\n".to_owned(),
            "{:time 2 :process 0 :type :invoke :f :write :value [nil]}\n".to_owned(),
            format!("{{:time 3 :process 0 :type :fail :f :write :value {failed}}}\n"),
            format!("{{:time 4 :process 0 :type :invoke :f :write :value {later}}}\n"),
        ];
        let want = ordered(&lines.concat(), None).unwrap();
        lines.reverse();
        let sorted = ordered(&lines.concat(), Some(Order::Time)).unwrap();
        assert_eq!(shown(&sorted.history), shown(&want.history));
    }
}

/// Lines in another order: client by client, operation by operation, or random.
fn disarranged(lines: &[(usize, String)], how: u8, keys: &[u32]) -> String {
    let mut lines: Vec<(usize, &(usize, String))> = lines.iter().enumerate().collect();
    match how {
        0 => lines.sort_by_key(|(_, (process, _))| *process),
        1 => lines.reverse(),
        2 => lines.sort_by_key(|(_, (_, line))| line.contains(":invoke")),
        _ => lines.sort_by_key(|(at, _)| keys[at % keys.len()]),
    }
    lines.into_iter().map(|(_, (_, line))| format!("{line}\n")).collect()
}

proptest! {
    #[test]
    fn any_order_of_lines_is_the_same_history(
        events in events(),
        how in 0u8..4,
        indexed in any::<bool>(),
        keys in proptest::collection::vec(any::<u32>(), 1..30),
    ) {
        // Each event has a time of its own, so that there is only one order.
        let events = (0..).zip(events).map(|(i, (time, event))| (Time(time.0 + i), event));
        let events: Vec<(Time, Event)> = events.collect();
        let process = |event: &Event| match event {
            Event::Invoke { process, .. } | Event::Complete { process, .. } => process.0 as usize,
            Event::Note(_) => usize::MAX,
        };
        let text = edn(&events, 0);
        let text = if indexed { text } else {
            let index = |line: &str| line[line.find(", ").unwrap_or(0)..].replacen(", ", "{", 1);
            text.lines().map(|line| index(line) + "\n").collect()
        };
        let lines: Vec<(usize, String)> =
            events.iter().zip(text.lines()).map(|((_, e), line)| (process(e), line.to_owned())).collect();
        prop_assert_eq!(lines.len(), text.lines().count());
        let want = ordered(&text, None).unwrap();
        let shuffled = disarranged(&lines, how, &keys);
        // Refused where completions would have to give other operations their arguments.
        if let Ok(timed) = ordered(&shuffled, Some(Order::Time)) {
            prop_assert_eq!(seen(&timed.history), seen(&want.history), "{}", shuffled);
        } else {
            prop_assert!(shuffled.contains(":type :invoke, :f :write"), "{}", shuffled);
        }
        let read = ordered(&shuffled, None).unwrap();
        let sorted = match (indexed, &read.disorder) {
            (false, Some(_)) => match read.history.by_time() {
                Ok(sorted) => sorted,
                Err(_) => return Ok(()),
            },
            _ => read.history,
        };
        // Where nothing contradicts timestamps, only the numbers may differ.
        let ranks = |history: &History| -> Vec<_> {
            let overlaps = |a: danso_vocab::Op<'_>, b: danso_vocab::Op<'_>| a.res_rank() > b.inv_rank();
            let mut ops: Vec<_> = history.ops().collect();
            ops.sort_by_key(|op| op.inv_time());
            let each = |a: &danso_vocab::Op<'_>| ops.iter().map(|b| overlaps(*a, *b)).collect::<Vec<_>>();
            ops.iter().map(|op| (op.process(), op.arg().into_owned(), op.ret().map(|r| r.into_owned()), each(op))).collect()
        };
        prop_assert_eq!(ranks(&sorted), ranks(&want.history), "{}", shuffled);
    }
}
