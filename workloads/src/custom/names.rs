//! [`Names`]: the keys that the server has chosen in place of those that workers draw.

use std::collections::BTreeMap;

use danso_vocab::Value;

/// The place of an object in the load.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Slot {
    Drawn(Option<Value>),
    /// One more object, which shows that the system can still create them after the load.
    Recovery,
}

/// What a worker does next.
pub(super) enum Choice {
    Use(Value),
    Create(Slot),
    /// The first object is being created.
    Wait,
}

#[derive(Default)]
pub(super) struct Names {
    /// `None` while a worker creates the object.
    slots: BTreeMap<Slot, Option<Value>>,
    latest: Option<Value>,
    has_load_ended: bool,
}

impl Names {
    /// The choice of a worker that has drawn this key. While another creates its object, it uses the
    /// latest one, so a slow creation neither stops the load nor separates the calls of a burst.
    pub(super) fn choose(&mut self, drawn: Option<Value>) -> Choice {
        let is_due = self.has_load_ended && !self.slots.contains_key(&Slot::Recovery);
        let slot = if is_due { Slot::Recovery } else { Slot::Drawn(drawn) };
        if let Some(key) = self.slots.get(&slot) {
            return key
                .as_ref()
                .or(self.latest.as_ref())
                .cloned()
                .map_or(Choice::Wait, Choice::Use);
        }
        self.slots.insert(slot.clone(), None);
        Choice::Create(slot)
    }

    /// Ends a creation. Without a key, the next worker that draws the slot creates another object.
    pub(super) fn complete(&mut self, slot: Slot, key: Option<&Value>) {
        if key.is_some() {
            self.latest = key.cloned();
            self.slots.insert(slot, key.cloned());
        } else {
            self.slots.remove(&slot);
        }
    }

    /// Releases the creations that the load has drawn but not invoked. The engine also asks for
    /// closing operations before the load, which changes nothing.
    pub(super) fn end_load(&mut self) {
        self.has_load_ended |= !self.slots.is_empty();
        self.slots.retain(|_, key| key.is_some());
    }
}
