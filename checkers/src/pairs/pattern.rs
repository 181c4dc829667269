//! [`Pattern`]: what all serial runs of one order have in common, by anti-unification. Lists are multisets.

use std::collections::{BTreeMap, BTreeSet};

use danso_checkers_common::brief::brief;
use danso_vocab::Value;

use danso_checkers_common::paths::identifying_field;

/// What stands for a field or an element that does not exist.
pub(super) const ABSENT: &str = "absent";
/// What follows the path of a map whose fields have other names in each run.
pub(super) const NAMES: &str = " (names of fields)";
/// The number of elements among which the most similar one is looked for, on each side of its position.
const MAX_DISTANCE: usize = 32;

/// A set of values. Their lists are sorted.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Pattern {
    Exact(Value),
    /// Any number, text or truth value.
    Scalar,
    Any,
    /// Some fields, and the values of those whose names vary.
    Map(BTreeMap<String, Pattern>, Bag),
    List(Bag),
}

/// Elements in any order.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Bag {
    elements: Vec<Pattern>,
    /// Whether there may be others.
    is_open: bool,
}

/// A part of a value that a pattern does not allow.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Difference {
    pub(super) path: String,
    pub(super) expected: String,
    pub(super) observed: String,
    /// Whether both are numbers, texts or truth values.
    pub(super) is_scalar: bool,
}

impl Difference {
    pub(super) fn new(
        path: String,
        expected: impl ToString,
        observed: impl ToString,
    ) -> Difference {
        Difference {
            path,
            expected: expected.to_string(),
            observed: observed.to_string(),
            is_scalar: false,
        }
    }
}

fn is_scalar(value: &Value) -> bool {
    matches!(value, Value::Bool(_) | Value::Int(_) | Value::Str(_))
}

/// The entries of a map that have no pattern of their own.
fn others<'v>(
    fields: &BTreeMap<String, Pattern>,
    map: &'v BTreeMap<String, Value>,
) -> (Vec<&'v String>, Vec<&'v Value>) {
    map.iter().filter(|(name, _)| !fields.contains_key(*name)).unzip()
}

impl Pattern {
    /// The pattern of only this value.
    pub(super) fn new(value: &Value) -> Pattern {
        match value {
            Value::Map(map) => Pattern::Map(
                map.iter().map(|(name, it)| (name.clone(), Pattern::new(it))).collect(),
                Bag::default(),
            ),
            Value::List(list) => Pattern::List(Bag {
                elements: list.iter().map(Pattern::new).collect(),
                is_open: false,
            }),
            _ => Pattern::Exact(value.clone()),
        }
    }

    pub(super) fn matches(&self, value: &Value) -> bool {
        match (self, value) {
            (Pattern::Any, _) => true,
            (Pattern::Scalar, _) => is_scalar(value),
            (Pattern::Exact(own), _) => own == value,
            (Pattern::List(bag), Value::List(list)) => bag.matches(&Vec::from_iter(list)),
            (Pattern::Map(fields, rest), Value::Map(map)) => {
                fields.iter().all(|(name, own)| map.get(name).is_some_and(|it| own.matches(it)))
                    && rest.matches(&others(fields, map).1)
            }
            _ => false,
        }
    }

    /// Whether a value has the same fields, each of the same sort: null, a scalar, a list or such a map.
    pub(super) fn has_form_of(&self, value: &Value) -> bool {
        match (self, value) {
            (Pattern::Any, _) | (Pattern::List(_), Value::List(_)) => true,
            (Pattern::Exact(Value::Nil), _) => value.is_nil(),
            (Pattern::Exact(_) | Pattern::Scalar, _) => is_scalar(value),
            (Pattern::Map(fields, rest), Value::Map(map)) => {
                fields.iter().all(|(name, own)| map.get(name).is_some_and(|it| own.has_form_of(it)))
                    && rest.allows(others(fields, map).0.len())
            }
            _ => false,
        }
    }

    /// Allows this value too, and little else.
    pub(super) fn widen(&mut self, value: &Value) {
        self.widen_with(value, false);
    }

    /// The same. With `equal_elements`, what varies in one element may also vary in those that were equal to it.
    pub(super) fn widen_with(&mut self, value: &Value, equal_elements: bool) {
        if self.matches(value) {
            return;
        }
        match (&mut *self, value) {
            (Pattern::List(bag), Value::List(list)) => {
                bag.widen(&Vec::from_iter(list), equal_elements)
            }
            (Pattern::Map(fields, rest), Value::Map(map)) => {
                rest.elements.extend(
                    fields.extract_if(.., |name, _| !map.contains_key(name)).map(|it| it.1),
                );
                fields
                    .iter_mut()
                    .for_each(|(name, own)| own.widen_with(&map[name], equal_elements));
                rest.widen(&others(fields, map).1, false);
            }
            (Pattern::Exact(own), _) if is_scalar(own) && is_scalar(value) => {
                *self = Pattern::Scalar
            }
            _ => *self = Pattern::Any,
        }
    }

    /// Where `value` does not match; the paths begin with `path`.
    pub(super) fn differences(&self, value: &Value, path: &str) -> Vec<Difference> {
        match (self, value) {
            _ if self.matches(value) => Vec::new(),
            (Pattern::List(bag), Value::List(list)) => {
                let (expected, observed) = (bag.elements.len(), list.len());
                let length = (!bag.allows(observed))
                    .then(|| Difference::new(format!("{path} (length)"), expected, observed));
                let name = identifying_field(list);
                let path_of = |at: usize| match name.zip(name.and_then(|name| list[at].get(name))) {
                    Some((name, value)) => format!("{path}[{name}={value}]"),
                    None => format!("{path}[{at}]"),
                };
                let of_elements = bag.differences(&Vec::from_iter(list), path, &path_of);
                length.into_iter().chain(of_elements).collect()
            }
            (Pattern::Map(fields, rest), Value::Map(map)) => {
                let of_fields = fields.iter().flat_map(|(name, own)| {
                    match (map.get(name), format!("{path}.{name}")) {
                        (Some(value), path) => own.differences(value, &path),
                        (None, path) => vec![Difference::new(path, brief(own.example()), ABSENT)],
                    }
                });
                let (names, values) = others(fields, map);
                of_fields
                    .chain(rest.differences(&values, path, &|at| format!("{path}.{}", names[at])))
                    .collect()
            }
            _ => {
                let is_scalar =
                    matches!(self, Pattern::Exact(own) if is_scalar(own)) && is_scalar(value);
                vec![Difference {
                    is_scalar,
                    ..Difference::new(path.to_owned(), brief(self.example()), brief(value))
                }]
            }
        }
    }

    /// How much a value differs, roughly. A text says more about which element it is than a number does.
    fn distance(&self, value: &Value) -> usize {
        match (self, value) {
            (Pattern::Map(fields, _), Value::Map(map)) => {
                let own =
                    fields.iter().map(|(name, own)| map.get(name).map_or(8, |it| own.distance(it)));
                own.sum::<usize>() + others(fields, map).0.len()
            }
            _ if self.matches(value) => 0,
            (Pattern::List(bag), Value::List(list)) => {
                let values = Vec::from_iter(list);
                let pairs = bag.elements.iter().zip(bag.align(&values));
                1 + pairs
                    .map(|(own, at)| at.map_or(8, |at| own.distance(values[at])))
                    .sum::<usize>()
            }
            (Pattern::Exact(Value::Bool(_)), Value::Bool(_)) => 1,
            (Pattern::Exact(Value::Int(_)), Value::Int(_)) => 2,
            (Pattern::Exact(Value::Str(_)), Value::Str(_)) => 4,
            (Pattern::Map(..) | Pattern::List(_), _) | (_, Value::Map(_) | Value::List(_)) => 64,
            _ => 8,
        }
    }

    /// A value with `any` for the parts that vary.
    fn example(&self) -> Value {
        match self {
            Pattern::Exact(value) => value.clone(),
            Pattern::Scalar | Pattern::Any => "any".into(),
            Pattern::Map(fields, _) => {
                Value::Map(fields.iter().map(|(name, it)| (name.clone(), it.example())).collect())
            }
            Pattern::List(bag) => Value::List(bag.elements.iter().map(Pattern::example).collect()),
        }
    }

    /// Adds the paths of the parts that vary, with `[]` for an element.
    pub(super) fn varying(&self, path: &str, all: &mut BTreeSet<String>) {
        let (bag, open) = match self {
            Pattern::Exact(_) => return,
            Pattern::Scalar | Pattern::Any => return all.extend([path.to_owned()]),
            Pattern::List(bag) => (bag, "elements"),
            Pattern::Map(fields, rest) => {
                fields.iter().for_each(|(name, it)| it.varying(&format!("{path}.{name}"), all));
                all.extend((!rest.elements.is_empty()).then(|| format!("{path}{NAMES}")));
                (rest, "fields")
            }
        };
        all.extend(bag.is_open.then(|| format!("{path} (further {open})")));
        bag.elements.iter().for_each(|it| it.varying(&format!("{path}[]"), all));
    }
}

impl Bag {
    fn allows(&self, length: usize) -> bool {
        length == self.elements.len() || self.is_open && length > self.elements.len()
    }

    fn matches(&self, values: &[&Value]) -> bool {
        let mut matching = Matching::new(self, values);
        self.allows(values.len()) && (0..self.elements.len()).all(|element| matching.add(element))
    }

    /// For each element the position of a value of its own: one that matches, or else a similar one.
    fn align(&self, values: &[&Value]) -> Vec<Option<usize>> {
        let mut matching = Matching::new(self, values);
        let mut left: Vec<usize> =
            (0..self.elements.len()).filter(|it| !matching.add(*it)).collect();
        let Matching { mut chosen, mut owners, .. } = matching;
        loop {
            let free: Vec<usize> = (0..values.len()).filter(|at| owners[*at].is_none()).collect();
            let mut candidates = Vec::new();
            for (rank, &element) in left.iter().enumerate() {
                let near = free
                    .iter()
                    .enumerate()
                    .skip(rank.saturating_sub(MAX_DISTANCE))
                    .take(2 * MAX_DISTANCE);
                candidates.extend(near.map(|(own, &at)| {
                    (self.elements[element].distance(values[at]), own.abs_diff(rank), element, at)
                }));
            }
            if candidates.is_empty() {
                return chosen;
            }
            candidates.sort();
            for (.., element, at) in candidates {
                if chosen[element].is_none() && owners[at].is_none() {
                    (chosen[element], owners[at]) = (Some(at), Some(element));
                }
            }
            left.retain(|element| chosen[*element].is_none());
        }
    }

    fn widen(&mut self, values: &[&Value], equal_elements: bool) {
        self.is_open |= values.len() != self.elements.len();
        let mut chosen = self.align(values).into_iter();
        let mut changed = BTreeMap::new();
        self.elements.retain_mut(|own| {
            let Some(value) = chosen.next().flatten().map(|at| values[at]) else { return false };
            if equal_elements && !own.matches(value) {
                changed.insert(own.clone(), value);
            }
            own.widen_with(value, equal_elements);
            true
        });
        for own in &mut self.elements {
            if let Some(value) = changed.get(own) {
                own.widen_with(value, true);
            }
        }
    }

    fn differences(
        &self,
        values: &[&Value],
        path: &str,
        path_of: &dyn Fn(usize) -> String,
    ) -> Vec<Difference> {
        let chosen = self.align(values);
        let own = self.elements.iter().zip(&chosen).flat_map(|(own, at)| match *at {
            Some(at) => own.differences(values[at], &path_of(at)),
            None => vec![Difference::new(format!("{path}[]"), brief(own.example()), ABSENT)],
        });
        let taken: BTreeSet<_> = chosen.iter().flatten().collect();
        let extra = (0..values.len()).filter(|at| !self.is_open && !taken.contains(at));
        own.chain(extra.map(|at| Difference::new(path_of(at), ABSENT, brief(values[at])))).collect()
    }
}

/// A bipartite matching of elements and values, grown by augmenting paths.
struct Matching<'a> {
    bag: &'a Bag,
    values: &'a [&'a Value],
    chosen: Vec<Option<usize>>,
    owners: Vec<Option<usize>>,
    /// Both sides are sorted, so the next match is probably here.
    next: usize,
}

impl<'a> Matching<'a> {
    fn new(bag: &'a Bag, values: &'a [&'a Value]) -> Matching<'a> {
        Matching {
            bag,
            values,
            chosen: vec![None; bag.elements.len()],
            owners: vec![None; values.len()],
            next: 0,
        }
    }

    /// Returns whether this element can get a value too.
    fn add(&mut self, new: usize) -> bool {
        let (mut stack, mut wanted_by) = (vec![new], BTreeMap::new());
        while let Some(element) = stack.pop() {
            for at in (self.next..self.values.len()).chain(0..self.next) {
                if wanted_by.contains_key(&at)
                    || !self.bag.elements[element].matches(self.values[at])
                {
                    continue;
                }
                wanted_by.insert(at, element);
                if let Some(owner) = self.owners[at] {
                    stack.push(owner);
                    continue;
                }
                self.next = at + 1;
                let mut free = Some(at);
                while let Some(at) = free {
                    self.owners[at] = Some(wanted_by[&at]);
                    free = self.chosen[wanted_by[&at]].replace(at);
                }
                return true;
            }
        }
        false
    }
}

#[cfg(test)]
mod tests {
    use danso_vocab::Rng;
    use danso_vocab::codec::json;

    use super::*;

    fn learned(samples: [&str; 2]) -> impl Fn(&str) -> bool + use<> {
        let [first, second] = samples.map(|it| json::from_str(it).unwrap());
        let mut pattern = Pattern::new(&first);
        pattern.widen(&second);
        move |text| pattern.matches(&json::from_str(text).unwrap())
    }

    #[test]
    fn only_the_element_that_varies_is_ignored() {
        let allows = learned([
            r#"[{"k":"name","v":"x"},{"k":"t","v":"1"}]"#,
            r#"[{"k":"t","v":"1"},{"k":"name","v":"y"}]"#,
        ]);
        assert!(allows(r#"[{"k":"name","v":"z"},{"k":"t","v":"1"}]"#));
        assert!(!allows(r#"[{"k":"name","v":"z"},{"k":"t","v":"garbage"}]"#));
        assert!(!allows(r#"[{"k":"name","v":null},{"k":"t","v":"1"}]"#));
    }

    #[test]
    fn ids_may_be_the_names_of_fields_and_lists_may_grow() {
        let allows = learned([r#"{"a":{"n":1}}"#, r#"{"b":{"n":1}}"#]);
        assert!(allows(r#"{"c":{"n":1}}"#) && !allows(r#"{"c":{"n":2}}"#) && !allows("{}"));
        let allows = learned([r#"["own"]"#, r#"["other","own"]"#]);
        assert!(allows(r#"["a","b","own"]"#) && !allows(r#"["a","b"]"#));
    }

    fn random(rng: &mut Rng, depth: u64) -> Value {
        match rng.below(2 + 2 * depth.min(1)) {
            0 if rng.chance(1, 4) => Value::Nil,
            0 | 1 => Value::Int(rng.below(3).cast_signed()),
            2 => Value::List((0..rng.below(4)).map(|_| random(rng, depth - 1)).collect()),
            _ => Value::Map(
                (0..rng.below(3))
                    .map(|_| (rng.below(3).to_string(), random(rng, depth - 1)))
                    .collect(),
            ),
        }
    }

    /// Tries every assignment of values to elements.
    fn brute_force(elements: &[Pattern], values: &[&Value]) -> bool {
        let Some((first, rest)) = elements.split_first() else { return true };
        (0..values.len()).any(|at| {
            first.matches(values[at])
                && brute_force(rest, &[&values[..at], &values[at + 1..]].concat())
        })
    }

    #[test]
    fn a_pattern_allows_its_samples_and_matches_as_brute_force_does() {
        let rng = &mut Rng::new(danso_testing::random::seed(1));
        for case in 0..danso_testing::random::cases(20_000) {
            let mut list =
                || Value::List((0..rng.between(3, 4)).map(|_| random(rng, case % 3)).collect());
            let (samples, other) = ([list(), list(), list()], list());
            let mut pattern = Pattern::new(&samples[0]);
            samples.iter().for_each(|it| pattern.widen_with(it, case % 2 == 0));
            assert!(samples.iter().all(|it| pattern.matches(it)), "{samples:?}");
            let (Pattern::List(bag), values) = (&pattern, Vec::from_iter(other.list().unwrap()))
            else {
                panic!()
            };
            let expected = bag.allows(values.len()) && brute_force(&bag.elements, &values);
            assert_eq!(
                (pattern.matches(&other), pattern.differences(&other, "").is_empty()),
                (expected, expected),
                "{pattern:?} {other}"
            );
        }
    }
}
