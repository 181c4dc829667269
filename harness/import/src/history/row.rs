//! [`Row`]: the fields of one event as written in a file, in any format.

use danso_vocab::error_code::ErrorClass;
use danso_vocab::reading::{Token, Tokens, recycle};
use danso_vocab::{Marks, Value};

use crate::prefix::Prefix;

/// The fields that an event can have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Field {
    Format,
    Index,
    Time,
    Process,
    Type,
    F,
    Key,
    Value,
    Error,
    ErrorClass,
    Node,
    Final,
    SeekToBeginning,
    RebalanceLog,
    Fault,
    Nodes,
}

const FIELDS: usize = Field::Nodes as usize + 1;

impl Field {
    pub(super) const ALL: [Field; FIELDS] = [
        Field::Format,
        Field::Index,
        Field::Time,
        Field::Process,
        Field::Type,
        Field::F,
        Field::Key,
        Field::Value,
        Field::Error,
        Field::ErrorClass,
        Field::Node,
        Field::Final,
        Field::SeekToBeginning,
        Field::RebalanceLog,
        Field::Fault,
        Field::Nodes,
    ];

    pub(super) fn from_name(name: &[u8]) -> Option<Field> {
        Some(match name {
            b"index" => Field::Index,
            b"time" => Field::Time,
            b"process" => Field::Process,
            b"type" => Field::Type,
            b"f" => Field::F,
            b"value" => Field::Value,
            b"key" => Field::Key,
            b"node" => Field::Node,
            b"error" => Field::Error,
            b"error-class" => Field::ErrorClass,
            b"final?" | b"final" => Field::Final,
            b"seek-to-beginning?" | b"seek-to-beginning" => Field::SeekToBeginning,
            b"rebalance-log" => Field::RebalanceLog,
            b"fault" => Field::Fault,
            b"nodes" => Field::Nodes,
            b"format" => Field::Format,
            // The notation of a program that prints fields by their names in the source code.
            _ if name.first().is_some_and(u8::is_ascii_uppercase) => {
                return Field::from_name(&name.to_ascii_lowercase());
            }
            _ => return None,
        })
    }

    pub(super) const fn name(self) -> &'static str {
        match self {
            Field::Format => "format",
            Field::Index => "index",
            Field::Time => "time",
            Field::Process => "process",
            Field::Type => "type",
            Field::F => "f",
            Field::Key => "key",
            Field::Value => "value",
            Field::Error => "error",
            Field::ErrorClass => "error-class",
            Field::Node => "node",
            Field::Final => "final?",
            Field::SeekToBeginning => "seek-to-beginning?",
            Field::RebalanceLog => "rebalance-log",
            Field::Fault => "fault",
            Field::Nodes => "nodes",
        }
    }

    /// Its name as a key in JSON, with the colon.
    #[inline]
    pub(super) fn json_key(self) -> &'static Prefix {
        static ALL: [Prefix; FIELDS] = Field::between("\"", "\":");
        &ALL[self as usize]
    }

    /// Its name as a keyword of EDN, with a space.
    #[inline]
    pub(super) fn keyword(self) -> &'static Prefix {
        static ALL: [Prefix; FIELDS] = Field::between(":", " ");
        &ALL[self as usize]
    }

    const fn between(before: &str, after: &str) -> [Prefix; FIELDS] {
        let (mut all, mut at) = ([Prefix::NONE; FIELDS], 0);
        while at < FIELDS {
            all[at] = Prefix::new(&[before, Field::ALL[at].name(), after]);
            at += 1;
        }
        all
    }
}

/// The position of each field's value among the tokens; empty if the event does not have it.
/// The last one is that of the event's other fields in [`Row::others`].
pub(super) type Spans = [(u32, u32); FIELDS + 1];

/// One event, not yet interpreted.
#[derive(Debug, Default)]
pub(super) struct Row<'a> {
    /// All values, one after the other. A field is added by pushing its value and then
    /// [`Row::set`].
    pub(super) tokens: Vec<Token<'a>>,
    pub(super) spans: Spans,
    /// The position among the tokens of each field of an unknown name: the name, then the value.
    others: Vec<(u32, u32)>,
    /// The field at each position of the previous row: most likely this one has the same.
    pub(super) habit: [Option<Field>; FIELDS],
}

impl<'a> Row<'a> {
    pub(super) fn clear(&mut self) {
        self.tokens.clear();
        self.others.clear();
        self.spans = Spans::default();
    }

    /// Sets the tokens from `start` on as the value of `field`. False if it has a value already.
    pub(super) fn set(&mut self, field: Field, start: usize) -> bool {
        let span = &mut self.spans[field as usize];
        let fresh = span.1 == 0;
        *span = (start as u32, self.tokens.len() as u32);
        fresh
    }

    /// Sets the tokens from `start` on as the name and the value of an unknown field.
    pub(super) fn add_other(&mut self, start: usize) {
        let (first, end) = &mut self.spans[FIELDS];
        if *end == 0 {
            *first = self.others.len() as u32;
        }
        self.others.push((start as u32, self.tokens.len() as u32));
        *end = self.others.len() as u32;
    }

    /// The fields of unknown names.
    pub(super) fn others(&self) -> impl Iterator<Item = (&str, Tokens<'_, 'a>)> {
        let (first, end) = self.spans[FIELDS];
        self.others[first as usize..end as usize].iter().map(|(start, end)| {
            let (name, value) = self.tokens[*start as usize..*end as usize].split_at(1);
            (Tokens(name).str().unwrap_or_default(), Tokens(value))
        })
    }

    /// All fields with their names, even those that are nil.
    pub(super) fn all(&self) -> impl Iterator<Item = (Option<Field>, &str, Tokens<'_, 'a>)> {
        let known = Field::ALL.into_iter().filter(|field| self.spans[*field as usize].1 > 0);
        let known = known.map(|field| (Some(field), field.name(), self.value(field)));
        known.chain(self.others().map(|(name, value)| (None, name, value)))
    }

    /// The value of `field`; `None` if there is none or it is nil.
    #[inline(always)]
    pub(super) fn get(&self, field: Field) -> Option<Tokens<'_, 'a>> {
        let (start, end) = self.spans[field as usize];
        if end == 0 {
            return None;
        }
        let tokens = Tokens(&self.tokens[start as usize..end as usize]);
        (!tokens.is_nil()).then_some(tokens)
    }

    /// The value of `field`, nil if there is none.
    pub(super) fn value(&self, field: Field) -> Tokens<'_, 'a> {
        self.get(field).unwrap_or(Tokens::NIL)
    }

    /// Whether it has any field after [`Field::Value`], or one of an unknown name.
    #[inline]
    pub(super) fn has_extras(&self) -> bool {
        self.spans[Field::Error as usize..].iter().fold(0, |any, span| any | span.1) != 0
    }

    /// The flags that the event adds to its operation.
    pub(super) fn marks(&self) -> Marks {
        let is_set = |field| {
            self.get(field).is_some_and(|flag| match flag.value() {
                Value::Bool(flag) => flag,
                Value::Str(word) => word.eq_ignore_ascii_case("true"),
                Value::List(log) => field == Field::RebalanceLog && !log.is_empty(),
                other => other == Value::Int(1),
            })
        };
        let class = self.get(Field::ErrorClass).and_then(|it| ErrorClass::from_word(it.str()?));
        class.map(Marks::of_error).unwrap_or_default()
            | Marks::FINAL.when(is_set(Field::Final))
            | Marks::SEEK_TO_BEGINNING.when(is_set(Field::SeekToBeginning))
            | Marks::REBALANCED.when(is_set(Field::RebalanceLog))
    }

    /// Copies the value of one field to another.
    pub(super) fn copy(&mut self, from: Field, to: Field) {
        self.spans[to as usize] = self.spans[from as usize];
    }

    /// An empty row for other bytes, which reuses the memory.
    pub(super) fn recycle<'b>(self) -> Row<'b> {
        Row { tokens: recycle(self.tokens), habit: self.habit, ..Row::default() }
    }
}
