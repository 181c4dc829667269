//! [`Probe`]: a question to a node, and whether the answer is yes.
//!
//! `GET http://{addr}/health` or `https://` (any status from 200 to 299), `tcp {addr}` (a process
//! listens), `log TEXT` (the node has printed it since its start), `run COMMAND` (a shell command
//! succeeds). After ` => ` may follow how to read the response, as in `GET http://{addr}/role =>
//! json | at /role | expect leader`: yes unless that fails.

use std::path::Path;
use std::time::Duration;

use danso_engine::shell;
use danso_engine::target::Member;
use danso_vocab::{Outcome, Value};
use hyper::header::HeaderMap;
use hyper::{Method, Uri};

use crate::pipeline::{Pipeline, ReadError, short};
use crate::template::{Part, Template};
use crate::tls::{Connector, Tls};
use crate::transport::{self, Transport};
use crate::{ConfigError, Settings, split_settings};

/// How long a question may take.
const PROBE_TIMEOUT: Duration = Duration::from_secs(5);
/// The maximum number of bytes of a response.
const MAX_RESPONSE: usize = 1 << 20;

/// A question.
#[derive(Clone, Debug)]
pub(crate) struct Probe {
    how: ProbeKind,
    what: Template,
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
    /// Parses a question; `known` returns whether a name is valid.
    ///
    /// # Errors
    /// If it is invalid: the valid forms.
    pub(crate) fn new(
        text: &str,
        known: &dyn Fn(&str) -> Result<(), String>,
    ) -> Result<Probe, String> {
        let (question, then) = match text.split_once(" => ") {
            Some((question, then)) => {
                (question, Some(Pipeline::parse(then, &|text| Template::new(text, known))?))
            }
            None => (text, None),
        };
        let (word, what) = question.split_once(' ').unwrap_or((question, ""));
        let how = match word {
            "GET" => ProbeKind::Get,
            "tcp" => ProbeKind::Tcp,
            "log" => ProbeKind::Log,
            "run" => ProbeKind::Run,
            _ => {
                return Err(format!(
                    "`{text}` is not a question: write GET http://{{addr}}/health, tcp {{addr}}, \
                     log TEXT or run COMMAND"
                ));
            }
        };
        if what.trim().is_empty() {
            return Err(format!("`{text}` lacks what to {word}"));
        }
        Ok(Probe { how, what: Template::new(what.trim(), known)?, then, tls: None })
    }

    /// The same question, which secures `https` as the client does: `tls` of `[client]`, or else
    /// the root certificates of this machine.
    ///
    /// # Errors
    /// If TLS cannot be used like this.
    pub(crate) fn secured(mut self, settings: &Settings) -> Result<Probe, String> {
        let https = |part: &Part| matches!(part, Part::Text(text) if text.starts_with("https:"));
        if self.how == ProbeKind::Get && self.what.parts.first().is_some_and(https) {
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

    /// Asks once. `fill` returns the names' values; `member` is the node if danso starts it.
    ///
    /// # Errors
    /// If the answer is negative or missing: the reason.
    pub(crate) async fn of(
        &self,
        member: Option<&Member>,
        dir: &Path,
        fill: &(dyn Fn(&str) -> Result<Value, String> + Sync),
    ) -> Result<(), String> {
        let what = self.what.fill(None, fill)?;
        let answer = match self.how {
            ProbeKind::Get => match &self.tls {
                Some(tls) => get_secured(&what, tls).await?,
                None => get(&what).await?,
            },
            ProbeKind::Tcp => {
                let connecting = tokio::net::TcpStream::connect(&what);
                let connected = tokio::time::timeout(PROBE_TIMEOUT, connecting).await;
                connected
                    .map_err(|_| format!("{what} does not answer"))?
                    .map_err(|e| format!("{what}: {e}"))?;
                String::new()
            }
            ProbeKind::Log => match member.map(|m| m.printed.says(&what)) {
                Some(true) => String::new(),
                Some(false) => return Err(format!("it has not printed `{what}` yet")),
                None => return Err("danso does not see what it prints".to_owned()),
            },
            ProbeKind::Run => shell::run(&what, &[], Some(dir), PROBE_TIMEOUT).await?,
        };
        match self.then.as_ref().map(|then| then.read(answer.as_str().into(), fill)) {
            None => Ok(()),
            Some(Ok(no @ (Value::Nil | Value::Bool(false)))) => {
                Err(format!("the steps read {} as {no}", short(&answer.into())))
            }
            Some(Ok(_)) => Ok(()),
            Some(Err(ReadError::Mismatch(why))) => Err(why.to_string()),
            Some(Err(ReadError::BadResponse(why))) => Err(why),
        }
    }
}

/// The body, if the status is from 200 to 299.
async fn get(url: &str) -> Result<String, String> {
    // Each request has its own connection: the next call may run on another runtime.
    // An error means that a provider is installed already.
    let _ = crate::tls::provider().install_default();
    let http =
        reqwest::Client::builder().no_proxy().tls_certs_only([]).timeout(PROBE_TIMEOUT).build();
    let http = http.map_err(|e| format!("no HTTP client: {e}"))?;
    let mut response = http.get(url).send().await.map_err(|e| output(&e))?;
    let status = response.status();
    let too_long = || format!("GET {url} says more than {MAX_RESPONSE} bytes");
    // If the announced length is too large, the body need not be read.
    if response.content_length().is_some_and(|announced| announced > MAX_RESPONSE as u64) {
        return Err(too_long());
    }
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(|e| output(&e))? {
        body.extend_from_slice(&chunk);
        if body.len() > MAX_RESPONSE {
            return Err(too_long());
        }
    }
    let body = String::from_utf8_lossy(&body).into_owned();
    if status.is_success() { Ok(body) } else { Err(format!("GET {url} says {status}: {body}")) }
}

/// The same over TLS. Redirects are not followed.
async fn get_secured(url: &str, tls: &Connector) -> Result<String, String> {
    let uri: Uri = url.parse().map_err(|error| format!("`{url}`: {error}"))?;
    let host = uri.host().ok_or_else(|| format!("`{url}` has no host"))?;
    let address = format!("{host}:{}", uri.port_u16().unwrap_or(443));
    let http = Transport::new(address, Some(tls.clone()));
    let path = uri.path_and_query().map_or("/", |path| path.as_str());
    let request = http.request(Method::GET, path, HeaderMap::new(), String::new())?;
    let answer = async {
        let response = http.send(request).await?;
        Ok((response.status(), transport::text(response, MAX_RESPONSE as u64).await?))
    };
    let answer = tokio::time::timeout(PROBE_TIMEOUT, answer).await;
    let output = |why: &str| format!("GET {url}: {why}");
    match answer.map_err(|_| output("no answer"))? {
        Ok((status, body)) if status.is_success() => Ok(body),
        Ok((status, body)) => Err(format!("GET {url} says {status}: {body}")),
        Err(Outcome::Fail(why) | Outcome::Info(why)) => Err(output(&why)),
        Err(Outcome::Ok(_)) => Err(output("no answer")),
    }
}

/// An error with its causes, which contain the important details.
fn output(error: &dyn std::error::Error) -> String {
    let mut words = error.to_string();
    let mut cause = error.source();
    while let Some(error) = cause {
        words += &format!(": {error}");
        cause = error.source();
    }
    words
}
