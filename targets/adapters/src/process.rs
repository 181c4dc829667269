//! Kind `process`: programs that danso starts, one per node, with arguments from templates.

mod build;
mod config;
mod file;
mod image;
mod order;
mod parts;
mod requires;
pub(crate) mod servers;
mod unused;
mod versions;

use std::borrow::Cow;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use danso_engine::target::action::Action;
use danso_engine::target::parts::ProgramVersion;
use danso_engine::target::script::CommandTemplate;
use danso_engine::target::{Member, NodeCommand, StopPolicy};
use danso_sandbox::network::Party;
use danso_sandbox::shell;
use danso_vocab::{NodeId, Value};
use schemars::JsonSchema;

pub(crate) use self::build::{MAX_NODES, build_with};
use self::config::{ProcessConfig, StartOrder};
use self::file::FileTemplate;
use self::image::ImageSpec;
use self::requires::Requirement;
use crate::client::{self, ClientProtocol};
use crate::names::Names;
use crate::probe::Probe;
use crate::template::{Template, Values};
use crate::{TargetKind, program};

/// The registry's row.
pub(crate) const KIND: TargetKind = TargetKind {
    name: "process",
    about: "programs that danso starts, one per node",
    network: "auto",
    build: |settings, nodes| {
        build_with(settings, nodes, Vec::new(), |settings| {
            let (protocol, role) = client::build(settings)?;
            Ok((protocol, servers::client_role(settings, role)?))
        })
    },
    schema: ProcessConfig::json_schema,
};

/// How long a node may take to become ready, unless the test file says otherwise.
pub(crate) const READY_TIMEOUT: Duration = Duration::from_secs(15);
/// How long a setup command may take.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(100);

/// The settings for the nodes of one role.
#[derive(Clone)]
struct RoleSpec {
    image: Option<Arc<ImageSpec>>,
    /// Its host names besides those that follow from its name.
    host_names: Vec<String>,
    /// Ports of `localhost`, and the ports of its first node to which they lead.
    published: Vec<(u16, u16)>,
    /// `command`, followed by the `args` of an image or a server. Empty if the image supplies both.
    command: CommandTemplate,
    env: Vec<(String, Template)>,
    workdir: Option<Template>,
    files: Vec<(String, FileTemplate)>,
    ready: Option<Probe>,
    primary: Option<Probe>,
    ports: Vec<u16>,
    ready_timeout: Duration,
    stop: StopPolicy,
    /// `stop.grace`, if the test sets it.
    grace: Option<Duration>,
    /// `None` if a node that exits stays down.
    restart_delay: Option<Duration>,
    /// The user that runs the program.
    user: Option<String>,
    logs: Vec<Template>,
}

impl RoleSpec {
    /// Its command, with the words that its image adds.
    fn full_command(&self) -> Result<CommandTemplate, String> {
        let first = self.image.as_deref().map(ImageSpec::first_words).transpose()?;
        Ok(self.command.after(&first.unwrap_or_default()))
    }

    fn command_templates(&self) -> impl Iterator<Item = CommandTemplate> {
        let probes = self.ready.iter().chain(&self.primary).filter_map(Probe::command);
        let scripts = self.files.iter().filter_map(|(_, file)| file.script());
        probes.chain(scripts).cloned().chain(self.full_command())
    }

    /// The id of the user; `None` if it is the current one.
    fn uid(&self) -> Result<Option<u32>, String> {
        let Some(name) = self.user.as_ref().filter(|_| self.image.is_none()) else {
            return Ok(None);
        };
        let user = nix::unistd::User::from_name(name).map_err(|e| format!("{name}: {e}"))?;
        // In a container, a user often has only a number.
        let uid =
            user.map(|user| user.uid).or_else(|| name.parse().ok().map(nix::unistd::Uid::from_raw));
        let uid = uid.ok_or_else(|| format!("this machine has no user `{name}`"))?;
        let ours = nix::unistd::geteuid();
        if uid == ours {
            return Ok(None);
        }
        if !ours.is_root() {
            return Err(format!(
                "only root can start programs as {name}: run as root or as {name}"
            ));
        }
        Ok(Some(uid.as_raw()))
    }
}

#[derive(Clone)]
struct ProcessTarget {
    names: Arc<Names>,
    /// Problems with its description.
    warnings: Vec<String>,
    /// The ports of all roles.
    ports: Vec<u16>,
    order: StartOrder,
    /// The stage of each role, if any depends on another one or on a job.
    levels: Vec<usize>,
    /// The jobs in their order: name, the stage that follows it, and settings.
    jobs: Vec<(String, usize, RoleSpec)>,
    /// Whether the test file names roles.
    has_roles: bool,
    requires: Vec<Requirement>,
    recipes: Vec<RoleSpec>,
    setup: Vec<CommandTemplate>,
    teardown: Vec<CommandTemplate>,
    /// The commands of the actions that nodes support.
    hooks: Vec<(&'static str, CommandTemplate)>,
    actions: Vec<Action>,
    versions: Vec<ProgramVersion>,
    private_tmp: bool,
    protocol: Arc<dyn ClientProtocol>,
    clients_of: Option<usize>,
}

impl ProcessTarget {
    fn recipe(&self, node: NodeId) -> &RoleSpec {
        &self.recipes[self.names.roster.role(node).0]
    }

    /// The value of a name for `node`, as the controller reaches the nodes.
    fn value(&self, name: &str, node: &Member) -> Result<Value, String> {
        self.names.value(name, &on_host(node), Party::Control)
    }

    /// The values of names for `node` itself to read.
    fn own_values(&self, node: &Member) -> impl Fn(&str) -> Result<Value, String> {
        move |name| self.names.value(name, &on_host(node), Party::Node(node.id))
    }

    /// The process of a role or a job.
    fn process(&self, recipe: &RoleSpec, value: Values<'_>) -> Result<NodeCommand, String> {
        let fill = |text: &Template| text.fill(None, value);
        let mut words = recipe.full_command()?.fill(value)?;
        let env = recipe.env.iter().map(|(name, text)| Ok((name.clone(), fill(text)?)));
        let env = env.collect::<Result<_, String>>()?;
        let dir = recipe.workdir.as_ref().map(fill).transpose()?;
        if let Some(image) = &recipe.image {
            return image.process(words, env, dir);
        }
        Ok(NodeCommand {
            program: program::resolve(&words.remove(0), &self.names.dir),
            args: words,
            env,
            dir: dir.map(|dir| self.names.dir.join(dir)),
            user: recipe.uid()?,
        })
    }

    /// The images of its roles and jobs.
    fn images(&self) -> impl Iterator<Item = &ImageSpec> {
        let jobs = self.jobs.iter().map(|(_, _, job)| job);
        self.recipes.iter().chain(jobs).filter_map(|recipe| recipe.image.as_deref())
    }

    async fn probe(&self, probe: &Probe, node: &Member) -> Result<(), String> {
        probe.run(Some(node), &self.names.dir, &|name| self.value(name, node)).await
    }

    /// Runs commands one after another, as seen from the first node by the controller.
    async fn run(&self, commands: &[CommandTemplate], nodes: &[Member]) -> Result<(), String> {
        let Some(first) = nodes.first() else { return Ok(()) };
        for command in commands {
            let command = command.fill_line(&|name| self.value(name, first))?;
            let output = shell::run(&command, &self.names.dir, COMMAND_TIMEOUT).await?;
            tracing::info!(command, output, "ran");
        }
        Ok(())
    }

    /// Checks that this machine has the required software, the images and the programs.
    fn check_software(&self) -> Result<(), String> {
        requires::check(&self.requires, &self.names.dir)?;
        self.images().try_for_each(ImageSpec::fits)?;
        let roles = self.recipes.iter().map(|role| ("target", role));
        let jobs = self.jobs.iter().map(|(_, _, job)| ("target.job", job));
        for (table, recipe) in roles.chain(jobs).filter(|(_, recipe)| recipe.image.is_none()) {
            // A command that depends on the node can only be checked once the node is known.
            let here = |name: &str| match name {
                "dir" => Ok(Value::Str(self.names.dir.to_string_lossy().into_owned())),
                _ => Err(String::new()),
            };
            if let Ok(word) = recipe.command.words()[0].fill(None, &here) {
                let path = recipe.env.iter().find(|(name, _)| name == "PATH");
                let path = path.and_then(|(_, text)| text.fill(None, &here).ok());
                program::exists(&program::resolve(&word, &self.names.dir), path.as_deref())
                    .map_err(|e| format!("{table}.command: {e}"))?;
            }
            recipe.uid().map_err(|e| format!("{table}.user: {e}"))?;
        }
        Ok(())
    }

    /// Nodes contact each other if they receive each other's addresses.
    fn expects_peer_traffic(&self) -> bool {
        let others = |name: &str| {
            matches!(name, "peers" | "all")
                || name.contains('.')
                || self.names.lists.contains_key(name)
        };
        let tells = |text: &Template| text.names().any(others);
        // The effect of these commands on the nodes is unknown.
        !self.setup.is_empty()
            || self.has_images()
            || self.recipes.iter().any(|recipe| {
                let files = recipe.files.iter().flat_map(|(_, file)| file.templates());
                let texts = recipe.env.iter().map(|(_, text)| text).chain(files);
                recipe.command.words().iter().chain(&recipe.workdir).chain(texts).any(tells)
            })
    }

    fn has_images(&self) -> bool {
        self.images().next().is_some()
    }

    fn roles(&self) -> Vec<String> {
        let roles = self.names.roster.roles.iter().filter(|_| self.has_roles);
        roles.flat_map(|(name, count)| vec![name.clone(); usize::from(*count)]).collect()
    }

    fn private_tmp(&self) -> Option<Vec<PathBuf>> {
        // A node with an image has its own folders anyway.
        let is_needed = self.private_tmp && self.recipes.iter().any(|it| it.image.is_none());
        let layers = danso_images::cache_folder().ok().filter(|_| self.has_images());
        is_needed.then(|| [self.names.dir.clone()].into_iter().chain(layers).collect())
    }
}

/// `node` with the folders that it has on the machine where it runs.
pub(crate) fn on_host(node: &Member) -> Cow<'_, Member> {
    let Some(remote) = node.network.remote() else { return Cow::Borrowed(node) };
    let folder = remote.folder(node.id);
    Cow::Owned(Member { data: folder.join("data"), conf: folder.join("conf"), ..node.clone() })
}
