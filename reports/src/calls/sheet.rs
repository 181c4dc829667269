//! What the terminal and the figure have in common: columns, shapes and safe texts.

use danso_record::evidence::{CLIENTS, STATUS};
use danso_record::inert;
use danso_vocab::OpId;
use danso_vocab::evidence::{CallRow, RowKind};

/// The meaning of the mark of a guess.
pub(super) const GUESS: &str = "? the operation of this call is a guess from its key and its time";

/// Limits for rows that were read from a file.
const MAX_ROWS: usize = 80;
const MAX_PARTIES: usize = 12;

/// How a message ends.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum End {
    Arrives,
    Held,
    Lost,
}

/// What is drawn for a row, by columns.
#[derive(Clone, Copy)]
pub(super) enum Shape {
    Arrow { from: usize, to: usize, end: End },
    Mark(usize),
    Nothing,
}

/// A row with its place.
pub(super) struct Line<'r> {
    pub(super) row: &'r CallRow,
    pub(super) shape: Shape,
    /// Since the first row, as in `12 ms`.
    pub(super) time: String,
    /// As in `#412?`.
    pub(super) op: String,
}

/// A diagram.
pub(super) struct Sheet<'r> {
    /// The clients first, then in the order of appearance.
    pub(super) parties: Vec<&'r str>,
    pub(super) lines: Vec<Line<'r>>,
    /// In the order of appearance.
    pub(super) ops: Vec<OpId>,
}

impl<'r> Sheet<'r> {
    pub(super) fn new(rows: &'r [CallRow]) -> Sheet<'r> {
        let rows = &rows[..rows.len().min(MAX_ROWS)];
        let mut parties = distinct(rows.iter().flat_map(|row| [&*row.from, &*row.to]));
        parties.retain(|party| !party.is_empty());
        parties.sort_by_key(|party| *party != CLIENTS);
        parties.truncate(MAX_PARTIES);
        let column = |name: &str| parties.iter().position(|party| *party == name);
        let line = |row: &'r CallRow| {
            let end = match row.kind {
                _ if row.is_lost => End::Lost,
                RowKind::Event => End::Held,
                _ => End::Arrives,
            };
            let shape = match (column(&row.from), column(&row.to)) {
                (Some(from), Some(to)) if from != to => Shape::Arrow { from, to, end },
                (Some(at), _) => Shape::Mark(at),
                (None, _) => Shape::Nothing,
            };
            let guess = if row.is_guess { "?" } else { "" };
            let op = row.op.map(|op| format!("{op}{guess}")).unwrap_or_default();
            Line { row, shape, time: format!("{} ms", (row.time - rows[0].time).as_millis()), op }
        };
        let lines = rows.iter().map(line).collect();
        Sheet { parties, lines, ops: distinct(rows.iter().filter_map(|row| row.op)) }
    }

    pub(super) fn has_guess(&self) -> bool {
        self.lines.iter().any(|line| line.op.ends_with('?'))
    }
}

fn distinct<T: PartialEq>(items: impl Iterator<Item = T>) -> Vec<T> {
    let mut distinct = Vec::new();
    for item in items {
        if !distinct.contains(&item) {
            distinct.push(item);
        }
    }
    distinct
}

pub(super) fn width(text: &str) -> usize {
    text.chars().count()
}

/// Inert text of at most `max` characters. A status at its end is kept.
pub(super) fn fit(text: &str, max: usize) -> String {
    let text = inert::line(text);
    if width(&text) <= max {
        return text;
    }
    let status = text.rfind(STATUS).filter(|at| width(&text[*at..]) <= max / 2);
    let (name, status) = text.split_at(status.unwrap_or(text.len()));
    inert::brief(name, max.saturating_sub(width(status) + 1)) + status
}

/// The name of a party in at most `max` characters. The number of its node is kept.
pub(super) fn fit_party(name: &str, max: usize) -> String {
    match name.rsplit_once('/').filter(|(_, node)| width(node) <= 4) {
        Some((role, node)) => format!("{}/{}", fit(role, max - width(node) - 1), fit(node, 4)),
        None => fit(name, max),
    }
}
