//! [`MergedShards`]: the results of suites and hunts, merged into one suite. Each bug of a hunt becomes a
//! test, and so does each reason why the shards are not a whole. It reads no file.
//!
//! They are not a whole if one is missing, unfinished, unreadable or there twice, or if they began
//! more than a day apart. They must also agree in their number, their tests and options, the
//! version of danso, and the `--seed` of a suite. A shard without tests does not affect the result.

mod bugs;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use danso_judge::system::listed;
use danso_record::hunt::untried_points;
use danso_record::shard::Shard;
use danso_record::unchecked;
use danso_reports::hunt::HuntResult;
use danso_reports::suite::{Outcome, State, Suite, Test, Try, without_seed};
use danso_vocab::{Property, Timestamp, Verdict};

use self::bugs::MergedBugs;
pub use self::bugs::{NewTest, ShardHunt};

/// Shards that began further apart may have tested different code.
const MAX_SPREAD: Duration = Duration::from_secs(24 * 3600);

/// See the [module](self).
#[derive(Default)]
pub struct MergedShards {
    all: Suite,
    /// By the name of what was divided, and by whether that is a file.
    wholes: BTreeMap<(String, bool), Whole>,
    bugs: MergedBugs,
    /// By the name of a hunt that has shards, and the kind of points that they have found.
    points: BTreeMap<(String, Property), TriedPoints>,
}

/// What the shards of a hunt did with one kind of points.
#[derive(Default)]
struct TriedPoints {
    is_tried: bool,
    /// The time of the longest shard.
    took: Duration,
}

/// The shards of one suite or hunt.
#[derive(Default)]
struct Whole {
    shards: Vec<Shard>,
    /// When they began.
    starts: BTreeSet<String>,
}

impl MergedShards {
    /// Adds a reason why the merged suite cannot pass.
    pub fn add_doubt(&mut self, subject: &str, reason: String) {
        self.all.tests.push(Test {
            name: subject.to_owned(),
            target: "shards".to_owned(),
            outcome: Outcome::Unknown,
            reason,
            ..Test::default()
        });
    }

    /// Adds a shard. `hunts` has the results of those of its tests that are hunts, by their positions, or
    /// why they cannot be read.
    pub fn add(&mut self, part: Suite, mut hunts: BTreeMap<usize, Result<ShardHunt, String>>) {
        self.add_to_whole(&part);
        if self.all.started.is_empty() || part.started < self.all.started {
            self.all.started = part.started.clone();
            self.all.seed = part.seed;
        }
        self.all.took = self.all.took.saturating_add(part.took);
        let shard = part.shard.map(|shard| format!(", shard {shard}")).unwrap_or_default();
        if let Some(why) = why_unfinished(&part) {
            let subject = format!("the end of {}{shard}", part.name);
            self.add_doubt(&subject, format!("it did not finish: {why}"));
        }
        for (position, mut test) in part.tests.into_iter().enumerate() {
            if test.outcome == Outcome::Unknown && part.unknown_passes {
                test.outcome = Outcome::Skipped;
            }
            match hunts.remove(&position) {
                Some(Ok(hunt)) => {
                    self.add_points(&test, &hunt.results);
                    let is_replaced = self.bugs.add(&test, hunt);
                    if is_replaced {
                        continue;
                    }
                    test.name += &shard;
                }
                Some(Err(why)) => self.add_doubt(&test.name, why),
                None => {}
            }
            self.all.tests.push(test);
        }
    }

    fn add_points(&mut self, test: &Test, hunt: &HuntResult) {
        // A whole hunt has judged its own points.
        if hunt.shard.is_none() {
            return;
        }
        for (property, is_tried) in &hunt.tried_points {
            let name = without_seed(&test.name, test.seed).to_owned();
            let points = self.points.entry((name, *property)).or_default();
            points.is_tried |= is_tried;
            points.took = points.took.max(Duration::from_millis(hunt.took_ms));
        }
    }

    fn add_to_whole(&mut self, part: &Suite) {
        // The suite of a folder has the name of its checkout, which may differ.
        let fingerprint = part.shard.map(|shard| shard.fingerprint);
        let same = self.wholes.iter().find(|(_, whole)| {
            whole.shards.first().is_some_and(|first| Some(first.fingerprint) == fingerprint)
        });
        let key = match same {
            Some((key, _)) => key.clone(),
            None => (part.name.clone(), part.file.is_some()),
        };
        let whole = self.wholes.entry(key).or_default();
        if let Some(shard) = part.shard {
            whole.shards.push(shard);
            whole.starts.insert(part.started.clone());
        }
    }

    /// The merged suite, and the tests that its hunts have written, once for each bug.
    pub fn conclude(mut self) -> (Suite, Vec<NewTest>) {
        let mut names = Vec::new();
        for ((name, _), whole) in std::mem::take(&mut self.wholes) {
            if let Some(why) = mismatch(&whole.shards).or_else(|| spread(&whole.starts)) {
                self.add_doubt(&format!("the shards of {name}"), why);
            }
            names.push(name);
        }
        for ((name, property), points) in std::mem::take(&mut self.points) {
            if !points.is_tried {
                let why = unchecked::with_waivers(&[untried_points(property, points.took)], true);
                self.add_doubt(&format!("{name}: {property}"), why);
            }
        }
        let new_tests = self.bugs.conclude(&mut self.all.tests);
        (Suite { name: names.join(", "), state: State::Ended, ..self.all }, new_tests)
    }
}

/// A hunt as a suite of one test.
pub fn suite_of_hunt(hunt: HuntResult) -> Suite {
    let HuntResult {
        name, seed, reproduce, started, took_ms, over, verdict, reason, shard, ..
    } = hunt;
    let (verdict, took) = (Verdict::from_word(&verdict), Duration::from_millis(took_ms));
    let outcome = match verdict {
        Some(Verdict::Invalid) => Outcome::Failed,
        _ if !over => Outcome::Running,
        Some(Verdict::Valid) => Outcome::Passed,
        _ => Outcome::Unknown,
    };
    let tried = Try {
        explanation: None,
        outcome,
        reason: reason.clone(),
        verdict,
        anomalies: Vec::new(),
        took,
        folder: Some(".".to_owned()),
    };
    let test = Test {
        name: name.clone(),
        target: name.clone(),
        faults: "hunt".to_owned(),
        seed,
        reproduce,
        expected: Verdict::Valid.to_string(),
        outcome,
        reason,
        tries: vec![tried],
        ..Test::default()
    };
    let state = if over { State::Ended } else { State::Running };
    Suite { name, seed, started, took, state, shard, tests: vec![test], ..Suite::default() }
}

fn why_unfinished(part: &Suite) -> Option<String> {
    let has_run = part.tests.iter().any(|test| test.outcome.is_over())
        || part.tests.iter().all(|test| test.outcome == Outcome::Skipped);
    match &part.state {
        State::Ended => (!has_run).then(|| "it had no time for any test".to_owned()),
        State::Running => Some("it is still running, or was killed".to_owned()),
        State::CutShort(why) => Some(why.clone()),
    }
}

/// Why these shards are not a whole.
fn mismatch(shards: &[Shard]) -> Option<String> {
    let first = shards.first()?;
    if let Some(other) =
        shards.iter().find(|it| (it.count, it.fingerprint) != (first.count, first.fingerprint))
    {
        return Some(format!(
            "{first} and {other} do not match: give all shards the same tests, options, number of shards and version of danso"
        ));
    }
    let mut seen = BTreeSet::new();
    if let Some(twice) = shards.iter().find(|it| !seen.insert(it.index)) {
        return Some(format!(
            "{twice} is there more than once: name only the folders of one night"
        ));
    }
    let missing: Vec<_> = (1..=first.count)
        .filter(|it| !seen.contains(it))
        .map(|index| Shard { index, ..*first }.to_string())
        .collect();
    (!missing.is_empty())
        .then(|| format!("missing: {}; run each, and name its folder too", listed(&missing)))
}

/// Why shards that began at these times are not those of one night.
fn spread(starts: &BTreeSet<String>) -> Option<String> {
    let (first, last) = starts.first().zip(starts.last())?;
    let time = |text| Some(Timestamp::read(text)?.0.since_1970());
    (time(last)?.saturating_sub(time(first)?) > MAX_SPREAD)
        .then(|| format!("they began at {first} and at {last}: name only the folders of one night"))
}
