//! [`Probe`]: a check of a node, such as whether it is ready.
//!
//! `GET http://{addr}/health` or `https://` (any status from 200 to 299), `tcp {addr}` (a process
//! listens), `log TEXT` (the node has printed it since its start), `run COMMAND` (a shell command
//! succeeds). `POST URL BODY`, and likewise `PUT`, `PATCH` and `DELETE`, send a request with a body.
//! `tcp {addr} TEXT` sends a line and reads until the server closes the connection. ` => ` and
//! conversions that read the response may follow, as in
//! `GET http://{addr}/role => json | at /role | expect leader`: the probe succeeds unless a
//! conversion fails.
//!
//! A body that begins with `{` or `[` is sent as JSON.

use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;

use danso_engine::target::Member;
use danso_engine::target::action::Lookup;
use danso_engine::target::script::{CommandTemplate, is_inert};
use danso_sandbox::network::{Backend, OWN_SOURCE, Party};
use danso_sandbox::shell::{self, Command, Failure};
use danso_vocab::Value;
use danso_vocab::time::human;
use percent_encoding::percent_decode_str;
use reqwest::header::CONTENT_TYPE;
use reqwest::{Method, Url};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::pipeline::{Pipeline, ReadError, short};
use crate::template::{self, Part, Template};
use crate::tls::{Connector, Tls};
use crate::transport::{self, Transport};
use crate::{ConfigError, Settings, split_settings};

/// How long a probe may take.
const PROBE_TIMEOUT: Duration = Duration::from_secs(5);
/// The maximum number of bytes of a response.
const MAX_RESPONSE: usize = 1 << 20;

/// A parsed probe.
#[derive(Clone, Debug)]
pub(crate) struct Probe {
    kind: ProbeKind,
    /// The URL, address or text. A command has none.
    argument: Template,
    /// The body of an HTTP request, or the line to send over TCP.
    body: Option<Template>,
    then: Option<Pipeline>,
    /// For `https`.
    tls: Option<Connector>,
}

#[derive(Clone, Debug)]
enum ProbeKind {
    Http(Method),
    Tcp,
    Log,
    Run(CommandTemplate),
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
            "GET" => ProbeKind::Http(Method::GET),
            "POST" => ProbeKind::Http(Method::POST),
            "PUT" => ProbeKind::Http(Method::PUT),
            "PATCH" => ProbeKind::Http(Method::PATCH),
            "DELETE" => ProbeKind::Http(Method::DELETE),
            "tcp" => ProbeKind::Tcp,
            "log" => ProbeKind::Log,
            "run" => ProbeKind::Run(CommandTemplate::line(argument.trim(), known)?),
            _ => {
                return Err(format!(
                    "`{text}` is not a probe: write GET http://{{addr}}/health, POST URL BODY, \
                     tcp {{addr}}, log TEXT or run COMMAND"
                ));
            }
        };
        if argument.trim().is_empty() {
            return Err(format!("the probe `{text}` needs an argument after `{word}`"));
        }
        let (argument, body) = match argument.trim().split_once(char::is_whitespace) {
            _ if word == "run" => ("", None),
            Some((url, body)) if !matches!(word, "GET" | "log") => {
                (url, Some(Template::new(body.trim(), known)?))
            }
            _ => (argument.trim(), None),
        };
        let argument = Template::new(argument, known)?;
        // A placeholder may stand for the whole URL, which is then checked when it is known.
        if let (ProbeKind::Http(_), Ok((_, path))) =
            (&kind, split_url(&transport::sample(&argument)))
        {
            transport::check_path(&path)?;
        }
        Ok(Probe { kind, argument, body, then, tls: None })
    }

    /// Secures `https` as the client does: with `tls` of `[client]`, or else with
    /// the root certificates of this machine.
    ///
    /// # Errors
    /// If TLS cannot be used like this.
    pub(crate) fn secured(mut self, settings: &Settings) -> Result<Probe, String> {
        let https = |part: &Part| matches!(part, Part::Text(text) if text.starts_with("https:"));
        if matches!(self.kind, ProbeKind::Http(_)) && self.argument.parts.first().is_some_and(https)
        {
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

    /// Its command, if it runs one.
    pub(crate) fn command(&self) -> Option<&CommandTemplate> {
        if let ProbeKind::Run(command) = &self.kind { Some(command) } else { None }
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
        let response = self.respond(member, dir, fill, PROBE_TIMEOUT).await?;
        self.read(&response, fill).map(drop)
    }

    /// Performs it as a step of an action, within `limit`, and returns its result.
    ///
    /// # Errors
    /// If it does not succeed: the reason.
    pub(crate) async fn perform(
        &self,
        member: &Member,
        dir: &Path,
        fill: Lookup<'_>,
        limit: Duration,
    ) -> Result<Value, String> {
        let response = match &self.kind {
            ProbeKind::Run(command) => {
                Probe::check_results(command, fill)?;
                let command = Command::line(&command.fill_line(fill)?).dir(dir).timeout(limit);
                let output =
                    command.max_output(MAX_RESPONSE).output_grace(Duration::ZERO).output().await;
                let (text, errors) = (output.text(), output.stderr.trim());
                match output.status {
                    Ok(status) if status.success() => text,
                    Ok(status) => {
                        let code = status.code().map(|code| format!("exit status {code}"));
                        return Err(format!(
                            "{}: {errors} {text}",
                            code.unwrap_or(status.to_string())
                        ));
                    }
                    Err(Failure::TimedOut(_)) => {
                        return Err(format!(
                            "it did not end within {}: raise its `timeout`",
                            human(limit)
                        ));
                    }
                    Err(failure) => return Err(format!("it {failure}")),
                }
            }
            _ => self.respond(Some(member), dir, fill, limit).await?,
        };
        self.read(&response, fill)
    }

    /// Rejects results of earlier steps that a shell would interpret: they come from the system.
    fn check_results(command: &CommandTemplate, fill: Lookup<'_>) -> Result<(), String> {
        for part in command.words().iter().flat_map(|word| &word.parts) {
            let Part::Name(name, filters) = part else { continue };
            if name.starts_with("result") {
                let text = template::apply(fill(name)?, filters);
                if !is_inert(&text) {
                    return Err(format!(
                        "`{{{name}}}` is {}, which a shell would interpret: select one word of \
                         it after ` => `, or write {{{name}|base64}}",
                        short(&text.into())
                    ));
                }
            }
        }
        Ok(())
    }

    async fn respond(
        &self,
        member: Option<&Member>,
        dir: &Path,
        fill: Lookup<'_>,
        limit: Duration,
    ) -> Result<String, String> {
        let argument = self.argument.fill(None, fill)?;
        let body = self.body.as_ref().map(|body| body.fill(None, fill)).transpose()?;
        match &self.kind {
            ProbeKind::Http(method) => {
                let (response, is_cut) =
                    request(method, &argument, body, self.tls.as_ref(), limit).await?;
                if is_cut && self.then.is_some() {
                    let why = format!("the response has more than {MAX_RESPONSE} bytes");
                    return Err(format!("{method} {argument}: {why}"));
                }
                Ok(response)
            }
            ProbeKind::Tcp => {
                let awaited = if body.is_some() { "complete response" } else { "connection" };
                let response = tokio::time::timeout(limit, exchange(&argument, member, body)).await;
                response
                    .map_err(|_| format!("{argument}: no {awaited} within {limit:?}"))?
                    .map_err(|e| format!("{argument}: {e}"))
            }
            ProbeKind::Log => match member.map(|m| m.printed.says(&argument)) {
                Some(true) => Ok(String::new()),
                Some(false) => Err(format!("it has not printed `{argument}` yet")),
                None => Err("a `log` probe needs a node that danso starts".to_owned()),
            },
            ProbeKind::Run(command) => {
                let line = command.fill_line(fill)?;
                shell::run(&line, dir, limit).await
            }
        }
    }

    /// What its conversions read in a response.
    fn read(&self, response: &str, fill: Lookup<'_>) -> Result<Value, String> {
        let read = |text: &str| self.then.as_ref().map(|then| then.read(text.into(), fill));
        let mut result = read(response);
        // Conversions may expect a line with its line break, or without it.
        if matches!(self.kind, ProbeKind::Tcp) && matches!(result, Some(Err(_))) {
            result = read(response.trim_end_matches(['\r', '\n']));
        }
        match result {
            None => Ok(response.trim().into()),
            Some(Ok(no @ (Value::Nil | Value::Bool(false)))) => {
                Err(format!("the conversions read {} as {no}", short(&response.into())))
            }
            Some(Ok(value)) => Ok(value),
            Some(Err(ReadError::Mismatch(why))) => Err(why.to_string()),
            Some(Err(ReadError::BadResponse(why) | ReadError::Reported(why))) => Err(why),
        }
    }
}

/// The node's own address, if `address` is that of its relay in the network `proxy`. A relay accepts
/// connections before its node listens.
fn behind_relay(member: &Member, address: &str) -> Option<SocketAddr> {
    let address: SocketAddr = address.parse().ok()?;
    let is_relay = member.network.backend() == Backend::Proxy
        && address == member.reached_from(Party::Control, address.port());
    is_relay.then(|| member.listen(address.port()))
}

/// Connects; with a line, sends it and reads the beginning of the response.
async fn exchange(
    address: &str,
    member: Option<&Member>,
    line: Option<String>,
) -> std::io::Result<String> {
    let mut stream = match member.and_then(|member| behind_relay(member, address)) {
        Some(node) => {
            let socket = tokio::net::TcpSocket::new_v4()?;
            socket.bind((OWN_SOURCE, 0).into())?;
            socket.connect(node).await?
        }
        None => tokio::net::TcpStream::connect(address).await?,
    };
    let mut response = Vec::new();
    if let Some(line) = line {
        stream.write_all((line + "\n").as_bytes()).await?;
        let read = stream.take(MAX_RESPONSE as u64).read_to_end(&mut response).await;
        // A server that closes before it has read the line break resets the connection.
        if response.is_empty() {
            read?;
        }
    }
    Ok(String::from_utf8_lossy(&response).into_owned())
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

/// The beginning of the body and whether there was more, if the status is from 200 to 299.
async fn request(
    method: &Method,
    url: &str,
    body: Option<String>,
    tls: Option<&Connector>,
    limit: Duration,
) -> Result<(String, bool), String> {
    let (origin, path) = split_url(url)?;
    let origin = Url::parse(origin).map_err(|error| format!("invalid URL `{url}`: {error}"))?;
    if (origin.scheme() == "https") != tls.is_some() {
        return Err(format!("invalid URL `{url}`: write https:// in the probe itself"));
    }
    let (host, port) = (origin.host_str(), origin.port_or_known_default());
    let address = format!("{}:{}", host.unwrap_or_default(), port.unwrap_or_default());
    // Each request has its own connection: the next call may run on another runtime.
    let mut request = Transport::new(&address, tls)?.request(method.clone(), &path)?;
    if !origin.username().is_empty() || origin.password().is_some() {
        let decode = |text| percent_decode_str(text).decode_utf8_lossy();
        request = request.basic_auth(decode(origin.username()), origin.password().map(decode));
    }
    if let Some(body) = body {
        if body.starts_with(['{', '[']) {
            request = request.header(CONTENT_TYPE, "application/json");
        }
        request = request.body(body);
    }
    let response = request.timeout(limit).send().await;
    let mut response = response.map_err(|error| transport::with_causes(&error))?;
    let (status, mut body, mut is_cut) = (response.status(), Vec::new(), false);
    let incomplete =
        |error: reqwest::Error| format!("{method} {url}: {}", transport::with_causes(&error));
    // All of it is read: it may be a snapshot, which the server takes while it sends it.
    while let Some(chunk) = response.chunk().await.map_err(incomplete)? {
        let room = MAX_RESPONSE - body.len();
        is_cut |= chunk.len() > room;
        body.extend_from_slice(&chunk[..chunk.len().min(room)]);
    }
    let body = String::from_utf8_lossy(&body).into_owned();
    match status.is_success() {
        true => Ok((body, is_cut)),
        false => Err(format!("{method} {url} returned {status}: {body}")),
    }
}
