//! [`Transaction`]: the statements of a transaction for one call; and [`Txn`], which creates them
//! from micro-operations: `[client.ops.txn]`.
//!
//! ```toml
//! [client.ops.txn]
//! read   = { send = "SELECT v FROM list WHERE k = {key}" }
//! append = { send = "UPDATE list SET v = v || {value}::bigint WHERE k = {key}" }
//! ```

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use danso_vocab::{Call, Value};
use serde::Deserialize;

use super::entry::To;
use super::session::Database;
use super::statement::{Answer, Op, Step, Take};
use crate::Mistake;
use crate::client::txn;
use crate::mistake::read;
use crate::reading::{Unread, Values};

/// `[client.ops.txn]`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct TxnTable {
    read: Option<MopTable>,
    read_where: Option<MopTable>,
    append: Option<MopTable>,
    write: Option<MopTable>,
    insert: Option<MopTable>,
    read_only_to: Option<To>,
}

/// A micro-operation.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct MopTable {
    send: String,
    ok: Option<String>,
}

/// The statement for each kind of micro-operation.
#[derive(Debug)]
pub(super) struct Txn {
    steps: BTreeMap<&'static str, Step>,
    partial: bool,
    /// Where transactions go that only read, if not to the node of the others.
    pub(super) read_only_to: Option<To>,
}

/// A transaction for one call.
pub(super) struct Transaction<'a> {
    /// Its statements, each with the call that has the values of its parameters.
    pub(super) steps: Vec<(&'a Step, Cow<'a, Call>)>,
    /// The call that it performs.
    pub(super) call: &'a Call,
    /// Whether a part of it may be committed although the whole fails.
    pub(super) partial: bool,
    /// Whether it consists of reads only.
    pub(super) reads: bool,
    result: Returns<'a>,
}

/// The result of a transaction.
enum Returns<'a> {
    /// A part of the last response.
    Last(&'a Take),
    /// The micro-operations of the call, with the values that were read.
    Mops,
}

impl Txn {
    pub(super) fn new<D: Database>(table: &Value) -> Result<Txn, Mistake> {
        let table: TxnTable = read(table)?;
        let mut steps = BTreeMap::new();
        for (entry, mop, usual) in [
            ("read", table.read, Some("value")),
            ("read-where", table.read_where, Some("map")),
            ("append", table.append, None),
            ("write", table.write, None),
            ("insert", table.insert, None),
        ] {
            let Some(mop) = mop else { continue };
            let step = Step::new(&mop.send, D::parameter, &BTreeSet::new());
            let mut step = step.map_err(|mistake| mistake.at("send").at(entry))?;
            let ok =
                mop.ok.as_deref().or(usual).map(|ok| Take::new(ok, &BTreeSet::new())).transpose();
            step.ok = ok.map_err(|why| Mistake::new(why).at("ok").at(entry))?;
            steps.insert(entry, step);
        }
        if steps.is_empty() {
            return Err(txn::missing("SELECT …"));
        }
        let partial = steps.values().any(|step| !D::undoes(&step.sql, true));
        Ok(Txn { steps, partial, read_only_to: table.read_only_to })
    }

    /// See [`txn::speaks`].
    pub(super) fn speaks(&self) -> Vec<String> {
        txn::speaks(self.steps.keys())
    }

    /// The statements for the micro-operations of `call`.
    ///
    /// # Errors
    /// If the test file does not describe one of them.
    pub(super) fn transaction<'a>(&'a self, call: &'a Call) -> Result<Transaction<'a>, String> {
        let calls = txn::calls(call)?;
        let reads = calls.iter().all(|mop| txn::reads(&mop.f));
        let step = |mop: Call| match self.steps.get(&*mop.f) {
            Some(step) => Ok((step, Cow::Owned(mop))),
            None => Err(format!("unsupported: client.ops.txn has no {}", mop.f)),
        };
        let steps = calls.into_iter().map(step).collect::<Result<_, _>>()?;
        Ok(Transaction { steps, call, partial: self.partial, reads, result: Returns::Mops })
    }
}

impl<'a> Transaction<'a> {
    /// The transaction of an operation with several statements.
    pub(super) fn new(op: &'a Op, call: &'a Call) -> Transaction<'a> {
        let steps = op.steps.iter().map(|step| (step, Cow::Borrowed(call))).collect();
        Transaction {
            steps,
            call,
            partial: op.partial,
            reads: false,
            result: Returns::Last(&op.ok),
        }
    }

    /// Its result, given the results of its steps and the last response.
    ///
    /// # Errors
    /// If that response is invalid, or an `expect` fails.
    pub(super) fn result(
        &self,
        steps: Vec<Value>,
        last: &Answer,
        values: Values<'_>,
    ) -> Result<Value, Unread> {
        match self.result {
            Returns::Last(take) => take.of(last, values),
            Returns::Mops => Ok(txn::answer(self.call, steps)),
        }
    }
}
