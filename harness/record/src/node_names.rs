//! [`NodeNames`]: nodes as users know them, `hotel/n3`.

use std::collections::{BTreeMap, BTreeSet};

use danso_vocab::{Fault, NodeId, Nodes, Plan, Value};

use crate::inert;
use crate::trigger::relative_nodes;

/// The most characters of a role's name that are shown.
const MAX_ROLE_CHARS: usize = 40;
/// The most nodes of a target with roles.
const MAX_NODES: usize = 100;

/// The role of each node, in order; empty if the target has no roles.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeNames(Vec<String>);

impl NodeNames {
    /// The names in a run with this plan.
    pub fn new(plan: Option<&Plan>) -> NodeNames {
        let roles = plan.and_then(|plan| plan.target.options.get("role")?.list());
        let nodes = roles.unwrap_or_default().iter().flat_map(|role| {
            let name = role.get("name").and_then(Value::str).unwrap_or_default();
            let count = role.get("nodes").and_then(|count| usize::try_from(count.int()?).ok());
            std::iter::repeat_n(inert::clip(name, MAX_ROLE_CHARS), count.unwrap_or_default())
        });
        NodeNames(nodes.take(MAX_NODES).collect())
    }

    /// Those of a target whose first nodes have these roles.
    pub(crate) fn from_roles(roles: &[&str]) -> NodeNames {
        NodeNames(roles.iter().map(|role| (*role).to_owned()).collect())
    }

    /// The role of each node, in order.
    pub fn roles(&self) -> &[String] {
        &self.0
    }

    /// The role of a node, if its target has roles.
    pub fn role(&self, node: NodeId) -> Option<&str> {
        self.0.get(usize::from(node.0).checked_sub(1)?).map(String::as_str)
    }

    /// `hotel/n3`, or `n3` if it has no role.
    pub fn name(&self, node: NodeId) -> String {
        self.role(node).map_or_else(|| node.to_string(), |role| format!("{role}/{node}"))
    }

    /// The name of a party to a call: that of its node, if its role has only one.
    pub fn of_party(&self, party: &str) -> String {
        let own: Vec<_> = (1..).zip(&self.0).filter(|(_, role)| *role == party).collect();
        match (&own[..], party.split_once('/').and_then(|(_, node)| node.parse().ok())) {
            (_, Some(node)) => self.name(node),
            ([(node, _)], _) => self.name(NodeId(*node)),
            _ => inert::brief(party, MAX_ROLE_CHARS),
        }
    }

    /// The names of these nodes.
    pub fn join(&self, nodes: &[NodeId], separator: &str) -> String {
        nodes.iter().map(|node| self.name(*node)).collect::<Vec<_>>().join(separator)
    }

    /// `n2 | n1 n3`, if these arguments of a fault cut all links between some groups and no others.
    pub fn sides(&self, args: &Value) -> Option<String> {
        let node = |name: &Value| name.str()?.parse::<NodeId>().ok();
        let mut cut = BTreeMap::<NodeId, BTreeSet<NodeId>>::new();
        for link in args.get("cut")?.list()? {
            let [from, to] = link.list()? else { return None };
            cut.entry(node(to)?).or_default();
            cut.entry(node(from)?).or_default().insert(node(to)?);
        }
        let side =
            |far: &BTreeSet<NodeId>| cut.keys().copied().filter(|it| !far.contains(it)).collect();
        let mut sides: Vec<Vec<NodeId>> =
            Vec::from_iter(cut.values().map(side).collect::<BTreeSet<_>>());
        sides.sort_by_key(Vec::len);
        let words: Vec<_> = sides.iter().map(|side| self.join(side, " ")).collect();
        (sides.len() > 1 && sides.concat().len() == cut.len()).then(|| words.join(" | "))
    }

    /// The nodes that a planned fault selects: `web/n2,web/n3`, `the current leaders of db`.
    pub fn selected(&self, fault: &Fault, separator: &str) -> String {
        let words = match &fault.nodes {
            Nodes::These(nodes) => {
                let sides = self.sides(&fault.args).filter(|sides| {
                    sides.split([' ', '|']).filter(|it| !it.is_empty()).count() == nodes.len()
                });
                return sides.unwrap_or_else(|| self.join(nodes, separator));
            }
            Nodes::Primaries if fault.args.get("primary").is_some() => {
                "one of the current leaders".to_owned()
            }
            Nodes::Speaker => relative_nodes(fault).unwrap_or_else(|| fault.nodes.to_string()),
            later => later.to_string(),
        };
        let spared = fault.args.get("spare").and_then(Value::list).unwrap_or_default().iter();
        let spared: Vec<NodeId> = spared.filter_map(|node| node.str()?.parse().ok()).collect();
        if spared.is_empty() {
            return words;
        }
        let left = (1..).map(NodeId).zip(&self.0).filter(|(node, _)| !spared.contains(node));
        let mut roles: Vec<&str> = left.map(|(_, role)| role.as_str()).collect();
        roles.dedup();
        let whole = |node: &NodeId| self.role(*node).is_some_and(|role| !roles.contains(&role));
        match spared.iter().all(whole) {
            true => format!("{words} among {}", roles.join(", ")),
            false => format!("{words} except {}", self.join(&spared, separator)),
        }
    }

    /// A sentence of danso in which each `n3` has its role. Quoted text, parts of paths and words
    /// for which `is_data` is true stay as they are.
    pub fn annotate(&self, text: &str, is_data: &dyn Fn(&str) -> bool) -> String {
        let in_word = |c: char| c.is_alphanumeric() || "-_/\\=@".contains(c);
        let (mut out, mut rest, mut quote) = (String::new(), text, None);
        while let Some(first) = rest.chars().next() {
            let end = rest.find(|c| !in_word(c)).unwrap_or(rest.len()).max(first.len_utf8());
            let (word, after) = rest.split_at(end);
            // As in a host name or an address.
            let continues = after.strip_prefix(['.', ':']).is_some_and(|s| s.starts_with(in_word));
            match word.parse::<NodeId>().ok().and_then(|node| self.role(node)) {
                Some(role) if quote.is_none() && !continues && !is_data(word) => {
                    out.extend([role, "/"]);
                }
                _ if quote == Some(first) => quote = None,
                _ if quote.is_none() && "`\"".contains(first) => quote = Some(first),
                _ => {}
            }
            out.push_str(word);
            rest = after;
        }
        out
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names() -> NodeNames {
        NodeNames(["db", "db", "web"].map(str::to_owned).into())
    }

    #[test]
    fn only_names_of_nodes_get_their_role() {
        let annotated = |text| names().annotate(text, &|word| word == "n2");
        assert_eq!(
            annotated("n1 (pid 7), n3: é n4, n2 → n3."),
            "db/n1 (pid 7), web/n3: é n4, n2 → web/n3."
        );
        for text in ["db/n1 nodes/n3/data n1-a n1:80 n1.log xn1", "`n1 \"a\" n1` \"n3\"", ""] {
            assert_eq!(annotated(text), text);
        }
        assert_eq!(annotated("`n1` n1"), "`n1` db/n1");
    }

    #[test]
    fn late_selectors_name_their_roles() {
        let selected = |spare: &[&str]| {
            let spare = Value::List(spare.iter().map(|node| (*node).into()).collect());
            let args = Value::from_entries([("spare", spare)]);
            names().selected(&Fault::new("kill", Nodes::Primaries, args), ",")
        };
        assert_eq!(selected(&[]), "the current leaders");
        assert_eq!(selected(&["n3"]), "the current leaders among db");
        assert_eq!(selected(&["n1", "n3"]), "the current leaders except db/n1,web/n3");
    }
}
