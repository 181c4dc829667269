//! [`Log`]: the effects and outcomes of all sagas, whatever they were read from.

use std::collections::BTreeMap;
use std::sync::Arc;

use danso_checkers_common::brief::{brief, joined};
use danso_checkers_common::index::indices;
use danso_checkers_common::index_types;
use danso_checkers_common::rows::Rows;
use danso_vocab::{OpId, Value};
use index_vec::IndexVec;
use rustc_hash::{FxHashMap, FxHashSet};

use super::clock::{Clock, Interval};
use super::resolution::{OUTCOMES, SOURCES, Values};
use super::rows;
use crate::saga::table::{Action, SagaTable, decimal};

/// The number of different unknown names that are kept.
const MAX_NAMES: usize = 1_000;
/// The number of fields that a message lists.
const MAX_FIELDS: usize = 12;

index_types! {
/// A saga, by first appearance.
pub(super) struct SagaIdx;
/// An effect, by first appearance.
pub(super) struct EffectIdx;
}

/// Where something was read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Place {
    /// The id of the operation that shows it.
    pub(super) op: u32,
    /// The number of its file.
    pub(super) file: u32,
    /// Its line in that file, or its row in the result of that operation; from 1.
    pub(super) line: u32,
    /// The number of its span, if it is one; from 1.
    pub(super) span: u32,
}

impl Place {
    pub(super) fn op(self) -> OpId {
        OpId(self.op)
    }
}

/// What a row or a span proves about its step or compensation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Attempt {
    /// It took effect.
    #[default]
    Done,
    /// It may or may not have taken effect, as after a timeout or an exception.
    Failed,
    /// The service refused it, so it had no effect.
    Refused,
}

/// A row of a step or of a compensation.
pub(super) struct Effect {
    pub(super) saga: SagaIdx,
    pub(super) action: Action,
    pub(super) attempt: Attempt,
    pub(super) time: Option<Interval>,
    pub(super) place: Place,
    /// What it moves of each conserved quantity; empty if its step moves none.
    pub(super) moves: Box<[Movement]>,
}

impl Effect {
    /// The source of its timestamp, and that timestamp.
    pub(super) fn moment(&self) -> Option<(usize, Interval)> {
        Some((self.action.step(), self.time?))
    }

    pub(super) fn is_proven(&self) -> bool {
        self.attempt == Attempt::Done
    }
}

/// The amount that an effect moves, in billionths. What its row lacks is `None`.
#[derive(Clone, Default, PartialEq, Eq)]
pub(super) struct Movement {
    pub(super) amount: Option<i128>,
    /// Empty for a quantity without objects.
    pub(super) object: Option<Box<str>>,
}

/// An outcome that the application reported.
#[derive(Clone)]
pub(super) struct Claim {
    /// In the user's words; empty for a `start` that failed.
    pub(super) word: Box<str>,
    pub(super) place: Place,
    pub(super) time: Option<Interval>,
}

/// What is known about a saga apart from its effects.
#[derive(Default)]
pub(super) struct Saga {
    pub(super) id: Arc<str>,
    pub(super) start: Option<OpId>,
    /// The first report of each end.
    pub(super) committed: Option<Box<Claim>>,
    pub(super) aborted: Option<Box<Claim>>,
    /// The last report that it has not ended, or that an accepted saga is unknown.
    pub(super) open: Option<Box<Claim>>,
    /// The report that it has ended, which does not say how. No effect follows it.
    pub(super) ended: Option<Box<Claim>>,
    /// Whether the evidence has all of it, from its beginning to its end.
    pub(super) is_whole: bool,
}

impl Saga {
    /// The timestamps of its outcomes, with their source.
    pub(super) fn moments(&self) -> impl Iterator<Item = (usize, Interval)> {
        let claims =
            [&self.open, &self.committed, &self.aborted, &self.ended].into_iter().flatten();
        claims.filter_map(|claim| Some((OUTCOMES, claim.time?)))
    }
}

/// The effects and outcomes of all sagas.
#[derive(Default)]
pub(super) struct Log {
    pub(super) sagas: IndexVec<SagaIdx, Saga>,
    pub(super) effects: IndexVec<EffectIdx, Effect>,
    pub(super) clock: Clock,
    /// The names that are neither a step nor a compensation, with their numbers of rows.
    pub(super) ignored: BTreeMap<String, u64>,
    /// The steps that have any row, and those whose compensation has one.
    pub(super) seen: [u32; 2],
    /// The same for rows in the results of other services.
    elsewhere: [u32; 2],
    ids: FxHashMap<Arc<str>, SagaIdx>,
    /// The values of `effect.id`.
    effect_ids: FxHashSet<(SagaIdx, Action, Box<str>)>,
}

impl Log {
    pub(super) fn find(&self, id: &str) -> Option<SagaIdx> {
        self.ids.get(id).copied()
    }

    /// The saga with this id, which is added if it is new.
    pub(super) fn saga(&mut self, id: &str) -> SagaIdx {
        self.find(id).unwrap_or_else(|| {
            let id: Arc<str> = id.into();
            let saga = self.sagas.push(Saga { id: id.clone(), ..Saga::default() });
            self.ids.insert(id, saga);
            saga
        })
    }

    /// All timestamps, with their sources.
    pub(super) fn moments(&self) -> impl Iterator<Item = (usize, Interval)> {
        let effects = self.effects.iter().filter_map(Effect::moment);
        effects.chain(self.sagas.iter().flat_map(Saga::moments))
    }

    /// Gives the clock its resolutions, once all rows have been read.
    pub(super) fn measure_clock(&mut self, table: &SagaTable) {
        let mut values = [Values::default(); SOURCES];
        for (source, time) in self.moments() {
            // A span has its uncertainty in its interval.
            values[source].add(if time.start == time.end { time.start } else { 1 });
        }
        let mut times: Vec<_> =
            self.effects.iter().filter_map(|it| Some((it.saga, it.time?.start))).collect();
        times.sort_unstable();
        self.clock.measure(table, &values, times.windows(2).any(|pair| pair[0] == pair[1]));
    }

    /// The effects of each saga.
    pub(super) fn by_saga(&self) -> Rows<EffectIdx, SagaIdx> {
        let sagas = self.effects.iter().map(|effect| effect.saga);
        Rows::new(self.sagas.len(), sagas.zip(indices(self.effects.len())))
    }

    pub(super) fn ignore(&mut self, name: &str) {
        if let Some(count) = self.ignored.get_mut(name) {
            *count += 1;
        } else if self.ignored.len() < MAX_NAMES {
            self.ignored.insert(name.to_owned(), 1);
        }
    }

    /// Adds the rows of these steps in a result of `effects`. Services that share a table also
    /// return the rows of the others.
    pub(super) fn add_read(
        &mut self,
        table: &SagaTable,
        steps: u32,
        result: &Value,
        place: Place,
    ) -> Result<(), String> {
        let fields = &table.effect;
        rows::for_each(result, &mut |row, line| {
            let name = fields.step.text(row).ok_or_else(|| lacks(row, "step", &fields.step))?;
            match table.action(&name) {
                None => self.ignore(&name),
                Some(action) if action.mask() & steps == 0 => {
                    self.elsewhere[usize::from(action.is_undo)] |= action.mask();
                }
                Some(action) => {
                    let id =
                        fields.saga.text(row).ok_or_else(|| lacks(row, "saga", &fields.saga))?;
                    let saga = self.saga(&id);
                    let time = self.time(table, row, Some(action));
                    self.add(
                        effect(table, row, saga, action, time, Place { line, ..place }),
                        effect_id(table, row),
                    );
                }
            }
            Ok(())
        })
    }

    /// The timestamp of a row.
    pub(super) fn time(
        &mut self,
        table: &SagaTable,
        row: &Value,
        action: Option<Action>,
    ) -> Option<Interval> {
        self.clock.read(table.effect.at.get(row)?, action.map(Action::step), table.effect.unit)
    }

    /// Adds an effect, unless one with this id is known.
    pub(super) fn add(&mut self, effect: Effect, id: Option<Box<str>>) {
        let id = id.filter(|_| effect.is_proven());
        if id.is_none_or(|id| self.effect_ids.insert((effect.saga, effect.action, id))) {
            self.seen[usize::from(effect.action.is_undo)] |= effect.action.mask();
            self.effects.push(effect);
        }
    }

    /// A mistake in the table that would explain why no row at all has this action.
    pub(super) fn misnamed(&self, table: &SagaTable, action: Action) -> Option<String> {
        let (name, side) = (table.name(action), usize::from(action.is_undo));
        if self.seen[side] & action.mask() != 0 {
            return None;
        }
        if self.elsewhere[side] & action.mask() != 0 {
            return Some(format!("only other services have rows of {name}; correct its `service`"));
        }
        let other = self.ignored.keys().find(|other| resembles(other, name))?;
        Some(format!(
            "no row has the step `{name}`, but some have `{}`; correct the name",
            brief(other)
        ))
    }
}

/// The effect that a row describes.
pub(super) fn effect(
    table: &SagaTable,
    row: &Value,
    saga: SagaIdx,
    action: Action,
    time: Option<Interval>,
    place: Place,
) -> Effect {
    let is_proven = table.effect.done.iter().all(|(field, values)| {
        field.text(row).is_some_and(|text| values.iter().any(|value| *value == text))
    });
    let is_moved = table.conserved.iter().any(|quantity| quantity.steps() & action.mask() != 0);
    let moves = table.conserved.iter().filter(|_| is_moved).map(|quantity| Movement {
        amount: match &quantity.amount {
            // A ledger may write what it takes as a negative amount.
            Some(field) => field.get(row).and_then(decimal).map(|(amount, _)| amount.abs()),
            None => decimal(&Value::Int(1)).map(|(one, _)| one),
        },
        object: quantity.object.as_ref().map_or(Some("".into()), |it| it.text(row).map(Into::into)),
    });
    let attempt = if is_proven { Attempt::Done } else { Attempt::Failed };
    Effect { saga, action, attempt, time, place, moves: moves.collect() }
}

pub(super) fn effect_id(table: &SagaTable, row: &Value) -> Option<Box<str>> {
    table.effect.id.as_ref()?.text(row).map(Into::into)
}

/// The message for a row without the field that `effect.KEY` names.
pub(super) fn lacks(row: &Value, key: &str, field: &dyn std::fmt::Display) -> String {
    let fix = match row.map() {
        Some(map) if !map.is_empty() => {
            let names = map.keys().take(MAX_FIELDS).map(|name| format!("\"/{}\"", brief(name)));
            joined(names, "or")
        }
        _ => "its position, as in \"/0\"".to_owned(),
    };
    format!("the row {} has no {key} in `{field}`; set effect.{key} to {fix}", brief(row))
}

/// Whether a name in rows may be another spelling of a name in the table.
fn resembles(found: &str, declared: &str) -> bool {
    let letters = |name: &str| name.to_lowercase().replace(|c: char| !c.is_alphanumeric(), "");
    let (found, declared) = (letters(found), letters(declared));
    let prefix = found.bytes().zip(declared.bytes()).take_while(|(a, b)| a == b).count();
    let ends = found.bytes().rev().zip(declared.bytes().rev());
    let common = prefix + ends.take_while(|(a, b)| a == b).count();
    declared.len() > 3
        && (found.contains(&declared) || common + 2 >= found.len().max(declared.len()))
}
