//! The messages between nodes, from the traffic log of a run.

use danso_engine::record::run_dir::RunDir;
use danso_record::{Judgement, NodeMessage};
use danso_vocab::Time;
use danso_vocab::codec::traffic;
use danso_vocab::traffic::Message;

/// The messages that a report can count. It has none if the log is missing or damaged, or omits some.
pub fn messages(run_dir: &RunDir, judgement: &Judgement) -> Vec<NodeMessage> {
    let read = || {
        let lead = judgement.traffic_lead?;
        let log = traffic::read(&std::fs::read(run_dir.traffic()).ok()?).ok()?;
        let between_nodes = |message: Message| {
            Some(NodeMessage {
                from: message.from.parse().ok()?,
                to: message.to.parse().ok()?,
                sent: Time(message.sent.checked_sub(lead)?),
                arrived: message.arrived.map(|time| Time(time.saturating_sub(lead))),
            })
        };
        let with_data = log.messages.into_iter().filter(|message| message.bytes > 0);
        (log.left_out == Some(0)).then(|| with_data.filter_map(between_nodes).collect())
    };
    read().unwrap_or_default()
}
