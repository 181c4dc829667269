//! [`KnownOrder`]: registers whose results contain versions.
//!
//! This is the polynomial case of Gibbons and Korach (1997) in which the *write order* is given;
//! O(*n* log *n*). Where a system reports the order of the changes, that order only has to be
//! replayed and compared with real time. Let *m₁, m₂, …* be the changes by version. The earliest
//! instant of *mᵢ* is the latest of its own invocation, that of *mᵢ₋₁*, and the invocations of the
//! operations that saw the state before it. If, for all *i*, that instant is neither after the
//! completion of *mᵢ* nor after the completion of any operation that saw the state after it, the
//! order is a linearization, with the observers in between.
//!
//! Values need not be unique. A wrong version refutes only the claimed order, not the register: the
//! versions may be wrong and the values right. So this procedure either accepts, with proof, or
//! rejects the history as unsupported.

#[cfg(test)]
mod tests;

use danso_checkers_common::index::Row;
use danso_vocab::{Op, Value};
use rustc_hash::FxHashMap;

use super::register_ops::{INITIAL, RegisterAlphabet, RegisterParser};
use super::{DecideOptions, Decision, NoOrder, Polynomial, Subhistory, Unsupported, unsupported};
use crate::alphabet::register::version;
use crate::linearizable::object::{Access, ValueIdx};

/// Accepts a register (`read`, `write`, and with [`KnownOrder::cas_register`] also `cas` and
/// `delete`) whose results contain versions that explain everything: `{version: 7}` from a change,
/// `{value: 3, version: 7}` from a read. Otherwise the history is unsupported; it never refutes.
///
/// A version that was seen but that no change reported belongs to a change of unknown outcome if it
/// comes with another value, and otherwise to a counter shared with other objects. A read of the
/// initial value needs no version. O(n log n).
#[derive(Clone, Debug)]
pub struct KnownOrder {
    alphabet: RegisterAlphabet,
}

impl KnownOrder {
    /// For a register that holds `initial` before the first operation.
    pub fn register(initial: Value) -> Self {
        KnownOrder { alphabet: RegisterAlphabet { initial, swaps: false } }
    }

    /// For a register that also supports `cas` and `delete`.
    pub fn cas_register(initial: Value) -> Self {
        KnownOrder { alphabet: RegisterAlphabet { initial, swaps: true } }
    }
}

impl Polynomial for KnownOrder {
    fn name(&self) -> &'static str {
        "known-order"
    }

    fn decide(&self, part: &Subhistory<'_>, options: &DecideOptions) -> Decision {
        let line = Claims::new(&self.alphabet, part, options)?.replay(part)?;
        Ok(options.witness.then(|| line.order()))
    }
}

/// An operation and its effect, at a version.
#[derive(Clone, Copy, Debug)]
struct Claim {
    version: i64,
    /// A change comes before the operations that saw it.
    observes: bool,
    row: Row,
    access: Access,
}

/// The effects and versions that the operations report.
struct Claims {
    /// By version.
    known: Vec<Claim>,
    /// Changes of unknown outcome by the value they leave, the earliest last.
    unknown: FxHashMap<ValueIdx, Vec<(Row, Access)>>,
}

impl Claims {
    fn new(
        alphabet: &RegisterAlphabet,
        part: &Subhistory<'_>,
        options: &DecideOptions,
    ) -> Result<Claims, NoOrder> {
        let mut reader = RegisterParser::new(alphabet, part)?;
        let mut claims = Claims { known: Vec::new(), unknown: FxHashMap::default() };
        for (i, &row) in part.rows.iter().enumerate() {
            options.poll(i)?;
            let op = part.op(row);
            let Some(access) = reader.access(op)? else { continue };
            match access.leaves() {
                Some(value) if !op.is_ok() => {
                    claims.unknown.entry(value).or_default().push((row, access));
                }
                left => {
                    let version =
                        claimed(op, access).ok_or_else(|| unsupported(op, "carries no version"))?;
                    claims.known.push(Claim { version, observes: left.is_none(), row, access });
                }
            }
        }
        for candidates in claims.unknown.values_mut() {
            candidates.reverse();
        }
        claims.known.sort_unstable_by_key(|claim| (claim.version, claim.observes, claim.row));
        Ok(claims)
    }

    /// Replays the changes in their order.
    fn replay(mut self, part: &Subhistory<'_>) -> Result<Replay, NoOrder> {
        let mut line = Replay::EMPTY;
        let mut last = None;
        for i in 0..self.known.len() {
            let claim = self.known[i];
            let op = part.op(claim.row);
            if !claim.observes && last.replace(claim.version) == Some(claim.version) {
                let version = claim.version;
                return Err(Unsupported(format!("two changes have version {version}")));
            }
            // An operation of unknown outcome may have changed the value.
            if let Some(needed) = claim.access.needs().filter(|v| *v != line.state) {
                self.explain(needed, &mut line, part);
            }
            let contradicts =
                || Unsupported(format!("the versions contradict values or real time, at {op}"));
            line.take(op, claim.access).ok_or_else(contradicts)?;
        }
        Ok(line)
    }

    /// Inserts a change of unknown outcome that leaves `value` here, if there is one.
    fn explain(&mut self, value: ValueIdx, line: &mut Replay, part: &Subhistory<'_>) {
        let Some(candidates) = self.unknown.get_mut(&value) else { return };
        let fits = |(_, access): &(Row, Access)| access.needs().is_none_or(|old| old == line.state);
        if let Some(place) = candidates.iter().rposition(fits) {
            let (row, access) = candidates.remove(place);
            // It fits here, and it has no completion that could be too early.
            let _ = line.take(part.op(row), access);
        }
    }
}

/// The version of an operation.
fn claimed(op: Op<'_>, access: Access) -> Option<i64> {
    let known = op.ret().as_deref().and_then(version);
    known.or((access == Access::Reads(INITIAL)).then_some(i64::MIN))
}

/// The order so far.
struct Replay {
    state: ValueIdx,
    /// The earliest instant of the last change: an event rank plus one, 0 before all events.
    now: u32,
    /// The latest invocation of the operations that saw the state since then.
    seen: u32,
    /// The number of the last change.
    change: u32,
    /// By change, the change first: its number, whether the entry is an observer, its row.
    entries: Vec<(u32, bool, Row)>,
}

impl Replay {
    const EMPTY: Replay =
        Replay { state: INITIAL, now: 0, seen: 0, change: 0, entries: Vec::new() };

    /// Appends an operation; `None` if it is not possible here, or had completed before.
    fn take(&mut self, op: Op<'_>, access: Access) -> Option<()> {
        let fits = match access {
            Access::Reads(value) | Access::Swaps { old: value, .. } => value == self.state,
            Access::Misses(value) => value != self.state,
            Access::Writes(_) => true,
        };
        let begins = op.inv_rank() + 1;
        match access.leaves() {
            Some(value) => {
                self.now = self.now.max(self.seen).max(begins);
                self.state = value;
                self.change += 1;
            }
            None => self.seen = self.seen.max(begins),
        }
        self.entries.push((self.change, access.leaves().is_none(), Row::from(op)));
        (fits && op.res_rank().saturating_add(1) >= self.now).then_some(())
    }

    /// The rows in order. Observers between two changes are ordered by invocation, not by version,
    /// since their versions may include changes of other objects.
    fn order(mut self) -> Vec<Row> {
        self.entries.sort_unstable();
        self.entries.into_iter().map(|(.., row)| row).collect()
    }
}
