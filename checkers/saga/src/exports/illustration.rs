//! The rows of files as a history, which reports can draw.

use danso_vocab::history::{HistoryBuilder, IllFormed};
use danso_vocab::{History, Outcome, Process, Time, Value};

use crate::effects::clock::Interval;
use crate::effects::log::{Attempt, Claim, Log};
use crate::table::SagaTable;

/// A history for reports: each effect and outcome is an operation of the process of its service. Gives
/// the places of the log their operations.
pub(crate) fn illustrate(
    table: &SagaTable,
    log: &mut Log,
    extent: Option<Interval>,
) -> Result<History, IllFormed> {
    let services = table.services();
    let process = |service: Option<&str>| services.iter().position(|it| *it == service);
    let ids: Vec<_> = log.sagas.iter().map(|saga| saga.id.clone()).collect();
    let mut events = Vec::new();
    for effect in &mut log.effects {
        let process = process(table.steps[effect.action.step()].service.as_deref());
        let result = match effect.attempt {
            Attempt::Done => Ok(""),
            attempt => Err(attempt),
        };
        let call = (table.name(effect.action), effect.saga, result);
        events.push((effect.time, process.unwrap_or_default(), call, &mut effect.place));
    }
    for (at, saga) in log.sagas.iter_mut_enumerated() {
        let claims = [&mut saga.open, &mut saga.committed, &mut saga.aborted, &mut saga.ended];
        for claim in claims.into_iter().flatten() {
            let Claim { word, place, time } = &mut **claim;
            let time = time.or(extent.map(|all| Interval { start: all.end, ..all }));
            events.push((time, services.len(), ("outcome", at, Ok(&**word)), place));
        }
    }
    events.sort_by_key(|(time, _, _, place)| (time.map(|it| it.start), place.file, place.line));
    let mut builder = HistoryBuilder::new();
    let origin = extent.filter(|_| log.clock.has_unit()).map(|all| all.start);
    if origin.is_none() {
        builder.untimed();
    }
    let mut processes = Vec::from_iter(0..=services.len());
    for (time, service, (f, saga, result), place) in events {
        let since = time.zip(origin).map_or(0, |(time, origin)| time.start - origin);
        // Half the range leaves room for the arithmetic of reports.
        let time = Time(since.clamp(0, i128::from(i64::MAX)) as u64);
        let (process, key) = (Process(processes[service] as u32), Value::from(&*ids[saga.index()]));
        place.op = builder.invoke(time, process, None, f, Some(key), Value::Nil)?.0;
        let outcome = match result {
            Ok("") => Outcome::Ok(Value::Nil),
            Ok(word) => Outcome::Ok(word.into()),
            Err(Attempt::Refused) => Outcome::Fail("refused".into()),
            Err(_) => {
                // No process continues after an unknown outcome.
                processes[service] += services.len() + 1;
                Outcome::Info("failed, but may have taken effect".into())
            }
        };
        builder.complete(time, process, None, outcome)?;
    }
    Ok(builder.finish())
}
