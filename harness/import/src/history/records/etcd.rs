//! Requests of etcd's robustness tests (`operations.json`) as operations on single keys.
//!
//! Every request takes effect at one instant, on all its keys. Its effect on each key is therefore
//! linearizable, too, and becomes an operation on that key. The converse does not hold: if a
//! request writes several keys, an operation unknown to every model keeps the verdict from being
//! valid.

mod request;

use std::collections::BTreeMap;

use danso_vocab::codec::ReadError;
use danso_vocab::reading::Datum;
use danso_vocab::{Status, Value};
use rustc_hash::FxHashMap;
use serde::Deserialize;

use super::object::fields;
use super::row::{NONE, RecordBody};
use super::store::RecordStore;
use request::{Answer, Put, Range, Request, Response, Txn, TxnResponse};

const KINDS: [&str; 6] = ["range", "txn", "leaseGrant", "leaseRevoke", "defragment", "compact"];

/// What a request found on a key before it changed it.
#[derive(Clone, Debug, PartialEq)]
enum Found {
    Anything,
    Value(Value),
    /// The value of this revision.
    Revision(i64),
}

/// What a request does to one key.
struct KeyAccess {
    found: Found,
    new: Option<Value>,
}

/// What is known from all requests.
#[derive(Default)]
pub(super) struct Etcd {
    /// The value that a key had from a revision on.
    revisions: FxHashMap<(u32, i64), u32>,
    /// Rows that depend on the value of a revision: the row, the key and the revision.
    pending: Vec<(usize, u32, i64)>,
    requests: u64,
    left_out: u64,
    ranges: u64,
    leases: u64,
}

/// Whether the input of an operation is a request to etcd.
pub(super) fn is_request(input: &str) -> bool {
    let (mut kind, mut part) = (false, false);
    let read = fields(input, |name, cell| match name {
        "Type" => kind = cell.text().is_some_and(|kind| KINDS.contains(&kind.as_ref())),
        "Txn" | "Range" | "LeaseGrant" | "Defragment" => part = true,
        _ => {}
    });
    read.is_some() && kind && part
}

fn parse<'a, T: Deserialize<'a>>(text: &'a str) -> Result<T, String> {
    serde_json::from_str(text).map_err(|error| ReadError::json(&error).message)
}

impl Etcd {
    /// The operations on single keys that a request consists of.
    ///
    /// # Errors
    /// If input (true) or output (false) are not what etcd writes.
    pub(super) fn take(
        &mut self,
        store: &mut RecordStore,
        input: &str,
        output: &str,
    ) -> Result<Vec<RecordBody>, (bool, String)> {
        let request: Request = parse(input).map_err(|error| (true, error))?;
        let response: Response = parse(output).map_err(|error| (false, error))?;
        let unknown = !response.error.is_empty() || response.partial_response || response.persisted;
        let refused = !response.client_error.is_empty();
        self.requests += 1;
        let mut bodies = Vec::new();
        match (request.r#type.as_str(), &request.range, &request.txn) {
            ("range", Some(range), _) => {
                let answer = response.range.unwrap_or_default();
                self.learn(store, &answer);
                if unknown || refused || range.revision != 0 {
                    self.left_out += 1;
                    return Ok(bodies);
                }
                let mut touched = BTreeMap::new();
                self.read(range, &answer, &mut touched);
                self.bodies(store, touched, &mut bodies);
            }
            ("txn", _, Some(txn)) if unknown => {
                self.unknown(store, txn, &mut bodies);
                let reason = Some(response.error).filter(|error| !error.is_empty());
                let reason = reason.unwrap_or_else(|| "no answer".to_owned());
                let reason = store.reasons.intern(reason).unwrap_or(NONE);
                bodies
                    .iter_mut()
                    .filter(|body| body.ret == NONE)
                    .for_each(|body| body.ret = reason);
            }
            ("txn", _, Some(txn)) if !refused => {
                let answer = response.txn.unwrap_or_default();
                self.txn(store, txn, &answer, response.revision, &mut bodies);
            }
            // Revoked leases delete keys: see `lease`.
            _ => self.left_out += 1,
        }
        Ok(bodies)
    }

    /// Records the values of revisions.
    fn learn(&mut self, store: &mut RecordStore, answer: &Answer) {
        for found in answer.found.iter().flatten() {
            let key = store.value(Datum::Given(found.key.as_str().into()));
            let value = store.value(Datum::Given(found.value.value()));
            self.revisions.insert((key, found.mod_revision), value);
        }
    }

    fn read(&mut self, range: &Range, answer: &Answer, touched: &mut BTreeMap<String, KeyAccess>) {
        let mut see = |key: &str, value: Value| {
            let touch = touched.entry(key.to_owned());
            let touch = touch.or_insert(KeyAccess { found: Found::Anything, new: None });
            if touch.new.is_none() {
                touch.found = Found::Value(value);
            }
        };
        let found = || answer.found.iter().flatten();
        if range.end.is_empty() {
            let value = found().next().map_or(Value::Nil, |found| found.value.value());
            see(&range.start, value);
        } else {
            self.ranges += 1;
            found().for_each(|found| see(&found.key, found.value.value()));
        }
    }

    /// A transaction whose response is known.
    fn txn(
        &mut self,
        store: &mut RecordStore,
        txn: &Txn,
        answer: &TxnResponse,
        revision: i64,
        bodies: &mut Vec<RecordBody>,
    ) {
        let mut touched = BTreeMap::<String, KeyAccess>::new();
        let mut strange = false;
        let conditions = || txn.conditions.iter().flatten();
        if !answer.failure {
            for condition in conditions() {
                strange |= condition.expected_version != 0;
                let found = Found::Revision(condition.expected_revision);
                touched.insert(condition.key.clone(), KeyAccess { found, new: None });
            }
        }
        let done =
            if answer.failure { &txn.operations_on_failure } else { &txn.operations_on_success };
        let none = Answer::default();
        let results = answer.results.as_deref().unwrap_or_default();
        for (at, operation) in done.iter().flatten().enumerate() {
            let result = results.get(at).unwrap_or(&none);
            self.learn(store, result);
            let (key, new) = match operation.r#type.as_str() {
                "range-operation" => {
                    self.read(&operation.range, result, &mut touched);
                    continue;
                }
                "put-operation" => {
                    self.lease(store, &operation.put, bodies);
                    (&operation.put.key, operation.put.value.value())
                }
                "delete-operation" => (&operation.delete.key, Value::Nil),
                _ => {
                    strange = true;
                    continue;
                }
            };
            let touch = touched.entry(key.clone());
            let touch = touch.or_insert(KeyAccess { found: Found::Anything, new: None });
            if operation.r#type == "delete-operation" && result.deleted == 0 && touch.new.is_none()
            {
                touch.found = Found::Value(Value::Nil);
            } else {
                touch.new = Some(new);
            }
        }
        for (key, touch) in &touched {
            if let Some(new) = touch.new.as_ref().filter(|new| !new.is_nil()) {
                let key = store.value(Datum::Given(key.as_str().into()));
                let new = store.value(Datum::Given(new.clone()));
                self.revisions.insert((key, revision), new);
            }
        }
        let written = touched.values().any(|touch| touch.new.is_some());
        if strange || written && touched.len() > 1 {
            bodies.push(several(store, touched.keys(), Status::Ok));
        }
        if touched.is_empty()
            && let Some(condition) = conditions().next()
        {
            // Its condition failed and it read nothing.
            let (f, key) =
                (store.f("cas"), store.value(Datum::Given(condition.key.as_str().into())));
            let arg = store.value(Datum::Given([(), ()].into()));
            let ret = store.reasons.intern_ref("mismatch").unwrap_or(NONE);
            bodies.push(RecordBody { f, key, arg, ret, status: Status::Fail });
        }
        self.bodies(store, touched, bodies);
    }

    /// A transaction of unknown outcome, in either branch.
    fn unknown(&mut self, store: &mut RecordStore, txn: &Txn, bodies: &mut Vec<RecordBody>) {
        let branches = [&txn.operations_on_success, &txn.operations_on_failure];
        let mut writes = Vec::new();
        for operation in branches.into_iter().flatten().flatten() {
            match operation.r#type.as_str() {
                "put-operation" => {
                    self.lease(store, &operation.put, bodies);
                    writes.push((&operation.put.key, operation.put.value.value()));
                }
                "delete-operation" => writes.push((&operation.delete.key, Value::Nil)),
                "range-operation" => {}
                _ => writes.push((&operation.put.key, Value::Nil)),
            }
        }
        let conditions = txn.conditions.as_deref().unwrap_or_default();
        if let [(key, new)] = writes.as_slice()
            && let [condition] = conditions
            && condition.key == **key
            && condition.expected_version == 0
            && txn.operations_on_failure.iter().flatten().all(|o| o.r#type == "range-operation")
        {
            let found = Found::Revision(condition.expected_revision);
            let touch = KeyAccess { found, new: Some(new.clone()) };
            let at = bodies.len();
            self.bodies(store, BTreeMap::from([((*key).clone(), touch)]), bodies);
            bodies[at..].iter_mut().for_each(|body| (body.status, body.ret) = (Status::Info, NONE));
            return;
        }
        if writes.iter().any(|(key, _)| *key != writes[0].0) {
            bodies.push(several(store, writes.iter().map(|(key, _)| *key), Status::Info));
        }
        for (key, new) in writes {
            let (f, key) = (store.f("write"), store.value(Datum::Given(key.as_str().into())));
            let arg = store.value(Datum::Given(new));
            bodies.push(RecordBody { f, key, arg, ret: NONE, status: Status::Info });
        }
    }

    /// A key with a lease may expire at any time after it was written, or never.
    fn lease(&mut self, store: &mut RecordStore, put: &Put, bodies: &mut Vec<RecordBody>) {
        if put.lease != 0 {
            self.leases += 1;
            let (f, key) = (store.f("write"), store.value(Datum::Given(put.key.as_str().into())));
            let arg = store.value(Datum::Given(Value::Nil));
            let ret = store.reasons.intern_ref("lease").unwrap_or(NONE);
            bodies.push(RecordBody { f, key, arg, ret, status: Status::Info });
        }
    }

    /// The operations that have these effects.
    fn bodies(
        &mut self,
        store: &mut RecordStore,
        touched: BTreeMap<String, KeyAccess>,
        bodies: &mut Vec<RecordBody>,
    ) {
        for (key, KeyAccess { found, new }) in touched {
            let key = store.value(Datum::Given(key.into()));
            let nil = store.value(Datum::Given(Value::Nil));
            let found = match found {
                Found::Revision(0) => Found::Value(Value::Nil),
                found => found,
            };
            let row = store.rows.len() + bodies.len();
            let (f, arg, ret) = match (found, new) {
                (Found::Anything, None) => continue,
                (Found::Anything, Some(new)) => ("write", store.value(Datum::Given(new)), nil),
                (Found::Value(old), None) => ("read", nil, store.value(Datum::Given(old))),
                (Found::Value(old), Some(new)) => {
                    ("cas", store.value(Datum::Given([old, new].into())), nil)
                }
                (Found::Revision(revision), None) => {
                    self.pending.push((row, key, revision));
                    ("read", nil, nil)
                }
                (Found::Revision(revision), Some(new)) => {
                    self.pending.push((row, key, revision));
                    ("cas", store.value(Datum::Given(new)), nil)
                }
            };
            bodies.push(RecordBody { f: store.f(f), key, arg, ret, status: Status::Ok });
        }
    }

    /// After the last request: fills in the values of revisions.
    pub(super) fn settle(&mut self, store: &mut RecordStore, notices: &mut Vec<String>) {
        let mut lost = 0;
        for (row, key, revision) in std::mem::take(&mut self.pending) {
            let read = store.f("read") == store.rows[row].f;
            match self.revisions.get(&(key, revision)) {
                Some(value) if read => store.rows[row].ret = *value,
                Some(value) => {
                    let old = store.values.get(*value).into_owned();
                    let new = store.values.get(store.rows[row].arg).into_owned();
                    store.rows[row].arg = store.value(Datum::Given([old, new].into()));
                }
                None => {
                    lost += 1;
                    store.rows[row].f = store.f("txn");
                }
            }
        }
        if self.requests == 0 {
            return;
        }
        if store.sources.len() == 1 {
            notices.push("etcd's tests write one file for each client: check the files of all clients together with --merge, or the writes of the others are missing".to_owned());
        }
        let mut note = |count: u64, text: &str| {
            if count > 0 {
                notices.push(format!("{count} {text}"));
            }
        };
        note(self.ranges, "reads of several keys are checked key by key, not as one snapshot");
        note(
            self.left_out,
            "requests are left out since they do not change keys or read an old revision",
        );
        note(self.leases, "writes have a lease: their keys may vanish at any time");
        note(lost, "transactions compare with a revision that no request wrote or read");
    }
}

/// An operation that no model knows, on all these keys.
fn several<'k>(
    store: &mut RecordStore,
    keys: impl Iterator<Item = &'k String>,
    status: Status,
) -> RecordBody {
    let keys: Vec<Value> = keys.map(|key| key.as_str().into()).collect();
    let (f, key) = (store.f("txn"), store.value(Datum::Given(keys.into())));
    let nil = store.value(Datum::Given(Value::Nil));
    let ret = if status == Status::Ok { nil } else { NONE };
    RecordBody { f, key, arg: nil, ret, status }
}
