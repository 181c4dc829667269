//! Decides whether Kubernetes ended a container, as after a failed liveness probe, or it crashed.
//!
//! An event proves something only if it is about this container and this exit. A missing event proves
//! nothing, because the kubelet limits the events of each pod.

use serde_json::Value as Json;

use super::pods::{Ended, Pod, text};

/// The exit codes after SIGKILL and SIGTERM, the signals that the kubelet sends.
const KUBELET_CODES: [i64; 2] = [137, 143];
/// The exit codes after SIGILL, SIGTRAP, SIGABRT, SIGBUS, SIGFPE, SIGSEGV and SIGSYS.
const CRASH_CODES: [i64; 7] = [132, 133, 134, 135, 136, 139, 159];
/// How many seconds the kubelet may need in addition to a grace period.
const MARGIN: i64 = 5;

/// Whether this is a crash, whatever the events say.
pub(super) fn is_crash(ended: &Ended) -> bool {
    CRASH_CODES.contains(&ended.code) || ["OOMKilled", "StartError"].contains(&&*ended.reason)
}

/// Why Kubernetes ended the node's container; `None` if it ended on its own.
pub(super) fn cause(pod: &Pod, events: &[Json]) -> Option<String> {
    let ended = pod.ended.as_ref().filter(|ended| !is_crash(ended))?;
    let path = format!("spec.containers{{{}}}", pod.container);
    let is_about_exit = |event: &&Json| {
        let times = ["/series/lastObservedTime", "/lastTimestamp", "/eventTime"];
        let time = times.iter().find_map(|at| seconds(text(event, at)));
        let (Some(time), Some(finished)) = (time, seconds(&ended.finished)) else { return false };
        // An event of the second in which the container was started is about the one before.
        text(event, "/involvedObject/fieldPath") == path
            && seconds(&ended.started).is_some_and(|started| time > started)
            && (-MARGIN..=pod.grace.saturating_add(MARGIN)).contains(&(finished - time))
    };
    let explains = |event: &&Json| match text(event, "/reason") {
        "Killing" => true,
        // One failed probe does not end a container, so it explains only a clean exit.
        "Unhealthy" => {
            (ended.code == 0 || KUBELET_CODES.contains(&ended.code))
                && ["Liveness", "Startup"].iter().any(|it| text(event, "/message").starts_with(it))
        }
        _ => false,
    };
    let found = events.iter().filter(is_about_exit).filter(explains);
    match found.max_by_key(|event| text(event, "/reason") == "Killing") {
        Some(event) => Some(format!("Kubernetes: {}", text(event, "/message").trim())),
        None if pod.has_probe && KUBELET_CODES.contains(&ended.code) => {
            Some("probably a failed liveness or startup probe; there is no event".to_owned())
        }
        None => None,
    }
}

/// A time as the API writes it (`2026-01-31T12:00:00Z`), in seconds since a fixed day.
fn seconds(time: &str) -> Option<i64> {
    let mut parts = time.split(['-', 'T', ':', '.', 'Z']).map(|part| part.parse::<u16>().ok());
    let mut next = || parts.next().flatten().map(i64::from);
    let (year, month, day) = (next()?, next()?, next()?);
    // If years begin in March, a leap day is the last one of its year.
    let (year, month) = if month < 3 { (year - 1, month + 9) } else { (year, month - 3) };
    let days = year * 365 + year / 4 - year / 100 + year / 400 + (153 * month + 2) / 5 + day;
    Some(((days * 24 + next()?) * 60 + next()?) * 60 + next()?)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn exited(code: i64, reason: &str, has_probe: bool) -> Pod {
        let (started, finished) = ("2026-01-01T00:00:00Z".into(), "2026-01-01T00:10:00Z".into());
        let ended = Some(Ended { code, reason: reason.into(), started, finished });
        Pod { container: "db".into(), grace: 30, has_probe, ended, ..Pod::default() }
    }

    fn event(reason: &str, container: &str, time: &str) -> [Json; 1] {
        [json!({
            "reason": reason,
            "message": "Liveness probe failed",
            "involvedObject": {"fieldPath": format!("spec.containers{{{container}}}")},
            "lastTimestamp": format!("2026-01-01T00:{time}Z"),
        })]
    }

    #[test]
    fn only_an_event_about_this_exit_explains_it() {
        let pod = exited(1, "Error", true);
        assert!(cause(&pod, &event("Killing", "db", "09:30")).is_some());
        assert_eq!(cause(&pod, &event("Killing", "side", "09:59")), None);
        assert_eq!(cause(&pod, &event("Killing", "db", "05:00")), None);
        assert_eq!(cause(&pod, &event("Unhealthy", "db", "09:59")), None);
        for pod in [exited(134, "Error", true), exited(137, "OOMKilled", true)] {
            assert_eq!(cause(&pod, &event("Killing", "db", "09:59")), None);
        }
    }

    #[test]
    fn a_restart_by_a_probe_needs_no_killing_event() {
        assert!(cause(&exited(137, "Error", true), &[]).unwrap().starts_with("probably"));
        assert_eq!(cause(&exited(137, "Error", false), &[]), None);
        let clean = exited(0, "Completed", true);
        assert!(cause(&clean, &event("Unhealthy", "db", "09:59")).is_some());
        assert_eq!(cause(&clean, &[]), None);
    }

    #[test]
    fn times_are_compared_across_days() {
        let between = |a: &str, b: &str| seconds(b).unwrap() - seconds(a).unwrap();
        assert_eq!(between("2025-12-31T23:59:59Z", "2026-01-01T00:00:01.500000Z"), 2);
        assert_eq!(between("2028-02-28T00:00:00Z", "2028-03-01T00:00:00Z"), 2 * 86_400);
        assert_eq!(seconds(""), None);
    }
}
