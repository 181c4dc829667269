//! Policies of links as rules of the packet filter on one host. Text, no I/O.
//!
//! | policy | place |
//! | --- | --- |
//! | a link to a node: dropped, lost, over the rate limit | on that node's host, for incoming packets |
//! | a link from a node to the clients | on that node's host, for outgoing packets |
//! | a link between nodes that is rejected | on the sender's host, for outgoing packets |
//! | a link from a node: duplicated | on that node's host, for outgoing packets |
//! | delayed, reordered, corrupted, lost in bursts | see [`netem`](super::netem) |
//!
//! Every machine that is not one of the hosts and uses a port of the nodes counts as a client.
//! Packets of the host's own ssh server, or on its loopback interface, belong to no link.
//!
//! The probes `ready` and `primary` take the path of clients, and are blocked with them. Containers
//! on a host have their own network namespaces, which these rules do not affect.

use std::collections::BTreeMap;
use std::fmt::Write;
use std::net::IpAddr;

use danso_sandbox::network::{Block, Link, LinkStats, Party, Policy};
use danso_vocab::NodeId;

use super::netem::{self, Queue, Queues};

/// If a fault affects only some packets, netem does not report which: it has probably affected one
/// if this many are expected.
const MIN_EXPECTED_PACKETS: u64 = 5;

/// A host and the data it needs about the others.
#[derive(Clone, Debug)]
pub(super) struct HostContext {
    /// The node on this host.
    pub(super) node: NodeId,
    /// The name of danso's tables.
    pub(super) table: String,
    /// The name of the interface whose queues change the packets from clients.
    pub(super) interface: String,
    /// The port of the host's ssh server.
    pub(super) ssh: u16,
    /// The ports of nodes.
    pub(super) ports: Vec<u16>,
    /// The addresses of the nodes, all of one family.
    pub(super) addresses: BTreeMap<NodeId, IpAddr>,
}

/// Links with a policy other than the default.
pub(super) type Policies = BTreeMap<Link, Policy>;

impl HostContext {
    /// Whether this host has rules or queues for a link.
    pub(super) fn is_concerned(&self, link: Link) -> bool {
        [link.from, link.to].contains(&Party::Node(self.node))
    }

    /// The addresses of the other hosts.
    pub(super) fn others(&self) -> Vec<String> {
        let others = self.addresses.iter().filter(|(node, _)| **node != self.node);
        others.map(|(_, address)| address.to_string()).collect()
    }

    /// The queues that these policies need here.
    pub(super) fn queues<'a>(&self, policies: &'a Policies) -> BTreeMap<Queue, &'a Policy> {
        let queue = |(link, policy)| Some((self.queue(link, policy)?, policy));
        policies.iter().filter_map(queue).collect()
    }

    /// The queue through which the packets of a link pass here.
    fn queue(&self, link: &Link, policy: &Policy) -> Option<Queue> {
        let me = Party::Node(self.node);
        let inbound = *link == Link { from: Party::Clients, to: me };
        if link.from == me || inbound { Queue::new(inbound, policy) } else { None }
    }

    /// The commands that replace all rules here by those for these policies, atomically. Counters
    /// are preserved.
    pub(super) fn rules(&self, policies: &Policies, queues: &Queues) -> String {
        let table = &self.table;
        let mut text = format!("add table inet {table}\n");
        for (chain, ours) in [("input", "tcp dport"), ("output", "tcp sport")] {
            let device = if chain == "input" { "iif" } else { "oif" };
            // Writing to a String cannot fail, here and below.
            let _ = write!(
                text,
                "add chain inet {table} {chain} {{ type filter hook {chain} priority -150 ; policy accept ; }}\n\
                 flush chain inet {table} {chain}\n\
                 add rule inet {table} {chain} {device} lo accept\n\
                 add rule inet {table} {chain} {ours} {} accept\n",
                self.ssh
            );
        }
        let family = self.family();
        // Only tables of one address family can duplicate packets.
        let _ = write!(
            text,
            "add table {family} {table}\n\
             add chain {family} {table} output {{ type filter hook output priority -150 ; policy accept ; }}\n\
             flush chain {family} {table} output\n\
             add rule {family} {table} output oif lo accept\n\
             add rule {family} {table} output tcp sport {} accept\n",
            self.ssh
        );
        if queues.inbound() {
            let _ = write!(
                text,
                "flush chain netdev {table} inbound\n\
                 add rule netdev {table} inbound tcp dport {} accept\n",
                self.ssh
            );
        }
        for (link, policy) in policies {
            let name = name(*link);
            if let Some(packets) = self.packets(*link, policy.block) {
                for what in ["stopped", "passed"] {
                    let _ = writeln!(text, "add counter inet {table} {name}_{what}");
                }
                for end in packets.ends(policy, &name) {
                    let _ = writeln!(text, "add rule inet {table} {} {end}", packets.chain);
                }
            }
            if link.from == Party::Node(self.node)
                && netem::is_independent(policy.duplicate)
                && let Some(packets) = self.changed(*link)
            {
                let share = policy.duplicate.share.min(1.0);
                let drawn = netem::hundredths(share);
                // The copies pass the rule, too, and are counted if they are drawn.
                let counter = format!("{name}_touched_{}", netem::hundredths(1.0 / (1.0 + share)));
                let _ = write!(
                    text,
                    "add counter {family} {table} {counter}\n\
                     add rule {family} {table} output {} numgen random mod 10000 < {drawn} counter name {counter} dup to {family} daddr\n",
                    packets.all()
                );
            }
            if let Some(queue) = self.queue(link, policy)
                && let Some(class) = queues.class(&queue)
                && let Some(packets) = self.changed(*link)
            {
                let (family, chain) =
                    if queue.inbound { ("netdev", "inbound") } else { ("inet", "output") };
                let end = if queue.inbound {
                    format!(" fwd to {}", self.interface)
                } else {
                    String::new()
                };
                let counter = format!("{name}_touched_{}", netem::rarest(queue.inbound, policy));
                let _ = write!(
                    text,
                    "add counter {family} {table} {counter}\n\
                     add rule {family} {table} {chain} {} counter name {counter} meta priority set {class}{end}\n",
                    packets.all()
                );
            }
        }
        text
    }

    /// The packets of a link, if this host can filter them.
    fn packets(&self, link: Link, block: Block) -> Option<Packets> {
        let me = Party::Node(self.node);
        let rejected = block == Block::Reject;
        match (link.from, link.to) {
            (Party::Node(from), to) if to == me && !rejected => self.between("input", from),
            (from, Party::Node(to)) if from == me && rejected => self.between("output", to),
            (Party::Clients, to) if to == me => Some(self.with_clients("input")),
            (from, Party::Clients) if from == me => Some(self.with_clients("output")),
            _ => None,
        }
    }

    /// The packets of a link whose queue is on this host.
    fn changed(&self, link: Link) -> Option<Packets> {
        match link.to {
            Party::Node(to) if to != self.node => self.between("output", to),
            Party::Node(_) => Some(self.with_clients("input")),
            _ => Some(self.with_clients("output")),
        }
    }

    fn family(&self) -> &'static str {
        if self.addresses.values().all(IpAddr::is_ipv4) { "ip" } else { "ip6" }
    }

    /// The packets that pass this chain, from or to another node.
    fn between(&self, chain: &'static str, peer: NodeId) -> Option<Packets> {
        let end = if chain == "input" { "saddr" } else { "daddr" };
        let who = format!("{} {end} {}", self.family(), self.addresses.get(&peer)?);
        Some(Packets { chain, who, ports: None })
    }

    /// The packets that pass this chain, from or to clients.
    fn with_clients(&self, chain: &'static str) -> Packets {
        let (end, port) = if chain == "input" { ("saddr", "dport") } else { ("daddr", "sport") };
        let nodes: Vec<_> = self.addresses.values().map(IpAddr::to_string).collect();
        let ports: Vec<_> = self.ports.iter().map(u16::to_string).collect();
        let who = format!("{} {end} != {{ {} }}", self.family(), nodes.join(", "));
        Packets { chain, who, ports: Some(format!("{port} {{ {} }}", ports.join(", "))) }
    }
}

/// Packets of a link on one host.
struct Packets {
    /// The chain that they pass.
    chain: &'static str,
    /// Their source and destination.
    who: String,
    /// Only those from or to these ports.
    ports: Option<String>,
}

impl Packets {
    fn all(&self) -> String {
        match &self.ports {
            Some(ports) => format!("{} meta l4proto {{ tcp, udp }} th {ports}", self.who),
            None => self.who.clone(),
        }
    }

    fn tcp(&self) -> String {
        match &self.ports {
            Some(ports) => format!("{} tcp {ports}", self.who),
            None => format!("{} meta l4proto tcp", self.who),
        }
    }

    fn not_tcp(&self) -> String {
        match &self.ports {
            Some(ports) => format!("{} udp {ports}", self.who),
            None => format!("{} meta l4proto != tcp", self.who),
        }
    }

    /// The rules that implement a policy for them.
    fn ends(&self, policy: &Policy, name: &str) -> Vec<String> {
        let stopped = format!("counter name {name}_stopped");
        let mut ends = Vec::new();
        match policy.block {
            Block::Drop => ends.push(format!("{} {stopped} drop", self.all())),
            Block::Reject => {
                // The reset that reports the rejection to the other side must be delivered.
                let flags = if self.chain == "output" { " tcp flags & rst == 0" } else { "" };
                let tcp = self.tcp();
                ends.push(format!("{tcp}{flags} {stopped} reject with tcp reset"));
                ends.push(format!("{} {stopped} reject", self.not_tcp()));
            }
            Block::Open | Block::Hold => {}
        }
        let all = self.all();
        if policy.loss.share > 0.0 && netem::is_independent(policy.loss) {
            let share = (policy.loss.share.min(1.0) * 10_000.0).round() as u32;
            ends.push(format!("{all} numgen random mod 10000 < {share} {stopped} drop"));
        }
        if let Some(bits) = policy.bandwidth {
            let bytes = (bits / 8).max(1);
            // A tenth of a second, but at least a few packets.
            let burst = (bytes / 10).max(15_000);
            ends.push(format!(
                "{all} limit rate over {bytes} bytes/second burst {burst} bytes {stopped} drop"
            ));
        }
        ends.push(format!("{all} counter name {name}_passed"));
        ends
    }
}

fn name(link: Link) -> String {
    format!("{}_{}", link.from, link.to)
}

/// The counters of a host's packet filter by name, from the output of `nft list counters`.
pub(super) fn counters(text: &str) -> BTreeMap<String, u64> {
    let mut counts = BTreeMap::new();
    let mut words = text.split_whitespace();
    let mut name = None;
    while let Some(word) = words.next() {
        match word {
            "counter" => name = words.next(),
            "packets" => {
                let count = words.next().and_then(|count| count.parse::<u64>().ok());
                if let (Some(name), Some(count)) = (name.take(), count) {
                    *counts.entry(name.to_owned()).or_default() += count;
                }
            }
            _ => {}
        }
    }
    counts
}

/// The statistics of a link, from the counters of one host.
pub(super) fn seen(link: Link, counts: &BTreeMap<String, u64>) -> LinkStats {
    let name = name(link);
    let count = |what: &str| counts.get(&format!("{name}_{what}")).copied().unwrap_or(0);
    let prefix = format!("{name}_touched_");
    let shares = counts.range(prefix.clone()..).take_while(|(name, _)| name.starts_with(&prefix));
    let touched = shares.map(|(name, packets)| {
        let share = name[prefix.len()..].parse().unwrap_or(0);
        match packets * share / 10_000 {
            expected if share == 10_000 || expected >= MIN_EXPECTED_PACKETS => expected,
            _ => 0,
        }
    });
    LinkStats { passed: count("passed"), stopped: count("stopped"), touched: touched.sum() }
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, Instant};

    use danso_sandbox::network::{Chance, Delay};

    use super::*;

    fn host(node: u16) -> HostContext {
        let address = |n: u16| (NodeId(n), IpAddr::from([10, 0, 0, n as u8]));
        HostContext {
            node: NodeId(node),
            table: "danso_x".into(),
            interface: "danso-x".into(),
            ssh: 22,
            ports: vec![7000, 7001],
            addresses: (1..=3).map(address).collect(),
        }
    }

    fn rules(node: u16, from: Party, to: Party, policy: Policy) -> Vec<String> {
        let (host, policies) = (host(node), Policies::from_iter([(Link { from, to }, policy)]));
        let mut queues = Queues::default();
        let _ = queues.update(&host.queues(&policies), &[], Instant::now());
        let text = host.rules(&policies, &queues);
        let families = ["inet", "netdev", "ip"].map(|family| format!("add rule {family} danso_x "));
        let rules = text.lines().filter_map(|line| {
            let rule = families.iter().find_map(|family| line.strip_prefix(&**family));
            rule.map(str::to_owned)
        });
        rules.filter(|rule| !rule.ends_with(" accept")).collect()
    }

    #[test]
    fn a_cut_is_met_by_who_would_hear() {
        let [one, two] = [1, 2].map(|n| Party::Node(NodeId(n)));
        assert_eq!(
            rules(2, one, two, Policy::CUT),
            [
                "input ip saddr 10.0.0.1 counter name n1_n2_stopped drop",
                "input ip saddr 10.0.0.1 counter name n1_n2_passed"
            ]
        );
        assert!(rules(1, one, two, Policy::CUT).is_empty(), "the other direction goes on");
        assert!(rules(3, one, two, Policy::CUT).is_empty());
        let reject = Policy::blocked(Block::Reject);
        assert!(rules(2, one, two, reject).is_empty(), "who sends is told at once");
        assert!(rules(1, one, two, reject)[0].starts_with("output ip daddr 10.0.0.2 "));
        let reported = rules(1, one, Party::Clients, reject);
        assert!(reported[0].contains(" tcp sport { 7000, 7001 } tcp flags & rst == 0 counter"));
        assert!(reported[1].contains(" udp sport { 7000, 7001 } counter"), "{reported:?}");
    }

    #[test]
    fn clients_are_those_on_no_host() {
        let (one, clients) = (Party::Node(NodeId(1)), Party::Clients);
        let others = "!= { 10.0.0.1, 10.0.0.2, 10.0.0.3 } meta l4proto { tcp, udp } th";
        let received = &rules(1, clients, one, Policy::CUT)[0];
        let ports = "{ 7000, 7001 } counter name";
        assert_eq!(
            *received,
            format!("input ip saddr {others} dport {ports} clients_n1_stopped drop")
        );
        let output = &rules(1, one, clients, Policy::CUT)[0];
        assert_eq!(
            *output,
            format!("output ip daddr {others} sport {ports} n1_clients_stopped drop")
        );
    }

    #[test]
    fn ssh_and_loopback_come_first() {
        let text = host(1).rules(&Policies::new(), &Queues::default());
        assert!(text.contains("input iif lo accept") && text.contains("tcp dport 22 accept"));
        assert!(text.contains("output oif lo accept") && text.contains("tcp sport 22 accept"));
        assert_eq!(text.matches("flush chain").count(), 3);
    }

    #[test]
    fn losses_are_shares_and_bandwidths_bytes() {
        let [one, two] = [1, 2].map(|n| Party::Node(NodeId(n)));
        let policy =
            Policy { loss: Chance::new(0.25), bandwidth: Some(8_000_000), ..Policy::default() };
        let rules = rules(2, one, two, policy);
        assert!(rules[0].contains("numgen random mod 10000 < 2500 counter"), "{rules:?}");
        assert!(rules[1].contains("over 1000000 bytes/second burst 100000 bytes"), "{rules:?}");
    }

    #[test]
    fn packets_are_changed_where_they_are_sent() {
        let [one, two] = [1, 2].map(|n| Party::Node(NodeId(n)));
        let delay = Delay { mean: Duration::from_millis(9), ..Delay::default() };
        let slow = Policy { delay, ..Policy::default() };
        let sent = rules(1, one, two, slow);
        let rule =
            "output ip daddr 10.0.0.2 counter name n1_n2_touched_10000 meta priority set da50:1";
        assert_eq!(sent, [rule]);
        let received = rules(2, one, two, slow);
        assert_eq!(received, ["input ip saddr 10.0.0.1 counter name n1_n2_passed"]);
        let answers = &rules(1, one, Party::Clients, slow)[1];
        assert!(answers.starts_with("output ip daddr != {") && answers.ends_with("set da50:1"));
        let twice = Policy { duplicate: Chance::new(0.25), ..Policy::default() };
        let requests = &rules(1, Party::Clients, one, twice)[1];
        assert!(requests.starts_with("inbound ip saddr != { 10.0.0.1, "), "{requests}");
        let end = "th dport { 7000, 7001 } counter name clients_n1_touched_2500 meta priority set da50:1 fwd to danso-x";
        assert!(requests.ends_with(end), "{requests}");
        assert!(rules(2, Party::Clients, one, twice).is_empty());
        let copies = "output ip daddr 10.0.0.2 numgen random mod 10000 < 2500 counter name n1_n2_touched_8000 dup to ip daddr";
        assert_eq!(rules(1, one, two, twice), [copies]);
        let bursts = Policy { loss: Chance { share: 0.5, correlation: 0.5 }, ..Policy::default() };
        assert!(rules(2, one, two, bursts).iter().all(|rule| !rule.contains("numgen")));
        assert!(rules(1, one, two, bursts)[0].contains("_touched_5000 "));
    }

    #[test]
    fn a_few_packets_are_no_evidence_of_a_rare_fault() {
        let touched = |share: &str, packets| {
            let counts = BTreeMap::from([
                (format!("n1_n2_touched_{share}"), packets),
                ("n1_n20_touched_10000".to_owned(), 99),
            ]);
            seen(Link::nodes(NodeId(1), NodeId(2)), &counts).touched
        };
        assert_eq!(touched("10000", 1), 1);
        assert_eq!(touched("2500", 19), 0);
        assert_eq!(touched("2500", 40), 10);
    }

    #[test]
    fn counters_are_read_back() {
        let text = "table inet t {\n\tcounter n1_n2_stopped {\n\t\tpackets 7 bytes 420\n\t}\n\n\
                    \tcounter n1_n2_passed {\n\t\tpackets 2 bytes 9\n\t}\n}\n";
        let seen = seen(Link::nodes(NodeId(1), NodeId(2)), &counters(text));
        assert_eq!(seen, LinkStats { passed: 2, stopped: 7, touched: 0 });
    }
}
