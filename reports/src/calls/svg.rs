//! The sequence diagram as a figure.

use danso_vocab::evidence::{CallRow, RowKind};
use maud::{Html, html};

use super::sheet::{End, Line, Shape, Sheet, fit, fit_party, width};
use crate::layout::scroller;

/// Sizes, in pixels.
const HEADER: usize = 34;
const ROW: usize = 24;
const REMARK: usize = 16;
const MIN_COLUMN: usize = 84;
const GAP: usize = 12;
/// How far before the receiver a lost or held message ends.
const SHORT: usize = 26;
const MAX_TEXT_CHARS: usize = 80;
const MAX_PARTY_CHARS: usize = 20;
/// The number of colours for operations.
const HUES: usize = 4;

/// Where the parts of every row are.
struct Columns {
    time: usize,
    parties: Vec<usize>,
    text: usize,
    width: usize,
}

fn pixels(text: &str) -> usize {
    width(text) * 15 / 2
}

fn height(line: &Line<'_>) -> usize {
    if line.row.remark.is_empty() { ROW } else { ROW + REMARK }
}

/// The diagram for a page, which needs no script; nothing without rows. `id` must be unique in
/// the page.
pub(crate) fn figure(rows: &[CallRow], id: &str) -> Html {
    let sheet = Sheet::new(rows);
    if sheet.lines.is_empty() {
        return html! {};
    }
    let names: Vec<String> =
        sheet.parties.iter().map(|it| fit_party(it, MAX_PARTY_CHARS)).collect();
    let columns = columns(&sheet, &names);
    let (width, mut bottom, mut tops) = (columns.width, HEADER, Vec::new());
    for line in &sheet.lines {
        tops.push(bottom);
        bottom += height(line);
    }
    let picture = html! {
        svg width=(width) height=(bottom) viewBox={ "0 0 " (width) " " (bottom) } role="img"
            aria-label={ "Sequence diagram of " (names.join(", ")) } aria-describedby={ (id) "-rows" } {
            desc id={ (id) "-rows" } { @for line in &sheet.lines { (sentence(line)) " " } }
            @for (name, x) in names.iter().zip(&columns.parties) {
                @let half = pixels(name) / 2 + 8;
                line .lifeline x1=(x) x2=(x) y1=(HEADER - 8) y2=(bottom) {}
                rect .party x=(x - half) y="2" width=(2 * half) height=(HEADER - 10) rx="5" {}
                text x=(x) y="18" text-anchor="middle" { (name) }
            }
            @for (line, top) in sheet.lines.iter().zip(tops) {
                @let hue = sheet.ops.iter().position(|op| Some(*op) == line.row.op);
                (row(line, top, hue, &columns))
            }
        }
    };
    html! {
        figure .calls aria-labelledby=(id) {
            (scroller("Sequence diagram, scrolls sideways", &picture))
            figcaption id=(id) {
                span {
                    "The calls behind the anomaly, with one colour for each operation. Time runs down, not to scale. "
                    "Replies are dashed. A cross marks a lost message, and a ring a held one."
                }
                @if sheet.has_guess() { " " span { "A question mark means that the operation is guessed from key and time." } }
            }
        }
    }
}

fn columns(sheet: &Sheet<'_>, names: &[String]) -> Columns {
    let widest = |size: fn(&Line<'_>) -> usize| sheet.lines.iter().map(size).max().unwrap_or(0);
    let time = GAP + widest(|line| pixels(&line.time));
    let (mut text, mut parties) = (time + GAP + widest(|line| pixels(&line.op)), Vec::new());
    for name in names {
        let column = MIN_COLUMN.max(pixels(name) + 2 * GAP);
        parties.push(text + column / 2);
        text += column;
    }
    let texts = widest(|line| {
        let size = |text| pixels(&fit(text, MAX_TEXT_CHARS));
        size(&line.row.text).max(size(&line.row.remark))
    });
    Columns { time, parties, text, width: text + texts + GAP }
}

/// A row in words, for screen readers and as its tooltip.
fn sentence(line: &Line<'_>) -> String {
    let part = |before: &str, text: &str| match text {
        "" => String::new(),
        text => format!("{before}{}", fit(text, 300)),
    };
    let CallRow { from, to, text, remark, is_lost, .. } = line.row;
    let route = [part(", ", &line.op), part(", ", from), part(" to ", to)].concat();
    let lost = if *is_lost { ", lost" } else { "" };
    format!("{}{route}{}{lost}{}.", line.time, part(": ", text), part("; ", remark))
}

fn row(line: &Line<'_>, top: usize, hue: Option<usize>, columns: &Columns) -> Html {
    let (row, y) = (line.row, top + ROW / 2);
    let hue = hue.map_or_else(|| "plain".to_owned(), |hue| format!("op{}", hue % HUES));
    html! {
        g .(hue).reply[row.kind == RowKind::Reply].suspect[row.fault.is_some()] {
            title { (sentence(line)) }
            @if row.fault.is_some() { rect .wash x="0" y=(top) width=(columns.width) height=(height(line)) {} }
            text .time x=(columns.time) y=(y + 4) text-anchor="end" { (line.time) }
            text .owner x=(columns.time + GAP) y=(y + 4) { (line.op) }
            @match line.shape {
                Shape::Arrow { from, to, end } => { (arrow(columns.parties[from], columns.parties[to], y, end)) }
                Shape::Mark(at) => { path .event d={ "M" (columns.parties[at]) " " (y - 7) "l7 7l-7 7l-7 -7z" } {} }
                Shape::Nothing => {}
            }
            text x=(columns.text) y=(y + 4) { (fit(&row.text, MAX_TEXT_CHARS)) }
            @if !row.remark.is_empty() {
                text .remark x=(columns.text) y=(y + 4 + REMARK) { (fit(&row.remark, MAX_TEXT_CHARS)) }
            }
        }
    }
}

fn arrow(from: usize, to: usize, y: usize, end: End) -> Html {
    let gap = if end == End::Arrives { 1 } else { SHORT };
    let (tip, back) = if from < to { (to - gap, -9) } else { (to + gap, 9) };
    html! {
        line .shaft x1=(from) x2=(tip) y1=(y) y2=(y) {}
        @match end {
            End::Arrives => { path .head d={ "M" (tip) " " (y) "l" (back) " -4v8z" } {} }
            End::Held => { circle .held cx=(tip) cy=(y) r="5" {} }
            End::Lost => { path .lost d={ "M" (tip - 5) " " (y - 5) "l10 10m0 -10l-10 10" } {} }
        }
    }
}
