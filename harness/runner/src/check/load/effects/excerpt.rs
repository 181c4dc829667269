//! The file that `danso shrink` writes for a saga.

use danso_checkers::saga::{EXCERPT_FIELD, SagaTable, TableChecker};
use danso_import::history::{Decoded, RowSink};
use danso_vocab::codec::{ReadError, json};
use danso_vocab::{History, Value};

/// Whether a file that begins like this is one.
pub(super) fn is_excerpt(start: &[u8]) -> bool {
    let line = start.split(|byte| *byte == b'\n').next().unwrap_or_default();
    json::from_slice(line).is_ok_and(|line| line.get(EXCERPT_FIELD).is_some())
}

pub(super) fn read(
    input: &mut Decoded<'_>,
    table: &SagaTable,
) -> Result<(History, TableChecker), ReadError> {
    let mut lines = Lines(Vec::new());
    if let Some(line) = input.read_rows(&mut lines)?.torn {
        let message = "the file ends early; shrink the original again".to_owned();
        return Err(ReadError { line, column: 1, message });
    }
    TableChecker::for_excerpt(table.clone(), &lines.0)
}

struct Lines(Vec<(usize, Value)>);

impl RowSink for Lines {
    fn uses_names(&self) -> bool {
        true
    }

    fn is_heading(&self, _: &str) -> bool {
        false
    }

    fn is_known_value(&self, _: &str) -> bool {
        false
    }

    fn is_row(&self, _: &Value) -> bool {
        true
    }

    fn add_row(&mut self, row: &Value, line: usize) -> Result<(), String> {
        self.0.push((line, row.clone()));
        Ok(())
    }
}
