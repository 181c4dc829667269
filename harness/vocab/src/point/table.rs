//! [`PointTable`]: the points that the nodes of a run have reached, and its note in the history.

use super::{POINTS, Point};
use crate::{History, NodeId, Time, Value};

/// The points that nodes have reached.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PointTable {
    /// One row for each node and point, by node and then by first occurrence.
    pub rows: Vec<PointRow>,
    /// The calls that are in no row, because a node had too many different points.
    pub omitted: u64,
}

/// The occurrences of one point on one node, in all its starts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PointRow {
    /// The node.
    pub node: NodeId,
    /// The point.
    pub point: Point,
    /// How often it was reached.
    pub count: u64,
    /// How many of these were during a start, before the node served.
    pub during_start: u64,
    /// The first occurrences and some later ones, in order.
    pub samples: Vec<Sample>,
}

/// One occurrence of a point.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sample {
    /// Its number among the occurrences on its node, from 1.
    pub nth: u64,
    /// Its time in the history.
    pub time: Time,
    /// Whether the node was starting.
    pub during_start: bool,
}

impl PointTable {
    /// The table of a run; `None` if it did not record points.
    pub fn from_history(history: &History) -> Option<PointTable> {
        let notes = history.notes().filter(|(_, _, note)| &*note.f == POINTS);
        notes.last().and_then(|(_, _, note)| PointTable::from_value(&note.value))
    }

    /// The different points of all nodes, sorted.
    pub fn points(&self) -> Vec<Point> {
        let mut points: Vec<_> = self.rows.iter().map(|row| row.point.clone()).collect();
        points.sort();
        points.dedup();
        points
    }

    /// The value of its note.
    pub fn to_value(&self) -> Value {
        let rows = Value::List(self.rows.iter().map(PointRow::to_value).collect());
        Value::from_entries([("rows", rows), ("omitted", number(self.omitted))])
    }

    /// Reads the value of its note. Rows that this version cannot read are left out.
    pub fn from_value(value: &Value) -> Option<PointTable> {
        let rows = value.get("rows")?.list()?.iter().filter_map(PointRow::from_value).collect();
        Some(PointTable { rows, omitted: unsigned(value.get("omitted")?)? })
    }
}

impl PointRow {
    /// The time of the first occurrence.
    pub fn first(&self) -> Time {
        self.samples.first().map_or(Time::ZERO, |sample| sample.time)
    }

    fn to_value(&self) -> Value {
        let sample =
            |s: &Sample| Value::List(vec![number(s.nth), number(s.time.0), s.during_start.into()]);
        Value::from_entries([
            ("node", self.node.to_string().into()),
            ("point", self.point.to_string().into()),
            ("count", number(self.count)),
            ("during-start", number(self.during_start)),
            ("samples", Value::List(self.samples.iter().map(sample).collect())),
        ])
    }

    fn from_value(value: &Value) -> Option<PointRow> {
        let sample = |value: &Value| {
            let [nth, time, during_start] = value.list()? else { return None };
            let (nth, time) = (unsigned(nth)?, Time(unsigned(time)?));
            Some(Sample { nth, time, during_start: during_start.bool()? })
        };
        Some(PointRow {
            node: value.get("node")?.str()?.parse().ok()?,
            point: value.get("point")?.str()?.parse().ok()?,
            count: unsigned(value.get("count")?)?,
            during_start: unsigned(value.get("during-start")?)?,
            samples: value.get("samples")?.list()?.iter().map(sample).collect::<Option<_>>()?,
        })
    }
}

fn number(number: u64) -> Value {
    Value::Int(i64::try_from(number).unwrap_or(i64::MAX))
}

fn unsigned(value: &Value) -> Option<u64> {
    u64::try_from(value.int()?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_table_is_read_as_it_was_written() {
        let row = |node, point: &str| PointRow {
            node: NodeId(node),
            point: point.parse().unwrap(),
            count: 7,
            during_start: 1,
            samples: vec![Sample { nth: 1, time: Time(5), during_start: true }],
        };
        let rows = vec![row(1, "fsync ."), row(1, "send peer:2380"), row(2, "fsync .")];
        let table = PointTable { rows, omitted: 3 };
        assert_eq!(PointTable::from_value(&table.to_value()).as_ref(), Some(&table));
        assert_eq!(table.points().len(), 2);
        assert_eq!(PointTable::from_value(&Value::Nil), None);
    }
}
