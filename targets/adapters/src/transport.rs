//! [`Transport`]: HTTP/1.1 to one server, over plain or secured connections.
//!
//! hyper retries a request only if the connection closed before it accepted the request. So no
//! request is sent twice.

use std::error::Error;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};

use danso_vocab::Outcome;
use hyper::body::{Body, Incoming};
use hyper::header::HeaderMap;
use hyper::{Method, Request, Response, Uri};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::{Connected, Connection};
use hyper_util::rt::{TokioExecutor, TokioIo};
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use tower_service::Service;

use crate::connect;
use crate::tls::{Connector, Stream};

/// Characters that must be encoded in a request target. All others are sent as in the test file.
const UNSAFE: &AsciiSet =
    &CONTROLS.add(b' ').add(b'"').add(b'<').add(b'>').add(b'`').add(b'{').add(b'}').add(b'|');

/// A client of one server, which keeps at most one idle connection.
pub(crate) struct Transport {
    client: Client<Dial, String>,
    /// `http://host:port`, or `https`.
    base: String,
}

impl Transport {
    /// A client of the server at `address`, `host:port`.
    pub(crate) fn new(address: String, tls: Option<Connector>) -> Transport {
        let scheme = if tls.is_some() { "https" } else { "http" };
        let named = tls.as_ref().and_then(|tls| tls.server_name.as_deref());
        let base = match (named, address.rsplit_once(':')) {
            (Some(name), Some((_, port))) => format!("{scheme}://{name}:{port}"),
            _ => format!("{scheme}://{address}"),
        };
        let mut builder = Client::builder(TokioExecutor::new());
        let client = builder.pool_max_idle_per_host(1).build(Dial { address, tls });
        Transport { client, base }
    }

    /// A request for `path`, which may have a query.
    ///
    /// # Errors
    /// If it cannot be sent: the reason.
    pub(crate) fn request(
        &self,
        method: Method,
        path: &str,
        headers: HeaderMap,
        body: String,
    ) -> Result<Request<String>, String> {
        let path = path.split('#').next().unwrap_or_default();
        let uri: Result<Uri, _> =
            format!("{}{}", self.base, utf8_percent_encode(path, UNSAFE)).parse();
        let uri = uri.map_err(|error| format!("unsent: {path}: {error}"))?;
        let mut request = Request::new(body);
        (*request.method_mut(), *request.uri_mut(), *request.headers_mut()) =
            (method, uri, headers);
        Ok(request)
    }

    /// Sends a request and waits for the head of the response.
    ///
    /// # Errors
    /// `fail` if no connection was established, so that nothing was sent; otherwise `info`.
    pub(crate) async fn send(
        &self,
        request: Request<String>,
    ) -> Result<Response<Incoming>, Outcome> {
        self.client.request(request).await.map_err(|error| {
            if !error.is_connect() {
                return Outcome::Info("no-response".into());
            }
            // A rejected certificate and a timeout are the only reasons that a user can act on.
            let cause = error.source().and_then(|cause| cause.downcast_ref::<io::Error>());
            match cause.filter(|cause| cause.kind() == io::ErrorKind::Other) {
                Some(cause) => Outcome::Fail(format!("no-connection: {cause}").into()),
                None => Outcome::Fail("no-connection".into()),
            }
        })
    }
}

/// The body of a response of at most `most` bytes.
///
/// # Errors
/// `info`: the reason why it cannot be read.
pub(crate) async fn text(
    response: Response<Incoming>,
    max_response: u64,
) -> Result<String, Outcome> {
    let (mut body, mut bytes) = (response.into_body(), Vec::new());
    while let Some(frame) =
        std::future::poll_fn(|context| Pin::new(&mut body).poll_frame(context)).await
    {
        let frame = frame.map_err(|_| Outcome::Info("broken-response".into()))?;
        bytes.extend_from_slice(frame.data_ref().map(AsRef::as_ref).unwrap_or_default());
        if bytes.len() as u64 > max_response {
            return Err(Outcome::Info("response-too-long".into()));
        }
    }
    String::from_utf8(bytes).map_err(|_| Outcome::Info("bad-response: no UTF-8".into()))
}

/// Connects to one server, whatever the URL says.
#[derive(Clone)]
struct Dial {
    address: String,
    tls: Option<Connector>,
}

impl Service<Uri> for Dial {
    type Response = TokioIo<Stream>;
    type Error = io::Error;
    type Future = Pin<Box<dyn Future<Output = io::Result<TokioIo<Stream>>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, _: Uri) -> Self::Future {
        let dial = self.clone();
        Box::pin(async move {
            let connecting = Stream::connect(&dial.address, dial.tls.as_ref());
            connect::limited(connecting).await.map_err(io::Error::other)?.map(TokioIo::new)
        })
    }
}

impl Connection for Stream {
    fn connected(&self) -> Connected {
        Connected::new()
    }
}
