//! What clients could do while a fault was active, in one sentence.

use std::time::Duration;

use danso_vocab::words::{joined, seconds_or_millis};

use super::access::Ability;
use super::opening::Opening;
use super::{ClientGroup, Span};

/// More overlapping faults than this are only counted.
const MAX_NAMED_FAULTS: usize = 3;

/// The sentence about a fault: `others` were active at the same time; `groups` are the clients of the
/// affected nodes and all others.
pub(super) fn sentence(
    opening: &Opening,
    others: &[(String, Span)],
    groups: &[ClientGroup; 2],
) -> String {
    let (words, whose) = (&opening.words, opening.whose);
    let begin = format!("{words}{}, ", overlap(others));
    let [affected, rest] = groups.each_ref().map(Abilities::new);
    let end = match (affected, rest) {
        (Some(could), None) | (None, Some(could)) if !opening.partial => could.of_all("clients"),
        (Some(affected), Some(rest)) => match affected.common(&rest) {
            Some(all) => all.of_all("all clients"),
            None => {
                format!("{whose} clients {}; the other clients {}", affected.words(), rest.words())
            }
        },
        (Some(affected), None) => format!("{whose} clients {}", affected.words()),
        (None, Some(rest)) => {
            let few = match groups[0].is_empty() {
                true => "no operation",
                false => "too few operations to measure availability",
            };
            format!("{whose} clients sent {few}; the other clients {}", rest.words())
        }
        (None, None) if groups.iter().all(ClientGroup::is_empty) => {
            "no client sent an operation, so nothing was measured".to_owned()
        }
        (None, None) => "clients sent too few operations to measure availability".to_owned(),
    };
    format!("{begin}{end}.")
}

/// The faults that were active at the same time.
fn overlap(others: &[(String, Span)]) -> String {
    match others {
        [] => String::new(),
        [(name, span)] => {
            let lasted = seconds_or_millis(Duration::from_nanos(span.stop - span.start));
            format!(" (for {lasted} together with {name})")
        }
        _ if others.len() <= MAX_NAMED_FAULTS => {
            let names = others.iter().map(|(name, _)| name);
            format!(" (partly together with {})", joined(names, "and"))
        }
        _ => format!(" (partly together with {} other faults)", others.len()),
    }
}

/// What a group of clients could do.
struct Abilities {
    reads: Option<Ability>,
    writes: Option<Ability>,
    /// The age of the oldest value that they read, if it was overwritten.
    oldest: Option<Duration>,
}

impl Abilities {
    /// `None` if there is too little to tell.
    fn new(group: &ClientGroup) -> Option<Abilities> {
        let (reads, writes) = (group.reads.ability, group.writes.ability);
        let oldest = (group.reads.stale > 0).then_some(group.reads.oldest);
        (reads.is_some() || writes.is_some()).then_some(Abilities { reads, writes, oldest })
    }

    /// What both groups could do, if it is about the same.
    fn common(&self, other: &Abilities) -> Option<Abilities> {
        let both = |one: Option<Ability>, other: Option<Ability>| match (one, other) {
            (Some(one), Some(other)) => one.common(other).map(Some),
            _ => (one == other).then_some(one),
        };
        let (reads, writes) = (both(self.reads, other.reads)?, both(self.writes, other.writes)?);
        (self.oldest.is_none() && other.oldest.is_none()).then_some(Abilities {
            reads,
            writes,
            oldest: None,
        })
    }

    /// When they could neither read nor write, as the end of a clause.
    fn outage(&self) -> Option<String> {
        match self.reads?.common(self.writes?)? {
            Ability::Never => Some(String::new()),
            Ability::After(time) => Some(format!(" for the first {}", seconds_or_millis(time))),
            Ability::Until(time) => Some(format!(" after the first {}", seconds_or_millis(time))),
            _ => None,
        }
    }

    /// The clause about all clients, which are called `subject` unless they had an outage.
    fn of_all(&self, subject: &str) -> String {
        match self.outage() {
            Some(when) => self.with_age(format!("no client could read or write{when}")),
            None => format!("{subject} {}", self.words()),
        }
    }

    fn words(&self) -> String {
        use Ability::{Always, Never, Paused};
        if let Some(when) = self.outage() {
            return self.with_age(format!("could neither read nor write{when}"));
        }
        let words = match (self.reads, self.writes) {
            (None, None) => String::new(),
            (Some(reads), None) => clause(reads, "read"),
            (None, Some(writes)) => clause(writes, "write"),
            (Some(Always), Some(Never)) => "could read but not write".to_owned(),
            (Some(Never), Some(Always)) => "could write but not read".to_owned(),
            (Some(reads), Some(writes)) => match reads.common(writes) {
                Some(both @ (Always | Paused(_))) => clause(both, "read and write"),
                _ => {
                    let serves = |ability| matches!(ability, Always | Paused(_));
                    let joint = if serves(reads) == serves(writes) { "and" } else { "but" };
                    format!("{} {joint} {}", clause(reads, "read"), clause(writes, "write"))
                }
            },
        };
        self.with_age(words)
    }

    fn with_age(&self, words: String) -> String {
        match self.oldest {
            None => words,
            Some(age) => format!("{words}, and saw values up to {} old", seconds_or_millis(age)),
        }
    }
}

fn clause(ability: Ability, verb: &str) -> String {
    match ability {
        Ability::Always => format!("could {verb}"),
        Ability::Never => format!("could not {verb}"),
        Ability::After(time) => {
            format!("could not {verb} for the first {}", seconds_or_millis(time))
        }
        Ability::Until(time) => {
            format!("could not {verb} after the first {}", seconds_or_millis(time))
        }
        Ability::Paused(time) => {
            format!("could {verb} with pauses of up to {}", seconds_or_millis(time))
        }
        Ability::Rarely(answered, all) => {
            format!("got an answer to only {answered} of {all} {verb}s")
        }
    }
}
