//! [`Scenario`]: a test, and what its system does wrong.

use std::time::Duration;

use danso_vocab::{Call, NodeId, Rng, Value};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Symptom {
    Outage,
    UnclearError,
    Hang,
    Refusal,
    DroppedWrite,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Scope {
    Everything,
    Writes,
    Node(NodeId),
    Key(i64),
}

impl Scope {
    pub(super) fn includes(self, call: &Call, node: NodeId) -> bool {
        match self {
            Scope::Everything => true,
            Scope::Writes => call.f == "write",
            Scope::Node(own) => node == own,
            Scope::Key(key) => call.key == Some(Value::Int(key)),
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Defect {
    pub(super) symptom: Symptom,
    pub(super) scope: Scope,
    /// It affects every nth call of each kind at each node.
    pub(super) every: u64,
    /// It begins when the node of this kill is ready again. Without one, after a second of load.
    pub(super) after: Option<usize>,
    /// `None` for ever.
    pub(super) lasts: Option<Duration>,
}

/// What a correct system may do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Quirk {
    /// After a restart, it fails again after each doubling of a delay, for half of the deadline.
    Backoff,
    /// After a restart, the first call of each client fails.
    StaleConnections,
    /// After a restart, it needs half of the deadline from its first call.
    RecoversWhenCalled,
    /// It is down for 300 ms at each of these times, without a fault.
    Elections([Duration; 2]),
    /// Every hundredth call times out.
    OccasionalTimeouts,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Kill {
    pub(super) kind: &'static str,
    pub(super) node: NodeId,
    pub(super) at: Duration,
    pub(super) healed: Duration,
    /// When its node passes the probe again.
    pub(super) ready: Duration,
}

#[derive(Clone, Debug)]
pub(super) struct Scenario {
    pub(super) seed: u64,
    pub(super) nodes: u16,
    pub(super) workers: u32,
    pub(super) keys: i64,
    pub(super) rate: u32,
    pub(super) load: Duration,
    pub(super) latency: Duration,
    pub(super) timeout: Duration,
    pub(super) deadline: Duration,
    pub(super) is_promised: bool,
    pub(super) skips_idle: bool,
    pub(super) refusals: Option<Vec<String>>,
    pub(super) kills: Vec<Kill>,
    pub(super) defect: Option<Defect>,
    pub(super) quirk: Option<Quirk>,
}

pub(super) const fn ms(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

impl Kill {
    pub(super) fn at(at: Duration) -> Kill {
        Kill { kind: "kill", node: NodeId(1), at, healed: at + ms(300), ready: at + ms(400) }
    }
}

impl Scenario {
    /// One correct node with two clients, and a deadline of 4 s.
    pub(super) fn plain() -> Scenario {
        Scenario {
            seed: 1,
            nodes: 1,
            workers: 2,
            keys: 2,
            rate: 20,
            load: ms(12_000),
            latency: ms(2),
            timeout: ms(1_000),
            deadline: ms(4_000),
            is_promised: true,
            skips_idle: false,
            refusals: None,
            kills: Vec::new(),
            defect: None,
            quirk: None,
        }
    }

    pub(super) fn random(seed: u64) -> Scenario {
        let rng = &mut Rng::new(seed);
        let nodes = rng.between(1, 3) as u16;
        let (load, deadline) = (ms(rng.between(5_000, 12_000)), ms(rng.between(2_000, 8_000)));
        let mut scenario = Scenario {
            seed,
            nodes,
            workers: u32::from(nodes) * rng.between(1, 3) as u32,
            keys: rng.between(2, 5).cast_signed(),
            rate: u32::from(nodes) * rng.between(20, 40) as u32,
            load,
            latency: ms(rng.between(1, 15)),
            timeout: ms(rng.between(100, 500)),
            deadline,
            is_promised: rng.chance(3, 4),
            skips_idle: rng.chance(1, 4),
            ..Scenario::plain()
        };
        // The last kill often ends with the load.
        let last = if rng.chance(1, 2) {
            load - ms(rng.between(300, 600))
        } else {
            between(rng, ms(3_500), load - ms(300))
        };
        let times = [between(rng, ms(2_000), ms(2_500)), last];
        for at in times.into_iter().skip(rng.below(3) as usize) {
            let node = NodeId(rng.between(1, nodes.into()) as u16);
            scenario.kills.push(Kill {
                node,
                ready: at + ms(rng.between(300, 900)),
                ..Kill::at(at)
            });
        }
        if rng.chance(2, 3) {
            scenario.defect = Some(scenario.random_defect(rng));
        } else {
            let elections = [(); 2].map(|()| between(rng, ms(500), load));
            let quirks = [
                Quirk::Backoff,
                Quirk::StaleConnections,
                Quirk::RecoversWhenCalled,
                Quirk::Elections(elections),
                Quirk::OccasionalTimeouts,
            ];
            scenario.quirk = rng.pick(&quirks).copied();
        }
        scenario
    }

    fn random_defect(&self, rng: &mut Rng) -> Defect {
        use Symptom::{DroppedWrite, Hang, Outage, Refusal, UnclearError};
        let symptom =
            *rng.pick(&[Outage, Outage, UnclearError, Hang, Refusal, DroppedWrite]).unwrap();
        let node = Scope::Node(NodeId(rng.between(1, self.nodes.into()) as u16));
        let scope = *rng.pick(&[Scope::Everything, Scope::Writes, node, Scope::Key(0)]).unwrap();
        Defect {
            symptom,
            scope: if symptom == Refusal { Scope::Writes } else { scope },
            every: *rng.pick(&[1, 1, 1, 2, 5, 20]).unwrap(),
            after: rng.pick(&Vec::from_iter(0..self.kills.len())).copied(),
            lasts: *rng
                .pick(&[None, None, Some(self.deadline * 3), Some(self.deadline * 6 / 10)])
                .unwrap(),
        }
    }

    /// From when until when its defect applies.
    pub(super) fn span_of(&self, defect: Defect) -> (Duration, Duration) {
        let from = defect.after.map_or(ms(1_000), |kill| self.kills[kill].ready);
        (from, defect.lasts.map_or(Duration::MAX, |lasts| from + lasts))
    }
}

fn between(rng: &mut Rng, low: Duration, high: Duration) -> Duration {
    ms(rng.between(low.as_millis() as u64, high.as_millis() as u64))
}
