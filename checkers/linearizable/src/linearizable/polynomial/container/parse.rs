//! Parses rows into a [`Container`] and detects elements that are wrong on their own.

use danso_checkers_common::index::{OptionIdx, Row};
use danso_checkers_common::numbering::is_small;
use danso_vocab::{Op, Ret};
use index_vec::{IndexVec, index_vec};

use super::ranks::{ElementNumbers, Rank, Ranks};
use super::{Container, Discipline, ElementIdx, Observation, OpInterval};
use crate::alphabet::container::{ContainerOp, inserted, nothing};
use crate::linearizable::polynomial::{NoOrder, Refuted, Subhistory, unsupported};

/// For an operation that returned a repeated value, the insertion that it comes from.
pub(super) type Sources<'s> = &'s dyn Fn(Row) -> Option<Row>;

/// Parses the operations of a container. `None` if a value is inserted twice and there are no
/// `sources`.
///
/// # Errors
/// Returns the decision if parsing already settles it: an unsupported operation, or an answer that
/// nothing can explain.
pub(super) fn parse(
    kind: &dyn Discipline,
    part: &Subhistory<'_>,
    sources: Option<Sources<'_>>,
) -> Result<Option<Container>, NoOrder> {
    let Subhistory { history, rows } = *part;
    let words: Vec<Option<ContainerOp>> = history.fs().map(|f| kind.word(f)).collect();
    let word = |op: Op<'_>| words[usize::from(op.f_id())];
    let inserts = part.happened().filter(|op| word(*op) == Some(ContainerOp::Insert));
    let mut numbers = ElementNumbers::new(inserts.map(Op::arg_id));
    let ranks = Ranks::new(history, rows);
    let mut read = Container::with_capacity(numbers.expected(), ranks.end());
    // Most insertions have the same result, and small integers are elements.
    let mut plain = None;
    for op in part.happened() {
        let word = word(op);
        let known = word == Some(ContainerOp::Insert) && is_small(op.arg_id());
        if !known || op.ret_id().is_some_and(|ret| Some(ret) != plain && !is_small(ret)) {
            check_supported(op, word)?;
            if word == Some(ContainerOp::Insert) {
                plain = op.ret_id().or(plain);
            }
        }
        if word != Some(ContainerOp::Insert) {
            continue;
        }
        match (numbers.number(op.arg_id()), sources) {
            ((_, true), _) => {}
            (_, Some(_)) => numbers.skip(),
            (_, None) => return Ok(None),
        }
        read.id.push(op.arg_id());
        read.put.push(Row::from(op));
        read.insert_inv.push(ranks.of(op.inv_rank()));
        read.inside_from.push(ranks.of(op.res_rank()));
    }
    for op in part.happened() {
        let Some(word) = word(op).filter(|word| *word != ContainerOp::Insert) else { continue };
        let (inv, res) = (ranks.of(op.inv_rank()), ranks.of(op.res_rank()));
        let row = Row::from(op);
        let seen = |element| Observation { row, element, inv, res };
        match (op.ret_id(), word) {
            (None, ContainerOp::Remove) => read.crashed.push(OpInterval { row, inv, res }),
            (None, _) => {}
            (Some(ret), _) if !is_small(ret) && nothing(&history.value(ret)) => {
                read.empties.push(OpInterval { row, inv, res });
            }
            (Some(ret), _) => {
                let element = match sources.and_then(|source| source(row)) {
                    Some(put) => read.put.binary_search(&put).ok(),
                    None => numbers.get(ret),
                };
                let element = element.ok_or_else(|| Refuted(vec![row]))?;
                if res < read.insert_inv[element] {
                    return Err(Refuted(vec![row, read.put[element]]));
                }
                match word {
                    ContainerOp::Peek => _ = read.peeks.push(seen(element)),
                    _ => read.take(seen(element))?,
                }
            }
        }
    }
    read.tighten()?;
    Ok(Some(read))
}

/// Fails with the reason if this procedure does not support an operation.
pub(super) fn check_supported(op: Op<'_>, word: Option<ContainerOp>) -> Result<(), NoOrder> {
    let odd = |what| Err(unsupported(op, what));
    match word {
        None => odd("is not an operation of this object"),
        Some(ContainerOp::Insert) if nothing(&op.arg()) => {
            odd("inserts a value that means `empty`")
        }
        Some(ContainerOp::Insert) => {
            match inserted(op.ret().as_deref().map_or(Ret::Unknown, Ret::Saw)) {
                true => Ok(()),
                false => odd("was refused; record that as a failure"),
            }
        }
        Some(_) if is_small(op.arg_id()) || !op.arg().is_nil() => odd("has an argument"),
        Some(_) => Ok(()),
    }
}

impl Container {
    fn with_capacity(elements: usize, events: usize) -> Container {
        Container {
            id: IndexVec::with_capacity(elements),
            put: IndexVec::with_capacity(elements),
            insert_inv: IndexVec::with_capacity(elements),
            inside_from: IndexVec::with_capacity(elements),
            taken: index_vec![OptionIdx::NONE; elements],
            inside_until: index_vec![Rank::NEVER; elements],
            remove_res: index_vec![Rank::NEVER; elements],
            events,
            ..Container::default()
        }
    }

    fn take(&mut self, by: Observation) -> Result<(), NoOrder> {
        let v = by.element;
        if let Some(first) = self.taken[v].replace(by.row) {
            return Err(Refuted(vec![by.row, first, self.put[v]]));
        }
        (self.inside_until[v], self.remove_res[v]) = (by.inv, by.res);
        Ok(())
    }

    /// Tightens the ranks of each element by what was observed of it, and drops elements that no
    /// operation observed and that may never have been inserted.
    fn tighten(&mut self) -> Result<(), NoOrder> {
        for v in self.elements() {
            self.inside_from[v] = self.inside_from[v].min(self.remove_res[v]);
            if self.taken[v].is_some() {
                self.inside_until[v] = self.inside_until[v].max(self.insert_inv[v]);
            }
        }
        for peek in &self.peeks {
            let v = peek.element;
            self.inside_from[v] = self.inside_from[v].min(peek.res);
            let Some(removal) = self.taken[v].get() else { continue };
            if peek.inv > self.remove_res[v] {
                return Err(Refuted(vec![peek.row, removal, self.put[v]]));
            }
            self.inside_until[v] = self.inside_until[v].max(peek.inv);
        }
        if self.inside_from.contains(&Rank::NEVER) {
            self.keep(&self.inside_from.iter().map(|from| *from != Rank::NEVER).collect());
        }
        Ok(())
    }

    /// The container without elements that were never taken out: whether these were inside is not
    /// certain if there are removals of unknown result. What is left does not depend on these.
    pub(super) fn without_left(mut self) -> Container {
        self.keep(&self.taken.iter().map(|row| row.is_some()).collect());
        self.lost.clear();
        self
    }

    /// Keeps these elements, with the operations that observed them.
    fn keep(&mut self, which: &IndexVec<ElementIdx, bool>) {
        fn retain<T>(column: &mut IndexVec<ElementIdx, T>, which: &IndexVec<ElementIdx, bool>) {
            let mut kept = which.iter();
            column.retain(|_| kept.next() == Some(&true));
        }
        retain(&mut self.id, which);
        retain(&mut self.put, which);
        retain(&mut self.taken, which);
        for ranks in [
            &mut self.insert_inv,
            &mut self.inside_from,
            &mut self.inside_until,
            &mut self.remove_res,
        ] {
            retain(ranks, which);
        }
        let mut next = ElementIdx::new(0);
        let renumber = |kept: &bool| {
            let number = next;
            next += usize::from(*kept);
            number
        };
        let numbers: IndexVec<ElementIdx, ElementIdx> = which.iter().map(renumber).collect();
        self.peeks.retain(|peek| which[peek.element]);
        self.peeks.iter_mut().for_each(|peek| peek.element = numbers[peek.element]);
    }
}
