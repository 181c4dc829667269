//! [`Holds`]: the messages at which the operations of a pair can be held, in the order in which they are tried.

use std::collections::{BTreeMap, BTreeSet};

use danso_vocab::driver::TracedCall;
use danso_vocab::point::sql::{tables_read, tables_written};
use danso_vocab::point::{Message, Point};

use super::cases::Case;

/// How many messages besides writes are held for a pair, and at least for each of its cases.
const LIMIT: (usize, usize) = (12, 3);

/// How likely a hold is to show a race, from the most likely. This is a guess, so it only gives their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    Write,
    /// The reply to a read of what the other operation writes. Unlike a held request, it lets the other
    /// operation read too if both share a connection.
    ContendedRead,
    WriteInTransaction,
    OtherReply,
    /// That is much like holding the reply before it.
    OtherRequest,
}

/// A message of the operation of a client.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Hold {
    pub(super) client: usize,
    pub(super) call: TracedCall,
    pub(super) message: Message,
    rank: Rank,
}

/// The holds of one pair.
#[derive(Default)]
pub(super) struct Holds {
    /// In how many cases each message of an operation has been held.
    tried: BTreeMap<(usize, TracedCall, Rank), u32>,
    /// Those of the first pass, until the second has left them out.
    first_pass: Vec<Hold>,
}

/// What a call is about: its tables, or else its key or path.
fn subjects<'p>(point: &'p Point, tables: Vec<&'p str>) -> Vec<&'p str> {
    let second_word = point.as_request().and_then(|(.., name)| name.split(' ').nth(1));
    if tables.is_empty() { Vec::from_iter(second_word) } else { tables }
}

fn messages(call: &TracedCall, contended: &BTreeSet<&str>) -> Vec<(Message, Rank)> {
    let is_contended =
        subjects(&call.point, tables_read(&call.point)).iter().any(|it| contended.contains(it));
    match () {
        () if call.has_effect => vec![(Message::Request, Rank::Write)],
        () if !tables_written(&call.point).is_empty() => {
            vec![(Message::Request, Rank::WriteInTransaction)]
        }
        () => vec![
            (Message::Reply, if is_contended { Rank::ContendedRead } else { Rank::OtherReply }),
            (Message::Request, Rank::OtherRequest),
        ],
    }
}

impl Holds {
    /// Those of the first pass.
    pub(super) fn choose_writes(&mut self, case: &Case, calls: [&[TracedCall]; 2]) -> Vec<Hold> {
        self.first_pass = Holds::default().choose(case, calls, None).0;
        self.first_pass.retain(|hold| hold.rank == Rank::Write);
        self.first_pass.clone()
    }

    /// Both passes begin with the same case, so only the first call removes any.
    pub(super) fn without_first_pass(&mut self, holds: &[Hold]) -> Vec<Hold> {
        let done = std::mem::take(&mut self.first_pass);
        holds.iter().filter(|hold| !done.contains(hold)).cloned().collect()
    }

    /// Those of a case whose operations make these calls, and the number of the others. With a number of
    /// `cases`, it gets only its share.
    pub(super) fn choose(
        &mut self,
        case: &Case,
        calls: [&[TracedCall]; 2],
        cases: Option<usize>,
    ) -> (Vec<Hold>, usize) {
        let mut all = Vec::new();
        for client in 0..if case.is_symmetric() { 1 } else { 2 } {
            let written =
                calls[1 - client].iter().flat_map(|call| match tables_written(&call.point) {
                    tables if call.has_effect => subjects(&call.point, tables),
                    tables => tables,
                });
            let contended: BTreeSet<_> = written.collect();
            // The last read before a write leaves the least time for a check.
            for (position, call) in calls[client].iter().rev().enumerate() {
                all.extend(messages(call, &contended).into_iter().map(|(message, rank)| {
                    (position, Hold { client, call: call.clone(), message, rank })
                }));
            }
        }
        let key = |it: &Hold| (case.actions[it.client].op, it.call.clone(), it.rank);
        all.sort_by_key(|(position, it)| {
            (
                it.rank > Rank::Write,
                it.rank > Rank::WriteInTransaction,
                self.tried.get(&key(it)).copied(),
                it.rank,
                *position,
            )
        });
        let (count, writes) = (all.len(), all.partition_point(|(_, it)| it.rank == Rank::Write));
        all.truncate(cases.map_or(count, |cases| writes + LIMIT.1.max(LIMIT.0 / cases)));
        all.iter().for_each(|(_, it)| *self.tried.entry(key(it)).or_default() += 1);
        let left = count - all.len();
        (all.into_iter().map(|(_, hold)| hold).collect(), left)
    }
}
