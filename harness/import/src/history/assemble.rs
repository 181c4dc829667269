//! [`Assembler`]: from events to operations, with repairs where they are allowed.

use danso_vocab::reading::{Begin, Datum, End, ShortEvent, Tokens};
use danso_vocab::{HistoryBuilder, IllFormed, Marks, NodeId, Process, Time};
use rustc_hash::FxHashMap;

use super::refusal::RowError;
use super::repair::{Remark, Remarks};
use super::row::Field;

/// Pairs completions with invocations.
pub(super) struct Assembler {
    pub(super) builder: HistoryBuilder,
    pub(super) remarks: Remarks,
    /// Repair what can be repaired safely.
    lenient: bool,
    /// Whether a completion repeats the argument of its operation, as in Jepsen's files.
    repeats: bool,
    /// Processes that replace those in the file.
    aliases: FxHashMap<u32, Process>,
    /// Whether a process has invoked an operation while it had one open.
    overlapping: bool,
    /// Whether invocations may be left out without `lenient`, since their position means nothing.
    pub(super) invocations_are_optional: bool,
    /// The process of the open operation that has none in the file.
    unnamed: Option<Process>,
    /// Whether the events can be sorted into another order than that of their lines.
    pub(super) sortable: bool,
    /// Whether the file does not number all events, or numbers them in an unusable way.
    pub(super) unnumbered: bool,
    /// The first event that cannot follow the ones before it, and its position in the current
    /// block. From then on events are only collected.
    pub(super) refused: Option<(usize, RowError)>,
    /// The position of the current event.
    pub(super) at: usize,
    /// The flags that the current event adds to its operation.
    pub(super) marks: Marks,
}

impl Assembler {
    pub(super) fn new(lenient: bool, repeats: bool) -> Assembler {
        Assembler {
            builder: HistoryBuilder::new(),
            remarks: Remarks::default(),
            lenient,
            repeats,
            aliases: FxHashMap::default(),
            overlapping: false,
            invocations_are_optional: false,
            unnamed: None,
            sortable: false,
            unnumbered: false,
            refused: None,
            at: 0,
            marks: Marks::NONE,
        }
    }

    pub(super) fn remark(&mut self, remark: Remark) {
        self.remarks.add(remark, self.at);
    }

    /// Gives the next event its number in the file, or another one if that does not increase and
    /// lines decide.
    #[inline]
    pub(super) fn index(&mut self, index: u32, lines_decide: bool) -> Result<(), RowError> {
        let Err(error) = self.builder.index(index) else { return Ok(()) };
        if let IllFormed::Index { last, .. } = error
            && index < last
            && self.sortable
        {
            self.scatter(RowError::at(Field::Index, error.to_string()));
            return self
                .builder
                .index(index)
                .map_err(|e| RowError::at(Field::Index, e.to_string()));
        }
        if (self.lenient || lines_decide) && matches!(error, IllFormed::Index { .. }) {
            self.unnumbered = true;
            self.remark(Remark::Renumbered);
            return Ok(());
        }
        Err(RowError::at(
            Field::Index,
            match error {
                IllFormed::Index { last, .. } if index == last => format!(
                    "index {index} is here twice: number events 0, 1, 2, … in the order in which they happened, or leave the numbers out"
                ),
                _ => error.to_string(),
            },
        ))
    }

    /// Adds an event that needs no repair. Returns false for any other, which changes nothing.
    #[inline]
    pub(super) fn take_short(&mut self, time: Time, event: &ShortEvent) -> bool {
        self.aliases.is_empty() && self.builder.add_short(time, event)
    }

    fn scatter(&mut self, refusal: RowError) {
        self.refused = Some((self.at, refusal));
        self.builder.scatter();
    }

    /// Whether an event that does not fit may fit in another order. If so, events are only
    /// collected from now on.
    fn scatters(&mut self, error: &IllFormed) -> bool {
        let scatters = self.sortable && !matches!(error, IllFormed::TooMany(_));
        if scatters {
            self.scatter(ill_formed(error));
        }
        scatters
    }

    fn alias(&self, process: u32) -> Process {
        if self.aliases.is_empty() {
            return Process(process);
        }
        self.aliases.get(&process).copied().unwrap_or(Process(process))
    }

    /// Adds an invocation; `named` is its process in the file.
    #[inline(always)]
    pub(super) fn begin(
        &mut self,
        time: Time,
        named: Option<u32>,
        mut call: Begin<'_, Datum<'_, '_>>,
    ) -> Result<(), RowError> {
        call.process = match named {
            Some(process) => self.alias(process),
            None => self.unnamed.unwrap_or_else(|| self.builder.spare()),
        };
        if named.is_some() && self.builder.is_free(call.process) {
            let added = self.builder.begin(time, call).map(drop);
            return self.added(added);
        }
        let mut result = self.builder.begin(time, call.clone());
        let remark = match &result {
            Ok(_) => None,
            Err(error) if self.scatters(&error.clone()) => {
                result = self.builder.begin(time, call.clone());
                None
            }
            Err(IllFormed::StillOpen { .. }) => Some(Remark::Second),
            Err(IllFormed::Retired { .. }) => Some(Remark::Reused),
            Err(_) => None,
        };
        if let Some(remark) = remark
            && self.lenient
        {
            self.remark(remark);
            self.overlapping |= remark == Remark::Second;
            call.process = self.builder.spare();
            if let Some(named) = named {
                self.aliases.insert(named, call.process);
            }
            result = self.builder.begin(time, call.clone());
        }
        match result {
            Err(_) if named.is_none() => Err(ambiguous_completion()),
            Err(error) => Err(ill_formed(&error)),
            Ok(_) => {
                if named.is_none() {
                    self.unnamed = Some(call.process);
                }
                self.added(Ok(()))
            }
        }
    }

    /// Adds a completion. If its invocation is unknown, `whole` has its key and its value.
    pub(super) fn end<'t, 'a: 't>(
        &mut self,
        time: Time,
        named: Option<u32>,
        f: &str,
        key: Option<Datum<'_, '_>>,
        end: End<'_, Datum<'_, '_>>,
        whole: impl FnOnce() -> Result<(Option<Datum<'t, 'a>>, Datum<'t, 'a>), RowError>,
    ) -> Result<(), RowError> {
        let process = match named {
            Some(process) => Some(self.alias(process)),
            None => self.unnamed.take(),
        };
        // Elle's examples have transactions with only a completion and without a process.
        if let Some(process) = process {
            let result = self.builder.end(time, process, Some(f), key.as_ref(), end.clone());
            match result {
                Ok(()) => return self.ended(Ok(()), &end, whole),
                Err(error) if self.scatters(&error) => {
                    let again = self.builder.end(time, process, Some(f), key.as_ref(), end.clone());
                    return self.ended(again, &end, whole);
                }
                Err(IllFormed::NotOpen { .. }) if self.lenient || self.invocations_are_optional => {
                }
                Err(IllFormed::Retired { .. }) if self.lenient => {
                    self.remark(Remark::Late);
                    return Ok(());
                }
                Err(_) if named.is_none() => return Err(ambiguous_completion()),
                Err(error) => return Err(ill_formed(&error)),
            }
        }
        let (key, value) = whole()?;
        let arg = if matches!(f, "read" | "get" | "r" | "peek" | "dequeue" | "drain") {
            Datum::Lent(Tokens::NIL)
        } else if value.is_nil() && !self.repeats {
            return Err(RowError::at(
                Field::Process,
                format!(
                    "`{f}` ends without having been invoked, and its end does not say what it did: add the invocation"
                ),
            ));
        } else {
            value
        };
        if !self.invocations_are_optional {
            self.remark(Remark::Alone);
        }
        let own = process.filter(|_| !self.overlapping);
        let process = own.unwrap_or_else(|| self.builder.spare());
        if let (Some(named), End::Info(_)) = (named.filter(|_| own.is_some()), &end) {
            // It may still be running, so what follows does not come after it.
            self.aliases.insert(named, self.builder.spare());
        }
        let call = Begin { process, node: None, f, key, arg };
        let result = self.builder.end_alone(time, call, end);
        self.added(result)
    }

    /// Concludes a completion. One that is only collected may turn out to have no invocation, so it
    /// keeps its value even if it has no result.
    #[inline(always)]
    fn ended<'t, 'a: 't>(
        &mut self,
        result: Result<(), IllFormed>,
        end: &End<'_, Datum<'_, '_>>,
        whole: impl FnOnce() -> Result<(Option<Datum<'t, 'a>>, Datum<'t, 'a>), RowError>,
    ) -> Result<(), RowError> {
        self.added(result)?;
        if self.builder.is_scattered()
            && !matches!(end, End::Ok(_))
            && let Ok((key, value)) = whole()
        {
            self.builder.describe_collected(key, value);
        }
        Ok(())
    }

    /// Concludes the current event, which the builder has answered with `result`.
    #[inline(always)]
    fn added(&mut self, result: Result<(), IllFormed>) -> Result<(), RowError> {
        result.map_err(|error| ill_formed(&error))?;
        self.builder.mark(self.marks);
        Ok(())
    }

    /// Records the node that answers the open operation of a process.
    pub(super) fn answered_by(&mut self, named: u32, node: NodeId) {
        self.builder.answered_by(self.alias(named), node);
    }

    /// Records what the open operation of a process stores, if only its completion contains it.
    pub(super) fn learn(&mut self, named: Option<u32>, value: &Datum<'_, '_>) {
        if let Some(process) = named.map(|process| self.alias(process)).or(self.unnamed) {
            self.builder.learn(process, value);
        }
    }
}

fn ill_formed(error: &IllFormed) -> RowError {
    RowError::at(Field::Process, error.to_string())
}

/// Two operations are open, and the completion does not identify one of them.
fn ambiguous_completion() -> RowError {
    RowError::at(
        Field::Process,
        "events name no process, and two operations are open at once: number the clients, as in \"process\": 0 (:process 0), on the invocation and the completion of each operation",
    )
}
