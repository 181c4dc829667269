//! [`Survey`]: statistics about unused fields, in bounded memory.

use std::borrow::Cow;
use std::hash::Hasher;

use danso_vocab::codec::json;
use danso_vocab::{Status, Value};
use rustc_hash::{FxHashMap, FxHashSet, FxHasher};

use super::names::Topic;
use super::{FieldId, Role, outcomes, words};

/// The number of different values of a field that are counted.
const MAX_DISTINCT_VALUES: usize = 32;
/// The number of occurrences of a field that are kept, and that of all fields.
const MAX_SAMPLES: usize = 16_384;
const MAX_TOTAL_SAMPLES: usize = 1 << 20;
/// The number of operation names that are distinguished. Further ones count as one.
const MAX_OP_NAMES: usize = 64;

/// A file among the merged ones, and a line in it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(in super::super) struct Place {
    pub(in super::super) source: usize,
    pub(in super::super) line: u32,
}

/// What the used fields of a record or event say. Values are given by their [`digest`].
#[derive(Clone, Copy, Debug)]
pub(in super::super) struct Facts<'a> {
    pub(in super::super) f: &'a str,
    /// `None` for an invocation.
    pub(in super::super) status: Option<Status>,
    /// Whether a field states the outcome.
    pub(in super::super) stated: bool,
    pub(in super::super) client: Option<u32>,
    pub(in super::super) key: Option<u64>,
    pub(in super::super) arg: Option<u64>,
    pub(in super::super) ret: Option<u64>,
    /// Whether there is a field for the result, even an empty one.
    pub(in super::super) has_result_field: bool,
    /// Whether the argument is a list or a map, which may contain keys.
    pub(in super::super) compound: bool,
    /// Start and end in any unit.
    pub(in super::super) span: Option<(u64, u64)>,
    pub(in super::super) place: Place,
}

/// An operation of the history.
pub(in super::super) struct Summary<'a> {
    pub(in super::super) f: &'a str,
    pub(in super::super) status: Status,
    pub(in super::super) arg: Cow<'a, Value>,
    pub(in super::super) ret: Cow<'a, Value>,
}

/// A hash of a value as text. White space does not count, so JSON may be written in any way.
pub(in super::super) fn digest(text: &str) -> u64 {
    let mut hasher = FxHasher::default();
    let bytes = text.bytes().filter(|byte| !byte.is_ascii_whitespace());
    bytes.for_each(|byte| hasher.write_u8(byte));
    hasher.finish()
}

/// The [`digest`] of a value; `None` for nil.
pub(super) fn from_value(value: &Value) -> Option<u64> {
    match value {
        Value::Nil => None,
        Value::Str(text) => Some(digest(text)),
        other => Some(digest(&json::to_string(other))),
    }
}

/// How often a field has a value in the operations of one name.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Usage {
    pub(super) all: u64,
    pub(super) ok: u64,
    pub(super) without_value: u64,
    /// Among those that succeeded.
    pub(super) without_result: u64,
    pub(super) with_result_field: u64,
    /// Those for which another field states the success.
    pub(super) stated: u64,
    /// How often it is false and true among those that succeeded, and where first.
    pub(super) truths: [(u64, Place); 2],
    pub(super) first: Place,
}

/// One value of a field.
#[derive(Debug)]
pub(super) struct ValueCount {
    pub(super) text: String,
    hash: u64,
    truth: Option<bool>,
    /// The number of operations with it that succeeded, and that failed.
    pub(super) ok: u64,
    pub(super) failed: u64,
    /// The first of these.
    pub(super) place: Place,
}

/// An unused field.
#[derive(Debug, Default)]
pub(super) struct Unused {
    pub(super) path: String,
    pub(super) topic: Topic,
    /// Whether it is an object whose fields are surveyed, too.
    pub(super) is_object: bool,
    /// By operation name.
    pub(super) usage: Vec<Usage>,
    pub(super) values: Vec<ValueCount>,
    /// Whether it has more values than those.
    pub(super) has_more: bool,
    /// Whether some value is neither a number nor a date, and whether one is a fraction.
    pub(super) has_text: bool,
    pub(super) has_fraction: bool,
    /// The first value that reports a failure of an operation whose outcome no field states.
    pub(super) failure: Option<(String, Place)>,
    /// Occurrences: a position in [`Survey::samples`], and the digest of the value.
    pub(super) samples: Vec<(usize, u64)>,
}

/// All operations of one name.
#[derive(Debug, Default)]
pub(super) struct Total {
    pub(super) f: String,
    pub(super) all: u64,
    pub(super) ok: u64,
    pub(super) with_value: u64,
    pub(super) with_list: u64,
    pub(super) with_result: u64,
}

/// A field of the current record.
struct Pending {
    field: usize,
    hash: u64,
    value: Option<usize>,
    failure: Option<String>,
}

#[derive(Default)]
pub(super) struct Survey {
    /// By [`FieldId`]: the position in `fields`.
    positions: Vec<Option<usize>>,
    pub(super) fields: Vec<Unused>,
    pending: Vec<Pending>,
    fs: FxHashMap<String, usize>,
    pub(super) totals: Vec<Total>,
    /// The records that fields refer to, each with the position of its name in `totals`.
    pub(super) samples: Vec<(usize, Facts<'static>)>,
    kept: usize,
    /// The digests of arguments, and of results.
    pub(super) written: FxHashSet<u64>,
    pub(super) returned: FxHashSet<u64>,
}

impl Survey {
    /// Adds a field of the current record.
    pub(super) fn add(&mut self, id: FieldId, path: &str, text: Option<&str>, is_object: bool) {
        if self.positions.len() <= id.index() {
            self.positions.resize(id.index() + 1, None);
        }
        let at = *self.positions[id.index()].get_or_insert_with(|| {
            let (path, topic) = (path.to_owned(), Topic::new(path));
            self.fields.push(Unused { path, topic, ..Unused::default() });
            self.fields.len() - 1
        });
        let field = &mut self.fields[at];
        field.is_object |= is_object;
        let Some(text) = text.filter(|text| !matches!(*text, "" | "[]" | "{}")) else { return };
        let hash = digest(text);
        let mut value = field.values.iter().position(|seen| seen.hash == hash);
        if value.is_none() {
            let number = !outcomes::is_text(text);
            field.has_text |= !number;
            field.has_fraction |= number && !text.ends_with(".0") && text.contains(['.', ',']);
            if field.values.len() < MAX_DISTINCT_VALUES {
                value = Some(field.values.len());
                let (truth, text) = (words::truth(text), text.chars().take(80).collect());
                let place = Place::default();
                field.values.push(ValueCount { text, hash, truth, ok: 0, failed: 0, place });
            } else {
                field.has_more = true;
            }
        }
        let prose = field.topic == Topic::Message || value.is_none() && !field.topic.is_metadata();
        let failure = prose && field.has_text && field.failure.is_none() && !is_object;
        let failure =
            (failure && words::reports_failure(text)).then(|| text.chars().take(80).collect());
        self.pending.push(Pending { field: at, hash, value, failure });
    }

    /// Whether an unused field of the current record has a value.
    pub(super) fn is_pending(&self) -> bool {
        !self.pending.is_empty()
    }

    pub(super) fn discard(&mut self) {
        self.pending.clear();
    }

    /// The position of an operation name in `totals`.
    fn name(&mut self, f: &str) -> usize {
        if let Some(at) = self.fs.get(f) {
            return *at;
        }
        if self.totals.len() < MAX_OP_NAMES {
            self.fs.insert(f.to_owned(), self.totals.len());
            self.totals.push(Total { f: super::names::brief(f), ..Total::default() });
        }
        self.totals.len() - 1
    }

    /// Ends the current record.
    pub(super) fn commit(&mut self, facts: &Facts<'_>) {
        let f = self.name(facts.f);
        let (ok, failed) = (facts.status == Some(Status::Ok), facts.status == Some(Status::Fail));
        let mut sampled = false;
        for Pending { field, hash, value, failure } in self.pending.drain(..) {
            let field = &mut self.fields[field];
            if field.usage.len() <= f {
                field.usage.resize(f + 1, Usage::default());
            }
            let usage = &mut field.usage[f];
            if usage.all == 0 {
                usage.first = facts.place;
            }
            usage.all += 1;
            usage.ok += u64::from(ok);
            usage.stated += u64::from(ok && facts.stated);
            usage.without_value += u64::from(facts.arg.is_none());
            usage.without_result += u64::from(ok && facts.ret.is_none());
            usage.with_result_field += u64::from(ok && facts.has_result_field);
            if let Some(seen) = value.map(|at| &mut field.values[at]).filter(|_| ok || failed) {
                if seen.ok + seen.failed == 0 {
                    seen.place = facts.place;
                }
                seen.ok += u64::from(ok);
                seen.failed += u64::from(failed);
                if let Some(truth) = seen.truth.filter(|_| ok) {
                    let (count, place) = &mut usage.truths[usize::from(truth)];
                    *place = if *count == 0 { facts.place } else { *place };
                    *count += 1;
                }
            }
            if let Some(text) = failure.filter(|_| ok && !facts.stated) {
                field.failure = Some((text, facts.place));
            }
            // In a file that is sorted by this field, its second value may come late.
            let changed = field.samples.last().is_some_and(|(_, last)| *last != hash);
            if field.samples.len() < MAX_SAMPLES * (1 + usize::from(changed))
                && self.kept < MAX_TOTAL_SAMPLES
            {
                field.samples.push((self.samples.len(), hash));
                self.kept += 1;
                sampled = true;
            }
        }
        if sampled {
            let Facts { status, stated, client, key, arg, ret, .. } = *facts;
            let Facts { has_result_field, compound, span, place, .. } = *facts;
            let facts = Facts {
                f: "",
                status,
                stated,
                client,
                key,
                arg,
                ret,
                has_result_field,
                compound,
                span,
                place,
            };
            self.samples.push((f, facts));
        }
    }

    /// Notes that all values have their keys within them.
    pub(super) fn mark_compound(&mut self) {
        for (_, facts) in &mut self.samples {
            facts.compound = true;
        }
    }

    /// Whether any unused field has a value.
    pub(super) fn has_values(&self) -> bool {
        !self.samples.is_empty()
    }

    /// Counts all operations, with or without unused fields.
    pub(super) fn count<'a>(&mut self, operations: impl Iterator<Item = Summary<'a>>) {
        for (at, Summary { f, status, arg, ret }) in operations.enumerate() {
            let f = self.name(f);
            let total = &mut self.totals[f];
            total.all += 1;
            total.ok += u64::from(status == Status::Ok);
            total.with_value += u64::from(!arg.is_nil());
            total.with_list += u64::from(arg.list().is_some());
            total.with_result +=
                u64::from(!ret.is_nil() && !ret.str().is_some_and(words::confirms));
            if at < 4 * MAX_SAMPLES {
                let parts = |value: &Value| -> Vec<u64> {
                    let elements = value.list().unwrap_or_default().iter().take(4);
                    elements.chain([value]).filter_map(from_value).collect()
                };
                self.written.extend(parts(&arg));
                self.returned.extend(parts(&ret));
            }
        }
        // A field of updates only may be the argument that they lack.
        for field in &self.fields {
            let mut totals = self.totals.iter().enumerate();
            if totals.all(|(f, total)| field.usage(f).all == 0 || !words::answers(&total.f)) {
                let lacking =
                    field.samples.iter().filter(|(at, _)| self.samples[*at].1.arg.is_none());
                self.written.extend(lacking.map(|(_, hash)| *hash));
            }
        }
    }

    /// The paths of all unused fields, without objects whose fields are among them.
    pub(super) fn names(&self) -> Vec<&str> {
        let parents: FxHashSet<&str> =
            self.fields.iter().filter_map(|field| Some(field.path.rsplit_once('.')?.0)).collect();
        let shown = |field: &&Unused| !field.is_object || !parents.contains(&*field.path);
        self.fields.iter().filter(shown).map(|field| &*field.path).collect()
    }

    /// The fields of the current record that could have this role.
    pub(super) fn pending_names(&self, role: Role) -> Vec<&str> {
        candidates(self.pending.iter().map(|pending| &self.fields[pending.field]), role)
    }

    /// The names of all fields that may have this role.
    pub(super) fn names_for(&self, role: Role) -> Vec<&str> {
        candidates(self.fields.iter().filter(|field| !field.values.is_empty()), role)
    }
}

/// The fields that could have this role, the most likely first.
fn candidates<'a>(fields: impl Iterator<Item = &'a Unused>, role: Role) -> Vec<&'a str> {
    let time = matches!(role, Role::Start | Role::End | Role::Latency);
    let fits = |field: &&Unused| match time {
        true => !field.has_text || field.topic == Topic::Measure,
        false => !field.is_object,
    };
    let likely = |field: &Unused| {
        let is_operation = |seen: &ValueCount| {
            let f = seen.text.to_lowercase();
            words::answers(&f) || words::stores(&f)
        };
        match time {
            true => u8::from(field.topic == Topic::Measure),
            false => u8::from(field.has_text) + u8::from(field.values.iter().any(is_operation)),
        }
    };
    let mut fields: Vec<&Unused> = fields.filter(fits).collect();
    fields.sort_by_key(|field| std::cmp::Reverse(likely(field)));
    if fields.first().is_some_and(|field| likely(field) == 2) {
        fields.retain(|field| likely(field) == 2);
    }
    fields.into_iter().map(|field| &*field.path).collect()
}

impl Unused {
    /// Its use in the operations of one name.
    pub(super) fn usage(&self, f: usize) -> Usage {
        self.usage.get(f).copied().unwrap_or_default()
    }

    /// Whether all its values are truth values.
    pub(super) fn is_flag(&self) -> bool {
        !self.has_more
            && outcomes::is_boolean(&self.path, self.values.iter().map(|seen| &*seen.text))
    }
}
