//! [`DoubtfulRun`]: finds the faults that make a run `unknown`, by running halves of them. A doubt has no
//! time that would point to one, so it narrows the kind of fault first, and then the place.

use std::collections::BTreeSet;
use std::path::PathBuf;

use danso_record::Judgement;
use danso_runner::plan::spec::Exclusion;
use danso_runner::shrink::sequence::without_faults;
use danso_vocab::{Name, Plan, Schedule, Verdict};

use crate::experiment::purpose::Proposal;
use crate::experiment::run_kind::RunKind;
use crate::experiment::{Observation, Purpose, chain, conditions};
use crate::keep::regression::Effort;
use crate::run::{self, HuntRun};

/// The most faults that are named.
const MAX_NAMED: usize = 3;
/// Fewer sequences than these are repeated.
const MIN_SEQUENCES: usize = 3;

/// A sequence of a chain, or all faults of one kind in another plan.
#[derive(Clone)]
struct Part {
    sequence: Option<String>,
    kind: String,
    /// Its kind with its place, as far as that is known.
    words: String,
    /// What a test can exclude to leave it out.
    condition: Option<Exclusion>,
}

/// How a test leaves out all of these parts, if they have one condition.
fn remedy(parts: &[Part]) -> Option<String> {
    let condition = parts.first()?.condition?;
    let described = conditions::described(&BTreeSet::from([condition])).pop()?;
    parts.iter().all(|part| part.condition == Some(condition)).then_some(described.remedy)
}

/// The smallest known run with a doubt.
pub(crate) struct DoubtfulRun {
    pub(crate) folder: PathBuf,
    /// The rule of the judge that has the doubt.
    rule: Name,
    /// The original plan, and the same with the clients of its test, if those are fewer.
    plan: Plan,
    with_own_clients: Option<Plan>,
    parts: Vec<Part>,
    reruns: u32,
    /// The reruns with anomalies, which are findings of their own.
    pub(crate) invalid: Vec<HuntRun>,
    /// Whether reruns have lacked the doubt without faults, and with the clients of the test.
    needs_faults: bool,
    needs_clients: bool,
}

impl DoubtfulRun {
    pub(crate) fn new(
        rule: Name,
        folder: PathBuf,
        (plan, with_own_clients): (&Plan, Option<Plan>),
        (purpose, observed): (&Purpose, &Observation),
        judgement: &Judgement,
    ) -> DoubtfulRun {
        let suspects = purpose.suspects(observed, &BTreeSet::from([rule.to_string()]));
        let mut parts = Vec::new();
        for (injection, report) in plan.schedule.injections.iter().zip(&judgement.faults) {
            let sequence = chain::sequence_of(&injection.fault);
            let suspect = suspects.iter().find(|it| Some(&it.name) == sequence.as_ref());
            let kind = injection.fault.kind.to_string();
            let nodes = Vec::from_iter(report.nodes.iter().map(ToString::to_string)).join(" ");
            let (sequence, words, kind) = match suspect.map(|it| &it.experiment) {
                Some(Some(it)) => (sequence, it.to_string(), it.action.word().to_owned()),
                Some(None) => (sequence, format!("{kind} of {nodes}"), kind),
                None => (None, kind.clone(), kind),
            };
            let condition = conditions::of_fault(&injection.fault);
            parts.extend(report.start.map(|_| Part { sequence, kind, words, condition }));
        }
        DoubtfulRun {
            folder,
            rule,
            plan: plan.clone(),
            with_own_clients,
            parts,
            reruns: 0,
            invalid: Vec::new(),
            needs_faults: false,
            needs_clients: false,
        }
    }

    /// What is known about its cause.
    pub(crate) fn cause(&self) -> String {
        let mut names = self.distinct(|part| &part.words);
        if names.len() > MAX_NAMED {
            names = self.distinct(|part| &part.kind);
        }
        let more = names.split_off(names.len().min(MAX_NAMED));
        names.extend((!more.is_empty()).then(|| format!("{} more kinds of faults", more.len())));
        let mut words = match (&names[..], self.needs_faults) {
            ([], _) => "it occurs without faults".to_owned(),
            (_, true) => format!("it recurs with {}, and not without faults", names.join(" and ")),
            (_, false) => format!("it occurred with {}", names.join(" and ")),
        };
        if let Some(remedy) = remedy(&self.parts) {
            words += &format!("; if that need not be tolerated, {remedy}");
        }
        if let Some(own) = self.with_own_clients.as_ref().filter(|_| self.needs_clients) {
            let need = conditions::more_clients(&self.plan, own);
            words += &format!(
                "; it needs {}: if that need not be tolerated, {}",
                need.what, need.remedy
            );
        }
        words
    }

    /// Leaves as few faults as the time allows.
    ///
    /// # Errors
    /// If danso cannot start itself, or a folder cannot be removed.
    pub(crate) fn narrow(&mut self, effort: &Effort<'_>) -> anyhow::Result<()> {
        if let Some(own) = self.with_own_clients.clone() {
            match self.recurs(&own, effort)? {
                Some(true) => self.plan = own,
                answer => self.needs_clients = answer.is_some(),
            }
        }
        self.bisect(|part| &part.kind, effort)?;
        self.bisect(|part| &part.words, effort)?;
        if !self.parts.is_empty() {
            match self
                .recurs(&Plan { schedule: Schedule::default(), ..self.plan.clone() }, effort)?
            {
                Some(true) => self.parts.clear(),
                answer => self.needs_faults = answer.is_some(),
            }
        }
        Ok(())
    }

    fn distinct(&self, name: fn(&Part) -> &String) -> Vec<String> {
        Vec::from_iter(self.parts.iter().map(name).cloned().collect::<BTreeSet<_>>())
    }

    fn bisect(&mut self, name: fn(&Part) -> &String, effort: &Effort<'_>) -> anyhow::Result<()> {
        let names = self.distinct(name);
        if names.len() < 2 {
            return Ok(());
        }
        for half in names.chunks(names.len().div_ceil(2)) {
            let mut parts = self.parts.clone();
            parts.retain(|part| half.contains(name(part)));
            if self.recurs(&self.plan_of(&parts), effort)? == Some(true) {
                self.parts = parts;
                return self.bisect(name, effort);
            }
        }
        Ok(())
    }

    fn plan_of(&self, parts: &[Part]) -> Plan {
        let sequences = Vec::from_iter(
            parts.iter().filter_map(|it| it.sequence.as_deref()).collect::<BTreeSet<_>>(),
        );
        if sequences.is_empty() {
            return without_faults(self.plan.clone(), |it| {
                parts.iter().all(|part| part.kind != it.fault.kind)
            });
        }
        let round = chain::select(&self.plan, &sequences, self.plan.load.time + chain::WARM_UP);
        chain::repeat(&round, MIN_SEQUENCES.div_ceil(sequences.len()) as u32)
    }

    /// Whether a run of this plan has the doubt; `None` if it does not tell.
    fn recurs(&mut self, plan: &Plan, effort: &Effort<'_>) -> anyhow::Result<Option<bool>> {
        if effort.is_over() {
            return Ok(None);
        }
        self.reruns += 1;
        let out = effort.out.join(self.reruns.to_string());
        let proposal = Proposal {
            plan: plan.clone(),
            live: false,
            purpose: Purpose { kind: RunKind::Replay, is_repetition: true, ..Purpose::default() },
        };
        let run = run::run(proposal, &out, effort.launcher)?;
        let judgement = run.ended.judgement.as_ref().filter(|it| it.interrupted.is_none());
        let has_doubt = judgement.map(|it| it.doubts.iter().any(|doubt| doubt.rule == self.rule));
        match &run.ended.folder {
            _ if judgement.is_some_and(|it| it.verdict == Verdict::Invalid) => {
                self.invalid.push(run);
                return Ok(None);
            }
            Some(folder) if has_doubt == Some(true) => self.folder.clone_from(folder),
            _ => std::fs::remove_dir_all(&out)?,
        }
        Ok(has_doubt)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_exclusion_is_advised_only_if_it_leaves_out_all_faults() {
        let part = |condition| Part {
            sequence: None,
            kind: String::new(),
            words: String::new(),
            condition,
        };
        let half_open = part(Some(Exclusion::HalfOpen));
        assert_eq!(
            remedy(&[half_open.clone(), half_open.clone()]).unwrap(),
            r#"set hunt.exclude = ["half-open"]"#
        );
        assert_eq!(remedy(&[half_open, part(None)]), None);
        assert_eq!(remedy(&[]), None);
    }
}
