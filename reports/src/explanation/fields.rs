//! The table of the fields in which a trial differs from its serial orders.

use danso_vocab::evidence::FieldRow;
use maud::{Html, html};

use crate::layout::scroller;

/// The widths that a field and a value get on a terminal, however long the others are.
const MIN_WIDTHS: [usize; 2] = [24, 8];

/// A line of titles and one for each row, of at most so many columns.
pub(super) fn lines(rows: &[FieldRow], columns: usize) -> Vec<String> {
    let titles = rows.iter().take(1).map(|row| ("", row, 0));
    let count = 1 + rows.first().map_or(0, |row| row.columns().len());
    let texts = |(field, row, part): (&str, &FieldRow, usize)| {
        let texts = [field].into_iter().chain(row.columns().into_iter().map(|column| column[part]));
        texts.chain([""]).take(count).map(|it| it.chars().collect()).collect()
    };
    let cells: Vec<Vec<Vec<char>>> =
        titles.chain(rows.iter().map(|row| (&*row.field, row, 1))).map(texts).collect();
    let mut widths: Vec<_> =
        (0..count).map(|at| cells.iter().map(|row| row[at].len()).max().unwrap_or(0)).collect();
    while widths.iter().map(|it| it + 2).sum::<usize>() > columns {
        let widest = (0..count).max_by_key(|at| widths[*at].saturating_sub(MIN_WIDTHS[1.min(*at)]));
        widths[widest.unwrap_or(0)] -= 1;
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
pub(crate) fn table(rows: &[FieldRow], name: &str) -> Html {
    let table = html! {
        table {
            thead { tr { th { "field" } @for [title, _] in rows.iter().take(1).flat_map(FieldRow::columns) { th { (title) } } } }
            tbody { @for row in rows { tr {
                th .value scope="row" { (row.field) }
                @for [_, value] in row.columns() { td .value { @if value == row.values[2] { (value) } @else { b { (value) } } } }
            } } }
        }
    };
    html! { @if !rows.is_empty() { (scroller(name, &table)) } }
}
