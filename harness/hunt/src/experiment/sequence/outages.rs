//! The injections of outages: one that outlasts the declared failover, an even split, and
//! restarts without peers.

use std::collections::BTreeSet;
use std::time::Duration;

use danso_engine::target::capabilities::Need;
use danso_sandbox::network::Ability;
use danso_vocab::{Injection, Rng, Value};

use super::request::FaultRequest;
use super::{CLUSTER_OPS, FIRST, LAG, OTHERS, SHORT_OUTAGE, Sequencer, names};
use crate::experiment::chain;

/// How long a node stays cut off after it is ready.
const ALONE: Duration = Duration::from_secs(3);

impl Sequencer {
    /// The chain with this number, for a cluster whose `start` takes so long, and a load of about this `time`.
    /// Empty if the test has no replicas, or allows none of the faults.
    ///
    /// # Errors
    /// If its faults cannot be injected here.
    pub(crate) fn outages(
        &self,
        number: usize,
        (start, time): (Duration, Duration),
        rng: &mut Rng,
    ) -> Result<Vec<Injection>, String> {
        // One of two nodes is already needed for a quorum.
        let is_replicated =
            |service: &&str| self.nodes_of(service).len() >= if self.overlaps { 2 } else { 3 };
        let services = self.nodes.iter().map(|node| self.service_of(*node)).filter(is_replicated);
        let Some(&service) = services.collect::<BTreeSet<_>>().iter().cycle().nth(number) else {
            return Ok(Vec::new());
        };
        let mut sequences = Vec::new();
        let kinds =
            ["partition", "pause"].into_iter().filter(|kind| self.allows(kind)).chain(self.outage);
        if let Some((failover, kind)) = self.stated_failover.zip(kinds.cycle().nth(number)) {
            let nodes = self.shuffled(service, rng);
            let step = self
                .step(kind, FIRST, failover * 5 / 4 + LAG)
                .with("nodes", "primaries")
                .with("primary", Value::Int(1));
            sequences.push(self.draw(
                vec![step.with("without-leader", nodes[0].to_string())],
                &nodes,
                rng,
            )?);
        }
        let (nodes, lasts) = (
            self.shuffled(service, rng),
            ALONE.max(self.stated_failover.unwrap_or_default() + LAG),
        );
        // Neither half of an even number has a majority.
        if self.overlaps
            && self.allows("partition")
            && nodes.len() > 2
            && nodes.len().is_multiple_of(2)
        {
            let halves = Value::List(nodes.chunks(nodes.len() / 2).map(names).collect());
            sequences.push(self.draw(
                vec![FaultRequest::new("partition", FIRST, lasts).with("groups", halves)],
                &nodes,
                rng,
            )?);
        }
        // Many nodes are never ready without their peers, so only every second chain waits for that.
        let (stage, alone) = match number % 2 {
            0 => ("healed", ALONE + Duration::from_secs((start * 2).as_secs() + 1)),
            _ => ("ready", ALONE),
        };
        let mut modes = ["reject", "drop"];
        modes.rotate_left(number.div_ceil(2) % 2);
        let is_possible = |mode: &&str| {
            *mode == "drop" || self.capabilities.have(Need::Link(Ability::Reject)).is_ok()
        };
        for mode in modes.into_iter().filter(is_possible).take(if time < alone * 2 { 1 } else { 2 })
        {
            if !(self.combines && self.outage.is_some() && self.allows("partition")) {
                continue;
            }
            let nodes = self.shuffled(service, rng);
            let restart = self.outage(FIRST, SHORT_OUTAGE).with("nodes", names(&nodes[..1]));
            let cut = FaultRequest::new("partition", OTHERS, alone)
                .with("mode", mode)
                .with("groups", Value::List(vec![names(&nodes[..1]), names(&nodes[1..])]));
            let steps = vec![
                restart.after_ops(CLUSTER_OPS).until(OTHERS, "injected"),
                cut.after(FIRST, "injected").until(FIRST, stage),
            ];
            sequences.push(self.draw(steps, &nodes, rng)?);
        }
        Ok(chain::link(sequences, chain::WARM_UP))
    }
}
