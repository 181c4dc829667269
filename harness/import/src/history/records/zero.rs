//! [`Zeros`]: Go writes `""`, `0` or `false` where other languages write nothing.
//!
//! A zero is only taken for "nothing" where it cannot be a value that was stored, so a read that
//! returns it after another value was written stays an anomaly.

use danso_vocab::reading::Datum;
use danso_vocab::{Status, Value};

use super::row::NONE;
use super::store::RecordStore;
use crate::history::fields::words::{answers, reads, removes, steps};

/// What the records show about zero values.
#[derive(Default)]
pub(super) struct Zeros {
    /// Whether they look like Go's: they have an input with fields, or reads with a zero argument.
    pub(super) present: bool,
    /// Whether a field says if a read found a value.
    pub(super) has_found: bool,
    /// A zero that a read returned without saying that it found it.
    pub(super) read: Option<u32>,
}

impl Zeros {
    /// Replaces zeros that stand for nothing. Returns whether a missing key reads as zero.
    pub(super) fn settle(&self, store: &mut RecordStore, notices: &mut Vec<String>) -> bool {
        if !self.present {
            return false;
        }
        let nil = store.nil();
        let names: Vec<String> = store.fs.iter().cloned().collect();
        for (f, name) in (0..).zip(&names).filter(|(_, name)| answers(name) || steps(name)) {
            let mut args = store.rows.iter().filter(|row| row.f == f).map(|row| row.arg);
            if args.all(|arg| arg == nil || store.zero(arg).is_some()) {
                store.rows.iter_mut().filter(|row| row.f == f).for_each(|row| row.arg = nil);
            }
            if removes(name) && !self.has_found {
                empty(store, f, nil, notices);
            }
        }
        let others = ["write", "put", "append", "delete", "cas"];
        if !names.iter().all(|name| reads(name) || others.contains(&name.as_str())) {
            return false;
        }
        let cas = names.iter().position(|name| name == "cas").map_or(NONE, |f| f as u32);
        let expected = |store: &RecordStore, wanted: &dyn Fn(&Value) -> bool| {
            let mut args =
                store.rows.iter().filter(|row| row.f == cas).map(|row| store.values.get(row.arg));
            args.find_map(|arg| Some(arg.pair()?.0).filter(|old| wanted(old)).cloned())
        };
        let zeros = [Value::from(""), Value::Int(0), Value::Bool(false)];
        let old = expected(store, &|old| zeros.contains(old));
        let reads_nil = store
            .rows
            .iter()
            .any(|row| row.status == Status::Ok && row.ret == nil && reads(&names[row.f as usize]));
        if reads_nil || expected(store, &Value::is_nil).is_some() {
            old.inspect(|zero| absent(store, cas, zero, notices));
            return false;
        }
        let Some(zero) = self.read.and_then(|id| store.zero(id)).or(old) else { return false };
        // The model `kv` deletes by restoring the initial value, the model `register` by writing nil.
        if let Some(delete) = names.iter().position(|name| name == "delete")
            && names.iter().any(|name| name == "read")
        {
            let (write, zero) = (store.f("write"), store.value(Datum::Given(zero)));
            let deletes = store.rows.iter_mut().filter(|row| row.f as usize == delete);
            deletes.for_each(|row| (row.f, row.arg) = (write, zero));
        }
        true
    }
}

/// Whether some operation may have stored this value.
fn is_stored(store: &RecordStore, value: &Value) -> bool {
    let mut args = store.rows.iter().filter(|row| row.status != Status::Fail);
    args.any(|row| {
        let (arg, name) = (store.values.get(row.arg), store.fs.get(row.f));
        match arg.pair().filter(|_| name == "cas") {
            Some((_, new)) => new == value,
            None => *arg == *value && !answers(name) && name != "delete",
        }
    })
}

/// A zero that is removed from a container, but never inserted, says that it was empty.
fn empty(store: &mut RecordStore, f: u32, nil: u32, notices: &mut Vec<String>) {
    let ok = store.rows.iter().filter(|row| row.f == f && row.status == Status::Ok);
    let Some((id, zero)) = ok.clone().find_map(|row| Some((row.ret, store.zero(row.ret)?))) else {
        return;
    };
    if ok.clone().all(|row| row.ret != nil) && !is_stored(store, &zero) {
        let rows = store.rows.iter_mut().filter(|row| row.f == f && row.status == Status::Ok);
        rows.filter(|row| row.ret == id).for_each(|row| row.ret = nil);
        let (name, zero) = (store.fs.get(f), danso_vocab::codec::json::to_string(&zero));
        notices
            .push(format!("{zero} is never inserted, so a `{name}` that returns it found nothing"));
    }
}

/// A zero that a compare-and-set expects, but that is never stored, stands for a missing key.
fn absent(store: &mut RecordStore, cas: u32, zero: &Value, notices: &mut Vec<String>) {
    if is_stored(store, zero) {
        return;
    }
    for at in 0..store.rows.len() {
        let row = store.rows[at];
        let arg = (row.f == cas).then(|| store.values.copy(row.arg));
        if let Some((_, new)) = arg.as_ref().and_then(Value::pair).filter(|(old, _)| *old == zero) {
            store.rows[at].arg = store.value(Datum::Given([Value::Nil, new.clone()].into()));
        }
    }
    let zero = danso_vocab::codec::json::to_string(zero);
    notices
        .push(format!("{zero} is never written, so a `cas` that expects it expects a missing key"));
}
