//! What a malicious node does.
//!
//! It follows the protocol for itself, but changes what it sends: to some nodes it says something
//! else (*equivocates*), it sends old messages again (*replays* them), or it *withholds* messages.
//! It signs everything with its own key. Clients do not sign their requests, so it could also spend
//! coins that no client wants to spend, but it does not.

use std::collections::BTreeMap;

use danso_vocab::{NodeId, Rng, Value};
use serde::Serialize;

use super::consensus::Rules;
use super::keys::hash;
use super::message::{Block, Certified, Message, Proposal, Record, Spend, Vote};
use crate::kit::{Ready, Response};

/// The number of messages that it remembers to send them again.
const REPLAY_BUFFER: usize = 200;

/// What it does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Attack {
    Equivocate,
    Replay,
    Withhold,
}

/// See the [module](self).
pub(super) struct Byzantine {
    act: Option<Attack>,
    rng: Rng,
    /// How many messages it has changed, repeated and withheld since it became malicious.
    counts: [i64; 3],
    old: Vec<Message>,
    /// The other block that it proposes to some nodes, by the hash of the first one.
    forged: BTreeMap<String, Block>,
}

impl Byzantine {
    /// An honest node.
    pub(super) fn new(rng: Rng) -> Byzantine {
        Byzantine { act: None, rng, counts: [0; 3], old: Vec::new(), forged: BTreeMap::new() }
    }

    /// Changes the behaviour of the node; `None` if it has no such behaviour.
    pub(super) fn request(&mut self, behaviour: &str) -> Option<Response> {
        let act = match behaviour {
            "equivocate" => Some(Attack::Equivocate),
            "replay" => Some(Attack::Replay),
            "withhold" => Some(Attack::Withhold),
            "behave" => None,
            _ => return None,
        };
        let names = ["equivocated", "replayed", "withheld"];
        let counts = names.into_iter().zip(self.counts);
        let counts: BTreeMap<_, _> =
            counts.map(|(name, count)| (name.to_owned(), count.into())).collect();
        *self = Byzantine { act, ..Byzantine::new(self.rng.clone()) };
        Some(Response::ok(Value::Map(counts)))
    }

    /// Changes what the node sends.
    pub(super) fn tamper(
        &mut self,
        rules: &Rules,
        pending: &[Spend],
        ready: &mut Ready<Message, Record>,
    ) {
        let Some(act) = self.act else { return };
        for (to, message) in std::mem::take(&mut ready.messages) {
            let instead = match act {
                Attack::Equivocate => {
                    self.equivocate(rules, pending, to, &message).map(|forged| vec![forged])
                }
                Attack::Replay => self.repeat(&message).map(|old| vec![old, message.clone()]),
                Attack::Withhold => is_chosen(to, &message).then(Vec::new),
            };
            self.counts[act as usize] += i64::from(instead.is_some());
            let messages = instead.unwrap_or_else(|| vec![message]);
            ready.messages.extend(messages.into_iter().map(|message| (to, message)));
        }
        if act == Attack::Equivocate {
            for (_, response) in &mut ready.answers {
                if let Some(height) = response.body.get("height").and_then(Value::int) {
                    *response = response.clone().with("height", height + 1);
                    self.counts[act as usize] += 1;
                }
            }
        }
    }

    /// An old message, and this one becomes one.
    fn repeat(&mut self, message: &Message) -> Option<Message> {
        let old = self.rng.pick(&self.old).cloned();
        if self.old.len() >= REPLAY_BUFFER {
            self.old.swap_remove(self.rng.below(REPLAY_BUFFER as u64) as usize);
        }
        self.old.push(message.clone());
        old
    }

    /// What to say to this node instead, if it is one of those to which the node lies.
    fn equivocate(
        &mut self,
        rules: &Rules,
        pending: &[Spend],
        to: NodeId,
        message: &Message,
    ) -> Option<Message> {
        match message {
            Message::Next(_) | Message::Lock(_) | Message::Spends(_) => None,
            Message::Block(Certified { block, votes }) => {
                let forged = Certified { block: other(block, pending)?, votes: votes.clone() };
                is_chosen(to, &block.height).then_some(Message::Block(forged))
            }
            Message::Proposal(Proposal { round, block, .. }) => {
                let hash = block.hash();
                if !self.forged.contains_key(&hash) {
                    self.forged.insert(hash.clone(), other(block, pending)?);
                }
                let block = self.forged.get(&hash)?.clone();
                let chosen = is_chosen(to, &(block.height, round));
                let forge = || Proposal::new(&rules.keys, rules.node, *round, block, Vec::new());
                chosen.then(|| Message::Proposal(forge()))
            }
            Message::Vote(Vote { phase, height, round, block, .. }) => {
                // The same nodes get the other proposal and the votes for it.
                let (chosen, block) = match self.forged.get(block.as_ref()?) {
                    Some(other) => (is_chosen(to, &(height, round)), Some(other.hash())),
                    None => (is_chosen(to, &(height, round, phase)), None),
                };
                let forge = || Vote::new(&rules.keys, rules.node, *phase, (*height, *round), block);
                chosen.then(|| Message::Vote(forge()))
            }
        }
    }
}

/// Another block for the same height: in another order, and with other requests for the same coins.
fn other(block: &Block, pending: &[Spend]) -> Option<Block> {
    let rival = |spend: &Spend| pending.iter().rfind(|rival| rival.coin == spend.coin).copied();
    let spends = block.spends.iter().rev().map(|spend| rival(spend).unwrap_or(*spend));
    let mut spends: Vec<Spend> = spends.collect();
    if spends == block.spends {
        spends.pop()?;
    }
    Some(Block { spends, ..block.clone() })
}

/// Whether a node is one of those to which such a message is not sent as it is: half of them,
/// always the same for the same message.
fn is_chosen(to: NodeId, message: &impl Serialize) -> bool {
    hash(&(to.0, message)).ends_with(['0', '2', '4', '6', '8', 'a', 'c', 'e'])
}
