//! [`Naming`]: the names of nodes in messages.

use std::collections::BTreeSet;
use std::sync::Arc;

use danso_vocab::NodeId;

use super::node::is_client;
use super::services;

/// The names of the nodes. In reports they are `n1`, `n2` …, whatever their names in messages.
#[derive(Clone, Debug)]
pub(super) enum Naming {
    /// `n` and a number, which starts with this one.
    Numbered(u16),
    /// The names from the test file.
    Custom(Arc<[String]>),
}

impl Naming {
    /// Validates the names from the test file.
    ///
    /// # Errors
    /// If one of them is not valid for a node.
    pub(super) fn from_names(names: Vec<String>) -> Result<Naming, String> {
        let mut seen = BTreeSet::new();
        for name in &names {
            let odd = |c: char| c.is_whitespace() || c.is_control() || matches!(c, ',' | '=');
            if name.is_empty() || name.contains(odd) {
                return Err(format!(
                    "invalid node name {name:?}: a name has no spaces, commas or equals signs"
                ));
            }
            if is_client(name) || services::NAMES.contains(&name.as_str()) {
                return Err(format!(
                    "invalid node name {name:?}: clients are called c0, c1, …, and services {}",
                    services::NAMES.join(", ")
                ));
            }
            if !seen.insert(name) {
                return Err(format!("two nodes are called {name:?}: give each its own name"));
            }
        }
        Ok(Naming::Custom(names.into()))
    }

    /// The name of a node.
    pub(super) fn name_of(&self, node: NodeId) -> String {
        match self {
            Naming::Numbered(first) => format!("n{}", node.0 - 1 + first),
            Naming::Custom(names) => names.get(node.index()).cloned().unwrap_or_default(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_have_names_that_nothing_else_has() {
        let names =
            |names: &[&str]| Naming::from_names(names.iter().map(ToString::to_string).collect());
        assert_eq!(names(&["a", "db-2.example:1"]).unwrap().name_of(NodeId(2)), "db-2.example:1");
        assert_eq!(Naming::Numbered(0).name_of(NodeId(1)), "n0");
        for wrong in [["a", "a"], ["a", ""], ["a", "b,c"], ["a", "c1"], ["a", "lin-kv"]] {
            assert!(names(&wrong).is_err(), "{wrong:?}");
        }
    }
}
