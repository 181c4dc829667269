//! The rows of a saga's anomaly on the clock of the run, with the faults between them. They are
//! shown for an anomaly without an explanation, in the order that an explanation would have.

mod table;

use danso_record::{Anomaly, Record, Window, inert, suspects};
use danso_vocab::Time;
use danso_vocab::evidence::{RowResult, SagaRow};
use maud::{Html, html};

/// The maximum numbers of faults and of rows.
const MAX_FAULTS: usize = 6;
const MAX_ROWS: usize = 120;

enum Event {
    Row(SagaRow),
    /// The fault with this position in [`SagaView::faults`] begins, or heals.
    Begins(usize),
    Heals(usize),
}

struct Entry {
    /// On the clock of the run.
    time: Option<Time>,
    event: Event,
}

impl Entry {
    fn row(&self) -> Option<&SagaRow> {
        match &self.event {
            Event::Row(row) => Some(row),
            Event::Begins(_) | Event::Heals(_) => None,
        }
    }

    fn is_marked(&self) -> bool {
        self.row().is_some_and(|row| !row.problem.is_empty())
    }

    /// Its time in the run, or else its own timestamp.
    fn when(&self) -> String {
        let own = || self.row().map(|row| inert::clip(&row.time, 40)).unwrap_or_default();
        self.time.map_or_else(own, |time| time.to_string())
    }
}

/// The rows in the checker's order; requests, responses and faults are inserted by their times.
pub(crate) struct SagaView {
    entries: Vec<Entry>,
    /// The nearest to the anomaly first.
    faults: Vec<Window>,
    /// Whether the services' rows have times in the run. Otherwise the faults follow all rows.
    is_timed: bool,
}

impl SagaView {
    /// `None` if the anomaly has no rows.
    pub(crate) fn new(record: &Record<'_>, anomaly: &Anomaly) -> Option<SagaView> {
        let entry = |row| Entry { time: record.time_of(&row), event: Event::Row(row) };
        let entries: Vec<Entry> =
            anomaly.saga_rows().into_iter().take(MAX_ROWS).map(entry).collect();
        if entries.is_empty() {
            return None;
        }
        let is_client = |entry: &Entry| entry.row().is_some_and(|row| row.op.is_some());
        let is_timed = entries.iter().any(|entry| entry.time.is_some() && !is_client(entry));
        let mut view = SagaView { entries, faults: Vec::new(), is_timed };
        view.faults = view.near(record);
        let mut inserted: Vec<Entry> =
            view.entries.extract_if(.., |it| is_timed && is_client(it)).collect();
        for (at, fault) in view.faults.iter().enumerate() {
            inserted.push(Entry { time: Some(fault.start), event: Event::Begins(at) });
            inserted.extend(
                fault.healed.then_some(Entry { time: Some(fault.stop), event: Event::Heals(at) }),
            );
        }
        inserted.sort_by_key(|entry| entry.time);
        let mut inserted = inserted.into_iter().peekable();
        let mut rows = std::mem::take(&mut view.entries).into_iter();
        while let Some(row) = rows.next() {
            // A row without a time follows all that may have caused it.
            let latest = row.time.or_else(|| rows.as_slice().iter().find_map(|next| next.time));
            let is_earlier = |it: &Entry| is_timed && (latest.is_none() || it.time <= latest);
            while let Some(earlier) = inserted.next_if(is_earlier) {
                view.entries.push(earlier);
            }
            view.entries.push(row);
        }
        view.entries.extend(inserted);
        Some(view)
    }

    /// The rows with a time in the run, except outcomes: a client may ask for those much later.
    fn timed(&self) -> impl Iterator<Item = (Time, &SagaRow)> {
        let rows = self.entries.iter().filter_map(|entry| entry.time.zip(entry.row()));
        rows.filter(|(_, row)| row.result != RowResult::Reported)
    }

    /// The first and the last row of the anomaly itself; the last row if those have no times.
    fn focus(&self) -> Option<[(Time, &SagaRow); 2]> {
        let marked = || self.timed().filter(|(_, row)| !row.problem.is_empty());
        let last = marked().last().or(self.timed().last())?;
        Some([marked().next().unwrap_or(last), last])
    }

    fn near(&self, record: &Record<'_>) -> Vec<Window> {
        let answer = |row: &SagaRow| record.history.op(row.op?)?.res_time();
        let times = || self.timed().flat_map(|(time, row)| [Some(time), answer(row)]).flatten();
        let (Some(from), Some(to), Some([first, last])) =
            (times().min(), times().max(), self.focus())
        else {
            return Vec::new();
        };
        let is_complete =
            self.entries.iter().filter(|it| it.is_marked()).all(|it| it.time.is_some());
        let mut faults = suspects::near_saga(record, (from, to), (first.0, last.0), is_complete);
        faults.truncate(MAX_FAULTS);
        faults
    }

    /// The table of the anomaly with this number.
    pub(crate) fn render(&self, record: &Record<'_>, number: usize) -> Html {
        html! {
            h4 { "Rows of the saga" }
            (table::render(record, self, number))
        }
    }
}

/// The class with the colour of a result: that of the outcome with the same meaning.
fn class(result: RowResult) -> Option<&'static str> {
    match result {
        RowResult::Done => Some("ok"),
        RowResult::Failed => Some("info"),
        RowResult::Refused | RowResult::NoEffect => Some("fail"),
        _ => None,
    }
}
