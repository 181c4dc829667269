//! The power failures that a hunt adds to random schedules.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_engine::nemesis::{self, DrawContext, Request};
use danso_engine::target::capabilities::Need;
use danso_runner::common::error::usage;
use danso_runner::plan::spec::Exclusion;
use danso_vocab::{NodeId, Plan, Rng, Value};

use super::HuntedSystem;

const KIND: &str = "power-failure";
const LASTS: Duration = Duration::from_millis(100);

impl HuntedSystem {
    /// Adds a power failure of all nodes late in the load, if the test allows one: only that shows a
    /// system that never syncs. With `tears`, a part of the unsynced writes survives it.
    ///
    /// # Errors
    /// If the user's settings of schedules are invalid.
    pub(crate) fn with_power_failure(
        &self,
        mode: usize,
        plan: Plan,
        tears: bool,
        rng: &mut Rng,
    ) -> anyhow::Result<Plan> {
        let (size, time) = (self.modes[mode].size(plan.target.nodes()), plan.load.time);
        let weight = self.spec(mode).schedule.get("weights").and_then(|all| all.get(KIND));
        let is_allowed =
            size.kinds.iter().any(|kind| kind == KIND) && weight != Some(&Value::Int(0));
        if !is_allowed || time < LASTS * 10 {
            return Ok(plan);
        }
        let ms = |time: Duration| Value::from(format!("{}ms", time.as_millis()));
        let mut args = vec![
            ("nodes", "all".into()),
            ("at", ms(time * 4 / 5)),
            ("for", ms(LASTS)),
            ("effect", "optional".into()),
        ];
        let capabilities = &size.capabilities;
        if tears
            && !self.spec(mode).excludes(Exclusion::TornWrites)
            && capabilities.have(Need::Disk).is_ok()
        {
            args.extend([("keep", "50%".into()), ("torn", true.into())]);
        }
        let args: BTreeMap<_, _> =
            args.into_iter().map(|(name, value)| (name.to_owned(), value)).collect();
        let request = Request { kind: KIND.to_owned(), args }.sparing(&size.spared);
        let context = DrawContext { nodes: &NodeId::all(size.nodes), capabilities, load: time };
        let mut faults = plan.schedule.injections.clone();
        faults.extend(nemesis::draw(&request, &context, rng).map_err(usage)?);
        faults.sort_by_key(|injection| injection.start.earliest());
        self.with_faults(mode, plan, faults)
    }
}
