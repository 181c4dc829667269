//! Ids vary between runs, but whether two of them in one field are equal usually does not.

use std::collections::{BTreeMap, BTreeSet};

use danso_vocab::Value;

use super::observation::{Observation, Step};
use super::pattern::Difference;
use super::times::is_time;
use danso_checkers_common::paths::leaves;

/// What follows the path of a field with another number of distinct ids.
pub(super) const DISTINCT: &str = " (distinct)";

/// The values of each field that has several, in the state and in the replies that count.
fn fields(run: &Observation, counts: impl Fn(&Step) -> bool) -> BTreeMap<String, Vec<&Value>> {
    let mut fields = BTreeMap::<String, Vec<&Value>>::new();
    let mut add = |path: &str, value| fields.entry(path.to_owned()).or_default().push(value);
    run.results(counts).into_iter().for_each(|(f, _, value)| leaves(value, f, &mut add));
    fields.retain(|_, values| values.len() > 1);
    fields
}

/// The number of values, and of distinct ones.
fn shape(values: &[&Value]) -> (usize, usize) {
    (values.len(), BTreeSet::from_iter(values).len())
}

/// The fields with ids in the runs of one order, each with the [`shape`] that all of them have.
#[derive(Debug, Default)]
pub(super) struct IdFields(BTreeMap<String, (usize, usize)>);

impl IdFields {
    pub(super) fn new(runs: &[&Observation]) -> IdFields {
        let all: Vec<_> = runs.iter().map(|run| fields(run, |_| true)).collect();
        let agreed = all.first().into_iter().flatten().filter_map(|(path, first)| {
            let mut occurrences = BTreeMap::<&Value, usize>::new();
            for run in &all {
                let values = run.get(path).filter(|values| shape(values) == shape(first))?;
                BTreeSet::from_iter(values)
                    .into_iter()
                    .for_each(|it| *occurrences.entry(it).or_default() += 1);
            }
            // Apart from constants, an id occurs in only one run.
            occurrences.retain(|_, count| *count < all.len());
            let are_ids = !occurrences.is_empty()
                && occurrences.iter().all(|(it, count)| *count == 1 && !is_time(it));
            are_ids.then(|| (path.clone(), shape(first)))
        });
        IdFields(agreed.collect())
    }

    /// The fields in which a trial has as many ids, but more or fewer distinct ones.
    pub(super) fn differences(
        &self,
        trial: &Observation,
        counts: impl Fn(&Step) -> bool,
    ) -> Vec<Difference> {
        let observed = if self.0.is_empty() { BTreeMap::new() } else { fields(trial, counts) };
        let differing = self.0.iter().filter_map(|(path, expected)| {
            let own = shape(observed.get(path)?);
            (own.0 == expected.0 && own != *expected)
                .then(|| Difference::new(format!("{path}{DISTINCT}"), expected.1, own.1))
        });
        differing.collect()
    }
}
