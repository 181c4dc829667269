//! [`Fault`], [`Injection`], [`Schedule`]: the faults of a run, drawn before it starts.

pub mod args;
pub mod trigger;

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use self::trigger::{Relative, Trigger};
use crate::{Name, NodeId, Time, Value};

/// Identifies an injection within its run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub struct FaultId(pub u32);

impl fmt::Display for FaultId {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "F{}", self.0)
    }
}

/// The nodes that a fault affects. Random choices are made when planning; only what cannot be known
/// before the run is resolved at injection, and recorded then.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Nodes {
    /// These.
    These(Vec<NodeId>),
    /// The nodes that lead at the moment of injection.
    Primaries,
    /// The node after the leader at that moment, in circular order: one that does not lead.
    Follower,
    /// All nodes that do not lead at that moment.
    Followers,
    /// The node that led last, whether or not it still does.
    Winner,
    /// The node that printed the line the injection was waiting for.
    Speaker,
}

impl Nodes {
    /// The choices resolved only at injection, each with its word and its description.
    const ROLES: [(Nodes, &str, &str); 5] = [
        (Nodes::Primaries, "primaries", "the current leaders"),
        (Nodes::Follower, "follower", "one node that does not lead"),
        (Nodes::Followers, "followers", "all nodes that do not lead"),
        (Nodes::Winner, "last-leader", "the last leader"),
        (Nodes::Speaker, "log-source", "the node that printed the line"),
    ];

    /// The role that a word stands for.
    pub fn from_word(word: &str) -> Option<Nodes> {
        Nodes::ROLES.iter().find(|(_, own, _)| *own == word).map(|(role, ..)| role.clone())
    }

    /// The words that [`Nodes::from_word`] accepts.
    pub fn words() -> impl Iterator<Item = &'static str> {
        Nodes::ROLES.iter().map(|(_, word, _)| *word)
    }

    /// The word of a role; `None` if the nodes are known.
    pub fn word(&self) -> Option<&'static str> {
        Nodes::ROLES.iter().find(|(role, ..)| role == self).map(|(_, word, _)| *word)
    }
}

impl fmt::Display for Nodes {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Nodes::These(nodes) = self {
            let names: Vec<_> = nodes.iter().map(NodeId::to_string).collect();
            return out.write_str(&names.join(","));
        }
        let role = Nodes::ROLES.iter().find(|(role, ..)| role == self);
        out.write_str(role.map_or("no node", |(_, _, description)| description))
    }
}

/// One instance of a kind of fault: data, not code.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fault {
    /// The nemesis: `partition`, `kill`, `pause`…
    pub kind: Name,
    /// The nodes it affects.
    pub nodes: Nodes,
    /// Details of the kind; a map. A partition's `cut` lists directed links `[from to]`.
    pub args: Value,
    /// What it waits for besides its time.
    pub trigger: Trigger,
}

impl Fault {
    /// One that waits only for its time.
    pub fn new(kind: impl Into<Name>, nodes: Nodes, args: Value) -> Fault {
        Fault { kind: kind.into(), nodes, args, trigger: Trigger::default() }
    }

    /// Gives it this trigger, without the parts that have no meaning for it.
    pub fn set_trigger(&mut self, mut trigger: Trigger) {
        if trigger.after.is_none() {
            trigger.delay = Duration::ZERO;
        }
        if self.nodes != Nodes::Speaker {
            trigger.relative = Relative::Source;
        }
        self.trigger = trigger;
    }

    /// Its arguments and those of its trigger, as the note of its injection has them.
    pub fn all_args(&self) -> BTreeMap<String, Value> {
        let mut args = self.args.map().cloned().unwrap_or_default();
        args.extend(self.trigger.to_args());
        args
    }
}

/// When an injection begins.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Start {
    /// At this time.
    At(Time),
    /// `delay` after the first line containing `text` that a node prints after `from`.
    OnLog {
        /// When to start watching the log.
        from: Time,
        /// The text to find.
        text: String,
        /// The delay after the text was found.
        delay: Duration,
    },
}

/// A fault and its window.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Injection {
    /// Its name in the history.
    pub id: FaultId,
    /// What is injected.
    pub fault: Fault,
    /// When it begins.
    pub start: Start,
    /// How long it lasts before it is healed.
    pub lasts: Duration,
}

/// All faults of a run, by start.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Schedule {
    /// The injections; ids count from 0 in this order.
    pub injections: Vec<Injection>,
}

impl Schedule {
    /// Puts injections in order of start and numbers them.
    pub fn new(mut injections: Vec<Injection>) -> Schedule {
        injections.sort_by_key(|i| i.start.earliest());
        for (i, injection) in injections.iter_mut().enumerate() {
            injection.id = FaultId(i as u32);
        }
        Schedule { injections }
    }
}

impl Start {
    /// The earliest time it can begin.
    pub fn earliest(&self) -> Time {
        match self {
            Start::At(time) | Start::OnLog { from: time, .. } => *time,
        }
    }
}
