//! Compares the checker with an oracle, on millions of small histories.

mod anomalies;
mod breadth_first;
mod certificates;
pub(super) mod clients;
mod every_model;
mod exhaustive;
mod field;
mod figures;
pub(super) mod fuzz;
mod guided;
mod limits;
mod metamorphic;
mod models;
mod objects;
pub(super) mod oracle;
mod refused;
mod regressions;
mod shares;
mod shrunk;
pub(super) mod simulate;
mod sweep;
pub(super) mod truth;
mod unwritten;

use danso_vocab::{Checker, Event, History, Limits, Model, Outcome, Process, Time, Value, Verdict};

use super::{Linearizable, Reductions};
use crate::models::CasRegister;

/// A history written as a list of events of one register, one tick apart.
fn history(events: impl IntoIterator<Item = Event>) -> History {
    History::from_events((1..).map(Time).zip(events)).unwrap()
}

fn call(process: u32, f: &'static str, arg: impl Into<Value>) -> Event {
    let call = danso_vocab::Call::new(f, arg);
    Event::Invoke { process: Process(process), node: None, call }
}

fn ok(process: u32, ret: impl Into<Value>) -> Event {
    Event::Complete { process: Process(process), outcome: Outcome::Ok(ret.into()) }
}

fn info(process: u32) -> Event {
    Event::Complete { process: Process(process), outcome: Outcome::Info("timeout".into()) }
}

fn fail(process: u32) -> Event {
    Event::Complete { process: Process(process), outcome: Outcome::Fail("refused".into()) }
}

fn verdict<M: Model + 'static>(model: M, history: &History) -> Verdict {
    Linearizable::new(model).check(history, &Limits::default()).verdict
}

/// The verdict of the search with these reductions, without the passes that run before it.
fn search_verdict<M: Model + 'static>(
    model: M,
    history: &History,
    reductions: Reductions,
) -> Verdict {
    Linearizable::search_only(model, reductions).check(history, &Limits::default()).verdict
}

fn register(history: &History) -> Verdict {
    verdict(CasRegister::default(), history)
}
