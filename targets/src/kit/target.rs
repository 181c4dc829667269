//! The engine's side of a target whose nodes run in the [shell](super::shell).

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use danso_engine::target::{Client, Fut, Member, NodeCommand, Target};
use danso_sandbox::network::Party;
use danso_sandbox::task;
use danso_vocab::codec::json;
use danso_vocab::{NodeId, Process, Value};

use super::client::Nodes;

/// The port every node listens on, on its own address.
const PORT: u16 = 7_400;

/// How long a node may take to report its status.
const STATUS_TIMEOUT: Duration = Duration::from_millis(500);

/// The timeout of a hook.
const HOOK_TIMEOUT: Duration = Duration::from_secs(5);

/// How long a node may take after its start until it listens.
const LISTEN_TIMEOUT: Duration = Duration::from_secs(3);

/// The options with the time after which nodes act on another one's silence; each target has one of
/// them at most.
const FAILURE_TIMEOUTS: [&str; 6] = [
    "election-timeout-max-ms",
    "dead-ms",
    "suspect-ms",
    "round-timeout-ms",
    "step-timeout-ms",
    "vote-timeout-ms",
];

/// The parts that are specific to a target.
pub(crate) trait Recipe: Send + Sync + 'static {
    /// The registered name.
    fn name(&self) -> &'static str;

    /// All options with their values, to pass on to the nodes.
    fn options(&self) -> &BTreeMap<String, Value>;

    /// Whether a node with this status (`GET /status`) is the leader.
    fn leads(&self, status: &Value) -> bool {
        let _ = status;
        false
    }

    /// The actions that a running node supports.
    fn hooks(&self) -> &'static [&'static str] {
        &[]
    }

    /// Runs one of [`Recipe::hooks`] on `node` and returns its result: `POST /HOOK_TIMEOUT`, unless the
    /// target overrides this.
    fn hook<'a>(
        &'a self,
        hook: &'a str,
        node: &'a Member,
        all: &'a [Member],
    ) -> Fut<'a, Result<String, String>> {
        let _ = all;
        Box::pin(run_hook(hook, node))
    }

    /// A client of `process`, which tries `nodes.home` first.
    fn client(&self, nodes: Nodes, process: Process) -> Box<dyn Client>;
}

/// The target of this recipe.
#[allow(clippy::unnecessary_wraps, reason = "it is the last expression of `TargetSpec::build`")]
pub(crate) fn build(recipe: impl Recipe) -> Result<Arc<dyn Target>, String> {
    Ok(Arc::new(Bundled(Box::new(recipe))))
}

struct Bundled(Box<dyn Recipe>);

impl Target for Bundled {
    fn name(&self) -> &str {
        self.0.name()
    }

    fn ports(&self) -> &[u16] {
        &[PORT]
    }

    fn command(&self, node: &Member) -> Result<Option<NodeCommand>, String> {
        let others = node.all.iter().filter(|id| **id != node.id);
        let peers: Vec<String> =
            others.map(|id| format!("{}={}", id.0, node.peer(*id, PORT))).collect();
        let mut args: Vec<String> = ["node", self.0.name()].map(str::to_owned).into();
        let mut flag = |name: &str, value: String| args.extend([format!("--{name}"), value]);
        flag("id", node.id.0.to_string());
        flag("listen", node.listen(PORT).to_string());
        flag("peers", peers.join(","));
        flag("data", node.data.to_string_lossy().into_owned());
        flag("seed", node.seed.to_string());
        for (name, value) in self.0.options() {
            if !value.is_nil() {
                flag("option", format!("{name}={value}"));
            }
        }
        Ok(Some(NodeCommand {
            program: node.exe.clone(),
            args,
            env: Vec::new(),
            ..NodeCommand::default()
        }))
    }

    fn ready<'a>(&'a self, node: &'a Member) -> Fut<'a, Result<(), String>> {
        Box::pin(async {
            let address = node.reached_from(Party::Control, PORT);
            let response =
                http(STATUS_TIMEOUT)?.get(format!("http://{address}/health")).send().await;
            let response = response.map_err(|e| e.to_string())?;
            match (response.status().as_u16(), response.text().await) {
                (200, _) => Ok(()),
                (status, Ok(body)) => Err(format!("GET /health says {status}: {body}")),
                (status, Err(_)) => Err(format!("GET /health says {status}")),
            }
        })
    }

    fn primaries<'a>(&'a self, nodes: &'a [Member]) -> Fut<'a, Vec<NodeId>> {
        Box::pin(async {
            let addresses = nodes.iter().map(|n| (n.id, n.reached_from(Party::Control, PORT)));
            // All nodes concurrently: a node that is down must not delay the others' answers.
            let asked: Vec<_> = addresses.map(|(id, a)| (id, task::spawn(status(a)))).collect();
            let mut leaders = Vec::new();
            for (id, answer) in asked {
                if answer.await.ok().flatten().is_some_and(|status| self.0.leads(&status)) {
                    leaders.push(id);
                }
            }
            leaders
        })
    }

    fn failure_timeout(&self) -> Option<Duration> {
        let option = |name: &&str| self.0.options().get(*name).and_then(Value::int);
        let ms = FAILURE_TIMEOUTS.iter().find_map(option)?;
        Some(Duration::from_millis(ms.unsigned_abs()))
    }

    fn hooks(&self) -> &'static [&'static str] {
        self.0.hooks()
    }

    fn hook<'a>(
        &'a self,
        hook: &'a str,
        node: &'a Member,
        all: &'a [Member],
    ) -> Fut<'a, Result<String, String>> {
        self.0.hook(hook, node, all)
    }

    fn connect(&self, nodes: &[Member], node: NodeId, process: Process) -> Box<dyn Client> {
        let address = |n: &Member| n.reached_from(Party::Clients, PORT);
        let home = nodes.iter().position(|n| n.id == node).unwrap_or(0);
        self.0.client(Nodes::new(nodes.iter().map(address).collect(), home), process)
    }
}

async fn run_hook(hook: &str, node: &Member) -> Result<String, String> {
    let url = format!("http://{}/{hook}", address(node));
    body_or_error(post(&url).await?).await
}

/// The address at which danso itself reaches a node.
pub(crate) fn address(node: &Member) -> SocketAddr {
    node.reached_from(Party::Control, PORT)
}

/// The body, if the status is 200; otherwise the error in the response.
pub(crate) async fn body_or_error(response: reqwest::Response) -> Result<String, String> {
    match (response.status().as_u16(), response.text().await.unwrap_or_default()) {
        (200, body) => Ok(body),
        (status, body) => Err(format!("it says {status}: {body}")),
    }
}

/// Repeats the request until the node is listening: a node that has just been started may be asked
/// to join immediately.
async fn post(url: &str) -> Result<reqwest::Response, String> {
    let until = tokio::time::Instant::now() + LISTEN_TIMEOUT;
    loop {
        match http(HOOK_TIMEOUT)?.post(url).send().await {
            Err(e) if e.is_connect() && tokio::time::Instant::now() < until => {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
            response => return response.map_err(|e| e.to_string()),
        }
    }
}

/// An HTTP client for one request, with a connection of its own: the next call may come from
/// another runtime.
pub(crate) fn http(timeout: Duration) -> Result<reqwest::Client, String> {
    let built = crate::kit::http_client::builder().timeout(timeout).build();
    built.map_err(|e| format!("no HTTP client: {e}"))
}

/// The status reported by a node, if it answers.
pub(crate) async fn status(address: SocketAddr) -> Option<Value> {
    let sent = http(STATUS_TIMEOUT).ok()?.get(format!("http://{address}/status")).send().await;
    let body = sent.ok()?.bytes().await.ok()?;
    serde_json::from_slice::<json::FromJson>(&body).ok().map(|read| read.0)
}
