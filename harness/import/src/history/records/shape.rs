//! [`Shapes`]: objects that are taken for values, although only one of their fields is the value.
//!
//! If writes have `{"sent": 1}` and reads `{"got": 1}`, no read returns what a write stored. That is
//! a property of the recorder, and must not be reported as an anomaly.

use std::collections::BTreeSet;

use danso_vocab::{Status, Value};

use super::column::Column;
use super::record::Record;
use super::row::{LateError, Row};
use super::store::RecordStore;
use crate::history::fields::{FieldId, Fields, option, words};

/// The number of writes and of reads that are compared.
const MAX_COMPARED: usize = 1000;

/// The first write and the first read whose value is an object without the user saying so: the row
/// and the field.
#[derive(Default)]
pub(super) struct Shapes {
    write: Option<(usize, FieldId)>,
    read: Option<(usize, FieldId)>,
}

fn writes(f: &str) -> bool {
    matches!(f, "write" | "put")
}

impl Shapes {
    /// Looks at the record of this row.
    pub(super) fn see(&mut self, record: &Record<'_>, f: &str, row: usize) {
        let (first, column) = match () {
            () if writes(f) => (&mut self.write, Column::Arg),
            () if words::reads(f) && record.has(Column::Result) => (&mut self.read, Column::Result),
            () if words::reads(f) => (&mut self.read, Column::Arg),
            () => return,
        };
        if first.is_none() && record.get(column).object().is_some() && !record.is_given(column) {
            *first = Some((row, record.entry(column).id));
        }
    }

    /// # Errors
    /// If what is written and what is read have no field in common.
    pub(super) fn check(&self, store: &RecordStore, fields: &Fields) -> Result<(), LateError> {
        let Some((row, _)) = self.read.or(self.write) else { return Ok(()) };
        let is = |row: &Row, kind: fn(&str) -> bool| kind(store.fs.get(row.f));
        let value = |id: u32| Some(store.values.copy(id)).filter(|value| !value.is_nil());
        let written =
            store.rows.iter().filter(|row| is(row, writes)).filter_map(|row| value(row.arg));
        let written: Vec<Value> = written.take(MAX_COMPARED).collect();
        let reads =
            store.rows.iter().filter(|row| is(row, words::reads) && row.status == Status::Ok);
        let reads = reads.filter_map(|row| Some((store.values.copy(row.arg), value(row.ret)?)));
        let (asked, read): (Vec<Value>, Vec<Value>) = reads.take(MAX_COMPARED).unzip();
        let (stored, returned) = (names(&written), names(&read));
        let plain = |values: &[Value]| values.iter().any(|value| value.map().is_none());
        // Registers understand a value with its version, and several registers are read by name.
        let versioned =
            returned.contains("value") && VERSIONS.iter().any(|name| returned.contains(name));
        if written.is_empty()
            || read.is_empty()
            || plain(&written) && plain(&read)
            || !stored.is_disjoint(&returned)
            || versioned && returned.len() == 2
            || !returned.is_empty() && returned.is_subset(&names(&asked))
        {
            return Ok(());
        }
        let sides = [(self.write, &stored, "value"), (self.read, &returned, "result")];
        let (mut inner, mut whole) = (Vec::new(), Vec::new());
        for (side, names, role) in sides {
            let Some(path) = side.map(|(_, id)| fields.path(id)) else { continue };
            let each = names.iter().take(4).map(|name| option(&format!("{path}.{name}"), role));
            inner.push(each.collect::<Vec<_>>().join(" or "));
            whole.push(option(path, role));
        }
        let message = format!(
            "reads never return the fields that writes store, so there is no verdict: try {}; if the objects are the values, add {}",
            inner.join(", and "),
            whole.join(" ")
        );
        Err(LateError { source: store.source_of(row), line: store.rows[row].line, message })
    }
}

const VERSIONS: [&str; 6] = ["version", "revision", "offset", "token", "zxid", "lsn"];

/// The names of the fields of those values that are objects.
fn names(values: &[Value]) -> BTreeSet<&str> {
    values.iter().filter_map(Value::map).flat_map(|map| map.keys().map(String::as_str)).collect()
}
