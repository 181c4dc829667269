//! Runs of a workload against a store in memory, for tests.

use danso_vocab::event::note;
use danso_vocab::{
    Call, Event, Finding, History, Limits, NodeId, Note, Outcome, Params, Process, Rng, Step, Time,
    Value, WorkerInfo, Workload,
};

/// The duration of a call, in ns.
const LATENCY: u64 = 10_000_000;

/// The latest end of the closing phase, after that of the load.
const CLOSING_TIME: u64 = 20_000_000_000;

/// A test with three nodes.
pub(crate) struct Simulation {
    workload: &'static Workload,
    params: Params,
    workers: u32,
}

impl Simulation {
    pub(crate) fn new(workload: &'static Workload, given: &[(&str, Value)], workers: u32) -> Self {
        let given = given.iter().map(|(name, value)| ((*name).to_owned(), value.clone()));
        let params = Params::complete(workload.params, &given.collect()).unwrap();
        Simulation { workload, params, workers }
    }

    /// The history of a load of this many seconds and of the closing phase, and the worst
    /// finding of the checkers. Each call takes effect at its invocation.
    pub(crate) fn run(
        &self,
        seconds: u64,
        store: &mut dyn FnMut(&Call, NodeId, Time) -> Outcome,
    ) -> (History, Finding) {
        let (workers, load) = (self.workers, seconds * 1_000_000_000);
        let mut processes: Vec<u32> = (0..workers).collect();
        let (mut events, mut rng) = (Vec::new(), Rng::new(1));
        let closing = (self.workload.closing, load + 2 * LATENCY, load + CLOSING_TIME);
        events.push((Time(closing.1), Event::Note(Note::new(note::PHASE, note::CLOSING))));
        for (make, start, end) in [(self.workload.generator, 0, load), closing] {
            let infos = (0..workers).map(|worker| WorkerInfo { worker, workers, nodes: 3 });
            let begin = |info| (start, info, make(&self.params, info).unwrap());
            let mut all: Vec<_> = infos.map(begin).collect();
            while let Some((now, info, generator)) =
                all.iter_mut().filter(|it| it.0 < end).min_by_key(|it| it.0)
            {
                match generator.next(&mut rng) {
                    Step::Done => *now = end,
                    Step::Wait(pause) => *now += pause.as_nanos() as u64,
                    Step::Invoke(call) => {
                        let number = &mut processes[info.worker as usize];
                        let (process, node) =
                            (Process(*number), generator.node().unwrap_or(info.home()));
                        let outcome = store(&call, node, Time(*now));
                        generator.observe(&call, &outcome);
                        *number += if let Outcome::Info(_) = outcome { workers } else { 0 };
                        events
                            .push((Time(*now), Event::Invoke { process, node: Some(node), call }));
                        events.push((Time(*now + LATENCY), Event::Complete { process, outcome }));
                        *now += LATENCY + 1;
                    }
                }
            }
        }
        events.sort_by_key(|(time, _)| *time);
        let history = History::from_events(events).unwrap();
        let checkers = (self.workload.checkers)(&self.params);
        let findings = checkers.iter().map(|checker| checker.check(&history, &Limits::default()));
        let finding = findings.max_by_key(|finding| finding.verdict).unwrap();
        (history, finding)
    }
}
