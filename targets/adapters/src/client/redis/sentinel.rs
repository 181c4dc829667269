//! [`Sentinels`]: finds the primary with the help of sentinels.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use serde::Deserialize;
use tokio::time::{Instant, timeout};

use super::command::login;
use super::link::{Greeting, Link};
use super::resp::{Reply, code, pack};
use crate::place::Place;
use crate::secret::Secret;
use crate::tls::{Connector, Tls};
use crate::{Mistake, connect};

/// How long a response is valid.
const FRESH: Duration = Duration::from_millis(500);
/// How long a client waits for a sentinel before it also asks the next one.
const NEXT: Duration = Duration::from_millis(300);
/// The same with TLS.
const NEXT_WITH_TLS: Duration = Duration::from_millis(900);

/// `sentinels = { port = 26379, master = "mymaster" }`: one beside every node.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct SentinelsTable {
    port: u16,
    master: String,
    user: Option<Secret>,
    password: Option<Secret>,
    /// As the client's, if not given.
    tls: Option<Tls>,
}

/// The data that the sentinels of all clients share.
pub(super) struct Monitor {
    port: u16,
    greeting: Greeting,
    question: Vec<u8>,
}

impl Monitor {
    /// `tls` is how the client's own connections are secured, `dir` the folder of the test file.
    ///
    /// # Errors
    /// If TLS cannot be used with these settings.
    pub(super) fn new(
        table: &SentinelsTable,
        tls: Option<&Connector>,
        dir: &Path,
    ) -> Result<Monitor, Mistake> {
        let question = pack(&["SENTINEL", "GET-MASTER-ADDR-BY-NAME", &table.master]);
        let tls = match &table.tls {
            Some(own) => own.connector(dir)?,
            None => tls.cloned(),
        };
        let commands = login(table.user.as_ref(), table.password.as_ref())?;
        let greeting = Greeting { tls, commands: commands.into_iter().collect() };
        Ok(Monitor { port: table.port, greeting, question })
    }
}

/// The sentinels of one process.
pub(super) struct Sentinels {
    /// Their addresses, that of the process' own node first.
    all: Vec<String>,
    monitor: Arc<Monitor>,
    asked: Option<Instant>,
    primary: Option<String>,
}

impl Sentinels {
    pub(super) fn new(monitor: Arc<Monitor>, place: &Place) -> Sentinels {
        let mut all: Vec<String> =
            place.hosts.iter().map(|host| host.address(Some(monitor.port))).collect();
        if !all.is_empty() {
            let home = place.home % all.len();
            all.rotate_left(home);
        }
        Sentinels { all, monitor, asked: None, primary: None }
    }

    /// Marks the last response as doubtful: the sentinels are queried before the next call.
    pub(super) fn doubt(&mut self) {
        self.asked = None;
    }

    /// The address of the primary, `host:port`, from the first sentinel that responds; if none
    /// does, the last known one.
    ///
    /// # Errors
    /// If no primary was ever named: the reason, in a word.
    pub(super) async fn primary(&mut self, most: u64) -> Result<&String, String> {
        let mut why = "no-primary".to_owned();
        if self.asked.is_none_or(|asked| asked.elapsed() > FRESH) {
            let delay = if self.monitor.greeting.tls.is_some() { NEXT_WITH_TLS } else { NEXT };
            let attempts = self.all.iter().map(|sentinel| self.named(sentinel, most)).collect();
            let asking = connect::first(attempts, delay, |refused: Option<String>| {
                if let Some(refused) = refused {
                    why = format!("no-primary: {refused}");
                }
            });
            let named = match self.primary {
                // The other half is for the last known primary.
                Some(_) => timeout(connect::remaining() / 2, asking).await.ok().flatten(),
                None => {
                    connect::limited(asking).await.map_err(|late| format!("no-primary: {late}"))?
                }
            };
            if named.is_some() {
                (self.primary, self.asked) = (named, Some(Instant::now()));
            }
        }
        self.primary.as_ref().ok_or(why)
    }

    /// The primary that this sentinel names. The error is its reason if it rejects the query.
    async fn named(&self, sentinel: &str, most: u64) -> Result<String, Option<String>> {
        let link = Link::new(sentinel, &self.monitor.greeting, most).await;
        let mut link = link.map_err(|why| (why != "no-connection").then_some(why))?;
        let reply = link.ask(&self.monitor.question, most).await.map_err(|_| None)?;
        if let Reply::Error(error) = &reply {
            return Err(Some(code(error).to_owned()));
        }
        address(&reply).ok_or(None)
    }
}

/// The address in a sentinel's response.
fn address(reply: &Reply) -> Option<String> {
    match reply {
        Reply::List(words) => match words.as_slice() {
            [Reply::Bytes(host), Reply::Bytes(port)] => {
                let (host, port) = (std::str::from_utf8(host), std::str::from_utf8(port));
                let (host, port) = (host.ok()?, port.ok()?);
                // An IPv6 address contains colons.
                let bare = host.contains(':');
                Some(if bare { format!("[{host}]:{port}") } else { format!("{host}:{port}") })
            }
            _ => None,
        },
        _ => None,
    }
}
