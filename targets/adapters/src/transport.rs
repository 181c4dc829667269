//! [`Transport`]: HTTP/1.1 to one server, for the `http` client and for probes.
//!
//! An outcome is exact only if each request reaches that server at most once and as it was
//! written. So retries, redirects and proxies are off, and a path that reqwest's [`Url`] would
//! normalize is rejected. hyper takes another connection only for a request that it has not begun
//! to write, and closes a connection whose response is abandoned.

mod connector;

use std::error::Error;
use std::sync::Arc;
use std::time::Duration;

use danso_vocab::Outcome;
use danso_vocab::error_code::ErrorCode;
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use reqwest::header::{HOST, HeaderMap, HeaderValue};
use reqwest::{Client, Method, Request, RequestBuilder, Response, Url, redirect, retry};

use self::connector::{ConnectError, FixedAddress, Limited};
use crate::template::Template;
use crate::tls::{self, Connector};

/// Characters that cannot occur in a request target, and are percent-encoded. All others are sent
/// as in the test file.
const UNSAFE: &AsciiSet =
    &CONTROLS.add(b' ').add(b'"').add(b'<').add(b'>').add(b'`').add(b'{').add(b'}').add(b'|');

/// A client of one server, which keeps at most one idle connection.
pub(crate) struct Transport {
    client: Client,
    /// `http://host:port`, or `https`.
    origin: String,
}

/// Why the body of a response cannot be read.
#[derive(Debug, thiserror::Error)]
pub(crate) enum BodyError {
    #[error("the response has more than {0} bytes")]
    TooLong(u64),
    #[error("the response is incomplete")]
    Incomplete(#[source] reqwest::Error),
}

impl Transport {
    /// A client of the server at `address`, `host:port`. It connects at the first request.
    ///
    /// # Errors
    /// If reqwest rejects the settings: the reason.
    pub(crate) fn new(address: &str, tls: Option<&Connector>) -> Result<Transport, String> {
        let mut builder = Client::builder()
            .retry(retry::never())
            .redirect(redirect::Policy::none())
            .no_proxy()
            .pool_max_idle_per_host(1)
            // A watch only reads, so keepalives must find a connection that a power failure has left
            // half-open. Their number is the kernel's maximum, so that a partition ends no request.
            .tcp_keepalive(Duration::from_secs(1))
            .tcp_keepalive_interval(Duration::from_secs(2))
            .tcp_keepalive_retries(127)
            .tcp_user_timeout(None)
            .connector_layer(tower_layer::layer_fn(Limited));
        let mut config = match tls {
            Some(tls) => tls.config(),
            None => tls::unused_config().map_err(|error| error.to_string())?,
        };
        let mut origin = format!("{}://{address}", if tls.is_some() { "https" } else { "http" });
        let server_name = tls.and_then(|tls| tls.server_name.as_deref());
        if let (Some(name), Some((_, port))) = (server_name, address.rsplit_once(':')) {
            let named = format!("https://{name}:{port}");
            if Url::parse(&named).is_ok_and(|url| url.domain().is_some()) {
                builder = builder.dns_resolver(Arc::new(FixedAddress(address.to_owned())));
                origin = named;
            } else {
                // reqwest would connect to an IP address in the URL without asking the resolver.
                // The verifier checks the certificate for this name whatever the URL says.
                let host = HeaderValue::from_str(&format!("{name}:{port}"));
                let host = host.map_err(|error| error.to_string())?;
                builder = builder.default_headers(HeaderMap::from_iter([(HOST, host)]));
                config.enable_sni = false;
            }
        }
        let client = builder.tls_backend_preconfigured(config).build();
        Ok(Transport { client: client.map_err(|error| with_causes(&error))?, origin })
    }

    /// A request for `path`, which may have a query.
    ///
    /// # Errors
    /// If it cannot be sent unchanged: the reason.
    pub(crate) fn request(&self, method: Method, path: &str) -> Result<RequestBuilder, String> {
        Ok(self.client.request(method, exact_url(&self.origin, path)?))
    }

    /// Sends a request, and waits for the head of its response.
    pub(crate) async fn send(&self, request: Request) -> reqwest::Result<Response> {
        self.client.execute(request).await
    }
}

/// The URL whose request target is `path`, with only [`UNSAFE`] characters encoded.
fn exact_url(origin: &str, path: &str) -> Result<Url, String> {
    let target = utf8_percent_encode(path, UNSAFE).to_string();
    let url = Url::parse(&format!("{origin}{target}"));
    let url = url.map_err(|error| format!("invalid URL {origin}{target}: {error}"))?;
    let sent = match url.query() {
        Some(query) => format!("{}?{query}", url.path()),
        None => url.path().to_owned(),
    };
    if sent == target {
        return Ok(url);
    }
    Err(format!(
        "the path `{target}` cannot be sent unchanged, it would become `{sent}`: remove the \
         segments . and .., and write # as %23, \\ as %5C and ' as %27"
    ))
}

/// The text of a template with a harmless value for each placeholder, to check its literal parts.
pub(crate) fn sample(template: &Template) -> String {
    template.fill(None, &|_| Ok(1.into())).unwrap_or_default()
}

/// Checks that `path` can be sent unchanged.
///
/// # Errors
/// If not: the reason, and the fix.
pub(crate) fn check_path(path: &str) -> Result<(), String> {
    exact_url("http://host", path).map(drop)
}

/// The outcome of a request without a response: `fail` if no connection was established, so that
/// nothing was sent; otherwise `info`.
pub(crate) fn outcome(error: &reqwest::Error) -> Outcome {
    if !error.is_connect() {
        return Outcome::Info("no-response".into());
    }
    match causes(error).find_map(|cause| cause.downcast_ref::<ConnectError>()) {
        Some(cause) => Outcome::Fail(ErrorCode::NoConnection.with(cause).into()),
        None => Outcome::Fail("no-connection".into()),
    }
}

/// The body of a response of at most `limit` bytes.
///
/// # Errors
/// If it is longer, or the connection breaks.
pub(crate) async fn body(mut response: Response, limit: u64) -> Result<Vec<u8>, BodyError> {
    // If the announced length is too large, the body need not be read.
    if response.content_length().is_some_and(|announced| announced > limit) {
        return Err(BodyError::TooLong(limit));
    }
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(BodyError::Incomplete)? {
        body.extend_from_slice(&chunk);
        if body.len() as u64 > limit {
            return Err(BodyError::TooLong(limit));
        }
    }
    Ok(body)
}

/// An error and its causes in one line.
pub(crate) fn with_causes(error: &(dyn Error + 'static)) -> String {
    causes(error).map(ToString::to_string).collect::<Vec<_>>().join(": ")
}

fn causes<'a>(error: &'a (dyn Error + 'static)) -> impl Iterator<Item = &'a (dyn Error + 'static)> {
    std::iter::successors(Some(error), |&error| error.source())
}
