//! [`Prepared`]: the prepared statements of a connection.

use std::collections::VecDeque;

use super::fields::{Fields, ValueType};
use crate::sql::Statement;
use crate::values::{self, MAX_VALUES, first};

/// The memory for statements, in bytes: enough for the 250 that several drivers keep.
const MAX_BYTES: usize = 128 << 10;
/// The maximum number of parameters of one execution that are sent in packets of their own.
const MAX_LONG_DATA: usize = 64;
/// MariaDB's id for the latest statement, with which a client need not wait for the real id.
const LATEST: u64 = 0xffff_ffff;
/// A key that no statement has.
pub(super) const UNKNOWN: u32 = 0;

#[derive(Debug, Default)]
pub(super) struct Prepared {
    /// The most recently used is last.
    entries: VecDeque<Entry>,
    latest_key: u32,
}

#[derive(Debug)]
pub(super) struct Entry {
    /// Identifies it even before the server has assigned `id`.
    pub(super) key: u32,
    pub(super) id: Option<u64>,
    pub(super) statement: Statement,
    pub(super) parameter_count: usize,
    /// Clients may omit the types of parameters that they have sent before, and MariaDB those of
    /// columns.
    parameters: Vec<ValueType>,
    pub(super) columns: Vec<ValueType>,
    /// The parameters of the next execution that have been sent already.
    long_data: Vec<usize>,
    /// The values of the next execution so far. Only the first one has the text, since statements
    /// that are reused have their values in parameters.
    values: Vec<u8>,
    /// That of `statement`.
    size: usize,
}

impl Prepared {
    /// Returns the key of the new entry.
    pub(super) fn insert(&mut self, statement: Statement, text: &[u8]) -> u32 {
        self.latest_key = self.latest_key.checked_add(1).unwrap_or(UNKNOWN + 1);
        self.entries.push_back(Entry {
            key: self.latest_key,
            id: None,
            size: statement.size(),
            statement,
            // An estimate, until the server has replied.
            parameter_count: memchr::memchr_iter(b'?', text).count(),
            parameters: Vec::new(),
            columns: Vec::new(),
            long_data: Vec::new(),
            values: first(text, MAX_VALUES / 2).to_vec(),
        });
        self.latest_key
    }

    pub(super) fn get(&mut self, key: u32) -> Option<&mut Entry> {
        self.entries.iter_mut().rfind(|entry| entry.key == key)
    }

    /// Reads the id of a statement, and marks that as used.
    pub(super) fn find(&mut self, fields: &mut Fields<'_>) -> Option<&mut Entry> {
        let entry = self.remove(fields)?;
        self.entries.push_back(entry);
        self.entries.back_mut()
    }

    /// Reads the id of a statement, and removes that.
    pub(super) fn remove(&mut self, fields: &mut Fields<'_>) -> Option<Entry> {
        let at = match fields.integer(4) {
            LATEST => self.entries.iter().rposition(|entry| entry.key == self.latest_key),
            id => self.entries.iter().rposition(|entry| entry.id == Some(id)),
        };
        self.entries.remove(at?)
    }

    pub(super) fn clear(&mut self) {
        self.entries.clear();
    }

    pub(super) fn send_long_data(&mut self, mut fields: Fields<'_>) {
        let Some(entry) = self.find(&mut fields) else { return };
        let parameter = fields.integer(2) as usize;
        if entry.long_data.len() < MAX_LONG_DATA && !entry.long_data.contains(&parameter) {
            entry.long_data.push(parameter);
            values::push(&mut entry.values, first(fields.0, MAX_VALUES / 4));
            self.trim();
        }
    }

    pub(super) fn set_columns(&mut self, key: u32, columns: Vec<ValueType>) {
        if let Some(entry) = self.get(key) {
            entry.columns = columns;
            self.trim();
        }
    }

    /// Removes the least recently used entries that exceed the limit.
    pub(super) fn trim(&mut self) {
        let mut bytes: usize = self.entries.iter().map(Entry::size).sum();
        while bytes > MAX_BYTES
            && let Some(oldest) = self.entries.pop_front()
        {
            bytes -= oldest.size();
        }
    }
}

impl Entry {
    /// The values of a `COM_STMT_EXECUTE`, from the fields after the id.
    pub(super) fn execute(&mut self, mut fields: Fields<'_>, has_attributes: bool) -> Vec<u8> {
        // The flags and the number of iterations.
        fields.take(1 + 4);
        let count = if has_attributes { fields.count() } else { self.parameter_count };
        let mut out = std::mem::take(&mut self.values);
        let absent = std::mem::take(&mut self.long_data);
        fields.push_parameters(&mut out, count, has_attributes, &mut self.parameters, &absent);
        out
    }

    /// The values of a `COM_STMT_BULK_EXECUTE`, from the fields after the id.
    pub(super) fn execute_bulk(&mut self, mut fields: Fields<'_>) -> Vec<u8> {
        const HAS_TYPES: u64 = 0x80;
        if fields.integer(2) & HAS_TYPES != 0 {
            self.parameters = fields.types(self.parameter_count, false);
        }
        let mut out = std::mem::take(&mut self.values);
        for kind in self.parameters.iter().cycle() {
            match fields.take(1) {
                [] => break,
                [0] => fields.push_binary(&mut out, *kind),
                // NULL, or the default.
                _ => {}
            }
        }
        out
    }

    fn size(&self) -> usize {
        size_of::<Self>()
            + self.size
            + (self.parameters.capacity() + self.columns.capacity()) * size_of::<ValueType>()
            + self.long_data.capacity() * size_of::<usize>()
            + self.values.capacity()
    }
}
