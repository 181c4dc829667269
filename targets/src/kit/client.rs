//! Shared parts of the clients of bundled targets: sending a request to a node, and classifying
//! missing answers.

use std::net::SocketAddr;
use std::time::Duration;

use danso_engine::target::answer;
use danso_vocab::codec::json;
use danso_vocab::{Name, NodeId, Outcome, Value};

use super::http::Method;

/// The connect timeout. If it expires, no request was sent.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(500);

/// The nodes, with the addresses for a client.
pub(crate) struct Nodes {
    http: reqwest::Client,
    addresses: Vec<SocketAddr>,
    /// The node that the client tries first, as an index.
    pub(crate) home: usize,
}

/// How an attempt ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Reply {
    /// The node answered.
    Response {
        /// The HTTP status.
        status: u16,
        /// The body; nil if it is not JSON.
        body: Value,
    },
    /// No connection was established: no request was sent.
    ConnectFailed,
    /// The request was sent but no answer arrived.
    NoResponse,
}

impl Nodes {
    /// The nodes at these addresses, in order of their ids.
    pub(crate) fn new(addresses: Vec<SocketAddr>, home: usize) -> Nodes {
        // Building fails only for invalid TLS and resolver settings, and none are set here.
        let http = crate::kit::http_client::builder()
            .tcp_nodelay(true)
            .pool_max_idle_per_host(1)
            .connect_timeout(CONNECT_TIMEOUT)
            .build()
            .unwrap_or_default();
        Nodes { http, addresses, home }
    }

    /// The number of nodes.
    pub(crate) fn len(&self) -> usize {
        self.addresses.len()
    }

    /// The address of a node.
    #[cfg(test)]
    pub(crate) fn address(&self, node: usize) -> SocketAddr {
        self.addresses[node]
    }

    /// Sends one request to one node. `path` begins with a slash and is URL-encoded.
    pub(crate) async fn ask(
        &self,
        node: usize,
        method: Method,
        path: &str,
        body: Option<&Value>,
        timeout: Duration,
    ) -> Reply {
        let node = node % self.addresses.len();
        let url = format!("http://{}{path}", self.addresses[node]);
        answer::report_node(None);
        let request = match method {
            Method::Get => self.http.get(url),
            Method::Put => self.http.put(url),
            Method::Post => self.http.post(url),
            Method::Delete => self.http.delete(url),
        };
        let request = match body {
            Some(body) => request.body(json::to_string(body)),
            None => request,
        };
        let response = match request.timeout(timeout).send().await {
            Ok(response) => response,
            // Only a failed connection attempt proves that no request was sent.
            Err(error) if error.is_connect() => return Reply::ConnectFailed,
            Err(_) => return Reply::NoResponse,
        };
        answer::report_node(Some(NodeId(node as u16 + 1)));
        let status = response.status().as_u16();
        match response.bytes().await {
            Ok(bytes) => {
                let body = serde_json::from_slice::<json::FromJson>(&bytes).map(|read| read.0);
                Reply::Response { status, body: body.unwrap_or_default() }
            }
            Err(_) => Reply::NoResponse,
        }
    }
}

impl Reply {
    /// The body, if the status is 200.
    pub(crate) fn done(&self) -> Option<&Value> {
        match self {
            Reply::Response { status: 200, body } => Some(body),
            _ => None,
        }
    }

    /// Whether the request certainly had no effect and never will: the node reports this, or no
    /// request was sent.
    pub(crate) fn is_definite(&self) -> bool {
        match self {
            Reply::Response { status: 200, .. } | Reply::NoResponse => false,
            Reply::Response { body, .. } => {
                body.get("definite").and_then(Value::bool) == Some(true)
            }
            Reply::ConnectFailed => true,
        }
    }

    /// The name of the error.
    pub(crate) fn error(&self) -> Name {
        match self {
            Reply::Response { body, .. } => {
                let error = body.get("error").and_then(Value::str).unwrap_or("bad-response");
                error.to_owned().into()
            }
            Reply::ConnectFailed => "no-connection".into(),
            Reply::NoResponse => "no-response".into(),
        }
    }

    /// The leader, if the node names it with its error.
    pub(crate) fn leader(&self) -> Option<NodeId> {
        match self {
            Reply::Response { body, .. } => body.get("leader")?.str()?.parse().ok(),
            _ => None,
        }
    }

    /// The outcome of a call whose only attempt ended without success.
    pub(crate) fn failed(&self) -> Outcome {
        if self.is_definite() { Outcome::Fail(self.error()) } else { Outcome::Info(self.error()) }
    }
}
