//! [`Leaders`]: finds the current leaders of a cluster, and remembers what the nodes answered.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;
use std::time::Duration;

use danso_sandbox::task::Fut;
use danso_sandbox::task::lock;
use danso_vocab::NodeId;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use tokio::time::{Instant, timeout_at};

/// How long the nodes may take to answer, once it is known that the leader needs less.
pub(crate) const USUAL_TIMEOUT: Duration = Duration::from_secs(2);
/// How long they may take otherwise.
const MAX_TIMEOUT: Duration = Duration::from_secs(6);
/// How long a node that did not answer the last time is waited for, at least.
const MIN_TIMEOUT: Duration = Duration::from_millis(200);
/// How many characters of an answer are kept.
const MAX_ANSWER_CHARS: usize = 300;

/// Asks one node whether it leads; the error is its answer otherwise.
pub(crate) type Probe<'a> = (NodeId, Fut<'a, Result<(), String>>);

/// See the [module](self).
#[derive(Default)]
pub(crate) struct Leaders(Mutex<State>);

#[derive(Default)]
struct State {
    /// The nodes that have led, the most recent first.
    led: Vec<NodeId>,
    /// The longest time that a leader has needed to answer.
    slowest: Option<Duration>,
    /// The last answer of each node that was asked.
    answers: BTreeMap<NodeId, Option<String>>,
    /// The nodes that did not answer in time when they were last asked.
    silent: BTreeSet<NodeId>,
}

impl State {
    /// How long a round may take in which these nodes have not answered yet.
    fn timeout(&self, pending: &BTreeSet<NodeId>, found: bool) -> Duration {
        let Some(slowest) = self.slowest else { return MAX_TIMEOUT };
        let only_silent = found && pending.is_subset(&self.silent);
        let least = if only_silent { MIN_TIMEOUT } else { USUAL_TIMEOUT };
        (2 * slowest).clamp(least, MAX_TIMEOUT)
    }
}

impl Leaders {
    /// The nodes whose probes succeed in time, which all run at once. `None` if none does, and a
    /// node that may lead has not answered.
    pub(crate) async fn find(&self, probes: Vec<Probe<'_>>) -> Option<Vec<NodeId>> {
        let begun = Instant::now();
        let mut pending: BTreeSet<_> = probes.iter().map(|(node, _)| *node).collect();
        for node in &pending {
            lock(&self.0).answers.entry(*node).or_default();
        }
        let probes = probes.into_iter().map(|(node, probe)| async move { (node, probe.await) });
        let mut probes: FuturesUnordered<_> = probes.collect();
        let mut leaders = Vec::new();
        loop {
            let timeout = lock(&self.0).timeout(&pending, !leaders.is_empty());
            let Ok(Some((node, answer))) = timeout_at(begun + timeout, probes.next()).await else {
                break;
            };
            pending.remove(&node);
            let mut state = lock(&self.0);
            state.silent.remove(&node);
            match answer {
                Ok(()) => {
                    state.slowest = state.slowest.max(Some(begun.elapsed()));
                    leaders.push(node);
                }
                Err(answer) => {
                    state
                        .answers
                        .insert(node, Some(answer.chars().take(MAX_ANSWER_CHARS).collect()));
                }
            }
        }
        lock(&self.0).silent.extend(&pending);
        leaders.sort();
        self.remember(&leaders);
        (pending.is_empty() || !leaders.is_empty()).then_some(leaders)
    }

    /// Remembers the current leaders.
    pub(crate) fn remember(&self, leaders: &[NodeId]) {
        let led = &mut lock(&self.0).led;
        led.retain(|node| !leaders.contains(node));
        led.splice(..0, leaders.iter().copied());
    }

    /// The last leader that was found among these nodes; of several at once, the first.
    pub(crate) fn last(&self, among: &[NodeId]) -> Option<NodeId> {
        lock(&self.0).led.iter().copied().find(|node| among.contains(node))
    }

    /// What to report if nodes were probed and none ever said that it leads.
    pub(crate) fn warning(&self) -> Option<String> {
        let state = lock(&self.0);
        if state.slowest.is_some() || state.answers.is_empty() {
            return None;
        }
        let answers = state.answers.iter().map(|(node, answer)| match answer {
            Some(answer) => format!("{node}: {}", answer.trim()),
            None => format!("{node}: no answer in time"),
        });
        let answers = answers.collect::<Vec<_>>().join("; ");
        Some(format!(
            "the `primary` probe never succeeded, so no leader was known; the last answers were \
             {answers}"
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Probes of n1, n2 and so on that give these answers after these milliseconds.
    fn probes(answers: &[(u64, Result<(), &'static str>)]) -> Vec<Probe<'static>> {
        let probe = |(&(delay, answer), node): (&(u64, Result<(), &'static str>), u16)| {
            let answer = async move {
                tokio::time::sleep(Duration::from_millis(delay)).await;
                answer.map_err(str::to_owned)
            };
            (NodeId(node), Box::pin(answer) as Fut<'static, _>)
        };
        answers.iter().zip(1..).map(probe).collect()
    }

    #[tokio::test(start_paused = true)]
    async fn a_silent_node_does_not_hide_the_leaders() {
        let leaders = Leaders::default();
        let answers = [(60_000, Ok(())), (20, Ok(())), (10, Ok(())), (10, Err("no"))];
        for timeout in [USUAL_TIMEOUT, MIN_TIMEOUT] {
            let begun = Instant::now();
            assert_eq!(leaders.find(probes(&answers)).await, Some(vec![NodeId(2), NodeId(3)]));
            assert_eq!(begun.elapsed(), timeout);
        }
        let all = NodeId::all(4);
        assert_eq!((leaders.last(&all), leaders.warning()), (Some(NodeId(2)), None));
        assert_eq!((leaders.last(&all[2..]), leaders.last(&all[3..])), (Some(NodeId(3)), None));
        assert_eq!(leaders.find(probes(&[(60_000, Ok(())), (10, Err("no"))])).await, None);
        assert_eq!(leaders.find(probes(&[(10, Err("no"))])).await, Some(Vec::new()));
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_probe_finds_the_leader() {
        let leaders = Leaders::default();
        for _ in 0..2 {
            let found = leaders.find(probes(&[(10, Err("no")), (4_000, Ok(()))])).await;
            assert_eq!(found, Some(vec![NodeId(2)]));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn the_warning_has_the_last_answer_of_each_node() {
        let leaders = Leaders::default();
        assert_eq!(leaders.warning(), None);
        for answer in ["refused", "follower"] {
            leaders.find(probes(&[(10, Err(answer)), (60_000, Ok(()))])).await;
        }
        assert!(leaders.warning().unwrap().ends_with("n1: follower; n2: no answer in time"));
    }
}
