//! [`HashChain`]: whether all nodes of a ledger have the same chain of blocks, in which each coin
//! is spent once.
//!
//! **Operations.** `spend [coin, owner]` returns the height of the block in which the coin is
//! spent, from 1. `read` returns the blocks of one node from the first one on: `{hash, parent,
//! spends: [[coin, owner] …]}`, where `parent` is the hash of the block before. Chains may have
//! different lengths, because nodes lag behind each other; a read that is marked as final must have
//! the blocks of all spends that had been acknowledged when it began.
//!
//! **Hashes** are not computed again, so any function may be used. If a block is changed without
//! its hash, nodes differ (`altered-block`) or the spend of a client is missing (`lost-spend`).

#[cfg(test)]
mod tests;

use std::borrow::Cow;

use danso_checkers_common::finding::{FindingBuilder, anomaly};
use danso_checkers_common::known::{Fit, KnownOps};
use danso_checkers_common::limits::{CheckError, poll_stop};
use danso_checkers_common::marks;
use danso_checkers_common::objects::{Object, judge_each, of_key};
use danso_checkers_common::spec::{Spec, whole};
use danso_vocab::words::counted_as;
use danso_vocab::{Checker, Finding, History, Limits, Op, Status, UnknownCause, Value};
use rustc_hash::FxHashMap;

/// The checker `hash-chain`.
pub const HASH_CHAIN: Spec<dyn Checker> = Spec {
    name: "hash-chain",
    about: "spend [coin owner] -> height, read -> [{hash, parent, spends} …]: one chain, no coin spent twice",
    params: &[],
    make: |_| whole(HashChain),
};

/// See the [module](self). O(operations + spends read).
#[derive(Clone, Copy, Debug, Default)]
pub struct HashChain;

const KNOWN: KnownOps = KnownOps {
    names: &["spend", "read"],
    certain: &["fork", "broken-chain", "altered-block", "double-spend", "lost-spend"],
    before: &["unexpected-spend"],
};

impl Checker for HashChain {
    fn name(&self) -> &'static str {
        "hash-chain"
    }

    fn decides(&self) -> &'static str {
        "all nodes have the same chain of blocks, with all acknowledged spends, and no coin is spent twice"
    }

    fn anomalies(&self) -> &'static [&'static str] {
        &["fork", "broken-chain", "altered-block", "double-spend", "lost-spend", "unexpected-spend"]
    }

    fn rejects(&self, _: &History, op: Op<'_>) -> Option<UnknownCause> {
        fit(op).rejection()
    }

    fn check(&self, history: &History, limits: &Limits) -> Finding {
        KNOWN.check(history, fit, || {
            let builder = judge_each(
                history,
                KNOWN.names,
                "there is no spend and no read",
                &mut |object, builder| Chains::new(object).judge(limits, builder),
            );
            builder.finish(self.name(), |builder| {
                format!(
                    "{} on {} {}",
                    counted_as(builder.stat("reads"), "read agrees", "reads agree"),
                    counted_as(builder.stat("blocks"), "block, which has", "blocks, which have"),
                    match builder.stat("spends") {
                        1 => "the only acknowledged spend".to_owned(),
                        spends => format!("all {spends} acknowledged spends"),
                    }
                )
            })
        })
    }
}

fn fit(op: Op<'_>) -> Fit {
    match op.f() {
        "spend" if op.arg().pair().is_none() => Fit::Malformed("expected [coin, owner]"),
        "spend" if op.ret().is_some_and(|ret| ret.int().is_none()) => {
            Fit::Malformed("expected the height of its block as the result")
        }
        "read" if op.is_ok() && blocks(op).is_none() => {
            Fit::Malformed("expected [{hash, parent, spends: [[coin, owner] …]} …]")
        }
        "spend" | "read" => Fit::Known,
        _ => Fit::other(op),
    }
}

/// A block that a read shows.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Block<'h> {
    hash: &'h Value,
    parent: &'h Value,
    spends: &'h [Value],
}

/// The blocks that a read shows; `None` if its result has another form.
fn blocks<'h>(read: Op<'h>) -> Option<Vec<Block<'h>>> {
    // Only integers are owned.
    let Cow::Borrowed(ret) = read.ret()? else { return None };
    let block = |block: &'h Value| {
        let spends = block.get("spends")?.list()?;
        let fits = spends.iter().all(|spend| spend.pair().is_some());
        fits.then_some(Block { hash: block.get("hash")?, parent: block.get("parent")?, spends })
    };
    ret.list()?.iter().map(block).collect()
}

/// The chains of one ledger.
struct Chains<'h> {
    key: Option<Value>,
    /// The acknowledged reads, by invocation.
    reads: Vec<(Op<'h>, Vec<Block<'h>>)>,
    /// The acknowledged spends, by invocation: coin and owner, and the height.
    spent: Vec<(Op<'h>, &'h Value, i64)>,
    /// Of each spend that a client has requested: since when it may have happened.
    requested: FxHashMap<&'h Value, u32>,
}

impl<'h> Chains<'h> {
    fn new(object: &Object<'h>) -> Chains<'h> {
        let mut chains = Chains {
            key: object.key(),
            reads: Vec::new(),
            spent: Vec::new(),
            requested: FxHashMap::default(),
        };
        for op in object.ops() {
            if op.f() == "read" {
                chains.reads.extend(blocks(op).map(|blocks| (op, blocks)));
                continue;
            }
            // Only integers are owned.
            let Cow::Borrowed(spend) = op.arg() else { continue };
            let since = if op.status() == Status::Fail { History::NEVER } else { op.inv_rank() };
            let first = chains.requested.entry(spend).or_insert(since);
            *first = since.min(*first);
            let height = op.ret().and_then(|height| height.int());
            chains.spent.extend(height.map(|height| (op, spend, height)));
        }
        chains
    }

    fn report_loss(
        &self,
        builder: &mut FindingBuilder,
        spend: Op<'_>,
        read: Op<'_>,
        because: String,
    ) {
        builder.anomaly("lost-spend", || {
            anomaly(self.key.clone(), [spend, read], because)
                .with(marks::wrong(read, "lacks an acknowledged spend"))
        });
    }

    fn report(
        &self,
        builder: &mut FindingBuilder,
        name: &'static str,
        ops: &[Op<'_>],
        because: String,
    ) {
        builder.anomaly(name, || anomaly(self.key.clone(), ops.iter().copied(), because));
    }

    fn judge(&self, limits: &Limits, builder: &mut FindingBuilder) -> Result<(), CheckError> {
        let of = of_key(self.key.as_ref());
        builder.count("reads", self.reads.len() as u64);
        builder.count("spends", self.spent.len() as u64);
        if self.reads.is_empty() {
            builder.undecided(|| format!("no read shows the chain{of}"));
        }
        if self.spent.is_empty() {
            builder.undecided(|| format!("no spend{of} is known to have happened"));
        }
        // The first read that shows a block at each height.
        let mut first: Vec<(Op<'h>, Block<'h>)> = Vec::new();
        for (read, chain) in &self.reads {
            poll_stop(0, limits)?;
            let same = |((_, one), other): &(&(Op<'h>, Block<'h>), &Block<'h>)| one == *other;
            let agreed = first.iter().zip(chain).take_while(same).count();
            if let Some(((before, one), other)) = first.get(agreed).zip(chain.get(agreed)) {
                let (name, what) = match one.hash == other.hash {
                    true => ("altered-block", "the same hash but other contents"),
                    false => ("fork", "another hash"),
                };
                let because = format!(
                    "block {}{of} has {what} in {}'s read ({}) than in {}'s ({})",
                    agreed + 1,
                    read.process(),
                    read.id(),
                    before.process(),
                    before.id()
                );
                let label = format!("block {} has {what}", agreed + 1);
                builder.anomaly(name, || {
                    marks::labelled(anomaly(self.key.clone(), [*read, *before], because), label)
                });
            }
            first.extend(chain.iter().skip(first.len()).map(|block| (*read, *block)));
        }
        builder.count("blocks", first.len() as u64);
        self.reads.iter().for_each(|(read, chain)| self.check_chain(builder, *read, chain));
        self.check_acknowledged(builder, &first);
        Ok(())
    }

    /// Judges a chain on its own.
    fn check_chain(&self, builder: &mut FindingBuilder, read: Op<'h>, chain: &[Block<'h>]) {
        let who = || format!("{}'s read ({})", read.process(), read.id());
        let broken = chain.windows(2).position(|pair| pair[1].parent != pair[0].hash);
        if let Some(at) = broken {
            let (at, next) = (at + 1, at + 2);
            let because =
                format!("in {}, block {next} does not have the hash of block {at}", who());
            self.report(builder, "broken-chain", &[read], because);
        }
        let spends = || (1..).zip(chain).flat_map(|(at, b)| b.spends.iter().map(move |s| (at, s)));
        let mut coins = FxHashMap::<&Value, u64>::default();
        let twice = spends().find_map(|(at, spend)| {
            let (coin, _) = spend.pair()?;
            Some((coin, coins.insert(coin, at)?, at))
        });
        if let Some((coin, one, other)) = twice {
            let because =
                format!("{} shows coin {coin} spent in block {one} and in block {other}", who());
            self.report(builder, "double-spend", &[read], because);
        }
        let known =
            |spend: &Value| self.requested.get(spend).is_some_and(|since| *since < read.res_rank());
        if let Some((at, spend)) = spends().find(|(_, spend)| !known(spend)) {
            let why = match self.requested.get(spend) {
                None => "no client has requested",
                Some(&History::NEVER) => "was refused",
                Some(_) => "was requested only later",
            };
            let because = format!("{} shows {spend} in block {at}, which {why}", who());
            self.report(builder, "unexpected-spend", &[read], because);
        }
    }

    /// Judges what clients know: each acknowledged spend must be in its block, in every chain that
    /// has this block.
    fn check_acknowledged(&self, builder: &mut FindingBuilder, first: &[(Op<'h>, Block<'h>)]) {
        let mut owners = FxHashMap::<&Value, (Op<'h>, &Value)>::default();
        let mut at = FxHashMap::<usize, Vec<(Op<'h>, &Value)>>::default();
        for (op, spend, height) in &self.spent {
            let Some((coin, owner)) = spend.pair() else { continue };
            let (before, other) = *owners.entry(coin).or_insert((*op, owner));
            if other != owner {
                let because = format!(
                    "coin {coin} was spent to {other} ({}) and to {owner} ({})",
                    before.id(),
                    op.id()
                );
                self.report(builder, "double-spend", &[*op, before], because);
            }
            let place = usize::try_from(*height).ok().and_then(|height| height.checked_sub(1));
            match place.filter(|place| *place < first.len()) {
                Some(place) => at.entry(place).or_default().push((*op, *spend)),
                None => builder.undecided(|| {
                    format!("no read shows block {height}, in which {} spent coin {coin}", op.id())
                }),
            }
        }
        for (read, chain) in self.reads.iter().filter(|(read, _)| read.is_final()) {
            let due = self.spent.iter().filter(|(op, ..)| op.res_rank() < read.inv_rank());
            let highest = due.max_by_key(|(.., height)| *height);
            if let Some((op, spend, height)) = highest.filter(|it| it.2 > chain.len() as i64) {
                let because = format!(
                    "{}'s spend of {spend} ({}) was acknowledged for block {height}, but {}'s final read ({}) ends with block {}",
                    op.process(),
                    op.id(),
                    read.process(),
                    read.id(),
                    chain.len()
                );
                self.report_loss(builder, *op, *read, because);
            }
        }
        for (read, chain) in &self.reads {
            for (place, block) in chain.iter().enumerate() {
                let (origin, same) = &first[place];
                // Equal blocks lack the same spends.
                if origin.id() != read.id() && same == block {
                    continue;
                }
                let Some(spent) = at.get_mut(&place) else { continue };
                spent.retain(|(op, spend)| {
                    let is_there = block.spends.contains(spend);
                    if !is_there {
                        let because = format!(
                            "{}'s spend of {spend} ({}) was acknowledged for block {}, but {}'s read ({}) does not show it there",
                            op.process(),
                            op.id(),
                            place + 1,
                            read.process(),
                            read.id()
                        );
                        self.report_loss(builder, *op, *read, because);
                    }
                    is_there
                });
            }
        }
    }
}
