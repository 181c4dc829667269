//! [`Sources`]: a guess of the operations that wrote what others have read. It only chooses where
//! shrinking begins.

use std::collections::BTreeSet;

use danso_vocab::{History, Op, Value};
use rustc_hash::{FxHashMap, FxHashSet};

/// For each value in an argument, the keys to which it is written, and the rows that write it there.
/// Values and keys are text, as the keys of maps are.
pub(super) struct Sources(FxHashMap<String, FxHashMap<Option<String>, Vec<u32>>>);

fn text(value: &Value) -> String {
    value.str().map_or_else(|| value.to_string(), str::to_owned)
}

/// Collects a value and all its parts.
fn parts(value: &Value, all: &mut FxHashSet<String>) {
    all.insert(text(value));
    value.list().into_iter().flatten().for_each(|item| parts(item, all));
    for (key, item) in value.map().into_iter().flatten() {
        all.insert(key.clone());
        parts(item, all);
    }
}

/// The keys and values that an operation seems to write.
fn written(op: Op<'_>) -> Vec<(Option<String>, String)> {
    let arg = op.arg();
    let steps = arg.list().unwrap_or_default().iter().filter_map(|step| match step.list()? {
        [_, _, Value::Nil] => None,
        [.., key, value] => Some((Some(text(key)), text(value))),
        _ => None,
    });
    let whole = (op.key().map(|key| text(&key)), text(arg.get("value").unwrap_or(&arg)));
    steps.chain((!arg.is_nil() || op.f() == "delete").then_some(whole)).collect()
}

impl Sources {
    pub(super) fn new(history: &History) -> Sources {
        let mut all = FxHashMap::<_, FxHashMap<_, Vec<u32>>>::default();
        for op in history.ops() {
            for (key, value) in written(op) {
                all.entry(value).or_default().entry(key).or_default().push(op.row() as u32);
            }
        }
        Sources(all)
    }

    /// These rows, and the sources of their results; if `is_transitive`, also the sources of those.
    pub(super) fn add_to(&self, history: &History, rows: &[u32], is_transitive: bool) -> Vec<u32> {
        let (mut all, mut open) = (BTreeSet::from_iter(rows.iter().copied()), rows.to_vec());
        let mut followed = FxHashSet::default();
        while let Some(row) = open.pop() {
            let (op, mut shown) = (history.row(row as usize), FxHashSet::default());
            op.ret().into_iter().chain(op.key()).for_each(|value| parts(&value, &mut shown));
            for (value, keys) in shown.iter().filter_map(|value| self.0.get_key_value(value)) {
                for (key, rows) in keys {
                    if key.as_ref().is_none_or(|key| shown.contains(key))
                        && followed.insert((value, key))
                    {
                        open.extend(rows.iter().filter(|row| all.insert(**row) && is_transitive));
                    }
                }
            }
        }
        all.into_iter().collect()
    }
}
