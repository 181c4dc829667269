//! The sequence diagram as lines of text.

use super::sheet::{End, GUESS, Line, Shape, Sheet, fit, fit_party, width};
use danso_vocab::evidence::{CallRow, RowKind};

/// Widths in characters. A line leaves room for the indentation of a report.
const WIDTH: usize = 124;
const MIN_TEXT: usize = 60;
const MIN_COLUMN: usize = 8;
const MAX_PARTY: usize = 12;

/// The diagram for a terminal: a header of parties, then the rows. Nothing in it can affect a
/// terminal. An arrow ends in `x` if its message is lost, and in `o` if it is held.
pub fn lines(rows: &[CallRow]) -> Vec<String> {
    let sheet = Sheet::new(rows);
    if sheet.lines.is_empty() {
        return Vec::new();
    }
    let (mut header, mut columns) = (String::new(), Vec::new());
    for party in &sheet.parties {
        columns.push(width(&header));
        header += &format!("{:<MIN_COLUMN$}", fit_party(party, MAX_PARTY) + "  ");
    }
    let widest = |text: fn(&Line<'_>) -> usize| sheet.lines.iter().map(text).max().unwrap_or(0);
    let (times, ops) = (widest(|line| line.time.len()), widest(|line| line.op.len()));
    let start = |time: &str, op: &str| format!("{time:>times$}  {op:<ops$}  ");
    let mut out = vec![start("", "") + &header];
    let blank = start("", "") + &lifelines(&columns, Shape::Nothing, false) + "  ";
    let room = WIDTH.saturating_sub(width(&blank)).max(MIN_TEXT);
    for line in &sheet.lines {
        let drawn = lifelines(&columns, line.shape, line.row.kind == RowKind::Reply);
        let mut text = fit(&line.row.text, room);
        let mut remark = Some(fit(&line.row.remark, room - 5)).filter(|it| !it.is_empty());
        if let Some(remark) = remark.take_if(|remark| width(&text) + width(remark) + 5 <= room) {
            text = format!("{text}  <- {remark}");
        }
        out.push(format!("{}{drawn}  {text}", start(&line.time, &line.op)));
        out.extend(remark.map(|remark| format!("{blank}  <- {remark}")));
    }
    out.extend(sheet.has_guess().then(|| GUESS.to_owned()));
    out.iter().map(|line| line.trim_end().to_owned()).collect()
}

fn lifelines(columns: &[usize], shape: Shape, is_reply: bool) -> String {
    let mut cells = vec![' '; columns.last().map_or(0, |last| last + 1)];
    columns.iter().for_each(|at| cells[*at] = '|');
    match shape {
        Shape::Arrow { from, to, end } => {
            let (from, to) = (columns[from], columns[to]);
            let gap = if end == End::Arrives { 1 } else { 3 };
            let tip = if from < to { to - gap } else { to + gap };
            let shaft = if from < to { from + 1..tip } else { tip..from };
            cells[shaft].fill(if is_reply { '.' } else { '-' });
            cells[tip] = match end {
                End::Lost => 'x',
                End::Held => 'o',
                End::Arrives if from < to => '>',
                End::Arrives => '<',
            };
        }
        Shape::Mark(at) => cells[columns[at]] = '*',
        Shape::Nothing => {}
    }
    cells.into_iter().collect()
}
