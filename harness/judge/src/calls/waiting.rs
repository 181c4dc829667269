//! Who still waits for what at the end of a run.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use danso_record::notes::{HalfOpenConnection, Phase, Recorded};
use danso_record::{Record, inert};
use danso_vocab::point::LoggedCall;

/// A shorter wait may be a slow answer.
const LEAST_WAIT: Duration = Duration::from_secs(2);
/// The most waits that are named.
const MAX_WAITS: usize = 2;

/// A sentence for each of the calls whose reply has been missing longest at the end of the run. Their
/// callers have not been restarted since, nor used that connection again.
pub fn waiting(record: &Record<'_>, log: &[LoggedCall]) -> Vec<String> {
    let (timeline, names) = (&record.timeline, record.names());
    let end = timeline.phase(Phase::End).unwrap_or(record.history.end());
    let half_open = HalfOpenConnection::intact(record.history);
    let disturbed: BTreeSet<_> =
        timeline.faults.injected.iter().filter_map(|fault| fault.what.hit()?.call).collect();
    let last_calls: BTreeMap<_, _> = log.iter().map(|call| (call.connection, call)).collect();
    let opened: BTreeMap<_, _> =
        log.iter().rev().map(|call| (call.connection, call.sent)).collect();
    let latest: BTreeMap<_, _> =
        log.iter().map(|call| ((call.caller, &call.point), call.number)).collect();
    let sentence = |call: &LoggedCall| {
        let [caller, callee] = [call.caller, call.callee].map(|node| names.name(node));
        let has_ended =
            |node| timeline.nodes.ends(node, end).any(|it| it.time >= opened[&call.connection]);
        let is_half_open = half_open.iter().any(|(.., it)| {
            it.peer.as_ref() == Some(&caller) && it.node == callee && it.period_ns.1 >= end.0
        });
        let is_unanswered = call.replied.is_none();
        let connection = match () {
            () if has_ended(call.caller) => return None,
            () if is_half_open && (is_unanswered || disturbed.contains(&call.number)) => {
                ", on a half-open connection, which needs a timeout or a keepalive"
            }
            // A caller that has made the call again has probably given up on this one.
            () if latest[&(call.caller, &call.point)] != call.number => return None,
            () if is_unanswered && !call.is_cut && !has_ended(call.callee) => "",
            () => return None,
        };
        let (seconds, point) = ((end - call.sent).as_secs(), inert::brief(&call.point, 60));
        Some(format!("{caller} has had no reply to `{point}` for {seconds} s{connection}"))
    };
    let is_old = |call: &&LoggedCall| {
        !call.has_client()
            && end - call.sent >= LEAST_WAIT
            && last_calls[&call.connection].number == call.number
    };
    log.iter().filter(is_old).filter_map(sentence).take(MAX_WAITS).collect()
}
