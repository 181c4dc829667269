//! [`FinalReads`]: the final reads of a set, and the elements they lack.

use std::collections::BTreeMap;

use danso_checkers_common::finding::FindingBuilder;
use danso_checkers_common::late::MISSING;
use danso_checkers_common::limits::{CheckError, poll_stop};
use danso_checkers_common::marks;
use danso_checkers_common::objects::{Object, time_phrase};
use danso_vocab::words::{counted_as, joined};
use danso_vocab::{Anomaly, Evidence, History, Limits, NodeId, Op, OpId};

use super::super::elements::{Element, ElementIdx, ElementSet, Elements, loss_marks, shown};
use super::format_elements;

/// Maximum number of adds shown with a loss.
const MAX_SHOWN_ADDS: usize = 3;

/// Maximum number of final reads that are named.
const MAX_NAMED_READS: usize = 5;

/// A final read.
struct FinalRead<'h> {
    read: Op<'h>,
    shows: ElementSet,
    /// The number of different elements that it shows.
    size: usize,
}

/// The final reads of one object, by invocation.
pub(in crate::accounting) struct FinalReads<'h> {
    all: Vec<FinalRead<'h>>,
    /// The final reads of each node, or of the set as a whole, as indices into `all`. A group has
    /// several reads only if they overlap.
    groups: Vec<Vec<usize>>,
    /// The elements that at least one of them shows.
    any: ElementSet,
    /// The elements that one of them shows more than once.
    pub(super) repeated: ElementSet,
    /// Whether they began after the last acknowledged add had ended.
    quiet: bool,
    /// Nodes without a successful read after the last acknowledged add, and the last attempt.
    unread_nodes: BTreeMap<NodeId, OpId>,
    /// The number of reads that are marked as final and returned no list; one of them that succeeded.
    unanswered: u64,
    empty: Option<Op<'h>>,
}

/// Whether the final reads of one node, or of the set as a whole, show an element.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Presence {
    /// Every read that should show it does.
    Present,
    /// No read shows it.
    Missing,
    /// The reads overlap, and only some show it.
    Disputed,
}

impl<'h> FinalReads<'h> {
    /// Selects the final reads of an object from all its reads, whatever their outcome. `last` is
    /// the latest end of an acknowledged add.
    pub(super) fn select(
        reads: impl Iterator<Item = Op<'h>> + Clone,
        last: Option<u32>,
    ) -> FinalReads<'h> {
        let is_quiet = |read: &Op<'_>| last.is_none_or(|last| last < read.inv_rank());
        let answered = reads.clone().filter(|read| shown(*read).is_some());
        let quiet = answered.clone().any(|read| is_quiet(&read));
        // While adds are in progress nodes may differ, so only the last read of all counts.
        let source = |read: Op<'_>| read.node().filter(|_| quiet);
        // The latest invocation of a read of each node; for the whole set, that of any read.
        let mut latest = BTreeMap::<Option<NodeId>, u32>::new();
        for read in answered.clone().filter(|read| !quiet || is_quiet(read)) {
            for source in [None, source(read)] {
                let begun = latest.entry(source).or_default();
                *begun = read.inv_rank().max(*begun);
            }
        }
        // Other reads count only if they began after the marked ones had ended.
        let mut marked = BTreeMap::<Option<NodeId>, u32>::new();
        for read in answered.clone().filter(|read| read.is_final() && (!quiet || is_quiet(read))) {
            for source in [None, source(read)] {
                let ended = marked.entry(source).or_default();
                *ended = read.res_rank().max(*ended);
            }
        }
        let is_last = |read: &Op<'_>| {
            (!quiet || is_quiet(read))
                && latest.get(&source(*read)).is_some_and(|begun| *begun < read.res_rank())
                && marked.get(&source(*read)).is_none_or(|ended| *ended < read.inv_rank())
        };
        let mut finals: Vec<Op<'h>> =
            answered.filter(|read| read.is_final() || is_last(read)).collect();
        finals.sort_by_key(|read| read.row());
        // Each marked read is a group of its own.
        let mut groups = BTreeMap::<(Option<NodeId>, Option<usize>), Vec<usize>>::new();
        for (place, read) in finals.iter().enumerate() {
            groups
                .entry((source(*read), read.is_final().then_some(place)))
                .or_default()
                .push(place);
        }
        let marked = || reads.clone().filter(|read| read.is_final() && shown(*read).is_none());
        let (empty, unanswered) = (marked().find(|read| read.is_ok()), marked().count() as u64);
        let failed = reads.clone().filter(|read| is_quiet(read) && shown(*read).is_none());
        let mut unread_nodes = BTreeMap::new();
        unread_nodes.extend(failed.filter_map(|read| Some((read.node()?, read.id()))));
        for (node, _) in groups.keys() {
            node.and_then(|node| unread_nodes.remove(&node));
        }
        let all = finals.into_iter().map(|read| FinalRead {
            read,
            shows: ElementSet::default(),
            size: 0,
        });
        let groups = groups.into_values().collect();
        FinalReads {
            all: all.collect(),
            groups,
            any: ElementSet::default(),
            repeated: ElementSet::default(),
            quiet,
            unread_nodes,
            empty,
            unanswered,
        }
    }

    /// Records that a read, which may be a final one, shows an element.
    pub(super) fn show(&mut self, read: Op<'_>, number: ElementIdx) {
        let place = self.all.binary_search_by_key(&read.row(), |last| last.read.row());
        if let Ok(place) = place {
            let last = &mut self.all[place];
            if last.shows.insert(number) {
                last.size += 1;
            } else {
                self.repeated.insert(number);
            }
            self.any.insert(number);
        }
    }

    /// Reports the elements that final reads lack; returns those that were reported as lost.
    pub(super) fn judge(
        &self,
        object: &Object<'_>,
        elements: &Elements<'_>,
        limits: &Limits,
        builder: &mut FindingBuilder,
    ) -> Result<ElementSet, CheckError> {
        let mut reported = ElementSet::default();
        let of = object.of_key();
        builder.count("final-reads", self.all.len() as u64);
        let recovered =
            elements.iter().filter(|(number, e)| e.is_unknown() && self.any.has(*number));
        builder.count("recovered", recovered.count() as u64);
        if self.all.is_empty() {
            builder.undecided(|| {
                format!("no read{of} answered with a list, so it is unknown what is left")
            });
        } else if elements.acknowledged == 0 {
            builder.undecided(|| format!("no add{of} was acknowledged, so nothing could be lost"));
        }
        if self.unanswered > 0 {
            builder.count("unanswered-final-reads", self.unanswered);
        }
        if let Some(read) = self.empty {
            builder.undecided(|| {
                format!("the final read{of} ({}) returned nil, not a list", read.id())
            });
        }
        for (node, read) in &self.unread_nodes {
            builder.undecided(|| {
                format!("no final read of {node}{of} succeeded ({read} is the last that was tried)")
            });
        }
        // Grouped by the reads that lack them: acknowledged elements, and elements that other reads
        // show.
        let mut lost = BTreeMap::<Vec<usize>, Vec<ElementIdx>>::new();
        let mut divergent = BTreeMap::<Vec<usize>, Vec<ElementIdx>>::new();
        let mut differs = None;
        for (number, element) in elements.iter() {
            poll_stop(number.index(), limits)?;
            let lacking = |since: u32| {
                let presences =
                    self.groups.iter().map(move |group| self.presence(group, since, number));
                presences.enumerate().filter(|(_, presence)| *presence != Presence::Present)
            };
            let lack = |since: u32| -> Vec<usize> {
                let lack = lacking(since).filter(|(_, presence)| *presence == Presence::Missing);
                let due = |place: &usize| since < self.all[*place].read.inv_rank();
                lack.flat_map(|(group, _)| &self.groups[group]).copied().filter(due).collect()
            };
            if element.is_acknowledged() {
                let reads = lack(element.acknowledged);
                if !reads.is_empty() {
                    reported.insert(number);
                    lost.entry(reads).or_default().push(number);
                }
                let mut ambiguity = lacking(element.acknowledged);
                if let Some((group, _)) =
                    ambiguity.find(|(_, presence)| *presence == Presence::Disputed)
                {
                    builder.count(MISSING, 1);
                    differs.get_or_insert((group, number, element));
                }
            }
            // Elements that no operation adds are reported separately.
            if self.any.has(number) && elements.shown(element).is_some() {
                let reads = lack(element.known());
                if !reads.is_empty() {
                    divergent.entry(reads).or_default().push(number);
                }
            }
        }
        for (places, numbers) in &lost {
            self.report_loss(object, elements, places, numbers, builder);
        }
        for (places, numbers) in &divergent {
            self.report_divergence(object, elements, places, numbers, builder);
        }
        if let Some((group, number, element)) = differs {
            builder
                .undecided(|| self.ambiguity(&of, elements, &self.groups[group], number, element));
        }
        Ok(reported)
    }

    /// Whether these reads show an element that was present from the rank `since` on.
    fn presence(&self, group: &[usize], since: u32, number: ElementIdx) -> Presence {
        let reads = || group.iter().map(|place| &self.all[*place]);
        let lacks = reads().any(|last| since < last.read.inv_rank() && !last.shows.has(number));
        match (lacks, reads().any(|last| last.shows.has(number))) {
            (false, _) => Presence::Present,
            (true, false) => Presence::Missing,
            (true, true) => Presence::Disputed,
        }
    }

    /// Leaves the set undecided if elements were acknowledged after the last read had begun.
    pub(super) fn unread(
        &self,
        object: &Object<'_>,
        elements: &Elements<'_>,
        builder: &mut FindingBuilder,
    ) {
        let Some(last) = self.all.last().filter(|_| !self.quiet) else { return };
        let later = |rank: u32| rank != History::NEVER && rank > last.read.inv_rank();
        let unread: Vec<ElementIdx> = elements
            .iter()
            .filter(|(number, e)| later(e.acknowledged) && !self.any.has(*number))
            .map(|(number, _)| number)
            .collect();
        if !unread.is_empty() {
            builder.undecided(|| {
                let (of, id, count) = (
                    object.of_key(),
                    last.read.id(),
                    counted_as(unread.len(), "element was", "elements were"),
                );
                format!(
                    "the last read{of} ({id}) began before {count} acknowledged \
                     that no read shows: {}",
                    format_elements(elements, &unread)
                )
            });
        }
    }

    /// Reports acknowledged elements that exactly these final reads lack.
    fn report_loss(
        &self,
        object: &Object<'_>,
        elements: &Elements<'_>,
        places: &[usize],
        lost: &[ElementIdx],
        builder: &mut FindingBuilder,
    ) {
        let adds = || lost.iter().filter_map(|n| elements.shown(elements.get(*n)));
        let Some(first) = adds().next() else { return };
        builder.count("lost", lost.len() as u64);
        builder.may_be_late(lost.len() as u64);
        builder.anomaly("lost-element", || {
            let acknowledged =
                time_phrase(object.history, "at", first.res_time().unwrap_or_default());
            let others = match lost.len() {
                1 => String::new(),
                n => format!(
                    ", nor {} more of the {} acknowledged elements: {}",
                    n - 1,
                    elements.acknowledged,
                    format_elements(elements, &lost[1..])
                ),
            };
            let reads = || places.iter().map(|place| self.all[*place].read);
            let of = object.of_key();
            let missing = match (places.len(), places.len() == self.all.len()) {
                (1, _) => {
                    let begun = reads()
                        .next()
                        .map(|read| time_phrase(object.history, "begun at", read.inv_time()));
                    let begun = begun.unwrap_or_default();
                    format!("the final read{of}{} does not show it", names(reads(), &begun))
                }
                (n, true) => format!("none of the {n} final reads{of} shows it{}", ids(reads())),
                (_, false) => format!("the final reads{of}{} do not show it", names(reads(), "")),
            };
            let has = |last: &&FinalRead<'_>| last.shows.has(lost[0]);
            let also = self.all.iter().filter(has).take(MAX_NAMED_READS).map(|last| {
                format!("the final read{} shows it", names(std::iter::once(last.read), ""))
            });
            let because = format!(
                "{}'s add of {} ({}) was acknowledged{acknowledged}, but {missing}{others}",
                first.process(),
                first.arg(),
                first.id(),
            );
            let ops = reads().chain(adds().take(MAX_SHOWN_ADDS));
            let mut evidence = Vec::from_iter(also.map(Evidence::Reasoning));
            evidence.extend(loss_marks(object, first, self.all[places[0]].read));
            evidence.extend(
                reads()
                    .skip(1)
                    .map(|read| marks::related(read, format_args!("lacks {}", first.arg()))),
            );
            Anomaly { evidence, ..object.anomaly(ops, because) }
        });
    }

    /// Reports elements that these final reads lack and another one shows, although they were
    /// present before these reads began.
    fn report_divergence(
        &self,
        object: &Object<'_>,
        elements: &Elements<'_>,
        places: &[usize],
        lacks: &[ElementIdx],
        builder: &mut FindingBuilder,
    ) {
        let has = |last: &&FinalRead<'_>| last.shows.has(lacks[0]);
        let Some(other) = self.all.iter().find(has) else { return };
        let Some(last) = places.first().map(|place| &self.all[*place]) else { return };
        // Acknowledged elements are counted as lost.
        let unacknowledged = lacks.iter().filter(|it| !elements.get(**it).is_acknowledged());
        builder.may_be_late(unacknowledged.count() as u64);
        builder.anomaly("divergence", || {
            let because = format!(
                "the final reads{} differ: that{} shows {} elements and lacks {}, that{} shows {} elements, with {}",
                object.of_key(),
                names(std::iter::once(last.read), ""),
                last.size,
                format_elements(elements, lacks),
                names(std::iter::once(other.read), ""),
                other.size,
                format_elements(elements, &lacks[..1]),
            );
            let reads = places.iter().map(|place| self.all[*place].read).chain([other.read]);
            let add = elements.shown(elements.get(lacks[0]));
            let evidence = add.map(|add| loss_marks(object, add, last.read)).unwrap_or_default();
            Anomaly { evidence, ..object.anomaly(reads, because) }
        });
    }

    /// The reason for an unknown verdict if final reads overlap and differ.
    fn ambiguity(
        &self,
        of: &str,
        elements: &Elements<'_>,
        group: &[usize],
        number: ElementIdx,
        element: Element,
    ) -> String {
        let has = |shows: bool| {
            let mut reads = group.iter().map(|place| &self.all[*place]);
            let due = |last: &FinalRead<'_>| shows || element.acknowledged < last.read.inv_rank();
            let found = reads.find(|last| last.shows.has(number) == shows && due(last));
            found.map(|last| last.read.id().to_string()).unwrap_or_default()
        };
        format!(
            "the last reads{of} overlap and differ: {} shows {}, {} does not, so it is unknown whether that is lost",
            has(true),
            format_elements(elements, &[number]),
            has(false)
        )
    }
}

/// Reads with their nodes, if known: ` of n1 and n3 (#4, #8)`.
fn names<'h>(reads: impl Iterator<Item = Op<'h>> + Clone, note: &str) -> String {
    let mut nodes: Vec<String> = Vec::new();
    for node in reads.clone().filter_map(Op::node).map(|node| node.to_string()) {
        if !nodes.contains(&node) {
            nodes.push(node);
        }
    }
    let of = if nodes.is_empty() { String::new() } else { format!(" of {}", joined(nodes, "and")) };
    format!("{of}{}{note}", ids(reads))
}

/// ` (#4, #8)`.
fn ids<'h>(reads: impl Iterator<Item = Op<'h>> + Clone) -> String {
    let shown: Vec<String> =
        reads.clone().take(MAX_NAMED_READS).map(|read| read.id().to_string()).collect();
    let more = match reads.count().saturating_sub(MAX_NAMED_READS) {
        0 => String::new(),
        more => format!(" and {more} more"),
    };
    format!(" ({}{more})", shown.join(", "))
}
