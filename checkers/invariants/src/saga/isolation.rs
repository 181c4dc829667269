//! Dirty reads: a saga used data that another saga had changed and later compensated.
//!
//! Sagas do not promise isolation (Garcia-Molina and Salem 1987, section 3), so this is a
//! statistic, and an anomaly only if the definition declares a countermeasure.

use danso_checkers_common::ledger::anomaly;
use danso_vocab::{History, Value};
use rustc_hash::FxHashSet;

use super::definition::Definition;
use super::evidence::{Act, Evidence, NONE};
use super::tally::Tally;

/// Counts dirty reads in all journals: one scan of each. O(n·c) for n effects, c of them in effect
/// on one object at the same time and compensated later.
pub(super) fn dirty_reads(
    history: &History,
    definition: &Definition,
    evidence: &Evidence<'_>,
    tally: &mut Tally,
) -> u64 {
    let effects = &evidence.effects;
    let mut count = 0;
    for journal in &evidence.journals {
        let compensated = |at: &usize| effects.act[*at] == Act::Compensate;
        let what = |at: usize| (effects.saga[at], effects.step[at]);
        let undone: FxHashSet<(u32, u8)> =
            journal.range.clone().filter(compensated).map(what).collect();
        // By object: effects in force that are compensated later.
        let mut open: Vec<Vec<u32>> = vec![Vec::new(); evidence.objects.len()];
        for at in journal.range.clone() {
            let step = &definition.steps[usize::from(effects.step[at])];
            if step.ledger.as_ref().is_none_or(|l| l.object.is_none()) {
                continue;
            }
            // The entry may not name its object.
            let Some(open) = open.get_mut(effects.object[at] as usize) else { continue };
            match effects.act[at] {
                Act::Compensate => open.retain(|other| what(*other as usize) != what(at)),
                Act::Null => {}
                Act::Apply | Act::Idle => {
                    let saga = effects.saga[at];
                    let dirty = open.iter().find(|o| effects.saga[**o as usize] != saga);
                    if let Some(dirty) = dirty {
                        count += 1;
                        if definition.isolated {
                            tell(history, evidence, &step.name, at, *dirty as usize, tally);
                        }
                    }
                    if effects.act[at] == Act::Apply && undone.contains(&what(at)) {
                        open.push(at as u32);
                    }
                }
            }
        }
    }
    count
}

fn tell(
    history: &History,
    evidence: &Evidence<'_>,
    step: &str,
    reader: usize,
    writer: usize,
    tally: &mut Tally,
) {
    let effects = &evidence.effects;
    let saga = |at: usize| evidence.sagas[effects.saga[at] as usize];
    let object = evidence.objects[effects.object[reader] as usize];
    tally.add("dirty-read", || {
        let orders = [reader, writer].map(|at| evidence.orders[effects.saga[at] as usize].row);
        let reads = [reader, writer].map(|at| effects.row[at]);
        let mut rows: Vec<u32> = orders.into_iter().filter(|r| *r != NONE).chain(reads).collect();
        rows.dedup();
        let because = format!(
            "{step} of saga {} used {object} while saga {} had changed it, and that change was \
             compensated later",
            saga(reader),
            saga(writer)
        );
        let ops = rows.into_iter().map(|row| history.row(row as usize));
        anomaly(Some(Value::from(object)), ops, because)
    });
}
