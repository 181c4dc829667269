//! One entry of a journal, as services and deciders write it.

use std::collections::BTreeMap;

use danso_vocab::Value;

/// The kind of an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum EntryKind {
    Apply,
    Compensate,
    Null,
    /// No effect: a refusal if the flag is set, otherwise a repetition.
    Idle(bool),
    Begin,
    /// A decision: to commit if the flag is set, otherwise to abort.
    Decide(bool),
    /// The decider received the confirmation of an effect: of a compensation if the flag is set.
    Done(bool),
    /// The end of the saga: committed if the flag is set, otherwise aborted.
    End(bool),
}

/// A parsed entry.
pub(super) struct Entry<'h> {
    pub(super) saga: &'h str,
    pub(super) kind: EntryKind,
    pub(super) step: Option<&'h str>,
    pub(super) key: Option<&'h Value>,
    pub(super) after: u32,
    /// Its timestamp.
    pub(super) at: Option<&'h Value>,
    /// All fields of the entry.
    pub(super) fields: &'h BTreeMap<String, Value>,
}

impl<'h> Entry<'h> {
    /// Parses an entry. The error describes the problem without the position.
    pub(super) fn parse(value: &'h Value) -> Result<Entry<'h>, String> {
        let fields = value.map().ok_or_else(|| format!("{value} is not a map"))?;
        let (mut saga, mut kind, mut step, mut key, mut after) = (None, None, None, None, 0);
        let (mut outcome, mut action) = (None, None);
        for (name, value) in fields {
            match name.as_str() {
                "saga" => saga = value.str(),
                "kind" => kind = value.str(),
                "step" => step = value.str(),
                "key" => key = Some(value).filter(|key| !key.is_nil()),
                "outcome" => outcome = value.str(),
                "action" => action = value.str(),
                "after" => {
                    let fits = value.int().and_then(|i| u32::try_from(i).ok());
                    after =
                        fits.ok_or_else(|| format!("after is {value}, which is not a position"))?;
                }
                _ => {}
            }
        }
        let saga = saga.ok_or_else(|| format!("{value} names no saga"))?;
        let kind = match (kind.unwrap_or("none"), outcome, action) {
            ("apply", ..) => EntryKind::Apply,
            ("compensate", ..) => EntryKind::Compensate,
            ("null-compensation", ..) => EntryKind::Null,
            ("refuse" | "blocked", ..) => EntryKind::Idle(true),
            ("repeated", ..) => EntryKind::Idle(false),
            ("begin", ..) => EntryKind::Begin,
            ("decide", Some("commit"), _) => EntryKind::Decide(true),
            ("decide", Some("abort"), _) => EntryKind::Decide(false),
            ("done", _, Some("apply")) => EntryKind::Done(false),
            ("done", _, Some("compensate")) => EntryKind::Done(true),
            ("end", Some("committed"), _) => EntryKind::End(true),
            ("end", Some("aborted"), _) => EntryKind::End(false),
            (kind, ..) => {
                return Err(format!(
                    "{value}: its kind {kind} is none of apply, compensate, null-compensation, \
                     refuse, blocked, repeated, begin, decide (outcome commit or abort), done \
                     (action apply or compensate), end (outcome committed or aborted)"
                ));
            }
        };
        let at = fields.get("at").filter(|at| !at.is_nil());
        Ok(Entry { saga, kind, step, key, after, at, fields })
    }
}
