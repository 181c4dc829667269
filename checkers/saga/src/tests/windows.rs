//! Exports that are cut at any two instants, of simulated systems with any clocks.

use danso_testing::random::reduced;
use danso_vocab::{Finding, Rng, Value, Verdict};

use super::oracle::{Event, PlainStep, is_legal};
use super::random::{execute, mutate, random_steps, to_table, word};
use super::{check_file, expect, rows, table, trip};
use crate::SagaTable;
use crate::table::Export;

/// Times are in ms. This one is midnight.
const ORIGIN: i64 = 1_700_006_400_000;
const USUAL: [i64; 5] = [1, 10, 100, 1_000, 60_000];
const UNUSUAL: [i64; 4] = [4, 250, 2_000, 5_000];

/// Where an application writes its outcomes.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Outcomes {
    Nowhere,
    Column,
    /// In a row after all effects, or as soon as the outcome is decided.
    Last,
    Early,
    Either,
}

#[derive(Clone, Debug)]
struct Row {
    saga: usize,
    name: String,
    outcome: Option<&'static str>,
    time: i64,
    stamp: i64,
}

#[derive(Debug)]
struct System {
    steps: Vec<PlainStep>,
    outcomes: Outcomes,
    /// Whether the table declares a window. Only then does the system follow no conventions.
    is_declared: bool,
    /// The resolutions of three services and of the coordinator.
    resolutions: [i64; 4],
    rounds: bool,
    skew: i64,
    longest_pause: i64,
}

impl System {
    fn random(rng: &mut Rng) -> System {
        use Outcomes::{Column, Early, Either, Last, Nowhere};
        let (steps, is_declared) = (random_steps(rng), rng.chance(1, 2));
        let outcomes = &[Nowhere, Column, Last, Early, Either][..4 + usize::from(is_declared)];
        let choices = if is_declared { [&USUAL[..], &UNUSUAL].concat() } else { USUAL.to_vec() };
        let mut resolutions = [*rng.pick(&choices).unwrap(); 4];
        if is_declared && steps[0].service.is_some() && rng.chance(1, 2) {
            resolutions = resolutions.map(|_| *rng.pick(&choices).unwrap());
        }
        System {
            steps,
            outcomes: *rng.pick(outcomes).unwrap(),
            is_declared,
            resolutions,
            rounds: rng.chance(1, 2),
            skew: *rng.pick(&[0, 0, 30, 200, 1_500]).unwrap(),
            longest_pause: *rng.pick(&[20, 400, 3_000]).unwrap(),
        }
    }

    fn table(&self) -> SagaTable {
        let time = |ms: i64| Some(std::time::Duration::from_millis(ms as u64));
        let mut table = to_table(&self.steps, 0);
        (table.recovery, table.max_skew) = (time(self.longest_pause), time(self.skew));
        table.export = self.is_declared.then_some(Export::Window);
        table
    }

    fn row(
        &self,
        rng: &mut Rng,
        saga: usize,
        event: Option<Event>,
        commits: bool,
        time: i64,
    ) -> Row {
        let source = event.map_or(3, |it| self.steps[it.0].service.unwrap_or(0));
        let resolution = self.resolutions[source as usize];
        let offset = *rng.pick(&[0, self.skew / 2, self.skew]).unwrap();
        let shown = time + offset + if self.rounds { resolution / 2 } else { 0 };
        let name = match event {
            Some((step, is_undo, _)) => format!("{}{step}", if is_undo { 'c' } else { 't' }),
            None => word(commits).to_owned(),
        };
        let outcome = (self.outcomes == Outcomes::Column).then(|| word(commits));
        Row { saga, name, outcome, time, stamp: shown / resolution * resolution }
    }

    fn correct_saga(&self, rng: &mut Rng, saga: usize, mut time: i64) -> Vec<Row> {
        let (events, commits) = execute(rng, &self.steps, 0);
        let may_follow = |&(step, is_undo, _): &Event| match commits {
            true => !is_undo && self.steps[step].is_retriable,
            false => is_undo,
        };
        let decided = events.iter().rposition(|it| !may_follow(it)).map_or(0, |at| at + 1);
        let reported = match self.outcomes {
            Outcomes::Nowhere | Outcomes::Column => None,
            Outcomes::Last => Some(events.len()),
            Outcomes::Early => Some(decided),
            Outcomes::Either => {
                Some(decided + rng.below((events.len() - decided) as u64 + 1) as usize)
            }
        };
        let mut all: Vec<_> = events.iter().copied().map(Some).collect();
        reported.into_iter().for_each(|at| all.insert(at, None));
        let repeated = events.iter().filter(|it| self.is_declared && self.steps[it.0].idempotent);
        all.extend(repeated.filter(|_| rng.chance(1, 2)).copied().map(Some));
        // `recovery` counts from the last effect.
        let mut deadline = time + self.longest_pause;
        let row = |event: Option<Event>| {
            time = deadline.min(time + 1 + rng.below(self.longest_pause as u64 * 5 / 4) as i64);
            deadline = event.map_or(deadline, |_| time + self.longest_pause);
            self.row(rng, saga, event, commits, time)
        };
        all.into_iter().map(row).collect()
    }

    /// Sagas that run at the same time.
    fn correct_sagas(&self, rng: &mut Rng, ids: std::ops::Range<usize>, from: i64) -> Vec<Row> {
        let saga = |id| {
            let start = from + rng.below(self.longest_pause as u64 * 8) as i64;
            self.correct_saga(rng, id, start)
        };
        ids.flat_map(saga).collect()
    }
}

fn check<'a>(table: &SagaTable, rows: impl Iterator<Item = &'a Row>, origin: i64) -> Finding {
    let mut rows: Vec<&Row> = rows.collect();
    rows.sort_by_key(|row| row.stamp);
    let value = |row: &Row| {
        Value::from_entries([
            ("saga", format!("s{}", row.saga).into()),
            ("step", row.name.as_str().into()),
            ("at", (origin + row.stamp).into()),
            ("outcome", row.outcome.map_or(Value::Nil, Value::from)),
        ])
    };
    check_file(table.clone(), &rows.into_iter().map(value).collect::<Vec<_>>(), false)
}

fn cut_correct_systems(cases: u64) {
    for case in 0..cases {
        let rng = &mut Rng::new(44).split(&case.to_string());
        let system = System::random(rng);
        let (mut table, mut origin) = (system.table(), ORIGIN);
        let from = 30_000 * rng.below(1_000) as i64 + 60_000 - system.longest_pause * 4;
        let mut all = system.correct_sagas(rng, 0..5, from);
        all.sort_by_key(|row| row.time);
        if rng.chance(1, 8) {
            (0..).zip(&mut all).for_each(|(number, row)| row.stamp = number);
            (table.max_skew, origin) = (None, 0);
        }
        table.recovery = table.recovery.filter(|_| rng.chance(3, 4));
        for _ in 0..all.len() * 2 {
            let by_stamp = rng.chance(2, 3);
            let key = |row: &Row| if by_stamp { row.stamp } else { row.time };
            let [a, b] = [(); 2].map(|()| key(rng.pick(&all).unwrap()));
            let window = || all.iter().filter(|row| (a.min(b)..=a.max(b)).contains(&key(row)));
            let finding = check(&table, window(), origin);
            assert!(
                finding.verdict != Verdict::Invalid,
                "case {case}: {}\n{system:?}\nfrom {a} to {b} of {all:?}",
                finding.reason
            );
        }
    }
}

fn plant_bugs(cases: u64) {
    for case in 0..cases {
        let rng = &mut Rng::new(45).split(&case.to_string());
        let system = System::random(rng);
        let (mut events, commits) = execute(rng, &system.steps, 0);
        let has_outcome = system.outcomes != Outcomes::Nowhere;
        let mut committed = has_outcome.then_some(commits);
        for _ in 0..3 {
            mutate(rng, &system.steps, &mut events, &mut committed);
        }
        let commits = committed.unwrap_or(commits);
        let is_bug = !is_legal(&system.steps, &events, has_outcome.then_some(commits), 0);
        // Events that are this far apart have a known order.
        let coarsest = system.resolutions.into_iter().max().unwrap();
        let tick = 2 * system.skew + 4 * coarsest + 7;
        let distance = 100 * (tick + system.longest_pause);
        let mut all = system.correct_sagas(rng, 1..4, distance);
        all.extend(system.correct_sagas(rng, 4..7, 5 * distance));
        // Committed sagas give each service rows that show its resolution.
        for (saga, nth) in (7..).zip(0..20) {
            let time = (2 + nth % 2 * 2) * distance + rng.below(10 * tick as u64) as i64;
            let steps = (0..system.steps.len()).map(|step| Some((step, false, 0)));
            let events = steps.chain(has_outcome.then_some(None));
            all.extend(events.map(|event| system.row(rng, saga, event, true, time)));
        }
        let reported = if system.outcomes == Outcomes::Early && !commits { 0 } else { 50 };
        for event in events.iter().copied().map(Some).chain(has_outcome.then_some(None)) {
            let time = 3 * distance + tick * event.map_or(reported, |it| it.2);
            all.push(system.row(rng, 0, event, commits, time));
        }
        let [a, b] =
            [1, 5].map(|it| it * distance + rng.below(8 * system.longest_pause as u64) as i64);
        let finding =
            check(&system.table(), all.iter().filter(|it| (a..b).contains(&it.stamp)), ORIGIN);
        let what = format!("case {case}: {}\n{system:?}\n{events:?} {commits}", finding.reason);
        assert_eq!(finding.verdict == Verdict::Invalid, is_bug, "{what}");
        assert!(finding.anomalies.iter().all(|it| it.key == Some("s0".into())), "{what}");
        assert!(finding.verdict != Verdict::Unknown || !system.is_declared, "{what}");
    }
}

#[test]
fn no_window_of_a_correct_system_is_invalid() {
    cut_correct_systems(reduced(500));
}

#[test]
fn a_bug_within_a_window_is_invalid() {
    plant_bugs(reduced(1_000));
}

#[test]
#[ignore = "nightly"]
fn many_more_windows_are_judged_correctly() {
    cut_correct_systems(20_000);
    plant_bugs(20_000);
}

#[test]
fn export_decides_a_saga_that_may_be_cut() {
    let whole = rows("z", 5, "book_flight book_hotel book_car booked");
    for (cut, anomaly) in [
        (rows("s", 0, "book_hotel book_car booked"), "lost-step"),
        (rows("s", 9, "book_flight cancelled"), "missing-compensation"),
    ] {
        let mut all = [cut, whole.clone()].concat();
        all.sort_by_key(|row| row.get("at").cloned());
        let check = |keys| check_file(trip(keys), &all, false);
        expect(&check(""), "unknown", "set export = \"complete\"");
        expect(&check("export = \"complete\""), anomaly, "saga s ");
        expect(&check("export = \"window\""), "valid", "1 saga committed and 0 aborted");
        expect(&check("export = \"window\""), "valid", "left out 1 saga (s)");
    }
    let only_cut = rows("s", 0, "b committed");
    let window = table("export = \"window\"\nsteps = [{ do = \"a\" }, { do = \"b\" }]");
    expect(&check_file(window, &only_cut, false), "unknown", "nothing could be judged");
}

#[test]
fn zeros_may_hide_a_coarse_clock() {
    let row = |saga: &str, step: &str, second: &str| {
        Value::from(vec![saga, step, &format!("2026-03-02T09:10:{second}Z")])
    };
    let check = |keys: &str, second: &str| {
        let steps = table(&format!("{keys}\nsteps = [{{ do = \"a\" }}, {{ do = \"b\" }}]"));
        let all = [
            row("s", "b", "01.000"),
            row("s", "a", "01.317"),
            row("t", "a", "02.852"),
            row("t", "b", second),
        ];
        check_file(steps, &all, false)
    };
    expect(&check("", "03.001"), "wrong-step-order", "317 ms");
    expect(&check("", "03.000"), "unknown", "max-skew");
    expect(&check("max-skew = \"1s\"", "03.000"), "unchecked saga-order", "was not checked");
}

#[test]
fn an_optional_step_before_the_export_may_have_moved_the_amount() {
    let keys = "steps = [{ do = \"take\", optional = true }, { do = \"give\" }]\n\
                conserved = [{ name = \"seats\", take = \"take\", give = \"give\", held = \"sold\" }]\nrecovery = \"5s\"";
    let (whole, cut) = (rows("a", 0, "take give committed"), rows("s", 50, "give committed"));
    expect(&check_file(table(keys), &cut, false), "unknown", "take is missing, but");
    expect(&check_file(table(keys), &[whole, cut].concat(), false), "conservation-violated", "");
}

#[test]
fn recovery_needs_timestamps_with_a_unit() {
    let all =
        [["s", "a", "10"], ["t", "a", "500"], ["t", "b", "501"]].map(|it| Value::from(it.to_vec()));
    let steps = "recovery = \"1m\"\nsteps = [{ do = \"a\", undo = \"c\" }, { do = \"b\" }]";
    let check = |keys: &str| check_file(table(&format!("{keys}\n{steps}")), &all, false);
    expect(&check(""), "unknown", "set `unit`");
    expect(&check("effect.unit = \"s\""), "incomplete-saga", "");
    expect(&check("export = \"window\""), "valid", "still open");
}
