//! The table of the fields in which a trial differs from its serial orders.

use danso_vocab::stored::FieldRow;
use maud::{Markup, html};

use crate::layout::scroller;

/// The widths that a field and a value get on a terminal, however long the others are.
const MIN_WIDTHS: [usize; 4] = [24, 8, 8, 8];

/// A line of titles and one for each row, of at most so many columns.
pub(super) fn lines(rows: &[FieldRow], columns: usize) -> Vec<String> {
    let titles = FieldRow { field: String::new(), values: FieldRow::TITLES.map(str::to_owned) };
    let cells: Vec<Vec<Vec<char>>> = [&titles]
        .into_iter()
        .chain(rows)
        .map(|row| {
            [&row.field].into_iter().chain(&row.values).map(|it| it.chars().collect()).collect()
        })
        .collect();
    let mut widths =
        [0, 1, 2, 3].map(|at| cells.iter().map(|row| row[at].len()).max().unwrap_or(0));
    while widths.iter().map(|it| it + 2).sum::<usize>() > columns {
        widths[(0..4).max_by_key(|at| widths[*at].saturating_sub(MIN_WIDTHS[*at])).unwrap_or(0)] -=
            1;
    }
    let cell = |(at, text): (usize, &Vec<char>)| {
        let width = widths[at];
        // The end of a path says more than its middle.
        let head = if at == 0 { width / 4 } else { width - 1 };
        let cut = (text.len() > width)
            .then(|| [&text[..head], &['…'], &text[text.len() + head + 1 - width..]].concat());
        format!("  {:width$}", String::from_iter(cut.as_ref().unwrap_or(text)))
    };
    cells
        .iter()
        .map(|row| row.iter().enumerate().map(cell).collect::<String>().trim_end().to_owned())
        .collect()
}

/// The table on a page, with this name. The values that differ from the observed one are bold.
pub(crate) fn table(rows: &[FieldRow], name: &str) -> Markup {
    let table = html! {
        table {
            thead { tr { th { "field" } @for title in FieldRow::TITLES { th { (title) } } } }
            tbody { @for FieldRow { field, values } in rows { tr {
                th .value scope="row" { (field) }
                @for value in values { td .value { @if *value == values[2] { (value) } @else { b { (value) } } } }
            } } }
        }
    };
    html! { @if !rows.is_empty() { (scroller(name, &table)) } }
}
