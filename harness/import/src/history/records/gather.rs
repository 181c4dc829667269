//! [`Gatherer`]: puts the fields of a record into its columns, also those inside objects.
//!
//! Every field ends in a column, is ignored at the user's request, or is passed on as unused.

use danso_vocab::Status;

use super::cell::{Cell, brief};
use super::column::{Column, GIVEN, Name};
use super::object::fields;
use super::record::{Entry, Record, RecordError};
use crate::history::fields::{FieldId, Fields, MAX_FIELDS, Mark, Role, plain, words};

/// Objects that are nested more deeply count as one field.
const MAX_DEPTH: usize = 8;

/// Where a field is, which decides whether its name means anything.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Scope {
    Record,
    Input,
    Output,
    /// In another object, at this depth, which may be a part of the output.
    Other {
        depth: usize,
        output: bool,
    },
}

/// What to do with a field.
#[derive(Clone, Copy)]
pub(super) struct Meaning {
    pub(super) name: Name,
    ignored: bool,
    /// Whether the user gave some of its values an outcome.
    marked: bool,
    /// The position of the option that gave it its role.
    option: usize,
}

/// Reads fields.
pub(super) struct Gatherer<'f> {
    pub(super) fields: &'f mut Fields,
    /// By field, once known.
    pub(super) meanings: &'f mut Vec<Option<Meaning>>,
}

impl Gatherer<'_> {
    /// The meaning of the field with this id and name.
    ///
    /// # Errors
    /// If the user gave it a role that records do not have.
    pub(super) fn meaning(&mut self, id: FieldId, name: &str) -> Result<Meaning, RecordError> {
        if let Some(Some(meaning)) = self.meanings.get(id.index()) {
            return Ok(*meaning);
        }
        let marked = self.fields.marks(id).next().is_some();
        let mut meaning = Meaning { name: Name::new(name), ignored: false, marked, option: 0 };
        match self.fields.given(id) {
            None | Some((Role::Operations, ..)) => {}
            Some((Role::Ignore, ..)) => (meaning.name, meaning.ignored) = (Name::Other, true),
            Some((role, unit, option)) => {
                meaning.option = option;
                meaning.name = Name::given(name, role, unit).ok_or_else(|| {
                    RecordError::whole(format!(
                        "`{}` is a role in events, but this is a record of a whole operation: give `{}` the role start, end or ignore",
                        role.name(),
                        brief(name)
                    ))
                })?;
            }
        }
        if self.meanings.len() <= id.index() {
            self.meanings.resize(id.index() + 1, None);
        }
        self.meanings[id.index()] = Some(meaning);
        Ok(meaning)
    }

    /// Adds a field to a record.
    ///
    /// # Errors
    /// If the record has it twice.
    pub(super) fn add<'a>(
        &mut self,
        record: &mut Record<'a>,
        scope: Scope,
        (id, meaning): (FieldId, Meaning),
        mut cell: Cell<'a>,
    ) -> Result<(), RecordError> {
        record.count += 1;
        if record.count > 4 * MAX_FIELDS {
            return Err(RecordError::whole(
                "this record has too many fields: remove those that do not matter",
            ));
        }
        if meaning.ignored {
            return Ok(());
        }
        let known = match meaning.name {
            Name::Known { column, rank, unit } => {
                placed(scope, column, rank, cell).map(|(column, rank)| (column, rank, unit))
            }
            Name::Other => None,
        };
        if meaning.marked && self.mark(record, id, cell, known.is_none()) {
            cell = Cell::Empty;
        }
        match known {
            Some((Column::Key, GIVEN, _)) => {
                record.keys.push((meaning.option, cell));
                match record.is_given(Column::Key) {
                    true => Ok(()),
                    false => {
                        self.put(record, Column::Key, Entry { id, cell, rank: GIVEN, unit: None })
                    }
                }
            }
            Some((column, rank, unit)) => self.put(record, column, Entry { id, cell, rank, unit }),
            None if meaning.marked => Ok(()),
            None => self.unused(record, scope, id, cell),
        }
    }

    fn put<'a>(
        &mut self,
        record: &mut Record<'a>,
        column: Column,
        entry: Entry<'a>,
    ) -> Result<(), RecordError> {
        match record.add(column, entry, |id| self.fields.path(id))? {
            Some(other) if !other.cell.is_nil() => {
                self.unused(record, Scope::Record, other.id, other.cell)
            }
            _ => Ok(()),
        }
    }

    /// Applies the outcomes that the user gave values of a field; `alone` if it has no role besides.
    /// Returns whether they apply to this value.
    fn mark(&mut self, record: &mut Record<'_>, id: FieldId, cell: Cell<'_>, alone: bool) -> bool {
        record.has_marks |= self.fields.marks(id).any(|(_, mark)| mark == Mark::Info);
        let Some(text) = cell.text() else { return false };
        let truth = words::truth(&text);
        // Go writes false in operations that a flag is not about, so all records decide together.
        let if_false = self.fields.marks(id).find(|(value, _)| *value == "false");
        if let (Some(truth), Some((_, mark @ (Mark::Fail | Mark::Info)))) = (truth, if_false) {
            record.flags.push((id, mark, truth));
            if !truth {
                return true;
            }
        }
        let usual = || match words::outcome(&text).filter(|_| alone && truth.is_none())? {
            Status::Ok => None,
            Status::Fail => Some(Mark::Fail),
            Status::Info => Some(Mark::Info),
        };
        let Some(mark) = self.fields.marked(id, &text).or_else(usual) else { return false };
        if record.mark.as_ref().is_none_or(|(other, _)| *other < mark) {
            record.mark = Some((mark, format!("{}: {}", self.fields.path(id), brief(&text))));
        }
        true
    }

    /// Passes a field on as unused. The user may have given roles to fields inside it.
    ///
    /// # Errors
    /// If one of those is in the record twice.
    pub(super) fn unused<'a>(
        &mut self,
        record: &mut Record<'a>,
        scope: Scope,
        id: FieldId,
        cell: Cell<'a>,
    ) -> Result<(), RecordError> {
        let (depth, output) = match scope {
            Scope::Other { depth, output } => (depth + 1, output),
            _ => (1, scope == Scope::Output),
        };
        match cell.object().filter(|_| depth < MAX_DEPTH) {
            Some(object) => self.descend(record, Scope::Other { depth, output }, id, object),
            None => {
                self.fields.unused_in_record(id, cell.text().as_deref());
                Ok(())
            }
        }
    }

    /// Adds the fields of an object.
    fn descend<'a>(
        &mut self,
        record: &mut Record<'a>,
        scope: Scope,
        parent: FieldId,
        object: &'a str,
    ) -> Result<(), RecordError> {
        let (mut result, mut used) = (Ok(()), false);
        let read = fields(object, |name, cell| {
            if result.is_ok()
                && let Some(id) = self.fields.id(parent, name)
            {
                result = self.meaning(id, name).and_then(|meaning| {
                    used |= meaning.ignored || self.has_role(id);
                    self.add(record, scope, (id, meaning), cell)
                });
            }
        });
        let whole = match scope {
            Scope::Other { .. } => true,
            // It may be the result as a whole, as the balances of all accounts are.
            Scope::Output => !record.has(Column::Result) && !record.has(Column::Returned),
            Scope::Record | Scope::Input => false,
        };
        let known =
            scope == Scope::Output && self.inner_columns(object).any(|column| column.is_some());
        if whole && !used && !known && object.contains(':') {
            self.fields.unused_object(parent, object);
        }
        let path = self.fields.path(parent);
        result.and_then(|()| {
            read.ok_or_else(|| RecordError::whole(format!("`{path}` is not a JSON object")))
        })
    }

    fn has_role(&self, id: FieldId) -> bool {
        self.fields.given(id).is_some_and(|(role, ..)| role != Role::Ignore)
            || self.fields.marks(id).next().is_some()
    }

    /// Whether the user gave a role to a field inside an object.
    fn contains_role(&mut self, parent: FieldId, object: &str, depth: usize) -> bool {
        let mut found = false;
        // An object that is not JSON is reported when it is read.
        let _ = fields(object, |name, cell| {
            if !found && let Some(id) = self.fields.id(parent, name) {
                let inner = cell.object().filter(|_| depth < MAX_DEPTH);
                found = self.has_role(id)
                    || inner.is_some_and(|inner| self.contains_role(id, inner, depth + 1));
            }
        });
        found
    }

    /// The columns that the names of the first fields of an object stand for.
    fn inner_columns(&self, object: &str) -> impl Iterator<Item = Option<Column>> + use<> {
        let mut columns = Vec::new();
        let _ = fields(object, |name, _| {
            if columns.len() < 16 {
                columns.push(Name::new(name).column());
            }
        });
        columns.into_iter()
    }

    /// Whether an object contains the parts of a request or response, and is not a value. `keyed`
    /// if the operation is one of a key-value store.
    fn has_parts(&mut self, entry: Entry<'_>, object: &str, keyed: bool) -> bool {
        let envelope = || {
            let name = plain(self.fields.path(entry.id));
            let columns: Vec<Option<Column>> = match name.as_str() {
                "value" | "v" | "result" => Vec::new(),
                _ => self.inner_columns(object).collect(),
            };
            let known = !columns.is_empty() && columns.iter().all(Option::is_some);
            known || columns.contains(&Some(Column::Key))
        };
        entry.rank == GIVEN
            || keyed && envelope()
            || !self.fields.is_empty() && self.contains_role(entry.id, object, 1)
    }

    /// Reads the input and the output of a record: Porcupine keeps operation, key and value in the
    /// first, and the result in the second. Other objects are the argument and the result. `keyed`
    /// if the record names an operation of a key-value store.
    ///
    /// # Errors
    /// If they are not JSON, or have a field twice.
    pub(super) fn unfold(
        &mut self,
        record: &mut Record<'_>,
        keyed: bool,
    ) -> Result<(), RecordError> {
        let mut input = record.take(Column::Input);
        let unnamed = record.get(Column::F).is_nil();
        let kind = record.get(Column::Type).text();
        let typed = kind.is_some_and(|kind| words::outcome(&kind).is_none());
        if unnamed
            && !typed
            && input.cell == Cell::Absent
            && record.get(Column::Arg).object().is_some()
        {
            input = record.take(Column::Arg);
        }
        let output = record.take(Column::Output);
        let answered =
            output.cell.object().is_some_and(|object| self.has_parts(output, object, keyed));
        if let Some(object) = input.cell.object() {
            let is_value = || plain(self.fields.path(input.id)) == "value";
            let names = unnamed && !(typed && is_value()) || keyed && answered && !is_value();
            record.unfolded = names || self.has_parts(input, object, keyed);
            match record.unfolded {
                true => self.descend(record, Scope::Input, input.id, object)?,
                false => self.put(record, Column::Arg, input)?,
            }
        }
        let Some(object) = output.cell.object() else { return Ok(()) };
        if !record.unfolded && !answered {
            return self.put(record, Column::Result, output);
        }
        record.unfolded = true;
        self.descend(record, Scope::Output, output.id, object)?;
        if !record.has(Column::Result) && !record.has(Column::Returned) {
            record.lacks_result = true;
            record.set(Column::Result, Entry { cell: Cell::Empty, rank: u8::MAX, ..output });
        }
        Ok(())
    }
}

/// The column and the rank of a field with a known name in this place; `None` if its name means
/// nothing there. What the user said counts everywhere.
fn placed(scope: Scope, column: Column, rank: u8, cell: Cell<'_>) -> Option<(Column, u8)> {
    use Column::{Arg, Error, F, Found, Input, Key, New, Old, Output, Returned, Succeeded, Type};
    let object = cell.object().is_some();
    let column = match (scope, column) {
        (Scope::Output | Scope::Other { output: true, .. }, Arg) => Returned,
        (Scope::Record, Arg) if object && rank != GIVEN => Input,
        (Scope::Record, Column::Result) if object && rank != GIVEN => Output,
        (_, Input) if !object => Arg,
        (_, Output) if !object => Column::Result,
        _ => column,
    };
    // The fields of an input come before those of the record, and those of an output after them.
    let offset = match (scope, column) {
        _ if rank == GIVEN => 0,
        (Scope::Input, F | Key | Arg | Old | New | Type) => 0,
        (Scope::Record, _) => 32,
        (Scope::Output, Column::Result | Returned | Found | Key) => 64,
        (Scope::Output, Column::Status | Succeeded | Error) => 64,
        _ => return None,
    };
    Some((column, rank + offset))
}
