//! [`Sentinels`]: finds the primary with the help of sentinels.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use danso_vocab::error_code::ErrorCode;
use schemars::JsonSchema;
use serde::Deserialize;
use tokio::time::{Instant, timeout};

use super::command::login;
use super::link::{Handshake, Link};
use super::resp::{Reply, code, encode};
use crate::cluster_view::ClusterView;
use crate::secret::Secret;
use crate::tls::{Connector, Tls};
use crate::{ConfigError, connect};

/// How long a response is valid.
const CACHE_TIME: Duration = Duration::from_millis(500);
/// How long a client waits for a sentinel before it also asks the next one.
const ATTEMPT_DELAY: Duration = Duration::from_millis(300);
/// [`ATTEMPT_DELAY`] for connections that need a TLS handshake.
const TLS_ATTEMPT_DELAY: Duration = Duration::from_millis(900);

/// The sentinels that name the primary. One runs beside every node.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "RedisSentinels")]
pub(super) struct SentinelsConfig {
    /// The port of the sentinels.
    #[schemars(extend("examples" = [26379]))]
    port: u16,
    /// The name under which the sentinels monitor the primary.
    #[schemars(extend("examples" = ["mymaster"]))]
    master: String,
    /// The user that logs in to the sentinels.
    #[schemars(extend("examples" = ["danso"]))]
    user: Option<Secret>,
    /// The password for the sentinels. `{env:NAME}` reads it from the environment.
    #[schemars(extend("examples" = ["{env:SENTINEL_PASSWORD}"]))]
    password: Option<Secret>,
    /// TLS for the sentinels. The default is `tls` of `[client]`.
    #[schemars(extend("examples" = [false]))]
    tls: Option<Tls>,
}

/// The data that the sentinels of all clients share.
pub(super) struct Monitor {
    port: u16,
    handshake: Handshake,
    query: Vec<u8>,
}

impl Monitor {
    /// `tls` is how the client's own connections are secured, `dir` the folder of the test file.
    ///
    /// # Errors
    /// If TLS cannot be used with these settings.
    pub(super) fn new(
        table: &SentinelsConfig,
        tls: Option<&Connector>,
        dir: &Path,
    ) -> Result<Monitor, ConfigError> {
        let query = encode(&["SENTINEL", "GET-MASTER-ADDR-BY-NAME", &table.master]);
        let tls = match &table.tls {
            Some(own) => own.connector(dir)?,
            None => tls.cloned(),
        };
        let commands = login(table.user.as_ref(), table.password.as_ref())?;
        let handshake = Handshake { tls, commands: commands.into_iter().collect() };
        Ok(Monitor { port: table.port, handshake, query })
    }
}

/// The sentinels of one process.
pub(super) struct Sentinels {
    /// Their addresses, that of the process' own node first.
    all: Vec<String>,
    monitor: Arc<Monitor>,
    queried_at: Option<Instant>,
    primary: Option<String>,
}

impl Sentinels {
    pub(super) fn new(monitor: Arc<Monitor>, cluster: &ClusterView) -> Sentinels {
        let mut all: Vec<String> =
            cluster.hosts.iter().map(|host| host.address(Some(monitor.port))).collect();
        if !all.is_empty() {
            let home = cluster.home % all.len();
            all.rotate_left(home);
        }
        Sentinels { all, monitor, queried_at: None, primary: None }
    }

    /// Whether the last response is still valid.
    pub(super) fn is_fresh(&self) -> bool {
        self.queried_at.is_some_and(|queried_at| queried_at.elapsed() <= CACHE_TIME)
    }

    /// Discards the last response: the sentinels are queried before the next call.
    pub(super) fn invalidate(&mut self) {
        self.queried_at = None;
    }

    /// The address of the primary, `host:port`, from the first sentinel that responds; if none
    /// does, the last known one.
    ///
    /// # Errors
    /// If no primary was ever named: the reason, in a word.
    pub(super) async fn primary(&mut self, max_response: u64) -> Result<&String, String> {
        let mut why = "no-primary".to_owned();
        if !self.is_fresh() {
            let delay = if self.monitor.handshake.tls.is_some() {
                TLS_ATTEMPT_DELAY
            } else {
                ATTEMPT_DELAY
            };
            let attempts =
                self.all.iter().map(|sentinel| self.named(sentinel, max_response)).collect();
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
                (self.primary, self.queried_at) = (named, Some(Instant::now()));
            }
        }
        self.primary.as_ref().ok_or(why)
    }

    /// The primary that this sentinel names. The error is its reason if it rejects the query.
    async fn named(&self, sentinel: &str, max_response: u64) -> Result<String, Option<String>> {
        let link = Link::new(sentinel, &self.monitor.handshake, max_response).await;
        let mut link =
            link.map_err(|why| (why != ErrorCode::NoConnection.word()).then_some(why))?;
        let reply = link.request(&self.monitor.query, max_response).await.map_err(|_| None)?;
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
