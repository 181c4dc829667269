//! The `[client]` of a test file in place of the client of a bundled target.

use std::collections::BTreeMap;
use std::sync::Arc;

use danso_engine::target::parts::{Clients, TargetParts};
use danso_engine::target::{Client, Fut, Member};
use danso_sandbox::network::Party;
use danso_vocab::{Call, NodeId, Process, Value};

use crate::client::{self, ClientProtocol};
use crate::cluster_view::{ClusterView, Host};
use crate::{ConfigError, DeclaredTarget, Settings};

/// Removes `[client]` and the folder of its file from the options of a bundled target, and returns them.
pub fn take_client(options: &mut Settings) -> Option<Settings> {
    let mut settings = Settings::new();
    settings.extend([options.remove_entry("client")?]);
    settings.extend(options.remove_entry("dir"));
    Some(settings)
}

/// The target with the client of these settings.
///
/// # Errors
/// If they have a mistake.
pub fn with_client(
    target: &TargetParts,
    mut settings: Settings,
    nodes: u16,
) -> Result<DeclaredTarget, ConfigError> {
    let mistake = |why: &str| ConfigError::new(why).at("client");
    let port =
        *target.ports.first().ok_or_else(|| mistake("this target has no port: remove [client]"))?;
    // Its placeholders are those of a system that is already running, which has only addresses.
    settings.insert("addresses".to_owned(), vec![Value::Nil; nodes.into()].into());
    let (protocol, None) = client::build(&settings)? else {
        return Err(mistake("a bundled target chooses the nodes of its clients: remove role"));
    };
    let supported_ops = protocol.supported_ops();
    let clients = Arc::new(Replacement { protocol, port, original: target.clients.clone() });
    let target = target.wrap(&|parts| TargetParts { clients: clients.clone(), ..parts });
    Ok(DeclaredTarget { target, nodes, supported_ops })
}

struct Replacement {
    protocol: Arc<dyn ClientProtocol>,
    port: u16,
    original: Arc<dyn Clients>,
}

impl Clients for Replacement {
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
        self.original.has_clients(node)
    }

    fn connect(&self, nodes: &[Member], node: NodeId, process: Process) -> Box<dyn Client> {
        let host = |member: &Member| {
            let address = member.reached_from(Party::Clients, self.port);
            let host = if address.is_ipv6() {
                format!("[{}]", address.ip())
            } else {
                address.ip().to_string()
            };
            Host::external(member.id, &host, address.port())
        };
        self.protocol.client(ClusterView {
            hosts: nodes.iter().map(host).collect(),
            home: node.index(),
            process,
        })
    }
}
