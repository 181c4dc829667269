//! The keys of `[target]` of kind `process`.

use std::collections::BTreeMap;

use danso_config::TimeSpan;
use schemars::JsonSchema;
use serde::Deserialize;
use serde::de::IgnoredAny;

use crate::setting::{Strings, Text};

/// `[target]` of kind `process`.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct ProcessConfig {
    // Parsed earlier, and listed here so that errors about misspelled names suggest it.
    #[serde(rename = "kind")]
    #[schemars(skip)]
    _kind: Option<IgnoredAny>,
    #[serde(rename = "nodes")]
    #[schemars(skip)]
    _nodes: Option<IgnoredAny>,
    /// Software that the test needs. Each entry is a table `[[target.requires]]`. If any is missing,
    /// nothing is started, and danso prints the commands that install it.
    #[serde(default)]
    #[schemars(extend("examples" = [[{ "what": "curl", "check": "command -v curl", "install": "sudo apt-get install curl" }]]))]
    pub(super) requires: Vec<RequirementConfig>,
    /// The ports on which each node listens. Each node has its own IP address, so all nodes use the
    /// same ports.
    #[serde(default)]
    #[schemars(extend("default" = [7000], "examples" = [[2379, 2380]]))]
    pub(super) ports: Vec<u16>,
    /// The order in which nodes start. With `one-by-one` and `by-role`, the next nodes start when
    /// the previous ones are ready.
    #[serde(default)]
    #[schemars(extend("default" = "together", "examples" = ["one-by-one"]))]
    pub(super) start: StartOrder,
    /// More placeholders, by name. Each expands to a text with an entry for each node.
    #[serde(default)]
    #[schemars(extend("examples" = [{ "cluster": { "each": "{name}={addr}" } }]))]
    pub(super) lists: BTreeMap<String, ListConfig>,
    /// A shell command, or a list of them, that runs in the folder of the test file when all nodes
    /// are ready. If one fails, the run ends with an error.
    #[serde(default)]
    #[schemars(extend("examples" = ["psql -h {ip} -f schema.sql"]))]
    pub(super) setup: Strings,
    /// A shell command, or a list of them, that runs at the end of the run, also after Ctrl-C. If
    /// one fails, the report has a warning.
    #[serde(default)]
    #[schemars(extend("examples" = [["./dump.sh {ip}"]]))]
    pub(super) teardown: Strings,
    /// The probe that succeeds only on the primary, written like `ready`. Faults with `nodes =
    /// "primaries"` need it.
    #[schemars(extend("examples" = ["GET http://{addr}/role => json | at /role | expect leader"]))]
    pub(super) primary: Option<String>,
    /// Shell commands for the actions that faults request of a node: `leave` and `join` for
    /// `membership`; `equivocate`, `replay`, `withhold` and `behave` for `byzantine`.
    #[serde(default)]
    #[schemars(extend("examples" = [{ "leave": "./ctl remove {name}" }]))]
    pub(super) hooks: BTreeMap<String, String>,
    /// How long a node may take to become ready.
    #[schemars(extend("default" = "15s", "examples" = ["1m"]))]
    pub(super) ready_timeout: Option<TimeSpan>,
    /// How nodes are stopped, by faults and at the end of the run.
    #[serde(default)]
    #[schemars(extend("examples" = [{ "signal": "SIGINT", "grace": "5s" }]))]
    pub(super) stop: StopConfig,
    /// What happens when a node exits on its own. With `no`, that is the anomaly `node-crashed`.
    /// With `always`, danso starts it again, as systemd would.
    #[schemars(extend("default" = "no", "examples" = ["always"]))]
    pub(super) restart: Option<Restart>,
    /// How long after its exit a node is started again. While it keeps exiting, the delay doubles up
    /// to a second.
    #[schemars(extend("default" = "100ms", "examples" = ["2s"]))]
    pub(super) restart_delay: Option<TimeSpan>,
    /// Whether each node has its own `/tmp`, `/dev/shm` and `/run`.
    #[schemars(extend("default" = true, "examples" = [false]))]
    pub(super) private_tmp: Option<bool>,
    /// Groups of nodes with settings of their own. Without roles, all nodes are alike.
    #[serde(default)]
    #[schemars(extend("examples" = [[{ "name": "store", "nodes": 3 }]]))]
    pub(super) role: Vec<RoleConfig>,
    /// The program of each node and its arguments; required unless every role has one or an image. A program
    /// with a slash is relative to the test file, and no shell is involved.
    #[schemars(extend("examples" = [["./server", "--listen={addr}", "--data={data}"]]))]
    pub(super) command: Option<Vec<String>>,
    /// Variables to add to the environment of the program.
    #[serde(default)]
    #[schemars(extend("examples" = [{ "PEERS": "{peers}", "THREADS": 2 }]))]
    pub(super) env: BTreeMap<String, Text>,
    /// The working directory of the program, relative to the test file.
    #[schemars(extend("default" = "{data}", "examples" = ["{dir}"]))]
    pub(super) workdir: Option<String>,
    /// Configuration files that danso writes to `{conf}` before each start, by name. A text such as
    /// `"@my.conf.in"` is read from that file beside the test file.
    #[serde(default)]
    #[schemars(extend("examples" = [{ "my.conf": "listen={addr}" }]))]
    pub(super) files: BTreeMap<String, String>,
    /// The probe that succeeds when a node serves requests: `GET URL`, `POST URL BODY`, `tcp ADDRESS`,
    /// `log TEXT` or `run COMMAND`, optionally followed by ` => ` and conversions of the response.
    #[schemars(extend("examples" = ["GET http://{addr}/health"]))]
    pub(super) ready: Option<String>,
    /// The user that runs the program. Only root can name another user.
    #[schemars(extend("examples" = ["postgres"]))]
    pub(super) user: Option<String>,
    /// Patterns of log files to keep in the run folder.
    #[serde(default)]
    #[schemars(extend("examples" = [["{data}/*.log"]]))]
    pub(super) logs: Vec<String>,
    /// The container image in which the program runs: an archive of `docker save` or an OCI layout,
    /// relative to the test file, or a name that `docker` or `podman` knows.
    #[schemars(extend("examples" = ["store.tar"]))]
    pub(super) image: Option<String>,
    /// The arguments of the entry point of the image, in place of its `CMD`.
    #[schemars(extend("examples" = [["--port", "{port}"]]))]
    pub(super) args: Option<Vec<String>>,
    /// Paths in the image, and the folders of `{data}` that are mounted there. The `VOLUME`s of the
    /// image are added.
    #[serde(default)]
    #[schemars(extend("examples" = [{ "/var/lib/store": "store" }]))]
    pub(super) volumes: BTreeMap<String, String>,
    /// Paths in the image, and the files or folders beside the test file that appear there. Changes
    /// do not reach the originals. Disk faults reach them if the path is also in `volumes`.
    #[serde(default)]
    #[schemars(extend("examples" = [{ "/etc/store.conf": "store.conf" }]))]
    pub(super) mounts: BTreeMap<String, String>,
    /// Paths in the image that are empty at every start.
    #[serde(default)]
    #[schemars(extend("examples" = [["/run"]]))]
    pub(super) tmpfs: Vec<String>,
    /// Variables of the image that are removed, unless `env` sets them.
    #[serde(default)]
    #[schemars(extend("examples" = [["JAVA_OPTS"]]))]
    pub(super) unset_env: Vec<String>,
    /// The program and arguments that succeed inside a node when it serves, in place of the
    /// `HEALTHCHECK` of the image; `[]` for none. `ready` takes precedence.
    #[schemars(extend("examples" = [["pg_isready"]]))]
    pub(super) healthcheck: Option<Vec<String>>,
    /// Programs that run once while the nodes start, and must exit with 0. Each is a
    /// table `[[target.job]]`.
    #[serde(default)]
    #[schemars(extend("examples" = [[{ "name": "migrate", "command": ["./migrate"] }]]))]
    pub(super) job: Vec<JobConfig>,
    /// The name of the version with which nodes begin, for the report and for `upgrade`.
    #[schemars(extend("default" = "first", "examples" = ["1.4"]))]
    pub(super) version: Option<String>,
    /// Later versions of the program in their order, for the fault `upgrade`. Each is a table
    /// `[[target.upgrade]]`.
    #[serde(default)]
    #[schemars(extend("examples" = [[{ "version": "1.5", "program": "./server-1.5" }]]))]
    pub(super) upgrade: Vec<UpgradeConfig>,
}

/// A server, a driver or a tool that must be installed.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
#[schemars(rename = "Requirement")]
pub(super) struct RequirementConfig {
    /// Its name in the error message.
    #[schemars(extend("examples" = ["the Python package pymongo"]))]
    pub(super) what: String,
    /// A shell command that succeeds if it is installed. It runs in the folder of the test file.
    #[schemars(extend("examples" = ["python3 -c 'import pymongo'"]))]
    pub(super) check: String,
    /// The command that installs it. danso prints it, and never runs it.
    #[schemars(extend("examples" = ["{dir}/install"]))]
    pub(super) install: String,
}

/// A later version of the program. Settings that it does not have are those of the first version.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
#[schemars(rename = "Upgrade")]
pub(super) struct UpgradeConfig {
    /// Its name. Entries for different roles may have the same one.
    #[schemars(extend("examples" = ["1.5"]))]
    pub(super) version: String,
    /// The role whose nodes can run it. The default is all nodes.
    #[schemars(extend("examples" = ["store"]))]
    pub(super) role: Option<String>,
    /// The image that replaces `image`.
    #[schemars(extend("examples" = ["store-1.5.tar"]))]
    pub(super) image: Option<String>,
    /// The program that replaces the first word of `command`.
    #[schemars(extend("examples" = ["./server-1.5"]))]
    pub(super) program: Option<String>,
    /// The program and its arguments, in place of `program`.
    #[schemars(extend("examples" = [["./server-1.5", "--listen={addr}"]]))]
    pub(super) command: Option<Vec<String>>,
    /// Environment variables to add or to replace.
    #[serde(default)]
    #[schemars(extend("examples" = [{ "CLASSPATH": "/opt/server-1.5/*" }]))]
    pub(super) env: BTreeMap<String, Text>,
    /// Configuration files to add or to replace.
    #[serde(default)]
    #[schemars(extend("examples" = [{ "my.conf": "@new.conf.in" }]))]
    pub(super) files: BTreeMap<String, String>,
    /// The probe that succeeds when a node of this version serves requests.
    #[schemars(extend("examples" = ["GET http://{addr}/readyz"]))]
    pub(super) ready: Option<String>,
    /// Whether the system supports returning from it to the previous version. Only then does danso
    /// draw rollbacks.
    #[serde(default)]
    #[schemars(extend("examples" = [true]))]
    pub(super) reversible: bool,
}

/// A group of nodes. Settings that it does not have are those of `[target]`.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
#[schemars(rename = "Role")]
pub(super) struct RoleConfig {
    /// The name of the role, as in `{role}`, `{store:1.addr}` and `nodes = "store"` of faults. It is
    /// also a host name of these nodes.
    #[schemars(extend("examples" = ["store"]))]
    pub(super) name: String,
    /// The number of nodes with this role; required without `use`, and otherwise 1 by default.
    // The reader of test files adds that default, because stored plans must have the number.
    #[schemars(with = "Option<u16>", extend("examples" = [3]))]
    pub(super) nodes: u16,
    /// The installed server that these nodes run, in place of `command`: `postgres`, `mariadb`,
    /// `redis` or `rabbitmq`. The role takes no settings from `[target]`, and starts first.
    #[serde(rename = "use")]
    #[schemars(extend("examples" = ["postgres"]))]
    pub(super) server: Option<String>,
    /// The ports on which these nodes listen.
    #[serde(default)]
    #[schemars(extend("examples" = [[8080]]))]
    pub(super) ports: Vec<u16>,
    /// The probe that succeeds only on the primary among these nodes.
    #[schemars(extend("examples" = ["run ./is-leader {addr}"]))]
    pub(super) primary: Option<String>,
    /// How long these nodes may take to become ready.
    #[schemars(extend("examples" = ["1m"]))]
    pub(super) ready_timeout: Option<TimeSpan>,
    /// How these nodes are stopped, by faults and at the end of the run.
    #[serde(default)]
    #[schemars(extend("examples" = [{ "signal": "SIGINT" }]))]
    pub(super) stop: StopConfig,
    /// Whether these nodes are started again when they exit on their own.
    #[schemars(extend("examples" = ["always"]))]
    pub(super) restart: Option<Restart>,
    /// How long after their exit these nodes are started again.
    #[schemars(extend("examples" = ["2s"]))]
    pub(super) restart_delay: Option<TimeSpan>,
    /// The program of these nodes and its arguments.
    #[schemars(extend("examples" = [["./front", "--store={store:1.addr}"]]))]
    pub(super) command: Option<Vec<String>>,
    /// Environment variables of these nodes, in addition to those of `[target]`.
    #[serde(default)]
    #[schemars(extend("examples" = [{ "MODE": "front" }]))]
    pub(super) env: BTreeMap<String, Text>,
    /// The working directory of these nodes.
    #[schemars(extend("examples" = ["{dir}"]))]
    pub(super) workdir: Option<String>,
    /// Configuration files of these nodes, in addition to those of `[target]`.
    #[serde(default)]
    #[schemars(extend("examples" = [{ "front.conf": "@front.conf.in" }]))]
    pub(super) files: BTreeMap<String, String>,
    /// The probe that succeeds when one of these nodes serves requests.
    #[schemars(extend("examples" = ["tcp {addr}"]))]
    pub(super) ready: Option<String>,
    /// The user that runs the program of these nodes.
    #[schemars(extend("examples" = ["www-data"]))]
    pub(super) user: Option<String>,
    /// Patterns of log files of these nodes to keep in the run folder.
    #[serde(default)]
    #[schemars(extend("examples" = [["{data}/*.log"]]))]
    pub(super) logs: Vec<String>,
    /// The container image in which these nodes run: an archive of `docker save` or an OCI layout,
    /// relative to the test file, or a name that `docker` or `podman` knows.
    #[schemars(extend("examples" = ["store.tar"]))]
    pub(super) image: Option<String>,
    /// The arguments of the entry point of the image, in place of its `CMD`. With `use`, further
    /// flags of the server.
    #[schemars(extend("examples" = [["--port", "{port}"]]))]
    pub(super) args: Option<Vec<String>>,
    /// Paths in the image, and the folders of `{data}` that are mounted there. The `VOLUME`s of the
    /// image are added.
    #[serde(default)]
    #[schemars(extend("examples" = [{ "/var/lib/store": "store" }]))]
    pub(super) volumes: BTreeMap<String, String>,
    /// Paths in the image, and the files or folders beside the test file that appear there. Changes
    /// do not reach the originals. Disk faults reach them if the path is also in `volumes`.
    #[serde(default)]
    #[schemars(extend("examples" = [{ "/etc/store.conf": "store.conf" }]))]
    pub(super) mounts: BTreeMap<String, String>,
    /// Paths in the image that are empty at every start.
    #[serde(default)]
    #[schemars(extend("examples" = [["/run"]]))]
    pub(super) tmpfs: Vec<String>,
    /// Variables of the image that are removed, unless `env` sets them.
    #[serde(default)]
    #[schemars(extend("examples" = [["JAVA_OPTS"]]))]
    pub(super) unset_env: Vec<String>,
    /// The program and arguments that succeed inside a node when it serves, in place of the
    /// `HEALTHCHECK` of the image; `[]` for none. `ready` takes precedence.
    #[schemars(extend("examples" = [["pg_isready"]]))]
    pub(super) healthcheck: Option<Vec<String>>,
    /// A further host name of these nodes. With an image, it is their own.
    #[schemars(extend("examples" = ["store.internal"]))]
    pub(super) hostname: Option<String>,
    /// Further host names of these nodes.
    #[serde(default)]
    #[schemars(extend("examples" = [["database"]]))]
    pub(super) aliases: Vec<String>,
    /// Pairs of a port of `localhost` and a port of the first of these nodes. Clients and commands
    /// that connect to the one reach the other. It needs an image.
    #[serde(default)]
    #[schemars(extend("examples" = [[[19092, 9092]]]))]
    pub(super) publish: Vec<[u16; 2]>,
    /// The roles that must be ready, and the jobs that must have ended, before the first start of
    /// these nodes.
    #[serde(default)]
    #[schemars(extend("examples" = [["store"]]))]
    pub(super) depends_on: Vec<String>,
}

/// A program that runs once, such as a migration. It is not a node, and no fault affects it.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
#[schemars(rename = "Job")]
pub(super) struct JobConfig {
    /// Its name, as in `depends-on`. Its output is in `jobs/NAME` of the run folder.
    #[schemars(extend("examples" = ["migrate"]))]
    pub(super) name: String,
    /// Its image. Without one, it runs on this machine, with `env` and `workdir` of `[target]`.
    #[schemars(extend("examples" = ["app.tar"]))]
    pub(super) image: Option<String>,
    /// The program and its arguments, in place of those of the image. Placeholders are those of
    /// `setup`.
    #[schemars(extend("examples" = [["migrate", "--host={store:1.ip}"]]))]
    pub(super) command: Option<Vec<String>>,
    /// The arguments of the entry point of the image, in place of its `CMD`.
    #[schemars(extend("examples" = [["up"]]))]
    pub(super) args: Option<Vec<String>>,
    /// Variables to add to its environment.
    #[serde(default)]
    #[schemars(extend("examples" = [{ "DATABASE": "store" }]))]
    pub(super) env: BTreeMap<String, Text>,
    /// Its working directory. Default: that of the image, or the folder of the test file.
    #[schemars(extend("examples" = ["/app"]))]
    pub(super) workdir: Option<String>,
    /// The user that runs it.
    #[schemars(extend("examples" = ["app"]))]
    pub(super) user: Option<String>,
    /// Paths in the image, and the files or folders beside the test file that appear there.
    #[serde(default)]
    #[schemars(extend("examples" = [{ "/migrations": "sql" }]))]
    pub(super) mounts: BTreeMap<String, String>,
    /// Paths in the image that are empty.
    #[serde(default)]
    #[schemars(extend("examples" = [["/run"]]))]
    pub(super) tmpfs: Vec<String>,
    /// Variables of the image that are removed, unless `env` sets them.
    #[serde(default)]
    #[schemars(extend("examples" = [["JAVA_OPTS"]]))]
    pub(super) unset_env: Vec<String>,
    /// The roles that must be ready, and the jobs that must have ended, before it starts.
    #[serde(default)]
    #[schemars(extend("examples" = [["store"]]))]
    pub(super) depends_on: Vec<String>,
}

/// The order in which nodes are started.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(inline)]
pub(super) enum StartOrder {
    #[default]
    Together,
    OneByOne,
    ByRole,
}

/// Whether a node that exits on its own is started again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(inline)]
pub(super) enum Restart {
    No,
    Always,
}

/// A placeholder that expands to a text with an entry for each node.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
#[schemars(rename = "NodeList")]
pub(super) struct ListConfig {
    /// The entry of one node. Placeholders such as `{addr}` refer to that node.
    #[schemars(extend("examples" = ["{name}=http://{addr:2380}"]))]
    pub(super) each: String,
    /// Which nodes have an entry: `all`, or the `others` than the node that receives the text.
    #[serde(default)]
    #[schemars(extend("default" = "all", "examples" = ["others"]))]
    pub(super) nodes: ListNodes,
    /// The separator between entries.
    #[schemars(extend("default" = ",", "examples" = [" "]))]
    pub(super) join: Option<String>,
    /// Only nodes with this role have an entry.
    #[schemars(extend("examples" = ["store"]))]
    pub(super) role: Option<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(inline)]
pub(super) enum ListNodes {
    #[default]
    All,
    Others,
}

/// How nodes are stopped, by faults and at the end of the run.
#[derive(Clone, Debug, Default, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
#[schemars(rename = "Stop")]
pub(super) struct StopConfig {
    /// The signal that asks a node to exit. If its image has a `STOPSIGNAL`, that is the default.
    #[schemars(extend("default" = "SIGTERM", "examples" = ["SIGINT"]))]
    pub(super) signal: Option<String>,
    /// How long a node may take to exit before it is killed. If it is not set, faults allow 5s, or
    /// 10s with an image.
    #[schemars(extend("default" = "700ms", "examples" = ["5s"]))]
    pub(super) grace: Option<TimeSpan>,
}
