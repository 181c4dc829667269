//! [`Rows`]: transactions that write rows, read them by key, and search for them by value.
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
use danso_vocab::{History, Op, Status, Value};
use rustc_hash::FxHashMap;

use super::super::initial::Initial;

/// The micro-operations.
const MOPS: [&str; 5] = ["w", "insert", "delete", "r", "rp"];

/// See the [module](self).
pub(super) struct Rows<'h> {
    /// In order of invocation.
    pub(super) txns: Vec<Txn<'h>>,
    /// Keys are text, since the result of a search is a map.
    keys: Numbers<String>,
    values: Numbers<Value>,
    predicates: Numbers<Value>,
    /// Whether the first transaction is the initial state.
    pub(super) has_initial: bool,
    /// By key: the value before all transactions, also before that one.
    pub(super) given: Vec<Option<u32>>,
}

pub(super) struct Txn<'h> {
    pub(super) op: Op<'h>,
    pub(super) steps: Vec<Step>,
}

/// What a transaction does. Reads without a known result are left out.
pub(super) enum Step {
    /// Sets a row, or removes it.
    Write { key: u32, value: Option<u32> },
    /// Reads a row.
    Read { key: u32, value: Option<u32> },
    /// Searches for rows; what it found is sorted by key.
    Search { predicate: u32, found: Vec<(u32, u32)> },
}

/// Numbers for items, in order of appearance.
struct Numbers<T> {
    numbers: FxHashMap<T, u32>,
    items: Vec<T>,
}

impl<T: Clone + Eq + Hash> Numbers<T> {
    fn new() -> Self {
        Numbers { numbers: FxHashMap::default(), items: Vec::new() }
    }

    fn of(&mut self, item: &T) -> u32 {
        if let Some(number) = self.numbers.get(item) {
            return *number;
        }
        let number = self.items.len() as u32;
        self.numbers.insert(item.clone(), number);
        self.items.push(item.clone());
        number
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

impl<'h> Rows<'h> {
    /// Reads the transactions of a history. Other operations are left out.
    ///
    /// # Errors
    /// If a transaction cannot be read: which one, and what was expected.
    pub(super) fn new(history: &'h History, initial: &Initial) -> Result<Rows<'h>, String> {
        if let Some(op) = history.unrecorded().next() {
            return Err(format!("the history does not say what {} wrote", op.id()));
        }
        let mut rows = Rows {
            txns: Vec::new(),
            keys: Numbers::new(),
            values: Numbers::new(),
            predicates: Numbers::new(),
            has_initial: false,
            given: Vec::new(),
        };
        for op in history.ops().filter(|op| is_txn(*op)) {
            match rows.steps(op) {
                Some(steps) => rows.txns.push(Txn { op, steps }),
                None if op.status() == Status::Fail => {}
                None => {
                    return Err(format!(
                        "cannot read `{}`: expected [[insert key value] [r key nil] [rp [= value] \
                         nil] …], answered with the same list and the rows that were found",
                        brief(op)
                    ));
                }
            }
        }
        if let Some((first, rest)) = rows.txns.split_first() {
            let (op, end) = (first.op, first.op.res_rank());
            rows.has_initial =
                op.f() == "init" && op.is_ok() && rest.iter().all(|txn| txn.op.inv_rank() > end);
        }
        initial.0.map().into_iter().flatten().for_each(|(key, _)| _ = rows.keys.of(key));
        for key in 0..rows.keys() as u32 {
            let value = rows.value(initial.of(&rows.key(key).into()));
            rows.given.push(value);
        }
        Ok(rows)
    }

    /// The steps of a transaction; `None` if it has another form.
    fn steps(&mut self, op: Op<'h>) -> Option<Vec<Step>> {
        let arg = op.arg();
        if let (Value::Map(rows), "init") = (&*arg, op.f()) {
            let set =
                |(key, value)| Step::Write { key: self.keys.of(key), value: self.value(value) };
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
                    steps.push(Step::Write { key: self.row(object), value: self.value(value) });
                }
                ("delete", _) => steps.push(Step::Write { key: self.row(object), value: None }),
                ("r", Some(value)) => {
                    steps.push(Step::Read { key: self.row(object), value: self.value(value) });
                }
                ("rp", Some(result)) => {
                    let predicate = self.predicates.of(object);
                    satisfies(object, &Value::Nil)?;
                    let mut found = Vec::new();
                    for (key, value) in result.map()? {
                        if satisfies(object, value) != Some(true) {
                            return None;
                        }
                        found.push((self.keys.of(key), self.values.of(value)));
                    }
                    found.sort_unstable();
                    steps.push(Step::Search { predicate, found });
                }
                ("r" | "rp", None) => {}
                _ => return None,
            }
        }
        Some(steps)
    }

    fn row(&mut self, key: &Value) -> u32 {
        match key {
            Value::Str(text) => self.keys.of(text),
            other => self.keys.of(&other.to_string()),
        }
    }

    fn value(&mut self, value: &Value) -> Option<u32> {
        (!value.is_nil()).then(|| self.values.of(value))
    }

    /// The number of keys.
    pub(super) fn keys(&self) -> usize {
        self.keys.items.len()
    }

    pub(super) fn key(&self, key: u32) -> &str {
        &self.keys.items[key as usize]
    }

    /// The number of predicates.
    pub(super) fn predicates(&self) -> usize {
        self.predicates.items.len()
    }

    fn predicate(&self, predicate: u32) -> &Value {
        &self.predicates.items[predicate as usize]
    }

    /// What a search looks for: `rows with 5`.
    pub(super) fn sought(&self, predicate: u32) -> String {
        match self.predicate(predicate).list() {
            Some([_, value]) => format!("rows with {value}"),
            Some([_, divisor, rest]) => format!("rows with {rest} mod {divisor}"),
            _ => "all rows".to_owned(),
        }
    }

    /// What a number of a value stands for; nil if there is no row.
    pub(super) fn shown(&self, value: Option<u32>) -> &Value {
        value.map_or(&Value::Nil, |value| &self.values.items[value as usize])
    }

    /// Whether a search shows a row that has this value.
    pub(super) fn finds(&self, predicate: u32, value: Option<u32>) -> bool {
        value.is_some() && satisfies(self.predicate(predicate), self.shown(value)) == Some(true)
    }

    /// A transaction in a few words.
    pub(super) fn summary(&self, txn: u32) -> String {
        const SHOWN: usize = 4;
        let steps = &self.txns[txn as usize].steps;
        let words = steps.iter().take(SHOWN).map(|step| match step {
            Step::Write { key, value: None } => format!("delete {}", self.key(*key)),
            Step::Write { key, value } => format!("set {} {}", self.key(*key), self.shown(*value)),
            Step::Read { key, value } => format!("r {} {}", self.key(*key), self.shown(*value)),
            Step::Search { predicate, found } => {
                format!("find {}: {}", self.sought(*predicate), found.len())
            }
        });
        let more = if steps.len() > SHOWN { ", …" } else { "" };
        brief(words.collect::<Vec<_>>().join(", ") + more)
    }
}
