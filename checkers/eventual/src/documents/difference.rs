//! [`Difference`]: the first place at which the states of replicas differ.

use std::collections::{BTreeMap, BTreeSet};

use danso_checkers_common::brief::brief;
use danso_checkers_common::paths;
use danso_vocab::Value;

/// Of longer texts, only the part around the difference is shown.
const MAX_CHARS: usize = 40;

pub(super) struct Difference {
    /// As in `read.todos[3].done`.
    pub(super) path: String,
    /// What each state has there.
    pub(super) parts: Vec<Option<Value>>,
    /// The last element or field on the path that has more than these parts, such as `read.todos[3]`.
    /// Its id or name leads to the edits of a part that has no unique value itself.
    pub(super) owner: Value,
}

/// The first difference of these results of the operation `f`, which are not all equal.
pub(super) fn first(f: &str, states: &[&Value], unordered: &BTreeSet<String>) -> Difference {
    let (mut path, mut owner) = (f.to_owned(), Value::Nil);
    let mut parts = Vec::from_iter(states.iter().copied().map(Some));
    loop {
        let maps: Option<Vec<_>> = parts.iter().map(|part| (*part)?.map()).collect();
        let lists: Option<Vec<_>> = parts.iter().map(|part| (*part)?.list()).collect();
        if let Some((name, fields)) = maps.and_then(|maps| first_field(&maps)) {
            path += &format!(".{}", brief(name));
            if name.ends_with(|c: char| c.is_ascii_digit()) {
                owner = name.into();
            }
            parts = fields;
        } else if let Some(lists) = &lists
            && unordered.contains(&paths::general(&path))
        {
            return Difference { path: path + "[]", parts: first_member(lists), owner };
        } else if let Some((index, elements)) = lists.and_then(|lists| first_element(&lists)) {
            path += &format!("[{index}]");
            owner = Value::List(elements.iter().flatten().copied().cloned().collect());
            parts = elements;
        } else {
            let texts: Option<Vec<_>> = parts.iter().map(|part| (*part)?.str()).collect();
            let parts = match texts.filter(|texts| texts.iter().any(|it| it.len() > MAX_CHARS)) {
                Some(texts) => excerpts(&texts, &mut path),
                None => parts.into_iter().map(Option::<&Value>::cloned).collect(),
            };
            return Difference { path, parts, owner };
        }
    }
}

fn differ<T: PartialEq>(parts: &[T]) -> bool {
    parts.iter().any(|part| *part != parts[0])
}

fn first_field<'v>(
    maps: &[&'v BTreeMap<String, Value>],
) -> Option<(&'v str, Vec<Option<&'v Value>>)> {
    let names: BTreeSet<_> = maps.iter().flat_map(|map| map.keys()).collect();
    let fields = |name: &'v String| (&**name, Vec::from_iter(maps.iter().map(|map| map.get(name))));
    names.into_iter().map(fields).find(|(_, fields)| differ(fields))
}

fn first_element<'v>(lists: &[&'v [Value]]) -> Option<(usize, Vec<Option<&'v Value>>)> {
    let longest = lists.iter().map(|list| list.len()).max()?;
    let elements = |index| (index, Vec::from_iter(lists.iter().map(|list| list.get(index))));
    (0..longest).map(elements).find(|(_, elements)| differ(elements))
}

/// The least element that sorted lists do not have equally often, for those that have it most often.
fn first_member(lists: &[&[Value]]) -> Vec<Option<Value>> {
    let (_, elements) = first_element(lists).unwrap_or_default();
    let least = elements.iter().flatten().min().copied();
    elements
        .into_iter()
        .map(|element| if element == least { element.cloned() } else { None })
        .collect()
}

/// The texts from the word in which they begin to differ, whose position is added to the path.
fn excerpts(texts: &[&str], path: &mut String) -> Vec<Option<Value>> {
    let common =
        |text: &&str| text.chars().zip(texts[0].chars()).take_while(|(a, b)| a == b).count();
    let common = texts.iter().map(common).min().unwrap_or(0);
    let before = Vec::from_iter(texts[0].chars().take(common));
    let in_word = before.iter().rev().take_while(|c| c.is_alphanumeric() || "-_".contains(**c));
    let start = common - in_word.take(MAX_CHARS / 2).count();
    *path += &format!(" (from character {})", start + 1);
    let excerpt = |text: &&str| {
        let mut rest = text.chars().skip(start).peekable();
        let mut excerpt: String = rest.by_ref().take(MAX_CHARS).collect();
        // A number that is cut would be the value of another edit.
        excerpt.extend(std::iter::from_fn(|| rest.next_if(char::is_ascii_digit)));
        Some(excerpt.into())
    };
    texts.iter().map(excerpt).collect()
}
