//! For how much of the load the nodes served. This is a measurement, and decides no verdict.
//!
//! A node does not serve while it is down, starts or is paused, nor from an operation that it did not
//! answer until the next one that succeeds.

use std::time::Duration;

use danso_record::Timeline;
use danso_record::errors::is_transient;
use danso_record::fault::awaits_nodes;
use danso_record::notes::NodeNote;
use danso_record::timeline::NodeEvent;
use danso_vocab::{History, NodeId, Plan, Status, Time};

use crate::plan::Operation;

/// The reasons for which a node does not serve.
#[derive(Clone, Copy)]
enum OutageKind {
    Down,
    Paused,
    Errors,
}

/// The periods in which a node does not serve.
#[derive(Clone, Default)]
struct Outages {
    /// The start of the current one of each cause.
    open: [Option<Time>; 3],
    closed: Vec<(Time, Time)>,
}

impl Outages {
    fn set(&mut self, cause: OutageKind, applies: bool, time: Time) {
        let open = &mut self.open[cause as usize];
        if applies {
            open.get_or_insert(time);
        } else {
            self.closed.extend(open.take().map(|start| (start, time)));
        }
    }

    /// The time in this period that none of them covers.
    fn uncovered(mut self, (mut from, until): (Time, Time)) -> Duration {
        self.closed.extend(self.open.into_iter().flatten().map(|start| (start, until)));
        self.closed.sort_unstable();
        let mut total = Duration::ZERO;
        for (start, end) in self.closed {
            total += start.min(until) - from;
            from = from.max(end);
        }
        total + (until - from)
    }
}

/// The mean time for which the nodes served during `load`.
pub(crate) fn mean_time(
    history: &History,
    timeline: &Timeline<'_>,
    plan: &Plan,
    ops: &[Operation],
    load: (Time, Time),
) -> Duration {
    let mut nodes = vec![Outages::default(); usize::from(plan.target.nodes())];
    let all = NodeId::all(plan.target.nodes());
    let mut set = |ids: &[NodeId], cause, applies, time| {
        for id in ids {
            nodes.get_mut(id.index()).into_iter().for_each(|node| node.set(cause, applies, time));
        }
    };
    let is_probed = awaits_nodes(&plan.schedule);
    for &NodeEvent { time, nodes, what } in
        timeline.nodes.events.iter().filter(|event| event.time >= load.0)
    {
        match what {
            _ if what.is_end() => {
                set(nodes, OutageKind::Down, true, time);
                set(nodes, OutageKind::Paused, false, time);
            }
            NodeNote::Up => set(nodes, OutageKind::Down, is_probed, time),
            NodeNote::Ready => set(nodes, OutageKind::Down, false, time),
            NodeNote::Paused => set(nodes, OutageKind::Paused, true, time),
            NodeNote::Resumed => set(nodes, OutageKind::Paused, false, time),
            _ => {}
        }
    }
    for op in history.ops().take_while(|op| op.inv_time() < load.1) {
        let may_be_refusal = op.status() == Status::Fail
            && !op.reason().is_some_and(is_transient)
            && !ops.iter().any(|spec| spec.reads && spec.f == op.f());
        if !may_be_refusal {
            let node = op.node();
            let ids = if node.is_some() { node.as_slice() } else { &all };
            set(ids, OutageKind::Errors, !op.is_ok(), op.inv_time());
        }
    }
    let total: Duration = nodes.into_iter().map(|node| node.uncovered(load)).sum();
    total / u32::from(plan.target.nodes().max(1))
}

#[cfg(test)]
mod tests {
    use danso_vocab::event::note;
    use danso_vocab::{Call, Event, Note, Outcome, Process, Value};

    use super::super::tests::plan;
    use super::*;

    #[test]
    fn overlapping_outages_count_once() {
        let state =
            |at, f, node| vec![(Time(at), Event::Note(Note::new(f, ()).nodes([NodeId(node)])))];
        let op = |at, outcome| {
            let (process, call) = (Process(0), Call::new("write", 1));
            let invoke = Event::Invoke { process, node: Some(NodeId(1)), call };
            vec![(Time(at), invoke), (Time(at + 1), Event::Complete { process, outcome })]
        };
        let events = [
            op(50, Outcome::Fail("mismatch".into())),
            state(100, note::NODE_DOWN, 1),
            op(150, Outcome::Fail("no-connection".into())),
            state(200, note::NODE_UP, 1),
            op(500, Outcome::Ok(Value::Nil)),
            state(800, note::NODE_PAUSED, 2),
        ];
        let history = History::from_events(events.concat()).unwrap();
        let mean = mean_time(
            &history,
            &Timeline::new(&history),
            &plan(vec![]),
            &[],
            (Time(0), Time(1_000)),
        );
        assert_eq!(mean.as_nanos(), (600 + 800 + 1_000) / 3);
    }
}
