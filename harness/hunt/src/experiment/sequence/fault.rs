//! The fault with which an action is carried out.

use std::time::Duration;

use danso_vocab::Rng;
use danso_vocab::point::CallKind;

use super::request::FaultRequest;
use super::{AGAIN, LAG, NO_OUTAGE, POINT, SHORT_OUTAGE, Sequencer};
use crate::experiment::conditions::{MODEL, POSIX};
use crate::experiment::site::{Experiment, PointAction};

/// The bounds of a stall. It must outlast the failover, and the leases that began before it.
const STALL: (Duration, Duration) = (Duration::from_millis(1_500), Duration::from_secs(12));
/// How long a call is held before a crash. The other threads need a moment to acknowledge, but many
/// systems also have a thread that saves their state every 100 ms or so.
const HOLDS_MS: [u64; 8] = [10, 15, 20, 20, 30, 30, 60, 200];
/// The writes that survive successive power failures at a site, under each disk model. The first two
/// of `posix` tear no write.
const JOURNAL_SUBSETS: [&str; 8] =
    ["prefix", "suffix", "metadata", "one-lost", "random", "data", "one-lost", "random"];
const POSIX_SUBSETS: [&str; 6] = ["none", "metadata", "one-lost", "random", "suffix", "prefix"];

impl Sequencer {
    /// The second restart after a crash of the first start. Only in such a run can a power failure
    /// lose the files of a new database.
    pub(super) fn after_first_start(&self) -> FaultRequest {
        let allows = |action| !self.has_setup && self.actions.contains(&action);
        let power_failure = self.step(PointAction::PowerFailure.kind(), AGAIN, NO_OUTAGE);
        match () {
            () if allows(PointAction::Posix) => power_failure.with(MODEL, POSIX),
            () if allows(PointAction::PowerFailure) => power_failure,
            () => self.outage(AGAIN, NO_OUTAGE),
        }
    }

    /// The fault of an experiment, without its point.
    pub(super) fn fault(&self, experiment: &Experiment, rng: &mut Rng) -> FaultRequest {
        let Experiment { site, action, nth, turn, is_brief, .. } = experiment;
        let is_alone = self.nodes_of(&site.service).len() == 1;
        let lasts = match action {
            // No other node takes over.
            PointAction::Stall if self.nodes.len() == 1 => STALL.0,
            PointAction::Stall => {
                let timeout = self.capabilities.failure_timeout.unwrap_or(self.timeout);
                (self.failover().max(timeout) * 4)
                    .clamp(STALL.0, STALL.1.max(self.failover() * 3 / 2))
            }
            // A node that exits in this time starts again with its page cache.
            _ if action.is_failed_call() => LAG / if is_alone { 15 } else { 3 },
            _ if is_alone || *is_brief => NO_OUTAGE,
            _ => SHORT_OUTAGE,
        };
        let mut step = self.step(action.kind(), POINT, lasts).with("nth", nth.cast_signed());
        let holds = match action {
            PointAction::HoldThenKill => true,
            PointAction::PowerFailure => rng.chance(2, 3),
            _ => action.is_power_failure() && rng.chance(1, 4),
        };
        if let Some(ms) = rng.pick(&HOLDS_MS).filter(|_| holds) {
            step = step.time("hold", Duration::from_millis(*ms));
        }
        let with_subset = |step: FaultRequest, all: &[&str]| match all[turn % all.len()] {
            "random" => step.with("subset", "random").with("keep", "50%").with("torn", true),
            subset => step.with("subset", subset),
        };
        match action {
            PointAction::TornWrites => with_subset(step, &JOURNAL_SUBSETS),
            PointAction::Posix => {
                let tears = self.actions.contains(&PointAction::TornWrites);
                let subsets = if tears { &POSIX_SUBSETS[..] } else { &POSIX_SUBSETS[..2] };
                with_subset(step.with(MODEL, POSIX), subsets)
            }
            PointAction::FailCall => {
                let allocates = matches!(
                    site.point.call(),
                    CallKind::Create | CallKind::Write | CallKind::Mkdir | CallKind::Fallocate
                );
                step.with("errno", if allocates && rng.chance(1, 2) { "ENOSPC" } else { "EIO" })
            }
            PointAction::ShortWrite => step.with("short", true),
            PointAction::FailedFsync => step.with("drop-pages", true),
            _ => step,
        }
    }
}
