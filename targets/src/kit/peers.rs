//! Messages to other nodes: one task per peer, one POST at a time. Messages that accumulate in the
//! meantime are sent with the next POST, so a slow peer gets larger batches and not more requests.
//! If a POST fails, its messages are lost: the protocol tolerates losses, and repeats the messages
//! it depends on. Messages for a peer that is waiting for the response to a POST are sent in that
//! response.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use danso_sandbox::task;
use danso_vocab::NodeId;
use hyper::body::Bytes;
use tokio::sync::mpsc;

use super::encoded::list;
use super::inbound::Inbound;

/// The maximum number of messages waiting for one peer; more are dropped.
const MAX_QUEUED: usize = 1_024;

/// The maximum number of messages in one POST.
const MAX_BATCH: usize = 256;

/// The timeout of a POST. It is short, because the protocol repeats lost messages.
const POST_TIMEOUT: Duration = Duration::from_millis(300);

/// The outgoing messages to all peers, each as JSON.
pub(super) struct Outbox {
    queues: BTreeMap<NodeId, mpsc::Sender<Vec<u8>>>,
}

impl Outbox {
    /// Starts the tasks. Messages in the responses of peers are passed to `inbound`.
    pub(super) fn start(
        from: NodeId,
        peers: &BTreeMap<NodeId, SocketAddr>,
        inbound: &mpsc::Sender<Inbound>,
    ) -> Result<Outbox, String> {
        let mut queues = BTreeMap::new();
        for (peer, address) in peers {
            let (sender, queue) = mpsc::channel(MAX_QUEUED);
            let client = crate::kit::http_client::builder()
                .tcp_nodelay(true)
                .pool_max_idle_per_host(1)
                .connect_timeout(POST_TIMEOUT)
                .build()
                .map_err(|e| format!("no HTTP client: {e}"))?;
            let route = Route {
                client,
                url: format!("http://{address}/peer/{}", from.0),
                peer: *peer,
                inbound: inbound.clone(),
            };
            task::spawn(route.forward(queue));
            queues.insert(*peer, sender);
        }
        Ok(Outbox { queues })
    }

    /// Sends a message, or drops it if too many are waiting.
    pub(super) fn send(&self, to: NodeId, message: Vec<u8>) {
        if let Some(queue) = self.queues.get(&to) {
            let _ = queue.try_send(message);
        }
    }
}

struct Route {
    client: reqwest::Client,
    url: String,
    peer: NodeId,
    inbound: mpsc::Sender<Inbound>,
}

impl Route {
    async fn forward(self, mut queue: mpsc::Receiver<Vec<u8>>) {
        let mut messages = Vec::new();
        while queue.recv_many(&mut messages, MAX_BATCH).await > 0 {
            let body = list(&messages);
            messages.clear();
            match self.post(body).await {
                Some(answers) if answers.is_empty() => {}
                Some(messages) => {
                    let inbound = Inbound::Messages { from: self.peer, messages, reply: None };
                    if self.inbound.send(inbound).await.is_err() {
                        return;
                    }
                }
                // A refused connection fails immediately; avoid a busy loop.
                None => tokio::time::sleep(Duration::from_millis(5)).await,
            }
        }
    }

    /// Delivers the messages and returns those in the peer's response; `None` if that failed.
    async fn post(&self, body: Vec<u8>) -> Option<Bytes> {
        // Large bodies may take longer: assume 10 MB/s.
        let timeout = POST_TIMEOUT + Duration::from_micros(body.len() as u64 / 10);
        let sent = self.client.post(&self.url).timeout(timeout).body(body).send().await;
        sent.ok()?.error_for_status().ok()?.bytes().await.ok()
    }
}
