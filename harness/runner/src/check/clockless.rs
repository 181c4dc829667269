//! Verdicts on histories without a clock.
//!
//! All their operations are concurrent, so an anomaly is certain. But a guarantee that involves real
//! time has not been tested, and does not count as satisfied.

use danso_vocab::{Checker, Finding, IsolationLevels, LevelStatus, Value, Verdict};

const NO_CLOCK: &str = "only the order within each process is known";

/// Checkers without levels whose guarantees do not depend on when operations ran.
const TIMELESS: [&str; 3] = ["bank", "long-fork", "echo"];

/// Whether the definition of an isolation or consistency level refers to real time.
fn needs_real_time(level: &str) -> bool {
    let strong = level.starts_with("strong-") && !level.starts_with("strong-session-");
    let others =
        ["strict-serializable", "linearizable", "last-write", "eventual", "bounded-staleness"];
    strong || others.contains(&level)
}

/// Withdraws what a checker has concluded from the absence of real-time order.
pub(super) fn qualify(
    checker: &dyn Checker,
    finding: &mut Finding,
    mut levels: Option<&mut IsolationLevels>,
) {
    let untested = untested(checker, levels.as_deref());
    for level in levels.iter_mut().flat_map(|levels| &mut levels.levels) {
        if level.status == LevelStatus::Allowed && needs_real_time(&level.name) {
            level.status = LevelStatus::Undecided;
        }
    }
    let survey = levels.filter(|levels| levels.required.is_empty());
    let proven = survey.map(|levels| strongest_allowed(levels)).unwrap_or_default();
    if finding.verdict == Verdict::Valid && !proven.is_empty() {
        finding.reason += &format!("; proven: {}", proven.join(", "));
    }
    match (finding.verdict, untested) {
        (Verdict::Valid, Some((what, fix))) => {
            finding.verdict = Verdict::Unknown;
            finding.reason = format!("{what} depends on real time, but {NO_CLOCK}: {fix}");
        }
        (Verdict::Invalid, _) => {}
        _ => finding.reason += &format!("; {NO_CLOCK}, so nothing was checked against real time"),
    }
}

/// The levels that hold and that no other such level implies.
fn strongest_allowed(levels: &IsolationLevels) -> Vec<&str> {
    let allowed = || levels.levels.iter().filter(|level| level.status == LevelStatus::Allowed);
    let strongest =
        allowed().filter(|level| !allowed().any(|other| other.implies.contains(&level.name)));
    strongest.map(|level| &*level.name).collect()
}

/// A requirement that involves real time, and what to ask for instead.
fn untested(checker: &dyn Checker, levels: Option<&IsolationLevels>) -> Option<(String, String)> {
    let weaker = |level: &str| format!("choose a level without it, as in --consistency {level}");
    let Some(levels) = levels else {
        let fix = match checker.name() {
            name if TIMELESS.contains(&name) => return None,
            "linearizable" => weaker("sequential"),
            _ => "record all operations with one clock".to_owned(),
        };
        return Some((format!("the check `{}`", checker.name()), fix));
    };
    let params = checker.txn_certifier().map(|certifier| certifier.params());
    let fix = match params {
        Some(_) => weaker("strong-session-serializable"),
        None => weaker("sequential"),
    };
    if let Some(level) = levels.required.iter().find(|level| needs_real_time(level)) {
        return Some((level.to_string(), fix));
    }
    let param = |name: &str| params.as_ref().and_then(|params| params.get(name));
    let mut anomalies = param("anomalies").and_then(Value::str).unwrap_or_default().split(',');
    let option = match param("linearizable-keys") {
        Some(Value::Bool(true)) => Some("--linearizable-keys"),
        _ => anomalies.find(|name| name.ends_with("-realtime")),
    };
    if let Some(option) = option {
        return Some((option.trim().to_owned(), "leave it out".to_owned()));
    }
    let allowed = || levels.levels.iter().filter(|level| level.status == LevelStatus::Allowed);
    let only_timed =
        allowed().next().is_some() && allowed().all(|level| needs_real_time(&level.name));
    (levels.required.is_empty() && only_timed)
        .then(|| ("every level that is not violated".to_owned(), fix))
}
