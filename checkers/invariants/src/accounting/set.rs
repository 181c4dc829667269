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
//! **Unknown adds.** An element whose add is `info` may be present or not (*recovered* if it is),
//! and may still arrive during the final reads. It is a divergence only if some read that shows it
//! had ended before a final read that lacks it began, and another final read has it.

mod finals;
#[cfg(test)]
pub(super) mod tests;

use danso_checkers_common::known::{self, Fit, Known};
use danso_checkers_common::ledger::{FindingBuilder, in_time};
use danso_checkers_common::objects::{Object, judge_each, listed, misread, unanswered};
use danso_vocab::{Checker, Finding, History, Limits, Op, Value};

use super::elements::{Bits, Elements, Strange, shown};
pub(super) use finals::Finals;

/// `add value` (`insert`, `broadcast`) and `read -> [value …]`, as Jepsen's `set`, with several
/// final reads. Anomalies: `lost-element`, `unexpected-element`, `aborted-read`, `divergence`.
/// O(operations + elements read); 30 to 50 bytes an element and a bit for each final read.
#[derive(Clone, Copy, Debug, Default)]
pub struct Set;

const ALPHABET: &[&str] = &["add", "insert", "broadcast", "read"];

const KNOWN: Known = Known {
    names: &["add", "read"],
    certain: &["duplicate-element"],
    before: &["unexpected-element", "aborted-read"],
};

/// How an operation fits a set that only grows.
fn fit(op: Op<'_>) -> Fit {
    match op.f() {
        "add" | "insert" | "broadcast" if op.arg().is_nil() => Fit::Odd("expected an element"),
        "add" | "insert" | "broadcast" => Fit::Known,
        "read" if !known::is_blank(&op.arg()) => Fit::Odd("expected a read of the whole set"),
        "read" if op.ret().is_some_and(|ret| !ret.is_nil() && ret.list().is_none()) => {
            Fit::Odd("expected a list of elements")
        }
        "read" => Fit::Known,
        "contains" | "member" => Fit::Irrelevant,
        "remove" | "delete" | "del" | "discard" | "clear" | "pop" => Fit::Odd(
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

    fn check(&self, history: &History, limits: &Limits) -> Finding {
        check(self.name(), &[], history, limits, &mut |object, elements, finals, _, ledger| {
            finals.unread(object, elements, ledger);
            Ok(())
        })
    }
}

/// Judges an object further, given the elements that were reported as lost.
type More<'m, 'h> = &'m mut dyn FnMut(
    &Object<'h>,
    &mut Elements<'h>,
    &Finals<'h>,
    &Bits,
    &mut FindingBuilder,
) -> Result<(), String>;

/// Judges every object by its final reads, and then calls `more`. Ignores the operations `others`.
pub(super) fn check<'h>(
    name: &'static str,
    others: &[&str],
    history: &'h History,
    limits: &Limits,
    more: More<'_, 'h>,
) -> Finding {
    let fit = |op: Op<'_>| if others.contains(&op.f()) { Fit::Irrelevant } else { fit(op) };
    let mut keys = 0;
    let ledger =
        judge_each(history, ALPHABET, "there is no add and no read", &mut |object, ledger| {
            keys += 1;
            let (mut elements, finals) = look(object, limits, ledger)?;
            let lost = finals.judge(object, &elements, limits, ledger)?;
            more(object, &mut elements, &finals, &lost, ledger)
        });
    let finding = ledger.finding(name, |ledger| {
        let on = if keys > 1 { format!(" of {keys} sets") } else { String::new() };
        let [reads, elements] = ["final-reads", "acknowledged"].map(|name| ledger.figure(name));
        let rest = unanswered(ledger.figure("unanswered-final-reads"));
        format!("each of {reads} final reads{on} has all {elements} acknowledged elements{rest}")
    });
    KNOWN.check(history, fit, || finding)
}

/// Examines every read of one object.
///
/// # Errors
/// If the object cannot be judged, with the reason.
fn look<'h>(
    object: &Object<'h>,
    limits: &Limits,
    ledger: &mut FindingBuilder,
) -> Result<(Elements<'h>, Finals<'h>), String> {
    let mut elements = Elements::new(object);
    let reads = || object.ops().filter(|op| op.f() == "read");
    let mut finals = Finals::choose(reads(), elements.last);
    let mut looked = 0;
    for (read, list) in reads().filter_map(|read| Some((read, shown(read)?))) {
        ledger.count("reads", 1);
        for value in list {
            looked += 1;
            in_time(looked, limits)?;
            let (number, strange) = elements.see(read, value);
            finals.show(read, number);
            let Some(strange) = strange else { continue };
            if let (Strange::Unexpected, Some(twin)) = (&strange, elements.twin(value)) {
                return Err(misread(read, value, &twin));
            }
            report(object, read, value, strange, ledger);
        }
    }
    ledger.count("attempted", elements.attempted as u64);
    ledger.count("acknowledged", elements.acknowledged as u64);
    Ok((elements, finals))
}

/// Reports an element that a read should not show.
fn report(
    object: &Object<'_>,
    read: Op<'_>,
    value: &Value,
    strange: Strange,
    ledger: &mut FindingBuilder,
) {
    let (history, shows) = (object.history, format!("{} shows {value}", object.who(read)));
    let (name, add, because) = match strange {
        Strange::Unexpected => {
            ("unexpected-element", None, format!("{shows}, which no operation adds"))
        }
        Strange::Early(row) => {
            let add = history.row(row as usize);
            let because = format!(
                "{shows}, but every add of it that did not fail began later, as {} did",
                add.id()
            );
            ("unexpected-element", Some(add), because)
        }
        Strange::Aborted(row) => {
            let add = history.row(row as usize);
            let why = add.reason().map_or_else(String::new, |reason| format!(": {reason}"));
            let because = format!("{shows}, but every add of it failed ({}{why})", add.id());
            ("aborted-read", Some(add), because)
        }
    };
    ledger.anomaly(name, || object.anomaly([read].into_iter().chain(add), because));
}

/// Elements as text, truncated if there are many.
pub(super) fn words(elements: &Elements<'_>, numbers: &[u32]) -> String {
    let values: Vec<Value> = numbers
        .iter()
        .filter_map(|number| elements.shown(elements.get(*number)))
        .map(|add| add.arg().into_owned())
        .collect();
    listed(&mut values.iter().collect::<Vec<_>>())
}
