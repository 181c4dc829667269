//! [`Roles`]: which service each node is, and the names that follow from it.

use danso_vocab::NodeId;
use danso_vocab::suggest::no_such;

/// The role of each node, in order; empty if the target has no roles.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Roles(Vec<String>);

impl Roles {
    /// The roles of a target without any.
    pub const NONE: &Roles = &Roles(Vec::new());

    /// The roles of n1, n2 and so on.
    pub fn new(of_nodes: Vec<String>) -> Roles {
        Roles(of_nodes)
    }

    /// The role of a node.
    pub fn of(&self, node: NodeId) -> Option<&str> {
        self.0.get(usize::from(node.0).checked_sub(1)?).map(String::as_str)
    }

    /// The names of all roles, in order.
    pub fn names(&self) -> Vec<&str> {
        let mut names: Vec<_> = self.0.iter().map(String::as_str).collect();
        names.dedup();
        names
    }

    /// The nodes of a role, at least one.
    ///
    /// # Errors
    /// If no node has this role: the known ones.
    pub fn nodes(&self, role: &str) -> Result<Vec<NodeId>, String> {
        let nodes = (1..).zip(&self.0).filter(|(_, own)| *own == role);
        let nodes: Vec<_> = nodes.map(|(id, _)| NodeId(id)).collect();
        if nodes.is_empty() { Err(no_such("role", role, &self.names())) } else { Ok(nodes) }
    }

    /// A node as messages name it: `hotel/n3`, or `n3` if it has no role.
    pub fn label(&self, node: NodeId) -> String {
        self.of(node).map_or_else(|| node.to_string(), |role| format!("{role}/{node}"))
    }

    /// The host names of a node: `n3`, and with a role also `hotel-1` and `hotel`. Names that are
    /// invalid or belong to another host are left out.
    pub fn host_names(&self, node: NodeId) -> Vec<String> {
        let mut names = vec![node.to_string()];
        let is_valid = |role: &&str| {
            role.starts_with(|c: char| c.is_ascii_alphabetic())
                && role.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c))
                && !role.eq_ignore_ascii_case("localhost")
                && role.to_ascii_lowercase().parse::<NodeId>().is_err()
        };
        if let Some(role) = self.of(node).filter(is_valid) {
            let index = self.0[..=node.index()].iter().filter(|own| *own == role).count();
            names.extend(Some(format!("{role}-{index}")).filter(|name| !self.0.contains(name)));
            names.push(role.to_owned());
        }
        names
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_name_belongs_to_one_role() {
        let roles = ["db", "web", "web", "web-1", "localhost", "n1", "a b"];
        let roles = Roles::new(roles.map(str::to_owned).into());
        let names = NodeId::all(7).into_iter().map(|node| roles.host_names(node).join(" "));
        let expected =
            ["n1 db-1 db", "n2 web", "n3 web-2 web", "n4 web-1-1 web-1", "n5", "n6", "n7"];
        assert_eq!(names.collect::<Vec<_>>(), expected);
        assert_eq!([&roles, Roles::NONE].map(|roles| roles.label(NodeId(3))), ["web/n3", "n3"]);
    }
}
