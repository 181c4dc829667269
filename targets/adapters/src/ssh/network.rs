//! [`HostNetwork`]: the real network between the hosts, with faults injected by the hosts' own
//! packet filters.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::os::fd::RawFd;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Instant;

use danso_sandbox::network::{
    Backend, Link, LinkStats, Network, NetworkError, Party, PartyRuntime, Policy, Spec,
};
use danso_sandbox::remote::Remote;
use danso_vocab::NodeId;
use tokio::runtime::Handle;

use super::machines::Machines;
use super::netem::Queues;
use super::rules::{self, HostContext, Policies};

/// A running network.
pub(super) struct HostNetwork {
    machines: Arc<Machines>,
    hosts: BTreeMap<NodeId, HostContext>,
    state: Mutex<State>,
    clients: PartyRuntime,
    control: PartyRuntime,
}

/// What is in force.
#[derive(Default)]
struct State {
    policies: Policies,
    /// The hosts with rules or queues, or that may have some.
    changed: BTreeMap<NodeId, Changed>,
}

/// The changes of one host.
struct Changed {
    queues: Queues,
    rules: String,
}

impl HostNetwork {
    /// Opens the network of these hosts, without any rules so far.
    pub(super) fn open(
        machines: Arc<Machines>,
        addresses: BTreeMap<NodeId, IpAddr>,
        spec: &Spec,
    ) -> Result<HostNetwork, NetworkError> {
        let mut hosts = BTreeMap::new();
        for node in addresses.keys() {
            let machine = machines.get(*node).map_err(NetworkError)?;
            let host = HostContext {
                node: *node,
                table: machine.mark.table(),
                interface: machine.mark.interface(),
                ssh: machine.session.port,
                ports: spec.ports.clone(),
                addresses: addresses.clone(),
            };
            hosts.insert(*node, host);
        }
        Ok(HostNetwork {
            machines,
            hosts,
            state: Mutex::default(),
            clients: PartyRuntime::start("danso-clients", 2, None)?,
            control: PartyRuntime::start("danso-control", 2, None)?,
        })
    }

    /// Fails if this policy is not possible for the link.
    fn check(&self, link: Link, policy: &Policy) -> Result<(), NetworkError> {
        let known = |party| match party {
            Party::Node(node) => self.hosts.contains_key(&node),
            Party::Clients => true,
            Party::Control => false,
        };
        let Link { from, to } = link;
        if from == to || !known(from) || !known(to) {
            return Err(NetworkError(format!("there is no link from {from} to {to}")));
        }
        if let Some(ability) = policy.needs().find(|a| !Backend::Hosts.can(*a)) {
            return Err(NetworkError(format!("the network `hosts` cannot do `{ability}`")));
        }
        if super::netem::has_other_bursts(policy) {
            let why = "the network `hosts` supports a correlation only for loss";
            return Err(NetworkError(why.to_owned()));
        }
        if policy.fix_checksum {
            let why = "the network `hosts` cannot fix packet checksums";
            return Err(NetworkError(why.to_owned()));
        }
        Ok(())
    }

    /// Makes the hosts apply the policies of `state`. Only those for which something changes are
    /// contacted.
    fn apply(&self, state: &mut State) -> Result<(), String> {
        let mut scripts = Vec::new();
        for (node, host) in &self.hosts {
            let concerned = state.policies.keys().any(|link| host.is_concerned(*link));
            if !concerned && !state.changed.contains_key(node) {
                continue;
            }
            let Changed { queues, rules } = state.changed.entry(*node).or_insert_with(|| {
                let queues = Queues::default();
                Changed { rules: host.rules(&Policies::new(), &queues), queues }
            });
            let wanted = host.queues(&state.policies);
            let commands = queues.update(&wanted, &host.others(), Instant::now());
            let now = host.rules(&state.policies, queues);
            if !commands.is_empty() || now != *rules {
                let first = if commands.is_empty() { commands } else { commands + " && " };
                scripts.push((*node, format!("{first}filter <<'END'\n{now}END")));
                *rules = now;
            }
        }
        self.machines.each(scripts)
    }
}

/// A poisoned lock protects plain data, which is still valid.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
}

impl Network for HostNetwork {
    fn backend(&self) -> Backend {
        Backend::Hosts
    }

    fn describe(&self) -> String {
        "the real network between hosts, whose kernels drop, reject (nft) and change (tc netem) \
         packets; which packets a fault affects is random and does not depend on the seed; \
         machines that are not hosts are clients; danso's own requests to nodes use the clients' \
         links"
            .to_owned()
    }

    fn listen(&self, node: NodeId, port: u16) -> SocketAddr {
        let address = self.hosts.get(&node).and_then(|host| host.addresses.get(&node));
        (address.copied().unwrap_or(IpAddr::from([0, 0, 0, 0])), port).into()
    }

    fn address(&self, _from: Party, to: NodeId, port: u16) -> SocketAddr {
        self.listen(to, port)
    }

    fn namespace(&self, _node: NodeId) -> Option<RawFd> {
        None
    }

    fn runtime(&self, party: Party) -> Handle {
        match party {
            Party::Clients => self.clients.handle().clone(),
            Party::Node(_) | Party::Control => self.control.handle().clone(),
        }
    }

    fn set(&self, changes: &[(Link, Policy)]) -> Result<(), NetworkError> {
        changes.iter().try_for_each(|(link, policy)| self.check(*link, policy))?;
        let mut state = lock(&self.state);
        let before = state.policies.clone();
        for (link, policy) in changes {
            match policy.is_clean() {
                true => drop(state.policies.remove(link)),
                false => drop(state.policies.insert(*link, *policy)),
            }
        }
        self.apply(&mut state).map_err(|why| {
            state.policies = before;
            // It is unknown how far each host has come.
            for changed in state.changed.values_mut() {
                changed.rules.clear();
                changed.queues.forget();
            }
            // Hosts with rules remove them; a host that does not respond has been cleaned up by its
            // own watchdog.
            if let Err(error) = self.apply(&mut state) {
                tracing::warn!(error, "hosts cannot be asked to revert it");
            }
            NetworkError(why)
        })
    }

    fn stats(&self, link: Link) -> LinkStats {
        self.total(&[link])
    }

    fn total(&self, links: &[Link]) -> LinkStats {
        let nodes = links.iter().flat_map(|link| [link.from, link.to]);
        let nodes = nodes.filter_map(|party| match party {
            Party::Node(node) => Some(node),
            _ => None,
        });
        let nodes: BTreeSet<_> = nodes.collect();
        // A host without rules has no counters.
        let state = lock(&self.state);
        let nodes = nodes.into_iter().filter(|node| state.changed.contains_key(node));
        let asked = nodes.map(|node| {
            let machine = self.machines.get(node);
            (node, machine.map(|machine| machine.session.begin("counters".to_owned())))
        });
        let asked: Vec<_> = asked.collect();
        drop(state);
        let mut sum = LinkStats::default();
        for (node, answer) in asked {
            match answer.and_then(|answer| answer.wait()) {
                Ok(text) => {
                    let counts = rules::counters(&text);
                    let seen = links.iter().map(|link| rules::seen(*link, &counts));
                    sum = seen.fold(sum, LinkStats::plus);
                }
                Err(error) => {
                    tracing::warn!(error, %node, "its packet filter's counters cannot be read");
                }
            }
        }
        sum
    }

    fn remote(&self) -> Option<Arc<dyn Remote>> {
        Some(self.machines.clone())
    }
}
