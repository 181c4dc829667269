//! [`Ledger`]: which process acquired what, and when it released it.

use danso_checkers_common::numbering::Sparse;
use danso_vocab::{History, Op, Ret};

use super::super::{How, NONE, NoOrder, Part, Refuted, unfit};
use super::Kind;
use super::alphabet::{self, Answer, Word};

/// The number of open holds of one process that are searched for the one a release belongs to.
const DEEP: usize = 64;

/// What one process acquired, until it released it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Hold {
    /// The row of the acquire, which succeeded.
    pub(super) take: u32,
    /// The row of the release, which succeeded or may have; or [`NONE`].
    pub(super) give: u32,
    /// How much of the capacity it takes.
    pub(super) weight: u32,
    /// The hold of the same process below this one while both are open; or [`NONE`].
    below: u32,
}

/// The operations of a lock, grouped by their meaning.
pub(super) struct Ledger<'h> {
    pub(super) kind: Kind,
    history: &'h History,
    /// The capacity: the maximum weight taken at a time.
    pub(super) capacity: u64,
    /// By invocation of the acquire.
    pub(super) holds: Vec<Hold>,
    /// Acquires that were refused.
    pub(super) refused: Vec<u32>,
    /// Acquires of unknown outcome that may have succeeded.
    pub(super) crashed: Vec<u32>,
    /// The nested operations of an owner of a reentrant lock while it held the lock.
    pub(super) inside: Vec<u32>,
    /// Operations of one process that conflict, whatever the others did.
    wronged: Option<Vec<u32>>,
    /// An acquire whose invocation has the same timestamp as the completion of the operation before
    /// it.
    touching: Option<u32>,
    /// The rank from which on more could be released than is known, and why this history cannot be
    /// found linearizable here. The ledger contains no operation that began after it.
    pub(super) doubt: Option<(u32, NoOrder)>,
}

/// The open holds of one process.
#[derive(Clone, Copy)]
struct Holder {
    /// Its latest open hold, or [`NONE`].
    top: u32,
    /// How many times it holds its reentrant lock.
    depth: u32,
    /// The completion of its latest operation.
    end: u32,
}

impl<'h> Ledger<'h> {
    /// Parses the operations of a lock.
    ///
    /// # Errors
    /// Returns the decision if the operations of a single process settle it.
    pub(super) fn read(kind: Kind, part: &Part<'h>, how: &How) -> Result<Ledger<'h>, NoOrder> {
        let capacity = match kind {
            Kind::Semaphore(permits) => u64::from(permits),
            // All readers together weigh less than a writer.
            Kind::ReadWrite => part.rows.len() as u64 + 1,
            _ => 1,
        };
        let history = part.history;
        let mut ledger = Ledger {
            kind,
            history,
            capacity,
            holds: Vec::with_capacity(part.rows.len() / 2),
            refused: Vec::new(),
            crashed: Vec::new(),
            inside: Vec::new(),
            wronged: None,
            touching: None,
            doubt: None,
        };
        let dictionary: Vec<Option<Word>> = history.fs().map(|f| word(kind, f)).collect();
        let mut holders = Sparse::new(part.rows.len(), Holder { top: NONE, depth: 0, end: 0 });
        for (i, op) in part.happened().enumerate() {
            how.poll(i)?;
            let Some(word) = dictionary[usize::from(op.f_id())] else { continue };
            if let Err(reason) = ledger.enter(op, word, holders.at(op.process().0)) {
                ledger.doubt = Some((op.inv_rank(), reason));
                break;
            }
        }
        if ledger.doubt.is_none() {
            let clear = ledger.order_is_clear().and_then(|()| ledger.refusals_are_clear());
            ledger.doubt = clear.err().map(|reason| (History::NEVER, reason));
        }
        match (ledger.wronged.take(), ledger.doubt.take_if(|_| kind.has_owners())) {
            (_, Some((_, reason))) => Err(reason),
            (Some(rows), _) => Err(Refuted(rows)),
            _ => Ok(ledger),
        }
    }

    fn enter(&mut self, op: Op<'h>, word: Word, holder: &mut Holder) -> Result<(), NoOrder> {
        let ret = op.ret();
        let answer = Answer::from_ret(ret.as_deref().map_or(Ret::Unknown, Ret::Saw));
        let weight = self.weight(op, word)?;
        let row = op.row() as u32;
        let touches = op.inv_rank() < holder.end;
        holder.end = op.res_rank();
        match word {
            Word::Give | Word::GiveShared if touches => {
                return Err(unfit(op, "overlaps the previous operation of its process"));
            }
            Word::Take | Word::TakeShared if touches => self.touching = Some(row),
            _ => {}
        }
        match word {
            Word::Take | Word::TakeShared => match answer {
                Answer::Refused if self.kind == Kind::Reentrant && holder.top != NONE => {
                    self.wronged.get_or_insert(vec![row, self.holds[holder.top as usize].take]);
                }
                Answer::Refused => self.refused.push(row),
                Answer::Unknown if self.kind == Kind::Reentrant && holder.top != NONE => {}
                Answer::Unknown => self.crashed.push(row),
                Answer::Done if self.kind == Kind::Reentrant && holder.top != NONE => {
                    holder.depth += 1;
                    self.inside.push(row);
                }
                Answer::Done => {
                    self.holds.push(Hold { take: row, give: NONE, weight, below: holder.top });
                    (holder.top, holder.depth) = (self.holds.len() as u32 - 1, 1);
                }
            },
            Word::Give | Word::GiveShared if answer == Answer::Refused => {
                return Err(unfit(op, "was refused"));
            }
            Word::Give | Word::GiveShared if holder.top != NONE && holder.depth > 1 => {
                if answer == Answer::Done {
                    holder.depth -= 1;
                    self.inside.push(row);
                }
            }
            Word::Give | Word::GiveShared => self.give(op, weight, holder)?,
        }
        Ok(())
    }

    fn give(&mut self, op: Op<'h>, weight: u32, holder: &mut Holder) -> Result<(), NoOrder> {
        let (mut above, mut place) = (NONE, holder.top);
        for depth in 0.. {
            if place == NONE {
                return self.gives_nothing(op);
            }
            if depth == DEEP {
                return Err(unfit(op, "releases a hold that many others followed"));
            }
            let hold = &mut self.holds[place as usize];
            if hold.weight == weight {
                hold.give = op.row() as u32;
                break;
            }
            (above, place) = (place, hold.below);
        }
        let below = self.holds[place as usize].below;
        match above {
            NONE => holder.top = below,
            above => self.holds[above as usize].below = below,
        }
        Ok(())
    }

    /// A release by a process that holds nothing of this kind.
    fn gives_nothing(&mut self, op: Op<'h>) -> Result<(), NoOrder> {
        if !self.kind.has_owners() {
            return Err(unfit(op, "releases what its process did not acquire"));
        }
        // A release of unknown outcome cannot have taken effect.
        if op.is_ok() {
            self.wronged.get_or_insert_with(|| vec![op.row() as u32]);
        }
        Ok(())
    }

    fn weight(&self, op: Op<'h>, word: Word) -> Result<u32, NoOrder> {
        match (self.kind, word) {
            (Kind::Semaphore(_), _) => {
                alphabet::permits(&op.arg()).ok_or_else(|| unfit(op, "has no number of permits"))
            }
            (Kind::ReadWrite, Word::Take | Word::Give) => {
                u32::try_from(self.capacity).map_err(|_| unfit(op, "is one of too many"))
            }
            _ => Ok(1),
        }
    }

    /// Whether the order of each process's operations is clear, as far as that matters: operations
    /// that only touch are concurrent even within one process.
    fn order_is_clear(&self) -> Result<(), NoOrder> {
        match self.touching {
            Some(row) if self.kind.has_owners() || !self.refused.is_empty() => {
                Err(unfit(self.op(row), "overlaps the previous operation of its process"))
            }
            _ => Ok(()),
        }
    }

    /// Whether the correctness of refusals can be decided: a refusal is correct whenever the lock
    /// is not free. With several permits the number of remaining ones would have to be known.
    fn refusals_are_clear(&self) -> Result<(), NoOrder> {
        let Some(&row) = self.refused.first() else { return Ok(()) };
        let op = self.op(row);
        match self.kind {
            Kind::Semaphore(permits) => {
                let weight = |row: &u32| alphabet::permits(&self.op(*row).arg());
                let one = weight(&row).filter(|w| *w <= permits && permits - w < *w);
                let asked = self.refused.iter().chain(&self.crashed).map(weight);
                let held = self.holds.iter().map(|hold| Some(hold.weight));
                match one.is_some() && asked.chain(held).all(|w| w == one) {
                    true => Ok(()),
                    false => Err(unfit(op, "was refused by a semaphore of several permits")),
                }
            }
            _ => Ok(()),
        }
    }

    /// Whether others can have the lock at the same time as this hold.
    pub(super) fn shares(&self, hold: &Hold) -> bool {
        self.kind == Kind::ReadWrite && u64::from(hold.weight) < self.capacity
    }

    /// Whether this acquire requests a hold that [`Ledger::shares`].
    pub(super) fn asks_to_share(&self, row: u32) -> bool {
        let word = word(self.kind, self.op(row).f());
        self.kind == Kind::ReadWrite && word == Some(Word::TakeShared)
    }

    /// The operation in a row.
    pub(super) fn op(&self, row: u32) -> Op<'h> {
        self.history.row(row as usize)
    }

    /// The rank of its invocation.
    pub(super) fn begin(&self, row: u32) -> u32 {
        self.op(row).inv_rank()
    }

    /// The rank of its completion.
    pub(super) fn end(&self, row: u32) -> u32 {
        self.op(row).res_rank()
    }

    /// The rank from which on a hold certainly exists.
    pub(super) fn from(&self, hold: &Hold) -> u32 {
        self.end(hold.take)
    }

    /// The rank until which a hold certainly exists.
    pub(super) fn until(&self, hold: &Hold) -> u32 {
        if hold.give == NONE { History::NEVER } else { self.begin(hold.give) }
    }

    /// The rank until which a hold may exist.
    pub(super) fn possibly_until(&self, hold: &Hold) -> u32 {
        if hold.give == NONE { History::NEVER } else { self.end(hold.give) }
    }

    /// The rows of these holds, the first one's acquire first.
    pub(super) fn rows(&self, holds: &[u32]) -> Vec<u32> {
        let holds = || holds.iter().map(|i| &self.holds[*i as usize]);
        let gives = holds().map(|hold| hold.give).filter(|give| *give != NONE);
        holds().map(|hold| hold.take).chain(gives).collect()
    }

    /// These holds are impossible together.
    pub(super) fn conflict(&self, holds: &[u32]) -> NoOrder {
        Refuted(self.rows(holds))
    }

    /// The fencing token of a hold.
    pub(super) fn token(&self, hold: u32) -> Option<i64> {
        alphabet::token(&*self.op(self.holds[hold as usize].take).ret()?)
    }
}

/// What `f` requests of a lock of this kind.
fn word(kind: Kind, f: &str) -> Option<Word> {
    match kind {
        Kind::ReadWrite => alphabet::of_rw_lock(f),
        Kind::Semaphore(_) => alphabet::of_semaphore(f),
        _ => alphabet::of_lock(f),
    }
}
