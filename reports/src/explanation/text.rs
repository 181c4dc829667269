//! An explanation in rows of 80 columns.

use danso_record::explanation::{Explanation, ExplanationStep, StepKind, mentions};
use danso_vocab::Time;

/// The width of a terminal.
pub const COLUMNS: usize = 80;
/// The rows of [`Explanation::lines`].
const STORED_ROWS: usize = 30;
const MAX_NODE: usize = 16;
/// A history whose times are all below this has only an order.
pub(crate) const LEAST_TIME_NS: u64 = 1_000_000;

/// How a line is emphasized.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tone {
    /// Not at all.
    Plain,
    /// It is less important.
    Faint,
    /// A fault, or a limit of the verdict.
    Warning,
    /// It shows the anomaly.
    Wrong,
    /// A valid verdict.
    Good,
}

/// A line for a terminal. Nothing in its text can affect one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Line {
    /// Its emphasis.
    pub tone: Tone,
    /// Its text.
    pub text: String,
}

/// Breaks text between words into at most `rows` rows of this width; `…` marks a cut.
pub fn wrap(text: &str, width: usize, rows: usize) -> Vec<String> {
    let (mut lines, mut rest) = (Vec::new(), text.trim_end());
    while let Some((end, _)) = rest.char_indices().nth(width) {
        if lines.len() + 1 >= rows {
            let cut: String = rest.chars().take(width - 1).collect();
            let words = cut.rfind(' ').filter(|at| *at > end * 2 / 3).unwrap_or(cut.len());
            lines.push(format!("{}…", &cut[..words]));
            return lines;
        }
        let space = if rest[end..].starts_with(' ') { Some(end) } else { rest[..end].rfind(' ') };
        // A time keeps its unit.
        let space = space.and_then(|at| {
            if begins_with_unit(&rest[at + 1..]) { rest[..at].rfind(' ') } else { Some(at) }
        });
        let (line, after) = rest.split_at(space.filter(|at| *at > end / 3).unwrap_or(end));
        lines.push(line.to_owned());
        rest = after.trim_start();
    }
    lines.push(rest.to_owned());
    lines
}

fn begins_with_unit(text: &str) -> bool {
    matches!(text.split([' ', ',', ';', ')', '.']).next(), Some("s" | "ms"))
}

/// As [`wrap`], but ends a text that is too long with a whole clause, if the first one fits.
pub fn wrap_clauses(text: &str, width: usize, rows: usize) -> Vec<String> {
    let clause_ends = text.rmatch_indices([';', '(']).map(|(at, _)| &text[..at]);
    let shorter = clause_ends
        .filter(|start| start.matches('(').count() == start.matches(')').count())
        .filter(|start| text[start.len()..].starts_with("; ") || is_last_remark(text, start))
        .map(|start| format!("{}; …", start.trim_end()));
    let fitting = std::iter::once(text.to_owned())
        .chain(shorter)
        .map(|text| wrap(&text, width, usize::MAX))
        .find(|lines| lines.len() <= rows);
    fitting.unwrap_or_else(|| wrap(text, width, rows))
}

/// Whether the parenthesis after `start` ends its clause.
fn is_last_remark(text: &str, start: &str) -> bool {
    let after = text[start.len()..].split_once(')').map(|(_, after)| after);
    start.ends_with(' ') && after.is_some_and(|after| after.is_empty() || after.starts_with(';'))
}

/// `#6129`, `p4 #6129` or `F2`, as far as the sentence or a note refers to the step in that way.
pub(super) fn id(explanation: &Explanation, step: &ExplanationStep) -> String {
    let is_used = |id: &String| {
        explanation.notes.iter().chain([&explanation.because]).any(|it| mentions(it, id))
    };
    let op =
        step.op.filter(|_| step.kind != StepKind::Call).map(|op| format!("#{op}")).filter(is_used);
    let process =
        step.process.map(|process| format!("p{process}")).filter(|it| op.is_some() && is_used(it));
    let fault = step.fault.map(|fault| format!("F{fault}")).filter(is_used);
    fault.unwrap_or_else(|| Vec::from_iter(process.into_iter().chain(op)).join(" "))
}

/// The sign before a step.
pub(super) fn sign(step: &ExplanationStep) -> char {
    if step.wrong {
        '✗'
    } else if step.right {
        '✓'
    } else {
        ' '
    }
}

/// Whether a label says what is wrong, so that the definition adds nothing.
fn is_labelled(explanation: &Explanation) -> bool {
    explanation.steps.iter().any(|step| step.wrong && !step.label.is_empty())
}

/// What the signs and identifiers in the rows stand for.
fn legend(explanation: &Explanation) -> String {
    let signs = |step: &ExplanationStep| {
        let is_transaction = step.op.is_some_and(|op| mentions(&step.text, &format!("T{op}")));
        format!("{}{}{}", sign(step), id(explanation, step), if is_transaction { "T" } else { "" })
    };
    let ids: String = explanation.steps.iter().map(signs).collect();
    let used = [
        ('✓', "✓: last right result"),
        ('p', "p: client"),
        ('#', "#: operation"),
        ('T', "T: transaction"),
        ('F', "F: fault"),
    ]
    .into_iter()
    .filter(|(sign, _)| ids.contains(*sign));
    format!("{:>COLUMNS$}", Vec::from_iter(used.map(|(_, words)| words)).join(", "))
        .trim_end()
        .to_owned()
}

/// The time of a step, if the history has real times.
pub(super) fn time(explanation: &Explanation, step: &ExplanationStep) -> String {
    let is_timed = explanation.steps.iter().any(|it| it.time_ns >= Some(LEAST_TIME_NS));
    step.time_ns.filter(|_| is_timed).map(|ns| Time(ns).to_string()).unwrap_or_default()
}

/// The positions of the steps, the most important first.
pub(super) fn by_importance(explanation: &Explanation) -> Vec<usize> {
    let steps = &explanation.steps;
    let is_central = |step: &ExplanationStep| {
        let is_held = explanation.pair.is_some() && step.kind == StepKind::Effect;
        step.wrong
            || step.right
            || is_held
            || step.fault.is_some_and(|it| explanation.faults.contains(&it))
    };
    let central: Vec<usize> = (0..steps.len()).filter(|at| is_central(&steps[*at])).collect();
    let wrong = steps.iter().rfind(|step| step.wrong).and_then(|step| step.op);
    let mut order: Vec<usize> = (0..steps.len()).collect();
    order.sort_by_key(|at| {
        let step = &steps[*at];
        let kind = match step.kind {
            StepKind::Call if step.op.is_some() && step.op == wrong => StepKind::Effect,
            StepKind::Fault | StepKind::Loss => StepKind::Call,
            kind => kind,
        };
        // In a trial, the calls during the hold are those that race.
        let is_outside =
            explanation.pair.is_some() && (central.first() > Some(at) || central.last() < Some(at));
        (!is_central(step), kind, is_outside, central.iter().map(|it| it.abs_diff(*at)).min())
    });
    order
}

fn step_lines(explanation: &Explanation, step: &ExplanationStep) -> Vec<Line> {
    let widest = |text: &dyn Fn(&ExplanationStep) -> String| {
        explanation.steps.iter().map(|it| text(it).chars().count()).max().unwrap_or(0)
    };
    let node = |step: &ExplanationStep| match step.kind {
        StepKind::Fault | StepKind::Loss => "──".to_owned(),
        _ if step.leads => format!("{} (leader)", step.node.as_deref().unwrap_or_default()),
        _ => wrap(step.node.as_deref().unwrap_or_default(), MAX_NODE, 1).concat(),
    };
    let (times, nodes, ids) =
        (widest(&|it| time(explanation, it)), widest(&node), widest(&|it| id(explanation, it)));
    let start =
        format!("{} {:>times$}  {:<nodes$}  ", sign(step), time(explanation, step), node(step));
    let indent = start.chars().count();
    let width = COLUMNS.saturating_sub(indent + ids + 1).max(20);
    let (tone, rows) = match step.kind {
        _ if step.wrong => (Tone::Wrong, 3),
        _ if step.fault.is_some() => (Tone::Warning, 2),
        StepKind::Log => (Tone::Faint, 1),
        StepKind::Effect if explanation.pair.is_some() => (Tone::Warning, 1),
        StepKind::Call if explanation.pair.is_some() => (Tone::Plain, 1),
        _ => (Tone::Plain, 2),
    };
    let line = |(row, text): (usize, String)| match row {
        0 => format!("{start}{text:<width$} {:>ids$}", id(explanation, step)).trim_end().to_owned(),
        _ => format!("{:indent$}{text}", ""),
    };
    let mut texts = wrap(&step.text, width, rows);
    let label = format!("← {}", step.label);
    match texts.last_mut() {
        _ if step.label.is_empty() => {}
        Some(last) if last.chars().count() + 2 + label.chars().count() <= width => {
            *last += &format!("  {label}")
        }
        _ => texts.extend(wrap(&label, width + ids, usize::MAX)),
    }
    texts.into_iter().enumerate().map(|it| Line { tone, text: line(it) }).collect()
}

/// The headline, and as much of the rest as fits into so many rows.
pub fn lines(explanation: &Explanation, rows: usize) -> Vec<Line> {
    let paragraph = |tone, text: &str, rows| -> Vec<Line> {
        let lines = wrap(text, COLUMNS - 2, rows).into_iter().filter(|line| !line.is_empty());
        lines.map(|line| Line { tone, text: format!("  {line}") }).collect()
    };
    let mut all = paragraph(Tone::Wrong, &explanation.headline, 3);
    if let Some(first) = all.first_mut() {
        let is_unknown = explanation.name.is_empty();
        first.text.replace_range(..1, if is_unknown { "?" } else { "✗" });
    }
    if !explanation.fields.is_empty() {
        let shown = &explanation.fields[..explanation.fields.len().min((rows / 4).max(2))];
        let tones = [Tone::Faint].into_iter().chain(std::iter::repeat(Tone::Plain));
        all.extend(
            tones.zip(super::fields::lines(shown, COLUMNS)).map(|(tone, text)| Line { tone, text }),
        );
    }
    let steps: Vec<_> =
        explanation.steps.iter().map(|step| step_lines(explanation, step)).collect();
    let mut notes: Vec<_> =
        explanation.notes.iter().flat_map(|it| paragraph(Tone::Plain, it, 2)).collect();
    let is_needed = |at: &usize| explanation.steps[*at].kind != StepKind::Log;
    let needed: usize = (0..steps.len()).filter(is_needed).map(|at| steps[at].len()).sum();
    let mut room = rows.saturating_sub(all.len());
    // The calls of a trial are many, and say less than the advice in its notes.
    let least = match explanation.pair {
        _ if !explanation.fields.is_empty() => 0,
        Some(_) => room / 2,
        None => room / 3,
    };
    notes.truncate(room.saturating_sub(needed).max(least));
    room -= notes.len();
    let definition = paragraph(Tone::Faint, &explanation.definition, 3);
    if needed + definition.len() <= room && !is_labelled(explanation) {
        room -= definition.len();
        all.extend(definition);
    }
    room = room.saturating_sub(usize::from(needed > room));
    let mut shown = by_importance(explanation);
    // The lines of logs leave a row for the legend.
    shown.retain(|at| {
        room.checked_sub(steps[*at].len())
            .filter(|left| *left > 0 || is_needed(at))
            .inspect(|left| room = *left)
            .is_some()
    });
    shown.sort();
    let blank = || Line { tone: Tone::Plain, text: String::new() };
    all.extend((room > 0).then(|| Line { tone: Tone::Faint, text: legend(explanation) }));
    all.extend(shown.iter().flat_map(|at| steps[*at].clone()));
    let omitted = (0..steps.len()).filter(|at| is_needed(at) && !shown.contains(at)).count();
    all.extend((omitted > 0).then(|| Line {
        tone: Tone::Faint,
        text: format!("  … and {omitted} more in the report"),
    }));
    all.extend((room > 2 && !notes.is_empty()).then(blank));
    all.extend(notes);
    all.extend((room > 1).then(blank));
    all
}

/// Adds its [`Explanation::lines`] to an explanation.
pub fn with_lines(explanation: Explanation) -> Explanation {
    let lines = lines(&explanation, STORED_ROWS).into_iter().map(|line| line.text).collect();
    Explanation { lines, ..explanation }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_is_not_separated_from_its_unit() {
        assert_eq!(wrap("cut off until 2.538 s", 20, 2), ["cut off until", "2.538 s"]);
        assert_eq!(wrap("ok (sent at 6.848 s)", 18, 2), ["ok (sent at", "6.848 s)"]);
    }

    #[test]
    fn a_long_text_ends_with_a_whole_clause() {
        let text = "a read (#1) was stale (in all: 2; or more); the final reads lacked it";
        let cut = |width| wrap_clauses(text, width, 1).concat();
        assert_eq!(cut(80), text);
        assert_eq!(cut(60), "a read (#1) was stale (in all: 2; or more); …");
        assert_eq!(cut(40), "a read (#1) was stale; …");
        assert_eq!(cut(18), "a read (#1) was…");
    }
}
