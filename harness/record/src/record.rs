//! [`Record`]: everything about one run or checked history, for those who explain or draw it.

use danso_vocab::evidence::{RowResult, SagaRow};
use danso_vocab::results::FaultReport;
use danso_vocab::{History, NodeId, Op, Plan, Time, Timestamp};

use crate::judgement::Judgement;
use crate::node_names::NodeNames;
use crate::timeline::Timeline;
use crate::window::{CRASHES, Window};

/// The data of a run or a check.
#[derive(Clone, Debug)]
pub struct Record<'a> {
    /// The name of the run, or the file of a history.
    pub title: &'a str,
    /// The plan of the run; `None` for a history from another source.
    pub plan: Option<&'a Plan>,
    /// The recorded history.
    pub history: &'a History,
    /// What its notes say.
    pub timeline: Timeline<'a>,
    /// Its verdict and findings.
    pub judgement: &'a Judgement,
    /// The faults that began, in that order.
    pub windows: Vec<Window>,
    /// The output of the nodes, in the order to show it.
    pub logs: Vec<NodeLog>,
    /// The messages with data between its nodes, if they were recorded.
    pub messages: Vec<NodeMessage>,
    names: NodeNames,
}

impl<'a> Record<'a> {
    /// One without logs and messages.
    pub fn new(
        title: &'a str,
        plan: Option<&'a Plan>,
        history: &'a History,
        judgement: &'a Judgement,
    ) -> Record<'a> {
        let timeline = Timeline::new(history);
        let names = NodeNames::new(plan);
        let end = history.end();
        let mut windows: Vec<_> = if judgement.faults.is_empty() {
            timeline
                .faults
                .injected
                .iter()
                .map(|fault| Window::from_timeline(fault, &names, end))
                .collect()
        } else {
            judgement
                .faults
                .iter()
                .filter_map(|fault| Window::from_report(fault, &names, end))
                .collect()
        };
        // Its nodes are down before it is noted: a power failure also has to revert their disks.
        for window in windows.iter_mut().filter(|it| CRASHES.contains(&&*it.kind)) {
            window.start =
                timeline.faults.get(window.id).map_or(window.start, |fault| fault.began());
        }
        if windows.is_empty() && plan.is_none() && timeline.phases.is_empty() {
            windows = crate::window::from_nemesis(&timeline.listing, end);
        }
        windows.sort_by_key(|window| (window.start, window.id));
        Record {
            title,
            plan,
            history,
            timeline,
            judgement,
            windows,
            logs: Vec::new(),
            messages: Vec::new(),
            names,
        }
    }

    /// Gives its first nodes these roles, which their plan does not name.
    pub fn set_roles(&mut self, roles: &[&str]) {
        self.names = NodeNames::from_roles(roles);
        self.windows.iter_mut().for_each(|fault| fault.names = self.names.clone());
    }

    /// The lines of all logs that have times, in that order.
    pub fn log(&self) -> Vec<(NodeId, &Stamped)> {
        let mut lines: Vec<_> = self
            .logs
            .iter()
            .flat_map(|log| log.around.iter().flatten().map(|line| (log.node, line)))
            .collect();
        lines.sort_by_key(|(_, line)| line.time);
        lines
    }

    /// The names of its nodes.
    pub fn names(&self) -> NodeNames {
        self.names.clone()
    }

    /// Whether a fault was injected although nothing could observe its effect.
    pub fn is_unchecked(&self, fault: &FaultReport) -> bool {
        let planned = self.plan.and_then(|plan| plan.schedule.injections.get(fault.id.0 as usize));
        fault.took_effect() && planned.is_some_and(|injection| injection.fault.is_unchecked())
    }

    /// The time of a row of a saga on the clock of the run, if it is within the run.
    pub fn time_of(&self, row: &SagaRow) -> Option<Time> {
        if let Some(op) = row.op.and_then(|op| self.history.op(op)) {
            return if row.result == RowResult::Requested {
                Some(op.inv_time())
            } else {
                op.res_time()
            };
        }
        let since_1970 = |text: &str| Some(text.parse::<Timestamp>().ok()?.since_1970());
        let zero = since_1970(self.judgement.time_zero.as_ref()?)?;
        let time = Time::from(since_1970(&row.time)?.checked_sub(zero)?);
        (time <= self.history.end()).then_some(time)
    }
}

/// The node that answered an operation, or else the one that it was sent to.
pub fn serving_node(op: Op<'_>) -> Option<NodeId> {
    op.answered_by().or(op.node())
}

/// Data that one node sent to another, with times of the history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NodeMessage {
    /// The sender.
    pub from: NodeId,
    /// The intended receiver.
    pub to: NodeId,
    /// When it was sent.
    pub sent: Time,
    /// When it arrived, if it did.
    pub arrived: Option<Time>,
}

/// The output of one stream of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeLog {
    /// The node.
    pub node: NodeId,
    /// The stream: `stderr` or `stdout`.
    pub name: String,
    /// Its last lines, if their times are unknown.
    pub tail: String,
    /// Its lines, or of many those around anomalies, faults and starts; `None` if their times are unknown.
    pub around: Option<Vec<Stamped>>,
    /// Whether these times are those written in the lines, not those at which danso read them.
    pub own_clock: bool,
    /// The number of lines that `around` leaves out.
    pub omitted: usize,
}

/// A line of a log whose time is known.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stamped {
    /// When it was printed.
    pub time: Time,
    /// Its text.
    pub line: String,
}

impl Stamped {
    /// Its text without the timestamp at its beginning.
    pub fn without_time(&self) -> &str {
        let is_time = |word: &str| {
            // In logfmt it has a name: `ts=2027-01-03T05:44:55Z`.
            let named = word.split_once('=').filter(|(_, value)| value.contains('T'));
            let word = named.map_or(word, |(_, value)| value.trim_matches('"'));
            (word.contains(['.', ':', '-']) || word.matches('/').count() == 2)
                && word.chars().all(|c| c.is_ascii_digit() || "-+:.,/TZ[]".contains(c))
        };
        let mut rest = self.line.trim();
        // The name of the program may come first: `[store] 2027/01/03`.
        if let Some((_, after)) = rest.strip_prefix('[').and_then(|it| it.split_once("] "))
            && after.split_once(' ').is_some_and(|(word, _)| word.len() >= 10 && is_time(word))
            && !rest[..rest.len() - after.len()].contains(char::is_uppercase)
        {
            rest = after;
        }
        while let Some((_, after)) = rest.split_once(' ').filter(|(word, _)| is_time(word)) {
            rest = after.trim_start();
        }
        rest
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_timestamp_is_removed_from_a_line() {
        for time in [
            "2027-01-03 05:44:55.345",
            "[store] 2027/01/03 05:44:55.345",
            "ts=2027-01-03T05:44:55.345Z",
            "time=\"2027-01-03T05:44:55Z\"",
        ] {
            let line = Stamped { time: Time::ZERO, line: format!("{time} load=0.5 msg=full") };
            assert_eq!(line.without_time(), "load=0.5 msg=full");
        }
    }
}
