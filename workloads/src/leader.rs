//! Workload `leader`: clients campaign for leadership repeatedly, and ask for the current leader.
//!
//! A candidate that campaigns again while it leads stays leader; when the lease of a leader has
//! expired, another candidate can win with a greater term.
//!
//! **Closing.** One worker asks for the leader of each election. Where there is none, a new candidate
//! campaigns: only its term shows whether the system remembers the earlier ones.

use std::ops::Range;

use danso_checkers::locks::Leader;
use danso_vocab::{
    Call, Generator, OpSpec, Outcome, ParamError, ParamSpec, Params, Rng, Step, Value, WorkerInfo,
    Workload,
};

use crate::closing::RETRY_DELAY;
use crate::end_of_run::EndOfRun;
use crate::generators::weighted;
use crate::mix;

/// The workload.
pub const WORKLOAD: Workload = Workload {
    name: "leader",
    about: "two leaders in one term, decreasing terms",
    ops: OPS,
    params: PARAMS,
    generator: |params, info| Ok(Box::new(LeaderGenerator::new(params, info)?)),
    closing: |params, info| Ok(Box::new(LeaderClosing::new(params, info)?)),
    checkers: |_| vec![Box::new(Leader::new().linearizable())],
};

pub(crate) fn end_of_run(_: &Params) -> EndOfRun {
    EndOfRun::default()
}

const OPS: &[OpSpec] = &[
    OpSpec { f: "campaign", about: "become leader if there is none: the term", reads: false },
    OpSpec { f: "leader", about: "the leader and its term; nil if there is none", reads: true },
];

const PARAMS: &[ParamSpec] = &[
    ParamSpec { name: "elections", about: "elections in use", default: || 2.into() },
    ParamSpec { name: "lease-ms", about: "the lease of a leader", default: || 300.into() },
    ParamSpec {
        name: "mix",
        about: "how often to campaign and to ask for the leader, relative to each other",
        default: || Value::from_entries([("campaign", 1.into()), ("leader", 2.into())]),
    },
];

fn election(number: u64) -> Value {
    Value::Str(format!("e{number}"))
}

fn elections(params: &Params) -> Result<u64, ParamError> {
    params.int("elections", 1..=10_000).map(|elections| elections as u64)
}

/// The argument with which the candidate of this number campaigns.
fn candidacy(params: &Params, number: u32) -> Result<Value, ParamError> {
    let lease = params.millis("lease-ms", 1..=600_000)?.as_millis() as i64;
    Ok(Value::from_entries([("candidate", format!("p{number}").into()), ("ttl-ms", lease.into())]))
}

struct LeaderGenerator {
    elections: u64,
    weights: Vec<u64>,
    arg: Value,
}

impl LeaderGenerator {
    fn new(params: &Params, info: WorkerInfo) -> Result<LeaderGenerator, ParamError> {
        Ok(LeaderGenerator {
            elections: elections(params)?,
            weights: mix::weights(params, OPS)?,
            arg: candidacy(params, info.worker)?,
        })
    }
}

impl Generator for LeaderGenerator {
    fn next(&mut self, rng: &mut Rng) -> Step {
        let election = election(rng.shared_in_burst(|rng| rng.below(self.elections)));
        let op = weighted(&self.weights, rng).map_or("leader", |op| OPS[op].f);
        Step::Invoke(match op {
            "campaign" => Call::new("campaign", self.arg.clone()).on(election),
            _ => Call::new("leader", ()).on(election),
        })
    }
}

/// How often the closing phase campaigns in one election, at most.
const MAX_CAMPAIGNS: u32 = 5;

/// Asks for the leader of each election, and campaigns if there is none. Only the first worker does it.
struct LeaderClosing {
    elections: Range<u64>,
    arg: Value,
    max_campaigns: u32,
    /// The campaigns so far in the current election, and whether the next call is another one.
    campaigns: u32,
    is_vacant: bool,
    pause: bool,
}

impl LeaderClosing {
    fn new(params: &Params, info: WorkerInfo) -> Result<LeaderClosing, ParamError> {
        let count = elections(params)?;
        Ok(LeaderClosing {
            elections: 0..if info.worker == 0 { count } else { 0 },
            // No worker has this number, so it cannot share a term with a leader of the load.
            arg: candidacy(params, info.workers)?,
            max_campaigns: if mix::has(params, "campaign") { MAX_CAMPAIGNS } else { 0 },
            campaigns: 0,
            is_vacant: false,
            pause: false,
        })
    }
}

impl Generator for LeaderClosing {
    fn next(&mut self, _: &mut Rng) -> Step {
        if self.elections.is_empty() {
            return Step::Done;
        }
        if std::mem::take(&mut self.pause) {
            return Step::Wait(RETRY_DELAY);
        }
        let call = if self.is_vacant {
            Call::new("campaign", self.arg.clone())
        } else {
            Call::new("leader", ())
        };
        Step::Invoke(call.on(election(self.elections.start)))
    }

    fn observe(&mut self, _: &Call, outcome: &Outcome) {
        let has_campaigned = std::mem::take(&mut self.is_vacant);
        self.campaigns += u32::from(has_campaigned);
        // After a campaign that did not succeed it asks again: a late one of the load may have won.
        let Outcome::Ok(result) = outcome else {
            self.pause = true;
            return;
        };
        let has_leader = result.get("leader").is_some_and(|leader| !leader.is_nil());
        self.is_vacant = !has_campaigned && !has_leader && self.campaigns < self.max_campaigns;
        if !self.is_vacant {
            (self.elections.start, self.campaigns) = (self.elections.start + 1, 0);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn candidates_stand_in_their_own_name() {
        let params = Params::complete(PARAMS, &BTreeMap::new()).unwrap();
        let info = WorkerInfo { worker: 3, workers: 4, nodes: 3 };
        let mut load = (WORKLOAD.generator)(&params, info).unwrap();
        let mut rng = Rng::new(5);
        let mut stood = 0;
        for _ in 0..300 {
            let Step::Invoke(call) = load.next(&mut rng) else { panic!("it never ends") };
            if call.f == "campaign" {
                stood += 1;
                assert_eq!(call.arg.get("candidate"), Some(&Value::from("p3")));
            }
        }
        assert!((50..150).contains(&stood), "{stood}");
    }

    /// The operations of the closing phase of one election.
    fn closing(leader: Value, campaign: &Outcome) -> Vec<String> {
        let params = Params::complete(PARAMS, &[("elections".to_owned(), 1.into())].into());
        let info = WorkerInfo { worker: 0, workers: 2, nodes: 1 };
        let mut closing = LeaderClosing::new(&params.unwrap(), info).unwrap();
        let (leader, mut made) = (Outcome::Ok(leader), Vec::new());
        loop {
            match closing.next(&mut Rng::new(0)) {
                Step::Invoke(call) => {
                    closing.observe(&call, if call.f == "leader" { &leader } else { campaign });
                    made.push(call.f.into_owned());
                }
                Step::Wait(_) => {}
                Step::Done => return made,
            }
        }
    }

    #[test]
    fn the_end_campaigns_only_without_a_leader_and_not_for_ever() {
        let leader = Value::from_entries([("term", 1.into()), ("leader", "p0".into())]);
        let (won, lost) = (Outcome::Ok(leader.clone()), Outcome::Fail("led".into()));
        assert_eq!(closing(leader, &lost), ["leader"]);
        assert_eq!(closing(Value::Nil, &won), ["leader", "campaign"]);
        let attempts = ["leader", "campaign"].repeat(MAX_CAMPAIGNS as usize);
        assert_eq!(closing(Value::Nil, &lost), [attempts, vec!["leader"]].concat());
    }
}
