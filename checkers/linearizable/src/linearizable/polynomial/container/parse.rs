//! Parses rows into a [`Container`] and detects elements that are wrong on their own.

use danso_checkers_common::numbering::is_small;
use danso_vocab::{Op, Ret};

use super::ranks::{Numbers, Ranks};
use super::{Container, Discipline, NONE, Seen};
use crate::linearizable::polynomial::{NoOrder, Part, Refuted, Unfit, unfit};
use crate::models::words::{Word, inserted, nothing};

/// Parses the operations of a container.
///
/// # Errors
/// Returns the decision if parsing already settles it: an unsupported operation, an
/// element inserted twice, an answer that nothing can explain.
pub(super) fn parse(kind: &dyn Discipline, part: &Part<'_>) -> Result<Container, NoOrder> {
    let Part { history, rows } = *part;
    let words: Vec<Option<Word>> = history.fs().map(|f| kind.word(f)).collect();
    let word = |op: Op<'_>| words[usize::from(op.f_id())];
    let inserts = part.happened().filter(|op| word(*op) == Some(Word::Insert));
    let mut numbers = Numbers::new(inserts.map(Op::arg_id));
    let ranks = Ranks::new(history, rows);
    let mut read = Container::with_room(numbers.expected(), ranks.end());
    // Most insertions have the same result, and small integers are elements.
    let mut plain = NONE;
    for op in part.happened() {
        let word = word(op);
        let known = word == Some(Word::Insert) && is_small(op.arg_id());
        if !known || op.ret_id().is_some_and(|ret| ret != plain && !is_small(ret)) {
            fits(op, word)?;
            if word == Some(Word::Insert) {
                plain = op.ret_id().unwrap_or(plain);
            }
        }
        if word != Some(Word::Insert) {
            continue;
        }
        let (number, new) = numbers.number(op.arg_id());
        if !new {
            let (arg, first) = (op.arg(), part.op(read.put[number as usize]).id());
            return Err(Unfit(format!("{arg} is inserted twice ({first} and {})", op.id())));
        }
        read.id.push(op.arg_id());
        read.put.push(op.row() as u32);
        read.a.push(ranks.of(op.inv_rank()));
        read.b.push(ranks.of(op.res_rank()));
    }
    for op in part.happened() {
        let Some(word) = word(op).filter(|word| *word != Word::Insert) else { continue };
        let (inv, res) = (ranks.of(op.inv_rank()), ranks.of(op.res_rank()));
        let seen = |element| Seen { row: op.row() as u32, element, inv, res };
        match (op.ret_id(), word) {
            (None, Word::Remove) => read.crashed.push(seen(NONE)),
            (None, _) => {}
            (Some(ret), _) if !is_small(ret) && nothing(&history.value(ret)) => {
                read.empties.push(seen(NONE));
            }
            (Some(ret), _) => {
                let element = numbers.get(ret).ok_or_else(|| Refuted(vec![op.row() as u32]))?;
                if res < read.a[element as usize] {
                    return Err(Refuted(vec![op.row() as u32, read.put[element as usize]]));
                }
                match word {
                    Word::Peek => read.peeks.push(seen(element)),
                    _ => read.take(seen(element))?,
                }
            }
        }
    }
    read.tighten()?;
    Ok(read)
}

/// Why this procedure does not support an operation.
fn fits(op: Op<'_>, word: Option<Word>) -> Result<(), NoOrder> {
    let odd = |what| Err(unfit(op, what));
    match word {
        None => odd("is not an operation of this object"),
        Some(Word::Insert) if nothing(&op.arg()) => odd("inserts a value that means `empty`"),
        Some(Word::Insert) => match inserted(op.ret().as_deref().map_or(Ret::Unknown, Ret::Saw)) {
            true => Ok(()),
            false => odd("was refused; record that as a failure"),
        },
        Some(_) if is_small(op.arg_id()) || !op.arg().is_nil() => odd("has an argument"),
        Some(_) => Ok(()),
    }
}

impl Container {
    fn with_room(elements: usize, events: u32) -> Container {
        let column = || Vec::with_capacity(elements);
        Container {
            id: column(),
            put: column(),
            a: column(),
            b: column(),
            taken: vec![NONE; elements],
            c: vec![NONE; elements],
            d: vec![NONE; elements],
            events,
            ..Container::default()
        }
    }

    fn take(&mut self, by: Seen) -> Result<(), NoOrder> {
        let element = by.element as usize;
        if self.taken[element] == NONE {
            (self.taken[element], self.c[element], self.d[element]) = (by.row, by.inv, by.res);
            return Ok(());
        }
        let (first, put) = (self.taken[element], self.put[element]);
        Err(Refuted(vec![by.row, first, put]))
    }

    /// Tightens the ranks of each element by what was observed of it, and drops elements that no
    /// operation observed and that may never have been inserted.
    fn tighten(&mut self) -> Result<(), NoOrder> {
        for v in 0..self.len() {
            self.b[v] = self.b[v].min(self.d[v]);
            if self.taken[v] != NONE {
                self.c[v] = self.c[v].max(self.a[v]);
            }
        }
        for peek in &self.peeks {
            let v = peek.element as usize;
            self.b[v] = self.b[v].min(peek.res);
            if self.taken[v] == NONE {
                continue;
            }
            if peek.inv > self.d[v] {
                return Err(Refuted(vec![peek.row, self.taken[v], self.put[v]]));
            }
            self.c[v] = self.c[v].max(peek.inv);
        }
        if self.b.contains(&NONE) {
            let seen: Vec<bool> = self.b.iter().map(|b| *b != NONE).collect();
            self.keep(&seen);
        }
        Ok(())
    }

    /// The container without elements that were never taken out: whether these were inside is not
    /// certain if there are removals of unknown result. What is left does not depend on these.
    pub(super) fn without_left(mut self) -> Container {
        let taken: Vec<bool> = self.taken.iter().map(|row| *row != NONE).collect();
        self.keep(&taken);
        self.lost.clear();
        self
    }

    /// Keeps these elements, with the operations that observed them.
    fn keep(&mut self, which: &[bool]) {
        for column in [
            &mut self.id,
            &mut self.put,
            &mut self.taken,
            &mut self.a,
            &mut self.b,
            &mut self.c,
            &mut self.d,
        ] {
            let mut kept = which.iter();
            column.retain(|_| kept.next() == Some(&true));
        }
        let mut next = 0;
        let number = |kept: &bool| {
            next += u32::from(*kept);
            next.wrapping_sub(1)
        };
        let numbers: Vec<u32> = which.iter().map(number).collect();
        self.peeks.retain(|peek| which[peek.element as usize]);
        self.peeks.iter_mut().for_each(|peek| peek.element = numbers[peek.element as usize]);
    }
}
