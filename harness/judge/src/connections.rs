//! Connections that bypass the proxies, and anomalies during which a connection is half-open.

use danso_record::notes::{BypassedProxies, HalfOpenConnection, Recorded};
use danso_record::{Evidence, Finding};

use crate::case::Case;

const ADVICE: &str = "A wait on it needs a short timeout or keepalive. To test without such \
    connections, set hunt.exclude = [\"half-open\"].";

/// The gap of a run whose faults did not reach all traffic between its nodes.
pub(crate) fn bypassed_proxies(case: Case<'_>) -> Vec<String> {
    let gap = |BypassedProxies { examples, count }| {
        let more = count.saturating_sub(examples.len());
        let more = if more > 0 { format!(" (and {more} more)") } else { String::new() };
        format!(
            "the faults may have missed traffic that bypasses the proxies: {}{more}; use --network \
             switch, which needs root or user namespaces (see `danso doctor`), or let the nodes use \
             only TCP and the addresses that the test gives them",
            examples.join(", ")
        )
    };
    match BypassedProxies::all(case.history) {
        Ok(notes) => notes.into_iter().map(|(.., note)| gap(note)).collect(),
        Err(damaged) => vec![damaged.to_string()],
    }
}

/// Adds advice to each anomaly that showed while a peer still had a half-open connection.
pub(crate) fn mention_half_open(case: Case<'_>, findings: &mut [Finding]) {
    let connections = HalfOpenConnection::intact(case.history);
    if connections.is_empty() {
        return;
    }
    for anomaly in findings.iter_mut().flat_map(|finding| &mut finding.anomalies) {
        let (from, to) = case.period_of(anomaly);
        let open = connections
            .iter()
            .map(|(.., it)| it)
            .filter(|it| it.period_ns.0 <= to.0 && from.0 <= it.period_ns.1);
        if let Some(HalfOpenConnection { peer, node, port, .. }) =
            open.min_by_key(|it| it.peer.is_none())
        {
            let peer = peer.as_deref().unwrap_or("A client");
            let fact = format!("{peer} still had a half-open connection with {node}, port {port}.");
            anomaly.evidence.extend([fact, ADVICE.to_owned()].map(Evidence::Advice));
        }
    }
}
