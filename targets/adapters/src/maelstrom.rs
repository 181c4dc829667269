//! Kind `maelstrom`: nodes that read and write messages as lines of JSON on their standard streams,
//! like Maelstrom's; the programs run unmodified.
//!
//! Each node is a *stand-in* (`danso node maelstrom`, [`node`]): it runs the user's program as its
//! child and transfers its messages over danso's network to the other stand-ins. So every fault
//! affects these nodes like any other.
//!
//! | part | what it does |
//! | --- | --- |
//! | [`node`] | the stand-in: routes the messages of its program |
//! | [`link`] | messages to other nodes, one datagram each |
//! | [`client`] | clients: a call is a message, its response another |
//! | [`format`](mod@format) | the workloads, as messages |
//! | [`errors`] | the meaning of error codes |
//! | [`services`] | `lin-kv`, `seq-kv`, `lww-kv`, `lin-tso`: in the controller, which no fault disconnects |

mod client;
mod errors;
mod format;
pub(crate) mod fuzz;
mod json;
mod lines;
mod link;
mod logs;
mod message;
mod naming;
pub(crate) mod node;
mod pace;
mod services;
mod topology;

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use danso_engine::target::script::CommandTemplate;
use danso_engine::target::{Client, Fut, Member, NodeCommand, StopPolicy, Target};
use danso_sandbox::network::{Backend, Party};
use danso_vocab::{NodeId, Process, Value};
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::Deserialize;
use serde::de::IgnoredAny;

use self::format::MessageFormat;
use self::naming::Naming;
use self::services::Services;
use crate::config;
use crate::schema;
use crate::{ConfigError, DeclaredTarget, Settings, TargetKind, process};

pub(crate) use self::format::WORKLOADS;

/// The registry's row.
pub(crate) const KIND: TargetKind = TargetKind {
    name: "maelstrom",
    about: "programs written for Maelstrom: messages as lines of JSON on their standard streams",
    network: "auto",
    build: |settings, nodes| build(settings, nodes),
    schema: json_schema,
};

/// The settings it has in addition to those of kind `process`.
const KEYS: &[&str] = &[
    "topology",
    "first-id",
    "first",
    "names",
    "definite-errors",
    "definite",
    "availability",
    "workload",
];
/// How long a node may take until it serves: it may take 10 s to respond to `init`, and the same
/// again for its topology.
const MIN_READY_TIMEOUT: Duration = Duration::from_secs(25);

/// The keys of `[target]` in addition to those of kind `process`.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
#[schemars(transform = config::FIRST_ID.alias())]
#[schemars(transform = config::DEFINITE_ERRORS.alias())]
struct MaelstromConfig {
    /// The workload, by Maelstrom's name. It comes from the plan.
    #[schemars(skip)]
    workload: String,
    /// The neighbours that each node receives in the workload `broadcast`.
    #[serde(default)]
    #[schemars(extend("default" = "grid", "examples" = ["tree4"]))]
    topology: topology::Topology,
    /// The number in the name of the first node: 1, or 0 as in Maelstrom.
    #[serde(alias = "first")]
    #[schemars(extend("default" = 1, "examples" = [0]))]
    first_id: Option<u16>,
    /// The names of the nodes in messages, instead of `n` and a number.
    #[schemars(extend("examples" = [["a", "b", "c"]]))]
    names: Option<Vec<String>>,
    /// The share of operations that must succeed, or the run is invalid: `"total"`, or a number
    /// from 0 to 1 in quotes.
    #[serde(rename = "availability")]
    #[schemars(with = "Option<Availability>")]
    #[schemars(extend("examples" = ["0.95"]))]
    _availability: Option<IgnoredAny>,
    /// Your own error codes, from 1000, that mean that an operation did not and will not take
    /// effect.
    #[serde(default, alias = "definite")]
    #[schemars(with = "Vec<i64>")]
    #[schemars(extend("examples" = [[1000]]))]
    definite_errors: BTreeSet<i64>,
}

/// The types that [`availability`] reads after the run.
#[derive(JsonSchema)]
#[schemars(untagged, inline)]
#[expect(dead_code, reason = "only its schema is used")]
enum Availability {
    Text(String),
    Number(u8),
}

fn json_schema(generator: &mut SchemaGenerator) -> Schema {
    let timeout = format!("{}s", MIN_READY_TIMEOUT.as_secs());
    let inherited = (process::KIND.schema)(generator);
    let inherited = schema::with_default(inherited, config::READY_TIMEOUT.new, &timeout);
    schema::merge(inherited, MaelstromConfig::json_schema(generator))
}

fn build(settings: &Settings, nodes: Option<u16>) -> Result<DeclaredTarget, ConfigError> {
    if settings.contains_key("client") {
        let why = "a target of kind maelstrom has its own client: leave [client] out";
        return Err(ConfigError::new(why).at("client"));
    }
    let (own, others): (Settings, Settings) =
        settings.clone().into_iter().partition(|(name, _)| KEYS.contains(&name.as_str()));
    let table: MaelstromConfig = config::parse(&Value::Map(own)).map_err(ConfigError::in_target)?;
    let format = format::find(&table.workload).map_err(|e| ConfigError::new(e).at("workload"))?;
    if let Some(code) = table.definite_errors.iter().find(|code| **code < errors::FIRST_USER_CODE) {
        let why = format!("the meaning of {code} is fixed; codes of your own begin with 1000");
        return Err(ConfigError::new(why)
            .at(config::DEFINITE_ERRORS.spelling(settings))
            .in_target());
    }
    let of = |why: String, at: &str| ConfigError::new(why).at(at).in_target();
    if let Some(given) = settings.get("availability") {
        availability(given).map_err(|error| error.at("availability").in_target())?;
    }
    let named = table.names.as_ref().map(Vec::len);
    let first_id = config::FIRST_ID.spelling(settings);
    let naming = match (table.first_id, table.names) {
        (Some(_), Some(_)) => {
            return Err(of(
                format!("{first_id} and names exclude each other: leave one out"),
                first_id,
            ));
        }
        (Some(first @ 2..), None) => {
            let why = format!("the first node is n{first}: expected 1, or 0 as in Maelstrom");
            return Err(of(why, first_id));
        }
        (first, None) => Naming::Numbered(first.unwrap_or(1)),
        (None, Some(names)) => Naming::from_names(names).map_err(|why| of(why, "names"))?,
    };
    let nodes = nodes.or(named.and_then(|count| u16::try_from(count).ok()));
    let codec = client::RequestCodec {
        format,
        naming: naming.clone(),
        definite: Arc::new(table.definite_errors),
    };
    let roles = others.get("role").and_then(Value::list).unwrap_or_default();
    if roles.iter().any(|role| role.get("ports").is_some()) {
        return Err(of("all nodes use one port: leave `ports` out of the roles".into(), "role"));
    }
    let inner = process::build_with(&others, nodes, Vec::new(), |_| Ok((Arc::new(codec), None)))?;
    if let Some(named) = named.filter(|named| *named != usize::from(inner.nodes)) {
        return Err(of(format!("{named} names, but {} nodes", inner.nodes), "names"));
    }
    let target = Maelstrom {
        inner: inner.target,
        format,
        naming,
        topology: table.topology,
        services: Arc::default(),
        served: Mutex::default(),
    };
    Ok(DeclaredTarget { target: Arc::new(target), nodes: inner.nodes, supported_ops: None })
}

/// The share of operations that must succeed, from 0 to 1, from the setting `availability`.
///
/// # Errors
/// If it is invalid.
pub fn availability(given: &Value) -> Result<f64, ConfigError> {
    let share = match given {
        Value::Str(word) if word == "total" => Some(1.0),
        Value::Str(text) => text.trim().parse::<f64>().ok(),
        Value::Int(int) => Some(*int as f64),
        _ => None,
    };
    share.filter(|share| (0.0..=1.0).contains(share)).ok_or_else(|| {
        ConfigError::new(format!(
            "invalid availability {given}: expected \"total\", or a share such as \"0.95\""
        ))
    })
}

struct Maelstrom {
    /// How the user's program is started.
    inner: Arc<dyn Target>,
    format: MessageFormat,
    naming: Naming,
    topology: topology::Topology,
    services: Arc<Mutex<Services>>,
    /// The nodes that are connected to the services.
    served: Mutex<BTreeSet<NodeId>>,
}

impl Maelstrom {
    fn port(&self) -> u16 {
        self.inner.ports().first().copied().unwrap_or_default()
    }

    /// The stand-in's own arguments.
    fn flags(&self, node: &Member) -> Vec<String> {
        let port = self.port();
        let called = |id: &NodeId| self.naming.name_of(*id);
        let names: Vec<String> = node.all.iter().map(called).collect();
        let peers: Vec<String> = (node.all.iter().filter(|id| **id != node.id))
            .map(|id| format!("{}={}", called(id), node.peer(*id, port)))
            .collect();
        // Relays forward only streams.
        let transport = if node.network.backend() == Backend::Proxy { "tcp" } else { "udp" };
        let mut flags: Vec<String> = ["--name", &called(&node.id), "--nodes", &names.join(",")]
            .map(ToOwned::to_owned)
            .into();
        let listen = node.listen(port).to_string();
        let more = ["--listen", &listen, "--peers", &peers.join(","), "--transport", transport];
        flags.extend(more.map(ToOwned::to_owned));
        if self.format == MessageFormat::Broadcast {
            let topology = self.topology.neighbours(&names);
            flags.extend(["--topology".to_owned(), topology.to_string()]);
        }
        flags
    }
}

impl Target for Maelstrom {
    fn name(&self) -> &str {
        KIND.name
    }

    fn ports(&self) -> &[u16] {
        self.inner.ports()
    }

    /// All messages pass through the stand-ins, so a network without traffic proves that there are
    /// none.
    fn expects_peer_traffic(&self) -> bool {
        false
    }

    fn command(&self, node: &Member) -> Result<Option<NodeCommand>, String> {
        let Some(theirs) = self.inner.command(node)? else { return Ok(None) };
        let mut args = vec!["node".to_owned(), KIND.name.to_owned()];
        args.extend(self.flags(node));
        args.push("--".to_owned());
        args.push(theirs.program.to_string_lossy().into_owned());
        args.extend(theirs.args);
        Ok(Some(NodeCommand { program: node.exe.clone(), args, ..theirs }))
    }

    fn files(&self, node: &Member) -> Result<Vec<(PathBuf, String)>, String> {
        self.inner.files(node)
    }

    fn roles(&self) -> Vec<String> {
        self.inner.roles()
    }

    fn restart_delay(&self, node: NodeId) -> Option<Duration> {
        self.inner.restart_delay(node)
    }

    fn stages(&self, nodes: &[NodeId]) -> Vec<Vec<NodeId>> {
        self.inner.stages(nodes)
    }

    fn ready_timeout(&self) -> Duration {
        self.inner.ready_timeout().max(MIN_READY_TIMEOUT)
    }

    fn node_ready_timeout(&self, node: NodeId) -> Duration {
        self.inner.node_ready_timeout(node).max(MIN_READY_TIMEOUT)
    }

    fn grace_period(&self, node: NodeId) -> Option<Duration> {
        self.inner.grace_period(node)
    }

    fn stop_policy(&self, node: NodeId) -> StopPolicy {
        self.inner.stop_policy(node)
    }

    fn private_tmp(&self) -> Option<Vec<PathBuf>> {
        self.inner.private_tmp()
    }

    fn setup<'a>(&'a self, nodes: &'a [Member]) -> Fut<'a, Result<(), String>> {
        self.inner.setup(nodes)
    }

    fn teardown<'a>(&'a self, nodes: &'a [Member]) -> Fut<'a, Result<(), String>> {
        self.inner.teardown(nodes)
    }

    fn logs(&self, node: &Member) -> Vec<String> {
        self.inner.logs(node)
    }

    fn ready<'a>(&'a self, node: &'a Member) -> Fut<'a, Result<(), String>> {
        let at = node.reached_from(Party::Control, self.port());
        // A node may use services before it serves, so they are available from the first readiness
        // check on; they run on the runtime of the controller's own network, and end with it.
        let first = self.served.lock().unwrap_or_else(PoisonError::into_inner).insert(node.id);
        if first {
            services::serve(self.services.clone(), at, node.seed);
        }
        Box::pin(async move {
            client::ready(at).await?;
            self.inner.ready(node).await
        })
    }

    fn primaries<'a>(&'a self, nodes: &'a [Member]) -> Fut<'a, Vec<NodeId>> {
        self.inner.primaries(nodes)
    }

    fn is_primary<'a>(&'a self, node: &'a Member) -> Option<Fut<'a, Result<(), String>>> {
        self.inner.is_primary(node)
    }

    fn command_templates(&self) -> Vec<CommandTemplate> {
        self.inner.command_templates()
    }

    fn placeholder(&self, name: &str, node: &Member) -> Option<String> {
        self.inner.placeholder(name, node)
    }

    fn connect(&self, nodes: &[Member], node: NodeId, process: Process) -> Box<dyn Client> {
        self.inner.connect(nodes, node, process)
    }
}
