//! Cycles through reads of a register whose value has several writers: every choice of these must
//! leave cycles that are a proof.

use std::collections::BTreeMap;

use danso_checkers_common::index::Row;
use danso_vocab::certificate::{Dependency, Rejected};
use danso_vocab::{Op, Status};

use super::facts::{HistoryFacts, KeyAccess};
use crate::ids::KeyId;
use crate::levels::Requirement;

/// The number of choices beyond which the verifier gives up.
const MAX_CHOICES: usize = 1 << 12;

impl<'h> HistoryFacts<'h> {
    /// As [`HistoryFacts::refute`], for each choice of the writers of what the cycles read.
    pub(super) fn refute_for_all_writers(
        &mut self,
        cycles: &[Vec<Dependency>],
        requirement: &Requirement,
    ) -> Result<(), Rejected> {
        let Err(without_choices) = self.refute(cycles, requirement) else { return Ok(()) };
        let mut reads = BTreeMap::new();
        for step in cycles.iter().flatten() {
            let op = self.find(step.op)?;
            let steps = self.steps(op);
            for (at, (key, access)) in steps.iter().copied().enumerate() {
                let KeyAccess::Value(Some(value)) = access else { continue };
                // Under weaker levels, two reads of one value may have different writers.
                let is_one = requirement.prohibits("internal")
                    || steps.iter().filter(|other| **other == (key, access)).count() == 1;
                let is_own = steps[..at].contains(&(key, KeyAccess::Write(value)));
                if self.is_repeated(key, value) && is_one && !is_own {
                    let writers = || self.possible_writers(op, key, value);
                    reads.entry((Row::from(op), key, value)).or_insert_with(writers);
                }
            }
        }
        let count = reads.values().try_fold(1_usize, |count, all| count.checked_mul(all.len()));
        let why = || Rejected::TooLarge("its reads have too many possible writers".to_owned());
        let count = count.filter(|count| *count <= MAX_CHOICES).ok_or_else(why)?;
        if reads.is_empty() || !requirement.implies("read-committed") {
            return Err(without_choices);
        }
        for mut choice in 0..count {
            for (read, writers) in &reads {
                self.chosen.insert(*read, writers[choice % writers.len()]);
                choice /= writers.len();
            }
            let exist = cycles.iter().filter(|cycle| self.needs(cycle).is_ok());
            self.refute(&exist.cloned().collect::<Vec<_>>(), requirement)?;
        }
        Ok(())
    }

    /// From where a read can have this value under read committed; `None` is the initial value.
    pub(super) fn possible_writers(&self, by: Op<'h>, key: KeyId, value: u32) -> Vec<Option<Row>> {
        let others = self.history.ops().filter(|op| op.row() != by.row());
        let installs = |op: &Op<'h>| {
            op.status() != Status::Fail && self.writes(*op, key).last() == Some(&value)
        };
        let initial = self.is_initial_id(key, value).then_some(None);
        others.filter(installs).map(|op| Some(Row::from(op))).chain(initial).collect()
    }
}
