//! [`RowTxns`]: transactions that write rows, read them by key, and search for them by value.
//!
//! | micro-operation | meaning |
//! | --- | --- |
//! | `[w key value]`, `[insert key value]` | sets a row |
//! | `[delete key]` | removes it |
//! | `[r key nil]` | reads it; nil if there is none |
//! | `[rp predicate nil]` | all rows with a value that satisfies the predicate: `true`, `[= value]` or `[mod divisor remainder]` |
//!
//! The operation `init {key: value}` sets several rows. If it completed before any transaction was
//! invoked, it is the initial state.

use std::hash::Hash;

use danso_checkers_common::brief::brief;
use danso_checkers_common::index_types;
use danso_checkers_common::limits::CheckError;
use danso_vocab::{History, Op, Status, Value};
use index_vec::{Idx, IndexVec};
use rustc_hash::FxHashMap;

use crate::cases::Access;
use crate::ids::{KeyId, TxnId, TxnName, ValueId, indices};
use crate::initial::InitialValues;

/// The micro-operations.
const MOPS: [&str; 5] = ["w", "insert", "delete", "r", "rp"];

index_types! {
    /// The predicate of a search.
    pub(super) struct PredicateId;
}

/// See the [module](self).
pub(super) struct RowTxns<'h> {
    /// In order of invocation.
    pub(super) txns: IndexVec<TxnId, RowTxn<'h>>,
    /// Keys are text, since the result of a search is a map.
    keys: Interner<KeyId, String>,
    values: Interner<ValueId, Value>,
    predicates: Interner<PredicateId, Value>,
    /// The first transaction, if it is the initial state.
    pub(super) init: Option<TxnId>,
    /// The value of each key before all transactions, also before that one.
    pub(super) given: IndexVec<KeyId, Option<ValueId>>,
}

pub(super) struct RowTxn<'h> {
    pub(super) op: Op<'h>,
    pub(super) steps: Vec<RowMop>,
}

/// What a transaction does. Reads without a known result are left out.
pub(super) enum RowMop {
    /// Sets a row, or removes it.
    Write { key: KeyId, value: Option<ValueId> },
    /// Reads a row.
    Read { key: KeyId, value: Option<ValueId> },
    /// Searches for rows; what it found is sorted by key.
    Search { predicate: PredicateId, found: Vec<(KeyId, ValueId)> },
}

/// Numbers items in order of appearance.
struct Interner<I: Idx, T> {
    ids: FxHashMap<T, I>,
    items: IndexVec<I, T>,
}

impl<I: Idx, T: Clone + Eq + Hash> Interner<I, T> {
    fn new() -> Self {
        Interner { ids: FxHashMap::default(), items: IndexVec::new() }
    }

    fn intern(&mut self, item: &T) -> I {
        if let Some(id) = self.ids.get(item) {
            return *id;
        }
        let id = self.items.push(item.clone());
        self.ids.insert(item.clone(), id);
        id
    }
}

/// Whether an operation is a transaction on rows.
pub(super) fn is_txn(op: Op<'_>) -> bool {
    let known = |mop: &Value| {
        let f = mop.list().and_then(|mop| mop.first()?.str());
        f.is_some_and(|f| MOPS.contains(&f))
    };
    matches!(op.f(), "txn" | "init")
        || op.arg().list().is_some_and(|mops| !mops.is_empty() && mops.iter().all(known))
}

/// Whether a value satisfies a predicate; `None` if there is no such predicate.
fn satisfies(predicate: &Value, value: &Value) -> Option<bool> {
    match (predicate, predicate.list()) {
        (Value::Bool(true), _) => Some(true),
        (Value::Str(text), _) if text == "true" => Some(true),
        (_, Some([f, other])) if f.str() == Some("=") => Some(value == other),
        (_, Some([f, Value::Int(divisor), Value::Int(rest)])) if f.str() == Some("mod") => {
            let found = |value: i64| value.checked_rem_euclid(*divisor) == Some(*rest);
            (*divisor != 0).then(|| value.int().is_some_and(found))
        }
        _ => None,
    }
}

impl<'h> RowTxns<'h> {
    /// Reads the transactions of a history. Other operations are left out.
    ///
    /// # Errors
    /// If a transaction cannot be read: which one, and what was expected.
    pub(super) fn new(
        history: &'h History,
        initial: &InitialValues,
    ) -> Result<RowTxns<'h>, CheckError> {
        if let Some(op) = history.unrecorded().next() {
            return Err(CheckError::Input(format!(
                "the history does not say what {} wrote",
                TxnName::from(op)
            )));
        }
        let mut rows = RowTxns {
            txns: IndexVec::new(),
            keys: Interner::new(),
            values: Interner::new(),
            predicates: Interner::new(),
            init: None,
            given: IndexVec::new(),
        };
        for op in history.ops().filter(|op| is_txn(*op)) {
            match rows.steps(op) {
                Some(steps) => _ = rows.txns.push(RowTxn { op, steps }),
                None if op.status() == Status::Fail => {}
                None => {
                    return Err(CheckError::Malformed(format!(
                        "cannot read `{}`: expected [[insert key value] [r key nil] [rp [= value] \
                         nil] …], answered with the same list and the rows that were found",
                        brief(op)
                    )));
                }
            }
        }
        if let Some((first, rest)) = rows.txns.split_first() {
            let (op, end) = (first.op, first.op.res_rank());
            let is_initial =
                op.f() == "init" && op.is_ok() && rest.iter().all(|txn| txn.op.inv_rank() > end);
            rows.init = is_initial.then_some(TxnId::new(0));
        }
        initial.0.map().into_iter().flatten().for_each(|(key, _)| _ = rows.keys.intern(key));
        for key in indices(rows.key_count()) {
            let value = rows.value(initial.get(&rows.key(key).into()));
            rows.given.push(value);
        }
        Ok(rows)
    }

    /// The steps of a transaction; `None` if it has another form.
    fn steps(&mut self, op: Op<'h>) -> Option<Vec<RowMop>> {
        let arg = op.arg();
        if let (Value::Map(rows), "init") = (&*arg, op.f()) {
            let set = |(key, value)| RowMop::Write {
                key: self.keys.intern(key),
                value: self.value(value),
            };
            return Some(rows.iter().map(set).collect());
        }
        let asked = arg.list()?;
        let ret = op.ret().filter(|ret| op.is_ok() && !ret.is_nil());
        let answered = match &ret {
            Some(ret) => Some(ret.list().filter(|answered| answered.len() == asked.len())?),
            None => None,
        };
        let mut steps = Vec::with_capacity(asked.len());
        for (at, mop) in asked.iter().enumerate() {
            let [f, object, rest @ ..] = mop.list()? else { return None };
            let result = match answered.map(|answered| answered[at].list()) {
                Some(Some([g, other, rest @ ..])) if g == f && other == object => {
                    Some(rest.first().unwrap_or(&Value::Nil))
                }
                Some(_) => return None,
                None => None,
            };
            match (f.str()?, result) {
                ("w" | "insert", _) => {
                    let [value] = rest else { return None };
                    steps.push(RowMop::Write { key: self.row(object), value: self.value(value) });
                }
                ("delete", _) => steps.push(RowMop::Write { key: self.row(object), value: None }),
                ("r", Some(value)) => {
                    steps.push(RowMop::Read { key: self.row(object), value: self.value(value) });
                }
                ("rp", Some(result)) => {
                    let predicate = self.predicates.intern(object);
                    satisfies(object, &Value::Nil)?;
                    let mut found = Vec::new();
                    for (key, value) in result.map()? {
                        if satisfies(object, value) != Some(true) {
                            return None;
                        }
                        found.push((self.keys.intern(key), self.values.intern(value)));
                    }
                    found.sort_unstable();
                    steps.push(RowMop::Search { predicate, found });
                }
                ("r" | "rp", None) => {}
                _ => return None,
            }
        }
        Some(steps)
    }

    fn row(&mut self, key: &Value) -> KeyId {
        match key {
            Value::Str(text) => self.keys.intern(text),
            other => self.keys.intern(&other.to_string()),
        }
    }

    fn value(&mut self, value: &Value) -> Option<ValueId> {
        (!value.is_nil()).then(|| self.values.intern(value))
    }

    pub(super) fn key_count(&self) -> usize {
        self.keys.items.len()
    }

    pub(super) fn key(&self, key: KeyId) -> &str {
        &self.keys.items[key]
    }

    pub(super) fn predicate_count(&self) -> usize {
        self.predicates.items.len()
    }

    fn predicate(&self, predicate: PredicateId) -> &Value {
        &self.predicates.items[predicate]
    }

    /// What a search looks for: `rows with value 5`.
    pub(super) fn describe_predicate(&self, predicate: PredicateId) -> String {
        match self.predicate(predicate).list() {
            Some([_, value]) => format!("rows with value {value}"),
            Some([_, divisor, rest]) => format!("rows with value {rest} mod {divisor}"),
            _ => "all rows".to_owned(),
        }
    }

    /// The value with this id; nil if there is no row.
    pub(super) fn shown(&self, value: Option<ValueId>) -> &Value {
        value.map_or(&Value::Nil, |value| &self.values.items[value])
    }

    /// Whether a search shows a row that has this value.
    pub(super) fn finds(&self, predicate: PredicateId, value: Option<ValueId>) -> bool {
        value.is_some() && satisfies(self.predicate(predicate), self.shown(value)) == Some(true)
    }

    /// The reads and writes of a transaction.
    pub(super) fn accesses(&self, txn: TxnId) -> Vec<Access> {
        let text = |step: &RowMop| match step {
            RowMop::Write { key, value: None } => format!("delete row {}", self.key(*key)),
            RowMop::Write { key, value } => {
                format!("set row {} to {}", self.key(*key), self.shown(*value))
            }
            RowMop::Read { key, value } => {
                format!("read row {} as {}", self.key(*key), self.shown(*value))
            }
            RowMop::Search { predicate, found } => {
                format!(
                    "search for {} ({} found)",
                    self.describe_predicate(*predicate),
                    found.len()
                )
            }
        };
        let access = |step: &RowMop| {
            let key = match step {
                RowMop::Write { key, .. } | RowMop::Read { key, .. } => Some(*key),
                RowMop::Search { .. } => None,
            };
            Access { key, is_write: matches!(step, RowMop::Write { .. }), text: text(step) }
        };
        self.txns[txn].steps.iter().map(access).collect()
    }
}
