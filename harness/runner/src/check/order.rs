//! Histories whose order of events is not certain are decided in several orders: lines and timestamps
//! contradict each other, or timestamps are so coarse that many are equal.

use danso_checkers::ties;
use danso_import::history::Disorder;
use danso_vocab::{History, Verdict};

use crate::check::budget::Budget;
use crate::check::load::Loaded;
use crate::common::error::usage;

/// Decides a history. Where the order of its events is unclear, decides it in both orders; then
/// `loaded` contains the history that the result refers to.
///
/// # Errors
/// As `decide`, and if the verdict depends on the order and it is unknown which one is right.
pub fn decide<T>(
    loaded: &mut Loaded,
    budget: &Budget,
    verdict: impl Fn(&T) -> Verdict,
    mut decide: impl FnMut(&Loaded) -> anyhow::Result<T>,
) -> anyhow::Result<T> {
    if !loaded.history.has_real_time() {
        return decide(loaded);
    }
    // Such a result says nothing about its order.
    let is_late = |result: &T| verdict(result) == Verdict::Unknown && budget.time_left().is_zero();
    let mut decide = |loaded: &mut Loaded| decide_tied(loaded, &verdict, is_late, &mut decide);
    let Some(disorder) = loaded.disorder.take() else { return decide(loaded) };
    let where_ = place(&disorder);
    let by_lines = decide(loaded)?;
    if is_late(&by_lines) {
        return Ok(by_lines);
    }
    let Ok(timed) = loaded.history.by_time() else {
        if disorder.numbered {
            loaded.notices.push(format!(
                "{where_} an earlier timestamp than a line before it; the order of lines counts, since that of timestamps is impossible"
            ));
            return Ok(by_lines);
        }
        return Err(usage(format!(
            "{}: {where_} an earlier timestamp than a line before it, but in the order of timestamps a process does two things at once: correct the timestamps, or pass --order lines if events are in the order of lines",
            loaded.name
        )));
    };
    let lines = std::mem::replace(&mut loaded.history, timed);
    let by_time = decide(loaded)?;
    if is_late(&by_time) && !disorder.numbered {
        return Ok(by_time);
    }
    let (in_lines, in_time) = (verdict(&by_lines), verdict(&by_time));
    if in_lines != in_time && !disorder.numbered {
        return Err(usage(format!(
            "{}: {where_} an earlier timestamp than a line before it, and the verdict depends on the order: {in_lines} in the order of lines, {in_time} in the order of timestamps. Sort the file by time, or say which order is right: --order time or --order lines",
            loaded.name
        )));
    }
    let end = match (in_lines == in_time, disorder.numbered) {
        (true, true) => "the verdict is the same in the order of timestamps".to_owned(),
        (true, false) => {
            "the verdict is the same in both orders; events are numbered in the order of timestamps"
                .to_owned()
        }
        (false, _) => format!(
            "the order of lines counts, since the recorder numbered them; --order time gives {in_time}"
        ),
    };
    loaded.notices.push(format!("{where_} an earlier timestamp than a line before it: {end}"));
    if disorder.numbered {
        loaded.history = lines;
        return Ok(by_lines);
    }
    Ok(by_time)
}

/// Decides a history in the order it has, but takes into account that a process runs one operation
/// after the other even if their timestamps are equal.
fn decide_tied<T>(
    loaded: &mut Loaded,
    verdict: impl Fn(&T) -> Verdict,
    is_late: impl Fn(&T) -> bool,
    decide: &mut impl FnMut(&Loaded) -> anyhow::Result<T>,
) -> anyhow::Result<T> {
    let result = decide(loaded)?;
    if verdict(&result) != Verdict::Valid || loaded.history.tied() == 0 {
        return Ok(result);
    }
    let given = std::mem::take(&mut loaded.history);
    let untied = ties::untie(&given, result, verdict, |history| {
        loaded.history = history.clone();
        match decide(loaded) {
            Ok(result) if !is_late(&result) => Ok(result),
            last => Err(last),
        }
    });
    let untied = match untied {
        Ok(untied) => untied,
        Err(last) => return last,
    };
    loaded.history = untied.history.unwrap_or(given);
    if untied.doubtful {
        return Err(usage(format!(
            "{}: the verdict depends on the order of events with equal timestamps: record more precise timestamps, or pass --order lines if events are in the order of lines",
            loaded.name
        )));
    }
    Ok(untied.result)
}

/// The histories, in other orders of the same events, to which a verdict can refer.
pub fn others(loaded: &Loaded) -> Vec<History> {
    let timed = loaded.disorder.as_ref().and_then(|_| loaded.history.by_time().ok());
    let mut others: Vec<History> =
        timed.iter().chain([&loaded.history]).flat_map(ties::variants).collect();
    others.extend(timed);
    others
}

/// The start of a sentence about lines with earlier timestamps.
fn place(disorder: &Disorder) -> String {
    match (disorder.line, disorder.lines) {
        (Some(line), 1) => format!("line {line} has"),
        (Some(line), lines) => format!("line {line} (the first of {lines}) has"),
        (None, 1) => "a line has".to_owned(),
        (None, lines) => format!("each of {lines} lines has"),
    }
}
