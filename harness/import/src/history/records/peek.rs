//! What the first bytes of a file show: columns, and the shape of an object.

use super::cell::Cell;
use super::column::{Column, Name};
use super::object::fields;
use crate::history::ReadOptions;
use crate::history::fields::{Role, words};
use crate::history::json::extent;

/// The role that the user gave the field with this path.
pub(super) fn role(path: &str, options: &ReadOptions) -> Option<Role> {
    options.fields.iter().find_map(|rule| rule.role_of(path))
}

/// The column of the field with this name.
pub(super) fn column(name: &str, options: &ReadOptions) -> Option<Column> {
    role(name, options)
        .map_or_else(|| Some(Name::new(name)), |role| Name::given(name, role, None))?
        .column()
}

/// What the fields of an object show.
#[derive(Default)]
pub(super) struct Shape {
    start: bool,
    end: bool,
    /// Whether it names an operation, or has an input that may.
    pub(super) operation: bool,
    /// Whether it is an invocation.
    invokes: bool,
    /// Whether it has a time or an index, as events do.
    instant: bool,
    /// Whether it has other fields that only events have.
    pub(super) event: bool,
    /// Whether a field contains objects.
    contains: bool,
    /// The number of fields that could be times.
    numbers: usize,
}

impl Shape {
    /// The shape of the object that these bytes begin with. If it is longer, its first fields decide.
    pub(super) fn new(bytes: &[u8], options: &ReadOptions) -> Shape {
        let object = &bytes[..extent(bytes).unwrap_or(bytes.len())];
        let text = match std::str::from_utf8(object) {
            Ok(text) => text,
            Err(error) => std::str::from_utf8(&object[..error.valid_up_to()]).unwrap_or_default(),
        };
        let mut shape = Shape::default();
        let _ = fields(text, |name, cell| shape.add(name, cell, options));
        shape
    }

    fn add(&mut self, name: &str, cell: Cell<'_>, options: &ReadOptions) {
        let (role, text) = (role(name, options), cell.text().unwrap_or_default());
        let word = text.trim_start_matches(':').to_lowercase();
        match column(name, options) {
            Some(Column::Start) => self.start = true,
            Some(Column::End | Column::Latency) => self.end = true,
            Some(Column::F | Column::Input) => self.operation = true,
            Some(Column::Arg) if cell.object().is_some() => self.operation = true,
            Some(Column::Type) if role.is_some() || name.eq_ignore_ascii_case("type") => {
                self.invokes |= word == "invoke";
                self.event |= role.is_some() || !words::answers(&word) && !words::stores(&word);
            }
            _ => {}
        }
        self.operation |= words::answers(&word) || words::stores(&word);
        self.instant |= matches!(role, Some(Role::Time | Role::Index))
            || role.is_none() && matches!(name, "time" | "index");
        self.event |= matches!(word.as_str(), "invoke" | "invocation" | "call" | "begin" | "start")
            || name == "format";
        self.contains |=
            text.strip_prefix('[').is_some_and(|rest| rest.trim_start().starts_with('{'));
        self.numbers += usize::from(text.starts_with(|c: char| c.is_ascii_digit()));
        let _ = fields(cell.object().unwrap_or_default(), |inner, cell| {
            let role = self::role(&format!("{name}.{inner}"), options);
            self.start |= role == Some(Role::Start);
            self.end |= matches!(role, Some(Role::End | Role::Latency));
            self.operation |= role == Some(Role::F);
            self.numbers += usize::from(
                cell.text().is_some_and(|text| text.starts_with(|c: char| c.is_ascii_digit())),
            );
        });
    }

    /// Whether it is a record of a whole operation.
    pub(super) fn is_record(&self) -> bool {
        self.start && !self.invokes && (self.end || !self.instant)
    }

    /// Whether it cannot be an event, and may be a record whose times have other names.
    pub(super) fn lacks_times(&self) -> bool {
        self.operation
            && !self.event
            && !self.invokes
            && !self.contains
            && (self.end || !self.instant && self.numbers >= 3)
    }
}
