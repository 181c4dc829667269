//! Kind `process`: programs that danso starts, one per node, with arguments from templates.

mod build;
mod config;
mod file;
mod image;
mod order;
mod requires;
mod versions;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use danso_engine::target::action::Action;
use danso_engine::target::script::CommandTemplate;
use danso_engine::target::{
    Client, Fut, Member, NodeCommand, StopPolicy, Target, Version, probed_primaries,
};
use danso_sandbox::container::{Container, Job};
use danso_sandbox::network::Party;
use danso_sandbox::shell;
use danso_vocab::{NodeId, Process, Value};
use schemars::JsonSchema;

pub(crate) use self::build::{MAX_NODES, build_with};
use self::config::{ProcessConfig, StartOrder};
use self::file::FileTemplate;
use self::image::ImageSpec;
use self::requires::Requirement;
use crate::client::{self, ClientProtocol};
use crate::cluster_view::{ClusterView, Host};
use crate::names::{self, Names};
use crate::probe::Probe;
use crate::template::{Template, Values};
use crate::{TargetKind, program};

/// The registry's row.
pub(crate) const KIND: TargetKind = TargetKind {
    name: "process",
    about: "programs that danso starts, one per node",
    network: "auto",
    build: |settings, nodes| build_with(settings, nodes, Vec::new(), client::build),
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
    /// `command`, followed by the `args` of an image. Empty if the image supplies both.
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
        let user = user.ok_or_else(|| format!("this machine has no user `{name}`"))?;
        let ours = nix::unistd::geteuid();
        if user.uid == ours {
            return Ok(None);
        }
        if !ours.is_root() {
            return Err(format!(
                "only root can start programs as {name}: run as root or as {name}"
            ));
        }
        Ok(Some(user.uid.as_raw()))
    }
}

#[derive(Clone)]
struct ProcessTarget {
    names: Arc<Names>,
    /// Those of the program that has described it.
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
    hook_names: &'static [&'static str],
    actions: Vec<Action>,
    versions: Vec<Version>,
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
        self.names.value(name, node, Party::Control)
    }

    /// The values of names for `node` itself to read.
    fn own_values(&self, node: &Member) -> impl Fn(&str) -> Result<Value, String> {
        move |name| self.names.value(name, node, Party::Node(node.id))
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
}

impl Target for ProcessTarget {
    fn name(&self) -> &str {
        KIND.name
    }

    fn ports(&self) -> &[u16] {
        &self.ports
    }

    fn fits(&self) -> Result<(), String> {
        requires::check(&self.requires, &self.names.dir)?;
        self.images().try_for_each(ImageSpec::fits)?;
        for recipe in self.recipes.iter().filter(|recipe| recipe.image.is_none()) {
            // A command that depends on the node can only be checked once the node is known.
            let here = |name: &str| match name {
                "dir" => Ok(Value::Str(self.names.dir.to_string_lossy().into_owned())),
                _ => Err(String::new()),
            };
            if let Ok(word) = recipe.command.words()[0].fill(None, &here) {
                let path = recipe.env.iter().find(|(name, _)| name == "PATH");
                let path = path.and_then(|(_, text)| text.fill(None, &here).ok());
                program::exists(&program::resolve(&word, &self.names.dir), path.as_deref())
                    .map_err(|e| format!("target.command: {e}"))?;
            }
            recipe.uid().map_err(|e| format!("target.user: {e}"))?;
        }
        self.protocol.fits()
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

    fn command(&self, node: &Member) -> Result<Option<NodeCommand>, String> {
        self.process(self.recipe(node.id), &self.own_values(node)).map(Some)
    }

    fn has_images(&self) -> bool {
        self.images().next().is_some()
    }

    fn warnings(&self) -> &[String] {
        &self.warnings
    }

    fn load_images(&self, progress: &dyn Fn(&str)) -> Result<(), String> {
        self.images().try_for_each(|image| image.load(progress))?;
        self.versions.iter().try_for_each(|version| version.target.load_images(progress))
    }

    fn container(&self, node: &Member) -> Result<Option<Container>, String> {
        self.recipe(node.id).image.as_deref().map(ImageSpec::container).transpose()
    }

    fn jobs(&self, stage: usize, first: &Member) -> Result<Vec<Job>, String> {
        let value = |name: &str| self.value(name, first);
        let mut jobs = Vec::new();
        for (name, _, job) in self.jobs.iter().filter(|(_, before, _)| *before == stage) {
            let image = job.image.as_ref().ok_or_else(|| format!("the job {name} has no image"))?;
            let (command, container) = (self.process(job, &value)?, image.container()?);
            jobs.push(Job { name: name.clone(), command, container });
        }
        Ok(jobs)
    }

    fn host_names(&self, node: NodeId) -> Vec<String> {
        self.recipe(node).host_names.clone()
    }

    fn published(&self, node: NodeId) -> Vec<(u16, u16)> {
        let recipe = self.recipe(node);
        let is_first = (1..node.0).all(|other| !std::ptr::eq(self.recipe(NodeId(other)), recipe));
        if is_first { recipe.published.clone() } else { Vec::new() }
    }

    fn files(&self, node: &Member) -> Result<Vec<(PathBuf, String)>, String> {
        let files = self.recipe(node.id).files.iter();
        files
            .map(|(name, text)| Ok((node.conf.join(name), text.fill(&self.own_values(node))?)))
            .collect()
    }

    fn roles(&self) -> Vec<String> {
        let roles = self.names.roster.roles.iter().filter(|_| self.has_roles);
        roles.flat_map(|(name, count)| vec![name.clone(); usize::from(*count)]).collect()
    }

    fn restart_delay(&self, node: NodeId) -> Option<Duration> {
        self.recipe(node).restart_delay
    }

    fn stages(&self, nodes: &[NodeId]) -> Vec<Vec<NodeId>> {
        if let Some(last) = self.levels.iter().max() {
            let level = |node: &NodeId| self.levels[self.names.roster.role(*node).0];
            let stage = |at| nodes.iter().copied().filter(|node| level(node) == at).collect();
            return (0..=*last).map(stage).collect();
        }
        match self.order {
            StartOrder::Together => vec![nodes.to_vec()],
            StartOrder::OneByOne => nodes.iter().map(|n| vec![*n]).collect(),
            StartOrder::ByRole => {
                (0..self.recipes.len()).map(|r| self.names.roster.nodes_of(r)).collect()
            }
        }
    }

    fn ready_timeout(&self) -> Duration {
        self.recipes.iter().map(|recipe| recipe.ready_timeout).max().unwrap_or_default()
    }

    fn node_ready_timeout(&self, node: NodeId) -> Duration {
        self.recipe(node).ready_timeout
    }

    fn grace_period(&self, node: NodeId) -> Option<Duration> {
        let role = self.recipe(node);
        role.grace.or(role.image.as_ref().map(|_| image::GRACE))
    }

    fn stop_policy(&self, node: NodeId) -> StopPolicy {
        let RoleSpec { stop, image, .. } = self.recipe(node);
        let signal = image.as_ref().and_then(|image| image.stop_signal());
        StopPolicy { signal: signal.unwrap_or(stop.signal), ..*stop }
    }

    fn private_tmp(&self) -> Option<Vec<PathBuf>> {
        // A node with an image has its own folders anyway.
        let is_needed = self.private_tmp && self.recipes.iter().any(|it| it.image.is_none());
        let layers = danso_images::cache_folder().ok().filter(|_| self.has_images());
        is_needed.then(|| [self.names.dir.clone()].into_iter().chain(layers).collect())
    }

    fn command_templates(&self) -> Vec<CommandTemplate> {
        let recipes = self.recipes.iter().chain(self.jobs.iter().map(|(_, _, job)| job));
        let hooks = self.hooks.iter().map(|(_, hook)| hook);
        let requires = self.requires.iter().map(|requirement| &requirement.template);
        let own = self.setup.iter().chain(&self.teardown).chain(hooks).chain(requires).cloned();
        let of_roles = recipes.flat_map(RoleSpec::command_templates);
        own.chain(of_roles).chain(self.protocol.command_templates()).collect()
    }

    fn placeholder(&self, name: &str, node: &Member) -> Option<String> {
        let lists: Vec<_> = self.names.lists.keys().cloned().collect();
        let known = |name: &str| self.names.roster.knows(name, &lists);
        names::placeholder(name, &known, &|name| self.value(name, node))
    }

    fn logs(&self, node: &Member) -> Vec<String> {
        let logs = self.recipe(node.id).logs.iter();
        logs.filter_map(|text| text.fill(None, &self.own_values(node)).ok()).collect()
    }

    fn setup<'a>(&'a self, nodes: &'a [Member]) -> Fut<'a, Result<(), String>> {
        Box::pin(self.run(&self.setup, nodes))
    }

    fn teardown<'a>(&'a self, nodes: &'a [Member]) -> Fut<'a, Result<(), String>> {
        Box::pin(self.run(&self.teardown, nodes))
    }

    fn ready<'a>(&'a self, node: &'a Member) -> Fut<'a, Result<(), String>> {
        Box::pin(async {
            let RoleSpec { ready, image, ports, .. } = self.recipe(node.id);
            match (ready, image) {
                (Some(probe), _) => self.probe(probe, node).await,
                (None, Some(image)) => image.is_healthy(node, ports).await,
                (None, None) => Ok(()),
            }
        })
    }

    fn primaries<'a>(&'a self, nodes: &'a [Member]) -> Fut<'a, Vec<NodeId>> {
        probed_primaries(self, nodes)
    }

    fn is_primary<'a>(&'a self, node: &'a Member) -> Option<Fut<'a, Result<(), String>>> {
        Some(Box::pin(self.probe(self.recipe(node.id).primary.as_ref()?, node)))
    }

    fn hooks(&self) -> &'static [&'static str] {
        self.hook_names
    }

    fn hook<'a>(
        &'a self,
        hook: &'a str,
        node: &'a Member,
        _: &'a [Member],
    ) -> Fut<'a, Result<String, String>> {
        Box::pin(async move {
            let command = self.hooks.iter().find(|(name, _)| *name == hook);
            let (_, command) = command.ok_or_else(|| format!("target.hooks has no `{hook}`"))?;
            let command = command.fill_line(&|name| self.value(name, node))?;
            shell::run(&command, &self.names.dir, COMMAND_TIMEOUT).await
        })
    }

    fn actions(&self) -> &[Action] {
        &self.actions
    }

    fn versions(&self) -> Vec<Version> {
        self.versions.clone()
    }

    fn has_clients(&self, node: NodeId) -> bool {
        self.clients_of.is_none_or(|role| self.names.roster.role(node).0 == role)
    }

    fn connect(&self, nodes: &[Member], node: NodeId, process: Process) -> Box<dyn Client> {
        let members = nodes.iter().filter(|member| self.has_clients(member.id));
        let hosts: Vec<Host> = members.map(|member| Host::managed(member, &self.names)).collect();
        let home = hosts.iter().position(|host| host.id == node);
        let home = home.expect("the engine connects clients only to nodes that have clients");
        self.protocol.client(ClusterView { hosts, home, process })
    }
}
