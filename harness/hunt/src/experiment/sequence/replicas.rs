//! The injections of a rotating majority, and those of actions over slow links.
//!
//! In each round of a rotation a minority is away. After a few acknowledged operations it returns, and
//! the nodes that have stayed longest leave. Only one node is in both majorities, so that one has to
//! lead, without a restart that would repair its memory. This needs neither a probe nor a failover time.

use std::collections::BTreeSet;
use std::time::Duration;

use danso_engine::target::capabilities::Need;
use danso_sandbox::network::Ability;
use danso_vocab::{Injection, NodeId, Rng, Value};

use super::request::FaultRequest;
use super::{FEW_OPS, FIRST, NO_OUTAGE, OTHERS, SHORT_OUTAGE, Sequencer, minority, names};
use crate::experiment::chain;

/// More actions than fit into the load of most systems.
const ACTIONS: usize = 36;
/// The bounds of the operations of a round.
const ROUND_OPS: (u64, u64) = (3, 20);
/// The delay of all links, so that messages are in flight whenever a fault begins.
const LATENCY: Duration = Duration::from_millis(5);
/// A node is killed at one of this many syncs, which include those of a vote and a first entry.
const SYNCS: u64 = 10;
/// The delays of a slow link, as parts of the failover time.
const SLOW_DIVISORS: [u32; 3] = [12, 5, 25];

impl Sequencer {
    /// Style 0 restarts no node, 1 kills nodes at their syncs, 2 has all kinds of absence, and 3 is
    /// as 1 with random minorities. Empty if the test allows no rotation.
    ///
    /// # Errors
    /// If its faults cannot be injected here.
    pub(crate) fn rotation(
        &self,
        style: usize,
        syncs: &dyn Fn(&str) -> bool,
        load: Duration,
        rng: &mut Rng,
    ) -> Result<Vec<Injection>, String> {
        let services = self.nodes.iter().map(|node| self.service_of(*node));
        let services =
            Vec::from_iter(services.filter(|it| self.has_quorums(it)).collect::<BTreeSet<_>>());
        let mut kinds: Vec<&str> =
            ["partition", "hold", "pause"].into_iter().filter(|it| self.allows(it)).collect();
        kinds.extend(self.outage.filter(|_| style == 2 || kinds.is_empty()));
        let Some(service) = rng.pick(&services).filter(|_| !kinds.is_empty()) else {
            return Ok(Vec::new());
        };
        kinds.extend(Some("delay").filter(|it| style == 2 && self.allows(it)));
        let varies = style == 2 && self.capabilities.have(Need::Link(Ability::OneWay)).is_ok();
        let crashes = style % 2 == 1 && self.outage.is_some() && syncs(service);
        let (mut nodes, mut steps) = (self.shuffled(service, rng), Vec::new());
        if self.allows("delay") {
            steps.push(delay("latency", load, LATENCY).with("nodes", names(&nodes)));
        }
        let (count, label) = (minority(&nodes), |round| format!("round{round}"));
        // The load lasts until the last round, and each takes about a second.
        let rounds = load.as_secs() as usize;
        for round in 0..rounds {
            nodes.rotate_left(count);
            if style == 3 {
                let present = nodes.len() - count;
                rng.shuffle(&mut nodes[..present]);
            }
            let kind = kinds[rng.below(kinds.len() as u64) as usize];
            // In a test file, a fault never has an earlier time than the one that it follows.
            let mut step = absence(kind, &label(round), nodes.split_at(count), varies, rng)
                .time("at", chain::WARM_UP);
            let ops = rng.between(ROUND_OPS.0, ROUND_OPS.1).cast_signed();
            step = match round.checked_sub(1).map(label) {
                Some(previous) if crashes && rng.chance(2, 3) => {
                    let name = format!("crash{round}");
                    let crash = self.outage(&name, NO_OUTAGE).after(&previous, "injected");
                    let crash = crash
                        .time("at", chain::WARM_UP)
                        .with("point", "fsync *")
                        .with("nth", rng.between(1, SYNCS).cast_signed());
                    let crash =
                        crash.with("nodes", names(&nodes[count..=count])).time("hold", LATENCY * 6);
                    steps.push(if rng.chance(1, 2) { crash.after_ops(ops) } else { crash });
                    step.after(&name, "injected")
                }
                Some(previous) => step.after(&previous, "injected").after_ops(ops),
                None => step,
            };
            steps.push(match round + 1 {
                next if next == rounds => step.with("ends-load", true),
                next => step.until(&label(next), "injected"),
            });
        }
        self.draw(steps, &nodes, rng)
    }

    /// Performs each action several times while the links of the leader are slow in one direction.
    ///
    /// # Errors
    /// If its faults cannot be injected here.
    pub(crate) fn slow_actions(&self, rng: &mut Rng) -> Result<Vec<Injection>, String> {
        let nodes: Vec<NodeId> =
            self.nodes.iter().copied().filter(|it| !self.spared.contains(it)).collect();
        if !self.allows("delay") || !self.allows("action") || !self.overlaps || nodes.len() < 2 {
            return Ok(Vec::new());
        }
        let actions = &self.capabilities.actions;
        let mut sequences = Vec::new();
        for (round, action) in actions.iter().cycle().take(ACTIONS).enumerate() {
            let turn = round / actions.len();
            let by = self.failover() / SLOW_DIVISORS[turn % SLOW_DIVISORS.len()];
            let slow = delay(FIRST, by * 2, by)
                .with("direction", if turn % 4 == 3 { "out" } else { "in" });
            let slow = slow
                .with("nodes", "primaries")
                .with("without-leader", nodes[round % nodes.len()].to_string());
            let action =
                FaultRequest::new("action", OTHERS, SHORT_OUTAGE).with("name", &*action.name);
            let steps = vec![
                slow.after_ops(FEW_OPS).until(OTHERS, "healed"),
                action.after(FIRST, "injected"),
            ];
            sequences.push(self.draw(steps, &nodes, rng)?);
        }
        Ok(chain::link(sequences, chain::WARM_UP))
    }
}

fn delay(label: &str, lasts: Duration, by: Duration) -> FaultRequest {
    FaultRequest::new("delay", label, lasts).time("by", by).time("jitter", NO_OUTAGE)
}

/// The fault that separates some nodes from the others; with `varies`, perhaps in one direction only.
fn absence(
    kind: &str,
    label: &str,
    (away, others): (&[NodeId], &[NodeId]),
    varies: bool,
    rng: &mut Rng,
) -> FaultRequest {
    let step = FaultRequest::new(kind, label, NO_OUTAGE);
    match kind {
        "partition" if varies && rng.chance(1, 3) => {
            step.with("shape", "one-way").with("nodes", names(away)).with("with", names(others))
        }
        "partition" => step.with("groups", Value::List(vec![names(away), names(others)])),
        // A follower that lags.
        "delay" => {
            delay(label, NO_OUTAGE, SHORT_OUTAGE).with("nodes", names(away)).with("direction", "in")
        }
        "hold" => {
            step.with("nodes", names(away)).with("with", names(others)).with("direction", "both")
        }
        _ => step.with("nodes", names(away)),
    }
}
