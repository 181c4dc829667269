//! The parts in which a target of kind `maelstrom` differs from one of kind `process`.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use danso_engine::target::parts::{Program, ReadyProbe, ReadyTimeouts, TargetParts};
use danso_engine::target::{Fut, Member, NodeCommand};
use danso_sandbox::container::Container;
use danso_sandbox::network::{Backend, Party};
use danso_vocab::NodeId;

use super::format::MessageFormat;
use super::image::MountedBinary;
use super::naming::Naming;
use super::services::{self, Services};
use super::topology::Topology;
use super::{KIND, MIN_READY_TIMEOUT, client};

/// Runs the programs of `inner` as children of stand-ins.
pub(super) fn wrap(
    inner: &TargetParts,
    format: MessageFormat,
    naming: Naming,
    topology: Topology,
) -> Arc<TargetParts> {
    let stand_ins = Arc::new(StandIns {
        port: inner.ports.first().copied().unwrap_or_default(),
        format,
        naming,
        topology,
        services: Arc::default(),
        served: Mutex::default(),
        binary: OnceLock::new(),
    });
    inner.wrap(&|mut parts| {
        parts.program = Arc::new(StandIn { child: parts.program, shared: stand_ins.clone() });
        parts.ready_probes.insert(0, stand_ins.clone());
        parts.timeouts = Arc::new(InitTimeouts(parts.timeouts));
        // All messages pass through the stand-ins, so a network without traffic proves that there
        // are none.
        parts.expects_peer_traffic = false;
        parts
    })
}

/// What all nodes and versions share. The data of the services survives an upgrade.
struct StandIns {
    port: u16,
    format: MessageFormat,
    naming: Naming,
    topology: Topology,
    services: Arc<Mutex<Services>>,
    /// The nodes that are connected to the services.
    served: Mutex<BTreeSet<NodeId>>,
    binary: OnceLock<Result<MountedBinary, String>>,
}

impl StandIns {
    fn binary(&self, node: &Member) -> Result<&MountedBinary, String> {
        self.binary.get_or_init(|| MountedBinary::new(&node.exe)).as_ref().map_err(String::clone)
    }

    /// The stand-in's own arguments.
    fn flags(&self, node: &Member) -> Vec<String> {
        let port = self.port;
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

impl ReadyProbe for StandIns {
    fn ready<'a>(&'a self, node: &'a Member) -> Fut<'a, Result<(), String>> {
        let at = node.reached_from(Party::Control, self.port);
        // A node may use services before it serves, so they are available from the first readiness
        // check on; they run on the runtime of the controller's own network, and end with it.
        let first = self.served.lock().unwrap_or_else(PoisonError::into_inner).insert(node.id);
        if first {
            services::serve(self.services.clone(), at, node.seed);
        }
        Box::pin(client::ready(at))
    }
}

/// The stand-in for one version of the user's program.
struct StandIn {
    child: Arc<dyn Program>,
    shared: Arc<StandIns>,
}

impl Program for StandIn {
    fn command(&self, node: &Member) -> Result<Option<NodeCommand>, String> {
        let Some(theirs) = self.child.command(node)? else { return Ok(None) };
        let (program, mut args) = match self.child.container(node)? {
            Some(_) => self.shared.binary(node)?.command(),
            None => (node.exe.clone(), Vec::new()),
        };
        args.extend(["node".to_owned(), KIND.name.to_owned()]);
        args.extend(self.shared.flags(node));
        args.push("--".to_owned());
        args.push(theirs.program.to_string_lossy().into_owned());
        args.extend(theirs.args);
        Ok(Some(NodeCommand { program, args, ..theirs }))
    }

    fn container(&self, node: &Member) -> Result<Option<Container>, String> {
        let Some(mut container) = self.child.container(node)? else { return Ok(None) };
        container.read_only.extend_from_slice(&self.shared.binary(node)?.files);
        Ok(Some(container))
    }
}

/// Timeouts that leave a program the time that Maelstrom allows for its initialization.
struct InitTimeouts(Arc<dyn ReadyTimeouts>);

impl ReadyTimeouts for InitTimeouts {
    fn ready_timeout(&self) -> Duration {
        self.0.ready_timeout().max(MIN_READY_TIMEOUT)
    }

    fn node_ready_timeout(&self, node: NodeId) -> Duration {
        self.0.node_ready_timeout(node).max(MIN_READY_TIMEOUT)
    }
}
