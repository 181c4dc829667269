//! `AnomalyCollector`: from anomalies and levels to a finding.

use std::collections::BTreeMap;
use std::fmt::Display;

use danso_checkers_common::limits::CheckError;
use danso_checkers_common::marks;
use danso_vocab::{Anomaly, Evidence, Finding, IsolationLevels, LevelStatus, Name};

use crate::levels::{LevelStatuses, Requirement, reported, severity};
use crate::local_anomaly::{LocalAnomaly, LocalAnomalyKind};
use crate::txns::Txns;

/// Anomalies of each name that are shown; the finding has their number.
const MAX_SHOWN: u64 = 10;

/// Collects the anomalies of a history. Those that the requirement does not prohibit are only
/// counted.
pub(crate) struct AnomalyCollector<'r> {
    requirement: &'r Requirement,
    shown: Vec<Anomaly>,
    /// In a survey of all levels: one of each anomaly that is allowed.
    examples: Vec<Anomaly>,
    found: BTreeMap<&'static str, u64>,
    /// Anomalies that may or may not exist, and why that is not known.
    undecided: Vec<(&'static str, String)>,
    stats: BTreeMap<Name, u64>,
    /// Whether only the first violation is of interest.
    needs_one: bool,
}

impl<'r> AnomalyCollector<'r> {
    pub(crate) fn new(requirement: &'r Requirement) -> AnomalyCollector<'r> {
        let (shown, undecided) = (Vec::new(), Vec::new());
        let (found, stats) = (BTreeMap::new(), BTreeMap::new());
        let (examples, needs_one) = (Vec::new(), false);
        AnomalyCollector { requirement, shown, examples, found, undecided, stats, needs_one }
    }

    /// A collector for a check that may end at the first violation.
    pub(crate) fn until_violated(requirement: &'r Requirement) -> AnomalyCollector<'r> {
        AnomalyCollector { needs_one: true, ..AnomalyCollector::new(requirement) }
    }

    /// Whether the check may end when it has found this anomaly.
    pub(crate) fn ends_with(&self, name: &str) -> bool {
        self.needs_one && self.requirement.prohibits(name)
    }

    /// The first anomaly that violates the requirement.
    pub(crate) fn take_violation(&mut self) -> Option<(&'static str, Anomaly)> {
        let anomaly = self.shown.drain(..).next()?;
        Some((self.names().find(|name| anomaly.name == reported(name))?, anomaly))
    }

    /// Leaves undecided what another check of the same history did.
    pub(crate) fn undecided_as(&mut self, other: AnomalyCollector<'_>) {
        let left_out = self.requirement.left_out(other.found.keys().copied());
        self.undecided = other.undecided;
        self.undecided
            .extend(left_out.map(|(named, found)| (named, format!("there may be a {found}"))));
    }

    /// Adds an anomaly. `make` is called only if it is shown.
    pub(crate) fn anomaly(&mut self, name: &'static str, make: impl FnOnce() -> Anomaly) {
        let found = self.found.entry(name).or_default();
        *found += 1;
        let make = || marks::with_label(Anomaly { name: reported(name).into(), ..make() });
        if *found <= MAX_SHOWN && self.requirement.prohibits(name) {
            self.shown.push(make());
        } else if *found == 1 && self.requirement.is_survey() {
            self.examples.push(make());
        }
    }

    /// Adds a line to the first anomaly of this name, if one is shown and there is something to add.
    pub(crate) fn add_hint(&mut self, name: &str, hint: impl FnOnce() -> Option<String>) {
        if let Some(anomaly) = self.shown.iter_mut().find(|anomaly| anomaly.name == name) {
            anomaly.evidence.extend(hint().map(Evidence::Advice));
        }
    }

    /// Adds an anomaly that is not a cycle.
    ///
    /// # Errors
    /// If the history does not show who wrote a value that was read.
    pub(crate) fn local_anomaly(
        &mut self,
        txns: &Txns<'_>,
        local: &LocalAnomaly,
    ) -> Result<(), CheckError> {
        if local.kind == LocalAnomalyKind::InventedValue && !self.found.contains_key(local.name()) {
            let (key, value) = (txns.key(local.key), txns.value(local.value));
            txns.find_source(txns.op(local.txn), &key, &value)?;
        }
        self.anomaly(local.name(), || local.explain(txns));
        Ok(())
    }

    /// Adds that the history may have an anomaly of this name.
    pub(crate) fn undecided(&mut self, name: &'static str, why: impl Display) {
        self.undecided.push((name, why.to_string()));
    }

    pub(crate) fn requirement(&self) -> &'r Requirement {
        self.requirement
    }

    /// The names of all anomalies so far.
    pub(crate) fn names(&self) -> impl Iterator<Item = &'static str> + '_ {
        self.found.keys().copied()
    }

    /// Whether an anomaly violates the requirement.
    pub(crate) fn is_violated(&self) -> bool {
        !self.shown.is_empty()
    }

    pub(crate) fn stat(&mut self, name: &'static str, value: usize) {
        self.stats.insert(name.into(), value as u64);
    }

    /// The finding, and the levels that allow the history. `statuses` has the levels, or the reason
    /// why none of them is known.
    pub(crate) fn finish(
        mut self,
        checker: &'static str,
        statuses: Result<LevelStatuses, CheckError>,
    ) -> (Finding, Option<IsolationLevels>) {
        self.shown.sort_by_key(|anomaly| severity(&anomaly.name));
        let counts = self.found.iter().filter(|(name, _)| self.requirement.prohibits(name));
        let counts: Vec<String> =
            counts.map(|(name, count)| format!("{count} {}", reported(name))).collect();
        let left_out = self.requirement.left_out(self.found.keys().map(|name| reported(name)));
        let left_out = left_out.map(|(named, found)| {
            format!("whether there is also a {named} was not decided, because a {found} was found")
        });
        let is_open = |(name, _): &&(&'static str, String)| {
            self.requirement.names(name) && !self.found.contains_key(name)
        };
        let undecided = self.undecided.iter().find(is_open);
        let undecided = undecided
            .map(|(name, why)| format!("whether there is a {name} was not decided: {why}"));
        let (levels, why) = match statuses {
            Ok(statuses) => {
                let mut required = self.requirement.levels();
                let open = required.find(|level| !statuses.is_allowed(level));
                let why = open.map(|level| {
                    let why = statuses.why_undecided(level);
                    format!("no anomaly rules out {level}, but it is not proved either: {why}")
                });
                (Some(statuses.finish(self.requirement)), why.or(undecided).or(left_out))
            }
            Err(why) => (None, Some(why.to_string())),
        };
        let mut finding = if !self.shown.is_empty() {
            let mut finding = Finding::invalid(checker, self.shown);
            if counts.len() > 1 || finding.anomalies.len() > 1 {
                finding.reason += &format!(" (in all: {})", counts.join(", "));
            }
            finding
        } else if let Some(why) = why {
            Finding::unknown(checker, why)
        } else if self.requirement.is_survey() {
            // They show why the stronger levels do not hold.
            let is_reason = |anomaly: &Anomaly| {
                let status = LevelStatus::RuledOut { anomaly: anomaly.name.clone() };
                let mut weakest = levels.iter().flat_map(|levels| levels.weakest_ruled_out());
                weakest.any(|level| level.status == status)
            };
            self.examples.retain(is_reason);
            self.examples.sort_by_key(|anomaly| severity(&anomaly.name));
            Finding { anomalies: self.examples, ..Finding::valid(checker, "no level was required") }
        } else {
            let names: Vec<&str> = self.requirement.levels().collect();
            let what = if names.is_empty() { "no such anomaly".into() } else { names.join(", ") };
            let ruled_out = levels.iter().flat_map(|levels| levels.weakest_ruled_out());
            let ruled_out: Vec<&str> = ruled_out.map(|level| &*level.name).collect();
            let rest = match ruled_out.as_slice() {
                [] => String::new(),
                names => format!("; but not {}", names.join(", ")),
            };
            Finding::valid(checker, what + &rest)
        };
        finding.stats = self.stats;
        for (name, count) in self.found {
            *finding.stats.entry(reported(name).into()).or_default() += count;
        }
        (finding, levels)
    }
}
