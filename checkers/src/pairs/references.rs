//! Ids vary between runs, but which places have the same id usually does not: the winner of an auction
//! is its highest bid.
//!
//! If two counters only happen to agree in all serial runs, the test must list one in `ignore`.

use std::collections::{BTreeMap, BTreeSet};

use danso_checkers_common::brief::brief;
use danso_vocab::Value;

use super::observation::{Observation, Step};
use super::pattern::Difference;
use super::times::is_time;
use danso_checkers_common::paths::leaves;

/// Each place of an id is compared with this many others.
const MAX_PARTNERS: usize = 8;

/// Where a result has a value that varies.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Place {
    /// For each list on the way, the constant values of its element.
    elements: Vec<String>,
    path: String,
    /// The name of the result.
    result: String,
}

impl Place {
    /// Its innermost list, the name of its element there, and the path within that.
    fn parts(&self) -> Option<(&str, String, &str)> {
        let (list, rest) = self.path.rsplit_once("[]")?;
        Some((list, brief(self.elements.last()?).replace(['[', ']', '('], ""), rest))
    }

    /// `look.body.bids[amount=2].id`
    fn field(&self) -> String {
        self.parts()
            .map_or(self.path.clone(), |(list, element, rest)| format!("{list}[{element}]{rest}"))
    }

    /// `id of amount=2`
    fn words(&self) -> String {
        match self.parts() {
            Some((_, element, rest)) if !element.is_empty() => {
                format!("{} of {element}", rest.trim_start_matches('.'))
            }
            _ => self.path.clone(),
        }
    }
}

/// The values at each place. Several elements may have the same constants.
type Places<'v> = BTreeMap<Place, BTreeSet<&'v Value>>;

fn places<'v>(
    run: &'v Observation,
    varying: &BTreeSet<String>,
    counts: impl Fn(&Step) -> bool,
) -> Places<'v> {
    let mut all = Places::new();
    for (f, name, value) in run.results(counts) {
        add(
            value,
            Place { elements: Vec::new(), path: f.to_owned(), result: name.to_owned() },
            varying,
            &mut all,
        );
    }
    all
}

fn add<'v>(value: &'v Value, place: Place, varying: &BTreeSet<String>, all: &mut Places<'v>) {
    if !varying.range(place.path.clone()..).next().is_some_and(|it| it.starts_with(&place.path)) {
        return;
    }
    match value {
        Value::Map(map) => {
            for (name, it) in map {
                add(
                    it,
                    Place { path: format!("{}.{name}", place.path), ..place.clone() },
                    varying,
                    all,
                );
            }
        }
        Value::List(list) => {
            for it in list {
                let mut own = Place { path: format!("{}[]", place.path), ..place.clone() };
                own.elements.push(constants(it, &own.path, varying));
                add(it, own, varying, all);
            }
        }
        Value::Int(_) | Value::Str(_) if varying.contains(&place.path) && !is_time(value) => {
            all.entry(place).or_default().insert(value);
        }
        _ => {}
    }
}

/// `amount=2 name=x`, without the lists within the element.
fn constants(element: &Value, path: &str, varying: &BTreeSet<String>) -> String {
    let mut all = Vec::new();
    leaves(element, path, &mut |own, value| {
        let name = own[path.len()..].trim_start_matches('.');
        if !varying.contains(own) && !is_time(value) && !name.contains("[]") {
            all.push(format!("{name}={value}"));
        }
    });
    all.sort_by_key(String::len);
    all.join(" ")
}

/// The pairs of places that share an id in all runs of one order.
#[derive(Debug, Default)]
pub(super) struct References(BTreeSet<[Place; 2]>);

impl References {
    pub(super) fn new(runs: &[&Observation], varying: &BTreeSet<String>) -> References {
        let all: Vec<_> = runs.iter().map(|run| places(run, varying, |_| true)).collect();
        let mut by_value = BTreeMap::<&Value, Vec<&Place>>::new();
        for (place, values) in all.first().filter(|_| all.len() > 1).into_iter().flatten() {
            values.iter().for_each(|value| by_value.entry(value).or_default().push(place));
        }
        let candidates = by_value.values().flat_map(|equal| {
            (0..equal.len())
                .flat_map(|at| {
                    equal[at + 1..].iter().take(MAX_PARTNERS).map(move |other| (at, *other))
                })
                .map(|(at, other)| [equal[at], other])
        });
        // An id is another one in each run.
        let agreed = candidates.filter(|[one, other]| {
            let shared =
                all.iter().filter_map(|run| run.get(one)?.intersection(run.get(other)?).next());
            shared.collect::<BTreeSet<_>>().len() == all.len()
        });
        References(agreed.map(|pair| pair.map(Place::clone)).collect())
    }

    /// The pairs of which a trial has both places, with different ids.
    pub(super) fn differences(
        &self,
        trial: &Observation,
        varying: &BTreeSet<String>,
        counts: impl Fn(&Step) -> bool,
    ) -> Vec<Difference> {
        let observed =
            if self.0.is_empty() { Places::new() } else { places(trial, varying, counts) };
        let differing = self.0.iter().filter_map(|[one, other]| {
            let (own, others) = observed.get(one).zip(observed.get(other))?;
            own.is_disjoint(others).then(|| {
                let instead = observed.iter().find(|(place, values)| {
                    *place != one && place.path == other.path && !values.is_disjoint(own)
                });
                let instead = instead.map_or("another id".to_owned(), |(place, _)| place.words());
                match one.path == other.path && one.result != other.result {
                    true => Difference::new(
                        format!("{} (both replies)", one.field()),
                        "equal",
                        "different",
                    ),
                    false => Difference::new(one.field(), other.words(), instead),
                }
            })
        });
        differing.collect()
    }
}
