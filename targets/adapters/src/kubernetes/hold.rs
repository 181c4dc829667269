//! The fault `pause`: pauses the nodes that are running, and resumes them.

use std::sync::Arc;

use danso_engine::target::platform::{ActiveFault, NodeChange, PlatformFault};
use danso_vocab::Value;

use super::pause;
use super::pods::Node;
use super::watch::Observed;

/// Pauses the processes of nodes. A node that is paused already is left out: the end of one pause
/// would also end the other.
pub(super) async fn hold(
    observed: Arc<Observed>,
    container: String,
    fault: &PlatformFault,
) -> Result<ActiveFault, String> {
    let access = observed.access.clone();
    let mut paused = Vec::new();
    let mut failed = None;
    for node in fault.nodes.iter().copied() {
        let reserve = |now: &mut Node| {
            let pod = now.running().filter(|_| !now.is_paused)?;
            now.is_paused = true;
            Some(pod)
        };
        let Some(pod) = observed.with(node, reserve).flatten() else { continue };
        match pause::pause(&access, &pod, &container, fault.lasts).await {
            Ok(held) => {
                observed.observer.changed(node, NodeChange::Paused);
                paused.push((node, pod, held));
            }
            // The kubelet reports the end of a container later than `kubectl exec` notices it.
            Err(_) if observed.has_ended(node, &pod).await => {}
            Err(why) => {
                observed.with(node, |now| now.is_paused &= !now.still_runs(&pod));
                failed = Some(why);
            }
        }
    }
    let words = paused.iter().map(|(node, _, held)| {
        format!("{node} (pid {} in its container) paused", held.pids.join(", "))
    });
    let words: Vec<String> = words.collect();
    let detail = Value::from_entries([("stopped", words.clone().into())]);
    let count = fault.nodes.len();
    let heal = async move {
        let (mut words, mut affected) = (words, 0);
        for (node, pod, held) in &paused {
            // In another container, the process ids would be those of other processes.
            let resumed = match observed.with(*node, |now| now.still_runs(pod)) {
                Some(true) => Some(pause::resume(&access, pod, &container, held).await),
                _ => None,
            };
            observed.with(*node, |now| now.is_paused &= !now.still_runs(pod));
            match resumed {
                Some(Ok(1..)) => affected += 1,
                // A fault kills a paused container, or Kubernetes does if its liveness probe fails.
                _ if observed.has_ended(*node, pod).await => {
                    affected += 1;
                    words.push(format!("the container of {node} ended meanwhile"));
                    continue;
                }
                Some(Err(why)) => return Err(format!("{node} cannot be resumed: {why}")),
                _ => words.push(format!("{node} continued before the end")),
            }
            observed.observer.changed(*node, NodeChange::Resumed);
        }
        if paused.len() < count {
            words.push(format!("{} of {count} nodes were running", paused.len()));
        }
        Ok((affected == count, words.join(", ")))
    };
    let in_force = ActiveFault { detail, heal: Box::pin(heal) };
    match failed {
        None => Ok(in_force),
        Some(why) => match in_force.heal.await {
            Ok(_) => Err(why),
            Err(more) => Err(format!("{why}; and {more}")),
        },
    }
}
