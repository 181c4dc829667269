//! A value of the form that an operation will have, before there are earlier calls.

use danso_vocab::Value;

use super::{Node, ValueSpec};

impl ValueSpec {
    /// An example, in which earlier values are nil; `None` if the whole value is an earlier one.
    pub(crate) fn example(&self) -> Option<Value> {
        example(&self.root)
    }
}

fn example(node: &Node) -> Option<Value> {
    let part = |node: &Node| example(node).unwrap_or_default();
    Some(match node {
        Node::Const(value) => value.clone(),
        Node::Int(low, _) => Value::Int(*low),
        Node::OneOf(nodes) => nodes.iter().find_map(example)?,
        Node::Unique(None) => Value::Int(1),
        Node::Unique(Some(prefix)) => format!("{prefix}1").into(),
        Node::Earlier(_) => return None,
        Node::Repeat { fresh, .. } => example(fresh)?,
        Node::List(nodes) => Value::List(nodes.iter().map(part).collect()),
        Node::Table(nodes) => {
            Value::Map(nodes.iter().map(|(name, node)| (name.clone(), part(node))).collect())
        }
    })
}
