//! Nodes that faults never select: those of `spare`, and those outside of `nodes` of `[schedule]`.
//!
//! Each planned fault lists them in its argument `spare`, so that selectors that are resolved at
//! injection, and schedules that are derived from the plan, spare them too.
//!
//! `groups`, `links` and `with` can still name them. A network fault of all remaining nodes also
//! affects the links among these.

use danso_vocab::{Fault, Injection, NodeId, Nodes, Value};

use super::select::{PRIMARY, Pool, SPARE, list, stored};
use super::style::Style;
use super::{DrawContext, DrawError, Request};

/// The nodes that a schedule of this style spares.
///
/// # Errors
/// If its settings name an unknown node or role, or leave no node.
pub fn spared_by(style: &Style, context: &DrawContext<'_>) -> Result<Vec<NodeId>, DrawError> {
    let mut pool = Pool::new(context.nodes, &context.capabilities.roles);
    let invalid = |name: &str, why: String| DrawError::Schedule(format!("{name}: {why}"));
    if let Some(only) = &style.nodes {
        let kept = pool.named(only).and_then(|nodes| pool.keep_only(&nodes));
        kept.map_err(|why| invalid("nodes", why))?;
    }
    if let Some(spare) = &style.spare {
        let spared = pool.named(spare).and_then(|nodes| pool.spare(&nodes));
        spared.map_err(|why| invalid(SPARE, why))?;
    }
    Ok(pool.spared)
}

impl Request {
    /// This request, which also spares these nodes.
    #[must_use]
    pub fn sparing(mut self, nodes: &[NodeId]) -> Request {
        if !nodes.is_empty() {
            let mut names = match self.args.remove(SPARE) {
                Some(Value::List(own)) => own,
                own => own.into_iter().collect(),
            };
            names.extend(nodes.iter().map(|node| node.to_string().into()));
            self.args.insert(SPARE.to_owned(), Value::List(names));
        }
        self
    }
}

/// Makes planned faults spare these nodes, and removes those that have selected one of them.
pub fn spare(injections: &mut Vec<Injection>, nodes: &[NodeId]) {
    injections.retain_mut(|Injection { fault, .. }| {
        let mut all = spared(fault);
        all.extend(nodes);
        all.sort();
        all.dedup();
        if let (false, Value::Map(args)) = (nodes.is_empty(), &mut fault.args) {
            args.insert(SPARE.to_owned(), list(&all));
        }
        !matches!(&fault.nodes, Nodes::These(hit) if hit.iter().any(|node| nodes.contains(node)))
    });
}

/// The nodes that a planned fault spares.
pub(crate) fn spared(fault: &Fault) -> Vec<NodeId> {
    stored(fault.args.get(SPARE))
}

/// Those of the current primaries that a planned fault affects: all, or the one it names.
pub(crate) fn chosen_primaries(fault: &Fault, primaries: Vec<NodeId>) -> Vec<NodeId> {
    let number = fault.args.get(PRIMARY).and_then(Value::int);
    let index = number.and_then(|number| usize::try_from(number.checked_sub(1)?).ok());
    match index.and_then(|index| index.checked_rem(primaries.len())) {
        Some(index) => vec![primaries[index]],
        None => primaries,
    }
}
