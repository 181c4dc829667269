//! Client `redis`: a command for each operation, or several steps, over one connection.
//!
//! | response | outcome of the step |
//! | --- | --- |
//! | a reply | `ok` with the result of the steps under `ok` for it; `fail` if `expect` fails; `info` if it is invalid |
//! | an error that begins with a word listed under `fail` | `fail`: the user asserts that nothing happened |
//! | an error that means that the command did not start, and it is not a script | `fail`; the words are `REFUSED` in `command` |
//! | nil to `EXEC`: a watched key has changed | `fail`: the transaction had no effect |
//! | any other error | `info` |
//! | no connection was established, or the reply to a command of `connect` was not OK | `fail`: nothing was sent |
//! | no sentinel ever named a primary | `fail`: nothing was sent |
//! | a connection that breaks, a reply too long or too late | `info`, and the next call opens a new connection |
//!
//! Each step of an operation with several steps ends like this; for the outcome of the whole see
//! `steps`. Transactions of micro-operations are described in `txn`.
//!
//! **The server** is the process' own node. With `sentinels` it is the primary that a sentinel
//! names: that of the process' own node, or if that does not respond, the next one. The sentinel is
//! queried again every 500 ms and before each new connection; a server whose role is not master is
//! not used. Operations with `to = "home"` go to the process' own node nevertheless.

mod command;
mod link;
mod resp;
mod sentinel;
#[cfg(test)]
mod tests;
mod txn;

use std::collections::BTreeMap;
use std::sync::Arc;

use danso_engine::target::{Client, Fut};
use danso_vocab::{Call, Outcome, Value};
use serde::Deserialize;

use self::command::{Command, CommandTable, Words, login};
use self::link::{Greeting, Link};
use self::resp::{Reply, pack};
use self::sentinel::{Monitor, Sentinels, SentinelsTable};
use self::txn::Txn;
use super::steps::{self, Saved};
use super::txn::{TXN, split};
use super::{ClientProtocol, Row};
use crate::mistake::read;
use crate::place::Place;
use crate::secret::Secret;
use crate::tls::Tls;
use crate::{Mistake, Settings, own};

/// The registry's row.
pub(super) const ROW: Row = Row {
    name: "redis",
    about: "Redis and Valkey (RESP): commands for each operation; Sentinel",
    build: |table, settings| Ok(Arc::new(Redis::new(table, settings)?)),
};

/// The default maximum number of bytes of a reply.
const REPLY: u64 = 16 << 20;

/// `[client]` of kind `redis`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct Table {
    port: Option<u16>,
    max_response: Option<u64>,
    #[serde(default)]
    tls: Tls,
    user: Option<Secret>,
    password: Option<Secret>,
    /// Commands that are sent first on every connection, such as SELECT.
    #[serde(default)]
    connect: Vec<Words>,
    /// Errors of any command that mean that nothing happened.
    #[serde(default)]
    fail: Vec<String>,
    sentinels: Option<SentinelsTable>,
    /// Read by [`steps::ops`].
    #[allow(dead_code, reason = "read by another name")]
    ops: BTreeMap<String, serde::de::IgnoredAny>,
}

struct Redis {
    ops: Arc<BTreeMap<String, Vec<Command>>>,
    txn: Option<Arc<Txn>>,
    greeting: Arc<Greeting>,
    port: Option<u16>,
    most: u64,
    monitor: Option<Arc<Monitor>>,
}

impl Redis {
    fn new(client: &Value, settings: &Settings) -> Result<Redis, Mistake> {
        let (client, txn) = split(client);
        let table: Table = read(&client)?;
        let (dir, _) = own(settings);
        let txn = txn.map(|txn| Txn::new(&txn, &table.fail)).transpose();
        let txn = txn.map_err(|mistake| mistake.at(TXN).at("ops"))?;
        let ops = steps::ops(&client, |step: &CommandTable, saved| {
            Command::new(step, &table.fail, saved)
        })?;
        let first = table.connect.iter().map(Words::packed).collect::<Result<Vec<_>, _>>();
        let first = first.map_err(|why| Mistake::new(why).at("connect"))?;
        let login = login(table.user.as_ref(), table.password.as_ref())?;
        let commands = login.into_iter().chain(first).collect();
        let greeting = Greeting { tls: table.tls.connector(&dir)?, commands };
        let monitor = table.sentinels.map(|table| {
            Monitor::new(&table, greeting.tls.as_ref(), &dir).map_err(|m| m.at("sentinels"))
        });
        Ok(Redis {
            ops: Arc::new(ops),
            txn: txn.map(Arc::new),
            greeting: Arc::new(greeting),
            port: table.port,
            most: table.max_response.unwrap_or(REPLY),
            monitor: monitor.transpose()?.map(Arc::new),
        })
    }
}

impl ClientProtocol for Redis {
    fn speaks(&self) -> Option<Vec<String>> {
        let txn = self.txn.iter().flat_map(|txn| txn.speaks());
        Some(self.ops.keys().cloned().chain(txn).collect())
    }

    fn client(&self, place: Place) -> Box<dyn Client> {
        let monitor = self.monitor.clone();
        let home = place.hosts.get(place.home).map(|host| host.address(self.port));
        Box::new(Connection {
            ops: self.ops.clone(),
            txn: self.txn.clone(),
            greeting: self.greeting.clone(),
            most: self.most,
            server: home.unwrap_or_default(),
            sentinels: monitor.map(|monitor| Sentinels::new(monitor, &place)),
            place,
            saved: Saved::default(),
            link: None,
            own: None,
        })
    }
}

struct Connection {
    ops: Arc<BTreeMap<String, Vec<Command>>>,
    txn: Option<Arc<Txn>>,
    greeting: Arc<Greeting>,
    most: u64,
    /// The server to connect to, unless sentinels name another.
    server: String,
    sentinels: Option<Sentinels>,
    place: Place,
    saved: Saved,
    /// Present only while no reply is outstanding: each call takes it out.
    link: Option<Link>,
    /// The same, with the process' own node if sentinels name another one.
    own: Option<Link>,
}

impl Client for Connection {
    fn invoke<'a>(&'a mut self, call: &'a Call) -> Fut<'a, Outcome> {
        Box::pin(async {
            let ops = self.ops.clone();
            match (self.txn.clone(), ops.get(&*call.f)) {
                (Some(txn), _) if call.f == TXN => self.transaction(&txn, call).await,
                (_, Some(commands)) => self.run(commands, call).await.unwrap_or_else(|end| end),
                _ => Outcome::Fail("unsupported".into()),
            }
        })
    }
}

impl Connection {
    async fn run(&mut self, commands: &[Command], call: &Call) -> Result<Outcome, Outcome> {
        let at_home = commands.iter().any(|command| command.at_home);
        let link = if at_home { self.own_link().await } else { self.link().await };
        let mut link = link.map_err(|why| Outcome::Fail(why.into()))?;
        let (mut begun, mut result) = (false, Value::Nil);
        for command in commands {
            let end = |outcome: Outcome| steps::whole(outcome, begun, command.effect);
            let value = |name: &str| self.saved.value(name, call, self.place.process);
            let words = command.words(&value).map_err(|why| end(Outcome::Fail(why.into())))?;
            let reply = link.ask(&words, self.most).await;
            let reply = reply.map_err(|why| end(Outcome::Info(why.into())))?;
            let begins = command.begins(&reply);
            match command.read(reply, &mut self.saved, call, self.place.process) {
                Ok(value) => result = value,
                Err(outcome) => {
                    // A server that is not a primary may know a new one. And between MULTI and EXEC
                    // no other query is possible on this connection.
                    self.sentinels.iter_mut().for_each(Sentinels::doubt);
                    *self.slot(at_home) = (commands.len() == 1).then_some(link);
                    return Err(end(outcome));
                }
            }
            begun |= begins;
        }
        *self.slot(at_home) = Some(link);
        Ok(Outcome::Ok(result))
    }

    fn slot(&mut self, at_home: bool) -> &mut Option<Link> {
        if at_home { &mut self.own } else { &mut self.link }
    }

    /// A connection to the server of the process' own node, with no reply outstanding.
    async fn own_link(&mut self) -> Result<Link, String> {
        if let Some(mut link) = self.own.take()
            && link.stands()
        {
            return Ok(link);
        }
        Link::new(&self.server, &self.greeting, self.most).await
    }

    async fn transaction(&mut self, txn: &Txn, call: &Call) -> Outcome {
        let mut link = match self.link().await {
            Ok(link) => link,
            Err(why) => return Outcome::Fail(why.into()),
        };
        match txn.run(call, self.place.process, &mut link, self.most).await {
            Ok(value) => {
                self.link = Some(link);
                Outcome::Ok(value)
            }
            Err(outcome) => {
                self.sentinels.iter_mut().for_each(Sentinels::doubt);
                outcome
            }
        }
    }

    /// A connection to the current server, with no reply outstanding.
    async fn link(&mut self) -> Result<Link, String> {
        let mut link = self.link.take();
        if !link.as_mut().is_some_and(Link::stands) {
            link = None;
        }
        let Some(sentinels) = &mut self.sentinels else {
            return match link {
                Some(link) => Ok(link),
                None => Link::new(&self.server, &self.greeting, self.most).await,
            };
        };
        if link.is_none() {
            // A demoted primary closes the connections of its clients so that they query the
            // sentinels.
            sentinels.doubt();
        }
        let primary = sentinels.primary(self.most).await?;
        if let Some(link) = link.filter(|link| link.server() == primary) {
            return Ok(link);
        }
        let mut link = Link::new(primary, &self.greeting, self.most).await?;
        // It may have been demoted since, and the sentinel may not know that yet.
        let role = link.ask(&pack(&["ROLE"]), self.most).await?;
        if let Reply::List(words) = &role
            && !matches!(words.first(), Some(Reply::Bytes(role)) if role == b"master")
        {
            sentinels.doubt();
            return Err("not-primary".to_owned());
        }
        Ok(link)
    }
}
