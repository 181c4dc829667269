//! [`Transaction`]: the statements of a transaction for one call; and [`SqlTxn`], which creates them
//! from micro-operations: `[client.ops.txn]`.
//!
//! ```toml
//! [client.ops.txn]
//! read   = { send = "SELECT v FROM list WHERE k = {key}" }
//! append = { send = "UPDATE list SET v = v || {value}::bigint WHERE k = {key}" }
//! ```

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use danso_vocab::error_code::ErrorCode;
use danso_vocab::{Call, Value};
use schemars::JsonSchema;
use serde::Deserialize;

use super::session::{Database, SqlResponse};
use super::statement::{ResultReader, Routing, SqlOp, Statement};
use crate::ConfigError;
use crate::client::txn;
use crate::config;
use crate::pipeline::{ReadError, Values};

/// A statement for each kind of micro-operation. The statements of a transaction run in one
/// database transaction.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
#[schemars(rename = "SqlTransaction")]
pub(super) struct SqlTxnConfig {
    /// The statement that reads a key.
    #[schemars(extend("examples" = [{ "send": "SELECT v FROM kv WHERE k = {key}" }]))]
    read: Option<SqlMicroOpConfig>,
    /// The statement that selects key and value of all rows with a value.
    #[schemars(extend("examples" = [{ "send": "SELECT k, v FROM kv WHERE v = {value}" }]))]
    read_where: Option<SqlMicroOpConfig>,
    /// The statement that appends a value to a list.
    #[schemars(extend(
        "examples" = [{ "send": "INSERT INTO list (k, v) VALUES ({key}, {value})" }]
    ))]
    append: Option<SqlMicroOpConfig>,
    /// The statement that sets a key.
    #[schemars(extend("examples" = [{ "send": "REPLACE INTO kv VALUES ({key}, {value})" }]))]
    write: Option<SqlMicroOpConfig>,
    /// The statement that adds a row.
    #[schemars(extend("examples" = [{ "send": "INSERT INTO kv VALUES ({key}, {value})" }]))]
    insert: Option<SqlMicroOpConfig>,
    /// The node that receives transactions that only read, if it differs from `to` of `[client]`.
    #[schemars(extend("examples" = ["home"]))]
    read_only_to: Option<Routing>,
}

/// The statement of a micro-operation.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "SqlMicroOperation")]
struct SqlMicroOpConfig {
    /// The statement.
    #[schemars(extend("examples" = ["SELECT v FROM list WHERE k = {key}"]))]
    send: String,
    /// The conversions that read the response. The default is `value` for `read`, and `map` for
    /// `read-where`.
    #[schemars(extend("examples" = ["split , | each int"]))]
    ok: Option<String>,
}

/// The statement for each kind of micro-operation.
#[derive(Debug)]
pub(super) struct SqlTxn {
    steps: BTreeMap<&'static str, Statement>,
    partial: bool,
    /// Where transactions go that only read, if not to the node of the others.
    pub(super) read_only_to: Option<Routing>,
}

/// A transaction for one call.
pub(super) struct Transaction<'a> {
    /// Its statements, each with the call that has the values of its parameters.
    pub(super) steps: Vec<(&'a Statement, Cow<'a, Call>)>,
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
    Last(&'a ResultReader),
    /// The micro-operations of the call, with the values that were read.
    Mops,
}

impl SqlTxn {
    pub(super) fn new<D: Database>(table: &Value) -> Result<SqlTxn, ConfigError> {
        let table: SqlTxnConfig = config::parse(table)?;
        let mut steps = BTreeMap::new();
        for (entry, mop, usual) in [
            ("read", table.read, Some("value")),
            ("read-where", table.read_where, Some("map")),
            ("append", table.append, None),
            ("write", table.write, None),
            ("insert", table.insert, None),
        ] {
            let Some(mop) = mop else { continue };
            let step = Statement::new(&mop.send, D::parameter, &BTreeSet::new());
            let mut step = step.map_err(|error| error.at("send").at(entry))?;
            let ok = mop
                .ok
                .as_deref()
                .or(usual)
                .map(|ok| ResultReader::new(ok, &BTreeSet::new()))
                .transpose();
            step.ok = ok.map_err(|why| ConfigError::new(why).at("ok").at(entry))?;
            steps.insert(entry, step);
        }
        if steps.is_empty() {
            return Err(txn::missing("SELECT …"));
        }
        let partial = steps.values().any(|step| !D::is_atomic(&step.sql, true));
        Ok(SqlTxn { steps, partial, read_only_to: table.read_only_to })
    }

    /// See [`txn::supported_ops`].
    pub(super) fn supported_ops(&self) -> Vec<String> {
        txn::supported_ops(self.steps.keys())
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
            None => {
                Err(ErrorCode::Unsupported.with(format_args!("client.ops.txn has no {}", mop.f)))
            }
        };
        let steps = calls.into_iter().map(step).collect::<Result<_, _>>()?;
        Ok(Transaction { steps, call, partial: self.partial, reads, result: Returns::Mops })
    }
}

impl<'a> Transaction<'a> {
    /// The transaction of an operation with several statements.
    pub(super) fn new(op: &'a SqlOp, call: &'a Call) -> Transaction<'a> {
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
        last: &SqlResponse,
        values: Values<'_>,
    ) -> Result<Value, ReadError> {
        match self.result {
            Returns::Last(take) => take.read(last, values),
            Returns::Mops => Ok(txn::answer(self.call, steps)),
        }
    }
}
