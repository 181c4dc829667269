//! [`Probe`]: a check of a node, such as whether it is ready.
//!
//! `GET http://{addr}/health` or `https://` (any status from 200 to 299), `tcp {addr}` (a process
//! listens), `log TEXT` (the node has printed it since its start), `run COMMAND` (a shell command
//! succeeds). ` => ` and steps that read the response may follow, as in `GET http://{addr}/role =>
//! json | at /role | expect leader`: the probe succeeds unless a step fails.

use std::path::Path;
use std::time::Duration;

use danso_engine::shell;
use danso_engine::target::Member;
use danso_vocab::Value;
use percent_encoding::percent_decode_str;
use reqwest::{Method, Url};

use crate::pipeline::{Pipeline, ReadError, short};
use crate::template::{Part, Template};
use crate::tls::{Connector, Tls};
use crate::transport::{self, Transport};
use crate::{ConfigError, Settings, split_settings};

/// How long a probe may take.
const PROBE_TIMEOUT: Duration = Duration::from_secs(5);
/// The maximum number of bytes of a response.
const MAX_RESPONSE: u64 = 1 << 20;

/// A parsed probe.
#[derive(Clone, Debug)]
pub(crate) struct Probe {
    kind: ProbeKind,
    argument: Template,
    then: Option<Pipeline>,
    /// For `https`.
    tls: Option<Connector>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ProbeKind {
    Get,
    Tcp,
    Log,
    Run,
}

impl Probe {
    /// Parses a probe; `known` returns whether a name is valid.
    ///
    /// # Errors
    /// If it is invalid: the valid forms.
    pub(crate) fn new(
        text: &str,
        known: &dyn Fn(&str) -> Result<(), String>,
    ) -> Result<Probe, String> {
        let (probe, then) = match text.split_once(" => ") {
            Some((probe, then)) => {
                (probe, Some(Pipeline::parse(then, &|text| Template::new(text, known))?))
            }
            None => (text, None),
        };
        let (word, argument) = probe.split_once(' ').unwrap_or((probe, ""));
        let kind = match word {
            "GET" => ProbeKind::Get,
            "tcp" => ProbeKind::Tcp,
            "log" => ProbeKind::Log,
            "run" => ProbeKind::Run,
            _ => {
                return Err(format!(
                    "`{text}` is not a probe: write GET http://{{addr}}/health, tcp {{addr}}, \
                     log TEXT or run COMMAND"
                ));
            }
        };
        if argument.trim().is_empty() {
            return Err(format!("the probe `{text}` needs an argument after `{word}`"));
        }
        let argument = Template::new(argument.trim(), known)?;
        // A placeholder may stand for the whole URL, which is then checked when it is known.
        if let (ProbeKind::Get, Ok((_, path))) = (kind, split_url(&transport::sample(&argument))) {
            transport::check_path(&path)?;
        }
        Ok(Probe { kind, argument, then, tls: None })
    }

    /// Secures `https` as the client does: with `tls` of `[client]`, or else with
    /// the root certificates of this machine.
    ///
    /// # Errors
    /// If TLS cannot be used like this.
    pub(crate) fn secured(mut self, settings: &Settings) -> Result<Probe, String> {
        let https = |part: &Part| matches!(part, Part::Text(text) if text.starts_with("https:"));
        if self.kind == ProbeKind::Get && self.argument.parts.first().is_some_and(https) {
            let connector = || {
                let client = settings.get("client").and_then(|client| client.get("tls"));
                let tls: Option<Tls> = client.map(crate::config::parse).transpose()?;
                let dir = split_settings(settings).0;
                let tls = tls.unwrap_or_default().connector(&dir)?;
                tls.map_or_else(|| Tls::system().connector(&dir), |tls| Ok(Some(tls)))
            };
            self.tls = connector().map_err(|error: ConfigError| error.to_string())?;
        }
        Ok(self)
    }

    /// Probes once. `fill` returns the names' values; `member` is the node if danso starts it.
    ///
    /// # Errors
    /// If it does not succeed: the reason.
    pub(crate) async fn run(
        &self,
        member: Option<&Member>,
        dir: &Path,
        fill: &(dyn Fn(&str) -> Result<Value, String> + Sync),
    ) -> Result<(), String> {
        let argument = self.argument.fill(None, fill)?;
        let response = match self.kind {
            ProbeKind::Get => get(&argument, self.tls.as_ref()).await?,
            ProbeKind::Tcp => {
                let connecting = tokio::net::TcpStream::connect(&argument);
                let connected = tokio::time::timeout(PROBE_TIMEOUT, connecting).await;
                connected
                    .map_err(|_| format!("{argument}: no connection within {PROBE_TIMEOUT:?}"))?
                    .map_err(|e| format!("{argument}: {e}"))?;
                String::new()
            }
            ProbeKind::Log => match member.map(|m| m.printed.says(&argument)) {
                Some(true) => String::new(),
                Some(false) => return Err(format!("it has not printed `{argument}` yet")),
                None => return Err("a `log` probe needs a node that danso starts".to_owned()),
            },
            ProbeKind::Run => shell::run(&argument, &[], Some(dir), PROBE_TIMEOUT).await?,
        };
        match self.then.as_ref().map(|then| then.read(response.as_str().into(), fill)) {
            None => Ok(()),
            Some(Ok(no @ (Value::Nil | Value::Bool(false)))) => {
                Err(format!("the steps read {} as {no}", short(&response.into())))
            }
            Some(Ok(_)) => Ok(()),
            Some(Err(ReadError::Mismatch(why))) => Err(why.to_string()),
            Some(Err(ReadError::BadResponse(why))) => Err(why),
        }
    }
}

/// Splits a URL into its origin and the path as it is written.
fn split_url(url: &str) -> Result<(&str, String), String> {
    let invalid = || format!("invalid URL `{url}`: write http://{{addr}}/PATH");
    let (scheme, rest) = url.split_once("://").ok_or_else(invalid)?;
    if !["http", "https"].iter().any(|known| scheme.eq_ignore_ascii_case(known)) {
        return Err(invalid());
    }
    let path = &rest[rest.find(['/', '?', '#', '\\']).unwrap_or(rest.len())..];
    let slash = if path.starts_with('/') { "" } else { "/" };
    Ok((&url[..url.len() - path.len()], format!("{slash}{path}")))
}

/// The body, if the status is from 200 to 299.
async fn get(url: &str, tls: Option<&Connector>) -> Result<String, String> {
    let (origin, path) = split_url(url)?;
    let origin = Url::parse(origin).map_err(|error| format!("invalid URL `{url}`: {error}"))?;
    if (origin.scheme() == "https") != tls.is_some() {
        return Err(format!("invalid URL `{url}`: write https:// in the probe itself"));
    }
    let (host, port) = (origin.host_str(), origin.port_or_known_default());
    let address = format!("{}:{}", host.unwrap_or_default(), port.unwrap_or_default());
    // Each request has its own connection: the next call may run on another runtime.
    let mut request = Transport::new(&address, tls)?.request(Method::GET, &path)?;
    if !origin.username().is_empty() || origin.password().is_some() {
        let decode = |text| percent_decode_str(text).decode_utf8_lossy();
        request = request.basic_auth(decode(origin.username()), origin.password().map(decode));
    }
    let response = request.timeout(PROBE_TIMEOUT).send().await;
    let response = response.map_err(|error| transport::with_causes(&error))?;
    let status = response.status();
    let body = transport::body(response, MAX_RESPONSE).await;
    let body = body.map_err(|error| format!("GET {url}: {}", transport::with_causes(&error)))?;
    let body = String::from_utf8_lossy(&body).into_owned();
    if status.is_success() { Ok(body) } else { Err(format!("GET {url} returned {status}: {body}")) }
}
