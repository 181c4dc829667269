//! Warns of timed waits that did not follow the clock of their node.

use std::collections::BTreeMap;

use super::Cluster;

impl Cluster {
    /// One warning for each reason.
    pub(crate) fn wait_warnings(&self) -> Vec<String> {
        let mut reasons = BTreeMap::<String, Vec<String>>::new();
        for node in self.nodes().into_iter().filter(|_| !self.clocks.is_empty()) {
            let found = self.clocks.untranslated(node);
            let found = found.map_or_else(
                |error| vec![error],
                |all| all.iter().map(|it| it.to_string()).collect(),
            );
            for reason in found {
                reasons.entry(reason).or_default().push(self.roles.label(node));
            }
        }
        let warning = |(reason, nodes): (String, Vec<String>)| {
            format!(
                "timed waits of {} may have ended too early or too late: {reason}",
                nodes.join(", ")
            )
        };
        reasons.into_iter().map(warning).collect()
    }
}
