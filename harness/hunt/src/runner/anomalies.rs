//! Records the anomalies of runs, and the tests that were made of them.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use danso_judge::plan::pairs;
use danso_record::anomaly::{CRASHED, NO_RECOVERY};
use danso_record::explanation::Explanation;
use danso_record::hunt::{Found, NEW_TESTS};
use danso_record::{Anomaly, Judgement, Symptom};
use danso_runner::common::files::folder_name;
use danso_runner::common::shell;
use danso_runner::plan::settings;
use danso_runner::plan::spec::is_test_file;
use danso_vocab::Plan;
use danso_vocab::compact::{CompactCollect, btree_set};

use super::{HuntState, replay};
use crate::experiment::{Observation, Purpose, conditions};
use crate::keep::bugs::Origin;
use crate::keep::regression::{self, Regression};
use crate::keep::reproducer::{Reproducer, free_file};
use crate::keep::symptoms;
use crate::run::HuntRun;
use crate::run::verdict::RunVerdict;
use crate::tests_folder;

/// A run with anomalies.
#[derive(Clone, Copy)]
pub(super) struct InvalidRun<'a> {
    pub(super) number: u32,
    pub(super) plan: &'a Plan,
    /// Whether its test had shown no anomaly before, so that its runs may end at the first one.
    pub(super) live: bool,
    pub(super) judgement: &'a Judgement,
    pub(super) folder: &'a Path,
    pub(super) purpose: &'a Purpose,
    pub(super) observed: &'a Observation,
}

impl InvalidRun<'_> {
    /// `None` if it has no anomalies.
    pub(super) fn new(number: u32, run: &HuntRun) -> Option<InvalidRun<'_>> {
        let HuntRun { plan, purpose, ended, seen } = run;
        let observed = &seen.as_ref().filter(|it| it.verdict == RunVerdict::Invalid)?.points;
        let (judgement, folder) = ended.judgement.as_ref().zip(ended.folder.as_deref())?;
        Some(InvalidRun { number, plan, live: false, judgement, folder, purpose, observed })
    }
}

impl HuntState<'_> {
    /// Counts the anomalies of a run, and requests their tests. Returns whether one is new.
    ///
    /// # Errors
    /// If its plan is invalid.
    pub(super) fn found(
        &mut self,
        run: InvalidRun<'_>,
        mut identities: BTreeSet<Symptom>,
    ) -> anyhow::Result<bool> {
        if run.purpose.has_pairs() {
            let before = self.found.len();
            for explanation in &run.judgement.explanations {
                self.add_pair(run, explanation, &identities);
            }
            // An anomaly is counted if its pair has a new bug. That of a known bug does not cover it.
            let is_counted = |own: &Symptom| {
                let named = run.judgement.anomalies().filter(|anomaly| anomaly.name == own.name);
                let pairs: Option<Vec<_>> = named.map(|anomaly| anomaly.pair.as_ref()).collect();
                pairs.into_iter().flatten().any(|pair| self.bugs.has_pair(pair))
            };
            identities.retain(|own| !is_counted(own));
            return Ok(self.add(run, identities)? || self.found.len() > before);
        }
        // Different crashes are different findings.
        let mut is_new = false;
        for crash in Vec::from_iter(
            identities.iter().filter(|identity| identity.name == CRASHED).skip(1).cloned(),
        ) {
            identities.remove(&crash);
            is_new |= self.add(run, btree_set([crash]))?;
        }
        let (crashes, others): (BTreeSet<Symptom>, _) =
            identities.iter().cloned().partition(|identity| identity.name == CRASHED);
        let likely =
            |all: &BTreeSet<Symptom>| run.observed.suspects(&names_of(all)).first().copied();
        // A crash ends its chain, in which an earlier fault may have shown another bug.
        match likely(&crashes).zip(likely(&others)) {
            Some((one, other)) if one != other => {
                Ok(self.add(run, crashes)? | self.add(run, others)? | is_new)
            }
            _ => Ok(self.add(run, identities)? | is_new),
        }
    }

    /// Adds the bug of a pair, if this explains a new one.
    fn add_pair(
        &mut self,
        run: InvalidRun<'_>,
        explanation: &Explanation,
        identities: &BTreeSet<Symptom>,
    ) {
        let InvalidRun { plan, folder, judgement, .. } = run;
        let Some(anomaly @ Anomaly { pair: Some(pair), .. }) =
            judgement.anomalies().nth(explanation.anomaly)
        else {
            return;
        };
        let name = &anomaly.name.to_string();
        if !self.search.pairs.add_anomaly(plan, pair, name) {
            return;
        }
        let anomalies: Vec<_> =
            identities.iter().filter(|identity| identity.name == *name).cloned().collect();
        let origin = Origin { pair: Some(pair.clone()), ..Origin::default() };
        let i = self.bugs.add(&anomalies, plan, self.free_test(&pair.join("-")), origin);
        if self.options.until_found || self.options.until.contains(name) {
            self.reach_goal(i);
        }

        let found = self.located(
            run,
            Found {
                anomalies,
                reason: explanation.because.clone(),
                cause: Some(danso_vocab::scenario::pair_name(pair)),
                explanation: Some(explanation.clone()),
                diagram: anomaly.call_rows(),
                ..Found::default()
            },
        );
        self.observer.found(&found);
        if !self.options.shrink.is_zero() {
            let base = self.base(plan);
            self.bugs.request(i, |test| Regression {
                run: Some(folder.to_owned()),
                plan: pairs::only(plan, std::slice::from_ref(pair), 1),
                live: false,
                suspects: Vec::new(),
                at_calls: Vec::new(),
                names: btree_set([name.clone()]),
                symptoms: symptoms_of(&found.anomalies),
                base,
                test,
            });
        }
        self.found.push(found);
    }

    /// A new file for the test of this subject.
    fn free_test(&self, subject: &str) -> PathBuf {
        let stem = folder_name(&format!("{}-{subject}", self.hunt.name), "hunt");
        free_file(
            &tests_folder(self.options, self.run_dir),
            &stem,
            &self.bugs.files(),
            self.options.shard,
        )
    }

    /// The file that the test of a plan extends.
    fn base(&self, plan: &Plan) -> Option<PathBuf> {
        let system = &self.search.system;
        system.spec(system.mode_of(plan)?).files().into_iter().next()
    }

    fn reach_goal(&mut self, i: usize) {
        self.goal.get_or_insert(i);
        self.stop_runs.raise("the hunt has found its anomaly");
    }

    /// A new bug with the facts of its run.
    fn located(&self, run: InvalidRun<'_>, found: Found) -> Found {
        Found {
            settings: settings::described(run.plan),
            after: self.hunt.took,
            lifetime: run.number,
            times: 1,
            reproduce: replay(run.folder),
            folder: Some(self.relative(run.folder)),
            ..found
        }
    }

    /// Counts anomalies that may have one cause.
    pub(super) fn add(
        &mut self,
        run: InvalidRun<'_>,
        identities: BTreeSet<Symptom>,
    ) -> anyhow::Result<bool> {
        let InvalidRun { plan, live, judgement, folder, purpose, observed, .. } = run;
        let suspects = |names: &BTreeSet<String>| purpose.suspects(observed, names);
        let conditions = observed.conditions(&names_of(&identities));
        let evidence = purpose.evidence(observed, &names_of(&identities));
        let points = evidence.map_or_else(
            || purpose.injected(observed),
            |it| [it.site.point].into_iter().chain(it.followed_by).collect_set(),
        );
        let (known, mut new) = self.bugs.recognize(identities, plan, &conditions, &points);
        let base = self.base(plan);
        let is_named = |identity: &Symptom| self.options.until.contains(&identity.name);
        let is_assumed = self.doubts.assumed.is_some()
            && new.iter().all(|identity| identity.name == NO_RECOVERY);
        let is_goal = self.options.until_found && !is_assumed || new.iter().any(is_named);
        // The test is to show the anomaly that the user has named.
        let is_alone = is_goal && !self.options.until_found;

        new.retain(|identity| !is_alone || is_named(identity));
        // Nor is it to show one that is known from a cluster of another size, if there are others.
        let is_known = |name: &Symptom| self.found.iter().any(|f| f.anomalies.contains(name));
        if !new.iter().all(is_known) {
            new.retain(|identity| !is_known(identity));
        }
        let regression = |found: &Found, run: Option<&Path>, test: PathBuf| Regression {
            run: run.map(Path::to_owned),
            plan: plan.clone(),
            // A violation could end a run before its node has crashed.
            live: live && found.anomalies.iter().all(|symptom| symptom.detail.is_none()),
            suspects: suspects(&names_of(&found.anomalies)),
            at_calls: Vec::new(),
            names: names_of(&found.anomalies),
            symptoms: symptoms_of(&found.anomalies),
            base: base.clone(),
            test,
        };
        let makes_tests = !self.options.shrink.is_zero();
        for &i in &known {
            let found = &mut self.found[i];
            found.times += 1;
            self.bugs.origin(i).strategies.insert(purpose.kind);
            if let Some(point) = self.bugs.origin(i).point().filter(|it| points.contains(it)) {
                self.search.separate(purpose.kind, point);
            }
            if makes_tests
                && self.bugs.origin(i).pair.is_none()
                && !suspects(&names_of(&found.anomalies)).is_empty()
            {
                self.bugs.request(i, |test| regression(found, None, test));
            }
        }
        let Some(first) = new.first() else { return Ok(false) };
        let file = self.free_test(&first.name);
        let names = names_of(&new);
        let likely = suspects(&names).into_iter().next();
        let cause = likely.clone().filter(|it| it.has_evidence).and_then(|it| it.experiment);
        let guess = likely.filter(|_| cause.is_none() && observed.is_dated(&names));
        let accompanies = known.into_iter().find(|i| {
            symptoms::are_connected(judgement, &names, &names_of(&self.found[*i].anomalies))
        });
        let origin = Origin {
            conditions: observed.conditions(&names),
            cause,
            accompanies,
            pair: None,
            strategies: btree_set([purpose.kind]),
        };
        let explained = symptoms::explained(folder, &new.iter().cloned().collect_set())?;
        let i = self.bugs.add(&new, plan, file, origin.clone());
        if is_goal {
            self.reach_goal(i);
        }
        let found = self.located(
            run,
            Found {
                trigger: origin.cause.as_ref().map(ToString::to_string),
                suspect: guess.and_then(|it| it.experiment).map(|it| it.to_string()),
                needs: conditions::described(&origin.conditions),
                writes: observed.writes(&names),
                anomalies: new,
                cause: origin.point().map(ToString::to_string),
                ..explained
            },
        );
        self.observer.found(&found);
        if makes_tests {
            let (system, tally) = (&self.search.system, &self.search.corpus.crash_points);
            let at_calls = self.search.calls.narrow(system, tally, plan, &found.diagram)?;
            self.bugs.request(i, |test| Regression {
                at_calls,
                ..regression(&found, Some(folder), test)
            });
        }
        origin.point().iter().for_each(|point| self.search.separate(purpose.kind, point));
        self.found.push(found);
        Ok(true)
    }

    pub(super) fn shrunk(&mut self, i: usize, smallest: Reproducer) -> anyhow::Result<()> {
        self.hunt.took = self.since.elapsed();
        self.bugs.ended(
            i,
            smallest.is_old || regression::is_reliable(smallest.rate),
            &smallest.unshown,
        );
        let folder = smallest.run.as_deref().map(|run| self.relative(run));
        let recurs = smallest.recurrence();
        let found = &mut self.found[i];
        if found.test.is_some() && smallest.file.is_none() {
            // Another run has not led to a better test.
            return Ok(());
        }
        if let Some(run) = &smallest.run {
            let Found { reason, diagram, explanation, .. } =
                symptoms::explained(run, &found.anomalies.iter().cloned().collect_set())?;
            *found = Found { reason, diagram, explanation, folder, history: None, ..found.clone() };
        }
        found.recurs = recurs;
        found.settings = smallest.settings.or(found.settings.take());
        if smallest.rate.is_some_and(|rate| rate.found > 0) {
            let cause = smallest.cause.map(|(cause, plan)| {
                let names = &names_of(&found.anomalies) - &smallest.unshown;
                self.search.corpus.crash_points.confirm(&cause, &plan, &names);
                cause
            });
            (found.trigger, found.suspect) = (cause.as_ref().map(ToString::to_string), None);
            let origin = self.bugs.origin(i);
            origin.cause = cause;
            if let Some(point) = origin.point() {
                origin.strategies.iter().for_each(|it| self.search.separate(*it, point));
            }
            found.cause = origin
                .point()
                .map(ToString::to_string)
                .or(origin.pair.as_ref().map(danso_vocab::scenario::pair_name));
        }
        if let Some((conditions, writes)) = smallest.state {
            (found.needs, found.writes) = (conditions::described(&conditions), writes);
            self.bugs.origin(i).conditions = conditions;
        }
        let inside = |file: &PathBuf| Some(file.strip_prefix(self.run_dir.root()).ok()?.to_owned());
        let history = smallest.history.as_ref().and_then(inside);
        let history = history.map(|file| file.to_string_lossy().into_owned());
        found.history = history.or(found.history.take());
        match smallest.file {
            Some(file) => self.adopt_test(i, &file, smallest.is_old)?,
            None => self.observer.message(&format!("no test     {}", found.recurs)),
        }
        self.write()
    }

    /// Makes a file the test of a bug, unless that has turned out to be one that has a test.
    fn adopt_test(&mut self, i: usize, file: &Path, mut is_old: bool) -> anyhow::Result<()> {
        let (own, mut test) = (&self.found[i], file.to_string_lossy().into_owned());
        let is_same = |it: &&Found| {
            own.cause.is_some()
                && it.cause == own.cause
                && it.needs.iter().all(|need| own.needs.contains(need))
                && own.anomalies.iter().all(|name| it.anomalies.contains(name))
        };
        if !is_old
            && own.test.is_none()
            && let Some(other) = self.found.iter().filter(is_same).find_map(|it| it.test.clone())
        {
            std::fs::remove_file(file)?;
            (test, is_old) = (other, true);
            self.bugs.ended(i, true, &BTreeSet::new());
        }
        if !is_old {
            let copies = self.run_dir.root().join(NEW_TESTS);
            std::fs::create_dir_all(&copies)?;
            std::fs::copy(file, copies.join(file.file_name().unwrap_or_default()))?;
        }
        let found = &mut self.found[i];
        let words = match &*found.recurs {
            _ if is_old => "it exists already",
            "" => "no time was left to confirm it",
            recurs => recurs,
        };
        self.observer.message(&format!("test        {test}: {words}"));
        if !is_test_file(&test) {
            self.observer.message(&format!("warning     {test} is a plan, because no test file can express it: suites and --known \
 do not use it, and `danso shrink --schedule` says why"));
        }
        found.reproduce = shell::quote(["danso", "run", &test]);
        found.test = Some(test);
        Ok(())
    }
}

fn symptoms_of(identities: &[Symptom]) -> BTreeSet<Symptom> {
    identities.iter().map(Symptom::without_message).collect_set()
}

fn names_of<'a>(identities: impl IntoIterator<Item = &'a Symptom>) -> BTreeSet<String> {
    identities.into_iter().map(|identity| identity.name.clone()).collect_set()
}
