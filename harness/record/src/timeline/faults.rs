//! [`Faults`]: when each fault was in force, or why it never was.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use danso_vocab::{FaultId, NodeId, Time};

use crate::notes::{Healed, Injected, PointHit, PointMiss, RunNote};

/// What became of the faults of a run.
#[derive(Clone, Debug, Default)]
pub struct Faults<'h> {
    /// Those that were injected.
    pub injected: Vec<InjectedFault<'h>>,
    /// Those whose point was not reached.
    pub missed: BTreeMap<FaultId, MissedFault<'h>>,
    /// When and why an injection or its healing failed.
    pub failed: BTreeMap<FaultId, (Time, &'h str)>,
    /// Those for which the load had no time left, because nodes were starting.
    pub skipped: BTreeSet<FaultId>,
    /// The position of each in `injected`.
    positions: BTreeMap<FaultId, usize>,
}

/// A fault that was injected. Injecting and healing take time, so it has four moments:
///
/// ```text
/// began()       time          lifted()        healed()
///    | injecting |  in force     |   healing    |
/// ```
#[derive(Clone, Copy, Debug)]
pub struct InjectedFault<'h> {
    /// Its id in the plan.
    pub id: FaultId,
    /// From when it was in force on all its nodes.
    pub time: Time,
    /// The nodes that it affected.
    pub nodes: &'h [NodeId],
    /// Its kind and its arguments.
    pub what: Injected<'h>,
    /// When and how it healed, if it did.
    pub healing: Option<(Time, Healed<'h>)>,
}

/// A fault that waited for a point that was not reached.
#[derive(Clone, Copy, Debug)]
pub struct MissedFault<'h> {
    /// When it stopped waiting.
    pub time: Time,
    /// The nodes whose calls counted.
    pub nodes: &'h [NodeId],
    /// Its point.
    pub what: PointMiss<'h>,
}

/// A fault that waited for a point.
#[derive(Clone, Copy, Debug)]
pub struct PointFault<'h> {
    /// Its id in the plan.
    pub id: FaultId,
    /// When it began, or stopped waiting.
    pub time: Time,
    /// The point; if that was missed, its name in the plan.
    pub point: &'h str,
    /// The occurrence of the point.
    pub nth: u64,
    /// Its injection, unless the point was missed.
    pub injected: Option<(InjectedFault<'h>, PointHit<'h>)>,
}

impl InjectedFault<'_> {
    /// The earliest known time of its injection. It may have terminated a node from then on.
    pub fn began(&self) -> Time {
        earlier(self.time, self.what.took())
    }

    /// When its healing began.
    pub fn lifted(&self) -> Option<Time> {
        self.healing.map(|(time, healed)| earlier(time, healed.took))
    }

    /// When its healing was complete.
    pub fn healed(&self) -> Option<Time> {
        self.healing.map(|(time, _)| time)
    }

    /// Whether it has healed with an effect.
    pub fn took_effect(&self) -> bool {
        self.healing.is_some_and(|(_, healed)| healed.took_effect)
    }
}

impl<'h> Faults<'h> {
    /// The fault with this id, if it was injected.
    pub fn get(&self, id: FaultId) -> Option<&InjectedFault<'h>> {
        self.injected.get(*self.positions.get(&id)?)
    }

    /// Those that began at a point or missed it, in the order of time.
    pub fn at_points(&self) -> Vec<PointFault<'h>> {
        let mut all = Vec::new();
        for fault in &self.injected {
            if let Some(hit @ PointHit { point, nth, .. }) = fault.what.hit() {
                all.push(PointFault {
                    id: fault.id,
                    time: fault.time,
                    point,
                    nth,
                    injected: Some((*fault, hit)),
                });
            }
        }
        for (&id, &MissedFault { time, what, .. }) in &self.missed {
            all.push(PointFault { id, time, point: what.point, nth: what.nth, injected: None });
        }
        all.sort_by_key(|fault| fault.time);
        all
    }

    pub(super) fn add(&mut self, id: FaultId, time: Time, nodes: &'h [NodeId], note: &RunNote<'h>) {
        match (note, self.positions.get(&id)) {
            (&RunNote::Injected(what), None) => {
                self.positions.insert(id, self.injected.len());
                self.injected.push(InjectedFault { id, time, nodes, what, healing: None });
            }
            (&RunNote::Healed(healed), Some(position)) => {
                self.injected[*position].healing = Some((time, healed));
            }
            (&RunNote::FaultFailed(reason), _) => {
                self.failed.insert(id, (time, reason));
            }
            (&RunNote::PointMissed(what), _) => {
                self.missed.insert(id, MissedFault { time, nodes, what });
            }
            _ => {}
        }
    }
}

fn earlier(time: Time, by: Duration) -> Time {
    time.since_start().saturating_sub(by).into()
}
