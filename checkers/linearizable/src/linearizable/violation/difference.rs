//! [`difference`]: where a result differs from the expected one.
//!
//! Places are paths into the observed result, as in `result.items[3]`. Lists are compared as multisets
//! first, so that one missing item does not make all later ones differ. Their order is named only if
//! nothing else differs, since a model may allow any order.

use std::collections::{BTreeMap, VecDeque};

use danso_vocab::Value;
use danso_vocab::words::{brief, joined};

/// The text that stands for any value inside an expected result. As the name of a field with that
/// value, it stands for any further fields.
pub const ANY_VALUE: &str = "…";

/// The number of differences that are named, and of items in each.
const MAX_NAMED: usize = 3;

/// The characters of a value that are shown.
const MAX_CHARS: usize = 60;

/// The equal characters that are shown before the first difference of two texts.
const CONTEXT: usize = 12;

/// The number of pairs of unequal items of two lists that are compared.
const MAX_PAIRS: usize = 100_000;

/// How `seen` differs from the closest of these results: `result[17].title is WRONG, expected t18`.
/// `None` if that would only repeat both values.
pub fn difference(seen: &Value, expected: &[Value]) -> Option<String> {
    let all = expected.iter().map(|expected| Differences::new(seen, expected));
    let closest = all.filter(|it| !it.named().is_empty()).min_by_key(|it| (it.size, it.letters))?;
    let all = closest.named();
    let named = all.iter().take(MAX_NAMED).map(Difference::text);
    let more = match all.len().saturating_sub(MAX_NAMED) {
        0 => None,
        1 => Some("1 more difference".to_owned()),
        more => Some(format!("{more} more differences")),
    };
    Some(named.chain(more).collect::<Vec<_>>().join("; "))
}

/// Whether a value can be read at a glance.
pub(super) fn is_short(value: &Value) -> bool {
    value.to_string().chars().count() <= MAX_CHARS
}

struct Difference<'v> {
    place: String,
    kind: Kind<'v>,
}

/// Of two values, the first is the observed one.
enum Kind<'v> {
    Value(&'v Value, &'v Value),
    Text(&'v str, &'v str),
    MissingField(&'v Value),
    ExtraField(&'v Value),
    MissingItems(Vec<&'v Value>),
    ExtraItems(Vec<&'v Value>),
    /// With the first position that has another item.
    Order(usize, &'v Value, &'v Value),
}

impl Difference<'_> {
    fn text(&self) -> String {
        let place = format!("result{}", self.place);
        let name = |whole| if self.place.is_empty() { whole } else { place.as_str() };
        let list = name("the list");
        match &self.kind {
            Kind::Value(seen, expected) => {
                format!("{place} is {}, expected {}", short(seen), short(expected))
            }
            Kind::Text(seen, expected) => {
                let same = common(seen.chars(), expected.chars());
                let [seen, expected] = [seen, expected].map(|text| excerpt(text, same));
                let (text, at) = (name("the text"), same + 1);
                format!("{text} differs at character {at}: {seen:?}, expected {expected:?}")
            }
            Kind::MissingField(value) => format!("{place} is missing, expected {}", short(value)),
            Kind::ExtraField(value) => {
                format!("{place} is {}, expected no such field", short(value))
            }
            Kind::MissingItems(missing) => format!("{list} is missing the {}", items(missing)),
            Kind::ExtraItems(extra) => format!("{list} has the extra {}", items(extra)),
            Kind::Order(at, seen, expected) => format!(
                "{list} has the expected items in another order: {place}[{at}] is {}, expected {}",
                short(seen),
                short(expected)
            ),
        }
    }
}

/// The place of a field: `.title`, or `["a b"]` if its name is not a single word.
fn field_path(place: &str, key: &str) -> String {
    let is_word = !key.is_empty() && key.chars().all(|c| c.is_alphanumeric() || "_-".contains(c));
    let key = brief(key, MAX_CHARS);
    if is_word { format!("{place}.{key}") } else { format!("{place}[{key:?}]") }
}

/// All differences between two values.
#[derive(Default)]
struct Differences<'v> {
    of_content: Vec<Difference<'v>>,
    of_order: Vec<Difference<'v>>,
    /// The number of values that differ, are missing or are extra.
    size: usize,
    /// The length of the parts in which long texts differ.
    letters: usize,
}

impl<'v> Differences<'v> {
    fn new(seen: &'v Value, expected: &'v Value) -> Self {
        let mut all = Differences::default();
        all.compare("", seen, expected);
        all
    }

    fn named(&self) -> &[Difference<'v>] {
        if self.of_content.is_empty() { &self.of_order } else { &self.of_content }
    }

    fn add(&mut self, place: &str, size: usize, kind: Kind<'v>) {
        self.size += size;
        self.of_content.extend((size > 0).then(|| Difference { place: place.to_owned(), kind }));
    }

    fn compare(&mut self, place: &str, seen: &'v Value, expected: &'v Value) {
        match (seen, expected) {
            _ if seen == expected || expected.str() == Some(ANY_VALUE) => {}
            (Value::List(seen), Value::List(expected)) => self.lists(place, seen, expected),
            (Value::Map(seen), Value::Map(expected)) => {
                let field = |key: &str| field_path(place, key);
                let is_partial = is_partial(expected);
                for (key, value) in expected.iter().filter(|it| !is_partial || it.0 != ANY_VALUE) {
                    match seen.get(key) {
                        Some(seen) => self.compare(&field(key), seen, value),
                        None => self.add(&field(key), size(value), Kind::MissingField(value)),
                    }
                }
                for (key, value) in
                    seen.iter().filter(|it| !is_partial && !expected.contains_key(it.0))
                {
                    self.add(&field(key), size(value), Kind::ExtraField(value));
                }
            }
            (Value::Str(a), Value::Str(b)) if !is_short(seen) || !is_short(expected) => {
                let same = common(a.bytes(), b.bytes()) + common(a.bytes().rev(), b.bytes().rev());
                self.letters += a.len().max(b.len()) - same.min(a.len()).min(b.len());
                self.add(place, 1, Kind::Text(a, b));
            }
            _ if place.is_empty() => {}
            _ => self.add(place, size(seen).max(size(expected)), Kind::Value(seen, expected)),
        }
    }

    fn lists(&mut self, place: &str, seen: &'v [Value], expected: &'v [Value]) {
        let (partners, missing) = pair(seen, expected);
        let mut extra = Vec::new();
        for (at, (item, partner)) in seen.iter().zip(&partners).enumerate() {
            match partner {
                Some(partner) => self.compare(&format!("{place}[{at}]"), item, &expected[*partner]),
                None => extra.push(item),
            }
        }
        let missing: Vec<&Value> = missing.iter().map(|at| &expected[*at]).collect();
        self.add(place, missing.iter().copied().map(size).sum(), Kind::MissingItems(missing));
        self.add(place, extra.iter().copied().map(size).sum(), Kind::ExtraItems(extra));
        // A value that only some items leave open is an unknown id, which may be the real difference.
        if let Some(at) = (0..seen.len().min(expected.len())).find(|at| partners[*at] != Some(*at))
            && expected.windows(2).all(|pair| open_values(&pair[0]) == open_values(&pair[1]))
        {
            let kind = Kind::Order(at, &seen[at], &expected[at]);
            self.of_order.push(Difference { place: place.to_owned(), kind });
        }
    }
}

/// For each observed item the position of the expected one that corresponds to it, and the positions
/// that are left. Equal items correspond, then mostly equal ones, then those at the same position.
fn pair(seen: &[Value], expected: &[Value]) -> (Vec<Option<usize>>, VecDeque<usize>) {
    let distance = |at: usize, to: usize| distance(&seen[at], &expected[to]);
    let in_place = |at: usize| (at < expected.len() && distance(at, at) == 0).then_some(at);
    let mut partners: Vec<Option<usize>> = (0..seen.len()).map(in_place).collect();
    let mut by_value = BTreeMap::<&Value, VecDeque<usize>>::new();
    for at in (0..expected.len()).filter(|at| partners.get(*at) != Some(&Some(*at))) {
        by_value.entry(&expected[at]).or_default().push_back(at);
    }
    for (item, partner) in seen.iter().zip(&mut partners) {
        *partner = partner.or_else(|| by_value.get_mut(item)?.pop_front());
    }
    let mut left: VecDeque<usize> = by_value.into_values().flatten().collect();
    left.make_contiguous().sort_unstable();
    let window = 8 + MAX_PAIRS / partners.iter().filter(|it| it.is_none()).count().max(1);
    for may_differ in [false, true] {
        for (at, partner) in partners.iter_mut().enumerate().filter(|(_, it)| it.is_none()) {
            let mut near = left.iter().take(window).map(|to| distance(at, *to)).zip(0..);
            let closest = match may_differ {
                true => near.min().filter(|(distance, _)| 2 * distance <= size(&seen[at])),
                false => near.find(|(distance, _)| *distance == 0),
            };
            *partner = closest.and_then(|(_, nth)| left.remove(nth));
        }
    }
    if seen.len() == expected.len() {
        left.retain(|at| *partners[*at].get_or_insert(*at) != *at);
    }
    (partners, left)
}

/// An estimate of the number of scalars in which two values differ, in nearly linear time.
fn distance(seen: &Value, expected: &Value) -> usize {
    let between = |seen: Option<&Value>, expected: Option<&Value>| match (seen, expected) {
        (Some(seen), Some(expected)) => distance(seen, expected),
        _ => seen.or(expected).map_or(0, size),
    };
    match (seen, expected) {
        (Value::List(a), Value::List(b)) => {
            let (mut x, mut y) = (Vec::from_iter(a), Vec::from_iter(b));
            x.sort_unstable();
            y.sort_unstable();
            let unequal = 0..if x == y { 0 } else { a.len().max(b.len()) };
            unequal.map(|at| between(a.get(at), b.get(at))).sum()
        }
        (Value::Map(a), Value::Map(b)) if is_partial(b) => {
            let keys = b.keys().filter(|key| *key != ANY_VALUE);
            keys.map(|key| between(a.get(key), b.get(key))).sum()
        }
        (Value::Map(a), Value::Map(b)) => {
            let keys = a.keys().chain(b.keys().filter(|key| !a.contains_key(*key)));
            keys.map(|key| between(a.get(key), b.get(key))).sum()
        }
        _ if seen == expected || expected.str() == Some(ANY_VALUE) => 0,
        _ => size(seen).max(size(expected)),
    }
}

/// Whether an expected table allows further fields.
fn is_partial(fields: &BTreeMap<String, Value>) -> bool {
    fields.get(ANY_VALUE).and_then(Value::str) == Some(ANY_VALUE)
}

/// How many parts of an expected value stand for any value.
fn open_values(value: &Value) -> usize {
    match value {
        Value::List(items) => items.iter().map(open_values).sum(),
        Value::Map(fields) => fields.values().map(open_values).sum(),
        _ => usize::from(value.str() == Some(ANY_VALUE)),
    }
}

/// The number of scalars in a value, at least 1.
fn size(value: &Value) -> usize {
    match value {
        Value::List(items) => items.iter().map(size).sum::<usize>().max(1),
        Value::Map(fields) => fields.values().map(size).sum::<usize>().max(1),
        _ => 1,
    }
}

/// The length of the common beginning.
fn common<T: PartialEq>(a: impl Iterator<Item = T>, b: impl Iterator<Item = T>) -> usize {
    a.zip(b).take_while(|(a, b)| a == b).count()
}

/// The part of a text around the character at this position.
fn excerpt(text: &str, at: usize) -> String {
    let from = at.saturating_sub(CONTEXT);
    let mut rest = text.chars().skip(from);
    let part: String = rest.by_ref().take(MAX_CHARS).collect();
    let mark = |is_cut| if is_cut { "…" } else { "" };
    format!("{}{part}{}", mark(from > 0), mark(rest.next().is_some()))
}

fn short(value: &impl ToString) -> String {
    excerpt(&value.to_string(), 0)
}

/// `item 1`, or `items 1, 2, 3 and 4 more`.
fn items(all: &[&Value]) -> String {
    let more = (all.len() > MAX_NAMED).then(|| format!("{} more", all.len() - MAX_NAMED));
    let named = joined(all.iter().take(MAX_NAMED).map(short).chain(more), "and");
    format!("{} {named}", if all.len() == 1 { "item" } else { "items" })
}

#[cfg(test)]
mod tests {
    use danso_vocab::codec::json;

    use super::*;

    #[test]
    fn each_kind_of_difference_is_named() {
        for (seen, expected, text) in [
            ("1", "[2]", ""),
            ("null", "[[1]]", ""),
            (r#"[[1, "b"], [1, "a"]]"#, r#"[[[1, "a"], ["…", "b"]]]"#, ""),
            ("[1, 9, 3]", "[[1, 2, 3]]", "result[1] is 9, expected 2"),
            ("[2, 3]", "[[1, 2, 3]]", "the list is missing the item 1"),
            ("[]", "[[1, 2, 3, 4, 5]]", "the list is missing the items 1, 2, 3 and 2 more"),
            ("[1, 1, 2]", "[[1, 2]]", "the list has the extra item 1"),
            ("[1, 2, 9]", "[null, [], [1, 2, 3, 4], [1, 2, 3]]", "result[2] is 9, expected 3"),
            (
                "[1, 3, 2]",
                "[[1, 2, 3]]",
                "the list has the expected items in another order: result[1] is 3, expected 2",
            ),
            (
                r#"{"a": [2, 1], "b": "1"}"#,
                r#"[{"a": [1, 2], "b": 1}]"#,
                r#"result.b is "1", expected 1"#,
            ),
            (
                r#"{"a/b": 1}"#,
                r#"[{"c": 2}]"#,
                r#"result.c is missing, expected 2; result["a/b"] is 1, expected no such field"#,
            ),
            (
                r#"[[3, "x", 7], [2, "b", 8]]"#,
                r#"[[[1, "a", "…"], [2, "b", "…"], [3, "c", "…"]]]"#,
                r#"result[0][1] is x, expected c; the list is missing the item [1 a "…"]"#,
            ),
            (
                "[1, 1, 1, 1]",
                "[[0, 0, 0, 0]]",
                "result[0] is 1, expected 0; result[1] is 1, expected 0; result[2] is 1, expected 0; \
                 1 more difference",
            ),
        ] {
            let [seen, expected] = [seen, expected].map(|it| json::from_str(it).unwrap());
            assert_eq!(difference(&seen, expected.list().unwrap()).unwrap_or_default(), text);
        }
    }

    #[test]
    fn long_texts_are_shown_where_they_differ() {
        let [seen, far, near] = ["ab", "xyz", "ac"].map(|end| ("ü".repeat(900) + end).into());
        assert_eq!(
            difference(&seen, &[far, near]).unwrap(),
            r#"the text differs at character 902: "…üüüüüüüüüüüab", expected "…üüüüüüüüüüüac""#
        );
    }

    #[test]
    fn long_and_deep_lists_are_compared() {
        let list = |from| Value::List((from..20_000).map(Value::Int).collect());
        assert_eq!(difference(&list(1), &[list(0)]).unwrap(), "the list is missing the item 0");
        let deep = |n| (0..60).fold(Value::Int(n), |inner, _| Value::List(vec![inner]));
        assert_eq!(
            difference(&deep(1), &[deep(2)]).unwrap(),
            format!("result{} is 1, expected 2", "[0]".repeat(60))
        );
    }
}
