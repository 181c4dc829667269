//! Messages that were polled before their transaction can have committed.
//!
//! A transaction commits after it began, and after all transactions whose messages it polled. So
//! these cannot form a cycle (`G1c`, circular information flow), and no poll can return its messages
//! before all of them have begun (`precommitted-read`).
//!
//! Kosaraju's algorithm finds the strongly connected components in reverse topological order, in
//! O(transactions + messages polled).

use danso_checkers_common::finding::FindingBuilder;
use danso_checkers_common::limits::{CheckError, poll_stop};
use danso_vocab::words::joined;
use danso_vocab::{Limits, Op, Status, Value};
use petgraph::algo::kosaraju_scc;
use petgraph::graph::{DiGraph, NodeIndex};
use petgraph::visit::EdgeRef;
use rustc_hash::{FxHashMap, FxHashSet};

use super::messages::Messages;
use super::parse::{LogIdx, Transactions};
use crate::kafka::report;

/// Edges lead from a transaction to the senders of what it polled, with a key and a message.
type Sources<'h> = DiGraph<Op<'h>, (LogIdx, &'h Value)>;

/// Judges all transactions.
///
/// # Errors
/// If the time limit is reached.
pub(super) fn judge<'h>(
    transactions: &Transactions<'h>,
    messages: &Messages<'h>,
    limits: &Limits,
    builder: &mut FindingBuilder,
) -> Result<(), CheckError> {
    if transactions.all.iter().all(|it| it.sends.is_empty() || it.polls.is_empty()) {
        return Ok(());
    }
    let graph = sources(transactions, messages, limits)?;
    // By transaction: of those that commit no later than it, the one that began last.
    let mut latest: Vec<Op<'h>> = graph.node_weights().copied().collect();
    // Senders come first.
    for component in kosaraju_scc(&graph) {
        let [reader] = component[..] else {
            report_cycle(&graph, &component, transactions, builder);
            continue;
        };
        let op = graph[reader];
        for edge in graph.edges(reader) {
            let (sender, cause) = (graph[edge.target()], latest[edge.target().index()]);
            if cause.inv_rank() > latest[reader.index()].inv_rank() {
                latest[reader.index()] = cause;
            }
            if cause.inv_rank() > op.res_rank() {
                let (key, message) = (transactions.keys.name(edge.weight().0), edge.weight().1);
                report(builder, "precommitted-read", key, [op, sender, cause], || {
                    let (op, sender, cause) = (op.id(), sender.id(), cause.id());
                    format!(
                        "{op} shows message {message} of log {key} before its transaction ({sender}) can have committed: \
                         what that polled depends on {cause}, which began after {op} had ended"
                    )
                });
            }
        }
    }
    Ok(())
}

fn sources<'h>(
    transactions: &Transactions<'h>,
    messages: &Messages<'h>,
    limits: &Limits,
) -> Result<Sources<'h>, CheckError> {
    let mut graph = Sources::with_capacity(transactions.all.len(), 0);
    for transaction in &transactions.all {
        graph.add_node(transaction.op);
    }
    for (nth, transaction) in transactions.all.iter().enumerate() {
        poll_stop(nth, limits)?;
        let mut known = FxHashSet::from_iter([nth]);
        for (key, _, message) in transaction.polled() {
            let Some(at) = messages.logs[key].senders.get(message).copied() else { continue };
            let sender = transactions.all[at].op;
            // The others are anomalies of their own.
            let is_possible =
                sender.status() != Status::Fail && sender.inv_rank() < transaction.op.res_rank();
            if is_possible && known.insert(at) {
                graph.add_edge(NodeIndex::new(nth), NodeIndex::new(at), (key, message));
            }
        }
    }
    Ok(graph)
}

/// Reports one cycle of a strongly connected component.
fn report_cycle(
    graph: &Sources<'_>,
    component: &[NodeIndex],
    transactions: &Transactions<'_>,
    builder: &mut FindingBuilder,
) {
    let members: FxHashSet<NodeIndex> = component.iter().copied().collect();
    let (mut path, mut visited) = (Vec::new(), FxHashMap::default());
    let mut at = component[0];
    while !visited.contains_key(&at) {
        visited.insert(at, path.len());
        let Some(edge) = graph.edges(at).find(|edge| members.contains(&edge.target())) else {
            return;
        };
        path.push(edge);
        at = edge.target();
    }
    let cycle = &path[visited[&at]..];
    let name = |key: LogIdx| transactions.keys.name(key);
    let ops = cycle.iter().map(|edge| graph[edge.source()]);
    report(builder, "G1c", name(cycle[0].weight().0), ops, || {
        let steps = cycle.iter().map(|edge| {
            let (reader, sender) = (graph[edge.source()].id(), graph[edge.target()].id());
            let (key, message) = (name(edge.weight().0), edge.weight().1);
            format!("{reader} polled message {message} of log {key} from {sender}")
        });
        format!("{}, so none of them can have committed first", joined(steps, "and"))
    });
}
