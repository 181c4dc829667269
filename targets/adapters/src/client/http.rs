//! Client `http`: one request for each operation, or several steps, and the meaning of each status.
//!
//! | response | outcome of the step |
//! | --- | --- |
//! | a status listed under `ok` | `ok` with the result of its steps for the body; `fail` if `expect` fails; `info` if the body is invalid |
//! | a status listed under `fail` | `fail`: the user asserts that nothing happened |
//! | any other status | `info` |
//! | no connection was established | `fail`: nothing was sent |
//! | a connection that breaks, a response too long or too late | `info` |
//!
//! Each step of an operation with several steps ends like this; for the outcome of the whole see
//! `steps`. Transactions of micro-operations are described in `txn`.

mod step;
#[cfg(test)]
mod tests;
mod txn;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use danso_engine::target::{Client, Fut};
use danso_vocab::{Call, Outcome, Value};
use serde::Deserialize;

use self::step::{Step, StepTable, headers};
use self::txn::Txn;
use super::steps::{self, Saved};
use super::txn::{TXN, speaks, split};
use super::{ClientProtocol, Row};
use crate::mistake::read;
use crate::place::Place;
use crate::tls::{Connector, Tls};
use crate::transport::Transport;
use crate::{Mistake, Settings, own};

/// The registry's row.
pub(super) const ROW: Row = Row {
    name: "http",
    about: "HTTP/1.1: a request for each operation, a table of statuses",
    build: |table, settings| Ok(Arc::new(Http::new(table, settings)?)),
};

/// The default maximum number of bytes of a response.
const ANSWER: u64 = 1 << 20;

/// `[client]` of kind `http`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct Table {
    #[serde(default)]
    headers: BTreeMap<String, String>,
    port: Option<u16>,
    max_response: Option<u64>,
    #[serde(default)]
    tls: Tls,
    /// Read by [`steps::ops`].
    #[allow(dead_code, reason = "read by another name")]
    ops: BTreeMap<String, serde::de::IgnoredAny>,
}

struct Http {
    ops: Arc<BTreeMap<String, Vec<Step>>>,
    txn: Option<Arc<Txn>>,
    port: Option<u16>,
    most: u64,
    tls: Option<Connector>,
}

impl Http {
    fn new(client: &Value, settings: &Settings) -> Result<Http, Mistake> {
        let (client, txn) = split(client);
        let table: Table = read(&client)?;
        // An error in the headers of all steps does not belong to a step.
        let mut wrong = None;
        let ops = steps::ops(&client, |step: &StepTable, saved| {
            let common = headers(&table.headers, saved);
            let common = common.inspect_err(|mistake| wrong = Some(mistake.clone()))?;
            Step::new(step, common, saved)
        });
        let ops = ops.map_err(|mistake| wrong.unwrap_or(mistake))?;
        let txn = txn.map(|txn| {
            let common = headers(&table.headers, &BTreeSet::new())?;
            Txn::new(&txn, &common).map_err(|mistake| mistake.at(TXN).at("ops"))
        });
        let txn = txn.transpose()?.map(Arc::new);
        let most = table.max_response.unwrap_or(ANSWER);
        let tls = table.tls.connector(&own(settings).0)?;
        Ok(Http { ops: Arc::new(ops), txn, port: table.port, most, tls })
    }
}

impl ClientProtocol for Http {
    fn speaks(&self) -> Option<Vec<String>> {
        let txn = self.txn.iter().flat_map(|_| speaks(txn::ENTRIES.iter()));
        Some(self.ops.keys().cloned().chain(txn).collect())
    }

    fn client(&self, place: Place) -> Box<dyn Client> {
        let address = place.hosts.get(place.home).map(|host| host.address(self.port));
        let http = Transport::new(address.unwrap_or_default(), self.tls.clone());
        let (ops, txn, most) = (self.ops.clone(), self.txn.clone(), self.most);
        Box::new(Connection { http, place, ops, txn, most, saved: Saved::default() })
    }
}

struct Connection {
    http: Transport,
    place: Place,
    ops: Arc<BTreeMap<String, Vec<Step>>>,
    txn: Option<Arc<Txn>>,
    most: u64,
    saved: Saved,
}

impl Client for Connection {
    fn invoke<'a>(&'a mut self, call: &'a Call) -> Fut<'a, Outcome> {
        Box::pin(async {
            if let Some(txn) = self.txn.as_ref().filter(|_| call.f == TXN) {
                let run = txn.run(call, self.place.process, &self.http, self.most).await;
                return run.map_or_else(|outcome| outcome, Outcome::Ok);
            }
            let ops = self.ops.clone();
            let Some(steps) = ops.get(&*call.f) else {
                return Outcome::Fail("unsupported".into());
            };
            let (mut begun, mut result) = (false, Value::Nil);
            for step in steps {
                match self.take(step, call).await {
                    Ok(value) => result = value,
                    Err(outcome) => return steps::whole(outcome, begun, step.effect),
                }
                begun |= step.effect;
            }
            Outcome::Ok(result)
        })
    }
}

impl Connection {
    /// Performs one step: returns its result, or the outcome without one.
    async fn take(&mut self, step: &Step, call: &Call) -> Result<Value, Outcome> {
        let value = |name: &str| self.saved.value(name, call, self.place.process);
        let unsent = |why: String| Outcome::Fail(why.into());
        let request = step.request(&self.http, &value).map_err(unsent)?;
        step.ask(&self.http, request, self.most, &mut self.saved, call, self.place.process).await
    }
}
