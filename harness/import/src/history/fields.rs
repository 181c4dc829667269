//! [`Fields`]: the fields of a file, what the user says they mean, and those that are not used.
//!
//! Every recorder has its own names, so no list of synonyms is complete. Instead all unused fields
//! are named in a note, and [`survey`] keeps statistics about them. If these suggest that a field
//! carries meaning ([`doubt`]), the file is rejected with the `--field` options to try ([`role`]).

mod doubt;
pub mod field_kind;
mod flags;
mod groups;
mod names;
pub mod outcomes;
mod reason;
mod role;
pub mod status;
mod survey;
pub mod words;

use std::borrow::Cow;

use rustc_hash::FxHashMap;

pub(super) use names::plain;
pub use role::FieldRole;
pub(super) use role::{Mark, Role, option};
pub(super) use survey::{Facts, Place, Summary, digest};

use danso_vocab::codec::ReadError;
use danso_vocab::suggest::no_such;
use danso_vocab::{History, Status, Value};

use super::TimeUnit;
use super::independent::{self, Shape};
use survey::Survey;

/// The number of different field names from which nested fields count as part of their object.
const MANY_FIELDS: usize = 1024;
/// The greatest number of fields of one record, or columns of a table.
pub(super) const MAX_FIELDS: usize = 16_384;

/// A field, by its path from the top of a record.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct FieldId(u32);

impl FieldId {
    /// The record itself, which contains all fields.
    pub(super) const TOP: FieldId = FieldId(0);

    /// Ids are consecutive.
    pub(super) fn index(self) -> usize {
        self.0 as usize
    }
}

#[derive(Default)]
struct Field {
    /// Its name after those of the objects around it, as in `Input.Key`.
    path: String,
    children: FxHashMap<String, FieldId>,
    /// The position of the option that gives it a role.
    rule: Option<usize>,
    /// The positions of the options that give its values an outcome.
    marks: Vec<usize>,
}

/// Why there is no verdict, and where.
#[derive(Debug)]
pub(super) struct Ambiguity {
    pub(super) place: Place,
    pub(super) message: String,
}

/// The fields of all files of one history.
pub(super) struct Fields {
    rules: Vec<FieldRole>,
    /// By rule: whether it has named a field.
    matched: Vec<bool>,
    fields: Vec<Field>,
    records: Survey,
    events: Survey,
}

impl Fields {
    /// # Errors
    /// If the options contradict each other.
    pub(super) fn new(rules: &[FieldRole]) -> Result<Fields, ReadError> {
        for (at, rule) in rules.iter().enumerate() {
            if rule.role == Role::Effect {
                return Err(ReadError::whole(format!(
                    "--field {rule} describes the rows of a saga: add --saga, or name another role"
                )));
            }
            if let Some(other) = rules[..at].iter().find(|other| other.contradicts(rule)) {
                return Err(ReadError::whole(format!(
                    "--field {other} contradicts --field {rule}: remove one"
                )));
            }
        }
        Ok(Fields {
            rules: rules.to_vec(),
            matched: vec![false; rules.len()],
            fields: vec![Field::default()],
            records: Survey::default(),
            events: Survey::default(),
        })
    }

    /// Whether the user has given no field a role.
    pub(super) fn is_empty(&self) -> bool {
        self.rules.is_empty()
    }

    /// The field of this name in an object. `None` if there are too many different names.
    pub(super) fn id(&mut self, parent: FieldId, name: &str) -> Option<FieldId> {
        if let Some(id) = self.fields[parent.index()].children.get(name) {
            return Some(*id);
        }
        if self.rules.is_empty() && parent != FieldId::TOP && self.fields.len() > MANY_FIELDS {
            return None;
        }
        let shown = names::brief(name);
        let path = match parent {
            FieldId::TOP => shown,
            _ => format!("{}.{shown}", self.path(parent)),
        };
        // A bare name that the record itself has does not give a role to parts of its values.
        let is_taken = |rule: &FieldRole| {
            let mut top = self.fields[FieldId::TOP.index()].children.keys();
            parent != FieldId::TOP && rule.role != Role::Ignore && top.any(|name| rule.names(name))
        };
        let applies = |rule: &FieldRole| rule.names(&path) && !is_taken(rule);
        let matching: Vec<usize> =
            (0..self.rules.len()).filter(|at| applies(&self.rules[*at])).collect();
        let limit = match parent == FieldId::TOP || !matching.is_empty() {
            true => MANY_FIELDS + MAX_FIELDS,
            false => MANY_FIELDS,
        };
        if self.fields.len() > limit {
            return None;
        }
        matching.iter().for_each(|at| self.matched[*at] = true);
        let (marks, roles): (Vec<usize>, Vec<usize>) =
            matching.into_iter().partition(|at| self.rules[*at].mark.is_some());
        // `Output.Value` is more specific than `Value`.
        let rule = roles.into_iter().max_by_key(|at| self.rules[*at].name.matches('.').count());
        let id = FieldId(self.fields.len() as u32);
        self.fields.push(Field { path, rule, marks, children: FxHashMap::default() });
        self.fields[parent.index()].children.insert(name.to_owned(), id);
        Some(id)
    }

    /// The dotted path of a field.
    pub(super) fn path(&self, id: FieldId) -> &str {
        &self.fields[id.index()].path
    }

    /// The role that the user gave a field, with its unit of time and the position of the option.
    pub(super) fn given(&self, id: FieldId) -> Option<(Role, Option<TimeUnit>, usize)> {
        let at = self.fields[id.index()].rule?;
        Some((self.rules[at].role, self.rules[at].unit, at))
    }

    /// The values of a field that the user gave an outcome.
    pub(super) fn marks(&self, id: FieldId) -> impl Iterator<Item = (&str, Mark)> {
        let rules = self.fields[id.index()].marks.iter();
        rules.filter_map(|at| self.rules[*at].mark.as_ref()).map(|(value, mark)| (&**value, *mark))
    }

    /// The outcome that the user gave this value of a field.
    pub(super) fn marked(&self, id: FieldId, text: &str) -> Option<Mark> {
        self.marks(id).find(|(value, _)| words::same(value, text)).map(|(_, mark)| mark)
    }

    /// Adds an unused field of the current record: its value as text, `None` if it is nil.
    pub(super) fn unused_in_record(&mut self, id: FieldId, text: Option<&str>) {
        self.records.add(id, &self.fields[id.index()].path, text, false);
    }

    /// Records an unused object whose own fields are added as well.
    pub(super) fn unused_object(&mut self, id: FieldId, text: &str) {
        self.records.add(id, &self.fields[id.index()].path, Some(text), true);
    }

    /// Names a field in the note, without doubts about it.
    pub(super) fn harmless(&mut self, id: FieldId) {
        self.unused_in_record(id, None);
    }

    /// Ends the current record. `facts` is only called if it has unused fields.
    pub(super) fn record<'a>(&mut self, facts: impl FnOnce() -> Facts<'a>) {
        if self.records.is_pending() {
            self.records.commit(&facts());
        }
    }

    /// Discards the values of the current record, which is not an operation of its own.
    pub(super) fn skip_record(&mut self) {
        self.records.discard();
    }

    /// The options that give one of the unused fields of the current record this role, as the end
    /// of a message.
    pub(super) fn suggest(&self, role: Role) -> String {
        self.suggest_among(self.records.pending_names(role), role)
    }

    /// Suggests fields for `role` among all unused fields so far.
    pub(super) fn suggest_any(&self, role: Role) -> String {
        self.suggest_among(self.records.names_for(role), role)
    }

    fn suggest_among(&self, names: Vec<&str>, role: Role) -> String {
        const MAX_SHOWN: usize = 6;
        let options: Vec<String> =
            names.iter().take(MAX_SHOWN).map(|name| option(name, role.name())).collect();
        match options.is_empty() {
            true => String::new(),
            false => format!("; if an unused field has it, try {}", options.join(" or ")),
        }
    }

    /// Ends all files of records, whose operations these are. Returns the note on unused fields.
    ///
    /// # Errors
    /// If an unused field probably carries meaning.
    pub(super) fn close_records<'a>(
        &mut self,
        operations: impl Iterator<Item = Summary<'a>>,
    ) -> Result<Option<String>, Ambiguity> {
        close(std::mem::take(&mut self.records), operations)
    }

    /// After the last file.
    ///
    /// # Errors
    /// If an option names a field that no file has.
    pub(super) fn finish(&self) -> Result<(), ReadError> {
        let mut unmatched = self.rules.iter().zip(&self.matched).filter(|(_, matched)| !**matched);
        let Some((rule, _)) = unmatched.next() else { return Ok(()) };
        let mut known: Vec<&str> = self.fields[1..].iter().map(|field| &*field.path).collect();
        // A misspelled bare name is not similar to a whole path.
        let bare = |path: &&str| {
            let name = path.rsplit('.').next().unwrap_or_default();
            danso_vocab::suggest::similar(&plain(&rule.name), &[&plain(name)]).is_some()
        };
        let message = match danso_vocab::suggest::similar(&rule.name, &known)
            .or_else(|| known.iter().copied().find(bare))
        {
            Some(path) => format!("there is no field `{}`; did you mean `{path}`?", rule.name),
            None => {
                known.truncate(40);
                no_such("field", &rule.name, &known)
            }
        };
        Err(ReadError::whole(format!("--field {rule}: {message}")))
    }
}

/// For the readers of events, whose fields are not nested.
impl Fields {
    /// The role that the user gave the field of this name.
    pub(super) fn role(&mut self, name: &str) -> Option<Role> {
        let id = self.id(FieldId::TOP, name)?;
        let marks = || self.marks(id).next().map(|_| Role::Marks);
        self.given(id).map(|(role, ..)| role).or_else(marks)
    }

    /// The outcome that the user gave this value of a field.
    pub(super) fn mark(&mut self, name: &str, text: &str) -> Option<Mark> {
        let id = self.id(FieldId::TOP, name)?;
        self.marked(id, text)
    }

    /// Adds an unused field of the current event: its value as text, `None` if it is nil.
    pub(super) fn unused(&mut self, name: &str, text: Option<&str>) {
        if let Some(id) = self.id(FieldId::TOP, name) {
            self.events.add(id, &self.fields[id.index()].path, text, false);
        }
    }

    /// Ends the current event; `status` is `None` for an invocation.
    pub(super) fn event(
        &mut self,
        f: &str,
        status: Option<Status>,
        process: Option<u32>,
        key: Option<&Value>,
        value: &Value,
        line: usize,
    ) {
        if !self.events.is_pending() {
            return;
        }
        let (hash, read) = (survey::from_value(value), words::answers(f));
        self.events.commit(&Facts {
            f,
            status,
            stated: true,
            client: process,
            key: key.and_then(survey::from_value),
            arg: hash.filter(|_| !read),
            ret: hash.filter(|_| read && status == Some(Status::Ok)),
            has_result_field: false,
            compound: f != "cas" && !read && (value.list().is_some() || value.map().is_some())
                || status.is_none() && read && !value.is_nil(),
            span: None,
            place: Place { source: 0, line: line as u32 },
        });
    }

    /// Ends a file of events. Returns the note on unused fields.
    ///
    /// # Errors
    /// If an unused field probably carries meaning.
    pub(super) fn close_events(&mut self, history: &History) -> Result<Option<String>, ReadError> {
        if self.events.has_values() && independent::shape(history) == Shape::Keyed {
            self.events.mark_compound();
        }
        let operations = history.ops().map(|op| {
            let (arg, ret) = op.while_reading();
            let ret = ret.unwrap_or(Cow::Owned(Value::Nil));
            // The value of an update may be in its completion only.
            let arg = Some(arg).filter(|arg| !arg.is_nil() || words::answers(op.f()));
            Summary { f: op.f(), status: op.status(), arg: arg.unwrap_or_else(|| ret.clone()), ret }
        });
        close(std::mem::take(&mut self.events), operations).map_err(
            |Ambiguity { place, message }| ReadError {
                line: place.line.max(1) as usize,
                column: 1,
                message,
            },
        )
    }
}

fn close<'a>(
    mut survey: Survey,
    operations: impl Iterator<Item = Summary<'a>>,
) -> Result<Option<String>, Ambiguity> {
    const MAX_SHOWN: usize = 100;
    if survey.has_values() {
        survey.count(operations);
        doubt::find(&survey).map_or(Ok(()), Err)?;
    }
    let mut names = survey.names();
    names.sort();
    let more = match names.len().saturating_sub(MAX_SHOWN) {
        0 => String::new(),
        more => format!(" and {more} more"),
    };
    names.truncate(MAX_SHOWN);
    Ok((!names.is_empty()).then(|| {
        let names = names.join(", ");
        format!("these fields are not used: {names}{more}; --field NAME=ROLE says what one means")
    }))
}
