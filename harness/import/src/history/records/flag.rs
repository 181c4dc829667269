//! [`Flags`]: fields that are true if an operation succeeded.
//!
//! False may mean more than one thing. Go writes it for every field that was not set, or leaves the
//! field out; and its programs use `Ok` for "found" and "swapped" as well as for "no error". So
//! operations count as successful until all records of the file show which it is.
//!
//! If a flag is false in some writes and true in others, false means `info`. If it is false in all
//! writes, or beside an empty error, then a read found nothing, a compare-and-set was refused, and
//! a write succeeded. If it is either true or absent, absent means false in updates.

use danso_vocab::Status;
use rustc_hash::FxHashMap;

use super::row::{LateError, NONE, Row};
use super::store::RecordStore;
use crate::history::fields::{FieldId, Fields, option, words};

/// One field with a truth value.
struct Flag {
    id: FieldId,
    /// The outcome that the user gave false.
    given: Option<Status>,
    /// By row of the file, as far as the last one that has the field.
    values: Vec<Option<bool>>,
    /// Whether it is a part of Porcupine's output.
    nested: bool,
    /// Whether another field reports errors, so that this one need not.
    beside_errors: bool,
}

/// One occurrence of a flag.
pub(super) struct Occurrence {
    pub(super) id: FieldId,
    pub(super) given: Option<Status>,
    pub(super) value: bool,
    pub(super) nested: bool,
    pub(super) beside_errors: bool,
}

/// The flags of one file.
#[derive(Default)]
pub(super) struct Flags(Vec<Flag>);

/// What the otherwise successful operations of one name show.
#[derive(Clone, Copy, Default)]
struct FlagCounts {
    trues: u64,
    falses: u64,
    /// Whether one has a result although its flag is false.
    false_with_result: bool,
}

impl Flags {
    /// Adds the value of a flag in this row of the file.
    pub(super) fn add(&mut self, row: usize, occurrence: &Occurrence) {
        let Occurrence { id, given, value, nested, beside_errors } = *occurrence;
        let at = self.0.iter().position(|flag| flag.id == id).unwrap_or_else(|| {
            self.0.push(Flag { id, given, values: Vec::new(), nested, beside_errors });
            self.0.len() - 1
        });
        let flag = &mut self.0[at];
        flag.beside_errors |= beside_errors;
        flag.values.resize(row, None);
        flag.values.push(Some(value));
    }

    /// Gives the rows of the current file their outcomes. Returns notices for the user.
    ///
    /// # Errors
    /// If false in a read may mean two things, and that may change the verdict.
    pub(super) fn settle(
        &mut self,
        store: &mut RecordStore,
        fields: &Fields,
    ) -> Result<Vec<String>, LateError> {
        let mut flags = std::mem::take(&mut self.0);
        // A timeout leaves the flag for refusals unset, too.
        flags.sort_by_key(|flag| flag.given == Some(Status::Fail));
        let mut notices = Vec::new();
        for flag in flags {
            flag.settle(store, fields.path(flag.id), &mut notices)?;
        }
        Ok(notices)
    }
}

impl Flag {
    fn settle(
        &self,
        store: &mut RecordStore,
        path: &str,
        notices: &mut Vec<String>,
    ) -> Result<(), LateError> {
        let first = store.rows.len() - store.current().len();
        let (nil, unknown) = (store.nil(), store.reason("false"));
        let mismatch = store.reason("mismatch");
        let refused = store.reason(&format!("{path}: false"));
        let names: Vec<String> = store.fs.iter().cloned().collect();
        let has_result =
            |store: &RecordStore, row: &Row| row.ret != nil && store.zero(row.ret).is_none();
        let mut evidence = vec![FlagCounts::default(); names.len()];
        for (row, value) in store.rows[first..].iter().zip(&self.values) {
            let evidence = &mut evidence[row.f as usize];
            match value.filter(|_| row.status == Status::Ok) {
                Some(true) => evidence.trues += 1,
                Some(false) => {
                    evidence.falses += 1;
                    evidence.false_with_result |= has_result(store, row);
                }
                None => {}
            }
        }
        let unset = self.unset(&names, &evidence);
        let is_update = |f: usize| names[f] != "cas" && !words::answers(&names[f]);
        let mixed = |f: usize| is_update(f) && evidence[f].trues > 0 && evidence[f].falses > 0;
        let open = self.nested && self.given.is_none() && !(0..names.len()).any(mixed);
        // It is about what an operation found, not about whether it got a response.
        let observes = open && (self.beside_errors || unset.contains(&true));
        let omitted = !self.values.contains(&Some(false));
        let filled =
            if open && !observes { filled(store, first, nil) } else { FxHashMap::default() };
        let mut note = |text: String| {
            if !notices.contains(&text) {
                notices.push(text);
            }
        };
        for at in first..store.rows.len() {
            let (row, f) = (store.rows[at], store.rows[at].f as usize);
            let (name, read) = (&names[f], words::answers(&names[f]));
            match self.values.get(at - first).copied().flatten() {
                _ if row.status != Status::Ok => continue,
                Some(false) if unset[f] => {
                    note(format!(
                        "`{path}` is never true for `{name}`, so it is taken as not set there"
                    ));
                    continue;
                }
                Some(false) => {}
                None if omitted
                    && evidence[f].trues > 0
                    && (!read || self.given.is_some() && row.ret == nil) =>
                {
                    note(format!("`{path}` is true or absent, so absent is read as false"));
                }
                _ => continue,
            }
            let empty = read && !has_result(store, &row);
            let (status, ret) = match self.given {
                Some(Status::Fail) if name == "cas" => (Status::Fail, mismatch),
                Some(status) => (status, refused),
                None if observes && empty => {
                    note(format!(
                        "a read for which `{path}` is false found nothing and returns nil"
                    ));
                    (Status::Ok, nil)
                }
                None if observes && name == "cas" => {
                    note(format!("a `cas` for which `{path}` is false was refused"));
                    (Status::Fail, mismatch)
                }
                None if empty && filled.get(&row.key).is_some_and(|time| *time <= row.end) => {
                    let (found, ok) = (option(path, "found"), option(path, "ok"));
                    let message = format!(
                        "`{path}` is false in this `{name}`: add {found} if it found nothing, or {ok} if it got no response"
                    );
                    return Err(store.fault(row.line, message));
                }
                None => {
                    let fail = option(&format!("{path}:false"), "fail");
                    note(format!(
                        "operations for which `{path}` is false may have taken effect; if they certainly did not, add {fail}"
                    ));
                    (Status::Info, unknown)
                }
            };
            (store.rows[at].status, store.rows[at].ret) = (status, ret);
        }
        Ok(())
    }

    /// By operation name: whether the flag is false only because it is not about that operation.
    fn unset(&self, names: &[String], evidence: &[FlagCounts]) -> Vec<bool> {
        let all = || names.iter().zip(evidence);
        let read = |name: &str| words::answers(name);
        let only_cas = all().any(|(name, seen)| name == "cas" && seen.trues + seen.falses > 0)
            && all().all(|(name, seen)| name == "cas" || seen.trues == 0)
            && all().any(|(name, seen)| read(name) && seen.falses > 0);
        let anywhere = all().any(|(_, seen)| seen.trues > 0);
        let shown =
            all().any(|(name, seen)| read(name) && seen.trues == 0 && seen.false_with_result);
        let each = all().map(|(name, seen)| match () {
            () if name == "cas" || seen.trues > 0 || seen.falses == 0 => false,
            () if only_cas && (self.nested || self.given.is_some()) => true,
            () if read(name) => seen.false_with_result && (self.nested || self.given.is_some()),
            () => {
                let likely =
                    self.beside_errors || anywhere && seen.falses > 1 || shown && !anywhere;
                self.nested && self.given.is_none() && likely
            }
        });
        each.collect()
    }
}

/// By key: the earliest start of an operation that shows that it has a value.
fn filled(store: &RecordStore, first: usize, nil: u32) -> FxHashMap<u32, u64> {
    let mut filled = FxHashMap::default();
    for row in store.rows[first..].iter().filter(|row| row.status == Status::Ok) {
        let value = if words::answers(store.fs.get(row.f)) { row.ret } else { row.arg };
        if value != nil && value != NONE && store.zero(value).is_none() {
            let time = filled.entry(row.key).or_insert(row.start);
            *time = row.start.min(*time);
        }
    }
    filled
}
