//! The parts of a target of kind `process`.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use danso_engine::target::parts::{
    Clients, Commands, ConfigFiles, Images, Jobs, LeaderProbe, NodeSettings, Placement, Program,
    ReadyProbe, ReadyTimeouts, StartJob, TargetParts,
};
use danso_engine::target::script::CommandTemplate;
use danso_engine::target::{Client, Fut, Member, NodeCommand, StopPolicy};
use danso_sandbox::container::Container;
use danso_sandbox::shell;
use danso_vocab::{Call, NodeId, Process, Value};

use super::config::StartOrder;
use super::image::{self, ImageSpec};
use super::{COMMAND_TIMEOUT, ProcessTarget, RoleSpec};
use crate::cluster_view::{ClusterView, Host};
use crate::names;

impl ProcessTarget {
    pub(super) fn into_parts(self) -> Arc<TargetParts> {
        let target = Arc::new(self);
        let checked = target.clone();
        Arc::new(TargetParts {
            placement: Placement::Local,
            ports: target.ports.clone(),
            roles: target.roles(),
            expects_peer_traffic: target.expects_peer_traffic(),
            failure_timeout: None,
            private_tmp: target.private_tmp(),
            actions: target.actions.clone(),
            versions: target.versions.clone(),
            warnings: target.warnings.clone(),
            images: target.has_images().then(|| target.clone() as _),
            jobs: Some(target.clone()),
            requirements: vec![Arc::new(move || checked.check_software())],
            shared_mounts: Vec::new(),
            program: target.clone(),
            config: target.clone(),
            nodes: target.clone(),
            ready_probes: vec![target.clone()],
            timeouts: target.clone(),
            leaders: target.clone(),
            commands: target.clone(),
            clients: target,
        })
    }
}

impl Program for ProcessTarget {
    fn command(&self, node: &Member) -> Result<Option<NodeCommand>, String> {
        self.process(self.recipe(node.id), &self.own_values(node)).map(Some)
    }

    fn container(&self, node: &Member) -> Result<Option<Container>, String> {
        self.recipe(node.id).image.as_deref().map(ImageSpec::container).transpose()
    }
}

impl ConfigFiles for ProcessTarget {
    fn files(&self, node: &Member) -> Result<Vec<(PathBuf, String)>, String> {
        let files = self.recipe(node.id).files.iter();
        files
            .map(|(name, text)| Ok((node.conf.join(name), text.fill(&self.own_values(node))?)))
            .collect()
    }
}

impl Images for ProcessTarget {
    fn load(&self, progress: &dyn Fn(&str)) -> Result<(), String> {
        self.images().try_for_each(|image| image.load(progress))
    }

    fn published(&self, node: NodeId) -> Vec<(u16, u16)> {
        let recipe = self.recipe(node);
        let is_first = (1..node.0).all(|other| !std::ptr::eq(self.recipe(NodeId(other)), recipe));
        if is_first { recipe.published.clone() } else { Vec::new() }
    }
}

impl Jobs for ProcessTarget {
    fn before(&self, stage: usize, first: &Member) -> Result<Vec<StartJob>, String> {
        let value = |name: &str| self.value(name, first);
        let mut jobs = Vec::new();
        for (name, _, job) in self.jobs.iter().filter(|(_, before, _)| *before == stage) {
            let container = job.image.as_deref().map(ImageSpec::container).transpose()?;
            jobs.push(StartJob {
                name: name.clone(),
                command: self.process(job, &value)?,
                container,
            });
        }
        Ok(jobs)
    }
}

impl NodeSettings for ProcessTarget {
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

    fn restart_delay(&self, node: NodeId) -> Option<Duration> {
        self.recipe(node).restart_delay
    }

    fn stop_policy(&self, node: NodeId) -> StopPolicy {
        let RoleSpec { stop, image, .. } = self.recipe(node);
        let signal = image.as_ref().and_then(|image| image.stop_signal());
        StopPolicy { signal: signal.unwrap_or(stop.signal), ..*stop }
    }

    fn grace_period(&self, node: NodeId) -> Option<Duration> {
        let role = self.recipe(node);
        role.grace.or(role.image.as_ref().map(|_| image::GRACE))
    }

    fn ports(&self, node: NodeId) -> Option<Vec<u16>> {
        Some(self.recipe(node).ports.clone())
    }

    fn host_names(&self, node: NodeId) -> Vec<String> {
        self.recipe(node).host_names.clone()
    }

    fn logs(&self, node: &Member) -> Vec<String> {
        let logs = self.recipe(node.id).logs.iter();
        logs.filter_map(|text| text.fill(None, &self.own_values(node)).ok()).collect()
    }
}

impl ReadyProbe for ProcessTarget {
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
}

impl ReadyTimeouts for ProcessTarget {
    fn ready_timeout(&self) -> Duration {
        self.recipes.iter().map(|recipe| recipe.ready_timeout).max().unwrap_or_default()
    }

    fn node_ready_timeout(&self, node: NodeId) -> Duration {
        self.recipe(node).ready_timeout
    }
}

impl LeaderProbe for ProcessTarget {
    fn is_primary<'a>(&'a self, node: &'a Member) -> Option<Fut<'a, Result<(), String>>> {
        Some(Box::pin(self.probe(self.recipe(node.id).primary.as_ref()?, node)))
    }

    fn primaries<'a>(&'a self, _: &'a [Member]) -> Fut<'a, Vec<NodeId>> {
        Box::pin(async { Vec::new() })
    }
}

impl Commands for ProcessTarget {
    fn placeholder(&self, name: &str, node: &Member) -> Option<String> {
        let lists: Vec<_> = self.names.lists.keys().cloned().collect();
        let known = |name: &str| self.names.roster.knows(name, &lists);
        names::placeholder(name, &known, &|name| self.value(name, node))
    }

    fn setup<'a>(&'a self, nodes: &'a [Member]) -> Fut<'a, Result<(), String>> {
        Box::pin(self.run(&self.setup, nodes))
    }

    fn teardown<'a>(&'a self, nodes: &'a [Member]) -> Fut<'a, Result<(), String>> {
        Box::pin(self.run(&self.teardown, nodes))
    }

    fn hooks(&self) -> Vec<&'static str> {
        self.hooks.iter().map(|(name, _)| *name).collect()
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

    fn command_templates(&self) -> Vec<CommandTemplate> {
        let recipes = self.recipes.iter().chain(self.jobs.iter().map(|(_, _, job)| job));
        let hooks = self.hooks.iter().map(|(_, hook)| hook);
        let requires = self.requires.iter().map(|requirement| &requirement.template);
        let own = self.setup.iter().chain(&self.teardown).chain(hooks).chain(requires).cloned();
        let of_roles = recipes.flat_map(RoleSpec::command_templates);
        own.chain(of_roles).chain(self.protocol.command_templates()).collect()
    }
}

impl Clients for ProcessTarget {
    fn are_programs(&self) -> bool {
        self.protocol.is_program()
    }

    fn fits(&self) -> Result<(), String> {
        self.protocol.fits()
    }

    fn opening<'a>(
        &'a self,
        _: Option<&'a Call>,
    ) -> Fut<'a, Result<BTreeMap<String, Value>, String>> {
        Box::pin(async { Ok(BTreeMap::new()) })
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
