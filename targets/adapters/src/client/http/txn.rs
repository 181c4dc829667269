//! [`HttpTxn`]: transactions of micro-operations, `[client.ops.txn]`, for stores that compare versions.
//!
//! ```toml
//! [client.ops.txn]
//! read   = { send = "POST /read", body = "[{reads}]", ok = { 200 = "json" } }
//! commit = { send = "POST /write", body = '{"if":[{compares}],"then":[{writes}]}', ok = { 200 = "nil" }, fail = [409] }
//! [client.ops.txn.each]
//! read    = "{key|json}"
//! value   = "at /value"
//! save    = { version = "at /version" }
//! compare = '{"key":{key|json},"version":{version}}'
//! write   = '{"key":{key|json},"value":{value|json}}'
//! ```
//!
//! The first request reads all keys of the transaction at one instant. The client then performs the
//! micro-operations on its copies. The second request writes the keys that have changed, on condition
//! that no other client has written one of the keys since. A transaction that only reads needs no
//! second request.
//!
//! | what happens | outcome |
//! | --- | --- |
//! | the first request does not succeed | `fail`: nothing was written |
//! | the second request does not succeed | as for a single request: see the [module](super) |

use std::collections::{BTreeMap, BTreeSet};

use danso_vocab::error_code::ErrorCode;
use danso_vocab::{Call, Outcome, Process, Value};
use schemars::JsonSchema;
use serde::Deserialize;

use super::endpoint::Exchange;
use super::step::{Headers, HttpStep, HttpStepConfig};
use crate::ConfigError;
use crate::client::steps::{self, Save, Saved};
use crate::client::{op, txn};
use crate::config;
use crate::pipeline::{Pipeline, ReadError};
use crate::template::Template;

/// The micro-operations that the client performs on its copies.
pub(super) const ENTRIES: &[&str] = &["read", "append", "write"];

/// Transactions for a store that compares versions: one request reads all keys, and a second one
/// writes if none of them has changed.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "HttpTransaction")]
pub(super) struct HttpTxnConfig {
    /// The request that reads all keys, which `{reads}` lists. Its result must be a list with an
    /// item for each key.
    #[schemars(extend("examples" = [{ "send": "POST /read [{reads}]", "ok": { "200": "json" } }]))]
    read: HttpStepConfig,
    /// The request that performs `{writes}` on the condition `{compares}`.
    #[schemars(extend(
        "examples" = [{ "send": "POST /txn [[{compares}],[{writes}]]", "ok": { "200": "nil" } }]
    ))]
    commit: HttpStepConfig,
    /// The parts of these requests that belong to one key.
    #[schemars(extend(
        "examples" = [{
            "read": "{key}",
            "value": "at /value",
            "save": { "version": "at /version" },
            "compare": "[{key},{version}]",
            "write": "[{key},{value}]"
        }]
    ))]
    each: HttpTxnKeyConfig,
}

/// The parts of the requests of a transaction that belong to one key. They are joined with commas.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "HttpTransactionKey")]
struct HttpTxnKeyConfig {
    /// The entry of a key in `{reads}`.
    #[schemars(extend("examples" = ["{key|json}"]))]
    read: String,
    /// The conversions that take the value of a key from its item in the result of `read`.
    #[schemars(extend("examples" = ["at /value"]))]
    value: String,
    /// Other values to take from that item, for `compare` and `write`.
    #[serde(default)]
    #[schemars(extend("examples" = [{ "version": "at /version" }]))]
    save: BTreeMap<String, String>,
    /// The entry of a key in `{compares}`: the condition that it has not changed.
    #[schemars(extend("examples" = ["[{key|json},{version}]"]))]
    compare: String,
    /// The entry of a changed key in `{writes}`.
    #[schemars(extend("examples" = ["[{key|json},{value|json}]"]))]
    write: String,
}

/// The requests of a transaction.
pub(super) struct HttpTxn {
    read: HttpStep,
    commit: HttpStep,
    each_read: Template,
    value: Pipeline,
    save: Save,
    compare: Template,
    write: Template,
}

/// A key of a transaction.
struct LocalCopy {
    /// The key, and its value after the micro-operations so far.
    call: Call,
    saved: Saved,
    written: bool,
}

impl HttpTxn {
    /// Reads `[client.ops.txn]`. `common` are headers of every request, `of_session` the names of
    /// the login and of cookies.
    pub(super) fn new(
        table: &Value,
        common: &Headers,
        of_session: &BTreeSet<String>,
    ) -> Result<HttpTxn, ConfigError> {
        let table: HttpTxnConfig = config::parse(table)?;
        let step = |step: &HttpStepConfig, names: &[&str], at: &str| {
            let names = names.iter().map(|name| (*name).to_owned());
            let names: BTreeSet<_> = names.chain(of_session.iter().cloned()).collect();
            HttpStep::new(step, common.clone(), &names).map_err(|error| error.at(at))
        };
        let none = BTreeSet::new();
        let saved: BTreeSet<String> = table.each.save.keys().cloned().collect();
        let each = |text: &str, names: &BTreeSet<String>, at: &str| {
            let template = op::template(text, &|name| names.contains(name));
            template.map_err(|why| ConfigError::new(why).at(at).at("each"))
        };
        let value = op::pipeline(&table.each.value, &|_| false);
        Ok(HttpTxn {
            read: step(&table.read, &["reads"], "read")?,
            commit: step(&table.commit, &["compares", "writes"], "commit")?,
            each_read: each(&table.each.read, &none, "read")?,
            value: value.map_err(|why| ConfigError::new(why).at("value").at("each"))?,
            save: Save::new(&table.each.save, &none).map_err(|error| error.at("each"))?,
            compare: each(&table.each.compare, &saved, "compare")?,
            write: each(&table.each.write, &saved, "write")?,
        })
    }

    /// Performs a transaction.
    pub(super) async fn run(&self, exchange: Exchange<'_>) -> Result<Value, Outcome> {
        let (txn, process) = (exchange.call, exchange.process);
        let fail = |why: String| Outcome::Fail(why.into());
        let mops = txn::calls(txn).map_err(fail)?;
        let keys: BTreeSet<&Value> = mops.iter().filter_map(|mop| mop.key.as_ref()).collect();
        let copy = |key: &Value| LocalCopy {
            call: Call::new(txn::TXN, ()).on(key.clone()),
            saved: Saved::default(),
            written: false,
        };
        let mut copies: Vec<LocalCopy> = keys.into_iter().map(copy).collect();
        let send = async |step: &HttpStep, lists: &[(&str, String)]| {
            Exchange { saved: &Saved::default(), lists, ..exchange }.perform(step).await
        };
        let reads = joined(&self.each_read, copies.iter(), process).map_err(fail)?;
        let read = send(&self.read, &[("reads", reads)]).await;
        // Nothing has been written.
        let unwritten = |outcome| steps::operation_outcome(outcome, false, false);
        self.fill(&read.map_err(unwritten)?, &mut copies, process).map_err(unwritten)?;
        let mut results = Vec::new();
        for mop in &mops {
            results.push(perform(mop, &mut copies).map_err(fail)?);
        }
        if copies.iter().any(|copy| copy.written) {
            let written = copies.iter().filter(|copy| copy.written);
            let writes = joined(&self.write, written, process).map_err(fail)?;
            let compares = joined(&self.compare, copies.iter(), process).map_err(fail)?;
            send(&self.commit, &[("compares", compares), ("writes", writes)]).await?;
        }
        Ok(txn::answer(txn, results))
    }

    /// Stores what the first request has read, in the order of the keys.
    fn fill(
        &self,
        read: &Value,
        copies: &mut [LocalCopy],
        process: Process,
    ) -> Result<(), Outcome> {
        let read = read.list().filter(|read| read.len() == copies.len());
        let protocol_error =
            || ReadError::BadResponse("not a list with an item for each key".to_owned());
        for (copy, item) in copies.iter_mut().zip(read.ok_or_else(|| protocol_error().outcome())?) {
            copy.call.arg = copy.saved.read(&self.value, item.clone(), &copy.call, process)?;
            self.save.store(item, &mut copy.saved, &copy.call, process)?;
        }
        Ok(())
    }
}

/// The part of a request for each of these keys.
fn joined<'a>(
    each: &Template,
    copies: impl Iterator<Item = &'a LocalCopy>,
    process: Process,
) -> Result<String, String> {
    let part =
        |copy: &LocalCopy| each.fill(None, &|name| copy.saved.value(name, &copy.call, process));
    Ok(copies.map(part).collect::<Result<Vec<_>, _>>()?.join(","))
}

/// Performs a micro-operation on the copies; returns what it reads.
fn perform(mop: &Call, copies: &mut [LocalCopy]) -> Result<Value, String> {
    let copy = copies.iter_mut().find(|copy| copy.call.key == mop.key);
    let unsupported = || ErrorCode::Unsupported.with(&mop.f);
    let copy = copy.ok_or_else(unsupported)?;
    match &*mop.f {
        "read" => return Ok(copy.call.arg.clone()),
        "write" => copy.call.arg = mop.arg.clone(),
        "append" => match &mut copy.call.arg {
            Value::List(list) => list.push(mop.arg.clone()),
            none @ Value::Nil => *none = Value::List(vec![mop.arg.clone()]),
            other => return Err(format!("{other} is not a list, so nothing can be appended")),
        },
        _ => return Err(unsupported()),
    }
    copy.written = true;
    Ok(Value::Nil)
}
