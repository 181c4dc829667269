//! `sites.tsv` in the folder of a hunt: what its surveys found, and what experiments cost there.

use std::fmt::Write;

use super::Enumeration;
use crate::experiment::chain_kind::ChainKind;
use crate::experiment::site::{Reach, Site};

const HEADER: &str = "survey\tnodes\toverhead_ms\texperiment_ms\tservice\tsituation\trole\tpoint\tafter\t\
                      count\twait_ms\tfrequent\tfollows_change\n";

impl Enumeration {
    /// The text of the file.
    pub(crate) fn sites(&self) -> String {
        let mut text = HEADER.to_owned();
        let surveyed = self.setups.iter().enumerate().filter(|(i, setup)| setup.survey == *i);
        for ((_, setup), survey) in surveyed.zip(1..) {
            let [overhead, pace] =
                [setup.overhead, setup.pace(ChainKind::Crashes)].map(|it| it.as_millis());
            for (Site { service, point, situation, role, opened_by }, reach) in &setup.sites {
                let Reach { count, wait, is_frequent, follows_change, .. } = reach;
                let after = opened_by.as_ref().map(ToString::to_string).unwrap_or_default();
                let names =
                    [service, &situation.to_string(), role.word(), &point.to_string(), &after];
                let names = names.map(|name| name.replace(char::is_control, " ")).join("\t");
                let (nodes, wait) = (setup.plan.target.nodes(), wait.as_millis());
                // Writing to a string cannot fail.
                let _ = writeln!(
                    text,
                    "{survey}\t{nodes}\t{overhead}\t{pace}\t{names}\t{count}\t{wait}\t{is_frequent}\t{follows_change}"
                );
            }
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::experiment::Purpose;
    use crate::experiment::site::Situation;

    /// A row of the file.
    fn site(row: &[&str]) -> (Site, Reach) {
        use Situation::{Action, CatchUp, Failover, FirstStart, Load, QuorumChange, Restart};
        let action = Action(row[5].trim_start_matches("action ").to_owned());
        let all =
            [Load, Failover, Restart, CatchUp, QuorumChange, FirstStart("1".to_owned()), action];
        let site = Site {
            service: row[4].to_owned(),
            situation: all.into_iter().find(|it| it.to_string() == row[5]).unwrap(),
            role: serde_json::from_value(row[6].into()).unwrap(),
            point: row[7].parse().unwrap(),
            opened_by: row[8].parse().ok(),
        };
        let (count, wait) =
            (row[9].parse().unwrap(), Duration::from_millis(row[10].parse().unwrap()));
        (
            site,
            Reach {
                count,
                wait,
                is_frequent: row[11] == "true",
                follows_change: row[12] == "true",
                poll_period: None,
            },
        )
    }

    impl Enumeration {
        /// Gives the setups of a survey the sites of these rows.
        pub(crate) fn adopt_rows(
            &mut self,
            survey: &Purpose,
            rows: &[Vec<&str>],
            observed: &crate::experiment::Observation,
            took: Duration,
        ) {
            let sites = rows
                .iter()
                .filter(|row| !row[5].starts_with("recovery"))
                .map(|row| site(row))
                .collect();
            for setup in self.setups.iter_mut().filter(|it| Some(it.survey) == survey.setup) {
                setup.adopt(&sites, observed, took);
            }
        }
    }
}
