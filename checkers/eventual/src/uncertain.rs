//! [`UncertainUpdates`]: the differences between reads that updates of unknown outcome can cause.

use danso_vocab::Status;
use rustc_hash::FxHashSet;

use super::Object;
use super::elements::Elements;
use super::key::{KeyHistory, Read, written};

/// The updates of a key whose outcome is unknown.
pub(super) struct UncertainUpdates {
    object: Object,
    /// The values that they write, or the elements that they add or remove.
    targets: FxHashSet<i64>,
}

impl UncertainUpdates {
    pub(super) fn new(
        object: Object,
        key: &KeyHistory<'_>,
        elements: &mut Elements,
    ) -> UncertainUpdates {
        let updates = key.updates.iter().filter(|op| op.status() == Status::Info);
        let targets = updates.map(|op| match object {
            Object::Register | Object::LastWriteRegister => written(key.history, *op, elements),
            Object::GCounter | Object::PnCounter => 0,
            Object::GSet | Object::OrSet => elements.id(&op.arg()).raw().into(),
        });
        UncertainUpdates { object, targets: targets.collect() }
    }

    /// Whether two reads may differ because only one of them shows some of these updates.
    pub(super) fn explains(&self, one: &Read<'_>, other: &Read<'_>, elements: &Elements) -> bool {
        match self.object {
            Object::Register | Object::LastWriteRegister => {
                self.targets.contains(&one.state) || self.targets.contains(&other.state)
            }
            // Each sum is checked on its own.
            Object::GCounter | Object::PnCounter => !self.targets.is_empty(),
            Object::GSet | Object::OrSet => {
                let certain = |read: &Read<'_>| {
                    let members = elements.members(read.state).iter();
                    members.filter(|member| !self.targets.contains(&i64::from(member.raw())))
                };
                certain(one).eq(certain(other))
            }
        }
    }
}
