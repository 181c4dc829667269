//! The state of nodes during a fault in words: `while n1 was isolated`.

use std::collections::BTreeSet;

use danso_record::notes::Injected;
use danso_record::{NodeNames, Window, fault_kind, inert};
use danso_vocab::words::joined;
use danso_vocab::{NodeId, Value};

/// More nodes than this are counted, not listed.
const MAX_LISTED_NODES: usize = 4;

/// The beginning of a sentence about a fault.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Opening {
    /// `While n1 was isolated`
    pub(super) words: String,
    /// Whose clients are meant by the affected ones: `its` or `their`.
    pub(super) whose: &'static str,
    /// Whether there are other clients than those of the affected nodes.
    pub(super) partial: bool,
}

/// What a partition cuts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Cut {
    /// Everything between the affected nodes and all others.
    Apart,
    /// Only links to clients.
    Clients,
    /// Some links.
    Partly,
}

/// The beginning of the sentence about the fault in `window`.
pub(super) fn opening(
    window: &Window,
    injected: Option<Injected<'_>>,
    members: &BTreeSet<NodeId>,
) -> Opening {
    let one = window.nodes.len() == 1;
    let (was, whose) = if one { ("was", "its") } else { ("were", "their") };
    let partial = !window.nodes.is_empty() && members.iter().any(|n| !window.nodes.contains(n));
    let nodes = list(&window.nodes, &window.names);
    let cut = injected.and_then(|injected| injected.args.get("cut"));
    let state = match &*window.kind {
        _ if window.nodes.is_empty() => None,
        fault_kind::KILL | fault_kind::STOP | fault_kind::POWER_FAILURE => Some("down"),
        fault_kind::PAUSE => Some("paused"),
        fault_kind::CRASH_LOOP | "kill-on-start" => Some("killed repeatedly"),
        fault_kind::PARTITION => match cut.map(|cut| cut_off(window, cut, members)) {
            Some(Cut::Apart) if one => Some("isolated"),
            Some(Cut::Apart) => Some("cut off from the other nodes"),
            Some(Cut::Clients) => Some("cut off from clients"),
            Some(Cut::Partly) => {
                let words = format!("While some links of {nodes} were cut");
                return Opening { words, whose, partial };
            }
            None => None,
        },
        _ => None,
    };
    let kind = inert::brief(&window.kind, 24);
    let words = match state {
        Some(state) => format!("While {nodes} {was} {state}"),
        None if nodes.is_empty() => format!("While {kind} was active"),
        None => format!("While {kind} was active on {nodes}"),
    };
    Opening { words, whose, partial }
}

/// `n1`, `n1 and n2`, `n1, n2 and n3`, `7 nodes`.
pub(super) fn list(nodes: &[NodeId], names: &NodeNames) -> String {
    if nodes.len() > MAX_LISTED_NODES {
        return format!("{} nodes", nodes.len());
    }
    joined(nodes.iter().map(|node| names.name(*node)), "and")
}

/// What the directed links in `cut` mean for the affected nodes.
fn cut_off(window: &Window, cut: &Value, members: &BTreeSet<NodeId>) -> Cut {
    let pairs = cut.list().unwrap_or_default().iter().filter_map(Value::pair);
    let links: BTreeSet<(&str, &str)> =
        pairs.filter_map(|(from, to)| from.str().zip(to.str())).collect();
    let to_client = |(from, to): &(&str, &str)| *from == "clients" || *to == "clients";
    if !links.is_empty() && links.iter().all(to_client) {
        return Cut::Clients;
    }
    let names = |affected: bool| {
        let nodes = members.iter().filter(move |node| window.nodes.contains(node) == affected);
        nodes.map(NodeId::to_string).collect::<Vec<_>>()
    };
    let (inside, outside) = (names(true), names(false));
    let has = |from: &String, to: &String| links.contains(&(from.as_str(), to.as_str()));
    let apart = |a: &String| outside.iter().all(|b| has(a, b) && has(b, a));
    let together = |a: &String| !inside.iter().any(|b| has(a, b));
    match !outside.is_empty() && inside.iter().all(|a| apart(a) && together(a)) {
        true => Cut::Apart,
        false => Cut::Partly,
    }
}

#[cfg(test)]
mod tests {
    use danso_vocab::{FaultId, Note, Time};

    use super::*;

    fn words(kind: &'static str, nodes: &[u16], cut: &[[&str; 2]]) -> String {
        let nodes: Vec<NodeId> = nodes.iter().map(|id| NodeId(*id)).collect();
        let (start, stop) = (Time(0), Time(1));
        let id = FaultId(0);
        let names = NodeNames::default();
        let window = Window {
            remark: String::new(),
            id,
            kind: kind.to_owned(),
            nodes,
            names,
            start,
            stop,
            healed: true,
            had_no_effect: false,
        };
        let links: Vec<Value> = cut.iter().map(|pair| Value::from(*pair)).collect();
        let note = Note::new(kind, Value::from_entries([("cut", Value::List(links))]));
        opening(
            &window,
            Some(Injected { kind, args: &note.value }),
            &NodeId::all(3).into_iter().collect(),
        )
        .words
    }

    #[test]
    fn faults_are_named_by_what_they_do_to_nodes() {
        let one = [["n1", "n2"], ["n2", "n1"], ["n1", "n3"], ["n3", "n1"]];
        assert_eq!(words("partition", &[1], &one), "While n1 was isolated");
        assert_eq!(words("partition", &[1], &one[..3]), "While some links of n1 were cut");
        assert_eq!(
            words("partition", &[2, 3], &one),
            "While n2 and n3 were cut off from the other nodes"
        );
        let bridge = [["n1", "n3"], ["n3", "n1"]];
        assert_eq!(words("partition", &[2], &bridge), "While some links of n2 were cut");
        let clients = [["clients", "n1"], ["n1", "clients"]];
        assert_eq!(words("partition", &[1], &clients), "While n1 was cut off from clients");
        assert_eq!(words("kill", &[1, 2, 3], &[]), "While n1, n2 and n3 were down");
        assert_eq!(words("disk-slow", &[2], &[]), "While disk-slow was active on n2");
        assert_eq!(words("clock", &[], &[]), "While clock was active");
    }
}
