//! The lattice of isolation or consistency levels: stronger levels are further up, each connected
//! with the levels that it implies. Colour, sign and border show which of them a history allows.

use danso_record::inert;
use danso_vocab::{IsolationLevels, LevelStatus};
use maud::{Html, html};

use super::bend::px;
use crate::layout::scroller;

/// The maximum number of levels that are drawn.
const MAX_LEVELS: usize = 40;
/// The maximum length of a name.
const MAX_NAME_CHARS: usize = 36;
/// The width of a letter, the height of a box, and the distances between boxes.
const CHAR_WIDTH: f64 = 6.7;
const HEIGHT: f64 = 24.0;
const GAP: f64 = 24.0;
const GUTTER: f64 = 16.0;
const MARGIN: f64 = 6.0;

/// A level in the drawing: its row from the bottom, and its column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Cell {
    row: usize,
    column: usize,
}

/// The drawing; `None` if there are no levels.
pub(crate) fn render(levels: &IsolationLevels) -> Option<Html> {
    let all = &levels.levels[..levels.levels.len().min(MAX_LEVELS)];
    let edges = edges(levels);
    let names: Vec<String> =
        all.iter().map(|level| inert::brief(&level.name, MAX_NAME_CHARS)).collect();
    let cells = place(&names, &edges);
    let rows = cells.iter().map(|cell| cell.row + 1).max()?;
    let columns = cells.iter().map(|cell| cell.column + 1).max()?;
    let mut lefts = vec![MARGIN];
    for column in 0..columns {
        let own = names.iter().zip(&cells).filter(|(_, cell)| cell.column == column);
        let longest = own.map(|(name, _)| name.chars().count()).max().unwrap_or(0);
        lefts.push(lefts[column] + CHAR_WIDTH * longest as f64 + 34.0 + GUTTER);
    }
    let width = |column: usize| lefts[column + 1] - lefts[column] - GUTTER;
    let middle = |cell: Cell| lefts[cell.column] + width(cell.column) / 2.0;
    let top = |cell: Cell| MARGIN + (rows - 1 - cell.row) as f64 * (HEIGHT + GAP);
    let line = |(weak, strong): &(usize, usize)| {
        let (from, to) = (cells[*weak], cells[*strong]);
        let run = match run(from, to, &cells) {
            Some(column) => middle(Cell { row: 0, column }),
            None => lefts[from.column.min(to.column) + 1] - GUTTER / 2.0,
        };
        let (start, end) = (top(from), top(to) + HEIGHT);
        // Out of one box, up between the others, into the other box.
        let steps = match to.row - from.row {
            1 => vec![(middle(from), start), (middle(to), end)],
            _ => {
                vec![(middle(from), start), (run, start - GAP), (run, end + GAP), (middle(to), end)]
            }
        };
        let mut path = format!("M{} {}", px(steps[0].0), px(steps[0].1));
        for pair in steps.windows(2) {
            let ((x, y), (next_x, next_y)) = (pair[0], pair[1]);
            let bend = (y - next_y) * 0.6;
            let points = [(x, y - bend), (next_x, next_y + bend), (next_x, next_y)];
            let points = points.map(|(x, y)| format!("{} {}", px(x), px(y)));
            path += &format!("C{}", points.join(" "));
        }
        path
    };
    let (wide, high) =
        (lefts[columns] - GUTTER + MARGIN, top(Cell { row: 0, column: 0 }) + HEIGHT + MARGIN);
    let picture = html! {
        svg .graph.lattice width=(px(wide)) height=(px(high)) viewBox=(format!("0 0 {} {}", px(wide), px(high)))
            role="group" aria-label="Levels, the strongest at the top" {
            @for edge in &edges { path .implies d=(line(edge)) {} }
            @for ((level, name), cell) in all.iter().zip(&names).zip(&cells) {
                @let (class, sign, about) = words(&level.status);
                @let required = levels.required.contains(&level.name);
                g .level.(class).required[required] {
                    title {
                        (name) ": " (about)
                        @if required { "; required" }
                    }
                    rect x=(px(lefts[cell.column])) y=(px(top(*cell))) width=(px(width(cell.column))) height=(px(HEIGHT)) rx="6" {}
                    text x=(px(middle(*cell))) y=(px(top(*cell) + 16.0)) text-anchor="middle" { (sign) " " (name) }
                }
            }
        }
    };
    Some(scroller("Consistency levels, scrolls sideways", &picture))
}

/// The class, sign and description of a status.
fn words(status: &LevelStatus) -> (&'static str, &'static str, String) {
    match status {
        LevelStatus::Allowed => ("allowed", "✓", "allows this history".to_owned()),
        LevelStatus::RuledOut { anomaly } => {
            ("out", "✗", format!("ruled out by {}", inert::brief(anomaly, 60)))
        }
        LevelStatus::Undecided => ("open", "?", "not ruled out, but not proven".to_owned()),
    }
}

/// Pairs of a level and a stronger one that implies it. Levels come after those that they imply, so
/// there are no cycles; other entries of a damaged file are ignored.
fn edges(levels: &IsolationLevels) -> Vec<(usize, usize)> {
    let all = &levels.levels[..levels.levels.len().min(MAX_LEVELS)];
    let implied = |(at, level): (usize, &danso_vocab::IsolationLevel)| {
        let weaker = (0..at).filter(|weak| level.implies.contains(&all[*weak].name));
        weaker.map(move |weak| (weak, at)).collect::<Vec<_>>()
    };
    all.iter().enumerate().flat_map(implied).collect()
}

/// The column in which a line between two levels meets no other one; `None` if there is none, so that
/// it has to run between columns.
fn run(from: Cell, to: Cell, cells: &[Cell]) -> Option<usize> {
    let is_free = |column: &usize| {
        let meets =
            |cell: &Cell| cell.column == *column && (from.row + 1..to.row).contains(&cell.row);
        !cells.iter().any(meets)
    };
    [from.column, to.column].into_iter().find(is_free)
}

/// Rows by the longest chain of weaker levels. Variants for sessions and for real time have columns
/// of their own, to the right of the plain levels.
fn place(names: &[String], edges: &[(usize, usize)]) -> Vec<Cell> {
    let variant = |name: &str| match name {
        _ if name.starts_with("strong-session-") => 1,
        _ if name.starts_with("strong-") || name.starts_with("strict-") => 2,
        _ => 0,
    };
    let mut rows = vec![0; names.len()];
    for (weak, strong) in edges {
        rows[*strong] = rows[*strong].max(rows[*weak] + 1);
    }
    let mut cells: Vec<Cell> = Vec::with_capacity(names.len());
    let mut first = 0;
    let mut columns = vec![0; names.len()];
    for group in 0..3 {
        let mut end = first;
        for at in (0..names.len()).filter(|at| variant(&names[*at]) == group) {
            let is_taken = |column: usize| {
                let before = (0..at).filter(|other| variant(&names[*other]) == group);
                before.into_iter().any(|other| (rows[other], columns[other]) == (rows[at], column))
            };
            columns[at] = (first..).find(|column| !is_taken(*column)).unwrap_or(first);
            end = end.max(columns[at] + 1);
        }
        first = end;
    }
    cells.extend(rows.into_iter().zip(columns).map(|(row, column)| Cell { row, column }));
    cells
}

#[cfg(test)]
mod tests {
    use danso_vocab::IsolationLevel;

    use super::*;

    fn levels(rows: &[(&'static str, &[&'static str])]) -> IsolationLevels {
        let level = |(name, implies): &(&'static str, &[&'static str])| IsolationLevel {
            name: (*name).into(),
            implies: implies.iter().map(|name| (*name).into()).collect(),
            status: LevelStatus::Undecided,
        };
        IsolationLevels { required: Vec::new(), levels: rows.iter().map(level).collect() }
    }

    #[test]
    fn stronger_levels_are_above_weaker_ones_and_no_two_share_a_place() {
        let levels = levels(&[
            ("read-committed", &[]),
            ("strong-read-committed", &["read-committed"]),
            ("repeatable-read", &["read-committed"]),
            ("snapshot-isolation", &["read-committed"]),
            ("serializable", &["repeatable-read", "snapshot-isolation"]),
            ("strict-serializable", &["serializable", "strong-read-committed"]),
        ]);
        let names: Vec<String> = levels.levels.iter().map(|l| l.name.to_string()).collect();
        let edges = edges(&levels);
        assert_eq!(edges.len(), 7);
        let cells = place(&names, &edges);
        for (weak, strong) in edges {
            assert!(cells[weak].row < cells[strong].row);
        }
        for (at, cell) in cells.iter().enumerate() {
            assert!(!cells[..at].contains(cell), "{}", names[at]);
        }
        assert_eq!(cells[1].column, cells[5].column);
        let at = |row, column| Cell { row, column };
        assert_eq!(run(at(0, 1), at(2, 0), &[at(1, 0)]), Some(1));
        assert_eq!(run(at(0, 1), at(2, 0), &[at(1, 1)]), Some(0));
        assert_eq!(run(at(0, 1), at(2, 0), &[at(1, 0), at(1, 1)]), None);
        assert!(render(&levels).is_some());
    }

    #[test]
    fn damaged_files_are_drawn_as_far_as_possible() {
        assert!(render(&levels(&[])).is_none());
        let circle = levels(&[("a", &["b"]), ("b", &["a", "b", "c"])]);
        assert_eq!(edges(&circle), [(0, 1)]);
        let many = vec![("a", &["a"] as &[&str]); 200];
        assert!(render(&levels(&many)).is_some());
    }
}
