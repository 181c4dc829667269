//! [`FirstStart`]: a point at which the first start of a node can be crashed.

use danso_vocab::point::{POINTS, Point};
use danso_vocab::{History, NodeId, Value};

/// The entry of the note [`POINTS`] that lists them.
const ENTRY: &str = "first-start";

/// A point on a file that the serving process of a node reached before the node was first ready.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FirstStart {
    /// The node.
    pub node: NodeId,
    /// The serving process, as the argument `first-start` names it.
    pub process: String,
    /// The point.
    pub point: Point,
    /// How often the process reached it.
    pub count: u64,
}

impl FirstStart {
    /// Those of a run, for each node in the order of first occurrence. A node has none if its first
    /// start was crashed, or if its serving process cannot be distinguished from its wrappers.
    pub fn all(history: &History) -> Vec<FirstStart> {
        let notes = history.notes().filter(|(_, _, note)| note.f == POINTS);
        let rows = notes.filter_map(|(_, _, note)| note.value.get(ENTRY)?.list()).flatten();
        rows.filter_map(FirstStart::from_value).collect()
    }

    fn from_value(row: &Value) -> Option<FirstStart> {
        Some(FirstStart {
            node: row.get("node")?.str()?.parse().ok()?,
            process: row.get("process")?.str()?.to_owned(),
            point: row.get("point")?.str()?.parse().ok()?,
            count: row.get("count")?.int()?.try_into().ok()?,
        })
    }

    /// Adds these points to the value of the note [`POINTS`].
    pub fn store(all: &[FirstStart], table: &mut Value) {
        let rows = all.iter().map(|start| {
            Value::from_entries([
                ("node", start.node.to_string().into()),
                ("process", start.process.as_str().into()),
                ("point", start.point.to_string().into()),
                ("count", start.count.cast_signed().into()),
            ])
        });
        if let Value::Map(table) = table {
            table.insert(ENTRY.to_owned(), Value::List(rows.collect()));
        }
    }
}
