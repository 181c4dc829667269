//! The operations that prove a violation, as a separate history.

use std::collections::BTreeMap;

use danso_checkers::AnyChecker;
use danso_checkers::shrink::{
    Refusal, Restricted, Shrunk, Without, restrict, shrink, shrink_to_part,
};
use danso_import::jsonl::{self, Tail, Writer};
use danso_vocab::codec::spelling::Spellings;
use danso_vocab::words::joined;
use danso_vocab::{Anomaly, Event, Finding, History, Op, OpId, Time, Verdict};

use crate::check::budget::Budget;
use crate::check::checkers::within;
use crate::common::error::usage;

/// Of a witness with more operations, only those of its anomaly are listed.
const MAX_LISTED: usize = 30;

/// A witness and its file.
pub struct ShrunkHistory {
    /// Its anomaly, and what was tried.
    pub shrunk: Shrunk,
    /// The content of the file.
    pub history: History,
    /// The content of its file.
    pub file: Vec<u8>,
    /// The finding of the checker for it.
    pub finding: Finding,
    /// The difference between its numbers and those of the whole history.
    pub shift: u32,
    /// Whether it has times; otherwise, those in the file only preserve the order.
    pub timed: bool,
}

/// Shrinks a history.
///
/// # Errors
/// A rejection, or an internal failure: the file would not reproduce the violation.
pub fn small(
    history: &History,
    checker: &AnyChecker,
    budget: &Budget,
) -> anyhow::Result<Result<ShrunkHistory, Refusal>> {
    let shrunk = within(budget, |limits| match checker.object() {
        Some(object) => {
            shrink(history, object, limits).map(|it| (restrict(history, &it.rows, it.upto), it))
        }
        None => shrink_to_part(history, &**checker, limits).map(|(it, part)| (Some(part), it)),
    });
    let (part, shrunk) = match shrunk {
        Ok(shrunk) => shrunk,
        Err(refusal) => return Ok(Err(refusal)),
    };
    let part =
        part.ok_or_else(|| anyhow::anyhow!("what is left is not a history: please report"))?;
    // The time of an invocation that was not recorded is that of another event.
    let is_recorded = |op: Op<'_>| op.res_index() != Some(op.id().0);
    let timed = part.history.end() != Time::ZERO
        && shrunk.rows.iter().all(|row| is_recorded(history.row(*row as usize)));
    let (file, shift) = written(history, &part, timed)?;
    let history = jsonl::read(&file, Tail::Strict).map_err(usage)?.history;
    // Shrinking may have used all the time, and its result is worth keeping.
    let finding = within(&budget.started(), |limits| checker.check(&history, limits));
    let small = ShrunkHistory { shrunk, history, file, finding, shift, timed };
    anyhow::ensure!(
        small.anomaly().is_some(),
        "what is left does not show its {} when it is read back: please report this",
        small.shrunk.anomaly.name
    );
    Ok(Ok(small))
}

impl ShrunkHistory {
    /// The anomaly, as found in the file.
    pub fn anomaly(&self) -> Option<&Anomaly> {
        let wanted = &self.shrunk.anomaly;
        let same = |a: &&Anomaly| a.name == wanted.name && a.key == wanted.key;
        let invalid = self.finding.verdict == Verdict::Invalid;
        let first = wanted.ops.first().map(|id| id.0 + self.shift);
        let all = self.finding.anomalies.iter().filter(same);
        all.min_by_key(|it| it.ops.first().map(|id| id.0) != first).filter(|_| invalid)
    }

    /// Its operations, one per line, with their start and duration, where these are known.
    pub fn lines(&self, names: &danso_record::NodeNames) -> Vec<String> {
        let line = |op: Op<'_>| {
            let node =
                op.node().map_or_else(String::new, |node| format!(" at {}", names.name(node)));
            let took = match (op.latency(), op.is_ok()) {
                (Some(latency), true) => format!(" for {latency:.1?}"),
                _ => String::new(),
            };
            let when = if self.timed { format!("  {}{took}{node}", op.inv_time()) } else { node };
            format!("{op}{when}")
        };
        let named = self.anomaly().filter(|_| self.history.len() > MAX_LISTED);
        let listed =
            self.history.ops().filter(|op| named.is_none_or(|it| it.ops.contains(&op.id())));
        let mut lines: Vec<String> = listed.map(line).collect();
        if let more @ 1.. = self.history.len() - lines.len() {
            lines.push(format!(
                "and {more} more in the file, such as the writes of what these read"
            ));
        }
        lines
    }

    /// Whether anything more could be removed, as a sentence.
    pub fn claim(&self) -> String {
        let each = &self.shrunk.each;
        if each.is_empty() {
            return "the search reached its limit: it may not be the smallest there is".to_owned();
        }
        let named = |which: &dyn Fn(&Without) -> bool| {
            let ids = each.iter().filter(|(_, without)| which(without));
            ids.map(|(id, _)| format!("#{}", id.0 + self.shift)).collect::<Vec<_>>()
        };
        let mut claims = Vec::new();
        let valid = named(&|without| *without == Without::Valid);
        match valid.len() {
            n if n == each.len() => return "leaving out any one of them makes it valid".to_owned(),
            0 => {}
            _ => claims.push(format!("leaving out {} makes it valid", one_of(&valid))),
        }
        let needed = named(&|without| *without == Without::Unfounded);
        if !needed.is_empty() {
            let all = one_of(&needed);
            claims.push(format!(
                "without {all}, a violation of the rest would not prove one of the whole history"
            ));
        }
        let other = named(&|without| matches!(without, Without::Other(_)));
        if !other.is_empty() {
            claims.push(format!("without {} it would be wrong in another way", one_of(&other)));
        }
        let unknown = named(&|without| matches!(without, Without::Unknown(_)));
        if !unknown.is_empty() {
            claims.push(format!("without {} the verdict is unknown", one_of(&unknown)));
        }
        claims.join("; ")
    }
}

/// `#1`, `#1 or #2`, `any of 12 others`.
fn one_of(ids: &[String]) -> String {
    match ids {
        [] => "none".to_owned(),
        few if few.len() <= 6 => joined(few, "or"),
        all => format!("any of {} ({}, …)", all.len(), all[..3].join(", ")),
    }
}

/// The file of a part; and the offset of its numbers, since its first line is the format.
fn written(whole: &History, part: &Restricted, timed: bool) -> std::io::Result<(Vec<u8>, u32)> {
    let first = part.events.first().map_or(0, |(index, ..)| *index);
    let numbered = part.events.last().is_some_and(|(index, ..)| *index > 0);
    let shift = u32::from(numbered && first == 0);
    let mut writer = Writer::new(Vec::new())?;
    let (mut ops, mut answering) = (part.history.ops(), BTreeMap::new());
    for (at, (index, time, event)) in part.events.iter().enumerate() {
        if numbered {
            writer.skip_to(index + shift);
        }
        // Without times, only the order of lines remains, and equal times would make everything
        // concurrent.
        let time = if timed { *time } else { Time(at as u64 + 1) };
        match event {
            Event::Invoke { process, .. } => {
                let original = whole.op(OpId(*index)).filter(|_| numbered);
                answering.insert(process, original);
                writer.write_marked(time, event, ops.next().map(Op::marks).unwrap_or_default())?
            }
            Event::Complete { process, .. } => {
                let original = answering.remove(process).flatten();
                let class = original.and_then(Op::error_class);
                writer.write_answered(time, event, original.and_then(Op::answered_by), class)?
            }
            _ => writer.write(time, event)?,
        };
    }
    let (mut spellings, left) = (Spellings::of_history(whole), Spellings::of_json(writer.sink()));
    spellings.numbers.retain(|number| left.texts.contains(number));
    spellings.texts.retain(|text| left.texts.contains(text));
    if let Some(note) = spellings.note() {
        let end = if timed { part.history.end() } else { Time(part.events.len() as u64) };
        writer.write(end, &Event::Note(note))?;
    }
    Ok((std::mem::take(writer.sink()), shift))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_of_operations_stay_readable() {
        let ids = |n: u32| (1..=n).map(|i| format!("#{i}")).collect::<Vec<_>>();
        assert_eq!(one_of(&ids(1)), "#1");
        assert_eq!(one_of(&ids(3)), "#1, #2 or #3");
        assert_eq!(one_of(&ids(9)), "any of 9 (#1, #2, #3, …)");
    }
}
