//! Kind `ssh`: programs that danso starts on other machines, one per machine, through the system's
//! own `ssh`. Everything except the place where they run is as in kind `process`.
//!
//! | module | content |
//! | --- | --- |
//! | `login` | how to connect to a host |
//! | `session` | a connection to it, with a remote shell that cleans up when it no longer receives data |
//! | `script` | the scripts for that shell |
//! | `hosts` | the hosts when planning: which faults they support |
//! | `machines` | the hosts in a run: processes, files |
//! | `parallel` | work on many hosts at the same time |
//! | `network` | links between them |
//! | `rules`, `netem` | faults of links, as rules of packet filters and queues of interfaces |
//!
//! Each node is represented by a local process, its stand-in ([`Remote::stand_in`]).
//!
//! [`Remote::stand_in`]: danso_sandbox::remote::Remote::stand_in

mod hosts;
mod login;
mod machines;
mod netem;
mod network;
mod parallel;
mod rules;
mod script;
mod session;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use danso_engine::target::action::Action;
use danso_engine::target::remote::Hosts;
use danso_engine::target::script::CommandTemplate;
use danso_engine::target::{
    Client, Fut, Member, NodeCommand, StopPolicy, Target, Version, probed_primaries,
};
use danso_sandbox::remote::Remote;
use danso_vocab::{NodeId, Process, Value};
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::Deserialize;

use self::hosts::HostList;
pub use self::hosts::{clean, disconnect};
use self::login::Login;
use crate::config;
use crate::schema;
use crate::{ConfigError, DeclaredTarget, Settings, TargetKind, process};

/// The registry's row.
pub(crate) const KIND: TargetKind = TargetKind {
    name: "ssh",
    about: "programs that danso starts on other machines, one per machine",
    network: "hosts",
    build: |settings, nodes| build(settings, nodes),
    schema: json_schema,
};

/// The settings in addition to those of kind `process`.
const KEYS: [&str; 4] = ["hosts", "addresses", "ssh", "folder"];

/// The keys in addition to those of kind `process`.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct SshConfig {
    /// The machine of each node: `user@host`, or a name from your ssh configuration.
    #[schemars(extend("examples" = [["root@db1", "root@db2", "root@db3"]]))]
    hosts: Vec<String>,
    /// The address at which nodes and clients reach each host, if it differs from `hosts`.
    #[serde(default)]
    #[schemars(extend("examples" = [["10.0.0.1", "10.0.0.2", "10.0.0.3"]]))]
    addresses: Vec<String>,
    /// Options of the `ssh` command, for all hosts.
    #[serde(default)]
    #[schemars(extend("examples" = [["-p", "2222", "-i", "key"]]))]
    ssh: Vec<String>,
    /// The absolute path under which danso creates its temporary folder on each host.
    #[schemars(extend("default" = "/tmp", "examples" = ["/var/tmp"]))]
    folder: Option<String>,
}

fn json_schema(generator: &mut SchemaGenerator) -> Schema {
    let inherited = schema::without((process::KIND.schema)(generator), "user");
    schema::merge(inherited, SshConfig::json_schema(generator))
}

struct Ssh {
    /// The target whose commands run on the hosts, as if it were local.
    inner: Arc<dyn Target>,
    host_list: Arc<HostList>,
    /// The folder of the test file.
    dir: PathBuf,
}

fn build(settings: &Settings, nodes: Option<u16>) -> Result<DeclaredTarget, ConfigError> {
    let (own, others): (Settings, Settings) =
        settings.clone().into_iter().partition(|(name, _)| KEYS.contains(&name.as_str()));
    let table: SshConfig = config::parse(&Value::Map(own)).map_err(ConfigError::in_target)?;
    let host_list = host_list(&table).map_err(ConfigError::in_target)?;
    let count = host_list.logins.len() as u16;
    if let Some(nodes) = nodes.filter(|nodes| *nodes != count) {
        let why = format!("{nodes} nodes, but {count} hosts: a host has one node");
        return Err(ConfigError::new(why).at("nodes").in_target());
    }
    let roles = others.get("role").and_then(Value::list).unwrap_or_default().iter();
    if others.contains_key("user") || roles.into_iter().any(|role| role.get("user").is_some()) {
        let why = "programs run as the user who is logged in: name that one in `hosts`";
        return Err(ConfigError::new(why).at("user").in_target());
    }
    let inner = (process::KIND.build)(&others, Some(count))?;
    let dir = others.get("dir").and_then(Value::str).unwrap_or_default().into();
    let target = Ssh { inner: inner.target, host_list: host_list.shared(), dir };
    Ok(DeclaredTarget { target: Arc::new(target), ..inner })
}

fn host_list(table: &SshConfig) -> Result<HostList, ConfigError> {
    let wrong = |why: String, at: &str| Err(ConfigError::new(why).at(at));
    for host in &table.hosts {
        let odd = |c: char| c.is_whitespace() || c.is_control();
        if host.is_empty() || host.starts_with('-') || host.contains(odd) {
            return wrong(format!("`{host}` is not a host: write user@host"), "hosts");
        }
    }
    if table.hosts.is_empty() || table.hosts.len() > 100 {
        let why = format!("{} hosts: from 1 to 100 can be used", table.hosts.len());
        return wrong(why, "hosts");
    }
    let (hosts, addresses) = (table.hosts.len(), table.addresses.len());
    if addresses != 0 && addresses != hosts {
        return wrong(
            format!("{addresses} addresses for {hosts} hosts: give one each"),
            "addresses",
        );
    }
    let folder = table.folder.clone().unwrap_or_else(|| "/tmp".to_owned());
    if !folder.starts_with('/') {
        return wrong(format!("`{folder}` must begin with a slash"), "folder");
    }
    let login = |to: &String| Login { to: to.clone(), options: table.ssh.clone() };
    let logins = table.hosts.iter().map(login).collect();
    Ok(HostList::new(logins, table.addresses.clone(), folder))
}

impl Ssh {
    /// The member as seen on its host.
    fn on_host(&self, node: &Member) -> Result<(Member, Arc<dyn Remote>), String> {
        let remote = node.network.remote().ok_or("its host is not connected")?;
        let folder = remote.folder(node.id);
        let (data, conf) = (folder.join("data"), folder.join("conf"));
        Ok((Member { data, conf, ..node.clone() }, remote))
    }

    fn all(&self, nodes: &[Member]) -> Result<Vec<Member>, String> {
        nodes.iter().map(|node| Ok(self.on_host(node)?.0)).collect()
    }

    /// The command that runs on the host. A program or folder with a path relative to the test
    /// file's folder is searched in the node's folder.
    fn remote_command(&self, on_host: &Member) -> Result<Option<NodeCommand>, String> {
        let Some(mut command) = self.inner.command(on_host)? else { return Ok(None) };
        if let Ok(rest) = command.program.strip_prefix(&self.dir) {
            command.program = Path::new(".").join(rest);
        }
        if let Some(rest) = command.dir.as_ref().and_then(|d| d.strip_prefix(&self.dir).ok()) {
            command.dir = Some(on_host.data.join(rest));
        }
        Ok(Some(command))
    }

    fn script(node: &Member) -> PathBuf {
        node.conf.join("start.sh")
    }
}

impl Target for Ssh {
    fn name(&self) -> &str {
        KIND.name
    }

    fn ports(&self) -> &[u16] {
        self.inner.ports()
    }

    fn hosts(&self) -> Option<Arc<dyn Hosts>> {
        Some(self.host_list.clone())
    }

    fn command(&self, node: &Member) -> Result<Option<NodeCommand>, String> {
        let (_, remote) = self.on_host(node)?;
        Ok(Some(remote.stand_in(node.id, &Self::script(node))))
    }

    fn files(&self, node: &Member) -> Result<Vec<(PathBuf, String)>, String> {
        let (on_host, remote) = self.on_host(node)?;
        let Some(mut command) = self.remote_command(&on_host)? else { return Ok(Vec::new()) };
        command.env.extend(danso_engine::cluster::inspect::remote_sdk_output(&on_host));
        let files = self.inner.files(&on_host)?.into_iter();
        let files: Vec<_> = files.map(|(p, t)| (p.to_string_lossy().into_owned(), t)).collect();
        let script = script::node(&remote.folder(node.id), &command, &files);
        Ok(vec![(Self::script(node), script)])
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
        self.inner.ready_timeout()
    }

    fn node_ready_timeout(&self, node: NodeId) -> Duration {
        self.inner.node_ready_timeout(node)
    }

    fn grace_period(&self, node: NodeId) -> Option<Duration> {
        self.inner.grace_period(node)
    }

    fn stop_policy(&self, node: NodeId) -> StopPolicy {
        self.inner.stop_policy(node)
    }

    fn command_templates(&self) -> Vec<CommandTemplate> {
        self.inner.command_templates()
    }

    fn placeholder(&self, name: &str, node: &Member) -> Option<String> {
        self.inner.placeholder(name, &self.on_host(node).ok()?.0)
    }

    fn logs(&self, node: &Member) -> Vec<String> {
        self.on_host(node).map(|(on_host, _)| self.inner.logs(&on_host)).unwrap_or_default()
    }

    fn setup<'a>(&'a self, nodes: &'a [Member]) -> Fut<'a, Result<(), String>> {
        Box::pin(async { self.inner.setup(&self.all(nodes)?).await })
    }

    fn teardown<'a>(&'a self, nodes: &'a [Member]) -> Fut<'a, Result<(), String>> {
        Box::pin(async { self.inner.teardown(&self.all(nodes)?).await })
    }

    fn ready<'a>(&'a self, node: &'a Member) -> Fut<'a, Result<(), String>> {
        Box::pin(async { self.inner.ready(&self.on_host(node)?.0).await })
    }

    fn primaries<'a>(&'a self, nodes: &'a [Member]) -> Fut<'a, Vec<NodeId>> {
        probed_primaries(self, nodes)
    }

    fn is_primary<'a>(&'a self, node: &'a Member) -> Option<Fut<'a, Result<(), String>>> {
        // Whether the node has a probe does not depend on its folders.
        drop(self.inner.is_primary(node)?);
        Some(Box::pin(async {
            let (on_host, _) = self.on_host(node)?;
            self.inner.is_primary(&on_host).ok_or("it has no probe")?.await
        }))
    }

    fn hooks(&self) -> &'static [&'static str] {
        self.inner.hooks()
    }

    fn hook<'a>(
        &'a self,
        hook: &'a str,
        node: &'a Member,
        all: &'a [Member],
    ) -> Fut<'a, Result<String, String>> {
        Box::pin(async { self.inner.hook(hook, &self.on_host(node)?.0, &self.all(all)?).await })
    }

    fn actions(&self) -> &[Action] {
        self.inner.actions()
    }

    fn versions(&self) -> Vec<Version> {
        let on_hosts = |version: Version| {
            let (host_list, dir) = (self.host_list.clone(), self.dir.clone());
            Version { target: Arc::new(Ssh { inner: version.target, host_list, dir }), ..version }
        };
        self.inner.versions().into_iter().map(on_hosts).collect()
    }

    fn has_clients(&self, node: NodeId) -> bool {
        self.inner.has_clients(node)
    }

    fn connect(&self, nodes: &[Member], node: NodeId, process: Process) -> Box<dyn Client> {
        self.inner.connect(nodes, node, process)
    }
}

/// For fuzzing: reads this as the output of `nft list counters`.
pub(crate) fn replay(output: &str) {
    rules::counters(output);
}
