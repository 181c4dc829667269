//! Two runs for a terminal: three columns.

use std::fmt::Write as _;

use danso_record::inert;

use super::rows::{self, ComparisonRow};
use super::{Comparison, settings};

/// The maximum number of characters of a name, and of a value.
const NAME_WIDTH: usize = 36;
const VALUE_WIDTH: usize = 44;
/// The maximum number of rows of a table; the page and the JSON have all.
const MAX_ROWS: usize = 60;

pub(super) fn text(about: &Comparison<'_>) -> String {
    let mut out = String::new();
    for (which, side) in ["one", "other"].iter().zip(&about.sides) {
        let run = side.run;
        let seed = run.seed.map_or_else(String::new, |seed| format!(", seed {seed}"));
        let name = inert::clip(&run.name, 80);
        let path = inert::clip(&run.path, 200);
        let _ = writeln!(out, "{which:<8}{name}{seed}, {}, {path}", run.lasted());
        let _ = writeln!(out, "{:8}{}: {}", "", run.state.word(), inert::clip(&run.reason, 600));
        if let Err(why) = &side.measured {
            let _ = writeln!(out, "{:8}its history is not compared: {}", "", inert::clip(why, 300));
        }
    }
    // The faults are summarized below.
    let differences = match settings::differences(about, settings::Injections::Omitted) {
        Ok(rows) => rows,
        Err(why) => {
            let _ = writeln!(out, "the plans are not compared: {}", inert::clip(why, 300));
            Vec::new()
        }
    };
    // Faults that only one run had cannot be compared.
    let [mut availability, under_faults] = rows::availability(about);
    let has_common_fault = under_faults.iter().any(in_both);
    availability.extend(under_faults);
    if has_common_fault {
        availability.retain(in_both);
    }
    let tables = [
        ("planned differently", differences),
        ("operations", rows::counts(about)),
        ("latency", rows::latencies(about)),
        ("faults", rows::faults(about)),
        ("answered while active", availability),
        ("anomalies", rows::anomalies(about)),
    ];
    let tables =
        tables.map(|(title, rows)| (title, cut(&rows), rows.len().saturating_sub(MAX_ROWS)));
    let rows = || tables.iter().flat_map(|(_, rows, _)| rows);
    let width = |text: &str| text.chars().count();
    let name = rows().map(|row| width(&row[0]) + 2).chain([21]).max().unwrap_or_default();
    let value = rows().map(|row| width(&row[1])).max().unwrap_or_default();
    for (title, rows, more) in &tables {
        if rows.is_empty() {
            continue;
        }
        let _ = writeln!(out, "\n{title:<name$}  {:<value$}  other", "one");
        for [own, one, other] in rows {
            let line = format!("  {own:<0$}  {one:<value$}  {other}", name - 2);
            let _ = writeln!(out, "{}", line.trim_end());
        }
        if *more > 0 {
            let _ = writeln!(out, "  … and {more} more");
        }
    }
    out
}

fn in_both(row: &ComparisonRow) -> bool {
    row.cells.iter().all(Option::is_some)
}

/// Rows as short texts that are safe to print.
fn cut(rows: &[ComparisonRow]) -> Vec<[String; 3]> {
    let cell = |cell: &Option<String>| {
        cell.as_ref().map_or_else(|| "–".to_owned(), |cell| inert::brief(cell, VALUE_WIDTH))
    };
    let row = |row: &ComparisonRow| {
        let [one, other] = &row.cells;
        [inert::brief(&row.name, NAME_WIDTH), cell(one), cell(other)]
    };
    rows.iter().take(MAX_ROWS).map(row).collect()
}
