//! [`Set`]: do the final reads of a set show every acknowledged element?
//!
//! **Final reads.** A read that began after the last acknowledged add had ended must show all of
//! them. If the history names nodes, the last such read of each node is final, so that a replica
//! that caught up late is not reported. *All* final reads are judged, and compared: an element that
//! one replica lacks is lost there, and a divergence. If the history names no nodes, the replicas
//! are unknown, and only the last read of all is final: an element that a later read shows is not
//! lost, even if another client read too early.
//!
//! Every read that is marked as final (Jepsen's `:final? true`) is final, whatever other reads show.
//!
//! Other reads that overlap have no order, so several reads of a node can be its last. An element that
//! all of them lack is lost. An element that only some of them lack makes the verdict `unknown`.
//!
//! If no read began that late, the last read is judged by the elements that had been acknowledged
//! before it began, and elements acknowledged later make the verdict `unknown`.
//!
//! **Repeated elements** are named in the reason. They are no anomaly: jobs may run at least once.
//!
//! **Unknown adds.** An element whose add is `info` may be present or not (*recovered* if it is),
//! and may still arrive during the final reads. It is a divergence only if some read that shows it
//! had ended before a final read that lacks it began, and another final read has it.

mod finals;
#[cfg(test)]
pub(super) mod tests;

use danso_checkers_common::finding::FindingBuilder;
use danso_checkers_common::known::{self, Fit, KnownOps};
use danso_checkers_common::limits::{CheckError, poll_stop};
use danso_checkers_common::marks;
use danso_checkers_common::objects::{
    Object, format_values, judge_each, type_mismatch, unanswered_note,
};
use danso_vocab::{Checker, Finding, History, Limits, Op, UnknownCause, Value};

use super::elements::{BadElement, ElementIdx, ElementSet, Elements, shown};
pub(super) use finals::FinalReads;

/// `add value` (`insert`, `broadcast`) and `read -> [value …]`, as Jepsen's `set`, with several
/// final reads. Anomalies: `lost-element`, `unexpected-element`, `aborted-read`, `divergence`.
/// O(operations + elements read); 30 to 50 bytes an element and a bit for each final read.
#[derive(Clone, Copy, Debug, Default)]
pub struct Set;

const OP_NAMES: &[&str] = &["add", "insert", "broadcast", "read"];

const KNOWN: KnownOps = KnownOps {
    names: &["add", "read"],
    certain: &["duplicate-element"],
    before: &["unexpected-element", "aborted-read"],
};

/// How an operation fits a set that only grows.
pub(super) fn fit(op: Op<'_>) -> Fit {
    match op.f() {
        "add" | "insert" | "broadcast" if op.arg().is_nil() => {
            Fit::Malformed("expected an element")
        }
        "add" | "insert" | "broadcast" => Fit::Known,
        "read" if !known::is_blank(&op.arg()) => Fit::Malformed("expected a read of the whole set"),
        "read" if op.ret().is_some_and(|ret| !ret.is_nil() && ret.list().is_none()) => {
            Fit::Malformed("expected a list of elements")
        }
        "read" => Fit::Known,
        "contains" | "member" => Fit::Irrelevant,
        "remove" | "delete" | "del" | "discard" | "clear" | "pop" => Fit::Malformed(
            "an element that was removed is not lost; --model lin-set and --model or-set know removals",
        ),
        _ => Fit::other(op),
    }
}

impl Checker for Set {
    fn name(&self) -> &'static str {
        "set"
    }

    fn decides(&self) -> &'static str {
        "every final read of a set has all acknowledged elements, and only elements that were added"
    }

    fn anomalies(&self) -> &'static [&'static str] {
        &["lost-element", "unexpected-element", "aborted-read", "divergence"]
    }

    fn rejects(&self, _: &History, op: Op<'_>) -> Option<UnknownCause> {
        fit(op).rejection()
    }

    fn check(&self, history: &History, limits: &Limits) -> Finding {
        let (mut count, mut first) = (0, None);
        let mut finding = check(
            self.name(),
            &[],
            history,
            limits,
            &mut |object, elements, finals, _, builder| {
                finals.unread(object, elements, builder);
                let numbers = elements.iter().map(|(number, _)| number);
                let repeated: Vec<_> = numbers.filter(|it| finals.repeated.has(*it)).collect();
                count += repeated.len() as u64;
                if !repeated.is_empty() {
                    first.get_or_insert_with(|| {
                        format_elements(elements, &repeated) + &object.of_key()
                    });
                }
                Ok(())
            },
        );
        let Some(first) = first else { return finding };
        let occur = if count == 1 { "element occurs" } else { "elements occur" };
        finding.reason += &format!(
            "; {count} {occur} more than once: {first} (an anomaly with params.judge = \"all\", or \
             the model set-full)"
        );
        finding.stat("repeated", count)
    }
}

/// Judges an object further, given the elements that were reported as lost.
type ExtraCheck<'m, 'h> = &'m mut dyn FnMut(
    &Object<'h>,
    &mut Elements<'h>,
    &FinalReads<'h>,
    &ElementSet,
    &mut FindingBuilder,
) -> Result<(), CheckError>;

/// Judges every object by its final reads, and then calls `extra_check`. Ignores the operations
/// `others`.
pub(super) fn check<'h>(
    name: &'static str,
    others: &[&str],
    history: &'h History,
    limits: &Limits,
    extra_check: ExtraCheck<'_, 'h>,
) -> Finding {
    let fit = |op: Op<'_>| if others.contains(&op.f()) { Fit::Irrelevant } else { fit(op) };
    let mut keys = 0;
    let builder =
        judge_each(history, OP_NAMES, "there is no add and no read", &mut |object, builder| {
            keys += 1;
            let (mut elements, finals) = scan_reads(object, limits, builder)?;
            let lost = finals.judge(object, &elements, limits, builder)?;
            extra_check(object, &mut elements, &finals, &lost, builder)
        });
    let finding = builder.finish(name, |builder| {
        let on = if keys > 1 { format!(" of {keys} sets") } else { String::new() };
        let [reads, elements] = ["final-reads", "acknowledged"].map(|name| builder.stat(name));
        let rest = unanswered_note(builder.stat("unanswered-final-reads"));
        let reads = if reads == 1 {
            "the final read".to_owned()
        } else {
            format!("each of {reads} final reads")
        };
        match elements {
            1 => format!("{reads}{on} has the only acknowledged element{rest}"),
            _ => format!("{reads}{on} has all {elements} acknowledged elements{rest}"),
        }
    });
    KNOWN.check(history, fit, || finding)
}

/// Examines every read of one object.
///
/// # Errors
/// If the object cannot be judged, with the reason.
fn scan_reads<'h>(
    object: &Object<'h>,
    limits: &Limits,
    builder: &mut FindingBuilder,
) -> Result<(Elements<'h>, FinalReads<'h>), CheckError> {
    let mut elements = Elements::new(object);
    let reads = || object.ops().filter(|op| op.f() == "read");
    let mut finals = FinalReads::select(reads(), elements.last);
    let mut scanned = 0;
    for (read, list) in reads().filter_map(|read| Some((read, shown(read)?))) {
        builder.count("reads", 1);
        for value in list {
            scanned += 1;
            poll_stop(scanned, limits)?;
            let (number, bad) = elements.see(read, value);
            finals.show(read, number);
            let Some(bad) = bad else { continue };
            if let (BadElement::Unexpected, Some(retyped)) = (&bad, elements.retyped(value)) {
                return Err(CheckError::Input(type_mismatch(read, value, &retyped)));
            }
            report(object, read, value, bad, builder);
        }
    }
    builder.count("attempted", elements.attempted as u64);
    builder.count("acknowledged", elements.acknowledged as u64);
    Ok((elements, finals))
}

/// Reports an element that a read should not show.
fn report(
    object: &Object<'_>,
    read: Op<'_>,
    value: &Value,
    bad: BadElement,
    builder: &mut FindingBuilder,
) {
    let (history, shows) = (object.history, format!("{} shows {value}", object.describe(read)));
    let (name, add, because) = match bad {
        BadElement::Unexpected => {
            ("unexpected-element", None, format!("{shows}, which no operation adds"))
        }
        BadElement::Early(row) => {
            let add = row.op(history);
            let because = format!(
                "{shows}, but every add of it that did not fail began later, as {} did",
                add.id()
            );
            ("unexpected-element", Some(add), because)
        }
        BadElement::Aborted(row) => {
            let add = row.op(history);
            let why = add.reason().map_or_else(String::new, |reason| format!(": {reason}"));
            let because = format!("{shows}, but every add of it failed ({}{why})", add.id());
            ("aborted-read", Some(add), because)
        }
    };
    let ops = [read].into_iter().chain(add);
    builder.anomaly(name, || {
        marks::labelled(
            object.anomaly(ops, because),
            format_args!("has {value}, which had not been added"),
        )
    });
}

/// Elements as text, truncated if there are many.
pub(super) fn format_elements(elements: &Elements<'_>, numbers: &[ElementIdx]) -> String {
    let values: Vec<Value> = numbers
        .iter()
        .filter_map(|number| elements.shown(elements.get(*number)))
        .map(|add| add.arg().into_owned())
        .collect();
    format_values(&mut values.iter().collect::<Vec<_>>())
}
