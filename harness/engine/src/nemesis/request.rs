//! Draws the parts of a request that depend on its [`Trigger`].

use std::collections::BTreeMap;
use std::time::Duration;

use danso_vocab::{Fault, Injection, NodeId, Nodes, Rng, Value};

use super::call::STALL;
use super::select::{Pool, list};
use super::trigger::{AFTER, MESSAGE, REACHED_BY, Relative, Trigger};
use super::{DrawContext, Nemesis};
use crate::target::roles::Roles;

/// Draws one fault of a request with this trigger.
///
/// # Errors
/// If the arguments are invalid for this cluster: one line, with the fix.
pub(super) fn draw_fault(
    nemesis: &Nemesis,
    args: &BTreeMap<String, Value>,
    trigger: &Trigger,
    context: &DrawContext<'_>,
    rng: &mut Rng,
) -> Result<Fault, String> {
    let (mut args, mut trigger) = (args.clone(), trigger.clone());
    args.remove(AFTER);
    if let Some(message) = nemesis.message()
        && args.get(MESSAGE).is_some_and(|given| given.str() != Some(message.word()))
    {
        return Err(format!("it always affects the {}: remove {MESSAGE}", message.word()));
    }
    let relative = trigger.relative_in(args.get("nodes"));
    let is_role = |relative: &Relative| context.capabilities.roles.nodes(relative.word()).is_ok();
    if let Some(word) = relative.filter(|it| !trigger.has_source() && !is_role(it)) {
        return Err(format!(
            "nodes = \"{}\" needs a point, or after with when = \"injected\", \"healed\" or \"ready\"",
            word.word()
        ));
    }
    if nemesis.needs_point() && trigger.relative != Relative::Source {
        return Err(
            "it affects the node that reaches the point: select that with reached-by".into()
        );
    }
    if let Some(at) = trigger.point.as_mut().filter(|_| nemesis.needs_point()) {
        // These faults affect only the caller.
        let is_caller =
            |nodes: &Value| nodes.str().and_then(Nodes::from_word) == Some(Nodes::Speaker);
        let nodes = args.remove("nodes").filter(|nodes| relative.is_none() && !is_caller(nodes));
        at.reached_by = at.reached_by.take().or(nodes);
    }
    let is_relative = trigger.has_source() && (relative.is_some() || !args.contains_key("nodes"));
    if is_relative {
        // Faults that limit their number of nodes count `followers` as all but one.
        let like = if trigger.relative == Relative::Others { "followers" } else { "log-source" };
        args.insert("nodes".to_owned(), like.into());
    }
    let mut fault = nemesis.draw(&args, context, rng)?;
    if is_relative && fault.nodes == Nodes::Followers {
        fault.nodes = Nodes::Speaker;
    }
    let inherits_source = trigger.inherits_source();
    if let Some(selector) = trigger.point.as_mut().and_then(|at| at.reached_by.as_mut()) {
        let drawn = draw_watched(selector, inherits_source, context, rng);
        *selector = drawn.map_err(|why| format!("{REACHED_BY}: {why}"))?;
    }
    fault.set_trigger(trigger);
    Ok(fault)
}

/// Makes the random choices of `reached-by`. Selectors that are resolved later stay as they are.
fn draw_watched(
    selector: &Value,
    inherits_source: bool,
    context: &DrawContext<'_>,
    rng: &mut Rng,
) -> Result<Value, String> {
    let needs_source = || format!("{selector} needs after, with when = \"injected\" or later");
    if Trigger::default().relative_in(Some(selector)).is_some() {
        return if inherits_source { Ok(selector.clone()) } else { Err(needs_source()) };
    }
    match Pool::new(context.nodes, &context.capabilities.roles).select(
        Some(selector),
        "all",
        rng,
    )? {
        Nodes::These(nodes) => Ok(list(&nodes)),
        Nodes::Speaker => Err(format!("{selector} cannot be used here: write \"all\"")),
        _ => Ok(selector.clone()),
    }
}

/// A fault whose nodes are those that a stored `reached-by` selects.
///
/// # Errors
/// If the selector is invalid.
pub(crate) fn selecting(
    selector: &Value,
    members: &[NodeId],
    roles: &Roles,
) -> Result<Fault, String> {
    let mut fault = Fault::new(REACHED_BY, Nodes::Speaker, Value::from_entries([]));
    if let Some(relative) = Trigger::default().relative_in(Some(selector)) {
        fault.set_trigger(Trigger { relative, ..Trigger::default() });
    } else {
        let mut pool = Pool::new(members, roles);
        fault.nodes = pool.select(Some(selector), "all", &mut Rng::new(0))?;
        fault.args = Value::from_entries([(super::select::SPARE, list(&pool.spared))]);
    }
    Ok(fault)
}

/// Completes the times of the injections of a request with these arguments: a point is armed until
/// the next start, and `hold` is part of the length of a stall.
pub(super) fn complete_times(injections: &mut [Injection], args: &BTreeMap<String, Value>) {
    let mut starts: Vec<_> = injections.iter().map(|i| i.start.earliest()).collect();
    starts.sort();
    for injection in injections {
        let Some(at) = &mut injection.fault.trigger.point else { return };
        let start = injection.start.earliest();
        let next = starts.get(starts.partition_point(|other| *other <= start));
        at.armed_for = at.armed_for.or(next.map(|next| *next - start));
        if injection.fault.kind == STALL.kind && !at.hold.is_zero() {
            let given = if args.contains_key("for") { injection.lasts } else { Duration::ZERO };
            injection.lasts = given + std::mem::take(&mut at.hold);
        }
    }
}
