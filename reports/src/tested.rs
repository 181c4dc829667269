//! What was tested, in words: the rows of a section of the page, and a line for the terminal.

use std::collections::BTreeSet;

use danso_record::notes::Recorded;
use danso_record::notes::inspection::AssertionsRead;
use danso_record::{Record, inert, stat};
use danso_vocab::History;
use danso_vocab::plan::Observation;
use danso_vocab::results::FaultReport;
use danso_vocab::words::counted;

use crate::label::percent;

pub(crate) const FINDING: &str = "coverage";
/// The most items of one sort that are named.
const MAX_NAMED: usize = 5;

/// One aspect of a test.
pub(crate) struct Aspect {
    pub(crate) title: &'static str,
    /// What was measured, if anything.
    pub(crate) words: Option<String>,
    /// What the page says otherwise.
    pub(crate) otherwise: &'static str,
}

/// One of the statistics in [`stat`].
pub(crate) fn statistic(record: &Record<'_>, name: &str) -> Option<u64> {
    let finding = record.judgement.findings.iter().find(|finding| finding.checker == FINDING)?;
    finding.stats.get(name).copied()
}

/// danso asks for the leader only at intervals, and may miss a change.
pub(crate) fn leader_changes(count: u64) -> String {
    match count {
        0 => "no change of leader was seen".to_owned(),
        count => format!("at least {} of leader", counted(count, "change")),
    }
}

/// Milliseconds as seconds, rounded up to a tenth.
pub(crate) fn tenths(ms: u64) -> String {
    format!("{:.1} s", ms.div_ceil(100) as f64 / 10.0)
}

/// All aspects. A history without a run has only those that its operations show.
pub(crate) fn aspects(record: &Record<'_>) -> Vec<Aspect> {
    let get = |name: &str| statistic(record, name);
    let aspect = |title, words, otherwise| {
        let unmeasured = "not in these results; danso check measures it";
        Aspect { title, words, otherwise: get(stat::SUCCEEDED).map_or(unmeasured, |_| otherwise) }
    };
    let overlap = |name, what| {
        let (part, all) = (get(name)?, get(stat::SUCCEEDED)?);
        Some(format!("{part} of {} overlapped {what}", counted(all, "successful operation")))
    };
    let overlap = overlap(stat::OVERLAPPED_WRITE, "a write of their key")
        .or_else(|| overlap(stat::OVERLAPPED, "another on their key"));
    let mut aspects = vec![aspect("overlap", overlap, "")];
    if record.plan.is_some() {
        let served = get(stat::SERVED_MS).zip(get(stat::LOAD_MS));
        let served =
            served.map(|(part, all)| format!("nodes served {} of the time", percent(part, all)));
        let changes = get(stat::LEADER_CHANGES).map(leader_changes);
        let healed = get(stat::AFTER_HEALING)
            .map(|n| format!("{} succeeded after the last fault", counted(n, "operation")));
        let recovery =
            get(stat::RECOVERY_MS).map(|ms| format!("recovery took at most {}", tenths(ms)));
        let unloaded = get(stat::AFTER_LOAD)
            .map(|n| format!("{} began after the clients had stopped", counted(n, "fault")));
        let healed =
            [healed, recovery, unloaded].into_iter().flatten().reduce(|a, b| a + "; " + &b);
        aspects.extend([
            aspect("service", served, "the load did not begin"),
            aspect("leaders", changes, "no leader is known"),
            aspect("after healing", healed, "no fault was healed"),
        ]);
        aspects.extend(unreached_clients(record).map(|words| aspect("clients", Some(words), "")));
    }
    aspects
}

/// Why the faults could not reach the connections of client programs, if they were to.
pub(crate) fn unreached_clients(record: &Record<'_>) -> Option<String> {
    let why = record.plan?.requested.unreached_clients.as_ref()?;
    Some(format!("no faults at the connections of clients: {}", inert::brief(why, 120)))
}

/// What the test contains, but did not happen.
pub(crate) fn not_reached(record: &Record<'_>) -> Vec<String> {
    let judgement = record.judgement;
    let faults = |is: fn(&FaultReport) -> bool| {
        judgement.faults.iter().filter(move |it| is(it)).map(|it| format!("{} {}", it.id, it.kind))
    };
    let never_ok = judgement.counts.iter().filter(|(_, counts)| counts.ok == 0).map(|(f, _)| f);
    let all = [
        listed("never injected", faults(|it| it.start.is_none())),
        listed("no observed effect", faults(|it| it.start.is_some() && !it.took_effect())),
        listed("never succeeded", never_ok),
        listed("no success after healing", without_later_success(record).into_iter()),
        listed("never held", never_held(record.history).into_iter()),
    ];
    all.into_iter().flatten().collect()
}

/// The kinds of operations that succeeded only before the last fault had healed.
fn without_later_success<'h>(record: &Record<'h>) -> BTreeSet<&'h str> {
    let has_all_requests =
        record.plan.is_some_and(|plan| plan.observations.contains(&Observation::Obligations));
    let healed = record.judgement.faults.iter().filter_map(|fault| fault.stop).max();
    let Some(healed) = healed.filter(|_| has_all_requests) else { return BTreeSet::new() };
    let mut kinds = BTreeSet::new();
    for op in record.history.ops().filter(|op| op.is_ok()) {
        if op.inv_time() < healed {
            kinds.insert(op.f());
        } else {
            kinds.remove(op.f());
        }
    }
    kinds
}

/// The messages of the `sometimes` and `reachable` assertions that never held.
pub(crate) fn never_held(history: &History) -> Vec<String> {
    AssertionsRead::intact(history).into_iter().flat_map(|(.., read)| read.never_held).collect()
}

/// All of it in one line; `None` if nothing is known.
pub(crate) fn line(record: &Record<'_>) -> Option<String> {
    let mut parts: Vec<_> = aspects(record).into_iter().filter_map(|it| it.words).collect();
    let missed = not_reached(record);
    parts.extend((!missed.is_empty()).then(|| format!("not reached: {}", missed.join(", "))));
    (!parts.is_empty()).then(|| parts.join("; "))
}

fn listed(why: &str, mut names: impl Iterator<Item = impl std::fmt::Display>) -> Option<String> {
    let named: Vec<_> = names.by_ref().take(MAX_NAMED).map(|name| inert::clip(name, 60)).collect();
    let more = match names.count() {
        0 => String::new(),
        more => format!(" and {more} more"),
    };
    (!named.is_empty()).then(|| format!("{}{more} ({why})", named.join(", ")))
}
