//! Derives the parts of a target from the public trait [`Target`].

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use danso_sandbox::container::Container;
use danso_sandbox::network::Party;
use danso_vocab::{Call, NodeId, Process, Value};

use super::{
    Clients, Commands, ConfigFiles, LeaderProbe, NodeSettings, Placement, Program, ReadyProbe,
    ReadyTimeouts, TargetParts,
};
use crate::target::script::CommandTemplate;
use crate::target::{Client, Fut, Member, NodeCommand, StopPolicy, Target, names};

/// How long a node may take to become ready.
const READY_TIMEOUT: Duration = Duration::from_secs(15);

struct Adapter(Arc<dyn Target>);

impl TargetParts {
    /// The parts of a target that is written in Rust.
    pub fn from_target(target: Arc<dyn Target>) -> Arc<TargetParts> {
        let adapter = Arc::new(Adapter(target));
        let target = &adapter.0;
        Arc::new(TargetParts {
            placement: if target.starts() { Placement::Local } else { Placement::External },
            ports: target.ports().to_vec(),
            roles: Vec::new(),
            expects_peer_traffic: true,
            failure_timeout: target.failure_timeout(),
            private_tmp: None,
            actions: Vec::new(),
            versions: Vec::new(),
            warnings: Vec::new(),
            images: None,
            jobs: None,
            requirements: Vec::new(),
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

    fn container(&self, _: &Member) -> Result<Option<Container>, String> {
        Ok(None)
    }
}

impl ConfigFiles for Adapter {
    fn files(&self, _: &Member) -> Result<Vec<(PathBuf, String)>, String> {
        Ok(Vec::new())
    }
}

impl NodeSettings for Adapter {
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

impl ReadyProbe for Adapter {
    fn ready<'a>(&'a self, node: &'a Member) -> Fut<'a, Result<(), String>> {
        self.0.ready(node)
    }
}

impl ReadyTimeouts for Adapter {
    fn ready_timeout(&self) -> Duration {
        READY_TIMEOUT
    }

    fn node_ready_timeout(&self, _: NodeId) -> Duration {
        READY_TIMEOUT
    }
}

impl LeaderProbe for Adapter {
    fn is_primary<'a>(&'a self, _: &'a Member) -> Option<Fut<'a, Result<(), String>>> {
        None
    }

    fn primaries<'a>(&'a self, nodes: &'a [Member]) -> Fut<'a, Vec<NodeId>> {
        self.0.primaries(nodes)
    }
}

impl Commands for Adapter {
    fn placeholder(&self, name: &str, node: &Member) -> Option<String> {
        let port = *self.0.ports().first()?;
        Some(match names::value(name, node, Party::Control, &|_| port)? {
            Value::Str(text) => text,
            value => value.to_string(),
        })
    }

    fn setup<'a>(&'a self, _: &'a [Member]) -> Fut<'a, Result<(), String>> {
        Box::pin(async { Ok(()) })
    }

    fn teardown<'a>(&'a self, _: &'a [Member]) -> Fut<'a, Result<(), String>> {
        Box::pin(async { Ok(()) })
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
        Ok(())
    }

    fn opening<'a>(
        &'a self,
        _: Option<&'a Call>,
    ) -> Fut<'a, Result<BTreeMap<String, Value>, String>> {
        Box::pin(async { Ok(BTreeMap::new()) })
    }

    fn has_clients(&self, _: NodeId) -> bool {
        true
    }

    fn connect(&self, nodes: &[Member], node: NodeId, process: Process) -> Box<dyn Client> {
        self.0.connect(nodes, node, process)
    }
}
