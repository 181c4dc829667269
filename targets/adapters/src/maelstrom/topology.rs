//! [`Topology`]: the neighbours of each node, which it receives once.

use schemars::{JsonSchema, Schema};
use serde::Deserialize;
use serde_json::{Map, Value as Json};

/// A topology.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(inline, transform = add_tree2)]
pub(super) enum Topology {
    /// A square grid.
    #[default]
    Grid,
    /// A line.
    Line,
    /// Each node is a neighbour of all others.
    Total,
    /// A tree; each node has two children.
    #[serde(alias = "tree2")]
    Tree,
    /// A tree with three children per node.
    Tree3,
    /// A tree with four children per node.
    Tree4,
}

/// Adds the alias of [`Topology::Tree`], which schemars leaves out.
fn add_tree2(schema: &mut Schema) {
    if let Some(Json::Array(variants)) = schema.get_mut("oneOf") {
        variants.push(serde_json::json!({ "type": "string", "const": "tree2" }));
    }
}

impl Topology {
    /// Each node's neighbours, by name.
    pub(super) fn neighbours(self, names: &[String]) -> Json {
        let count = names.len();
        let columns = (1..=count).find(|c| c * c >= count).unwrap_or(1);
        let linked = |a: usize, b: usize| match self {
            Topology::Total => true,
            Topology::Line => b == a + 1,
            Topology::Grid => b == a + columns || (b == a + 1 && !b.is_multiple_of(columns)),
            Topology::Tree => (b - 1) / 2 == a,
            Topology::Tree3 => (b - 1) / 3 == a,
            Topology::Tree4 => (b - 1) / 4 == a,
        };
        let of = |me: usize| -> Vec<&str> {
            let near = |other: &usize| *other != me && linked(me.min(*other), me.max(*other));
            (0..count).filter(near).map(|other| names[other].as_str()).collect()
        };
        let all: Map<String, Json> =
            (0..count).map(|me| (names[me].clone(), of(me).into())).collect();
        Json::Object(all)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(shape: Topology, count: usize) -> String {
        let names: Vec<String> = (1..=count).map(|n| format!("n{n}")).collect();
        shape.neighbours(&names).to_string().replace('"', "")
    }

    #[test]
    fn neighbours() {
        assert_eq!(
            of(Topology::Grid, 5),
            "{n1:[n2,n4],n2:[n1,n3,n5],n3:[n2],n4:[n1,n5],n5:[n2,n4]}"
        );
        assert_eq!(of(Topology::Line, 3), "{n1:[n2],n2:[n1,n3],n3:[n2]}");
        assert_eq!(of(Topology::Total, 3), "{n1:[n2,n3],n2:[n1,n3],n3:[n1,n2]}");
        assert_eq!(of(Topology::Tree, 4), "{n1:[n2,n3],n2:[n1,n4],n3:[n1],n4:[n2]}");
        assert_eq!(of(Topology::Tree3, 5), "{n1:[n2,n3,n4],n2:[n1,n5],n3:[n1],n4:[n1],n5:[n2]}");
        assert_eq!(of(Topology::Tree4, 1), "{n1:[]}");
    }
}
