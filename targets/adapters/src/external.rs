//! Kind `external`: a system that is already running. danso knows only its addresses, and affects
//! its nodes only by commands that the user provides.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use danso_config::TimeSpan;
use danso_engine::target::action::Action;
use danso_engine::target::parts::{
    Clients, Commands, ConfigFiles, LeaderProbe, NodeSettings, Placement, Program, ReadyProbe,
    ReadyTimeouts, TargetParts,
};
use danso_engine::target::script::CommandTemplate;
use danso_engine::target::{Client, Fut, Member, NodeCommand, StopPolicy};
use danso_sandbox::container::Container;
use danso_sandbox::shell;
use danso_vocab::codec::json;
use danso_vocab::{Call, NodeId, Outcome, Process, Value};
use schemars::JsonSchema;
use serde::Deserialize;
use serde::de::IgnoredAny;
use tokio::time::{Instant, sleep, timeout};

use crate::client::{self, ClientProtocol};
use crate::cluster_view::{ClusterView, Host};
use crate::config;
use crate::keyspace::Keyspace;
use crate::names;
use crate::probe::Probe;
use crate::process::READY_TIMEOUT;
use crate::setting::Strings;
use crate::{ConfigError, DeclaredTarget, Settings, TargetKind, actions, split_settings};

/// The registry's row.
pub(crate) const KIND: TargetKind = TargetKind {
    name: "external",
    about: "a system that is already running, reached at its addresses",
    network: "none",
    build: |settings, nodes| {
        build_with(settings, nodes, ExtraNames::default()).map_err(ConfigError::in_target)
    },
    schema: ExternalConfig::json_schema,
};

/// How long a setup command may take.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(100);
/// How long the reads before the load may take.
const INITIAL_READ_TIMEOUT: Duration = Duration::from_secs(10);
/// The pause before a failed read is retried.
const RETRY_INTERVAL: Duration = Duration::from_millis(200);
/// Names in addition to those of addresses.
const NAMES: &[&str] = &["dir", "prefix"];

/// The value of a name for a node.
type Lookup = Arc<dyn Fn(&str, NodeId) -> Value + Send + Sync>;

/// Names that another kind of target adds to [`NAMES`], and their values.
#[derive(Clone, Default)]
pub(crate) struct ExtraNames {
    pub(crate) names: &'static [&'static str],
    pub(crate) value: Option<Lookup>,
}

/// `[target]` of kind `external`.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct ExternalConfig {
    // Parsed earlier, and listed here so that errors about misspelled names suggest it.
    #[serde(rename = "kind")]
    #[schemars(skip)]
    _kind: Option<IgnoredAny>,
    #[serde(rename = "nodes")]
    #[schemars(skip)]
    _nodes: Option<IgnoredAny>,
    /// The address of each node, as `host:port`.
    #[schemars(extend("examples" = [["db1.example.org:8080", "db2.example.org:8080"]]))]
    addresses: Vec<String>,
    /// The probe that succeeds when a node serves requests: `GET URL`, `tcp ADDRESS` or
    /// `run COMMAND`, optionally followed by ` => ` and conversions that read the response.
    #[schemars(extend("examples" = ["GET http://{addr}/health"]))]
    ready: Option<String>,
    /// The probe that succeeds only on the primary, written like `ready`. Faults with `nodes =
    /// "primaries"` need it.
    #[schemars(extend("examples" = ["GET http://{addr}/role => json | at /role | expect leader"]))]
    primary: Option<String>,
    /// How long a node may take to become ready.
    #[schemars(extend("default" = "15s", "examples" = ["1m"]))]
    ready_timeout: Option<TimeSpan>,
    /// A shell command, or a list of them, that runs in the folder of the test file when all nodes
    /// are ready. If one fails, the run ends with an error.
    #[serde(default)]
    #[schemars(extend("examples" = ["psql -h {ip} -f schema.sql"]))]
    setup: Strings,
    /// A shell command, or a list of them, that runs at the end of the run, also after Ctrl-C. If
    /// one fails, the report has a warning.
    #[serde(default)]
    #[schemars(extend("examples" = [["./dump.sh {ip}"]]))]
    teardown: Strings,
}

struct External {
    dir: PathBuf,
    /// Host and port of each node.
    addresses: Vec<(String, u16)>,
    ready: Option<Probe>,
    primary: Option<Probe>,
    ready_timeout: Duration,
    setup: Vec<CommandTemplate>,
    teardown: Vec<CommandTemplate>,
    actions: Vec<Action>,
    protocol: Arc<dyn ClientProtocol>,
    keyspace: Keyspace,
    /// Whether keys begin with the id of the run.
    prefix: bool,
    /// Whether all runs use the same queue, whatever its key is.
    one_queue: bool,
    more: ExtraNames,
}

/// The settings without `client.prefix`, and its value.
fn prefix(settings: &Settings) -> Result<(Settings, bool), ConfigError> {
    let mut settings = settings.clone();
    let given = match settings.get_mut("client") {
        Some(Value::Map(client)) => client.remove("prefix"),
        _ => None,
    };
    match given {
        None => Ok((settings, true)),
        Some(Value::Bool(prefix)) => Ok((settings, prefix)),
        Some(other) => {
            let why = format!("invalid prefix {other}: expected true or false");
            Err(ConfigError::new(why).at("prefix").at("client"))
        }
    }
}

/// Whether clients refer to a queue without its key.
fn one_queue(settings: &Settings) -> bool {
    let ops = settings.get("client").and_then(|client| client.get("ops"));
    let queue = ["enqueue", "dequeue"].into_iter().filter_map(|f| ops?.get(f));
    queue.into_iter().any(|op| !json::to_string(op).contains("{key"))
}

/// Creates the target from its settings.
///
/// # Errors
/// If a setting is invalid.
pub(crate) fn build_with(
    settings: &Settings,
    nodes: Option<u16>,
    more: ExtraNames,
) -> Result<DeclaredTarget, ConfigError> {
    let (settings, prefix) = prefix(settings)?;
    let (dir, own) = split_settings(&settings);
    if let Some(key) = ["restart", "restart-delay"].into_iter().find(|key| own.get(key).is_some()) {
        let why = format!(
            "danso does not start the nodes of this target, so it cannot restart them: remove \
             `{key}`, and let Kubernetes or your service manager restart them"
        );
        return Err(ConfigError::new(why).at(key));
    }
    let table: ExternalConfig = config::parse(&own)?;
    let mut addresses = Vec::new();
    for address in &table.addresses {
        let read = address.rsplit_once(':').and_then(|(host, port)| {
            let host = host.trim();
            (!host.is_empty()).then_some(())?;
            Some((host.to_owned(), port.parse().ok()?))
        });
        addresses.push(read.ok_or_else(|| {
            ConfigError::new(format!("`{address}` is not an address: write host:port"))
                .at("addresses")
        })?);
    }
    let count = u16::try_from(addresses.len()).unwrap_or(u16::MAX);
    if !(1..=100).contains(&count) {
        return Err(ConfigError::new("from 1 to 100 addresses can be given").at("addresses"));
    }
    if let Some(nodes) = nodes.filter(|nodes| *nodes != count) {
        return Err(
            ConfigError::new(format!("{nodes} nodes, but {count} addresses")).at("addresses")
        );
    }
    let others = [NAMES, more.names].concat();
    let known = |name: &str| names::known_to_running(name, count.into(), &others);
    let probe = |text: &Option<String>, at: &str| {
        let new = |text: &String| Probe::new(text, &known)?.secured(&settings);
        let probe = text.as_ref().map(new).transpose();
        probe.map_err(|e| ConfigError::new(e).at(at))
    };
    let commands = |list: &[String], at: &str| -> Result<Vec<CommandTemplate>, ConfigError> {
        let read =
            |text| CommandTemplate::line(text, &known).map_err(|e| ConfigError::new(e).at(at));
        list.iter().map(|text| read(text)).collect()
    };
    let (protocol, role) = client::build(&settings)?;
    if role.is_some() {
        let why = "a target of kind external has no roles: remove `role`";
        return Err(ConfigError::new(why).at("role").at("client"));
    }
    let supported_ops = protocol.supported_ops();
    let target = External {
        actions: actions::build(&settings, &known, table.primary.is_some())?,
        ready: probe(&table.ready, "ready")?,
        primary: probe(&table.primary, "primary")?,
        ready_timeout: table.ready_timeout.map_or(READY_TIMEOUT, |timeout| timeout.0),
        setup: commands(table.setup.as_slice(), "setup")?,
        teardown: commands(table.teardown.as_slice(), "teardown")?,
        dir,
        addresses,
        protocol,
        keyspace: Keyspace::default(),
        prefix,
        one_queue: one_queue(&settings),
        more: more.clone(),
    };
    Ok(DeclaredTarget { target: target.into_parts(), nodes: count, supported_ops })
}

impl External {
    fn into_parts(self) -> Arc<TargetParts> {
        let target = Arc::new(self);
        Arc::new(TargetParts {
            placement: Placement::External,
            ports: Vec::new(),
            roles: Vec::new(),
            expects_peer_traffic: true,
            failure_timeout: None,
            private_tmp: None,
            actions: target.actions.clone(),
            versions: Vec::new(),
            warnings: Vec::new(),
            images: None,
            jobs: None,
            requirements: Vec::new(),
            program: target.clone(),
            config: target.clone(),
            nodes: target.clone(),
            shared_mounts: Vec::new(),
            ready_probes: vec![target.clone()],
            timeouts: target.clone(),
            leaders: target.clone(),
            commands: target.clone(),
            clients: target,
        })
    }

    fn value(&self, name: &str, node: NodeId) -> Result<Value, String> {
        if let Some(value) = names::of_running(name, node, &self.addresses) {
            return Ok(value);
        }
        Ok(match name {
            "dir" => Value::Str(self.dir.to_string_lossy().into_owned()),
            "prefix" => Value::Str(self.keyspace.prefix()),
            _ => match &self.more.value {
                Some(value) if self.more.names.contains(&name) => value(name, node),
                _ => return Err(format!("there is no `{{{name}}}`")),
            },
        })
    }

    async fn probe(&self, probe: &Probe, node: NodeId) -> Result<(), String> {
        probe.run(None, &self.dir, &|name| self.value(name, node)).await
    }

    fn cluster(&self, node: NodeId, process: Process) -> ClusterView {
        let hosts = self.addresses.iter().zip(1..);
        let hosts =
            hosts.map(|((host, port), id)| Host::external(NodeId(id), host, *port)).collect();
        ClusterView { hosts, home: node.index(), process }
    }

    /// The first response of `node` to `question`.
    async fn initial_read(&self, node: NodeId, call: &Call) -> Result<Value, String> {
        let mut client = self.protocol.client(self.cluster(node, Process(0)));
        client.prepare(&[], INITIAL_READ_TIMEOUT).await?;
        let deadline = Instant::now() + INITIAL_READ_TIMEOUT;
        loop {
            let why = match timeout(INITIAL_READ_TIMEOUT, client.invoke(call)).await {
                Ok(Outcome::Ok(initial_read)) => return Ok(initial_read),
                Ok(Outcome::Fail(why) | Outcome::Info(why)) => why.to_string(),
                Err(_) => format!("no answer within {INITIAL_READ_TIMEOUT:?}"),
            };
            if Instant::now() >= deadline {
                return Err(format!("{node}: {why}"));
            }
            sleep(RETRY_INTERVAL).await;
        }
    }

    async fn run(&self, commands: &[CommandTemplate]) -> Result<(), String> {
        for command in commands {
            let command = command.fill_line(&|name| self.value(name, NodeId(1)))?;
            let output = shell::run(&command, &self.dir, COMMAND_TIMEOUT).await?;
            tracing::info!(command, output, "ran");
        }
        Ok(())
    }
}

impl Program for External {
    fn command(&self, _: &Member) -> Result<Option<NodeCommand>, String> {
        Ok(None)
    }

    fn container(&self, _: &Member) -> Result<Option<Container>, String> {
        Ok(None)
    }
}

impl ConfigFiles for External {
    fn files(&self, _: &Member) -> Result<Vec<(PathBuf, String)>, String> {
        Ok(Vec::new())
    }
}

impl NodeSettings for External {
    fn stages(&self, nodes: &[NodeId]) -> Vec<Vec<NodeId>> {
        vec![nodes.to_vec()]
    }

    fn restart_delay(&self, _: NodeId) -> Option<Duration> {
        None
    }

    fn stop_policy(&self, _: NodeId) -> StopPolicy {
        StopPolicy::default()
    }

    fn grace_period(&self, _: NodeId) -> Option<Duration> {
        None
    }

    fn ports(&self, _: NodeId) -> Option<Vec<u16>> {
        None
    }

    fn host_names(&self, _: NodeId) -> Vec<String> {
        Vec::new()
    }

    fn logs(&self, _: &Member) -> Vec<String> {
        Vec::new()
    }
}

impl ReadyProbe for External {
    fn ready<'a>(&'a self, node: &'a Member) -> Fut<'a, Result<(), String>> {
        Box::pin(async {
            match &self.ready {
                Some(probe) => self.probe(probe, node.id).await,
                None => Ok(()),
            }
        })
    }
}

impl ReadyTimeouts for External {
    fn ready_timeout(&self) -> Duration {
        self.ready_timeout
    }

    fn node_ready_timeout(&self, _: NodeId) -> Duration {
        self.ready_timeout
    }
}

impl LeaderProbe for External {
    fn is_primary<'a>(&'a self, node: &'a Member) -> Option<Fut<'a, Result<(), String>>> {
        Some(Box::pin(self.probe(self.primary.as_ref()?, node.id)))
    }

    fn primaries<'a>(&'a self, _: &'a [Member]) -> Fut<'a, Vec<NodeId>> {
        Box::pin(async { Vec::new() })
    }
}

impl Commands for External {
    fn placeholder(&self, name: &str, node: &Member) -> Option<String> {
        names::placeholder(name, &|_| Ok(()), &|name| self.value(name, node.id))
    }

    fn setup<'a>(&'a self, _: &'a [Member]) -> Fut<'a, Result<(), String>> {
        Box::pin(async {
            self.keyspace.begin(self.prefix)?;
            tracing::info!(prefix = self.keyspace.prefix(), "keys of this run");
            self.run(&self.setup).await
        })
    }

    fn teardown<'a>(&'a self, _: &'a [Member]) -> Fut<'a, Result<(), String>> {
        Box::pin(self.run(&self.teardown))
    }

    fn hooks(&self) -> Vec<&'static str> {
        Vec::new()
    }

    fn hook<'a>(
        &'a self,
        hook: &'a str,
        _: &'a Member,
        _: &'a [Member],
    ) -> Fut<'a, Result<String, String>> {
        Box::pin(async move { Err(format!("this target has no hook `{hook}`")) })
    }

    fn command_templates(&self) -> Vec<CommandTemplate> {
        let probes = self.ready.iter().chain(&self.primary).filter_map(Probe::command);
        let own = self.setup.iter().chain(&self.teardown).chain(probes);
        own.cloned().chain(self.protocol.command_templates()).collect()
    }
}

impl Clients for External {
    fn are_programs(&self) -> bool {
        self.protocol.is_program()
    }

    fn fits(&self) -> Result<(), String> {
        self.protocol.fits()
    }

    fn opening<'a>(
        &'a self,
        call: Option<&'a Call>,
    ) -> Fut<'a, Result<BTreeMap<String, Value>, String>> {
        Box::pin(async move {
            let mut facts = BTreeMap::new();
            // The only object of a workload has no key.
            if self.prefix && call.is_none() {
                facts.insert("keys begin with".to_owned(), self.keyspace.prefix().into());
            }
            if self.one_queue {
                let why = "its name has no {key}, so messages of earlier runs are consumed as well";
                facts.insert("queue:".to_owned(), why.into());
            }
            let supported_ops = self.protocol.supported_ops();
            let known = |call: &&Call| {
                supported_ops.as_ref().is_none_or(|s| s.iter().any(|f| call.f == *f))
            };
            if let Some(call) = call.filter(known) {
                let nodes = (1..=self.addresses.len()).map(|id| NodeId(id as u16));
                let answers = nodes.map(|node| self.initial_read(node, call));
                let answers = futures_util::future::join_all(answers).await;
                let (answers, errors): (Vec<_>, Vec<_>) =
                    answers.into_iter().partition(Result::is_ok);
                if let (true, Some(Err(why))) = (answers.is_empty(), errors.first()) {
                    return Err(format!(
                        "the {} before the load, for data of earlier runs, failed: {why}",
                        call.f
                    ));
                }
                let answers: Vec<Value> = answers.into_iter().flatten().collect();
                facts.extend(self.keyspace.found(&answers)?);
            }
            Ok(facts)
        })
    }

    fn has_clients(&self, _: NodeId) -> bool {
        true
    }

    fn connect(&self, _: &[Member], node: NodeId, process: Process) -> Box<dyn Client> {
        self.keyspace.client(self.protocol.client(self.cluster(node, process)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn settings(client: Value) -> Settings {
        Settings::from([("client".to_owned(), client)])
    }

    #[test]
    fn keys_have_a_prefix_unless_configured_otherwise() {
        let given = |value: Value| prefix(&settings(Value::from_entries([("prefix", value)])));
        assert!(prefix(&settings(Value::from_entries([]))).unwrap().1);
        let (left, no) = given(false.into()).unwrap();
        assert_eq!((left, no), (settings(Value::from_entries([])), false));
        assert_eq!(given("no".into()).unwrap_err().at, ["client", "prefix"]);
    }

    #[test]
    fn a_queue_with_a_fixed_name_is_noticed() {
        let queue = |send: &str| {
            let op = Value::from_entries([("send", send.into())]);
            one_queue(&settings(Value::from_entries([(
                "ops",
                Value::from_entries([("enqueue", op)]),
            )])))
        };
        assert!(queue("POST /queue {value}"));
        assert!(!queue("POST /queue/{key|url} {value}"));
        assert!(!one_queue(&settings(Value::from_entries([("kind", "amqp".into())]))));
    }
}
