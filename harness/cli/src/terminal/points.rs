//! The table of the points that a run has recorded.

use danso_reports::inert_line;
use danso_vocab::point::{PointRow, PointTable};

use super::say;

/// Prints one line for each point, in the order in which they first occurred.
pub(crate) fn print(table: &PointTable) {
    let mut points: Vec<Vec<&PointRow>> = table
        .points()
        .iter()
        .map(|point| table.rows.iter().filter(|row| row.point == *point).collect())
        .collect();
    if points.is_empty() {
        return say!("points      none: no call was seen on a file in {{data}} or to another node");
    }
    let first = |rows: &[&PointRow]| rows.iter().map(|row| row.first()).min().unwrap_or_default();
    points.sort_by_key(|rows| first(rows));
    say!("points      {}; a fault can begin at each (see `danso help crash-points`)", points.len());
    let nodes = |rows: &[&PointRow]| {
        rows.iter().map(|row| row.node.to_string()).collect::<Vec<_>>().join(",")
    };
    let width = points.iter().map(|rows| nodes(rows).len()).max().unwrap_or_default().max(5);
    say!("{:>10} {:>9} {:>9}  {:width$}  point", "first", "calls", "starting", "nodes");
    for rows in &points {
        let calls: u64 = rows.iter().map(|row| row.count).sum();
        let starting: u64 = rows.iter().map(|row| row.during_start).sum();
        let (first, nodes) = (first(rows).to_string(), nodes(rows));
        say!(
            "{first:>10} {calls:>9} {starting:>9}  {nodes:width$}  {}",
            inert_line(&rows[0].point.to_string(), usize::MAX)
        );
    }
}

/// Prints the values of `first-start` that name the serving processes of a run.
pub(crate) fn print_serving_processes(history: &danso_vocab::History) {
    let mut starts = danso_record::notes::FirstStart::all(history);
    starts.dedup_by_key(|start| start.node);
    for start in starts {
        say!("first start {} is served by `{}`", start.node, start.process);
    }
}
