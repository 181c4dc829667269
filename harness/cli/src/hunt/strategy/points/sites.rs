//! `sites.tsv` in the folder of a hunt: what its surveys found, and what experiments cost there.

use std::fmt::Write;

use super::Enumeration;
use crate::hunt::chain_kind::ChainKind;
use crate::hunt::site::{Reach, Site};

const HEADER: &str = "survey\tnodes\toverhead_ms\texperiment_ms\tservice\tsituation\trole\tpoint\tafter\t\
                      count\twait_ms\tfrequent\tfollows_change\n";

impl Enumeration {
    /// The text of the file.
    pub(in crate::hunt) fn sites(&self) -> String {
        let mut text = HEADER.to_owned();
        let surveyed = self.setups.iter().enumerate().filter(|(i, setup)| setup.survey == *i);
        for ((_, setup), survey) in surveyed.zip(1..) {
            let [overhead, pace] = [setup.overhead, setup.pace(ChainKind::Crashes)].map(|it| it.as_millis());
            for (Site { service, point, situation, role, opened_by }, reach) in &setup.sites {
                let Reach { count, wait, is_frequent, follows_change } = reach;
                let after = opened_by.as_ref().map(ToString::to_string).unwrap_or_default();
                let names = [service, &situation.to_string(), role.word(), &point.to_string(), &after];
                let names = names.map(|name| name.replace(char::is_control, " ")).join("\t");
                let (nodes, wait) = (setup.plan.target.nodes(), wait.as_millis());
                // Writing to a string cannot fail.
                let _ = writeln!(text, "{survey}\t{nodes}\t{overhead}\t{pace}\t{names}\t{count}\t{wait}\t{is_frequent}\t{follows_change}");
            }
        }
        text
    }
}
