//! [`Effects`]: which operations have changed a state so far.

use std::cell::Cell;

use index_vec::IndexVec;
use rustc_hash::FxHashMap;

use super::super::super::object::{ClassIdx, Object};

/// What the steps so far have shown about operations with the same name, and about those that also
/// have the same result, such as all refused transfers.
pub(super) struct Effects {
    /// The positions in `has_changed` of the group with the result, and of that without it.
    groups: IndexVec<ClassIdx, [usize; 2]>,
    /// `None` until an operation of the group was possible.
    has_changed: Vec<Cell<Option<bool>>>,
}

impl Effects {
    pub(super) fn new(object: &Object<'_>) -> Effects {
        let mut ids = FxHashMap::default();
        let groups = object.classes.iter().map(|class| {
            [class.ret.as_ref(), None].map(|ret| {
                let next = ids.len();
                *ids.entry((class.f, ret)).or_insert(next)
            })
        });
        Effects { groups: groups.collect(), has_changed: vec![Cell::new(None); ids.len()] }
    }

    /// Records a possible step.
    pub(super) fn record(&self, class: ClassIdx, has_changed: bool) {
        for group in self.groups[class].map(|at| &self.has_changed[at]) {
            group.set(group.get().max(Some(has_changed)));
        }
    }

    /// Whether the most similar operations that were possible have all changed nothing.
    pub(super) fn is_idle(&self, class: ClassIdx) -> bool {
        self.groups[class].iter().find_map(|at| self.has_changed[*at].get()) == Some(false)
    }
}
