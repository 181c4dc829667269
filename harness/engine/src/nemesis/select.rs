//! Node selectors.
//!
//! | selector | nodes |
//! | --- | --- |
//! | `one`, `minority`, `majority`, `minority-third`, `all`, `random(k)` | drawn when the run is planned |
//! | `primaries`, `one-primary`, `follower`, `followers`, `last-leader`, `log-source` | resolved at injection |
//! | `n2`, `hotel`, `hotel:2`, or a list of these | a node, all nodes of a role, one of them |
//! | `hotel:one`, `db:primaries` … | one of the first two rows, among the nodes of a role |
//!
//! Spared nodes are never selected. A plan limits a selector that is resolved at injection to a
//! role by sparing all other nodes.

use danso_vocab::suggest::similar;
use danso_vocab::{NodeId, Nodes, Rng, Value};

use super::{Arg, ArgKind};
use crate::target::roles::Roles;

/// The argument of most faults.
pub(super) const NODES: Arg = Arg::new("nodes", ArgKind::Selector, "the nodes to affect")
    .default(r#""one""#)
    .example(r#""minority""#);

/// The argument `nodes` of a fault that affects the call at a point.
pub(super) const CALLERS: Arg =
    Arg { about: "the nodes of which the first to reach the point is affected", ..NODES }
        .computed("all")
        .example(r#""followers""#);

/// The argument with the nodes that a fault never selects.
pub(super) const SPARE: &str = "spare";
/// The argument with the number of the only primary to affect.
pub(super) const PRIMARY: &str = "primary";

/// The selector of one of several primaries.
pub(super) const ONE_PRIMARY: &str = "one-primary";
/// The selectors of a number of nodes, except `random(k)`.
const COUNTS: [&str; 5] = ["one", "minority", "majority", "minority-third", "all"];
/// The number of a primary is drawn up to this one: up to six primaries are then equally likely.
const PRIMARY_NUMBERS: u64 = 60;

/// The nodes that a fault selects from.
#[derive(Clone, Debug)]
pub(super) struct Pool<'a> {
    members: &'a [NodeId],
    roles: &'a Roles,
    /// In order.
    pub(super) spared: Vec<NodeId>,
    /// The value of [`PRIMARY`], if a selector has drawn it.
    pub(super) primary: Option<u64>,
}

impl<'a> Pool<'a> {
    pub(super) fn new(members: &'a [NodeId], roles: &'a Roles) -> Pool<'a> {
        Pool { members, roles, spared: Vec::new(), primary: None }
    }

    /// The members that are not spared.
    pub(super) fn nodes(&self) -> Vec<NodeId> {
        self.members.iter().copied().filter(|node| !self.spared.contains(node)).collect()
    }

    /// Spares these nodes too.
    ///
    /// # Errors
    /// If no node is left.
    pub(super) fn spare(&mut self, nodes: &[NodeId]) -> Result<(), String> {
        self.spared.extend(nodes);
        self.spared.sort();
        self.spared.dedup();
        match self.nodes().is_empty() {
            true => Err("all nodes are spared: leave at least one to affect".to_owned()),
            false => Ok(()),
        }
    }

    /// Spares all nodes but these.
    ///
    /// # Errors
    /// If no node is left.
    pub(super) fn keep_only(&mut self, nodes: &[NodeId]) -> Result<(), String> {
        let others = self.members.iter().copied().filter(|node| !nodes.contains(node));
        self.spare(&others.collect::<Vec<_>>())
    }

    /// Reads a selector and makes its random choices.
    ///
    /// # Errors
    /// If it is invalid, or selects no node.
    pub(super) fn select(
        &mut self,
        selector: Option<&Value>,
        default: &str,
        rng: &mut Rng,
    ) -> Result<Nodes, String> {
        let text = match selector {
            None | Some(Value::Nil) => default,
            Some(Value::Str(text)) => text,
            Some(list @ Value::List(_)) => {
                return self.unspared(self.named(list)?).map(Nodes::These);
            }
            Some(other) => return Err(format!("nodes = {other} is neither a word nor a list")),
        };
        let (mut nodes, word) = match text.rsplit_once(':') {
            _ if is_word(text) => (self.nodes(), text),
            Some((role, word)) if is_word(word) => (self.unspared(self.roles.nodes(role)?)?, word),
            _ if !text.contains([':', ',']) && self.name(text).is_err() && !is_node(text) => {
                return Err(self.not_a_selector(text));
            }
            _ => return self.unspared(self.named(&text.into())?).map(Nodes::These),
        };
        if word == ONE_PRIMARY {
            self.primary = Some(rng.between(1, PRIMARY_NUMBERS.max(nodes.len() as u64)));
        }
        if let Some(later) =
            Nodes::from_word(word).or((word == ONE_PRIMARY).then_some(Nodes::Primaries))
        {
            self.keep_only(&nodes)?;
            return Ok(later);
        }
        let all = nodes.len() as u64;
        let count = count(word, all)?;
        if count == 0 || count > all {
            return Err(format!("`{text}` of {all} nodes would be {count} nodes"));
        }
        rng.shuffle(&mut nodes);
        nodes.truncate(count as usize);
        nodes.sort();
        Ok(Nodes::These(nodes))
    }

    /// The nodes that a name stands for, or a list of names, or names separated by commas.
    ///
    /// # Errors
    /// If a name is unknown.
    pub(super) fn named(&self, names: &Value) -> Result<Vec<NodeId>, String> {
        let mut chosen = Vec::new();
        for value in names.list().unwrap_or(std::slice::from_ref(names)) {
            let text = value.str().ok_or_else(|| format!("{value} is not a node: write \"n1\""))?;
            for name in text.split(',') {
                let mut nodes = self.name(name.trim())?;
                nodes.retain(|node| !chosen.contains(node));
                chosen.extend(nodes);
            }
        }
        Ok(chosen)
    }

    /// The only node that a name stands for.
    ///
    /// # Errors
    /// If it is unknown, or stands for several.
    pub(super) fn single(&self, name: &Value) -> Result<NodeId, String> {
        match self.named(name)?.as_slice() {
            [node] => Ok(*node),
            _ => Err(format!("{name} is not a single node: write \"n1\" or \"ROLE:1\"")),
        }
    }

    /// The nodes of a selector that consists of names, among which is a role; otherwise `None`.
    pub(super) fn of_roles(&self, selector: Option<&Value>) -> Option<Vec<NodeId>> {
        let selector = selector.filter(|value| !value.str().is_some_and(is_word))?;
        let names = selector.list().unwrap_or(std::slice::from_ref(selector));
        let has_role = names.iter().filter_map(Value::str).any(|name| !is_node(name));
        self.named(selector).ok().filter(|_| has_role)
    }

    /// The nodes of `n2`, `hotel` or `hotel:2`.
    fn name(&self, name: &str) -> Result<Vec<NodeId>, String> {
        if is_node(name) || self.roles.names().is_empty() {
            return node(&name.into(), self.members).map(|node| vec![node]);
        }
        let Some((role, number)) = name.rsplit_once(':') else { return self.roles.nodes(name) };
        let nodes = self.roles.nodes(role)?;
        let Ok(number) = number.parse::<usize>() else {
            return Err(match is_word(number) {
                true => format!("`{name}` cannot be used here: write `{role}` or `{role}:1`"),
                false => format!("`{name}`: {}", self.not_a_selector(number)),
            });
        };
        let node = number.checked_sub(1).and_then(|index| nodes.get(index));
        let range = || format!("there is no `{name}`: expected a number from 1 to {}", nodes.len());
        node.map(|node| vec![*node]).ok_or_else(range)
    }

    /// Those of these nodes that are not spared, at least one.
    fn unspared(&self, mut nodes: Vec<NodeId>) -> Result<Vec<NodeId>, String> {
        let labels: Vec<_> = nodes.iter().map(|node| self.roles.label(*node)).collect();
        nodes.retain(|node| !self.spared.contains(node));
        match (nodes.is_empty(), labels.is_empty()) {
            (false, _) => Ok(nodes),
            (true, true) => Err("an empty list selects no node".to_owned()),
            (true, false) => Err(format!(
                "it selects only nodes that are spared ({}): select others, or change `spare` or \
                 `schedule.nodes`",
                labels.join(", ")
            )),
        }
    }

    fn not_a_selector(&self, word: &str) -> String {
        let words: Vec<_> =
            COUNTS.into_iter().chain(["random(k)", ONE_PRIMARY]).chain(Nodes::words()).collect();
        let roles = self.roles.names();
        let near = similar(word, &[&roles[..], &words[..]].concat());
        let near = near.map(|near| format!("; did you mean `{near}`?")).unwrap_or_default();
        let roles = match roles.as_slice() {
            [] => String::new(),
            roles => format!(", a role ({})", roles.join(", ")),
        };
        format!(
            "`{word}` is not a node selector: expected {}{roles} or a list such as [\"n1\", \"n3\"]{near}",
            words.join(", ")
        )
    }
}

/// Whether this is a selector that names neither nodes nor roles.
fn is_word(text: &str) -> bool {
    COUNTS.contains(&text)
        || text == ONE_PRIMARY
        || text.starts_with("random(") && text.ends_with(')')
        || Nodes::from_word(text).is_some()
}

fn is_node(text: &str) -> bool {
    text.parse::<NodeId>().is_ok()
}

/// How many of `all` nodes a word selects.
fn count(word: &str, all: u64) -> Result<u64, String> {
    let majority = all / 2 + 1;
    Ok(match word {
        "one" => 1,
        "minority" => all.saturating_sub(majority),
        "majority" => majority,
        "minority-third" => all.saturating_sub(1) / 3,
        "all" => all,
        _ => {
            let k = word.trim_start_matches("random(").trim_end_matches(')');
            k.parse().map_err(|_| format!("`{word}`: random(k) needs a number"))?
        }
    })
}

/// A member named by a value.
fn node(value: &Value, nodes: &[NodeId]) -> Result<NodeId, String> {
    let name = value.str().ok_or_else(|| format!("{value} is not a node: write \"n1\""))?;
    let node: NodeId = name.parse()?;
    if nodes.contains(&node) {
        Ok(node)
    } else {
        Err(format!("there is no {node} in a cluster of {}", nodes.len()))
    }
}

/// A list of nodes as an argument.
pub(super) fn list(nodes: &[NodeId]) -> Value {
    Value::List(nodes.iter().map(|node| node.to_string().into()).collect())
}

/// The nodes in an argument of a planned fault.
pub(super) fn stored(list: Option<&Value>) -> Vec<NodeId> {
    let list = list.and_then(Value::list).unwrap_or_default();
    list.iter().filter_map(|node| node.str()?.parse().ok()).collect()
}
