//! Derives the parts of a target from the public trait [`Target`].

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use danso_sandbox::container::{Container, Job};
use danso_vocab::{Call, NodeId, Process, Value};

use super::{
    Clients, Commands, ConfigFiles, Images, Jobs, LeaderProbe, NodeSettings, Placement, Program,
    ProgramVersion, ReadyProbe, ReadyTimeouts, StartJob, TargetParts,
};
use crate::target::script::CommandTemplate;
use crate::target::{Client, Fut, Member, NodeCommand, StopPolicy, Target, Version};

struct Adapter(Arc<dyn Target>);

impl TargetParts {
    /// The parts of a target that is written in Rust.
    pub fn from_target(target: Arc<dyn Target>) -> Arc<TargetParts> {
        let placement = match (target.platform(), target.hosts()) {
            (Some(platform), _) => Placement::Platform(platform),
            (None, Some(hosts)) => Placement::Hosts(hosts),
            (None, None) if target.starts() => Placement::Local,
            (None, None) => Placement::External,
        };
        let version = |Version { name, nodes, reversible, target }| ProgramVersion {
            name,
            nodes,
            reversible,
            target: TargetParts::from_target(target),
        };
        let adapter = Arc::new(Adapter(target.clone()));
        Arc::new(TargetParts {
            placement,
            ports: target.ports().to_vec(),
            roles: target.roles(),
            expects_peer_traffic: target.expects_peer_traffic(),
            failure_timeout: target.failure_timeout(),
            private_tmp: target.private_tmp(),
            actions: target.actions().to_vec(),
            versions: target.versions().into_iter().map(version).collect(),
            warnings: target.warnings().to_vec(),
            images: target.has_images().then(|| adapter.clone() as _),
            jobs: Some(adapter.clone()),
            requirements: vec![Arc::new(move || target.fits())],
            shared_mounts: Vec::new(),
            program: adapter.clone(),
            config: adapter.clone(),
            nodes: adapter.clone(),
            ready_probes: vec![adapter.clone()],
            timeouts: adapter.clone(),
            leaders: adapter.clone(),
            commands: adapter.clone(),
            clients: adapter,
        })
    }
}

impl Program for Adapter {
    fn command(&self, node: &Member) -> Result<Option<NodeCommand>, String> {
        self.0.command(node)
    }

    fn container(&self, node: &Member) -> Result<Option<Container>, String> {
        self.0.container(node)
    }
}

impl ConfigFiles for Adapter {
    fn files(&self, node: &Member) -> Result<Vec<(PathBuf, String)>, String> {
        self.0.files(node)
    }
}

impl Images for Adapter {
    fn load(&self, progress: &dyn Fn(&str)) -> Result<(), String> {
        self.0.load_images(progress)
    }

    fn published(&self, node: NodeId) -> Vec<(u16, u16)> {
        self.0.published(node)
    }
}

impl Jobs for Adapter {
    fn before(&self, stage: usize, first: &Member) -> Result<Vec<StartJob>, String> {
        let convert = |Job { name, command, container }| StartJob {
            name,
            command,
            container: Some(container),
        };
        Ok(self.0.jobs(stage, first)?.into_iter().map(convert).collect())
    }
}

impl NodeSettings for Adapter {
    fn stages(&self, nodes: &[NodeId]) -> Vec<Vec<NodeId>> {
        self.0.stages(nodes)
    }

    fn restart_delay(&self, node: NodeId) -> Option<Duration> {
        self.0.restart_delay(node)
    }

    fn stop_policy(&self, node: NodeId) -> StopPolicy {
        self.0.stop_policy(node)
    }

    fn grace_period(&self, node: NodeId) -> Option<Duration> {
        self.0.grace_period(node)
    }

    fn ports(&self, _: NodeId) -> Option<Vec<u16>> {
        None
    }

    fn host_names(&self, node: NodeId) -> Vec<String> {
        self.0.host_names(node)
    }

    fn logs(&self, node: &Member) -> Vec<String> {
        self.0.logs(node)
    }
}

impl ReadyProbe for Adapter {
    fn ready<'a>(&'a self, node: &'a Member) -> Fut<'a, Result<(), String>> {
        self.0.ready(node)
    }
}

impl ReadyTimeouts for Adapter {
    fn ready_timeout(&self) -> Duration {
        self.0.ready_timeout()
    }

    fn node_ready_timeout(&self, node: NodeId) -> Duration {
        self.0.node_ready_timeout(node)
    }
}

impl LeaderProbe for Adapter {
    fn is_primary<'a>(&'a self, node: &'a Member) -> Option<Fut<'a, Result<(), String>>> {
        self.0.is_primary(node)
    }

    fn primaries<'a>(&'a self, nodes: &'a [Member]) -> Fut<'a, Vec<NodeId>> {
        self.0.primaries(nodes)
    }
}

impl Commands for Adapter {
    fn placeholder(&self, name: &str, node: &Member) -> Option<String> {
        self.0.placeholder(name, node)
    }

    fn setup<'a>(&'a self, nodes: &'a [Member]) -> Fut<'a, Result<(), String>> {
        self.0.setup(nodes)
    }

    fn teardown<'a>(&'a self, nodes: &'a [Member]) -> Fut<'a, Result<(), String>> {
        self.0.teardown(nodes)
    }

    fn hooks(&self) -> Vec<&'static str> {
        self.0.hooks().to_vec()
    }

    fn hook<'a>(
        &'a self,
        hook: &'a str,
        node: &'a Member,
        all: &'a [Member],
    ) -> Fut<'a, Result<String, String>> {
        self.0.hook(hook, node, all)
    }

    fn command_templates(&self) -> Vec<CommandTemplate> {
        Vec::new()
    }
}

impl Clients for Adapter {
    fn are_programs(&self) -> bool {
        false
    }

    fn fits(&self) -> Result<(), String> {
        // `Target::fits` covers them, and is among the requirements.
        Ok(())
    }

    fn opening<'a>(
        &'a self,
        probe: Option<&'a Call>,
    ) -> Fut<'a, Result<BTreeMap<String, Value>, String>> {
        self.0.opening(probe)
    }

    fn has_clients(&self, node: NodeId) -> bool {
        self.0.has_clients(node)
    }

    fn connect(&self, nodes: &[Member], node: NodeId, process: Process) -> Box<dyn Client> {
        self.0.connect(nodes, node, process)
    }
}
