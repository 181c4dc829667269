//! Smaller plans: fewer and shorter injections, closer together, less time, fewer clients. Each is
//! tried by running it, so this module handles only plans and their results.
//!
//! Injections are removed as in delta debugging (Zeller and Hildebrandt, 2002), in chunks of halving
//! size; the other steps are greedy. The best plan so far has always shown the anomaly. A round takes
//! a number of reruns that is about linear in the number of injections.

use std::cmp::Reverse;
use std::time::Duration;

use danso_engine::nemesis::{self, after_ready, set_after_ready};
use danso_record::explanation::Explanation;
use danso_vocab::words::counted;
use danso_vocab::{Injection, Plan, Schedule, Start, Time};

use super::sequence;

/// The minimum time between the start of the load and the first injection, between two injections,
/// and after the last: room for the anomaly to occur.
const MARGIN: Duration = Duration::from_millis(500);
/// The minimum length of an injection and of the load.
const MIN_FAULT_DURATION: Duration = Duration::from_millis(100);
const MIN_LOAD: Duration = Duration::from_secs(1);

/// The load before, between and after the faults of a guess, and the most faults of one.
const LEAD: Duration = Duration::from_secs(2);
const MAX_GUESSED: usize = 5;
/// So many faults are easy to understand.
pub const FEW_FAULTS: usize = 3;

/// Whether the anomaly recurred.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Recurrence {
    /// The anomaly showed again.
    Recurs,
    /// It did not.
    Gone,
    /// There is no time left to try: the best plan so far is the result.
    Over,
}

/// Which reductions a search tries.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reductions {
    /// One round that removes faults, until few are left.
    FewFaults,
    /// One round of those that make runs shorter. It leaves out shorter injections and fewer
    /// clients, which tend to end with a plan that shows the anomaly only just often enough.
    ShorterRuns,
    /// All of them.
    All,
}

/// How a plan differs from the previous one, in a few words.
pub fn described(plan: &Plan) -> String {
    let all = &plan.schedule.injections;

    let injections = match all.len() {
        0 => "no faults".to_owned(),
        1..=FEW_FAULTS => {
            let each =
                all.iter().map(|it| format!("{} for {:?}", it.fault.kind, rounded(it.lasts)));
            each.collect::<Vec<_>>().join(" + ")
        }
        n => counted(n, "fault"),
    };
    let points = all.iter().filter_map(|injection| injection.fault.trigger.point.clone());
    let injections = match &points.collect::<Vec<_>>()[..] {
        [at] if at.nth == 1 && at.hold.is_zero() => format!("{injections} at `{}`", at.point),
        [at] => format!("{injections} at `{}` (nth {}, hold {:?})", at.point, at.nth, at.hold),
        _ => injections,
    };
    let clients = counted(plan.load.streams.len(), "client");
    format!("{injections}, {clients} for {:?}", rounded(plan.load.time))
}

/// The smallest plan found for which `recurs` confirms the anomaly. `at` is when the anomaly was
/// complete in a run of `plan`, if that is known.
///
/// # Errors
/// What `recurs` fails with.
pub fn minimize(
    plan: &Plan,
    at: Option<Duration>,
    steps: Reductions,
    recurs: impl FnMut(&Plan) -> anyhow::Result<Recurrence>,
) -> anyhow::Result<Plan> {
    let mut search = Search { best: plan.clone(), recurs, over: false };
    if steps == Reductions::FewFaults {
        search.drop_injections(FEW_FAULTS)?;
        return Ok(search.best);
    }
    if sequence::has_events(&plan.schedule.injections) {
        search.minimize_sequences()?;
    }
    if search.over || sequence::has_events(&search.best.schedule.injections) {
        return Ok(search.best);
    }
    if let Some(at) = at.filter(|_| search.best == *plan) {
        let cut = cut(plan, at);
        search.consider(cut)?;
    }
    loop {
        let before = search.best.clone();
        search.drop_injections(0)?;
        search.close_up()?;
        search.shorten_load()?;
        if steps == Reductions::ShorterRuns {
            return Ok(search.best);
        }
        search.shorten()?;
        search.fewer_clients()?;
        if search.over || search.best == before {
            return Ok(search.best);
        }
    }
}

/// A short plan with only the injections that have these ids. `shown` is when the anomaly showed.
fn only(plan: &Plan, ids: &[u32], shown: Duration) -> Plan {
    let all = &plan.schedule.injections;
    let mut kept = all.clone();
    // From the end, since follow-ups go with their fault.
    for position in (0..all.len()).rev().filter(|at| !ids.contains(&all[*at].id.0)) {
        if let Some(at) = kept.iter().position(|it| it.id == all[position].id) {
            kept = sequence::without(&kept, at..at + 1);
        }
    }
    if sequence::has_events(&kept) {
        return with(plan, sequence::ending_load(&kept).unwrap_or(kept));
    }
    for i in 0..kept.len() {
        let previous = kept[..i].iter().map(end).max().unwrap_or_default();
        let gap = start(&kept[i]).saturating_sub(previous + LEAD);
        kept[i..].iter_mut().for_each(|injection| earlier(injection, gap));
    }
    let last = kept.iter().map(end).max().unwrap_or(shown.min(2 * LEAD));
    let mut guess = with(plan, kept);
    guess.load.time = rounded(last + LEAD).min(plan.load.time);
    guess
}

/// When the anomaly showed, or else the end of the load.
fn shown_at(plan: &Plan, explanation: &Explanation) -> Duration {
    explanation.first_wrong().map_or(plan.load.time, Time::since_start)
}

/// Whether a guess has fewer faults than the plan, and is worth a run.
fn is_reduction(guess: &Plan, plan: &Plan) -> bool {
    let (fewer, all) = (&guess.schedule.injections, &plan.schedule.injections);
    // A point makes a race reliable that the load alone shows by chance.
    let loses_points = sequence::has_point(all) && !sequence::has_point(fewer);
    fewer.len() < all.len() && !loses_points
}

/// The plans with one of the faults that may have caused an anomaly: those that its explanation
/// names, and then its other candidates. Among these, the longest fault comes first, because it has
/// outlasted most timers of the system.
pub fn single_faults(plan: &Plan, explanation: &Explanation) -> Vec<Plan> {
    let shown = shown_at(plan, explanation);
    let is_candidate = |injection: &&Injection| match &explanation.candidates[..] {
        [] => start(injection) < shown,
        candidates => candidates.contains(&injection.id.0),
    };
    let mut faults = Vec::from_iter(plan.schedule.injections.iter().filter(is_candidate));
    faults.sort_by_key(|it| (!explanation.faults.contains(&it.id.0), Reverse(it.lasts)));
    let mut singles = Vec::new();
    for single in faults.into_iter().map(|fault| only(plan, &[fault.id.0], shown)) {
        let has_fault = !single.schedule.injections.is_empty();
        if has_fault && is_reduction(&single, plan) && !singles.contains(&single) {
            singles.push(single);
        }
    }
    singles
}

/// Short plans that are worth trying after the first single faults: with the candidates of an
/// explanation, with the faults just before these, and without any fault. A plan that fails rules out its
/// parts too, so those come late.
pub fn guesses(plan: &Plan, explanation: &Explanation) -> Vec<Plan> {
    let shown = shown_at(plan, explanation);
    let candidates = &explanation.candidates[..explanation.candidates.len().min(MAX_GUESSED)];
    let up_to = |last: Option<&u32>, count: usize| {
        Vec::from_iter(last.into_iter().flat_map(|last| (0..=*last).rev().take(count)))
    };
    // The damage of a fault can stay hidden until the next ones.
    let earlier = up_to(candidates.iter().min(), FEW_FAULTS);
    let recent = up_to(candidates.iter().max(), MAX_GUESSED + 1);
    let mut guesses = Vec::new();
    let likely = &candidates[..candidates.len().min(FEW_FAULTS)];
    for ids in [likely, &earlier, &recent, candidates, &explanation.faults, &[]] {
        let guess = only(plan, ids, shown);
        if is_reduction(&guess, plan) && !guesses.contains(&guess) {
            guesses.push(guess);
        }
    }
    guesses
}

struct Search<R> {
    best: Plan,
    recurs: R,
    over: bool,
}

impl<R: FnMut(&Plan) -> anyhow::Result<Recurrence>> Search<R> {
    /// Continues with this plan if the anomaly recurs with it.
    fn consider(&mut self, plan: Plan) -> anyhow::Result<bool> {
        if self.over || plan == self.best {
            return Ok(false);
        }
        let answer = (self.recurs)(&plan)?;
        self.over = answer == Recurrence::Over;
        if answer == Recurrence::Recurs {
            self.best = plan;
        }
        Ok(answer == Recurrence::Recurs)
    }

    /// Shrinks a plan whose injections wait for events. How long these take depends on the machine,
    /// so durations stay as they are, and the load ends with the last injection instead.
    fn minimize_sequences(&mut self) -> anyhow::Result<()> {
        self.drop_injections(0)?;
        // Timed faults may cause the anomaly on their own.
        let mut timed = self.best.schedule.injections.clone();
        timed.retain(|injection| injection.fault.trigger.is_timed());
        if !timed.is_empty() && self.consider(with(&self.best, timed))? {
            return Ok(());
        }
        if let Some(ending) = sequence::ending_load(&self.best.schedule.injections) {
            self.consider(with(&self.best, ending))?;
        }
        for i in 0..self.count() {
            for way in 0..sequence::WAYS {
                let mut plan = self.best.clone();
                let injection = &mut plan.schedule.injections[i];
                *injection = sequence::simplified(injection, way);
                self.consider(plan)?;
            }
        }
        self.close_up()
    }

    fn count(&self) -> usize {
        self.best.schedule.injections.len()
    }

    /// Removes many at once, then fewer, then single ones; tries the latest last. Ends when at most
    /// `enough` are left.
    fn drop_injections(&mut self, enough: usize) -> anyhow::Result<()> {
        let mut size = self.count().saturating_sub(enough);
        while size > 0 {
            let mut from = 0;
            while from.max(enough) < self.count() && !self.over {
                let to = (from + size).min(self.count());
                let fewer = sequence::without(&self.best.schedule.injections, from..to);
                let loses_points = sequence::has_point(&self.best.schedule.injections)
                    && !sequence::has_point(&fewer);
                if loses_points || !self.consider(with(&self.best, fewer))? {
                    from = to;
                }
            }
            size /= 2;
        }
        Ok(())
    }

    /// Moves each injection, with those after it, as close to the previous one as the minimum
    /// allows; or half as close.
    fn close_up(&mut self) -> anyhow::Result<()> {
        for i in 0..self.count() {
            for divisor in [1, 2] {
                let injections = &self.best.schedule.injections;
                let before = injections[..i].iter().map(end).max().unwrap_or_default() + MARGIN;
                let gap = start(&injections[i]).saturating_sub(before) / divisor;
                let gap = rounded(gap);
                if gap < MARGIN {
                    break;
                }
                let mut closer = injections.clone();
                closer[i..].iter_mut().for_each(|injection| earlier(injection, gap));
                let mut plan = with(&self.best, closer);
                plan.load.time = fitting(&plan, plan.load.time.saturating_sub(gap));
                if self.consider(plan)? {
                    break;
                }
            }
        }
        Ok(())
    }

    fn shorten_load(&mut self) -> anyhow::Result<()> {
        for time in [Duration::ZERO, self.best.load.time / 2, self.best.load.time * 3 / 4] {
            let mut plan = self.best.clone();
            plan.load.time = fitting(&plan, rounded(time));
            if plan.load.time < self.best.load.time && self.consider(plan)? {
                break;
            }
        }
        Ok(())
    }

    fn shorten(&mut self) -> anyhow::Result<()> {
        for i in 0..self.count() {
            loop {
                let mut plan = self.best.clone();
                let lasts = &mut plan.schedule.injections[i].lasts;
                let half = rounded(*lasts / 2).max(MIN_FAULT_DURATION);
                if half >= *lasts {
                    break;
                }
                *lasts = half;
                if !self.consider(plan)? {
                    break;
                }
            }
        }
        Ok(())
    }

    fn fewer_clients(&mut self) -> anyhow::Result<()> {
        loop {
            let now = self.best.load.streams.len();
            let mut plan = self.best.clone();
            plan.load.streams.truncate(now.div_ceil(2));
            if now < 2 || !self.consider(plan)? {
                return Ok(());
            }
        }
    }
}

/// The plan with other injections, in order and numbered.
fn with(plan: &Plan, mut injections: Vec<Injection>) -> Plan {
    nemesis::drop_orphans(&mut injections);
    Plan { schedule: Schedule::new(injections), ..plan.clone() }
}

/// The plan up to the time when the anomaly was complete, with room after it.
fn cut(plan: &Plan, at: Duration) -> Plan {
    let all = plan.schedule.injections.iter();
    let begun = all.filter(|injection| start(injection) < at).cloned();
    let mut plan = with(plan, begun.collect());
    plan.load.time = fitting(&plan, rounded(at + 2 * MARGIN)).min(plan.load.time);
    plan
}

/// The shortest load of at least `time` that has room for all injections.
fn fitting(plan: &Plan, time: Duration) -> Duration {
    let last = plan.schedule.injections.iter().map(end).max();
    let needed = last.map_or(MIN_LOAD, |last| last + MARGIN);
    time.max(needed).max(MIN_LOAD)
}

fn start(injection: &Injection) -> Duration {
    injection.start.earliest().since_start()
}

fn end(injection: &Injection) -> Duration {
    start(injection) + injection.lasts
}

fn earlier(injection: &mut Injection, by: Duration) {
    let (Start::At(time) | Start::OnLog { from: time, .. }) = &mut injection.start;
    *time = Time::from(time.since_start().saturating_sub(by));
}

/// The plan with readable times: whole milliseconds.
pub fn in_milliseconds(plan: &Plan) -> Plan {
    let mut injections = plan.schedule.injections.clone();
    for injection in &mut injections {
        injection.lasts = rounded(injection.lasts).max(Duration::from_millis(1));
        let (Start::At(time) | Start::OnLog { from: time, .. }) = &mut injection.start;
        *time = Time::from(rounded(time.since_start()));
        let serves = after_ready(&injection.fault).map(rounded);
        set_after_ready(&mut injection.fault, serves);
    }
    let mut plan = with(plan, injections);
    let last = plan.schedule.injections.iter().map(end).max().unwrap_or_default();
    plan.load.time = rounded(plan.load.time).max(last);
    plan
}

fn rounded(time: Duration) -> Duration {
    Duration::from_millis(u64::try_from(time.as_millis()).unwrap_or(u64::MAX))
}

#[cfg(test)]
mod tests {
    use danso_vocab::plan::{LoadPlan, Resilience, TargetPlan, WorkloadPlan};
    use danso_vocab::{Fault, FaultId, NodeId, Nodes, Value};

    use super::*;

    fn injection(kind: &'static str, at: u64, lasts: u64) -> Injection {
        Injection {
            id: FaultId(0),
            fault: Fault::new(kind, Nodes::These(vec![NodeId(1)]), Value::from_entries([])),
            start: Start::At(Time::from(Duration::from_millis(at))),
            lasts: Duration::from_millis(lasts),
        }
    }

    fn plan(injections: Vec<Injection>) -> Plan {
        let target = TargetPlan {
            name: "raft-kv".to_owned(),
            options: Default::default(),
            seeds: vec![1; 3],
        };
        let workload = WorkloadPlan { name: "register".to_owned(), params: Default::default() };
        let load = LoadPlan {
            rate: None,
            time: Duration::from_secs(60),
            timeout: Duration::from_secs(1),
            streams: (0..10).collect(),
            resilience: Resilience::default(),
        };
        Plan {
            seed: 1,
            schedule: Schedule::new(injections),
            ..Plan::new("test", target, workload, load)
        }
    }

    /// Twelve injections, of which the anomaly requires a partition of 400 ms and a kill after it,
    /// with three clients.
    #[test]
    fn only_what_it_takes_is_left() {
        let kinds = ["pause", "delay", "partition", "loss", "kill", "clock"];
        let all = (0..12).map(|i| injection(kinds[i % 6], 5_000 * i as u64 + 123, 3_000));
        let whole = plan(all.collect());
        let mut runs = 0;
        let small = minimize(&whole, Some(Duration::from_secs(40)), Reductions::All, |plan| {
            runs += 1;
            let all = &plan.schedule.injections;
            assert!(all.iter().all(|i| end(i) <= plan.load.time), "{plan:#?}");
            let parted = all
                .iter()
                .position(|i| i.fault.kind == "partition" && i.lasts >= Duration::from_millis(400));
            let killed = all.iter().rposition(|i| i.fault.kind == "kill");
            let both = parted.is_some() && parted < killed && plan.load.workers() >= 3;
            Ok(if both { Recurrence::Recurs } else { Recurrence::Gone })
        })
        .unwrap();
        let left: Vec<_> = small.schedule.injections.iter().map(|i| &*i.fault.kind).collect();
        assert_eq!(left, ["partition", "kill"]);
        assert!(small.load.time <= Duration::from_secs(3), "{:?}", small.load.time);
        assert!(small.schedule.injections[0].lasts < Duration::from_millis(800));
        assert_eq!(small.load.workers(), 3);
        assert_eq!(small.load.streams, [0, 1, 2]);
        assert!(runs < 60, "{runs}");
    }

    #[test]
    fn the_candidates_come_first_and_then_earlier_faults() {
        let whole = in_milliseconds(&plan(
            (0..12).map(|i| injection("kill", 3_000 * i + 1_000, 1_000)).collect(),
        ));
        let explanation =
            Explanation { faults: vec![8], candidates: vec![8, 9], ..Explanation::default() };
        assert_eq!(
            guesses(&whole, &explanation).iter().map(described).collect::<Vec<_>>(),
            [
                "kill for 1s + kill for 1s, 10 clients for 8s",
                "kill for 1s + kill for 1s + kill for 1s, 10 clients for 11s",
                "6 faults, 10 clients for 20s",
                "kill for 1s, 10 clients for 5s",
                "no faults, 10 clients for 6s",
            ]
        );
    }

    #[test]
    fn single_faults_are_the_named_one_and_then_the_longest_candidates() {
        let faults = [("kill", 100), ("pause", 900), ("partition", 2_500), ("loss", 2_900)];
        let all = (0..).zip(faults).map(|(i, (kind, lasts))| injection(kind, 3_000 * i, lasts));
        let whole = plan(all.collect());
        let kinds = |faults: &[u32], candidates: &[u32]| {
            let (faults, candidates) = (faults.to_vec(), candidates.to_vec());
            let explanation = Explanation { faults, candidates, ..Explanation::default() };
            let singles = single_faults(&whole, &explanation);
            assert!(singles.iter().all(|it| it.schedule.injections.len() == 1));
            Vec::from_iter(singles.iter().map(|it| &*it.schedule.injections[0].fault.kind))
                .join(" ")
        };
        assert_eq!(kinds(&[], &[]), "loss partition pause kill");
        assert_eq!(kinds(&[0], &[0, 1, 2]), "kill partition pause");
    }

    #[test]
    fn shorter_runs_keep_the_clients_and_the_length_of_injections() {
        let whole = plan((0..4).map(|i| injection("kill", 5_000 * i + 4_000, 1_000)).collect());
        let short = minimize(&whole, None, Reductions::ShorterRuns, |plan| {
            let is_healthy = plan.schedule.injections.is_empty();
            Ok(if is_healthy { Recurrence::Gone } else { Recurrence::Recurs })
        });
        assert_eq!(described(&short.unwrap()), "kill for 1s, 10 clients for 2s");
    }

    #[test]
    fn without_time_the_best_so_far_stays() {
        let whole = plan((0..4).map(|i| injection("kill", 2_000 * i + 1_000, 1_000)).collect());
        let mut left = 1;
        let small = minimize(&whole, None, Reductions::All, |_| {
            left -= 1;
            Ok(if left < 0 { Recurrence::Over } else { Recurrence::Recurs })
        })
        .unwrap();
        assert_eq!(small.schedule.injections.len(), 0, "the first candidate was accepted");
        assert_eq!(left, -1, "and after the end nothing is tried");
        let same = minimize(&whole, None, Reductions::All, |_| Ok(Recurrence::Gone)).unwrap();
        assert_eq!(same, whole);
    }
}
