//! From rows to a history: events in order of time, and a process for every client.

use danso_vocab::reading::{Begin, End};
use danso_vocab::{History, HistoryBuilder, IllFormed, Process, Status, Stop, Time};
use rustc_hash::{FxHashMap, FxHashSet};

use super::cell::brief;
use super::row::{LateError, NONE, OPEN, Row};
use super::store::{RecordStore, lent};

const SECOND: u64 = 1_000_000_000;

/// An event: its time, and its place among those of the same time.
///
/// Equal times are concurrent; [`HistoryBuilder`] ensures that. But the operations of one client
/// may touch, so completions come first, then operations that take no time, then invocations.
type Event = (u64, u64);

fn event(time: u64, phase: u64, row: usize, end: bool) -> Event {
    (time, phase << 40 | (row as u64) << 1 | u64::from(end))
}

fn parts((time, code): Event) -> (u64, usize, bool) {
    (time, ((code & ((1 << 40) - 1)) >> 1) as usize, code & 1 == 1)
}

/// Makes a history of all rows.
pub(super) fn arrange(
    store: &mut RecordStore,
    notices: &mut Vec<String>,
    stop: &Stop,
) -> Result<History, LateError> {
    let mut notes = std::mem::take(&mut store.notes);
    notes.sort_by_key(|(time, _)| *time);
    let mut notes = notes.into_iter().peekable();
    let store = &*store;
    let rows = &store.rows;
    let fault = |row: usize, message: String| LateError {
        source: store.source_of(row),
        line: rows.get(row).map_or(1, |row| row.line),
        message,
    };
    if rows.len() >= 1 << 31 {
        return Err(fault(0, IllFormed::TooMany("operations").to_string()));
    }
    let times = rows.iter().flat_map(|row| [row.start, row.end]).filter(|time| *time != OPEN);
    let (first, last) =
        times.fold((u64::MAX, 0), |(min, max), time| (min.min(time), max.max(time)));
    // If all times are equal, everything is concurrent.
    let frozen = first == last && rows.len() > 1;
    let proceed = |row: usize| match stop.is_tripped() {
        true => Err(fault(row, "reading was stopped here".to_owned())),
        false => Ok(()),
    };
    proceed(0)?;
    let events = events(rows, frozen);
    proceed(0)?;
    let clients = Clients::new(store, &events, frozen).map_err(|at| {
        fault(at, "a lock belongs to its client, but this client has overlapping operations, or an earlier one whose outcome is unknown: give every thread, and every client after an unknown outcome, an id of its own".to_owned())
    })?;
    if frozen {
        notices.push("all times are equal, so all operations are concurrent".to_owned());
    } else {
        rounded(rows, notices);
        clients.notes(store, notices);
    }
    // Dates and monotonic clocks do not count from the start of the test.
    let zero = if first >= SECOND && !rows.is_empty() { first } else { 0 };
    let time = |ns: u64| Time(ns.saturating_sub(zero));
    let mut builder = HistoryBuilder::new();
    let mut assigner = ProcessAssigner { clients, own: FxHashMap::default() };
    for event in events {
        let (ns, at, end) = parts(event);
        proceed(at)?;
        while let Some((ns, note)) = notes.next_if(|(time, _)| *time <= ns) {
            builder.note(time(ns), note).map_err(|error| fault(at, error.to_string()))?;
        }
        let row = &rows[at];
        let result = match end {
            true => finish(&mut builder, time(ns), assigner.leave(at, row), store, row),
            false => begin(&mut builder, time(ns), assigner.enter(at, row), store, row),
        };
        result.map_err(|error| fault(at, error.to_string()))?;
    }
    for (ns, note) in notes {
        builder.note(time(ns), note).map_err(|error| fault(0, error.to_string()))?;
    }
    Ok(builder.finish())
}

/// All events in order.
fn events(rows: &[Row], frozen: bool) -> Vec<Event> {
    let mut events: Vec<Event> = Vec::with_capacity(2 * rows.len());
    for (at, row) in rows.iter().enumerate() {
        let instant = row.start == row.end && !frozen;
        events.push(event(row.start, if instant { 1 } else { 2 }, at, false));
        if row.end != OPEN {
            let phase = match (instant, frozen) {
                (true, _) => 1,
                (_, true) => 3,
                _ => 0,
            };
            events.push(event(row.end, phase, at, true));
        }
    }
    events.sort_unstable();
    events
}

fn begin(
    builder: &mut HistoryBuilder,
    time: Time,
    process: Process,
    store: &RecordStore,
    row: &Row,
) -> Result<(), IllFormed> {
    let key = (row.key != NONE).then(|| store.token(row.key));
    let arg = store.token(row.arg);
    let (key, arg) = (key.as_ref().map(lent), lent(&arg));
    let call = Begin { process, node: row.node(), f: store.fs.get(row.f), key, arg };
    builder.begin(time, call)?;
    builder.mark(row.marks);
    Ok(())
}

fn finish(
    builder: &mut HistoryBuilder,
    time: Time,
    process: Process,
    store: &RecordStore,
    row: &Row,
) -> Result<(), IllFormed> {
    let reason = match row.ret {
        NONE => "",
        _ if row.status == Status::Ok => "",
        reason => store.reasons.get(reason),
    };
    let end = match row.status {
        Status::Ok => {
            return builder.end(time, process, None, None, End::Ok(lent(&store.token(row.ret))));
        }
        Status::Fail => End::Fail(reason),
        Status::Info => End::Info(reason),
    };
    builder.end(time, process, None, None, end)
}

/// Adds a notice about times that are too coarse to order operations well.
fn rounded(rows: &[Row], notices: &mut Vec<String>) {
    let instants = rows.iter().filter(|row| row.start == row.end).count();
    if instants >= 10 && 2 * instants > rows.len() {
        notices.push(format!(
            "{instants} of {} operations start and end at the same time: the times may have been rounded, and since equal times are concurrent, violations may stay hidden",
            rows.len()
        ));
    }
}

/// Which clients ran one operation at a time, and their processes.
struct Clients {
    /// By client: whether all its operations are processes of their own.
    split: Vec<bool>,
    /// By client: its current process.
    process: Vec<u32>,
    /// The first process that is free.
    next: u32,
}

/// The state of a client while events are processed.
#[derive(Clone, Copy, Default)]
struct ClientState {
    open: bool,
    /// The outcome of an operation is unknown, so the client continues as another process.
    unknown: bool,
    /// It has acquired a lock as its current process.
    acquired: bool,
    /// Its first operation on a lock.
    lock: Option<usize>,
}

impl Clients {
    /// # Errors
    /// With an operation on a lock whose process would differ from that of its counterpart.
    fn new(store: &RecordStore, events: &[Event], frozen: bool) -> Result<Clients, usize> {
        let names: Vec<&str> = store.clients().map(|(_, name)| name).collect();
        let mut split = vec![frozen; names.len()];
        let mut doing = vec![ClientState::default(); names.len()];
        let has = |words: [&str; 2]| -> Vec<bool> {
            store.fs.iter().map(|f| words.iter().any(|word| f.contains(word))).collect()
        };
        let (locks, unlocks) = (has(["acquire", "lock"]), has(["release", "unlock"]));
        for event in events {
            let (_, at, end) = parts(*event);
            let row = &store.rows[at];
            let (client, f) = (row.client as usize, row.f as usize);
            let Some(doing) = doing.get_mut(client) else { continue };
            if !end {
                split[client] |= doing.open;
                if unlocks[f] && doing.unknown && !doing.acquired {
                    return Err(at);
                }
                doing.acquired |= locks[f] && !unlocks[f];
                if locks[f] || unlocks[f] {
                    doing.lock = doing.lock.or(Some(at));
                }
            }
            doing.open = !end && row.end != OPEN;
            if row.status == Status::Info && (end || row.end == OPEN) {
                (doing.unknown, doing.acquired) = (true, false);
            }
        }
        if let Some(at) =
            doing.iter().zip(&split).find_map(|(doing, split)| doing.lock.filter(|_| *split))
        {
            return Err(at);
        }
        // Numbers stay the same as in the file, as far as they are unique.
        let mut taken = FxHashSet::default();
        let mut process = vec![NONE; names.len()];
        for (client, name) in names.iter().enumerate() {
            let number = name.parse::<u32>().ok().filter(|number| *number < 1 << 20);
            if let Some(number) = number.filter(|number| !split[client] && taken.insert(*number)) {
                process[client] = number;
            }
        }
        let mut next = taken.iter().max().map_or(0, |max| max + 1);
        for (client, process) in process.iter_mut().enumerate() {
            if *process == NONE && !split[client] {
                *process = next;
                next += 1;
            }
        }
        Ok(Clients { split, process, next })
    }

    /// Notices for users about processes.
    fn notes(&self, store: &RecordStore, notices: &mut Vec<String>) {
        const MAX_SHOWN: usize = 5;
        let names = || store.clients().zip(&self.process).zip(&self.split);
        let split: Vec<&str> =
            names().filter(|(_, split)| **split).map(|(((_, name), _), _)| name).collect();
        if let Some(first) = split.first() {
            notices.push(format!(
                "operations of {} overlap in time ({} such process ids): each of their operations has a process of its own, and no order within a session is assumed",
                brief(first),
                split.len()
            ));
        }
        let renamed = names().filter(|(((_, name), process), split)| {
            !**split && name.parse::<u32>() != Ok(**process)
        });
        let renamed: Vec<String> = renamed
            .map(|(((_, name), process), _)| format!("p{process} is {}", brief(name)))
            .collect();
        if !renamed.is_empty() {
            let more = match renamed.len().saturating_sub(MAX_SHOWN) {
                0 => String::new(),
                more => format!(" and {more} more"),
            };
            let shown = renamed[..renamed.len().min(MAX_SHOWN)].join(", ");
            notices.push(format!("processes are numbered: {shown}{more}"));
        }
    }
}

/// The process of every client, and of every open operation without a client.
struct ProcessAssigner {
    clients: Clients,
    /// Of operations that have a process of their own.
    own: FxHashMap<usize, u32>,
}

impl ProcessAssigner {
    fn fresh(&mut self) -> u32 {
        let process = self.clients.next;
        self.clients.next += 1;
        process
    }

    /// The process that invokes an operation.
    fn enter(&mut self, at: usize, row: &Row) -> Process {
        let client = row.client as usize;
        match self.clients.split.get(client) {
            Some(false) => {
                let process = self.clients.process[client];
                if row.end == OPEN {
                    // The client continues under another id.
                    self.clients.process[client] = self.fresh();
                }
                Process(process)
            }
            _ => {
                let process = self.fresh();
                if row.end != OPEN {
                    self.own.insert(at, process);
                }
                Process(process)
            }
        }
    }

    /// The process that completes one.
    fn leave(&mut self, at: usize, row: &Row) -> Process {
        if let Some(process) = self.own.remove(&at) {
            return Process(process);
        }
        let client = row.client as usize;
        let process = self.clients.process[client];
        if row.status == Status::Info {
            self.clients.process[client] = self.fresh();
        }
        Process(process)
    }
}
