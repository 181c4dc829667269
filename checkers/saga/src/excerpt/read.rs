//! Reads the lines of an excerpt.

use danso_checkers_common::brief::brief;
use danso_vocab::codec::ReadError;
use danso_vocab::{History, Value};

use super::{ATTEMPTS, EXCERPT_FIELD, Excerpt, FORMAT, OUTCOMES};
use crate::effects::clock::{Clock, Interval};
use crate::effects::log::{Claim, Effect, Log, Movement, Place, Uncertainty};
use crate::effects::resolution::{self, Resolutions};
use crate::exports::illustration::illustrate;
use crate::table::{Action, SagaTable, decimal};

fn wrong(name: &str) -> String {
    format!("`{name}` is missing or wrong; shrink the original again")
}

fn text<'v>(line: &'v Value, name: &str) -> Result<&'v str, String> {
    line.get(name).and_then(Value::str).ok_or_else(|| wrong(name))
}

/// An optional number, in billionths.
fn number(line: &Value, name: &str) -> Result<Option<i128>, String> {
    line.get(name).map(|it| decimal(it).map(|it| it.0).ok_or_else(|| wrong(name))).transpose()
}

fn action(table: &SagaTable, name: &str) -> Result<Action, String> {
    let advice = "use the table with which the saga was shrunk";
    table.action(name).ok_or_else(|| format!("`{}` is not a step; {advice}", brief(name)))
}

impl Excerpt {
    /// The excerpt with these numbered lines, and a history that illustrates it.
    pub(crate) fn read(
        table: &SagaTable,
        lines: &[(usize, Value)],
    ) -> Result<(History, Excerpt), ReadError> {
        let at = |line: usize| move |message: String| ReadError { line, column: 1, message };
        let ((line, first), rows) =
            lines.split_first().ok_or_else(|| at(1)(wrong(EXCERPT_FIELD)))?;
        let mut excerpt = Excerpt::without_rows(table, first).map_err(at(*line))?;
        let mut resolutions = Resolutions::default();
        for (line, row) in rows {
            excerpt.add(table, row, &mut resolutions).map_err(at(*line))?;
        }
        let log = &mut excerpt.log;
        let times = log.moments().map(|(_, time)| time);
        let extent = times.reduce(Interval::hull);
        if extent.is_some() {
            log.clock = Clock::stored(number(first, "skew").map_err(at(*line))?, resolutions);
        }
        let history =
            illustrate(table, log, extent).map_err(|error| at(*line)(error.to_string()))?;
        Ok((history, excerpt))
    }

    fn without_rows(table: &SagaTable, line: &Value) -> Result<Excerpt, String> {
        if line.get(EXCERPT_FIELD).and_then(Value::int) != Some(FORMAT) {
            return Err(format!(
                "this version reads shrunk sagas of format {FORMAT}; upgrade danso"
            ));
        }
        let actions = |name: &str, list: Option<&Value>| -> Result<Vec<Action>, String> {
            let names = list.map_or(Some(&[][..]), Value::list).ok_or_else(|| wrong(name))?;
            names.iter().map(|it| action(table, it.str().ok_or_else(|| wrong(name))?)).collect()
        };
        let flag =
            |name| line.get(name).map_or(Some(false), Value::bool).ok_or_else(|| wrong(name));
        let steps =
            |actions: Vec<Action>| actions.iter().fold(0, |mask, action| mask | action.mask());
        let mut log = Log::default();
        for group in line.get("same-items").and_then(Value::list).unwrap_or_default() {
            log.shared_items.insert(steps(actions("same-items", Some(group))?));
        }
        Ok(Excerpt {
            log,
            places: Vec::new(),
            absent: actions("absent", line.get("absent"))?,
            repeated: steps(actions("may-repeat", line.get("may-repeat"))?),
            is_stuck: flag("stuck")?,
            is_orphan: flag("orphan")?,
            deadline: text(line, "deadline")?.to_owned(),
        })
    }

    fn add(
        &mut self,
        table: &SagaTable,
        row: &Value,
        resolutions: &mut Resolutions,
    ) -> Result<(), String> {
        let saga = self.log.saga(text(row, "saga")?);
        if self.log.sagas.len() > 1 {
            return Err(wrong("saga"));
        }
        let (start, end) = (number(row, "at")?, number(row, "until")?);
        let time = start.map(|start| Interval { start, end: end.unwrap_or(start) });
        let place = Place { line: self.places.len() as u32, ..Place::default() };
        self.places.push(text(row, "from")?.to_owned());
        let source = if let Ok(outcome) = text(row, "outcome") {
            let saga = &mut self.log.sagas[saga];
            let claims = [&mut saga.open, &mut saga.committed, &mut saga.aborted, &mut saga.ended];
            let claim = OUTCOMES.into_iter().zip(claims).find(|(name, _)| *name == outcome);
            let word = text(row, "word")?.into();
            *claim.ok_or_else(|| wrong("outcome"))?.1 = Some(Box::new(Claim { word, place, time }));
            resolution::OUTCOMES
        } else {
            let (action, result) = (action(table, text(row, "step")?)?, text(row, "result")?);
            let attempt =
                ATTEMPTS.iter().find(|it| it.0 == result).ok_or_else(|| wrong("result"))?.1;
            let moves = moves(table, row)?;
            let item = text(row, "item").ok().map(Into::into);
            let uncertainty = row.get("cut").map_or(Uncertainty::Error, |_| Uncertainty::Cut);
            self.log.add(
                Effect {
                    saga,
                    action,
                    attempt,
                    uncertainty,
                    item,
                    time,
                    place,
                    moves,
                    details: None,
                },
                None,
            );
            action.step()
        };
        resolutions.0[source] = number(row, "resolution")?.unwrap_or(0).max(resolutions.0[source]);
        Ok(())
    }
}

fn moves(table: &SagaTable, row: &Value) -> Result<Box<[Movement]>, String> {
    let moves = table.conserved.iter().map(|quantity| {
        let moved = row.get("moves").and_then(|all| all.get(&quantity.name)).unwrap_or(&Value::Nil);
        let object = moved.get("object").and_then(Value::str).map(Into::into);
        Ok(Movement { amount: number(moved, "amount")?, object })
    });
    moves.collect()
}
