//! From the output of a check to the operations whose values it has.

use danso_vocab::{History, OpId, Value};
use rustc_hash::FxHashMap;

/// The maximum numbers of operations, and of words in one value.
const MAX_OPS: usize = 12;
const MAX_WORDS: usize = 8;
/// Integers below this are too often counts or amounts.
const LARGE: u64 = 100_000;

/// Some consecutive words of the output.
struct Token {
    position: usize,
    /// The first operation with this value in its argument or as its key.
    first: Option<OpId>,
    is_argument: bool,
    is_shared: bool,
}

/// The operations with a value in their argument that is in the output of a check, and the key of
/// the history that comes first in that output.
///
/// A value counts if it is a string or a large integer, is a whole token of the output, and belongs
/// to only one operation. There are at most 12 operations, in the order of the output.
pub fn named_operations(
    history: &History,
    output: &[impl AsRef<str>],
) -> (Vec<OpId>, Option<Value>) {
    let mut tokens = tokens(output);
    let mut first_key: Option<(usize, Value)> = None;
    for op in history.ops() {
        let mut mark = |text: &str, is_argument: bool| {
            let token = tokens.get_mut(text)?;
            token.is_shared |= *token.first.get_or_insert(op.id()) != op.id();
            token.is_argument |= is_argument;
            Some(token.position)
        };
        texts(&op.arg(), &mut |text| _ = mark(text, true));
        let Some(key) = op.key() else { continue };
        texts(&key, &mut |text| {
            if let Some(position) = mark(text, false)
                && first_key.as_ref().is_none_or(|(first, _)| position < *first)
            {
                first_key = Some((position, key.clone().into_owned()));
            }
        });
    }
    let unique = tokens.values().filter(|token| token.is_argument && !token.is_shared);
    let mut named: Vec<_> = unique.filter_map(|it| Some((it.position, it.first?))).collect();
    named.sort();
    let mut ops = Vec::new();
    for (_, op) in named {
        if ops.len() < MAX_OPS && !ops.contains(&op) {
            ops.push(op);
        }
    }
    (ops, first_key.map(|(_, key)| key))
}

fn in_word(c: char) -> bool {
    c.is_alphanumeric() || c == '-' || c == '_'
}

/// All runs of a few words, since a value such as `a@b.org` has several.
fn tokens(output: &[impl AsRef<str>]) -> FxHashMap<&str, Token> {
    let mut tokens = FxHashMap::default();
    for line in output.iter().map(AsRef::as_ref) {
        let (mut words, mut start) = (Vec::new(), None);
        for (at, c) in line.char_indices().chain([(line.len(), ' ')]) {
            if in_word(c) {
                start.get_or_insert(at);
            } else {
                words.extend(start.take().map(|start| start..at));
            }
        }
        for (at, first) in words.iter().enumerate() {
            for last in words[at..].iter().take(MAX_WORDS) {
                let position = tokens.len();
                let token = Token { position, first: None, is_argument: false, is_shared: false };
                tokens.entry(&line[first.start..last.end]).or_insert(token);
            }
        }
    }
    tokens
}

/// Visits the strings and the large integers of a value.
fn texts(value: &Value, visit: &mut dyn FnMut(&str)) {
    let is_small = |number: i64| number.unsigned_abs() < LARGE;
    match value {
        Value::Int(number) if !is_small(*number) => visit(&number.to_string()),
        Value::Str(text) => {
            let text = text.trim_matches(|c| !in_word(c));
            if !text.parse().is_ok_and(is_small) {
                visit(text);
            }
        }
        Value::List(items) => items.iter().for_each(|item| texts(item, visit)),
        Value::Map(entries) => entries.values().for_each(|item| texts(item, visit)),
        _ => {}
    }
}
