//! Places injections where a [`Style`] allows them: later if another fault conflicts, left out if
//! there is no room.

use std::fmt;
use std::time::Duration;

use danso_record::fault_kind;
use danso_vocab::{Fault, Injection, NodeId, Nodes, Schedule, Start, Time};

use super::style::Style;
use super::{DrawContext, Impairs, find, is_action, quorum};
use crate::target::need::Need;

/// Faults that correct systems tolerate only one at a time: a change of the members needs those that
/// were there before. Only users may request them at the same time.
const ONE_AT_A_TIME: &[&str] = &[fault_kind::MEMBERSHIP, fault_kind::UPGRADE];

/// The pause between the end of a fault and the start of one that had to wait for it.
const MIN_GAP: Duration = Duration::from_millis(100);
/// That pause if danso chooses the times: on a busy machine a fault heals later than planned.
pub(super) const MIN_DRAWN_GAP: Duration = Duration::from_millis(300);

/// The argument with the node to affect if no node leads.
pub(super) const WITHOUT_LEADER: &str = "without-leader";

/// An injection for which a schedule has no place.
#[derive(Clone, Debug, PartialEq)]
pub struct LeftOut {
    /// The injection, with its requested start.
    pub injection: Injection,
    why: &'static str,
}

impl fmt::Display for LeftOut {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Injection { fault, start, .. } = &self.injection;
        write!(out, "{} of {} at {}: {}", fault.kind, fault.nodes, start.earliest(), self.why)
    }
}

/// Moves injections to where `style` allows them. Those that wait for an event are not moved,
/// because their time is unknown. Returns what had to be left out, and why.
pub fn arrange(
    mut injections: Vec<Injection>,
    style: &Style,
    context: &DrawContext<'_>,
) -> (Schedule, Vec<LeftOut>) {
    injections.sort_by_key(|i| i.start.earliest());
    let mut placed: Vec<Injection> = Vec::new();
    let mut left_out = Vec::new();
    for mut injection in injections {
        if !is_timed(&injection) {
            placed.push(injection);
            continue;
        }
        let asked = injection.start.earliest();
        let mut at = asked.since_start();
        let outcome = loop {
            at = match in_storm(at, injection.lasts, style, context.load) {
                Some(at) => at,
                None => break Err("no free window is left for it"),
            };
            injection.start = Start::At(Time::from(at));
            match find_conflict(&injection, &placed, 0, style, context.nodes) {
                Conflict::Free => break Ok(()),
                Conflict::Until(end) => {
                    at = end + if style.apart { MIN_DRAWN_GAP } else { MIN_GAP }
                }
                Conflict::Never => break Err("it would break the quorum on its own"),
            }
        };
        match outcome {
            Ok(()) => placed.push(injection),
            Err(why) => {
                injection.start = Start::At(asked);
                left_out.push(LeftOut { injection, why });
            }
        }
    }
    (Schedule::new(placed), left_out)
}

/// The first time from `at` on at which a fault of this length may begin.
pub(super) fn in_storm(
    at: Duration,
    lasts: Duration,
    style: &Style,
    load: Duration,
) -> Option<Duration> {
    let Some(phases) = style.phases else {
        return (at + lasts <= load).then_some(at);
    };
    let period = phases.calm + phases.storm + phases.recover;
    let mut begin = phases.calm;
    while begin + lasts <= load {
        let at = at.max(begin);
        if at + lasts <= begin + phases.storm && at + lasts <= load {
            return Some(at);
        }
        if lasts > phases.storm {
            return None;
        }
        begin += period;
    }
    None
}

/// Whether an injection can take place at its current time.
pub(super) enum Conflict {
    Free,
    /// A conflicting fault ends then.
    Until(Duration),
    Never,
}

/// Whether other faults prevent this injection at its current time. `reserved` more faults are in
/// force at the same time.
pub(super) fn find_conflict(
    injection: &Injection,
    placed: &[Injection],
    reserved: u64,
    style: &Style,
    nodes: &[NodeId],
) -> Conflict {
    let begin = injection.start.earliest().since_start();
    let end = begin + injection.lasts;
    let over = |i: &&Injection| {
        let from = i.start.earliest().since_start();
        from < end && begin < from + i.lasts && is_timed(i)
    };
    // Actions are harmless: they conflict only where the user says so.
    let counts = |other: &&Injection| {
        let faults = [&other.fault, &injection.fault];
        let has = |set: &std::collections::BTreeSet<String>| {
            faults.iter().all(|fault| set.contains(&*fault.kind))
        };
        !faults.into_iter().any(is_action) || style.exclusive.iter().any(has)
    };
    let others: Vec<&Injection> = placed.iter().filter(over).filter(counts).collect();
    let first_end = || {
        let ends = others.iter().map(|i| i.start.earliest().since_start() + i.lasts);
        ends.filter(|e| *e > begin).min().map_or(Conflict::Never, Conflict::Until)
    };
    if style.at_once.is_some_and(|most| others.len() as u64 + reserved >= most) {
        return first_end();
    }
    let kind = &*injection.fault.kind;
    let clash = |other: &Injection| {
        let both = |set: &std::collections::BTreeSet<String>| {
            set.contains(kind) && set.contains(&*other.fault.kind)
        };
        let same = kind == &*other.fault.kind;
        let one_at_a_time = style.apart && same && ONE_AT_A_TIME.contains(&kind);
        one_at_a_time || style.exclusive.iter().any(both)
    };
    if others.iter().any(|o| clash(o)) {
        return first_end();
    }
    if style.apart && others.iter().any(|o| interfere(&o.fault, &injection.fault, nodes.len())) {
        return first_end();
    }
    let faults = others.iter().copied().chain([injection]).map(|i| (&i.fault, impairs(i)));
    if style.keep_quorum && !quorum::left(nodes, faults) {
        return first_end();
    }
    Conflict::Free
}

/// Whether one of them may prevent the other from taking effect: both remove the same node from the
/// quorum, or one does and the other needs that node to be busy or connected, or one leaves too few
/// nodes for links to carry anything.
fn interfere(one: &Fault, other: &Fault, members: usize) -> bool {
    let impairs = |f: &Fault| find(&f.kind).map_or(Impairs::Nodes, |n| n.impairs(f));
    let needs = |f: &Fault| find(&f.kind).map(|n| n.needs(&f.all_args())).unwrap_or_default();
    let of_links = |f: &Fault| needs(f).iter().any(|n| matches!(n, Need::Link(_)));
    let takes = |f: &Fault| matches!(impairs(f), Impairs::Nodes | Impairs::OneAtATime);
    // A wrong clock is observed whether or not the node is busy.
    let of_clocks = |f: &Fault| needs(f).contains(&Need::Clock);
    let wants_busy = |f: &Fault| impairs(f) == Impairs::Nothing && !of_links(f) && !of_clocks(f);
    let idles =
        |busy: &Fault, other: &Fault| wants_busy(busy) && impairs(other) != Impairs::Nothing;
    let silences = |other: &Fault, links: &Fault| {
        let most = matches!(&other.nodes, Nodes::These(hit) if hit.len() + 1 >= members);
        most && takes(other) && !of_links(other) && of_links(links)
    };
    // Isolated nodes have no traffic that could be delayed or lost.
    let hides = |links: &Fault, cut: &Fault| {
        let all = matches!(&links.nodes, Nodes::These(hit) if hit.len() >= members);
        of_links(links)
            && impairs(links) == Impairs::Nothing
            && impairs(cut) == Impairs::Links
            && !all
    };
    let shared = match (&one.nodes, &other.nodes) {
        (Nodes::These(one), Nodes::These(other)) => one.iter().any(|n| other.contains(n)),
        // A role may resolve to any node.
        _ => true,
    };
    let either =
        |prevents: &dyn Fn(&Fault, &Fault) -> bool| prevents(one, other) || prevents(other, one);
    shared && (takes(one) && takes(other) || either(&idles) || either(&hides)) || either(&silences)
}

/// Whether the window of an injection is known in advance.
fn is_timed(injection: &Injection) -> bool {
    matches!(injection.start, Start::At(_)) && injection.fault.trigger.is_timed()
}

pub(super) fn impairs(injection: &Injection) -> Impairs {
    find(&injection.fault.kind).map_or(Impairs::Nodes, |n| n.impairs(&injection.fault))
}

/// The node that a fault affects if no node leads; `None` if it needs a leader.
pub fn without_leader(fault: &Fault) -> Option<NodeId> {
    fault.args.get(WITHOUT_LEADER)?.str()?.parse().ok()
}
