//! [`leader_outage`]: long faults of the leader. Many systems replace a node only after some
//! seconds, and what they lose by it shows only then. danso knows how long that takes for its own
//! targets only.

use std::time::Duration;

use danso_engine::nemesis::Request;
use danso_vocab::plan::LoadPlan;
use danso_vocab::{NodeId, Rng};

/// The kinds in turn. An isolated node may still serve clients, and a paused one has not noticed.
const KINDS: [&str; 3] = ["partition", "pause", "kill"];

/// Faults of one of these kinds: of the leader, or of any node if none is known to lead. One takes
/// more than half of the load. Only pauses are shorter: when the node resumes, its clients must
/// still wait for the answers that it owes them. `None` if none of the kinds is suitable.
pub(crate) fn leader_outage(
    kinds: &[String],
    turn: usize,
    load: &LoadPlan,
    nodes: u16,
    rng: &mut Rng,
) -> Option<Request> {
    let suitable = KINDS.iter().filter(|kind| kinds.iter().any(|known| known == *kind));
    let suitable: Vec<&&str> = suitable.collect();
    let kind = **suitable.get(turn % suitable.len().max(1))?;
    let ms = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
    let (time, timeout) = (ms(load.time), ms(load.timeout));
    let lasts = rng.between(time / 2, time / 5 * 4);
    let lasts = match kind {
        "pause" => lasts.min(rng.between(timeout / 2, timeout / 4 * 3)).max(1),
        _ => lasts.max(1),
    };
    let otherwise = NodeId(rng.between(1, u64::from(nodes.max(1))) as u16);
    let first = rng.between(time / 20, time / 20 * 3);
    let starts = std::iter::successors(Some(first), |at| Some(at + lasts / 2 * 3 + 1));
    let starts = starts.take_while(|at| at + lasts <= time);
    let starts: Vec<String> = starts.map(|at| format!("{at}ms")).collect();
    let args = [
        ("nodes", "primaries".into()),
        ("without-leader", otherwise.to_string().into()),
        ("at", starts.into()),
        ("for", format!("{lasts}ms").into()),
    ];
    let args = args.map(|(name, value)| (name.to_owned(), value)).into();
    Some(Request { kind: kind.to_owned(), args })
}
