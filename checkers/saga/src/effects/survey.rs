//! [`Survey`]: the values of the fields that the table does not use.

use std::collections::BTreeMap;

use danso_import::history::field_kind::{FieldKind, Meaning};
use danso_import::history::words;
use danso_vocab::{Status, Value};

use crate::effects::moment::Moment;
use crate::table::condition::{ANY, is_blank};
use crate::table::{Field, SagaTable, scalar};

/// The number of fields from which only those are added whose names suggest an outcome; there are
/// at most twice as many.
const MANY_FIELDS: usize = 512;
const MAX_DEPTH: usize = 4;
/// The number of different values of a field that are kept.
pub(crate) const MAX_VALUES: usize = 32;
/// The number of characters of a value that are considered.
const MAX_CHARS: usize = 200;

/// The rows that have one value in a field.
pub(crate) struct Group {
    pub(crate) meaning: Meaning,
    /// Their numbers, in order.
    pub(crate) rows: Vec<u32>,
}

/// A field of some rows.
pub(crate) struct Column {
    pub(crate) field: Field,
    /// The words of its name, and of those of the objects around it.
    pub(crate) words: Vec<String>,
    pub(crate) kind: FieldKind,
    /// Whether the table reads it, or says to ignore it.
    pub(crate) is_used: bool,
    /// Its dates in the rows that have no timestamp, with the numbers of those.
    pub(crate) dates: Vec<(u32, i128)>,
    /// The number of rows that have it, and of those in which it is not empty.
    pub(crate) present: usize,
    pub(crate) filled: usize,
    /// [`ANY`] stands for those that are too many.
    pub(crate) values: BTreeMap<String, Group>,
    /// Whether it has more values, which suggest no failure.
    pub(crate) has_more: bool,
}

/// The fields of rows, by their JSON pointers.
#[derive(Default)]
pub(crate) struct Survey {
    pub(crate) columns: BTreeMap<String, Column>,
}

impl Survey {
    /// Adds the row with this number. `has_time` says that `effect.at` was read as a timestamp.
    pub(crate) fn add(&mut self, table: &SagaTable, row: &Value, number: u32, has_time: bool) {
        let time = table.effect.at.get(row).filter(|_| has_time);
        let mut walk = Walk { survey: self, table, row, time, number, path: String::new() };
        match row {
            Value::List(cells) => {
                cells.iter().enumerate().for_each(|(at, it)| walk.field(&at.to_string(), it, 0));
            }
            _ => row.map().into_iter().flatten().for_each(|(name, it)| walk.field(name, it, 0)),
        }
    }
}

struct Walk<'w> {
    survey: &'w mut Survey,
    table: &'w SagaTable,
    row: &'w Value,
    time: Option<&'w Value>,
    number: u32,
    path: String,
}

impl Walk<'_> {
    fn field(&mut self, name: &str, value: &Value, depth: usize) {
        if self.time.is_some_and(|time| std::ptr::eq(time, value)) {
            return;
        }
        let (length, number) = (self.path.len(), self.number);
        self.path.push('/');
        match name.contains(['~', '/']) {
            true => self.path += &name.replace('~', "~0").replace('/', "~1"),
            false => self.path += name,
        }
        if !self.survey.columns.contains_key(&self.path) {
            self.discover(name, value, depth);
        }
        match (self.survey.columns.get_mut(&self.path), value) {
            (Some(column), _) if column.is_used => {}
            (Some(column), Value::Map(entries))
                if column.kind != FieldKind::Error && depth < MAX_DEPTH =>
            {
                entries.iter().for_each(|(name, it)| self.field(name, it, depth + 1));
            }
            (Some(column), _) => column.add(value, number, self.time.is_some()),
            (None, _) => {}
        }
        self.path.truncate(length);
    }

    fn discover(&mut self, name: &str, value: &Value, depth: usize) {
        let kind = FieldKind::new(&words::split(name));
        if self.survey.columns.len() >= MANY_FIELDS * if kind <= FieldKind::Undo { 2 } else { 1 } {
            return;
        }
        let is_plain = depth == 0 && kind != FieldKind::Position && !name.starts_with('/');
        let field = Field::new(if is_plain { name } else { &self.path });
        let effect = &self.table.effect;
        let is_it = |it: &Field| {
            it.is(&field) || it.get(self.row).is_some_and(|it| std::ptr::eq(it, value))
        };
        let is_used = self.table.value_fields().chain(&effect.ignore).any(is_it);
        let words = words::split(&self.path);
        let values = BTreeMap::new();
        let column = Column {
            field,
            words,
            kind,
            is_used,
            dates: Vec::new(),
            present: 0,
            filled: 0,
            values,
            has_more: false,
        };
        self.survey.columns.insert(self.path.clone(), column);
    }
}

impl Column {
    fn add(&mut self, value: &Value, row: u32, has_time: bool) {
        let text = if is_blank(value) { "".into() } else { scalar(value).unwrap_or(ANY.into()) };
        let mut text = &text[..text.char_indices().nth(MAX_CHARS).map_or(text.len(), |it| it.0)];
        let date = || Moment::read(value, None).filter(Moment::is_date);
        if !has_time && (self.filled == 0 || !self.dates.is_empty()) {
            self.dates.extend(date().map(|date| (row, date.time)));
        }
        self.present += 1;
        self.filled += usize::from(!text.is_empty());
        if self.kind.is_switch() && date().is_some() {
            text = ANY;
        }
        if !self.values.contains_key(text) {
            let mut meaning = self.kind.meaning(text);
            let is_harmless = matches!(meaning, Meaning::None | Meaning::Outcome(Status::Ok));
            if is_harmless && self.values.len() >= MAX_VALUES && !text.is_empty() {
                self.has_more = true;
                return;
            }
            if self.values.len() >= 2 * MAX_VALUES && !text.is_empty() {
                (text, meaning) = (ANY, Meaning::Outcome(Status::Info));
            }
            self.values.entry(text.to_owned()).or_insert(Group { meaning, rows: Vec::new() });
        }
        if let Some(group) = self.values.get_mut(text) {
            group.rows.push(row);
        }
    }
}
