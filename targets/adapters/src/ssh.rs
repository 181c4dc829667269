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

use danso_engine::target::parts::{ConfigFiles, Placement, Program, TargetParts};
use danso_engine::target::{Member, NodeCommand};
use danso_sandbox::container::Container;
use danso_sandbox::remote::Remote;
use danso_vocab::Value;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::Deserialize;

use self::hosts::HostList;
pub use self::hosts::{clean, disconnect};
use self::login::Login;
use crate::config;
use crate::schema;
use crate::{ConfigError, DeclaredTarget, Settings, TargetKind, client, ignored, process};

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

fn build(settings: &Settings, nodes: Option<u16>) -> Result<DeclaredTarget, ConfigError> {
    let (own, mut others): (Settings, Settings) =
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
    process::servers::reject(&others)?;
    let has_image = others.contains_key("image")
        || ["role", "upgrade"]
            .into_iter()
            .filter_map(|key| others.get(key)?.list())
            .flatten()
            .any(|table| table.get("image").is_some());
    let mut warnings = ignored::remove(&mut others, &|key, _| why_ignored(key).map(str::to_owned));
    // Jobs stay in the settings, because `depends-on` may name them.
    warnings.extend(others.contains_key("job").then(|| ignored::warning("job", NO_JOBS)));
    let explain = |mut error: ConfigError| {
        error.why.extend(has_image.then(|| format!(" ({NO_IMAGES})")));
        error
    };
    let inner =
        process::build_with(&others, Some(count), warnings, client::build).map_err(explain)?;
    let dir = Path::new(others.get("dir").and_then(Value::str).unwrap_or_default());
    let hosts = host_list.shared();
    let target = inner.target.wrap(&|parts| {
        let remote = Arc::new(RemoteProgram {
            program: parts.program,
            config: parts.config,
            dir: dir.to_owned(),
        });
        TargetParts {
            placement: Placement::Hosts(hosts.clone()),
            program: remote.clone(),
            config: remote,
            // The programs are on the hosts, whose own files may name the other nodes.
            requirements: Vec::new(),
            expects_peer_traffic: true,
            private_tmp: None,
            images: None,
            jobs: None,
            ..parts
        }
    });
    Ok(DeclaredTarget { target, ..inner })
}

const NO_JOBS: &str = "danso does not run jobs on other machines; use `setup`";
const NO_IMAGES: &str = "danso does not run images on other machines";

/// Why this key of kind `process` cannot apply on other machines.
fn why_ignored(key: &str) -> Option<&'static str> {
    match key {
        "image" | "args" | "volumes" | "mounts" | "tmpfs" | "unset-env" | "healthcheck"
        | "publish" => Some(NO_IMAGES),
        "requires" => {
            Some("its checks would run on this machine; install the software on the hosts")
        }
        "private-tmp" => Some("each node uses the folders of its host"),
        "hostname" | "aliases" => Some("danso does not change how the hosts resolve names"),
        _ => None,
    }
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

/// Starts a program on the host of its node, by a script that also writes its files.
struct RemoteProgram {
    program: Arc<dyn Program>,
    config: Arc<dyn ConfigFiles>,
    /// The folder of the test file.
    dir: PathBuf,
}

impl RemoteProgram {
    fn remote(node: &Member) -> Result<Arc<dyn Remote>, String> {
        Ok(node.network.remote().ok_or("its host is not connected")?)
    }

    /// The command that runs on the host. A program or folder with a path relative to the test
    /// file's folder is searched in the node's folder.
    fn remote_command(&self, on_host: &Member) -> Result<Option<NodeCommand>, String> {
        let Some(mut command) = self.program.command(on_host)? else { return Ok(None) };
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

impl Program for RemoteProgram {
    fn command(&self, node: &Member) -> Result<Option<NodeCommand>, String> {
        Ok(Some(Self::remote(node)?.stand_in(node.id, &Self::script(node))))
    }

    fn container(&self, _: &Member) -> Result<Option<Container>, String> {
        Ok(None)
    }
}

impl ConfigFiles for RemoteProgram {
    fn files(&self, node: &Member) -> Result<Vec<(PathBuf, String)>, String> {
        let (on_host, remote) = (process::on_host(node), Self::remote(node)?);
        let Some(mut command) = self.remote_command(&on_host)? else { return Ok(Vec::new()) };
        command.env.extend(danso_engine::cluster::inspect::remote_sdk_output(&on_host));
        let files = self.config.files(&on_host)?.into_iter();
        let files: Vec<_> = files.map(|(p, t)| (p.to_string_lossy().into_owned(), t)).collect();
        let script = script::node(&remote.folder(node.id), &command, &files);
        Ok(vec![(Self::script(node), script)])
    }
}

/// For fuzzing: reads this as the output of `nft list counters`.
pub(crate) fn replay(output: &str) {
    rules::counters(output);
}
