//! The rules by which the nodes agree on the next block.
//!
//! In each round one node proposes a block. The others prevote for it, or for none if it is late or
//! not acceptable. A node that sees the prevotes of a quorum for a block is *locked* on it and
//! precommits to it. The precommits of a quorum decide the block. A locked node prevotes for
//! another block only if a quorum has prevoted for that one later.
//!
//! Two quorums have more nodes in common than may be malicious. So after a decision enough honest
//! nodes are locked to prevent another one.

use std::collections::BTreeMap;

use super::chain::Chain;
use super::keys::Keys;
use super::message::{Block, Certified, Message, Phase, Proposal, Record, Vote};
use super::settings::Bug;

/// Later rounds wait longer, up to this many times as long as the first.
const MAX_TIMEOUT_FACTOR: u64 = 8;

/// What is fixed while a node runs.
pub(super) struct Rules {
    pub(super) node: u16,
    pub(super) nodes: usize,
    pub(super) keys: Keys,
    pub(super) bug: Option<Bug>,
    /// How long to wait in the first round, in ns.
    pub(super) round_timeout: u64,
}

impl Rules {
    /// How many nodes may be malicious.
    pub(super) fn max_faulty(&self) -> usize {
        self.nodes.saturating_sub(1) / 3
    }

    fn quorum(&self) -> usize {
        match self.bug {
            Some(Bug::SmallQuorum) => 2 * self.max_faulty(),
            _ => self.nodes - self.max_faulty(),
        }
    }

    /// The node that proposes in this round.
    fn proposer(&self, height: u64, round: u64) -> u16 {
        (height.wrapping_add(round) % self.nodes as u64) as u16 + 1
    }

    /// Whether a quorum has voted for a block in one round.
    pub(super) fn certify(&self, phase: Phase, Certified { block, votes }: &Certified) -> bool {
        let (hash, round) = (block.hash(), votes.first().map(|vote| vote.round));
        let fits = |vote: &Vote| {
            (vote.phase, vote.height, Some(vote.round)) == (phase, block.height, round)
                && vote.block.as_ref() == Some(&hash)
                && vote.is_signed(&self.keys)
        };
        let mut nodes: Vec<u16> = votes.iter().map(|vote| vote.node).collect();
        if self.bug != Some(Bug::CountTwice) {
            nodes.sort();
            nodes.dedup();
        }
        nodes.len() >= self.quorum() && votes.iter().all(fits)
    }

    /// What a quorum has voted for, if these votes have one.
    fn choice<'v>(&self, votes: &'v [Vote]) -> Option<Option<&'v String>> {
        let count = |vote: &Vote| votes.iter().filter(|other| other.block == vote.block).count();
        let chosen = votes.iter().find(|vote| count(vote) >= self.quorum())?;
        Some(chosen.block.as_ref())
    }
}

/// What a node does next.
#[derive(Debug)]
pub(super) enum Action {
    /// Proposes a block for this round.
    Propose,
    /// Votes in this round for a block, or for none.
    Vote(Phase, Option<String>),
    /// Waits until this time.
    Wait(u64),
    /// Continues with this round.
    Enter(u64),
    /// Is locked on this block from now on.
    Lock(Certified),
    /// This block is decided.
    Decide(Certified),
}

/// What a node waits for in a round.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum RoundStep {
    Proposal,
    Prevotes,
    Precommits,
}

/// What a node knows about the next block.
#[derive(Default)]
pub(super) struct Consensus {
    pub(super) round: u64,
    /// The proposals by round, each with the hash of its block.
    proposals: BTreeMap<u64, (String, Proposal)>,
    votes: BTreeMap<(Phase, u64), Vec<Vote>>,
    lock: Option<Certified>,
    /// The round and the step in which the node waits, and until when.
    timer: Option<(u64, RoundStep, u64)>,
}

impl Consensus {
    /// Whether no node has said anything about this block.
    pub(super) fn is_idle(&self) -> bool {
        self.proposals.is_empty() && self.votes.is_empty()
    }

    /// Until when the node waits.
    pub(super) fn due(&self, rules: &Rules) -> Option<u64> {
        let here = (self.round, self.step(rules));
        self.timer.filter(|(r, s, _)| (*r, *s) == here).map(|(_, _, until)| until)
    }

    /// A proposal of another node for the block at this height.
    pub(super) fn receive_proposal(&mut self, rules: &Rules, proposal: Proposal) {
        let Proposal { round, block, votes, .. } = &proposal;
        let is_free = votes.is_empty();
        let is_bound = || {
            let lock = Certified { block: block.clone(), votes: votes.clone() };
            lock.round() < *round && rules.certify(Phase::Prevote, &lock)
        };
        if !self.proposals.contains_key(round)
            && proposal.node == rules.proposer(block.height, *round)
            && proposal.is_signed(&rules.keys)
            && (is_free || is_bound())
        {
            self.add_proposal(proposal);
        }
    }

    pub(super) fn add_proposal(&mut self, proposal: Proposal) {
        let hash = proposal.block.hash();
        self.proposals.entry(proposal.round).or_insert((hash, proposal));
    }

    /// A vote of another node at this height. Only its first one in a phase counts.
    pub(super) fn receive_vote(&mut self, rules: &Rules, vote: Vote) {
        let mut known = self.votes(vote.phase, vote.round).iter().map(|vote| vote.node);
        let is_new = !known.any(|node| node == vote.node) || rules.bug == Some(Bug::CountTwice);
        if is_new && vote.node != rules.node && vote.is_signed(&rules.keys) {
            self.add_vote(vote);
        }
    }

    pub(super) fn add_vote(&mut self, vote: Vote) {
        self.votes.entry((vote.phase, vote.round)).or_default().push(vote);
    }

    pub(super) fn lock(&mut self, block: Certified) {
        self.lock = Some(block);
    }

    /// Whether this node is not locked, or was locked in an earlier round.
    pub(super) fn is_newer(&self, lock: &Certified) -> bool {
        self.lock.as_ref().is_none_or(|own| own.round() < lock.round())
    }

    /// Continues with the last round in which this node has voted or proposed: after a restart.
    pub(super) fn resume(&mut self) {
        let votes = self.votes.keys().map(|(_, round)| *round);
        self.round = votes.chain(self.proposals.keys().copied()).max().unwrap_or(0);
    }

    pub(super) fn wait(&mut self, rules: &Rules, until: u64) {
        self.timer = Some((self.round, self.step(rules), until));
    }

    fn votes(&self, phase: Phase, round: u64) -> &[Vote] {
        self.votes.get(&(phase, round)).map_or(&[], Vec::as_slice)
    }

    fn step(&self, rules: &Rules) -> RoundStep {
        let voted = |phase| self.votes(phase, self.round).iter().any(|v| v.node == rules.node);
        match (voted(Phase::Prevote), voted(Phase::Precommit)) {
            (_, true) => RoundStep::Precommits,
            (true, false) => RoundStep::Prevotes,
            (false, false) => RoundStep::Proposal,
        }
    }

    /// The block with this hash, if this node has it.
    fn block(&self, hash: &String) -> Option<&Block> {
        let proposed = self.proposals.values().find(|(other, _)| other == hash);
        let locked = || self.lock.as_ref().map(|lock| &lock.block).filter(|b| b.hash() == *hash);
        proposed.map(|(_, proposal)| &proposal.block).or_else(locked)
    }

    /// The last block with the votes of a quorum in this phase.
    fn certified(&self, rules: &Rules, phase: Phase) -> Option<Certified> {
        let mut rounds = self.votes.range((phase, 0)..=(phase, u64::MAX)).rev();
        rounds.find_map(|(_, votes)| {
            let hash = rules.choice(votes)??;
            let block = self.block(hash)?.clone();
            let votes = votes.iter().filter(|vote| vote.block.as_ref() == Some(hash));
            Some(Certified { block, votes: votes.cloned().collect() })
        })
    }

    /// The proposal of this node.
    pub(super) fn propose(&self, rules: &Rules, new: impl FnOnce() -> Block) -> Proposal {
        let (block, votes) = match self.lock.clone() {
            Some(lock) => (lock.block, lock.votes),
            None => (new(), Vec::new()),
        };
        Proposal::new(&rules.keys, rules.node, self.round, block, votes)
    }

    /// Whether this node may vote for a proposal.
    fn accepts(&self, chain: &Chain, proposal: &Proposal) -> bool {
        let later = |lock: &Certified| {
            proposal.votes.first().is_some_and(|vote| vote.round >= lock.round())
        };
        chain.is_valid_next(&proposal.block)
            && self.lock.as_ref().is_none_or(|lock| lock.block == proposal.block || later(lock))
    }

    /// A later round in which at least one honest node is.
    fn later_round(&self, rules: &Rules) -> Option<u64> {
        let mut rounds = BTreeMap::<u16, u64>::new();
        let votes = self.votes.values().flatten().map(|vote| (vote.node, vote.round));
        let proposals = self.proposals.values().map(|(_, p)| (p.node, p.round));
        for (node, round) in votes.chain(proposals) {
            let last = rounds.entry(node).or_default();
            *last = round.max(*last);
        }
        let mut rounds: Vec<u64> = rounds.into_values().collect();
        rounds.sort_by(|a, b| b.cmp(a));
        rounds.get(rules.max_faulty()).copied().filter(|round| *round > self.round)
    }

    /// What this node does next; `None` if it needs more messages or time.
    pub(super) fn next(&self, rules: &Rules, chain: &Chain, now: u64) -> Option<Action> {
        let decided = self.certified(rules, Phase::Precommit);
        if let Some(decided) = decided.filter(|decided| chain.is_valid_next(&decided.block)) {
            return Some(Action::Decide(decided));
        }
        let lock = self.certified(rules, Phase::Prevote);
        if let Some(lock) = lock.filter(|lock| self.is_newer(lock)) {
            return Some(Action::Lock(lock));
        }
        if let Some(round) = self.later_round(rules) {
            return Some(Action::Enter(round));
        }
        let (round, step) = (self.round, self.step(rules));
        let timer = self.due(rules);
        let is_over = timer.is_some_and(|until| until <= now);
        let round_timeout = rules.round_timeout * (round + 1).min(MAX_TIMEOUT_FACTOR);
        let wait = || timer.is_none().then_some(Action::Wait(now + round_timeout));
        let phase = match step {
            RoundStep::Proposal => {
                let vote = |block| Some(Action::Vote(Phase::Prevote, block));
                return match self.proposals.get(&round) {
                    Some((hash, proposal)) => {
                        vote(self.accepts(chain, proposal).then(|| hash.clone()))
                    }
                    None if rules.proposer(chain.next(), round) == rules.node => {
                        Some(Action::Propose)
                    }
                    None if is_over => vote(None),
                    None => wait(),
                };
            }
            RoundStep::Prevotes => Phase::Prevote,
            RoundStep::Precommits => Phase::Precommit,
        };
        let votes = self.votes(phase, round);
        match (step, rules.choice(votes)) {
            (RoundStep::Prevotes, Some(Some(hash))) if self.block(hash).is_some() => {
                Some(Action::Vote(Phase::Precommit, Some(hash.clone())))
            }
            (RoundStep::Prevotes, Some(None)) => Some(Action::Vote(Phase::Precommit, None)),
            (RoundStep::Prevotes, _) if is_over => Some(Action::Vote(Phase::Precommit, None)),
            (RoundStep::Precommits, Some(None)) => Some(Action::Enter(round + 1)),
            _ if is_over => Some(Action::Enter(round + 1)),
            _ if votes.len() >= rules.quorum() => wait(),
            _ => None,
        }
    }

    /// What this node has said in this round and the last one. A node that is a round behind needs
    /// both.
    pub(super) fn own(&self, rules: &Rules) -> Vec<Message> {
        let recent = |round: u64| round + 1 >= self.round;
        let proposals = self.proposals.values().map(|(_, proposal)| proposal);
        let proposals = proposals.filter(|p| p.node == rules.node && recent(p.round)).cloned();
        let votes = self.votes.values().flatten();
        let votes = votes.filter(|v| v.node == rules.node && recent(v.round)).cloned();
        let lock = self.lock.iter().cloned().map(Message::Lock);
        proposals.map(Message::Proposal).chain(votes.map(Message::Vote)).chain(lock).collect()
    }

    /// The records that restore this after a restart.
    pub(super) fn records(&self, rules: &Rules) -> Vec<Record> {
        let lock = self.lock.iter().cloned().map(Record::Lock);
        let proposals = self.proposals.values().map(|(_, proposal)| proposal);
        let proposals = proposals.filter(|p| p.node == rules.node).cloned().map(Record::Proposal);
        let votes = self.votes.values().flatten().filter(|vote| vote.node == rules.node);
        lock.chain(proposals).chain(votes.cloned().map(Record::Vote)).collect()
    }
}
