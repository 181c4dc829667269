//! Random tables and sagas: correct ones are never accused, mutated ones are judged as the oracle
//! judges them.

use danso_testing::random::reduced;
use danso_vocab::{Rng, Value, Verdict};

use super::attempts::check_attempts;
use super::oracle::{Event, PlainStep, has, is_irrevocable, is_legal, may_be_legal, needs};
use super::{Recorder, check_file, row, table};
use crate::{Attempt, SagaTable};

pub(super) fn random_steps(rng: &mut Rng) -> Vec<PlainStep> {
    let has_services = rng.chance(3, 4);
    let mut steps: Vec<PlainStep> = Vec::new();
    for i in 0..=rng.below(5) as usize {
        let after =
            (0..i).filter(|before| rng.chance(if before + 1 == i { 2 } else { 1 }, 3)).collect();
        let is_pivot = rng.chance(1, 8);
        let is_retriable = !is_pivot && rng.chance(1, 8);
        steps.push(PlainStep {
            after,
            has_undo: !is_pivot && rng.chance(if is_retriable { 1 } else { 5 }, 6),
            is_pivot,
            is_retriable,
            idempotent: rng.chance(1, 6),
            optional: rng.chance(1, 8),
            service: has_services.then(|| rng.below(3)),
            records_effects: false,
        });
        let follows_pivot = (0..i).any(|before| steps[before].is_pivot && needs(&steps, i, before));
        steps[i].is_retriable |= follows_pivot && !is_pivot;
    }
    steps
}

pub(super) fn to_table(steps: &[PlainStep], skew: i64) -> SagaTable {
    let mut text = format!("recovery = \"1000s\"\nmax-skew = \"{skew}s\"\n");
    text.extend(steps[0].records_effects.then_some("rows = \"effects\"\n"));
    for (i, step) in steps.iter().enumerate() {
        let after: Vec<String> = step.after.iter().map(|before| format!("t{before}")).collect();
        text += &format!(
            "[[saga.steps]]\ndo = \"t{i}\"\nafter = {after:?}\noptional = {}\n",
            step.optional
        );
        text.extend(step.has_undo.then(|| format!("undo = \"c{i}\"\n")));
        text.extend(step.is_pivot.then_some("kind = \"pivot\"\n"));
        text.extend(step.is_retriable.then_some("kind = \"retriable\"\n"));
        text.extend(step.idempotent.then_some("idempotent = true\n"));
        text.extend(step.service.map(|service| format!("service = \"service{service}\"\n")));
    }
    table(&text)
}

/// The same steps, whose rows record real effects in every third case.
fn with_rows(steps: Vec<PlainStep>, case: u64) -> Vec<PlainStep> {
    let records_effects = case.is_multiple_of(3);
    steps.into_iter().map(|step| PlainStep { records_effects, ..step }).collect()
}

/// A correct saga, in the order in which it happens, and whether it commits. Its timestamps are wrong
/// by up to `skew`.
pub(super) fn execute(rng: &mut Rng, steps: &[PlainStep], skew: i64) -> (Vec<Event>, bool) {
    let (mut events, mut passed, mut commits) = (Vec::<Event>::new(), Vec::new(), true);
    let all = || 0..steps.len();
    loop {
        let is_ready =
            |i: &usize| !passed.contains(i) && steps[*i].after.iter().all(|it| passed.contains(it));
        let Some(&next) = rng.pick(&all().filter(is_ready).collect::<Vec<_>>()) else { break };
        if !events.iter().any(|event| is_irrevocable(steps, event.0)) && rng.chance(1, 4) {
            commits = false;
            events.extend((steps[next].has_undo && rng.chance(1, 2)).then_some((next, true, 0)));
            break;
        }
        passed.push(next);
        events.extend((!steps[next].optional || rng.chance(1, 2)).then_some((next, false, 0)));
        // The step times out, and the saga continues without it.
        let is_dropped = steps[next].optional && steps[next].has_undo && rng.chance(1, 2);
        events.extend(is_dropped.then_some((next, true, 0)));
    }
    loop {
        let is_in_force =
            |i: usize| has(&events, i, false) && steps[i].has_undo && !has(&events, i, true);
        let is_ready =
            |i: &usize| is_in_force(*i) && !all().any(|j| needs(steps, j, *i) && is_in_force(j));
        let ready: Vec<usize> = all().filter(is_ready).filter(|_| !commits).collect();
        let Some(&next) = rng.pick(&ready) else { break };
        events.push((next, true, 0));
    }
    let applied = events.clone();
    events.retain(|it| !steps[it.0].records_effects || has(&applied, it.0, false));
    let mut now = 0;
    for event in &mut events {
        now += rng.below(3) as i64;
        event.2 = now + rng.below(skew as u64 + 1) as i64;
    }
    (events, commits)
}

pub(super) fn mutate(
    rng: &mut Rng,
    steps: &[PlainStep],
    events: &mut Vec<Event>,
    committed: &mut Option<bool>,
) {
    let (at, time) = (rng.below(events.len().max(1) as u64) as usize, rng.below(12) as i64);
    let step = rng.below(steps.len() as u64) as usize;
    match rng.below(6) {
        0 => *committed = *rng.pick(&[None, Some(false), Some(true)]).unwrap(),
        1 => events.push((step, steps[step].has_undo && rng.chance(1, 2), time)),
        _ if events.is_empty() => {}
        2 => _ = events.remove(at),
        _ => events[at].2 = time,
    }
}

/// The oracle's clock counts seconds. A row at the 23rd second of a minute rules out a coarser one.
const PRIME_SECOND: i64 = 3;

fn to_rows(events: &[Event]) -> Vec<Value> {
    let name = |step: usize, is_undo: bool| format!("{}{step}", if is_undo { 'c' } else { 't' });
    events.iter().map(|(step, is_undo, time)| row("s", &name(*step, *is_undo), *time)).collect()
}

pub(super) fn word(committed: bool) -> &'static str {
    if committed { "committed" } else { "aborted" }
}

fn compare_with_the_oracle(cases: u64) {
    let mut illegal = 0;
    for case in 0..cases {
        let rng = &mut Rng::new(41).split(&case.to_string());
        let (steps, skew) = (with_rows(random_steps(rng), case), rng.below(3) as i64);
        let (mut events, commits) = execute(rng, &steps, skew);
        let mut committed = rng.chance(2, 3).then_some(commits);
        assert!(is_legal(&steps, &events, committed, skew), "case {case}: {steps:?} {events:?}");
        for _ in 0..rng.below(3) {
            mutate(rng, &steps, &mut events, &mut committed);
        }
        let is_illegal = !is_legal(&steps, &events, committed, skew);
        illegal += u64::from(is_illegal);
        let (table, mut rows) = (to_table(&steps, skew), to_rows(&events));
        rng.shuffle(&mut rows);
        let mut run = Recorder::new(table.clone());
        let other = |id, time| (0..steps.len()).map(move |i| row(id, &format!("t{i}"), time));
        run.start("s", committed.map_or("info", word)).start("a", "info").closing().wait();
        run.effects(other("a", PRIME_SECOND).chain(rows.clone()).collect::<Vec<_>>());
        let run = run.finding();

        // Complete sagas long before and long after it show that the file covers all its time.
        rows.extend(committed.map(|committed| row("s", word(committed), 50)));
        let rows: Vec<Value> =
            other("a", PRIME_SECOND - 6_000).chain(rows).chain(other("z", 5_000)).collect();
        let file = check_file(table, &rows, false);

        for (finding, may_be_unknown) in [(run, events.is_empty()), (file, false)] {
            let what =
                || format!("case {case}: {steps:#?} {events:?} {committed:?} {skew} {finding:#?}");
            assert_eq!(finding.verdict == Verdict::Invalid, is_illegal, "{}", what());
            assert!(finding.verdict != Verdict::Unknown || may_be_unknown, "{}", what());
        }
    }
    assert!((cases / 5..cases * 3 / 5).contains(&illegal), "{illegal} of {cases} are illegal");
}

/// Turns effects into failed and refused attempts, and adds others.
fn compare_attempts_with_the_oracle(cases: u64) {
    let mut verdicts = std::collections::BTreeMap::new();
    for case in 0..cases {
        let rng = &mut Rng::new(43).split(&case.to_string());
        let (steps, skew) = (with_rows(random_steps(rng), case), rng.below(3) as i64);
        let (mut done, commits) = execute(rng, &steps, skew);
        let mut committed = rng.chance(2, 3).then_some(commits);
        for _ in 0..rng.below(3) {
            mutate(rng, &steps, &mut done, &mut committed);
        }
        let (mut failed, mut refused) = (Vec::new(), Vec::new());
        for _ in 0..=rng.below(4) {
            let step = rng.below(steps.len() as u64) as usize;
            let event = match done.is_empty() || rng.chance(1, 2) {
                true => (step, steps[step].has_undo && rng.chance(1, 2), rng.below(12) as i64),
                false => done.remove(rng.below(done.len() as u64) as usize),
            };
            if rng.chance(1, 5) { &mut refused } else { &mut failed }.push(event);
        }
        let expected = match may_be_legal(&steps, [&done, &failed], committed, skew) {
            false => Verdict::Invalid,
            true if is_legal(&steps, &done, committed, skew) => Verdict::Valid,
            true => Verdict::Unknown,
        };
        let mut rows = Vec::new();
        for (events, attempt) in
            [(&done, Attempt::Done), (&failed, Attempt::Failed), (&refused, Attempt::Refused)]
        {
            rows.extend(to_rows(events).into_iter().map(|row| (row, attempt)));
        }
        rows.extend(
            (0..steps.len()).map(|i| (row("a", &format!("t{i}"), PRIME_SECOND), Attempt::Done)),
        );
        rng.shuffle(&mut rows);
        let finding =
            check_attempts(&to_table(&steps, skew), committed.map_or("info", word), &rows, None);
        assert_eq!(
            finding.verdict, expected,
            "case {case}: {steps:?} {done:?} {failed:?} {refused:?} {committed:?} {skew} {}",
            finding.reason
        );
        *verdicts.entry(expected.word()).or_insert(0) += 1;
    }
    assert_eq!(verdicts.values().filter(|count| **count > cases / 10).count(), 3, "{verdicts:?}");
}

/// Reads a correct saga while it runs: each operation sees some more of its effects.
fn read_while_it_runs(cases: u64) {
    for case in 0..cases {
        let rng = &mut Rng::new(42).split(&case.to_string());
        let (steps, skew) = (with_rows(random_steps(rng), case), rng.below(3) as i64);
        let (events, commits) = execute(rng, &steps, skew);
        let (table, rows) = (to_table(&steps, skew), to_rows(&events));
        // An application may report an abort before it compensates.
        let decided = events.iter().take_while(|event| commits || !event.1).count();
        let mut run = Recorder::new(table.clone());
        run.start("s", rng.pick(&["info", "accepted"]).unwrap()).closing();
        let mut now = 0;
        for _ in 0..rng.below(12) {
            now = rows.len().min(now + rng.below(3) as usize);
            match rng.pick(&table.services()).filter(|_| rng.chance(3, 4)) {
                Some(service) => run.read("effects", *service, rows[..now].to_vec()),
                None => run.outcome("s", if now >= decided { word(commits) } else { "open" }),
            };
        }
        let prefix = &rows[..rng.below(rows.len() as u64 + 1) as usize];
        for finding in [run.finding(), check_file(table, prefix, rng.chance(1, 2))] {
            assert_ne!(
                finding.verdict,
                Verdict::Invalid,
                "case {case}: {steps:#?} {events:?} {finding:#?}"
            );
        }
    }
}

#[test]
fn runs_and_files_are_judged_as_the_oracle_judges_them() {
    compare_with_the_oracle(reduced(1_500));
}

#[test]
fn a_saga_is_invalid_only_if_every_reading_of_its_attempts_is_illegal() {
    compare_attempts_with_the_oracle(reduced(2_000));
}

#[test]
fn a_correct_saga_is_never_invalid_whenever_it_is_read() {
    read_while_it_runs(reduced(1_000));
}

#[test]
#[ignore = "nightly"]
fn many_more_sagas_agree_with_the_oracle() {
    compare_with_the_oracle(40_000);
    compare_attempts_with_the_oracle(100_000);
    read_while_it_runs(20_000);
}
