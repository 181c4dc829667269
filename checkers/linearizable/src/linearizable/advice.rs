//! What to change in a workload whose history the search did not decide.

use danso_vocab::Value;
use rustc_hash::FxHashSet;

use super::object::Object;
use super::search::timeline::Timeline;

/// Up to this many operations at once are rarely the cause.
const FEW_CLIENTS: usize = 5;

/// The change that always helps an object with this many operations.
pub(super) fn shorter(ops: usize) -> String {
    format!("use more keys with fewer operations each (here {ops})")
}

/// The changes that apply to this object, as a clause.
pub(super) fn advice(object: &Object<'_>, line: &Timeline) -> String {
    let mut changes = vec![shorter(object.items.len())];
    if line.slots > FEW_CLIENTS {
        changes.push(format!("fewer clients for each key (here {} at once)", line.slots));
    }
    let unknown = object.items.iter().filter(|item| !item.is_required()).count();
    if unknown > 0 {
        changes.push(format!("a longer timeout of operations (here {unknown} without an outcome)"));
    }
    let classes = object.items.iter().map(|item| object.class(item));
    let results: FxHashSet<&Value> = object.classes.iter().flat_map(|class| &class.ret).collect();
    let mut written = FxHashSet::default();
    let mut updates = classes.filter(|it| !it.observer && !it.arg.is_nil() && it.f != "add");
    if updates.any(|it| !written.insert((it.f, &it.arg)) && results.contains(&it.arg)) {
        changes.push("values that are written only once".to_owned());
    }
    changes.join(", or ")
}
