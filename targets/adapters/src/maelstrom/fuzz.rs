//! The entry point for fuzzing everything that reads the output of Maelstrom programs.

use std::collections::BTreeSet;

use danso_vocab::Call;

use super::format::{self, WORKLOADS};
use super::message::Message;
use super::services::{self, Services};
use super::{errors, json, link};

/// Reads the data as a datagram, and each line as a request to every service and as a response in
/// every workload. Returns the number of valid messages.
pub(crate) fn replay(data: &[u8]) -> usize {
    let data = link::split_datagram(data).map_or(data, |(_, _, message)| message);
    let (mut state, mut messages) = (Services::default(), 0);
    for line in data.split(|byte| *byte == b'\n') {
        if let Ok(message) = Message::read(line) {
            messages += 1;
            for service in services::NAMES {
                assert!(state.answer(service, &message.src, &message.body, 0)["type"].is_string());
            }
        }
        let Ok(message) = json::read(&String::from_utf8_lossy(line)) else { continue };
        let Some(body) = message.get("body") else { continue };
        errors::outcome(body, &BTreeSet::new());
        for format in WORKLOADS.iter().filter_map(|workload| format::find(workload.name).ok()) {
            for f in ["read", "send", "poll", "list-committed-offsets"] {
                drop(format.answer(&Call::new(f, ()), body));
            }
        }
    }
    messages
}
