//! [`DistinctAnomalies`]: which anomalies a hunt has seen before, and which have one cause.

use std::collections::{BTreeMap, BTreeSet};

use danso_record::Symptom;
use danso_record::anomaly::CRASHED;
use danso_record::hunt::Found;
use danso_vocab::Plan;
use danso_vocab::point::Point;
use danso_vocab::scenario::Pair;

use crate::experiment::conditions::Conditions;
use crate::experiment::run_kind::RunKind;
use crate::experiment::site::Experiment;
use crate::keep::answers::CheckAnswers;

/// The most bugs with one anomaly. A bug that needs no particular point would have one for each.
const MAX_CAUSES: usize = 6;

/// See the [module](self).
#[derive(Default)]
pub(crate) struct DistinctAnomalies {
    /// The indices of each anomaly, by its identity and by whether the cluster has a single node: such
    /// a node runs other code. It has several if it was seen under different conditions.
    known: BTreeMap<(Symptom, bool), Vec<usize>>,
    origins: Vec<Origin>,
}

/// What is known about the cause of an anomaly.
#[derive(Clone, Default)]
pub(crate) struct Origin {
    pub(crate) conditions: Conditions,
    /// Only if there is evidence for it.
    pub(crate) cause: Option<Experiment>,
    /// A known anomaly with which it shares an operation or a key: one loss can have many names.
    pub(crate) accompanies: Option<usize>,
    /// The pair of operations whose trial showed it.
    pub(crate) pair: Option<Pair>,
    pub(crate) answers: CheckAnswers,
    /// Those of the runs that have shown it.
    pub(crate) strategies: BTreeSet<RunKind>,
}

impl Origin {
    pub(crate) fn point(&self) -> Option<&Point> {
        Some(&self.cause.as_ref()?.site.point)
    }
}

impl DistinctAnomalies {
    /// The indices of the known anomalies of a run, and the identities of its new ones. One that
    /// was seen only under other conditions is new, or excluding those would hide it. So is one
    /// that was seen only at other points than the `suspects`, if there are any, or only with
    /// other `answers` of its check.
    pub(crate) fn recognize(
        &self,
        identities: BTreeSet<Symptom>,
        plan: &Plan,
        conditions: &Conditions,
        suspects: &BTreeSet<Point>,
        answers: &CheckAnswers,
    ) -> (BTreeSet<usize>, Vec<Symptom>) {
        let (mut known, mut new) = (BTreeSet::new(), Vec::new());
        for identity in identities {
            let all = self.known.get(&(identity.clone(), plan.target.nodes() == 1));
            let is_full = all.is_some_and(|all| all.len() >= MAX_CAUSES);
            let applies = |i: &&usize| {
                let origin = &self.origins[**i];
                origin.conditions.is_subset(conditions)
                    && (is_full || !origin.answers.differ_in(answers, &identity))
            };
            let all: Vec<&usize> = all.into_iter().flatten().filter(applies).collect();
            let point = |i: &usize| self.origins[*i].point();
            let same = all.iter().rfind(|i| point(i).is_some_and(|it| suspects.contains(it)));
            let other = all
                .iter()
                .rfind(|i| point(i).is_none() || suspects.is_empty() || all.len() >= MAX_CAUSES);
            match same.or(other).copied() {
                Some(i) => drop(known.insert(*i)),
                None => new.push(identity),
            }
        }
        (known, new)
    }

    /// Adds new anomalies of a run, which get the next index.
    pub(crate) fn add(&mut self, identities: &[Symptom], plan: &Plan, origin: Origin) {
        let is_single = plan.target.nodes() == 1;
        for identity in identities {
            self.known.entry((identity.clone(), is_single)).or_default().push(self.origins.len());
        }
        self.origins.push(origin);
    }

    /// Whether a trial of this pair has shown one.
    pub(crate) fn has_pair(&self, pair: &Pair) -> bool {
        self.origins.iter().any(|origin| origin.pair.as_ref() == Some(pair))
    }

    pub(crate) fn origin(&mut self, i: usize) -> &mut Origin {
        &mut self.origins[i]
    }

    /// The anomalies, of which those with the same cause are one entry. `goal` keeps its own.
    pub(crate) fn grouped(&self, all: &[Found], goal: Option<usize>) -> Vec<Found> {
        let mut order: Vec<usize> = (0..all.len()).collect();
        order.sort_by_key(|i| (Some(*i) != goal, self.origins[*i].conditions.len()));
        let mut groups = BTreeMap::<usize, Found>::new();
        for i in order {
            match groups.iter_mut().find(|(first, _)| self.has_cause_of(i, **first)) {
                Some((_, group)) => {
                    let mut names = all[i].anomalies.clone();
                    names.retain(|name| !group.anomalies.contains(name));
                    group.anomalies.extend(names);
                    group.related.push(all[i].clone());
                }
                None => drop(groups.insert(i, all[i].clone())),
            }
        }
        groups.into_values().collect()
    }

    /// Whether the same kind of fault at the same site causes both anomalies, the second
    /// accompanies the first, or it has turned out to be the first: at its point, or under needless conditions.
    fn has_cause_of(&self, second: usize, first: usize) -> bool {
        let [a, b] = [first, second].map(|i| &self.origins[i]);
        let causes = a.cause.as_ref().zip(b.cause.as_ref());
        let is_same =
            causes.is_some_and(|(a, b)| a.site == b.site && a.action.kind() == b.action.kind());
        let mut indices = self.known.values().filter(|all| all.contains(&second)).peekable();
        let is_repeated = indices.peek().is_some() && indices.all(|all| all.contains(&first));
        let crash = |i| {
            self.known
                .iter()
                .find(|((it, _), all)| it.name == CRASHED && all.contains(&i))
                .map(|((it, _), _)| it)
        };
        b.pair.is_none()
            && !a.answers.differ(&b.answers)
            && crash(first).zip(crash(second)).is_none_or(|(a, b)| a == b)
            && a.conditions.is_subset(&b.conditions)
            && (is_same
                || b.accompanies == Some(first)
                || is_repeated
                    && (a.cause.is_none()
                        || a.point() == b.point()
                        || b.cause.is_none() && a.conditions != b.conditions))
    }

    /// The reliable test of a finding does not show these of its anomalies, so they count as new again.
    pub(crate) fn forget(&mut self, i: usize, unshown: &BTreeSet<String>) {
        for ((identity, _), indices) in &mut self.known {
            indices.retain(|own| *own != i || !unshown.contains(&identity.name));
        }
    }
}

#[cfg(test)]
mod tests {
    use danso_record::anomaly::CHECK_VIOLATED;
    use danso_record::{Anomaly, Finding, Judgement};
    use danso_runner::plan::spec::Exclusion;
    use danso_vocab::evidence::Source;

    use super::*;
    use crate::experiment::site::{PointAction, Reach, Role, Site, Situation};
    use crate::keep::corpus::tests::plan;

    fn crash_at(point: &str) -> Origin {
        let (service, point) = (String::new(), point.parse().unwrap());
        let site =
            Site { service, point, situation: Situation::Load, role: Role::Any, opened_by: None };
        let cause = Some(Experiment::new(site, Reach::default(), PointAction::Kill));
        Origin { cause, ..Origin::default() }
    }

    /// The numbers of the runs in each group, after runs with these anomalies.
    fn groups(runs: &[(&str, Origin)]) -> Vec<Vec<u32>> {
        let (mut bugs, mut all) = (DistinctAnomalies::default(), Vec::new());
        for (lifetime, (name, origin)) in (1..).zip(runs) {
            let (_, new) = bugs.recognize(
                [name.to_string().into()].into(),
                &plan("a"),
                &origin.conditions,
                &origin.point().cloned().into_iter().collect(),
                &origin.answers,
            );
            if !new.is_empty() {
                bugs.add(&new, &plan("a"), origin.clone());
                all.push(Found { lifetime, ..Found::default() });
            }
        }
        let numbers = |group: &Found| {
            [group].into_iter().chain(&group.related).map(|it| it.lifetime).collect()
        };
        bugs.grouped(&all, None).iter().map(numbers).collect()
    }

    #[test]
    fn anomalies_are_grouped_only_by_a_known_cause() {
        let runs = [
            ("lost-element", crash_at("rename a")),
            ("node-crashed: a", crash_at("write a")),
            ("node-crashed: b", crash_at("rename a")),
            ("stale-read", Origin::default()),
            ("lost-write", Origin::default()),
        ];
        assert_eq!(groups(&runs), [vec![1, 3], vec![2], vec![4], vec![5]]);
    }

    #[test]
    fn one_anomaly_is_a_finding_at_each_point_whatever_the_fault() {
        let mut stall = crash_at("write a");
        stall.cause.as_mut().unwrap().action = PointAction::Stall;
        let runs = [crash_at("write a"), stall, crash_at("write b"), Origin::default()]
            .map(|it| ("lost", it));
        assert_eq!(groups(&runs), [[1], [3]]);
    }

    #[test]
    fn another_answer_of_a_check_after_a_single_outage_is_another_finding() {
        let run = |(kind, line): (RunKind, &str)| {
            let anomaly = Anomaly::new(CHECK_VIOLATED, "");
            let anomaly = Anomaly { evidence: Source::Stdout.lines(&[line]), ..anomaly };
            let findings = vec![Finding::invalid("checks", vec![anomaly])];
            let answers = CheckAnswers::new(&Judgement { findings, ..Judgement::default() }, kind);
            (CHECK_VIOLATED, Origin { answers, ..Origin::default() })
        };
        let (random, outage) = (RunKind::Random, RunKind::SingleOutage);
        let runs = [(random, "2"), (random, "0"), (outage, "3"), (outage, "0"), (outage, "0")];
        assert_eq!(groups(&runs.map(run)), [[1], [4]]);
        assert_eq!(groups(&[(random, "[a]"), (outage, "[a, b]")].map(run)), [[1]]);
    }

    #[test]
    fn a_condition_does_not_hide_the_same_anomaly_without_it() {
        let posix = ("lost", Origin { conditions: [Exclusion::Posix].into(), ..Origin::default() });
        let plain = ("lost", Origin::default());
        assert_eq!(groups(&[posix.clone(), plain.clone()]), [[2, 1]]);
        assert_eq!(groups(&[plain, posix]), [[1]]);
    }
}
