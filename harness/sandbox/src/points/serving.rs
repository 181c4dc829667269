//! [`ServingProcess`]: the process that served after the first start of a node, and its points.

use std::collections::{BTreeMap, BTreeSet};

use danso_vocab::NodeId;
use danso_vocab::point::Point;

use super::command_line::distinct_name;
use super::message::StartReport;

/// The process that served after the first start of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ServingProcess {
    /// The node.
    pub node: NodeId,
    /// A value for [`Arm::first_start`](super::Arm::first_start) that matches no wrapper of any node.
    pub name: String,
    /// Its points on files until the node was ready, with their counts, the earliest first.
    pub points: Vec<(Point, u64)>,
}

/// What supervisors have reported of first starts.
#[derive(Default)]
pub(super) struct FirstStarts {
    /// The command lines of serving processes, and of all others that have reached points.
    servers: BTreeMap<NodeId, String>,
    others: BTreeSet<String>,
    points: BTreeMap<NodeId, Vec<(Point, u64)>>,
}

impl FirstStarts {
    pub(super) fn add(&mut self, node: NodeId, report: StartReport) -> Result<(), String> {
        match report {
            StartReport::Other(line) => self.others.extend([line]),
            StartReport::Point(point, count) => {
                self.points.entry(node).or_default().push((point.parse()?, count));
            }
            StartReport::Server(line) => self.servers.extend([(node, line)]),
            StartReport::Mistaken => self.others.extend(self.servers.remove(&node)),
        }
        Ok(())
    }

    /// The serving processes that have points, and can be distinguished from all other processes.
    pub(super) fn serving(&self) -> Vec<ServingProcess> {
        let others: Vec<_> = self.others.iter().map(String::as_str).collect();
        let named = self.servers.iter().filter_map(|(node, line)| {
            let points = self.points.get(node)?.clone();
            Some(ServingProcess { node: *node, name: distinct_name(line, &others)?, points })
        });
        named.collect()
    }
}
