//! The verdict of a hunt. It is `invalid` with a finding, and otherwise `valid` only if it meets all
//! [`CONDITIONS`]. So a hunt that tested nothing is `unknown`.

use std::time::Duration;

use danso_judge::recovery;
use danso_record::anomaly::NO_RECOVERY;
use danso_record::hunt::Found;
use danso_record::unchecked;
use danso_vocab::words::counted;
use danso_vocab::{Unchecked, Verdict};

use super::events::SearchEnd;
use super::recovery::lacks_recovery;
use super::requirements::Requirements;
use super::tallies::Tallies;

/// All that is known about a hunt.
pub(super) struct Account<'a> {
    pub(super) requirements: &'a Requirements,
    pub(super) tallies: &'a Tallies,
    pub(super) found: &'a [Found],
    /// What no run has checked, and no test waives.
    pub(super) unchecked: &'a [Unchecked],
    /// Why it was stopped, if it was.
    pub(super) interruption: Option<&'a str>,
}

/// Returns why a hunt does not meet a condition, if it does not.
type Objection = fn(&Account<'_>, &SearchEnd) -> Option<String>;

/// What follows an objection in the reason.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Details {
    /// The lists of what was not tried.
    Untried,
    /// Nothing, since the objection names what is missing.
    None,
}

/// The conditions of `valid`. The first objection is the reason of the verdict `unknown`.
const CONDITIONS: [(Objection, Details); 13] = [
    (was_interrupted, Details::Untried),
    (has_no_valid_run, Details::None),
    (has_lasting_doubt, Details::Untried),
    (has_untested_mode, Details::Untried),
    (has_few_valid_runs, Details::Untried),
    (has_no_effective_fault, Details::Untried),
    (lacks_writing_call, Details::Untried),
    (lacks_pairs, Details::Untried),
    (has_assertion_that_never_held, Details::None),
    (lacks_outage, Details::None),
    (has_hidden_calls, Details::None),
    (lacks_named_faults, Details::None),
    (has_unchecked_property, Details::None),
];

/// The verdict and its reason. `end` is `None` while the hunt runs, and `untried` has the lists of what it
/// has left out.
pub(super) fn decide(
    account: &Account<'_>,
    end: Option<&SearchEnd>,
    untried: &[(&str, String)],
) -> (Verdict, String) {
    let violation = account.found.iter().find(|found| !account.is_only_assumed(found));
    let Some(end) = end else {
        let verdict = if violation.is_some() { Verdict::Invalid } else { Verdict::Unknown };
        return (verdict, "the hunt has not ended".to_owned());
    };
    if let Some(found) = violation {
        return (Verdict::Invalid, found.reason.clone());
    }
    if let Some((found, rules)) = account.found.first().zip(account.requirements.assumed_recovery) {
        let name = found.anomalies.first().map_or(NO_RECOVERY, |first| &first.name);
        return (Verdict::Unknown, format!("{}; {}", found.reason, recovery::advice(rules, name)));
    }
    for (objection, details) in CONDITIONS {
        let Some(mut reason) = objection(account, end) else { continue };
        if details == Details::Untried && account.tallies.runs.valid > 0 {
            reason += &account.left_out(untried);
        }
        return (Verdict::Unknown, reason);
    }
    (Verdict::Valid, account.tested() + &account.left_out(untried) + &account.untried_settings())
}

impl Account<'_> {
    /// Whether a finding breaks no promise of the test.
    fn is_only_assumed(&self, found: &Found) -> bool {
        self.requirements.assumed_recovery.is_some() && found.anomalies.iter().all(lacks_recovery)
    }

    /// `3 runs`
    fn runs(&self) -> String {
        counted(self.tallies.runs.total() as usize, "run")
    }

    /// `no anomaly in 3 runs`
    fn no_anomaly(&self) -> String {
        let new = if self.requirements.known_tests.is_empty() { "" } else { "new " };
        format!("no {new}anomaly in {}", self.runs())
    }

    /// The beginning of the reason of a valid hunt.
    fn tested(&self) -> String {
        let doubts = &self.tallies.doubts;
        match &doubts.of_pairs {
            Some(reason) => format!("{}; in the first, {reason}", self.no_anomaly()),
            None => self.no_anomaly() + &doubts.remark(),
        }
    }

    fn left_out(&self, untried: &[(&str, String)]) -> String {
        let lists = untried.iter().map(|(title, names)| format!("; {title}: {names}"));
        lists.collect::<String>() + &self.tallies.modes.not_checked()
    }

    fn untried_settings(&self) -> String {
        let settings = &self.tallies.untried_settings;
        if settings.is_empty() {
            return String::new();
        }
        let settings = settings.iter().map(|(name, value)| format!("{name} = {value}"));
        format!("; settings not tried yet: {}", Vec::from_iter(settings).join(", "))
    }
}

fn was_interrupted(account: &Account<'_>, _: &SearchEnd) -> Option<String> {
    Some(format!("interrupted ({}); {}", account.interruption?, account.no_anomaly()))
}

fn has_no_valid_run(account: &Account<'_>, _: &SearchEnd) -> Option<String> {
    let Tallies { runs, modes, undecided, .. } = account.tallies;
    if runs.valid > 0 {
        return None;
    }
    let of_mode = modes.untested().map(|(_, why)| why);
    let why = of_mode.or(undecided.first().map(|runs| &*runs.reason)).unwrap_or("no cluster ran");
    Some(format!("nothing was tested in {}: {why}", account.runs()))
}

fn has_lasting_doubt(account: &Account<'_>, _: &SearchEnd) -> Option<String> {
    account.tallies.doubts.objection()
}

fn has_untested_mode(account: &Account<'_>, _: &SearchEnd) -> Option<String> {
    let (mode, why) = account.tallies.modes.untested()?;
    Some(format!("nothing was tested in the mode {mode}: {why}"))
}

fn has_few_valid_runs(account: &Account<'_>, _: &SearchEnd) -> Option<String> {
    let Tallies { runs, modes, doubts, .. } = account.tallies;
    if runs.valid * 2 >= runs.total() - doubts.missed {
        return None;
    }
    let last = modes.last_objection().map(|why| format!("; the last of the others: {why}"));
    let last = last.unwrap_or_default();
    Some(format!("only {} of {} tested anything{last}", runs.valid, account.runs()))
}

fn has_no_effective_fault(account: &Account<'_>, _: &SearchEnd) -> Option<String> {
    account.tallies.doubts.tested.is_none().then(|| {
        format!(
            "no fault took effect in {}: allow some with `faults`, or give a running system \
             custom ones",
            account.runs()
        )
    })
}

fn lacks_writing_call(account: &Account<'_>, _: &SearchEnd) -> Option<String> {
    account.tallies.doubts.lacks_writing_call().then(|| {
        let no_anomaly = account.no_anomaly();
        format!("{no_anomaly}, but no call that writes has had a fault yet: raise --budget")
    })
}

fn lacks_pairs(account: &Account<'_>, end: &SearchEnd) -> Option<String> {
    let is_lacking = account.tallies.doubts.of_pairs.is_some() && end.lacks_pairs;
    is_lacking.then(|| {
        format!("{}, but each pair must be completed: raise --budget", account.no_anomaly())
    })
}

fn has_assertion_that_never_held(account: &Account<'_>, _: &SearchEnd) -> Option<String> {
    account.tallies.sometimes.never_held()
}

fn lacks_outage(account: &Account<'_>, _: &SearchEnd) -> Option<String> {
    account.requirements.impossible_outage.clone()
}

fn has_hidden_calls(account: &Account<'_>, _: &SearchEnd) -> Option<String> {
    let why = account.requirements.hidden_calls.as_ref()?;
    Some(format!(
        "the calls between its roles could not have faults: {why}; to hunt without them, set \
         hunt.exclude = [\"calls\"]"
    ))
}

fn lacks_named_faults(account: &Account<'_>, end: &SearchEnd) -> Option<String> {
    let named = account.requirements.named_faults.iter();
    let untried = named.filter(|kind| !account.tallies.tried_faults.contains_key(*kind));
    let untried = Vec::from_iter(untried.cloned());
    if untried.is_empty() {
        return None;
    }
    // The run without faults, the first pass and its second attempt, and a restart for each kind.
    let run = end.start_time + end.load_time;
    let restarts = (end.start_time + Duration::from_secs(1)) * untried.len() as u32;
    let needed = end.took.max(run) + run * 2 + restarts;
    Some(format!(
        "no {} took effect in a valid run, although the test names it: that needs about --budget \
         {}s; if it cannot affect this system, remove it from the faults",
        untried.join(" or "),
        needed.as_secs().next_multiple_of(10)
    ))
}

fn has_unchecked_property(account: &Account<'_>, _: &SearchEnd) -> Option<String> {
    (!account.unchecked.is_empty()).then(|| {
        let why = unchecked::with_waivers(account.unchecked, true);
        format!("{}, but {why}", account.no_anomaly())
    })
}

#[cfg(test)]
mod tests {
    use danso_record::hunt::{CrashPoint, Hunt, Lifetimes, PointExperiments};
    use danso_record::shard::Shard;

    use super::*;
    use crate::assess::tallies::ModeTallies;
    use crate::run::verdict::Tested;

    /// Those of a hunt with this many valid and unknown runs, in which a fault took effect.
    fn tallies(valid: u32, unknown: u32) -> Tallies {
        let mut tallies = Tallies::default();
        tallies.runs = Lifetimes { valid, unknown, ..Lifetimes::default() };
        tallies.doubts.tested = Some(Tested::EXAMPLE);
        tallies
    }

    fn verdict_with(
        tallies: &Tallies,
        hunt: &Hunt,
        interruption: Option<&str>,
    ) -> (Verdict, String) {
        let requirements = &Requirements::default();
        let unchecked = &hunt.unchecked();
        let account =
            Account { requirements, tallies, found: &hunt.found, unchecked, interruption };
        decide(&account, Some(&SearchEnd::default()), &hunt.untried())
    }

    fn verdict(tallies: &Tallies) -> (Verdict, String) {
        verdict_with(tallies, &Hunt::default(), None)
    }

    #[test]
    fn a_hunt_needs_an_experiment_and_a_fault_at_a_writing_call() {
        let verdict_after = |change: fn(&mut Tallies)| {
            let mut tallies = tallies(1, 5);
            tallies.doubts.missed = 5;
            change(&mut tallies);
            verdict(&tallies).0
        };
        assert_eq!(verdict_after(|_| {}), Verdict::Valid);
        assert_eq!(verdict_after(|tallies| tallies.doubts.tested = None), Verdict::Unknown);
        assert_eq!(
            verdict_after(|tallies| tallies.doubts.has_writing_calls = true),
            Verdict::Unknown
        );
    }

    fn verdict_of(
        valid: u32,
        unknown: u32,
        found: usize,
        interruption: Option<&str>,
    ) -> (Verdict, String) {
        let mut tallies = tallies(valid, unknown);
        for _ in 0..valid {
            tallies.modes.count("a", Verdict::Valid, "");
        }
        for _ in 0..unknown {
            tallies.modes.count("a", Verdict::Unknown, "no read succeeded");
        }
        let hunt = Hunt { found: vec![Found::default(); found], ..Hunt::default() };
        verdict_with(&tallies, &hunt, interruption)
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
    fn the_reason_names_every_mode_that_was_not_checked() {
        let mut tallies = tallies(1, 0);
        tallies.modes = ModeTallies::new(["a", "b", "c"].map(str::to_owned).into());
        tallies.modes.count("a", Verdict::Valid, "");
        let (short, reason) = verdict(&tallies);
        assert_eq!(short, Verdict::Valid);
        assert!(reason.ends_with("checked: b (no complete run), c (no complete run)"), "{reason}");
        tallies.modes.count("c", Verdict::Unknown, "no leader");
        let (undecided, reason) = verdict(&tallies);
        assert_eq!(undecided, Verdict::Unknown);
        assert!(reason.contains("mode c: no leader"), "{reason}");
        assert!(reason.ends_with("checked: b (no complete run), c (no valid run)"), "{reason}");
        tallies.modes.count("b", Verdict::Valid, "");
        tallies.modes.count("c", Verdict::Valid, "");
        assert!(!verdict(&tallies).1.contains("not checked"));
    }

    #[test]
    fn the_reason_names_what_was_allowed_and_never_tried() {
        let mut hunt = Hunt { untried_faults: vec!["clock".to_owned()], ..Hunt::default() };
        hunt.crash_points.actions = vec!["power-failure".to_owned()];
        let (_, reason) = verdict_with(&tallies(1, 0), &hunt, None);
        assert!(
            reason.ends_with("at any crash point: power-failure; faults not tried: clock"),
            "{reason}"
        );
    }

    #[test]
    fn a_hunt_that_found_crash_points_must_try_one() {
        let mut hunt = Hunt { took: Duration::from_secs(30), ..Hunt::default() };
        hunt.crash_points.actions = vec!["kill".to_owned()];
        hunt.crash_points.points = vec![CrashPoint { during_load: true, ..CrashPoint::default() }];
        let verdict = |hunt: &Hunt| verdict_with(&tallies(1, 0), hunt, None);
        let (untried, reason) = verdict(&hunt);
        assert!(untried == Verdict::Unknown && reason.contains("--budget 90s"), "{reason}");

        let waivers = ["crash-points".parse().unwrap()].into();
        let (waived, reason) = verdict(&Hunt { waivers, ..hunt.clone() });
        assert!(waived == Verdict::Valid && reason.ends_with("waived: crash-points"), "{reason}");
        let shard = Some(Shard { index: 1, count: 2, fingerprint: 0 });
        assert_eq!(verdict(&Hunt { shard, ..hunt.clone() }).0, Verdict::Valid);

        let trial = PointExperiments { injected: 1, ..PointExperiments::default() };
        hunt.crash_points.points[0].trials.push(trial);
        assert_eq!(verdict(&hunt).0, Verdict::Valid);
    }

    #[test]
    fn every_mode_must_be_tested() {
        let mut tallies = tallies(1, 1);
        tallies.modes.count("a", Verdict::Valid, "");
        tallies.modes.count("b", Verdict::Unknown, "no leader");
        let (verdict, reason) = verdict(&tallies);
        assert_eq!(verdict, Verdict::Unknown);
        assert!(reason.contains("mode b: no leader"), "{reason}");
    }
}
