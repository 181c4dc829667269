//! A shorter `expect.deadline` for the reruns of a search. Each rerun that loses data would
//! otherwise wait for all of it. The confirmation has the deadline of the test.

use std::time::Duration;

use danso_record::notes::late::{AGREEING_ROUNDS, Ending, Round, Wait};
use danso_vocab::History;
use danso_vocab::stored::{Rules, RunPlan};

/// The shortest deadline of a rerun.
const MIN_DEADLINE: Duration = Duration::from_secs(3);

/// The rules for reruns, if this run waited in vain: twice the time in which effects arrived.
pub(super) fn for_reruns(plan: &RunPlan, history: &History) -> anyhow::Result<Option<Rules>> {
    let Some(rules) = plan.rules() else { return Ok(None) };
    let checks = 0..plan.inspection().checks.len();
    let waits = checks.map(|check| Wait::new(Some(check), rules.deadline, AGREEING_ROUNDS));
    let waits =
        waits.chain(danso_judge::plan::closing::wait(plan)).map(|wait| wait.recorded(history));
    let waits = waits.collect::<Result<Vec<_>, _>>()?;
    let arrived = waits.iter().filter_map(Wait::last_progress).map(Round::after).max();
    let deadline = (2 * arrived.unwrap_or_default()).max(MIN_DEADLINE);
    // A run with another anomaly stops waiting early, but a rerun without that one would not.
    let has_stalled = waits.iter().any(|wait| {
        wait.ending() == Ending::Stalled
            || wait.ending() == Ending::Early && !wait.rounds.is_empty()
    });
    Ok((has_stalled && deadline < rules.deadline).then_some(Rules { deadline, ..rules }))
}
