//! How many realistic histories are decided within 10 s of one processor: `cargo bench -p
//! danso-checkers --bench hard [-- WORD…]`. Words select the histories whose lines contain all of them.
//! `each` prints a line for every history, not only for the undecided ones. `full` measures a million
//! operations beside 100,000 instead. `own` runs only the model that a user might write.
//! `DANSO_BENCH_SECONDS` replaces the limit.

#![allow(clippy::unwrap_used, reason = "a benchmark may panic")]

#[path = "hard/models.rs"]
mod models;
#[path = "accounts/weigh.rs"]
mod weigh;

use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

use danso_checkers::linearizable;
use danso_checkers::models::FifoQueue;
use danso_vocab::{Checker, History, Limits, Verdict};
use models::Opaque;
use models::simulation::{Record, Shape, history, simulate};

const CLIENTS: [usize; 3] = [5, 20, 50];

fn main() {
    let mut words: Vec<String> =
        std::env::args().skip(1).filter(|it| !it.starts_with("--")).collect();
    let mut has = |flag: &str| words.extract_if(.., |word| word == flag).count() > 0;
    let (each, full, own) = (has("each"), has("full"), has("own"));
    let seconds = std::env::var("DANSO_BENCH_SECONDS").map_or(10.0, |text| text.parse().unwrap());
    if words.is_empty() {
        own_model(if full { 2_000 } else { 200 }, if full { 10.0 * seconds } else { seconds });
    }
    if own {
        return;
    }
    // By the number of clients: the histories that were decided, and all.
    let mut totals = [(0, 0); CLIENTS.len()];
    for model in models::names() {
        let (checker, mut decided, mut all, mut slowest) = (models::checker(model), 0, 0, 0.0_f64);
        for shape @ Shape { ops, clients, unknown, repeated, .. } in shapes(full) {
            let name = format!(
                "model={model} ops={ops} clients={clients} unknown={unknown}% repeated={repeated}%"
            );
            if !words.iter().all(|word| name.contains(word)) {
                continue;
            }
            let histories = models::histories(model, shape).into_iter();
            for ((wanted, history), place) in histories.zip(["", "", " at the end"]) {
                let limit = if full { 10.0 * seconds } else { seconds };
                let (verdict, spent, mib) = measure(&*checker, &history, limit);
                assert!([wanted, Verdict::Unknown].contains(&verdict), "{name} is {verdict}");
                let is_decided = verdict == wanted && spent <= limit;
                if each || full || !is_decided {
                    println!("  {name} {wanted}{place}: {verdict} after {spent:.2} s, {mib} MiB");
                }
                let total = &mut totals[CLIENTS.iter().position(|it| *it == clients).unwrap()];
                (all, total.1) = (all + 1, total.1 + 1);
                if is_decided {
                    (decided, total.0, slowest) = (decided + 1, total.0 + 1, slowest.max(spent));
                }
            }
        }
        if all > 0 {
            println!("{model:<20} {decided} of {all} decided, the slowest in {slowest:.2} s");
        }
    }
    for (clients, (decided, all)) in CLIENTS.iter().zip(totals).filter(|(_, total)| total.1 > 0) {
        println!("{clients} clients: {decided} of {all}");
    }
    let (decided, all) = totals.iter().fold((0, 0), |sum, it| (sum.0 + it.0, sum.1 + it.1));
    let share = 100.0 * f64::from(decided) / f64::from(all.max(1));
    println!("{decided} of {all}: {share:.1} % (wanted: 95 %, and all with 5 clients)");
}

/// Queues of 100 operations each, with a model of which the search knows only the steps.
fn own_model(keys: u64, seconds: f64) {
    for (clients, unknown) in [(5, 0), (5, 5), (10, 0), (10, 5), (20, 0), (20, 5)] {
        let mut ops: Vec<Record> = Vec::new();
        for key in 0..keys {
            let shape = Shape { ops: 100, clients, unknown, repeated: 0, seed: key };
            let own = simulate(&mut *models::with_values("fifo-queue").unwrap(), shape);
            let (time, process) = (key << 20, (key as u32) << 12);
            ops.extend(own.into_iter().map(|op| Record {
                process: process + op.process,
                call: op.call.on(key as i64),
                inv: time + op.inv,
                res: time + op.res,
                ..op
            }));
        }
        let (verdict, spent, mib) =
            measure(&*linearizable(Opaque(FifoQueue)), &history(&ops), seconds);
        let name =
            format!("own model of a queue, ops={} clients={clients} unknown={unknown}%", ops.len());
        println!("{name}: {verdict} after {spent:.2} s, {mib} MiB");
    }
}

fn shapes(full: bool) -> Vec<Shape> {
    let mut all = Vec::new();
    for clients in CLIENTS {
        for (unknown, repeated) in [(0, 0), (5, 0), (20, 0), (0, 2), (5, 2), (20, 2)] {
            let sizes = if full { [100_000, 1_000_000] } else { [1_000, 100_000] };
            all.extend(sizes.map(|ops| Shape { ops, clients, unknown, repeated, seed: 1 }));
        }
    }
    all.retain(|shape| !full || (shape.clients, shape.unknown) == (5, 5));
    all
}

/// Processor seconds of the main thread, which do not depend on other programs.
fn now() -> f64 {
    let text = std::fs::read_to_string("/proc/self/schedstat").unwrap();
    text.split(' ').next().unwrap().parse::<f64>().unwrap() / 1e9
}

/// The verdict, the seconds with its explanation, and the MiB.
fn measure(checker: &dyn Checker, history: &History, seconds: f64) -> (Verdict, f64, usize) {
    let limits = Limits { threads: 1, ..Limits::default() };
    let (held, start, (running, ended)) = (weigh::reset(), now(), mpsc::channel::<()>());
    let stop = limits.stop.clone();
    std::thread::spawn(move || {
        while ended.recv_timeout(Duration::from_millis(20)) == Err(RecvTimeoutError::Timeout) {
            if now() - start > seconds {
                stop.trip();
            }
        }
    });
    let verdict = checker.check(history, &limits).verdict;
    drop(running);
    (verdict, now() - start, (weigh::peak() - held) >> 20)
}
