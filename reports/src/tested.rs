//! What was tested, in words: the rows of a section of the page, and a line for the terminal.

use danso_vocab::Value;
use danso_vocab::results::FaultReport;
use danso_vocab::words::counted;

use crate::label::percent;
use crate::notes::never_held;
use crate::{Record, inert};

/// The names of the statistics of the finding `coverage`.
pub mod stat {
    /// In the finding `serial`: what precedes the path of each ignored field.
    pub const IGNORED: &str = "ignored ";
    /// The operations that succeeded.
    pub const SUCCEEDED: &str = "succeeded";
    /// Those that overlapped a successful write of their key.
    pub const OVERLAPPED_WRITE: &str = "overlapped-a-write";
    /// In its place if no workload declares the reads: those that overlapped any other of their key.
    pub const OVERLAPPED: &str = "overlapped";
    /// The duration of the load.
    pub const LOAD_MS: &str = "load-ms";
    /// The mean part of it in which a node served.
    pub const SERVED_MS: &str = "served-ms";
    /// How often another node became a leader.
    pub const LEADER_CHANGES: &str = "leader-changes";
    /// The operations that succeeded after the last fault.
    pub const AFTER_HEALING: &str = "succeeded-after-healing";
    /// The time from the end of the last fault until each kind of operation had succeeded again.
    pub const RECOVERY_MS: &str = "recovery-ms";
    /// The faults that began when the clients had stopped.
    pub const AFTER_LOAD: &str = "faults-after-the-load";
}

const FINDING: &str = "coverage";
/// The note with the operations that were tried again after the final reads, as the engine writes it.
const RECOVERY: &str = "recovery";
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

/// All aspects. A history without a run has only those that its operations show.
pub(crate) fn aspects(record: &Record<'_>) -> Vec<Aspect> {
    let finding = record.results.findings.iter().find(|finding| finding.checker == FINDING);
    let get = |name: &str| finding?.stats.get(name).copied();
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
        let changes = get(stat::LEADER_CHANGES)
            .map(|n| format!("at least {} of leader", counted(n, "change")));
        let healed = get(stat::AFTER_HEALING)
            .map(|n| format!("{} succeeded after the last fault", counted(n, "operation")));
        let recovery = get(stat::RECOVERY_MS)
            .map(|ms| format!("recovery took at most {:.1} s", ms.div_ceil(100) as f64 / 10.0));
        let unloaded = get(stat::AFTER_LOAD)
            .map(|n| format!("{} began after the clients had stopped", counted(n, "fault")));
        let healed =
            [healed, recovery, unloaded].into_iter().flatten().reduce(|a, b| a + "; " + &b);
        aspects.extend([
            aspect("service", served, "the load did not begin"),
            aspect("leaders", changes, "no leader is known"),
            aspect("after healing", healed, "no fault was healed"),
        ]);
    }
    aspects
}

/// What the test contains, but did not happen.
pub(crate) fn not_reached(record: &Record<'_>) -> Vec<String> {
    let results = record.results;
    let faults = |is: fn(&FaultReport) -> bool| {
        results.faults.iter().filter(move |it| is(it)).map(|it| format!("{} {}", it.id, it.kind))
    };
    let never_ok = results.counts.iter().filter(|(_, counts)| counts.ok == 0).map(|(f, _)| f);
    let notes = record.history.notes().filter(|(_, _, note)| note.f == RECOVERY);
    let kinds = notes.filter_map(|(_, _, note)| note.value.get("kinds")?.list()).flatten();
    let kinds = kinds.filter(|kind| kind.get("node").is_none_or(Value::is_nil));
    let not_again = kinds.filter(|kind| kind.get("ok") == Some(&Value::Int(0)));
    let all = [
        listed("never injected", faults(|it| it.start.is_none())),
        listed("no observed effect", faults(|it| it.start.is_some() && !it.took_effect())),
        listed("never succeeded", never_ok),
        listed("no success after healing", not_again.filter_map(|kind| kind.get("f")?.str())),
        listed("never held", never_held(record.history).into_iter()),
    ];
    all.into_iter().flatten().collect()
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
