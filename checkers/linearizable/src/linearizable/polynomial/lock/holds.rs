//! [`LockHolds`]: which process acquired what, and when it released it.

use danso_checkers_common::index::{OptionIdx, Row};
use danso_checkers_common::index_types;
use danso_checkers_common::numbering::Sparse;
use danso_vocab::{History, Op, Ret};
use index_vec::IndexVec;

use super::super::{DecideOptions, NoOrder, Refuted, Subhistory, unsupported};
use super::LockKind;
use crate::alphabet::lock::{self as alphabet, LockOp, LockResult};

/// The number of open holds of one process that are searched for the one a release belongs to.
const MAX_SEARCHED_HOLDS: usize = 64;

index_types! {
    /// A position in [`LockHolds::holds`].
    pub(super) struct HoldIdx;
}

/// What one process acquired, until it released it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Hold {
    /// The row of the acquire, which succeeded.
    pub(super) acquire: Row,
    /// The row of the release, which succeeded or may have, if there is one.
    pub(super) release: OptionIdx<Row>,
    /// How much of the capacity it takes.
    pub(super) weight: u32,
    /// The hold of the same process below this one while both are open.
    below: OptionIdx<HoldIdx>,
}

/// The operations of a lock, grouped by their meaning.
pub(super) struct LockHolds<'h> {
    pub(super) kind: LockKind,
    history: &'h History,
    /// The capacity: the maximum weight taken at a time.
    pub(super) capacity: u64,
    /// By invocation of the acquire.
    pub(super) holds: IndexVec<HoldIdx, Hold>,
    /// Acquires that were refused.
    pub(super) refused: Vec<Row>,
    /// Acquires of unknown outcome that may have succeeded.
    pub(super) crashed: Vec<Row>,
    /// The nested operations of an owner of a reentrant lock while it held the lock.
    pub(super) inside: Vec<Row>,
    /// Operations of one process that conflict, whatever the others did.
    local_conflict: Option<Vec<Row>>,
    /// An acquire whose invocation has the same timestamp as the completion of the operation before
    /// it.
    touching: Option<Row>,
    /// The rank from which on more could be released than is known, and why this history cannot be
    /// found linearizable here. No operation that began after it was parsed.
    pub(super) undecided: Option<(u32, NoOrder)>,
}

/// The open holds of one process.
#[derive(Clone, Copy)]
struct Holder {
    /// Its latest open hold.
    top: OptionIdx<HoldIdx>,
    /// How many times it holds its reentrant lock.
    depth: u32,
    /// The completion of its latest operation.
    end: u32,
}

impl<'h> LockHolds<'h> {
    /// Parses the operations of a lock.
    ///
    /// # Errors
    /// Returns the decision if the operations of a single process settle it.
    pub(super) fn parse(
        kind: LockKind,
        part: &Subhistory<'h>,
        options: &DecideOptions,
    ) -> Result<LockHolds<'h>, NoOrder> {
        let capacity = match kind {
            LockKind::Semaphore(permits) => u64::from(permits),
            // All readers together weigh less than a writer.
            LockKind::ReadWrite => part.rows.len() as u64 + 1,
            _ => 1,
        };
        let history = part.history;
        let mut lock = LockHolds {
            kind,
            history,
            capacity,
            holds: IndexVec::with_capacity(part.rows.len() / 2),
            refused: Vec::new(),
            crashed: Vec::new(),
            inside: Vec::new(),
            local_conflict: None,
            touching: None,
            undecided: None,
        };
        let dictionary: Vec<Option<LockOp>> = history.fs().map(|f| word(kind, f)).collect();
        let mut holders =
            Sparse::new(part.rows.len(), Holder { top: OptionIdx::NONE, depth: 0, end: 0 });
        for (i, op) in part.happened().enumerate() {
            options.poll(i)?;
            let Some(word) = dictionary[usize::from(op.f_id())] else { continue };
            if let Err(reason) = lock.enter(op, word, holders.at(op.process().0)) {
                lock.undecided = Some((op.inv_rank(), reason));
                break;
            }
        }
        if lock.undecided.is_none() {
            let clear = lock.order_is_clear().and_then(|()| lock.refusals_are_clear());
            lock.undecided = clear.err().map(|reason| (History::NEVER, reason));
        }
        match (lock.local_conflict.take(), lock.undecided.take_if(|_| kind.has_owners())) {
            (_, Some((_, reason))) => Err(reason),
            (Some(rows), _) => Err(Refuted(rows)),
            _ => Ok(lock),
        }
    }

    fn enter(&mut self, op: Op<'h>, word: LockOp, holder: &mut Holder) -> Result<(), NoOrder> {
        let ret = op.ret();
        let answer = LockResult::from_ret(ret.as_deref().map_or(Ret::Unknown, Ret::Saw));
        let weight = self.weight(op, word)?;
        let row = Row::from(op);
        let touches = op.inv_rank() < holder.end;
        holder.end = op.res_rank();
        match word {
            LockOp::Release | LockOp::ReleaseShared if touches => {
                return Err(unsupported(op, "overlaps the previous operation of its process"));
            }
            LockOp::Acquire | LockOp::AcquireShared if touches => self.touching = Some(row),
            _ => {}
        }
        // The hold of a reentrant lock that this process owns already.
        let owned = holder.top.get().filter(|_| self.kind == LockKind::Reentrant);
        match word {
            LockOp::Acquire | LockOp::AcquireShared => match (answer, owned) {
                (LockResult::Refused, Some(hold)) => {
                    self.local_conflict.get_or_insert(vec![row, self.holds[hold].acquire]);
                }
                (LockResult::Refused, None) => self.refused.push(row),
                (LockResult::Unknown, Some(_)) => {}
                (LockResult::Unknown, None) => self.crashed.push(row),
                (LockResult::Done, Some(_)) => {
                    holder.depth += 1;
                    self.inside.push(row);
                }
                (LockResult::Done, None) => {
                    let hold =
                        Hold { acquire: row, release: OptionIdx::NONE, weight, below: holder.top };
                    (holder.top, holder.depth) = (self.holds.push(hold).into(), 1);
                }
            },
            LockOp::Release | LockOp::ReleaseShared if answer == LockResult::Refused => {
                return Err(unsupported(op, "was refused"));
            }
            LockOp::Release | LockOp::ReleaseShared if holder.top.is_some() && holder.depth > 1 => {
                if answer == LockResult::Done {
                    holder.depth -= 1;
                    self.inside.push(row);
                }
            }
            LockOp::Release | LockOp::ReleaseShared => self.release(op, weight, holder)?,
        }
        Ok(())
    }

    fn release(&mut self, op: Op<'h>, weight: u32, holder: &mut Holder) -> Result<(), NoOrder> {
        let (mut above, mut next) = (None::<HoldIdx>, holder.top);
        for _ in 0..MAX_SEARCHED_HOLDS {
            let Some(at) = next.get() else { break };
            let hold = &mut self.holds[at];
            next = hold.below;
            if hold.weight == weight {
                hold.release = Row::from(op).into();
                match above {
                    None => holder.top = next,
                    Some(above) => self.holds[above].below = next,
                }
                return Ok(());
            }
            above = Some(at);
        }
        match next.is_none() {
            true => self.release_without_hold(op),
            false => Err(unsupported(op, "releases a hold that many others followed")),
        }
    }

    /// A release by a process that holds nothing of this kind.
    fn release_without_hold(&mut self, op: Op<'h>) -> Result<(), NoOrder> {
        if !self.kind.has_owners() {
            return Err(unsupported(op, "releases what its process did not acquire"));
        }
        // A release of unknown outcome cannot have taken effect.
        if op.is_ok() {
            self.local_conflict.get_or_insert_with(|| vec![Row::from(op)]);
        }
        Ok(())
    }

    fn weight(&self, op: Op<'h>, word: LockOp) -> Result<u32, NoOrder> {
        match (self.kind, word) {
            (LockKind::Semaphore(_), _) => alphabet::permits(&op.arg())
                .ok_or_else(|| unsupported(op, "has no number of permits")),
            (LockKind::ReadWrite, LockOp::Acquire | LockOp::Release) => {
                u32::try_from(self.capacity).map_err(|_| unsupported(op, "is one of too many"))
            }
            _ => Ok(1),
        }
    }

    /// Whether the order of each process's operations is clear, as far as that matters: operations
    /// that only touch are concurrent even within one process.
    fn order_is_clear(&self) -> Result<(), NoOrder> {
        match self.touching {
            Some(row) if self.kind.has_owners() || !self.refused.is_empty() => {
                Err(unsupported(self.op(row), "overlaps the previous operation of its process"))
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
            LockKind::Semaphore(permits) => {
                let weight = |row: &Row| alphabet::permits(&self.op(*row).arg());
                let one = weight(&row).filter(|w| *w <= permits && permits - w < *w);
                let asked = self.refused.iter().chain(&self.crashed).map(weight);
                let held = self.holds.iter().map(|hold| Some(hold.weight));
                match one.is_some() && asked.chain(held).all(|w| w == one) {
                    true => Ok(()),
                    false => Err(unsupported(op, "was refused by a semaphore of several permits")),
                }
            }
            _ => Ok(()),
        }
    }

    /// Whether others can have the lock at the same time as this hold.
    pub(super) fn shares(&self, hold: &Hold) -> bool {
        self.kind == LockKind::ReadWrite && u64::from(hold.weight) < self.capacity
    }

    /// Whether this acquire requests a hold that [`LockHolds::shares`].
    pub(super) fn asks_to_share(&self, row: Row) -> bool {
        let word = word(self.kind, self.op(row).f());
        self.kind == LockKind::ReadWrite && word == Some(LockOp::AcquireShared)
    }

    /// The operation in a row.
    pub(super) fn op(&self, row: Row) -> Op<'h> {
        row.op(self.history)
    }

    /// The rank of its invocation.
    pub(super) fn begin(&self, row: Row) -> u32 {
        self.op(row).inv_rank()
    }

    /// The rank of its completion.
    pub(super) fn end(&self, row: Row) -> u32 {
        self.op(row).res_rank()
    }

    /// The rank from which on a hold certainly exists.
    pub(super) fn from(&self, hold: &Hold) -> u32 {
        self.end(hold.acquire)
    }

    /// The rank until which a hold certainly exists.
    pub(super) fn until(&self, hold: &Hold) -> u32 {
        hold.release.get().map_or(History::NEVER, |release| self.begin(release))
    }

    /// The rank until which a hold may exist.
    pub(super) fn possibly_until(&self, hold: &Hold) -> u32 {
        hold.release.get().map_or(History::NEVER, |release| self.end(release))
    }

    /// The rows of these holds, the first one's acquire first.
    pub(super) fn rows(&self, holds: &[HoldIdx]) -> Vec<Row> {
        let holds = || holds.iter().map(|i| &self.holds[*i]);
        let gives = holds().filter_map(|hold| hold.release.get());
        holds().map(|hold| hold.acquire).chain(gives).collect()
    }

    /// These holds are impossible together.
    pub(super) fn conflict(&self, holds: &[HoldIdx]) -> NoOrder {
        Refuted(self.rows(holds))
    }

    /// The fencing token of a hold.
    pub(super) fn token(&self, hold: HoldIdx) -> Option<i64> {
        alphabet::token(&*self.op(self.holds[hold].acquire).ret()?)
    }
}

/// What `f` requests of a lock of this kind.
fn word(kind: LockKind, f: &str) -> Option<LockOp> {
    match kind {
        LockKind::ReadWrite => alphabet::parse_rw_lock(f),
        LockKind::Semaphore(_) => alphabet::parse_semaphore(f),
        _ => alphabet::parse_lock(f),
    }
}
