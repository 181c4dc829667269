//! States as text.

use super::Object;
use super::elements::{ElementIdx, Elements};
use super::key::Read;

/// Maximum number of elements that are listed.
const MAX_NAMED: usize = 5;

/// Formats the states of an object.
pub(super) struct StateFormatter<'e> {
    pub(super) object: Object,
    pub(super) elements: &'e Elements,
}

impl StateFormatter<'_> {
    pub(super) fn is_set(&self) -> bool {
        matches!(self.object, Object::GSet | Object::OrSet)
    }

    /// What a read showed: `7`, `{3 5}`, `212 elements`.
    pub(super) fn state(&self, read: &Read<'_>) -> String {
        match self.object {
            Object::GCounter | Object::PnCounter => read.state.to_string(),
            Object::Register | Object::LastWriteRegister => {
                let ret = read.op.ret().unwrap_or_default();
                let held = ret.get("seen").and_then(|_| ret.get("value")).unwrap_or(&ret);
                held.to_string()
            }
            Object::GSet | Object::OrSet => match self.elements.members(read.state) {
                many if many.len() > MAX_NAMED => format!("{} elements", many.len()),
                few => format!("{{{}}}", self.named(few)),
            },
        }
    }

    /// The elements that only one of two reads showed; empty for objects that are not sets: `: only
    /// the former shows 3 5 and 7 more`.
    pub(super) fn difference(&self, one: &Read<'_>, other: &Read<'_>) -> String {
        if !self.is_set() {
            return String::new();
        }
        let only = |a: &Read<'_>, b: &Read<'_>, which: &str| {
            let (a, b) = (self.elements.members(a.state), self.elements.members(b.state));
            let only: Vec<ElementIdx> =
                a.iter().filter(|e| b.binary_search(e).is_err()).copied().collect();
            (!only.is_empty()).then(|| format!("only the {which} shows {}", self.named(&only)))
        };
        let both: Vec<String> = [only(one, other, "former"), only(other, one, "latter")]
            .into_iter()
            .flatten()
            .collect();
        format!(": {}", both.join(", "))
    }

    fn named(&self, elements: &[ElementIdx]) -> String {
        let named = elements.iter().take(MAX_NAMED).map(|e| self.elements.value(*e).to_string());
        let named = named.collect::<Vec<_>>().join(" ");
        match elements.len().saturating_sub(MAX_NAMED) {
            0 => named,
            more => format!("{named} and {more} more"),
        }
    }
}
