//! Names of nodes' addresses and folders for templates of a described target.
//!
//! | name | value |
//! | --- | --- |
//! | `{id}` `{name}` | the node's number, from 1, and its name, `n1` |
//! | `{role}` `{index}` | its role, and its number in it, from 1 |
//! | `{ip}` `{port}` `{addr}` | where it listens: `addr` is `ip:port`; `{port:2380}` and `{addr:2380}` for another port than the first |
//! | `{node:2.ip}` `{node:2.addr}` … | the same of node 2, as this node reaches it; `{redis:1.addr}` is the first node of the role `redis` |
//! | `{peers}` `{all}` | `addr` of all other nodes, of all nodes, separated by commas |
//! | `{data}` `{conf}` | its data directory, and the folder of its `files` |
//! | `{exec}` `{node:2.exec}` | the beginning of a shell command whose rest runs inside the node, if it has an image |
//! | `{dir}` | the folder of the test file |
//! | `{nodes}` `{seed}` | the number of nodes; a number specific to the node, from the seed |
//!
//! `[target.lists]` defines more: `cluster = { each = "{name}=http://{addr:2380}", join = "," }`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use danso_engine::target::Member;
use danso_engine::target::names::{self, other_node};
use danso_engine::target::script::quote;
use danso_sandbox::container::EXEC_LINK;
use danso_sandbox::network::Party;
use danso_vocab::{NodeId, Value};

use crate::Settings;
use crate::config::{no_such, similar};
use crate::template::Template;

/// Names of a node itself.
pub(crate) const NODE_NAMES: &[&str] = &[
    "id", "name", "role", "index", "ip", "port", "addr", "peers", "all", "data", "conf", "dir",
    "nodes", "seed", "exec",
];
/// The available values of another node.
const PEER_NAMES: &[&str] = &["id", "name", "ip", "port", "addr", "exec"];

/// The nodes of a described target, by role.
#[derive(Clone, Debug, Default)]
pub(crate) struct Roles {
    /// Roles in order, each with how many nodes it has.
    pub(crate) roles: Vec<(String, u16)>,
}

impl Roles {
    /// The roles in the settings of a target whose nodes danso starts. Invalid ones are left out.
    pub(crate) fn from_settings(settings: &Settings) -> Roles {
        let count = |nodes: Option<&Value>| u16::try_from(nodes?.int()?).ok();
        let role =
            |role: &Value| Some((role.get("name")?.str()?.to_owned(), count(role.get("nodes"))?));
        let roles = match settings.get("role").and_then(Value::list) {
            Some(roles @ [_, ..]) => roles.iter().filter_map(role).collect(),
            _ => vec![("node".to_owned(), count(settings.get("nodes")).unwrap_or(1))],
        };
        Roles { roles }
    }

    /// The position of a role that clients can send requests to.
    ///
    /// # Errors
    /// If there is no such role, or it has no nodes.
    pub(crate) fn for_clients(&self, name: &str) -> Result<usize, String> {
        match self.roles.iter().position(|(role, _)| role == name) {
            Some(at) if self.roles[at].1 > 0 => Ok(at),
            Some(_) => Err(format!("the role `{name}` has no nodes, so clients cannot use it")),
            None => {
                let known: Vec<_> = self.roles.iter().map(|(role, _)| role.as_str()).collect();
                Err(no_such("role", name, &known))
            }
        }
    }

    /// All nodes together.
    pub(crate) fn count(&self) -> u16 {
        self.roles.iter().map(|(_, count)| count).sum()
    }

    /// The role of a node, as a position, and its number in it, from 1.
    pub(crate) fn role(&self, node: NodeId) -> (usize, u16) {
        let mut number = node.0;
        for (at, (_, count)) in self.roles.iter().enumerate() {
            if number <= *count {
                return (at, number);
            }
            number -= count;
        }
        (0, node.0)
    }

    /// The nodes of a role.
    pub(crate) fn nodes_of(&self, role: usize) -> Vec<NodeId> {
        let before: u16 = self.roles[..role].iter().map(|(_, count)| count).sum();
        (1..=self.roles[role].1).map(|i| NodeId(before + i)).collect()
    }

    /// Checks that this is a name of the node itself, or of another node that exists.
    ///
    /// # Errors
    /// If not: the known names.
    pub(crate) fn knows(&self, name: &str, lists: &[String]) -> Result<(), String> {
        let (word, _) = name.split_once(':').unwrap_or((name, ""));
        let own = NODE_NAMES.contains(&name) || lists.iter().any(|l| l == name);
        let port = matches!(word, "port" | "addr") && number(name, ':').is_some();
        if own || port {
            return Ok(());
        }
        if let Some((_, of)) = self.other(name) {
            let (of, port) = of.split_once(':').unwrap_or((of, "1"));
            if PEER_NAMES.contains(&of) && port.parse::<u16>().is_ok() {
                return Ok(());
            }
        }
        let known: Vec<&str> =
            NODE_NAMES.iter().copied().chain(lists.iter().map(String::as_str)).collect();
        let hint = match similar(name, &known) {
            Some(near) => format!("did you mean `{{{near}}}`? There"),
            None => "there".to_owned(),
        };
        Err(format!(
            "there is no `{{{name}}}`; {hint} are: {}, port:N, addr:N, node:N.ip, node:N.addr …",
            known.join(", ")
        ))
    }

    /// The node that `node:2.ip` or `redis:1.ip` refers to, and the requested value.
    fn other<'a>(&self, name: &'a str) -> Option<(NodeId, &'a str)> {
        let (whose, of) = name.split_once('.')?;
        let (word, number) = whose.split_once(':')?;
        let number: u16 = number.parse().ok()?;
        let node = if word == "node" {
            NodeId(number)
        } else {
            let role = self.roles.iter().position(|(name, _)| name == word)?;
            *self.nodes_of(role).get(usize::from(number).checked_sub(1)?)?
        };
        (1..=self.count()).contains(&node.0).then_some((node, of))
    }
}

/// An entry of `[target.lists]`.
#[derive(Debug)]
pub(crate) struct List {
    pub(crate) each: Template,
    /// Whether the node that receives the list is left out.
    pub(crate) others: bool,
    pub(crate) join: String,
    /// The role of its nodes, as a position, if it has only one.
    pub(crate) role: Option<usize>,
}

/// The values of the names of a target whose nodes danso starts.
#[derive(Debug)]
pub(crate) struct Names {
    /// The folder of the test file.
    pub(crate) dir: PathBuf,
    pub(crate) roster: Roles,
    /// The first port of each role.
    pub(crate) first_ports: Vec<u16>,
    /// The seed of each node, if the target is built for a run.
    pub(crate) seeds: Vec<u64>,
    pub(crate) lists: BTreeMap<String, List>,
}

impl Names {
    /// The port that the address of `node` has unless another one is named.
    pub(crate) fn first_port(&self, node: NodeId) -> u16 {
        self.first_ports[self.roster.role(node).0]
    }

    /// The value of a name for `me`, as `party` sees the nodes: the node itself for its own
    /// arguments, the controller for requests to it.
    ///
    /// # Errors
    /// If there is no such name.
    pub(crate) fn value(&self, name: &str, me: &Member, party: Party) -> Result<Value, String> {
        let Some(list) = self.lists.get(name).filter(|_| name != "dir") else {
            return self.single(name, me, party);
        };
        let nodes = me.all.iter().filter(|id| {
            !(list.others && **id == me.id)
                && list.role.is_none_or(|role| self.roster.role(**id).0 == role)
        });
        let entries = nodes.map(|id| {
            let member = self.member(*id, me);
            list.each.fill(None, &|name| self.single(name, &member, party))
        });
        Ok(Value::Str(entries.collect::<Result<Vec<_>, _>>()?.join(&list.join)))
    }

    /// The value of a name other than that of a list.
    fn single(&self, name: &str, me: &Member, party: Party) -> Result<Value, String> {
        let (role, index) = self.roster.role(me.id);
        let common = |name: &str| names::value(name, me, party, &|node| self.first_port(node));
        let value = match (name, self.roster.other(name)) {
            ("dir", _) => Some(Value::Str(self.dir.to_string_lossy().into_owned())),
            ("role", _) => Some(Value::Str(self.roster.roles[role].0.clone())),
            ("index", _) => Some(Value::Int(index.into())),
            ("exec", _) => Some(Value::Str(exec(me))),
            (_, Some((node, "exec"))) => Some(Value::Str(exec(&self.member(node, me)))),
            (_, Some((node, of))) => common(&format!("node:{}.{of}", node.0)),
            (_, None) => common(name),
        };
        value.ok_or_else(|| format!("there is no `{{{name}}}`"))
    }

    /// The member `id` of the cluster that `me` belongs to.
    pub(crate) fn member(&self, id: NodeId, me: &Member) -> Member {
        let folder = match me.network.remote() {
            Some(remote) => remote.folder(id),
            None => me.data.parent().unwrap_or(Path::new("")).with_file_name(id.to_string()),
        };
        let seed = self.seeds.get(id.index()).copied().unwrap_or(me.seed);
        Member { id, data: folder.join("data"), conf: folder.join("conf"), seed, ..me.clone() }
    }
}

/// The value of `{exec}`.
pub(crate) fn exec(node: &Member) -> String {
    let link = node.data.with_file_name(EXEC_LINK);
    let [exe, link] = [&node.exe, &link].map(|path| quote(&path.to_string_lossy()));
    format!("{exe} {} exec {link}", danso_sandbox::internal::WORD)
}

/// The value of a name for the node `me` of a system that is already running, whose nodes have
/// these hosts and ports.
pub(crate) fn of_running(name: &str, me: NodeId, nodes: &[(String, u16)]) -> Option<Value> {
    let address = |(host, port): &(String, u16)| format!("{host}:{port}");
    if matches!(name, "peers" | "all") {
        let nodes = nodes.iter().zip(1..).filter(|(_, id)| name == "all" || *id != me.0);
        return Some(Value::Str(
            nodes.map(|(node, _)| address(node)).collect::<Vec<_>>().join(","),
        ));
    }
    if name == "nodes" {
        return Some(Value::Int(nodes.len() as i64));
    }
    let (id, name) = other_node(name).unwrap_or((me, name));
    let node = nodes.get(usize::from(id.0).checked_sub(1)?)?;
    Some(match name {
        "id" => Value::Int(id.0.into()),
        "name" => Value::Str(id.to_string()),
        "ip" => Value::Str(node.0.clone()),
        "port" => Value::Int(node.1.into()),
        "addr" => Value::Str(address(node)),
        _ => return None,
    })
}

/// Checks that a system of `nodes` nodes that is already running has this name, or that it is one
/// of `more`.
///
/// # Errors
/// If not: the known names.
pub(crate) fn known_to_running(name: &str, nodes: usize, more: &[&str]) -> Result<(), String> {
    let nodes = vec![(String::new(), 0); nodes];
    if more.contains(&name) || of_running(name, NodeId(1), &nodes).is_some() {
        return Ok(());
    }
    Err(format!(
        "there is no `{{{name}}}`; there are: id, name, ip, port, addr, peers, all, nodes, {}, \
         node:N.ip, node:N.addr …",
        more.join(", ")
    ))
}

/// Checks that the settings of a client program can have this name: `dir`, or one that
/// [`ClusterView::value`](crate::cluster_view::Place::value) has.
///
/// # Errors
/// If not: the known names.
pub(crate) fn known_to_client(settings: &Settings, name: &str) -> Result<(), String> {
    if let Some(addresses) = settings.get("addresses").and_then(Value::list) {
        return known_to_running(name, addresses.len(), &["dir"]);
    }
    let lists = settings.get("lists").and_then(Value::map).into_iter().flat_map(BTreeMap::keys);
    Roles::from_settings(settings).knows(name, &lists.cloned().collect::<Vec<_>>())
}

/// Whether this is a name of a node itself, whose value can differ from that of other nodes.
pub(crate) fn differs_between_nodes(name: &str) -> bool {
    let word = name.split_once(':').map_or(name, |(word, _)| word);
    !name.contains('.') && NODE_NAMES.contains(&word) && !matches!(word, "all" | "dir" | "nodes")
}

/// What `{text}` stands for, if `text` is a name that is `known`, with or without filters.
pub(crate) fn placeholder(
    text: &str,
    known: &dyn Fn(&str) -> Result<(), String>,
    value: &dyn Fn(&str) -> Result<Value, String>,
) -> Option<String> {
    let template = Template::new(&format!("{{{text}}}"), known).ok()?;
    template.names().next()?;
    template.fill(None, value).ok()
}

/// The number after a separator.
fn number(text: &str, by: char) -> Option<u16> {
    text.split_once(by)?.1.parse().ok()
}
