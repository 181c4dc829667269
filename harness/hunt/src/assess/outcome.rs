//! The verdict of a hunt. A hunt that tested nothing is `unknown`.

use std::collections::BTreeMap;

use danso_engine::nemesis;
use danso_judge::no_recovery;
use danso_record::Judgement;
use danso_record::hunt::{Hunt, Undecided};
use danso_record::template::template;
use danso_vocab::compact::CompactCollect;
use danso_vocab::results::FaultReport;
use danso_vocab::{Plan, Value, Verdict};

use crate::assess::doubts::Doubts;
use crate::run::verdict::{RunVerdict, Tested};

/// How many kinds of reasons of undecided runs are listed; the last entry counts all further ones.
const MAX_REASONS: usize = 6;
/// Reasons are of one kind if this many characters are equal, apart from numbers.
const REASON_PREFIX: usize = 40;

/// Counts a run that is `unknown` or has failed. Returns whether its folder is to be kept.
pub(crate) fn count_undecided(
    all: &mut Vec<Undecided>,
    reason: &str,
    folder: Option<String>,
) -> bool {
    let kind = |reason: &str| template(reason).chars().take(REASON_PREFIX).collect::<String>();
    let known = all.iter().position(|runs| kind(&runs.reason) == kind(reason));
    if let Some(i) = known.or((all.len() > MAX_REASONS).then_some(MAX_REASONS)) {
        all[i].times += 1;
        return false;
    }
    let is_listed = all.len() < MAX_REASONS;
    let reason = if is_listed { reason } else { "other reasons" }.to_owned();
    let folder = folder.filter(|_| is_listed);
    let is_kept = folder.is_some();
    all.push(Undecided { reason, times: 1, folder });
    is_kept
}

/// The runs of each mode, by the name of their plans.
#[derive(Debug, Default)]
pub(crate) struct ModeTallies(BTreeMap<String, Tally>);

#[derive(Debug, Default)]
struct Tally {
    valid: u32,
    /// The last reason of one that was not valid; `None` if there was none.
    otherwise: Option<String>,
}

impl ModeTallies {
    /// The tallies of a hunt that is to test these modes.
    pub(crate) fn new(names: Vec<String>) -> ModeTallies {
        ModeTallies(names.into_iter().map(|name| (name, Tally::default())).collect_map())
    }

    pub(crate) fn count(&mut self, mode: &str, verdict: Verdict, reason: &str) {
        let tally = self.0.entry(mode.to_owned()).or_default();
        match verdict {
            Verdict::Valid => tally.valid += 1,
            Verdict::Unknown | Verdict::Invalid => tally.otherwise = Some(reason.to_owned()),
        }
    }

    /// A mode that has run without testing anything, and why.
    fn untested(&self) -> Option<(&str, &str)> {
        let mut untested = self.0.iter().filter(|(_, tally)| tally.valid == 0);
        untested.find_map(|(mode, tally)| Some((mode.as_str(), tally.otherwise.as_deref()?)))
    }

    /// The end of a reason, which names the modes without a valid run; empty if there are none.
    fn not_checked(&self) -> String {
        let untested = self.0.iter().filter(|(_, tally)| tally.valid == 0);
        let names = untested.map(|(mode, tally)| match tally.otherwise {
            Some(_) => format!("{mode} (no valid run)"),
            None => format!("{mode} (no complete run)"),
        });
        let names = names.collect::<Vec<_>>().join(", ");
        if names.is_empty() { names } else { format!("; not checked: {names}") }
    }
}

/// The administrative actions that were performed: for each its last error, unless it has succeeded.
#[derive(Debug, Default)]
pub(crate) struct ActionTallies(BTreeMap<String, Option<String>>);

impl ActionTallies {
    pub(crate) fn count(&mut self, plan: &Plan, judgement: &Judgement) {
        for (injection, report) in plan.schedule.injections.iter().zip(&judgement.faults) {
            let is_over = nemesis::is_action(&injection.fault) && report.stop.is_some();
            let name = injection.fault.args.get("name").and_then(Value::str);
            let Some(name) = name.filter(|_| is_over) else { continue };
            let overlaps = |other: &FaultReport| {
                other.id != report.id
                    && other.took_effect()
                    && other.start <= report.stop
                    && (other.stop.is_none() || report.start <= other.stop)
            };
            // Another fault may explain the error.
            if !report.took_effect() && judgement.faults.iter().any(overlaps) {
                continue;
            }
            let error = self.0.entry(name.to_owned()).or_insert(Some(String::new()));
            *error = (error.is_some() && !report.took_effect()).then(|| report.effect.clone());
        }
    }

    /// Those that never succeeded, each with its last error.
    pub(crate) fn never_succeeded(&self) -> BTreeMap<String, String> {
        self.0.iter().filter_map(|(name, error)| Some((name.clone(), error.clone()?))).collect_map()
    }
}

/// The verdict and its reason; `interrupted` is the reason for an early end.
pub(crate) fn verdict(
    hunt: &Hunt,
    modes: &ModeTallies,
    doubts: &Doubts,
    interrupted: Option<&str>,
) -> (Verdict, String) {
    if let Some(first) = hunt.found.iter().find(|found| !doubts.is_only_assumed(found)) {
        return (Verdict::Invalid, first.reason.clone());
    }
    if let Some((first, rules)) = hunt.found.first().zip(doubts.assumed) {
        return (Verdict::Unknown, format!("{}; {}", first.reason, no_recovery::advice(rules)));
    }
    let (verdict, mut reason) = match tested(hunt, modes, doubts, interrupted) {
        Ok((tested, reason)) => (RunVerdict::Valid(tested).plain(), reason),
        Err(reason) => (Verdict::Unknown, reason),
    };
    // Otherwise the reason says that nothing was tested.
    if hunt.lifetimes.valid > 0 {
        reason.extend(hunt.untried().iter().map(|(title, names)| format!("; {title}: {names}")));
        reason += &modes.not_checked();
    }
    (verdict, reason)
}

/// What a hunt without anomalies has tested, or why that is not enough.
fn tested(
    hunt: &Hunt,
    modes: &ModeTallies,
    doubts: &Doubts,
    interrupted: Option<&str>,
) -> Result<(Tested, String), String> {
    let (all, valid) = (hunt.lifetimes.total(), hunt.lifetimes.valid);
    let runs = if all == 1 { "1 run".to_owned() } else { format!("{all} runs") };
    let none = if hunt.known_bugs.is_empty() { "no anomaly" } else { "no new anomaly" };
    if let Some(why) = interrupted {
        return Err(format!("interrupted ({why}); {none} in {runs}"));
    }
    if valid == 0 {
        let why = modes.untested().map(|(_, why)| why);
        let why = why.or(hunt.undecided.first().map(|it| &*it.reason)).unwrap_or("no cluster ran");
        return Err(format!("nothing was tested in {runs}: {why}"));
    }
    if let Some(why) = doubts.objection() {
        return Err(why);
    }
    if let Some((mode, why)) = modes.untested() {
        return Err(format!("nothing was tested in the mode {mode}: {why}"));
    }
    if valid * 2 < all - doubts.missed {
        let last = modes.0.values().filter_map(|tally| tally.otherwise.as_deref()).next_back();
        let why = last.map_or_else(String::new, |why| format!("; the last of the others: {why}"));
        return Err(format!("only {valid} of {runs} tested anything{why}"));
    }
    let tested = doubts.tested.ok_or_else(|| {
        format!("no fault took effect in {runs}: allow some with `faults`, or give a running system custom ones")
    })?;
    if doubts.lacks_writing_call() {
        return Err(format!(
            "{none} in {runs}, but no call that writes has had a fault yet: raise --budget"
        ));
    }
    if let Some(reason) = &doubts.of_pairs {
        return match !doubts.lacks_pairs {
            true => Ok((tested, format!("{none} in {runs}; in the first, {reason}"))),
            false => {
                Err(format!("{none} in {runs}, but each pair must be completed: raise --budget"))
            }
        };
    }

    Ok((tested, format!("{none} in {runs}{}", doubts.remark())))
}

#[cfg(test)]
mod tests {
    use danso_record::hunt::{Found, Lifetimes};

    use super::*;

    fn with_experiment() -> Doubts {
        let mut doubts = Doubts::default();
        doubts.tested = Some(Tested::EXAMPLE);
        doubts
    }

    fn verdict(hunt: &Hunt, modes: &ModeTallies, interrupted: Option<&str>) -> (Verdict, String) {
        super::verdict(hunt, modes, &with_experiment(), interrupted)
    }

    #[test]
    fn a_hunt_needs_an_experiment_and_a_fault_at_a_writing_call() {
        let lifetimes = Lifetimes { valid: 1, unknown: 5, ..Lifetimes::default() };
        let hunt = Hunt { lifetimes, ..Hunt::default() };
        let verdict = |change: fn(&mut Doubts)| {
            let mut doubts = with_experiment();
            doubts.missed = 5;
            change(&mut doubts);
            super::verdict(&hunt, &ModeTallies::default(), &doubts, None).0
        };
        assert_eq!(verdict(|_| {}), Verdict::Valid);
        assert_eq!(verdict(|it| it.tested = None), Verdict::Unknown);
        assert_eq!(verdict(|it| it.has_writing_calls = true), Verdict::Unknown);
    }

    fn verdict_of(
        valid: u32,
        unknown: u32,
        found: usize,
        interrupted: Option<&str>,
    ) -> (Verdict, String) {
        let mut modes = ModeTallies::default();
        (0..valid).for_each(|_| modes.count("a", Verdict::Valid, ""));
        (0..unknown).for_each(|_| modes.count("a", Verdict::Unknown, "no read succeeded"));
        let hunt = Hunt {
            lifetimes: Lifetimes { valid, unknown, ..Lifetimes::default() },
            found: vec![Found::default(); found],
            ..Hunt::default()
        };
        verdict(&hunt, &modes, interrupted)
    }

    #[test]
    fn a_hunt_that_tested_nothing_is_unknown() {
        assert_eq!(verdict_of(0, 0, 0, None).0, Verdict::Unknown);
        let (verdict, reason) = verdict_of(0, 3, 0, None);
        assert_eq!(verdict, Verdict::Unknown);
        assert!(reason.contains("3 runs: no read succeeded"), "{reason}");
        let (verdict, reason) = verdict_of(2, 5, 0, None);
        assert_eq!(verdict, Verdict::Unknown);
        assert!(reason.ends_with("the last of the others: no read succeeded"), "{reason}");
        assert_eq!(verdict_of(9, 0, 0, Some("SIGINT")).0, Verdict::Unknown);
        assert_eq!(verdict_of(5, 2, 0, None).0, Verdict::Valid);
        assert_eq!(verdict_of(5, 2, 1, Some("SIGINT")).0, Verdict::Invalid);
    }

    #[test]
    fn the_first_run_of_each_reason_is_kept_up_to_a_limit() {
        let mut all = Vec::new();
        let reasons = ["n1 is down", "n2 is down", "a", "b", "c", "d", "e", "f", "g", "a"];
        let kept =
            reasons.iter().filter(|why| count_undecided(&mut all, why, Some("1".to_owned())));
        assert_eq!(kept.count(), MAX_REASONS);
        assert_eq!(all.iter().map(|runs| runs.times).collect::<Vec<_>>(), [2, 2, 1, 1, 1, 1, 2]);
    }

    #[test]
    fn the_reason_names_every_mode_that_was_not_checked() {
        let mut modes = ModeTallies::new(["a", "b", "c"].map(str::to_owned).into());
        let lifetimes = Lifetimes { valid: 1, ..Lifetimes::default() };
        let hunt = Hunt { lifetimes, ..Hunt::default() };
        modes.count("a", Verdict::Valid, "");
        let (short, reason) = verdict(&hunt, &modes, None);
        assert_eq!(short, Verdict::Valid);
        assert!(reason.ends_with("checked: b (no complete run), c (no complete run)"), "{reason}");
        modes.count("c", Verdict::Unknown, "no leader");
        let (undecided, reason) = verdict(&hunt, &modes, None);
        assert_eq!(undecided, Verdict::Unknown);
        assert!(reason.contains("mode c: no leader"), "{reason}");
        assert!(reason.ends_with("checked: b (no complete run), c (no valid run)"), "{reason}");
        modes.count("b", Verdict::Valid, "");
        modes.count("c", Verdict::Valid, "");
        assert!(!verdict(&hunt, &modes, None).1.contains("not checked"));
    }

    #[test]
    fn the_reason_names_what_was_allowed_and_never_tried() {
        let lifetimes = Lifetimes { valid: 1, ..Lifetimes::default() };
        let mut hunt =
            Hunt { lifetimes, untried_faults: vec!["clock".to_owned()], ..Hunt::default() };
        hunt.crash_points.actions = vec!["power-failure".to_owned()];
        let (_, reason) = verdict(&hunt, &ModeTallies::default(), None);
        assert!(
            reason.ends_with("at any crash point: power-failure; faults not tried: clock"),
            "{reason}"
        );
    }

    #[test]
    fn every_mode_must_be_tested() {
        let mut modes = ModeTallies::default();
        modes.count("a", Verdict::Valid, "");
        modes.count("b", Verdict::Unknown, "no leader");
        let lifetimes = Lifetimes { valid: 1, unknown: 1, ..Lifetimes::default() };
        let (verdict, reason) = verdict(&Hunt { lifetimes, ..Hunt::default() }, &modes, None);
        assert_eq!(verdict, Verdict::Unknown);
        assert!(reason.contains("mode b: no leader"), "{reason}");
    }
}
