//! The injections of an experiment at a call between services.

use std::time::Duration;

use danso_vocab::point::{CLIENTS, PEER, Point};
use danso_vocab::{Injection, NodeId, Plan, Rng};

use super::request::FaultRequest;
use super::{FEW_OPS, FIRST, NO_OUTAGE, POINT, Sequencer, names};
use crate::experiment::site::{Experiment, PointAction, Situation};

/// The least time for which a message is held: long enough for other clients to overtake it.
const HOLD: Duration = Duration::from_millis(300);
/// The retries of a call that fail as well, and how long each is awaited.
const RETRIES: [&str; 2] = ["second", "third"];
const RETRY_WAIT: Duration = Duration::from_secs(1);

impl Sequencer {
    /// The nodes of the role in the name of a call, and those of them that may be killed.
    pub(crate) fn ends(&self, role: &str) -> [Vec<NodeId>; 2] {
        let has_role = |node: &NodeId| {
            self.capabilities.roles.of(*node).unwrap_or(PEER).replace(char::is_whitespace, "_")
                == role
        };
        let all: Vec<NodeId> = self.nodes.iter().copied().filter(has_role).collect();
        let mortal = all.iter().copied().filter(|node| !self.spared.contains(node)).collect();
        [all, mortal]
    }

    /// Whether one end of a call is a client of the workload.
    pub(crate) fn has_client(&self, call: &Point) -> bool {
        call.names_clients() && self.ends(CLIENTS)[0].is_empty()
    }

    /// Whether the test allows an action at a call that has a client. Crash points cover the kills of its
    /// node, and danso itself closes a client that waits too long.
    pub(crate) fn allows_at_client(&self, action: PointAction) -> bool {
        self.capabilities.aims_at_clients
            && !action.is_crash()
            && !matches!(action, PointAction::HalfOpen | PointAction::OutlastPoll)
    }

    /// The sequence of an experiment at a call in a run of `plan`. It waits at most `reach.wait`.
    ///
    /// # Errors
    /// If its faults cannot be injected here.
    pub(crate) fn at_call(
        &self,
        experiment: &Experiment,
        once_per_op: bool,
        plan: &Plan,
        rng: &mut Rng,
    ) -> Result<Vec<Injection>, String> {
        let Experiment { site, reach, action, turn, .. } = experiment;
        let (caller, callee, _) = site.point.as_request().ok_or("it is not a call")?;
        // The call of a client is a point of its callee.
        let is_from_client = self.has_client(&site.point) && caller == CLIENTS;
        let [callers, mortal] = self.ends(if is_from_client { callee } else { caller });
        // A client has drawn its next key before the hold begins, so it needs two more turns.
        let period =
            plan.load.rate.map(|rate| Duration::from_secs(1) * plan.load.workers() / rate.max(1));
        let hold =
            (period.unwrap_or_default() * 5 / 2).max(HOLD) * if turn % 4 == 3 { 3 } else { 1 };
        let lasts = match action {
            PointAction::HoldRequest | PointAction::HoldReply | PointAction::DeliverLate => {
                hold.min((self.timeout / 2).max(HOLD))
            }
            PointAction::OutlastRequest | PointAction::OutlastReply => HOLD,
            // A later write must overtake it before the poll. Its client must still get the reply,
            // or the write may be lost without an anomaly.
            PointAction::OutlastPoll => {
                (hold + reach.poll_period.unwrap_or_default()).min(self.timeout * 4 / 5)
            }
            _ => NO_OUTAGE,
        };
        let kills_caller = action.is_crash() && !action.kills_callee();
        let step = |label| {
            FaultRequest::new(action.kind(), label, lasts)
                .with("point", site.point.to_string())
                .with("reached-by", names(if kills_caller { &mortal } else { &callers }))
        };
        let mut fault = step(POINT).with("once-per-op", once_per_op).time("armed-for", reach.wait);
        fault = match action {
            PointAction::ReplyReset | PointAction::FailedRetries | PointAction::CloseAfterReply => {
                fault
            }
            PointAction::ReplyFin => fault.with("close", "fin"),
            PointAction::HalfOpen => fault.with("close", action.word()),
            PointAction::OutlastRequest => fault.with("outlast", true),
            PointAction::OutlastReply => fault.with("outlast", true).with("message", "reply"),
            action if action.is_at_reply() => fault.with("message", "reply"),
            _ => fault,
        };
        if action.kills_callee() {
            fault = fault.with("nodes", "callee");
        }
        let mut steps = match site.situation {
            Situation::Restart => {
                let restart = self.outage(FIRST, NO_OUTAGE).with("nodes", names(&mortal[..1]));
                vec![restart.after_ops(FEW_OPS), fault.after(FIRST, "injected")]
            }
            _ => vec![fault.after_ops(FEW_OPS)],
        };
        if *action == PointAction::FailedRetries {
            let retry = |(previous, label)| {
                step(label).after(previous, "injected").time("armed-for", RETRY_WAIT)
            };
            steps
                .extend([POINT, RETRIES[0]].into_iter().zip(RETRIES).take(1 + turn % 2).map(retry));
        }
        // Only a kill has to spare nodes.
        let mut affected = self.nodes.clone();
        affected.retain(|node| !action.is_crash() || !self.spared.contains(node));
        self.draw(steps, &affected, rng)
    }
}
