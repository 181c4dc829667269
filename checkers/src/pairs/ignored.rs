//! The fields that are not compared. An id or the current time is harmless; any other one may hide a race.

use std::collections::{BTreeMap, BTreeSet};

use danso_vocab::Value;

use super::dates::Treatment;
use super::observation::Observation;
use super::orders::{Node, ROOT, SerialOrders};
use super::pattern::NAMES;
use super::times::{TIME, is_time, number};
use danso_checkers_common::paths::{general, leaves};

/// A number of this size is taken for a random id.
const LARGE: f64 = 1e7;

/// The values of each field of a run.
type Fields<'v> = BTreeMap<String, BTreeSet<&'v Value>>;

fn fields_of<'v>(results: impl IntoIterator<Item = (&'v str, &'v Value)>) -> Fields<'v> {
    let mut fields = Fields::new();
    for (f, result) in results {
        leaves(result, f, &mut |path, value| {
            fields.entry(path.to_owned()).or_default().insert(value);
        });
    }
    fields
}

fn fields(run: &Observation) -> Fields<'_> {
    fields_of(run.results(|_| true).into_iter().map(|(f, _, result)| (f, result)))
}

/// The same for the reads right after its operations.
fn first_fields(run: &Observation) -> Fields<'_> {
    fields_of(run.reads.iter().filter_map(|(f, reads)| Some((f.as_str(), reads.first.as_ref()?))))
}

/// Whether the values of a field in successive runs are ids, apart from constants: each occurs once,
/// texts are single words, and numbers grow or are large.
fn are_ids(runs: &[&BTreeSet<&Value>]) -> bool {
    let is_constant = |value: &&Value| runs.iter().all(|run| run.contains(value));
    let own: Vec<Vec<&Value>> = runs
        .iter()
        .map(|run| run.iter().copied().filter(|it| !is_constant(it)).collect())
        .collect();
    let least =
        own.iter().filter_map(|run| run.iter().filter_map(|it| number(it)).reduce(f64::min));
    let all = own.concat();
    BTreeSet::from_iter(&all).len() == all.len()
        && !all.iter().any(|it| is_document(it))
        && least.filter(|it| it.abs() < LARGE).is_sorted()
}

/// Whether this is a text with several parts. It may contain an id, and any state beside that.
fn is_document(value: &Value) -> bool {
    value.str().is_some_and(|text| {
        text.trim().contains(|c: char| c.is_whitespace() || "<{[,;&".contains(c))
    })
}

impl SerialOrders<'_> {
    /// The paths at which something is not compared.
    pub(super) fn ignored(&self) -> BTreeSet<String> {
        let mut paths = self.varying.clone();
        let (mut compared, mut others) = (BTreeSet::new(), BTreeSet::new());
        for node in &self.nodes {
            for (path, values) in node.runs.iter().take(1).flat_map(|run| fields(run)) {
                if values.iter().any(|it| it.str().is_some_and(|it| it.contains(TIME))) {
                    paths.insert(path.clone());
                }
                let is_date = |it: &&Value| !self.varying.contains(&path) || number(it).is_some();
                let is_compared = node.dates.treatment(&path) == Some(Treatment::Compared)
                    && values.iter().all(is_date);
                if is_compared { &mut compared } else { &mut others }.insert(path);
            }
        }
        paths.retain(|path| !compared.contains(path) || others.contains(path));
        paths
    }

    /// The fields that all objects share, such as a stock: new objects begin with different values, and lose
    /// them without any operation. The last reads agree on such a field if they follow all trials.
    fn shared(&self) -> BTreeSet<String> {
        let mut lost = BTreeMap::<String, BTreeSet<BTreeSet<&Value>>>::new();
        for run in &self.nodes[ROOT].runs {
            let last = fields(run);
            for (path, values) in first_fields(run) {
                if last.get(&path) != Some(&values) && !values.iter().any(|it| is_time(it)) {
                    lost.entry(path).or_default().insert(values);
                }
            }
        }
        lost.into_iter().filter(|(_, values)| values.len() > 1).map(|(path, _)| path).collect()
    }

    /// The ignored fields that have neither ids nor the current time, and the shared ones.
    pub(super) fn suspicious(&self) -> BTreeSet<String> {
        let ignored = self.ignored();
        let (mut suspicious, mut seen) = (BTreeSet::new(), BTreeSet::new());
        for Node { runs, dates, .. } in &self.nodes {
            let all: Vec<_> = runs.iter().map(|run| fields(run)).collect();
            let changing: BTreeSet<_> = runs.iter().flat_map(|run| run.changes()).collect();
            for path in ignored.iter().filter(|path| all.iter().any(|run| run.contains_key(*path)))
            {
                let own: Vec<_> = all.iter().filter_map(|run| run.get(path)).collect();
                let values = own.iter().copied().flatten();
                let mut numbers = values.clone().filter_map(|it| number(it)).peekable();
                // One of many random ids can be small.
                let is_small = numbers.peek().is_some() && numbers.all(|it| it < LARGE);
                let is_harmless = own.len() == all.len()
                    && match dates.treatment(path) {
                        _ if !values.clone().any(|it| is_time(it)) => {
                            are_ids(&own) && !(changing.contains(path) && is_small)
                        }
                        treatment => treatment != Some(Treatment::Ignored),
                    };
                if is_harmless { &mut seen } else { &mut suspicious }.insert(path);
            }
        }
        // Fields whose names are ids have other paths in each run.
        let maps: Vec<_> = ignored.iter().filter_map(|path| path.strip_suffix(NAMES)).collect();
        let is_below_id =
            |path: &str| maps.iter().any(|map| path.starts_with(map) && general(path) != *map);
        let is_suspicious = |path: &&String| {
            (suspicious.contains(path) || !seen.contains(path))
                && !path.ends_with(NAMES)
                && !is_below_id(path)
        };
        ignored
            .iter()
            .filter(is_suspicious)
            .chain(self.shared().difference(&ignored))
            .cloned()
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_that_contains_an_id_is_not_an_id() {
        let are_ids = |form: &str| {
            let runs = ["k3x", "9qa", "f0z"].map(|id| Value::from(form.replace("ID", id)));
            are_ids(&runs.each_ref().map(|value| BTreeSet::from([value])).each_ref())
        };
        assert!(["ID", "W/\"ID\"", "https://shop/orders/ID", "ID\n"].into_iter().all(are_ids));
        assert!(
            !["<a>ID</a><b>1</b>", "{\"ID\":1}", "ID has 2 tags", "ID,1"].into_iter().any(are_ids)
        );
    }
}
