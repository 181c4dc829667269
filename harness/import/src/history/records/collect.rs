//! [`Collector`]: from the fields of a record to an operation.

use std::borrow::Cow;
use std::collections::BTreeSet;

use danso_vocab::codec::ReadError;
use danso_vocab::reading::Datum;
use danso_vocab::{History, IllFormed, Marks, Status, Value};
use rustc_hash::FxHashMap;

use super::cell::{Cell, brief};
use super::column::Column;
use super::etcd::{self, Etcd};
use super::flag::{Flags, Occurrence};
use super::gather::{Gatherer, Meaning, Scope};
use super::node::{self, Nodes};
use super::order::arrange;
use super::outcome::{StatedOutcome, explained, stated};
use super::record::{Record, RecordError};
use super::row::{LateError, NONE, OPEN, RecordBody, Row};
use super::shape::Shapes;
use super::span::{NO_END, Spans};
use super::stamp::Commas;
use super::store::RecordStore;
use super::values::{Parts, found, parts};
use super::zero::Zeros;
use crate::history::ReadOptions;
use crate::history::fields::{Ambiguity, Facts, Fields, Mark, Place, Role, Summary, digest, words};

/// Collects the operations of files.
pub(super) struct Collector<'o> {
    options: &'o ReadOptions,
    pub(super) store: RecordStore,
    pub(super) fields: Fields,
    meanings: Vec<Option<Meaning>>,
    spans: Spans,
    flags: Flags,
    zeros: Zeros,
    shapes: Shapes,
    nodes: Nodes,
    /// Operation names as written in files, and their ids.
    names: FxHashMap<String, u32>,
    /// Words of a table that were read as nil.
    pub(super) missing: BTreeSet<&'static str>,
    /// Outcomes in the file whose meaning is not obvious.
    notable: BTreeSet<(Mark, String)>,
    etcd: Etcd,
    notices: Vec<String>,
    /// Whether danso itself wrote all files so far.
    pub(super) native: bool,
}

/// The operations of all files.
pub(super) struct Collected {
    pub(super) history: History,
    pub(super) notices: Vec<String>,
    /// Whether a missing key reads as Go's zero value.
    pub(super) begins_with_zero: bool,
}

impl<'o> Collector<'o> {
    /// # Errors
    /// If the options contradict each other.
    pub(super) fn new(options: &'o ReadOptions) -> Result<Self, ReadError> {
        Ok(Collector {
            options,
            store: RecordStore::new(),
            fields: Fields::new(&options.fields)?,
            meanings: Vec::new(),
            spans: Spans::default(),
            flags: Flags::default(),
            zeros: Zeros::default(),
            shapes: Shapes::default(),
            nodes: Nodes::default(),
            names: FxHashMap::default(),
            missing: BTreeSet::new(),
            notable: BTreeSet::new(),
            etcd: Etcd::default(),
            notices: Vec::new(),
            native: true,
        })
    }

    /// Starts another file: the records that follow belong to it.
    pub(super) fn open(&mut self, commas: Commas) {
        self.native = false;
        self.spans = Spans::new(self.options, commas);
        self.store.open();
    }

    /// Adds a notice. Merged files usually have the same ones.
    pub(super) fn note(&mut self, notice: String) {
        if !self.notices.contains(&notice) {
            self.notices.push(notice);
        }
    }

    /// Ends the current file.
    ///
    /// # Errors
    /// The first record that cannot be right.
    pub(super) fn close(&mut self) -> Result<(), LateError> {
        let mut notices = self.spans.settle(&mut self.store, &mut self.fields)?;
        notices.extend(self.flags.settle(&mut self.store, &self.fields)?);
        let missing: Vec<&str> = std::mem::take(&mut self.missing).into_iter().collect();
        if !missing.is_empty() {
            notices.push(format!("cells with {} are read as empty", missing.join(", ")));
        }
        let notable = Vec::from_iter(std::mem::take(&mut self.notable));
        for same in notable.chunk_by(|(a, _), (b, _)| a == b) {
            let words: Vec<&str> = same.iter().map(|(_, word)| word.as_str()).collect();
            notices.push(explained(&words.join("`, `"), same[0].0));
        }
        notices.into_iter().for_each(|notice| self.note(notice));
        Ok(())
    }

    /// The reader of fields.
    pub(super) fn gatherer(&mut self) -> Gatherer<'_> {
        Gatherer { fields: &mut self.fields, meanings: &mut self.meanings }
    }

    /// Adds a record.
    ///
    /// # Errors
    /// If it lacks a required field, or one is ambiguous.
    pub(super) fn take(&mut self, record: &mut Record<'_>, line: u32) -> Result<(), RecordError> {
        if record.has(Column::Input)
            || record.has(Column::Output)
            || record.get(Column::Arg).object().is_some()
        {
            let named = !record.get(Column::F).is_nil();
            if !named
                && let Some(input) =
                    record.get(Column::Input).object().filter(|input| etcd::is_request(input))
            {
                return self.etcd(record, input, line);
            }
            let f = named
                .then(|| self.name(record))
                .transpose()?
                .map(|f| self.store.fs.get(f).as_str());
            let keyed = f.is_some_and(|f| {
                words::reads(f) || matches!(f, "write" | "put" | "append" | "delete" | "cas")
            });
            self.gatherer().unfold(record, keyed)?;
        }
        self.kind(record)?;
        let (start, end) = self.spans.read(record, line, &mut self.store, &mut self.fields)?;
        let f = self.name(record)?;
        let name = self.store.fs.get(f);
        let mut stated = stated(record, name, &self.fields)?;
        let is_false = stated.flag == Some(false) || record.flags.iter().any(|(.., value)| !value);
        let status = match (stated.status, end) {
            (Some(Status::Ok), OPEN) if !is_false => {
                let hint = if record.has(Column::End) {
                    String::new()
                } else {
                    self.fields.suggest(Role::End)
                };
                return Err(RecordError::at(Column::End, format!("{NO_END}{hint}")));
            }
            // The flag for refusals may just not have been set.
            (Some(Status::Fail), OPEN)
                if record.get(Column::Status).is_nil() && record.mark.is_some() =>
            {
                Status::Info
            }
            (None | Some(Status::Ok), OPEN) => Status::Info,
            (status, _) => status.unwrap_or(Status::Ok),
        };
        let certain = status == Status::Ok && !is_false && !stated.missing;
        let mut parts = parts(record, name, certain, &mut self.fields)?;
        if stated.missing {
            parts.ret = Cell::Empty;
        }
        let found = found(record, name, &mut parts, &mut self.fields)?;
        self.zeros.has_found |= found;
        self.shapes.see(record, name, self.store.rows.len());
        if self.store.fs.get(f) == "cas"
            && stated.flag.is_some()
            && !record.has(Column::Result)
            && record.has(Column::Returned)
        {
            // The flag says whether it swapped, and the value of the output is that of reads.
            parts.ret =
                Some(parts.ret).filter(|ret| *ret != Cell::Json("false")).unwrap_or(Cell::Empty);
        }
        let key = self.key(record)?;
        let arg = match parts.old {
            Some(old) => {
                let value = |column, cell: Cell<'_>| {
                    cell.value(|datum| datum.value()).map_err(|m| RecordError::at(column, m))
                };
                let pair = [value(Column::Old, old)?, value(Column::Arg, parts.arg)?];
                self.store.value(Datum::Given(pair.into()))
            }
            None => self.value(Column::Arg, parts.arg)?,
        };
        let ret = match status {
            Status::Ok => self.value(Column::Result, parts.ret)?,
            _ => stated.reason.as_ref().map_or(NONE, |reason| self.store.reason(reason)),
        };
        self.zeros.present |= record.unfolded || parts.has_zero;
        if status == Status::Ok
            && !found
            && parts.ret.is_zero()
            && words::reads(self.store.fs.get(f))
        {
            self.zeros.read.get_or_insert(ret);
        }
        if let Some((word, mark)) = stated.notable.take().filter(|_| self.notable.len() < 32) {
            self.notable.insert((mark, word));
        }
        self.defer(record, &stated);
        self.push(record, line, (start, end), RecordBody { f, key, arg, ret, status }, true);
        self.survey(record, &parts, stated.status.is_some());
        Ok(())
    }

    /// Keeps what only the whole file can decide about the next row.
    fn defer(&mut self, record: &Record<'_>, stated: &StatedOutcome) {
        let row = self.store.current().len();
        if stated.status == Some(Status::Ok) {
            self.spans.succeeded(row);
        }
        let (nested, beside_errors) =
            (record.unfolded, record.has(Column::Error) || record.has_marks);
        let own = stated.flag.map(|value| {
            let given = record.is_given(Column::Succeeded).then_some(Status::Info);
            (record.entry(Column::Succeeded).id, given, value)
        });
        let marked = record.flags.iter().map(|(id, mark, value)| {
            (*id, Some(if *mark == Mark::Fail { Status::Fail } else { Status::Info }), *value)
        });
        for (id, given, value) in marked.chain(own) {
            self.flags.add(row, &Occurrence { id, given, value, nested, beside_errors });
        }
    }

    /// Passes what the last row says to the statistics on unused fields.
    fn survey(&mut self, record: &Record<'_>, parts: &Parts<'_>, stated: bool) {
        let Some(row) = self.store.rows.last() else { return };
        let hash = |cell: Cell<'_>| cell.text().map(|text| digest(&text));
        let confirms = || parts.ret.text().is_some_and(|text| words::confirms(&text));
        let store = &self.store;
        self.fields.record(|| Facts {
            f: store.fs.get(row.f),
            status: Some(row.status),
            stated,
            client: Some(row.client).filter(|client| *client != NONE),
            key: (row.key != NONE).then_some(u64::from(row.key)),
            arg: hash(parts.arg),
            ret: hash(parts.ret).filter(|_| !confirms()),
            has_result_field: (record.has(Column::Result) || record.has(Column::Returned))
                && !record.lacks_result
                && !confirms(),
            compound: parts.arg.is_compound()
                && !matches!(store.fs.get(row.f).as_str(), "cas" | "write" | "put" | "enqueue")
                || words::answers(store.fs.get(row.f)) && !parts.arg.is_blank(),
            span: Some((row.start, if row.end == OPEN { row.start } else { row.end })),
            place: Place { source: store.sources.len() - 1, line: row.line },
        });
    }

    fn value(&mut self, column: Column, cell: Cell<'_>) -> Result<u32, RecordError> {
        let id = cell
            .value(|datum| self.store.value(datum))
            .map_err(|message| RecordError::at(column, message))?;
        match id {
            NONE => Err(RecordError::whole(IllFormed::TooMany("values").to_string())),
            id => Ok(id),
        }
    }

    /// The key: a list if the user named several fields.
    fn key(&mut self, record: &mut Record<'_>) -> Result<u32, RecordError> {
        record.keys.retain(|(_, cell)| !cell.is_nil());
        record.keys.sort_by_key(|(option, _)| *option);
        // One name may be that of a field in the input and in the output.
        record.keys.dedup_by_key(|(option, _)| *option);
        match record.keys.as_slice() {
            [] if record.get(Column::Key).is_nil() => Ok(NONE),
            [] => self.value(Column::Key, record.get(Column::Key)),
            [(_, cell)] => self.value(Column::Key, *cell),
            several => {
                let each = several.iter().map(|(_, cell)| cell.value(|datum| datum.value()));
                let parts = each.collect::<Result<Vec<Value>, String>>();
                let parts = parts.map_err(|message| RecordError::at(Column::Key, message))?;
                Ok(self.store.value(Datum::Given(Value::List(parts))))
            }
        }
    }

    /// Adds an operation; `own` if it belongs to the client that the record names.
    fn push(
        &mut self,
        record: &Record<'_>,
        line: u32,
        (start, end): (u64, u64),
        body: RecordBody,
        own: bool,
    ) {
        let client = record.get(Column::Process).text().filter(|_| own);
        let client = client.map_or(NONE, |name| self.store.client(&name));
        let mut node = 0;
        if let Some(name) = record.get(Column::Node).text().filter(|name| !name.is_empty()) {
            match node::parse(&name) {
                _ if record.is_given(Column::Node) => self.nodes.add(self.store.rows.len(), &name),
                Some(id) => node = id.0,
                None => self.fields.harmless(record.entry(Column::Node).id),
            }
        }
        let (RecordBody { f, key, arg, ret, status }, marks) = (body, Marks::default());
        // The time of a failure does not matter.
        let end = if status == Status::Fail && end == OPEN { start } else { end };
        self.store.rows.push(Row {
            start,
            end,
            client,
            f,
            key,
            arg,
            ret,
            line,
            node,
            status,
            marks,
        });
    }

    /// A `type` is an outcome, or else the name of the operation.
    fn kind(&mut self, record: &mut Record<'_>) -> Result<(), RecordError> {
        let kind = record.entry(Column::Type);
        let Some(text) = kind.cell.text() else { return Ok(()) };
        match words::outcome(&text).is_some() {
            true if record.get(Column::Status).is_nil() => record.set(Column::Status, kind),
            false if record.get(Column::F).is_nil() => record.set(Column::F, kind),
            _ => self.gatherer().unused(record, Scope::Record, kind.id, kind.cell)?,
        }
        Ok(())
    }

    /// The id of the operation's name.
    fn name(&mut self, record: &Record<'_>) -> Result<u32, RecordError> {
        let Some(text) = record.get(Column::F).text().filter(|text| !text.trim().is_empty()) else {
            let hint = match self.fields.suggest(Role::F) {
                _ if record.has(Column::F) => String::new(),
                hint if hint.is_empty() && record.unfolded => "; if Go wrote this file, export the fields of the input and the output (`Op`, not `op`): json.Marshal leaves out the others".to_owned(),
                hint => hint,
            };
            let message =
                format!("this operation has no name: add it as `f`, such as read or write{hint}");
            return Err(RecordError::at(Column::F, message));
        };
        if let Some(id) = self.names.get(text.as_ref()) {
            return Ok(*id);
        }
        let plain = text.trim().trim_start_matches(':');
        let renamed = |name: &str| {
            let pair = self.options.rename.iter().find(|(from, _)| from == name);
            pair.map(|(_, to)| to.clone())
        };
        let lower = lower(plain);
        let name = renamed(plain).or_else(|| renamed(&lower)).unwrap_or_else(|| lower.into_owned());
        if name.bytes().all(|b| b.is_ascii_digit()) || matches!(name.as_str(), "true" | "false") {
            let (name, what) =
                (brief(&name), if name.ends_with('e') { "truth value" } else { "number" });
            return Err(RecordError::at(
                Column::F,
                format!(
                    "the operation `{name}` has a {what} instead of a name: say what it is, as in --as {name}=read"
                ),
            ));
        }
        let id = self.store.f(&name);
        if id > u32::from(u16::MAX) {
            return Err(RecordError::at(
                Column::F,
                IllFormed::TooMany("names of operations").to_string(),
            ));
        }
        self.names.insert(text.into_owned(), id);
        Ok(id)
    }

    /// Adds a request of etcd's own tests.
    fn etcd(&mut self, record: &Record<'_>, input: &str, line: u32) -> Result<(), RecordError> {
        let times = self.spans.read(record, line, &mut self.store, &mut self.fields)?;
        let output = record.get(Column::Output).object().unwrap_or("{}");
        let bodies =
            self.etcd.take(&mut self.store, input, output).map_err(|(input, message)| {
                RecordError::at(if input { Column::Input } else { Column::Output }, message)
            })?;
        if times.0 == times.1 && record.has(Column::Latency) && !record.has(Column::End) {
            return Err(RecordError::whole("a request to etcd needs `Call` and `Return`"));
        }
        // The effects of one request on several keys happen at the same time.
        let own = bodies.len() == 1;
        for mut body in bodies {
            if times.1 == OPEN && body.status == Status::Ok {
                (body.status, body.ret) = (Status::Info, NONE);
            }
            self.push(record, line, times, body, own);
        }
        self.fields.skip_record();
        Ok(())
    }

    /// All files were read.
    ///
    /// # Errors
    /// If they do not make a history, or unused fields probably carry meaning.
    pub(super) fn finish(self) -> Result<Collected, LateError> {
        let Collector {
            options,
            mut store,
            mut fields,
            mut etcd,
            mut notices,
            zeros,
            shapes,
            nodes,
            ..
        } = self;
        let whole = |message| LateError { source: 0, line: 1, message };
        fields.finish().map_err(|error| whole(error.message))?;
        etcd.settle(&mut store, &mut notices);
        store.compare(&mut notices)?;
        notices.extend(nodes.settle(&mut store.rows).map_err(whole)?);
        let operations = store.rows.iter().map(|row| Summary {
            f: store.fs.get(row.f),
            status: row.status,
            arg: store.values.get(row.arg),
            ret: match row.status {
                Status::Ok => store.values.get(row.ret),
                _ => Cow::Owned(Value::Nil),
            },
        });
        notices.extend(fields.close_records(operations).map_err(
            |Ambiguity { place, message }| LateError {
                source: place.source,
                line: place.line,
                message,
            },
        )?);
        shapes.check(&store, &fields)?;
        let begins_with_zero = zeros.settle(&mut store, &mut notices);
        let history = arrange(&mut store, &mut notices, &options.stop)?;
        Ok(Collected { history, notices, begins_with_zero })
    }
}

/// `Get` and `GET` are `get`; `getAll` stays as it is.
fn lower(name: &str) -> Cow<'_, str> {
    let rest = name.get(1..).unwrap_or_default();
    let capital = name.starts_with(|c: char| c.is_ascii_uppercase());
    let same = !rest.bytes().any(|b| b.is_ascii_uppercase())
        || !rest.bytes().any(|b| b.is_ascii_lowercase());
    if capital && same { name.to_ascii_lowercase().into() } else { name.into() }
}
