//! [`Prepared`]: the prepared statements and the portals of a connection.

use std::collections::VecDeque;
use std::sync::Arc;

use super::fields::Fields;
use crate::name::hash;
use crate::sql::{Dialect, Statement};
use crate::values::{MAX_VALUES, first};

/// The memory for statements, in bytes: enough for the 100 that several drivers keep.
const MAX_BYTES: usize = 32 << 10;
const MAX_PORTALS: usize = 8;

/// Names are kept as hashes, so that their length does not matter.
#[derive(Debug, Default)]
pub(super) struct Prepared {
    /// The most recently used is last.
    statements: VecDeque<(u64, Arc<Statement>)>,
    bytes: usize,
    portals: VecDeque<(u64, Arc<Statement>)>,
    /// The latest statement and the start of its text. Older ones are used with parameters, and
    /// their names serve as their texts.
    text: (u64, Vec<u8>),
    /// The latest portal and its values.
    values: (u64, Vec<u8>),
}

impl Prepared {
    pub(super) fn parse(&mut self, mut fields: Fields<'_>, dialect: Dialect) {
        let key = hash(fields.string());
        let (text, is_complete) = fields.text();
        self.remove(key);
        self.insert(key, Arc::new(Statement::new(text, is_complete, dialect)));
        self.text = (key, first(text, MAX_VALUES / 2).to_vec());
    }

    pub(super) fn bind(&mut self, mut fields: Fields<'_>) {
        let (portal, key) = (hash(fields.string()), hash(fields.string()));
        let known = self.remove(key).inspect(|statement| self.insert(key, Arc::clone(statement)));
        let statement = known.unwrap_or_else(|| Arc::new(Statement::unknown()));
        let text = if self.text.0 == key { &self.text.1 } else { statement.name().as_bytes() };
        self.values = (portal, text.to_vec());
        fields.push_parameters(&mut self.values.1);
        self.portals.retain(|(known, _)| *known != portal);
        self.portals.truncate(MAX_PORTALS - 1);
        self.portals.push_front((portal, statement));
    }

    pub(super) fn close(&mut self, mut fields: Fields<'_>) {
        if fields.take(1) == b"S" {
            self.remove(hash(fields.string()));
        }
    }

    /// The statement and the values of an `Execute`.
    pub(super) fn execute(&mut self, mut fields: Fields<'_>) -> (Arc<Statement>, Vec<u8>) {
        let portal = hash(fields.string());
        let found = self.portals.iter().find(|(known, _)| *known == portal);
        let statement = found.map_or_else(|| Arc::new(Statement::unknown()), |(_, it)| it.clone());
        let is_latest = self.values.0 == portal;
        (statement, if is_latest { std::mem::take(&mut self.values.1) } else { Vec::new() })
    }

    fn insert(&mut self, key: u64, statement: Arc<Statement>) {
        self.bytes += statement.size();
        self.statements.push_back((key, statement));
        while self.bytes > MAX_BYTES
            && let Some((_, oldest)) = self.statements.pop_front()
        {
            self.bytes -= oldest.size();
        }
    }

    fn remove(&mut self, key: u64) -> Option<Arc<Statement>> {
        let at = self.statements.iter().rposition(|(known, _)| *known == key)?;
        let (_, statement) = self.statements.remove(at)?;
        self.bytes -= statement.size();
        Some(statement)
    }
}
