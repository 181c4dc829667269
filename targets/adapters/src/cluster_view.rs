//! [`ClusterView`]: the nodes that a client can reach, and their addresses.

use std::sync::Arc;

use danso_engine::target::Member;
use danso_sandbox::network::Party;
use danso_vocab::{NodeId, Process, Value};

use crate::names::{Names, of_running};

/// A client's view of the cluster.
#[derive(Clone)]
pub(crate) struct ClusterView {
    /// The nodes it may use, in order.
    pub(crate) hosts: Vec<Host>,
    /// The one it uses first, as an index into `hosts`.
    pub(crate) home: usize,
    /// The process of the client.
    pub(crate) process: Process,
}

impl ClusterView {
    /// The view of the same process with the nodes of a role. It keeps its own node if that has
    /// the role; otherwise processes are spread over these nodes.
    ///
    /// # Errors
    /// If there is no such role, or it has no nodes.
    pub(crate) fn for_role(&self, role: &str) -> Result<ClusterView, String> {
        let own = self.hosts.get(self.home).ok_or("the client has no node")?;
        let Location::Managed(member, names) = &own.location else {
            return Err(format!("there is no role `{role}`: the target has no roles"));
        };
        let nodes = names.roster.nodes_of(names.roster.for_clients(role)?);
        let home = nodes.iter().position(|node| *node == own.id);
        let home = home.unwrap_or(self.process.0 as usize % nodes.len());
        let host = |node: &NodeId| Host::managed(&names.member(*node, member), names);
        Ok(ClusterView { hosts: nodes.iter().map(host).collect(), home, process: self.process })
    }

    /// The roles of the cluster, each with its nodes.
    pub(crate) fn roles(&self) -> Vec<(String, Vec<NodeId>)> {
        let Some(Location::Managed(_, names)) = self.hosts.first().map(|host| &host.location)
        else {
            return Vec::new();
        };
        let roles = names.roster.roles.iter().enumerate();
        roles.map(|(at, (role, _))| (role.clone(), names.roster.nodes_of(at))).collect()
    }

    /// The addresses of all nodes of the cluster, also of those that it may not use. `port` applies
    /// to those that it may use; the others have their first port.
    pub(crate) fn addresses(&self, port: Option<u16>) -> Vec<(NodeId, String)> {
        let Some(Location::Managed(member, names)) = self.hosts.first().map(|host| &host.location)
        else {
            return self.hosts.iter().map(|host| (host.id, host.address(port))).collect();
        };
        let address = |id: NodeId| {
            let port = port.filter(|_| self.hosts.iter().any(|host| host.id == id));
            member.network.address(Party::Clients, id, port.unwrap_or(names.first_port(id)))
        };
        member.all.iter().map(|id| (*id, address(*id).to_string())).collect()
    }

    /// The value of a name such as `addr` or `hotel:1.addr` for its own node, as clients reach the
    /// nodes. A system that is already running has no `dir` here.
    ///
    /// # Errors
    /// If there is no such name.
    pub(crate) fn value(&self, name: &str) -> Result<Value, String> {
        let home = self.hosts.get(self.home).ok_or("the client has no node")?;
        if let Location::Managed(member, names) = &home.location {
            return names.value(name, member, Party::Clients);
        }
        let nodes = self.hosts.iter().filter_map(|host| match &host.location {
            Location::Managed(..) => None,
            Location::External(host, port) => Some((host.clone(), *port)),
        });
        let value = of_running(name, home.id, &nodes.collect::<Vec<_>>());
        value.ok_or_else(|| format!("there is no `{{{name}}}`"))
    }
}

/// A node as clients reach it.
#[derive(Clone)]
pub(crate) struct Host {
    /// The node.
    pub(crate) id: NodeId,
    location: Location,
}

#[derive(Clone)]
enum Location {
    /// A node danso starts, through danso's network.
    Managed(Member, Arc<Names>),
    /// A node that danso does not manage: host and port.
    External(String, u16),
}

impl Host {
    /// A node that danso starts.
    pub(crate) fn managed(member: &Member, names: &Arc<Names>) -> Host {
        Host { id: member.id, location: Location::Managed(member.clone(), names.clone()) }
    }

    /// A node that danso does not manage.
    pub(crate) fn external(id: NodeId, host: &str, port: u16) -> Host {
        Host { id, location: Location::External(host.to_owned(), port) }
    }

    /// Its address, `host:port`; with its first port if none is given.
    pub(crate) fn address(&self, port: Option<u16>) -> String {
        match &self.location {
            Location::Managed(member, names) => {
                let port = port.unwrap_or(names.first_port(self.id));
                member.reached_from(Party::Clients, port).to_string()
            }
            Location::External(host, usual) => format!("{host}:{}", port.unwrap_or(*usual)),
        }
    }
}
