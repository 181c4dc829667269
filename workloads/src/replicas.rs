//! The closing phase of workloads that are judged by the final state of the replicas: it reads
//! every key at every replica after the time to settle.

use std::time::Duration;

use danso_vocab::{Call, Generator, Outcome, ParamError, ParamSpec, Params, Rng, Step, WorkerInfo};

use crate::closing::FinalReads;
use crate::closing_round::Round;
use crate::every_node::at_every_home;

/// How long replicas have to converge after everything has healed.
pub(crate) const SETTLE: ParamSpec = ParamSpec {
    name: "settle",
    about: "ms that replicas have to converge after all faults have healed. Without it, the \
            final reads are repeated until `expect.deadline`",
    default: || 3_000.into(),
};

/// The value of [`SETTLE`].
pub(crate) fn settle(params: &Params) -> Result<Duration, ParamError> {
    params.millis(SETTLE.name, 0..=120_000)
}

/// The closing generator that makes these reads at every replica.
pub(crate) fn closing(
    reads: Vec<Call>,
    params: &Params,
    info: WorkerInfo,
) -> Result<Box<dyn Generator>, ParamError> {
    let settle = Round::from_params(params).is_none().then(|| settle(params)).transpose()?;
    Ok(at_every_home(info, &|info, is_own| match settle {
        Some(settle) if is_own => Box::new(ReadReplicas::new(reads.clone(), settle, info)),
        _ => Box::new(FinalReads::at_home(info, reads.clone())),
    }))
}

/// Number of reads, evenly spread over the time to settle, that only measure how long replicas take
/// to converge.
const PROBE_ROUNDS: u32 = 6;

/// Number of keys read each time.
const KEYS_PER_PROBE: usize = 16;

/// How often a failed final read is retried, and the pause before each retry.
const MAX_RETRIES: u32 = 5;
const RETRY_DELAY: Duration = Duration::from_millis(200);

/// Reads some keys several times while the replicas settle, and all of them at the end. One worker
/// of each node does it.
struct ReadReplicas {
    reads: Vec<Call>,
    pause: Duration,
    /// The number of the current round of reads; the last round is the final one.
    round: u32,
    next: usize,
    failed: u32,
    wait: Option<Duration>,
}

impl ReadReplicas {
    /// Makes these reads if this is the first worker of its node.
    fn new(reads: Vec<Call>, settle: Duration, info: WorkerInfo) -> ReadReplicas {
        let round = if info.is_first_at_home() { 0 } else { PROBE_ROUNDS + 1 };
        ReadReplicas {
            reads,
            pause: settle / PROBE_ROUNDS + Duration::from_nanos(1),
            round,
            next: 0,
            failed: 0,
            wait: None,
        }
    }
}

impl Generator for ReadReplicas {
    fn next(&mut self, _: &mut Rng) -> Step {
        if let Some(wait) = self.wait.take() {
            return Step::Wait(wait);
        }
        if self.round > PROBE_ROUNDS {
            return Step::Done;
        }
        let read = if self.round < PROBE_ROUNDS { KEYS_PER_PROBE } else { usize::MAX };
        match self.reads.get(self.next).filter(|_| self.next < read) {
            Some(call) => Step::Invoke(call.clone()),
            None => {
                (self.round, self.next) = (self.round + 1, 0);
                match self.round > PROBE_ROUNDS {
                    true => Step::Done,
                    false => Step::Wait(self.pause),
                }
            }
        }
    }

    fn observe(&mut self, _: &Call, outcome: &Outcome) {
        let again = self.round == PROBE_ROUNDS && self.failed < MAX_RETRIES;
        if again && !matches!(outcome, Outcome::Ok(_)) {
            self.failed += 1;
            self.wait = Some(RETRY_DELAY);
        } else {
            self.failed = 0;
            self.next += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use danso_vocab::Value;

    use super::*;

    fn closing(worker: u32, settle: Duration) -> ReadReplicas {
        let reads = (0..20).map(|key| Call::new("read", ()).on(key)).collect();
        ReadReplicas::new(reads, settle, WorkerInfo { worker, workers: 5, nodes: 3 })
    }

    #[test]
    fn one_worker_a_node_reads_everything_after_the_time_to_settle() {
        let settle = Duration::from_millis(3_001);
        for worker in 0..3 {
            let (mut closing, mut rng) = (closing(worker, settle), Rng::new(1));
            let (mut waited, mut finals) = (Duration::ZERO, Vec::new());
            loop {
                match closing.next(&mut rng) {
                    Step::Done => break,
                    Step::Wait(time) => {
                        waited += time;
                        finals.clear();
                    }
                    Step::Invoke(call) => {
                        finals.extend(call.key.clone());
                        closing.observe(&call, &Outcome::Ok(Value::Nil));
                    }
                }
            }
            assert!(waited >= settle, "{waited:?}");
            assert_eq!(finals, (0..20).map(Value::Int).collect::<Vec<_>>());
        }
        assert_eq!(closing(3, settle).next(&mut Rng::new(1)), Step::Done);
    }

    #[test]
    fn a_final_read_that_fails_is_tried_again() {
        let (mut closing, mut rng) = (closing(0, Duration::ZERO), Rng::new(1));
        let mut tries = [0; 20];
        loop {
            match closing.next(&mut rng) {
                Step::Done => break,
                Step::Wait(_) => {}
                Step::Invoke(call) => {
                    let key = call.key.as_ref().and_then(Value::int).unwrap() as usize;
                    tries[key] += 1;
                    closing.observe(&call, &Outcome::Fail("refused".into()));
                }
            }
        }
        assert_eq!(tries[0], PROBE_ROUNDS + 1 + MAX_RETRIES);
        assert_eq!(tries[19], 1 + MAX_RETRIES);
    }
}
