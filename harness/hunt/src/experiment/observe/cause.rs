//! Which sequence of a run caused an anomaly: the evidence of the history, and otherwise guesses.
//!
//! A hunt names a fault as the cause only on evidence: its node did not recover from it, or it is
//! the only one between the operations of the anomaly, or the anomaly recurs with this fault alone
//! and not without it. A power failure that followed it at a point is named too, or alone if that
//! suffices.

use std::collections::BTreeSet;
use std::time::Duration;

use danso_record::anomaly::{CHECK_VIOLATED, NO_RECOVERY};
use danso_record::hunt::UnsyncedWrites;
use danso_record::{Anomaly, Symptom, suspects};
use danso_vocab::evidence::MarkKind;
use danso_vocab::{History, NodeId, Plan, Time};

use super::{Observation, SequenceRun};
use crate::experiment::chain;
use crate::experiment::conditions::Conditions;

/// A node that crashes this soon after a sequence has not recovered from it.
const RECOVERY: Duration = Duration::from_secs(10);

/// When an anomaly happened. A violated check has such a time only if it names operations.
#[derive(Clone, Debug)]
pub(crate) enum Dating {
    Crash(Time, NodeId),
    /// From the first invocation of its operations until the last of them can have taken effect.
    /// `times` are those that say most about its cause.
    Operations {
        period: (Time, Time),
        times: Vec<Time>,
    },
}

impl Dating {
    /// That of an anomaly in a run whose load ended at `heal`.
    pub(crate) fn new(anomaly: &Anomaly, history: &History, heal: Time) -> Option<Dating> {
        if let Some(failure) = &anomaly.failure {
            return Some(Dating::Crash(failure.time, failure.node));
        }
        let ops = || anomaly.ops.iter().filter_map(|id| history.op(*id));
        let first = ops().map(|op| op.inv_time()).min()?;
        let ends = ops().map(|op| op.res_time().filter(|_| op.is_ok()).unwrap_or(history.end()));
        // The first wrong observation follows the cause, and the last right one precedes it
        // closely. Closing operations say nothing about the time.
        let during_load = || ops().filter_map(|op| op.res_time()).filter(|time| *time < heal);
        let marked = |kind| anomaly.marked(kind, history)?.res_time().filter(|time| *time < heal);
        let wrong = marked(MarkKind::Wrong).or(during_load().max());
        let times =
            wrong.into_iter().chain(marked(MarkKind::Right).or(during_load().min())).collect();
        // A check also sees what a system did for an operation after it had acknowledged that.
        let end = match &*anomaly.name {
            CHECK_VIOLATED | NO_RECOVERY => history.end(),
            _ => ends.max()?,
        };
        Some(Dating::Operations { period: (first, end), times })
    }

    fn end(&self) -> Time {
        let (Dating::Crash(end, _) | Dating::Operations { period: (_, end), .. }) = self;
        *end
    }

    fn times(&self) -> &[Time] {
        match self {
            Dating::Crash(time, _) => std::slice::from_ref(time),
            Dating::Operations { times, .. } => times,
        }
    }
}

/// The sequence of the fault at a call that the diagram of an anomaly shows, and whether that is evidence.
pub(crate) fn in_diagram(anomaly: &Anomaly, plan: &Plan) -> Option<(String, bool)> {
    let suspects::AtCall { fault, is_certain } = suspects::at_call(anomaly)?;
    Some((chain::sequence_of(&plan.schedule.injections.get(fault.0 as usize)?.fault)?, is_certain))
}

/// What one anomaly says about its cause.
#[derive(Clone, Debug)]
pub(super) struct Traces {
    pub(super) dating: Option<Dating>,
    /// As [`in_diagram`].
    pub(super) drawn: Option<(String, bool)>,
}

impl Observation {
    /// Adds those of an anomaly, unless an earlier one of that name has some.
    pub(super) fn add_traces(&mut self, name: &str, traces: Traces) {
        if let Some(dating) = traces.dating {
            self.anomalies.entry(name.to_owned()).or_insert(dating);
        }
        if let Some(drawn) = traces.drawn {
            self.drawn.entry(name.to_owned()).or_insert(drawn);
        }
    }

    /// The same run, in which the names of these symptoms stand for no other anomalies. Two checks that
    /// fail in one run may have different causes.
    pub(crate) fn about(&self, symptoms: &[Symptom]) -> Observation {
        let mut own = self.clone();
        let known = || self.by_symptom.iter().filter(|(symptom, _)| symptoms.contains(symptom));
        for (symptom, _) in known() {
            own.anomalies.remove(&symptom.name);
            own.drawn.remove(&symptom.name);
        }
        for (symptom, traces) in known() {
            own.add_traces(&symptom.name, traces.clone());
        }
        own
    }

    /// Whether something that happened at `time` can have caused one of these anomalies.
    fn may_cause(&self, time: Time, names: &BTreeSet<String>) -> bool {
        names.iter().any(|name| self.anomalies.get(name).is_none_or(|it| time < it.end()))
    }

    /// The sequences that began early enough, in order.
    fn earlier(&self, names: &BTreeSet<String>) -> Vec<(&str, &SequenceRun)> {
        let mut all: Vec<_> = self.sequences.iter().map(|(name, run)| (&**name, run)).collect();
        all.retain(|(_, run)| self.may_cause(run.period.0, names));
        all.sort_by_key(|(_, run)| run.period.0);
        all
    }

    /// The sequence from which a node did not recover, or the only one between the first and the last
    /// operation of an anomaly.
    pub(crate) fn cause(&self, names: &BTreeSet<String>) -> Option<&str> {
        names.iter().find_map(|anomaly| {
            if let Some((name, is_certain)) = self.drawn.get(anomaly) {
                return is_certain.then_some(name.as_str());
            }
            let mut earlier = self.earlier(&BTreeSet::from([anomaly.clone()]));
            let (name, run) = earlier.pop()?;
            let (dating, (injected, node)) = (self.anomalies.get(anomaly)?, run.injection?);
            let is_connected = match dating {
                Dating::Crash(time, crashed) => {
                    *crashed == node && *time <= run.period.1 + RECOVERY
                }
                Dating::Operations { period: (first, _), .. } => {
                    *first <= run.period.1 && earlier.iter().all(|(_, it)| it.period.1 < *first)
                }
            };
            (is_connected && injected <= dating.end()).then_some(name)
        })
    }

    /// Whether the diagram of the anomaly with this name shows a fault at a call.
    pub(crate) fn has_diagram(&self, name: &str) -> bool {
        self.drawn.contains_key(name)
    }

    /// Whether the time of one of these anomalies says anything about its cause.
    pub(crate) fn is_dated(&self, names: &BTreeSet<String>) -> bool {
        names.iter().filter_map(|name| self.anomalies.get(name)).any(|it| !it.times().is_empty())
            || names.iter().any(|name| self.drawn.contains_key(name))
    }

    /// The sequences that may have caused the anomalies with these names, the most likely one first.
    pub(crate) fn suspects(&self, names: &BTreeSet<String>) -> Vec<&str> {
        let datings = || names.iter().filter_map(|name| self.anomalies.get(name));
        let mut begun = self.earlier(names);
        let distance = |run: &SequenceRun, time: Time| match time < run.period.0 {
            // A cause seldom comes later.
            true => (run.period.0 - time) * 4,
            false => time - run.period.1.min(time),
        };
        let mut suspects = Vec::from_iter(self.cause(names));
        suspects.extend(names.iter().filter_map(|name| Some(self.drawn.get(name)?.0.as_str())));
        for dating in datings() {
            if let Dating::Operations { period: (from, to), .. } = dating {
                let mut losses = self.crash_states.iter().filter(|it| !it.1.lost.is_empty());
                let time = losses.find(|it| (from..=to).contains(&&it.0)).map(|it| it.0);
                let own = begun.iter().find(|(_, run)| time.is_some_and(|it| it <= run.period.1));
                suspects.extend(own.map(|(name, _)| *name));
            }
            // A write is most often lost by the next crash, even if it is read much later.
            if let (Dating::Operations { .. }, Some(first)) = (dating, dating.times().last()) {
                let next = begun.iter().find(|(_, run)| run.period.1 >= *first);
                suspects.extend(next.map(|(name, _)| *name));
            }
            for time in dating.times() {
                let nearest = begun.iter().min_by_key(|(_, run)| distance(run, *time));
                suspects.extend(nearest.map(|(name, _)| *name));
            }
        }
        let time = datings().flat_map(Dating::times).next().copied().unwrap_or(self.load.1);
        begun.sort_by_key(|(_, run)| (run.is_injected != Some(true), distance(run, time)));
        suspects.extend(begun.iter().map(|(name, _)| *name));
        let mut known = BTreeSet::new();
        suspects.retain(|name| known.insert(*name));
        suspects
    }

    /// The conditions that preceded these anomalies.
    pub(crate) fn conditions(&self, names: &BTreeSet<String>) -> Conditions {
        let earlier = self.conditions.iter().filter(|(time, _)| self.may_cause(*time, names));
        earlier.map(|(_, condition)| *condition).collect()
    }

    /// What became of the unsynced writes in the power failure that is closest to these anomalies.
    pub(crate) fn writes(&self, names: &BTreeSet<String>) -> Option<UnsyncedWrites> {
        let suspect = self.suspects(names).first().and_then(|name| self.sequences.get(*name));
        let (from, to) = suspect.map_or((Time::ZERO, Time(u64::MAX)), |run| run.period);
        let states = self.crash_states.iter().filter(|(time, _)| (from..=to).contains(time));
        let mut states = states.filter(|(time, _)| self.may_cause(*time, names));
        let (_, writes) = match names.iter().find_map(|name| self.anomalies.get(name))? {
            Dating::Crash(..) => states.next_back(),
            Dating::Operations { period, .. } => states.find(|(time, _)| *time >= period.0),
        }?;
        Some(writes.clone())
    }
}
