//! [`SingleOutages`]: the runs of a hunt that have one outage and no other fault.

use std::fmt;
use std::time::Duration;

/// A kind of fault, and the nodes that it affects.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OutageTarget {
    /// `partition`, `pause` or `kill`.
    pub kind: String,
    /// Empty if the test has no roles.
    pub role: String,
    /// Whether it affects all of several nodes of the role, and not only one.
    pub all_nodes: bool,
}

impl fmt::Display for OutageTarget {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let OutageTarget { kind, role, all_nodes } = self;
        match (role.is_empty(), all_nodes) {
            (true, false) => write!(out, "{kind} of one node"),
            (true, true) => write!(out, "{kind} of all nodes"),
            (false, false) => write!(out, "{kind} of {role}"),
            (false, true) => write!(out, "{kind} of all {role} nodes"),
        }
    }
}

/// An outage that the test allows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SingleOutage {
    /// What it does.
    pub target: OutageTarget,
    /// How long it lasts.
    pub length: Duration,
    /// Whether it took effect in a run that was decided.
    pub is_tried: bool,
}

/// Those of one target follow each other, by length.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SingleOutages(pub Vec<SingleOutage>);

impl SingleOutages {
    /// The outages of each target.
    pub fn by_target(&self) -> impl Iterator<Item = &[SingleOutage]> {
        self.0.chunk_by(|a, b| a.target == b.target)
    }

    /// `3 of 12; up to 60s: partition of db; up to 8s: kill of db`; empty if none was tried.
    pub fn tried(&self) -> String {
        let mut longest: Vec<&SingleOutage> =
            self.by_target().filter_map(|all| all.iter().rfind(|it| it.is_tried)).collect();
        longest.sort_by_key(|outage| std::cmp::Reverse(outage.length));
        let count = self.0.iter().filter(|outage| outage.is_tried).count();
        let mut parts = vec![format!("{count} of {}", self.0.len())];
        for group in longest.chunk_by(|a, b| a.length == b.length) {
            let targets = Vec::from_iter(group.iter().map(|outage| outage.target.to_string()));
            parts.push(format!("up to {:?}: {}", group[0].length, targets.join(", ")));
        }
        if count == 0 { String::new() } else { parts.join("; ") }
    }

    /// `9, of 4s to 60s`; empty if all were tried.
    pub fn untried(&self) -> String {
        let lengths = || self.0.iter().filter(|it| !it.is_tried).map(|outage| outage.length);
        let count = lengths().count();
        match lengths().min().zip(lengths().max()) {
            None => String::new(),
            Some((shortest, longest)) if shortest == longest => format!("{count}, of {longest:?}"),
            Some((shortest, longest)) => format!("{count}, of {shortest:?} to {longest:?}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_longest_outage_of_each_target_is_named_and_the_rest_is_counted() {
        let outage = |(kind, all_nodes, seconds, is_tried): (&str, bool, u64, bool)| SingleOutage {
            target: OutageTarget { kind: kind.to_owned(), role: "db".to_owned(), all_nodes },
            length: Duration::from_secs(seconds),
            is_tried,
        };
        let all = [
            ("pause", false, 2, true),
            ("pause", false, 4, false),
            ("kill", false, 2, false),
            ("kill", false, 4, true),
            ("kill", true, 4, true),
        ];
        let outages = SingleOutages(all.map(outage).into());
        assert_eq!(
            outages.tried(),
            "3 of 5; up to 4s: kill of db, kill of all db nodes; up to 2s: pause of db"
        );
        assert_eq!(outages.untried(), "2, of 2s to 4s");
        assert_eq!(SingleOutages::default().tried() + &SingleOutages::default().untried(), "");
    }
}
