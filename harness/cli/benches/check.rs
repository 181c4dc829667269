//! Measures how long `danso check` takes, by stage and as a whole: `cargo bench -p danso --bench
//! check [-- full] [-- WORD]`. Prints the measured time, the target, and the ratio: at most 1.00
//! where the target is met. `full` adds histories of ten million operations; any other word selects
//! lines that contain it.

#![allow(clippy::unwrap_used, clippy::expect_used, reason = "a benchmark may panic")]

#[path = "../src/commands/allocator.rs"]
mod allocator;
#[path = "../../../checkers/benches/isolation/lists.rs"]
mod lists;
#[path = "../../../checkers/benches/isolation/registers.rs"]
mod registers;
mod shapes;

use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use danso_checkers::find;
use danso_import::history::{FileFormat, Format, Options, ReadOptions, read, read_with};
use danso_vocab::{History, Limits, Value};

use lists::Store;
use shapes::containers::Kind;
use shapes::contended::{self, Shape};
use shapes::transactions::{self, Load, Notation};
use shapes::turns::Size;
use shapes::{containers, counter, lock, log, programs, register, text};

fn main() {
    allocator::keep_freed_memory();
    let args: Vec<String> = std::env::args().skip(1).filter(|a| !a.starts_with("--")).collect();
    let full = args.iter().any(|arg| arg == "full");
    let only = args.into_iter().find(|arg| arg != "full").unwrap_or_default();
    let table = Table { only };
    println!("{:<62} {:>10} {:>10} {:>6}", "", "measured", "wanted", "ratio");
    recorded(&table);
    beside_porcupine(&table);
    contended(&table);
    tail(&table);
    invalid(&table);
    fast(&table, 1_000_000, "1 M", 1.0);
    if full {
        fast(&table, 10_000_000, "10 M", 10.0);
    }
    accounts(&table);
    reading(&table);
    transactions(&table);
    isolation(&table);
    weak_levels(&table);
    models(&table);
    published(&table);
    pairs(&table, 1);
    whole(&table, 1, Duration::from_millis(350), 300);
    if full {
        pairs(&table, 10);
        whole(&table, 10, Duration::from_secs(5), 1000);
    }
}

struct Table {
    only: String,
}

impl Table {
    fn wants(&self, name: &str) -> bool {
        name.contains(&self.only)
    }

    /// A time: lower is better.
    fn time(&self, name: &str, spent: Duration, wanted: Duration, more: &str) {
        let ratio = spent.as_secs_f64() / wanted.as_secs_f64();
        let wanted = format!("{wanted:.0?}");
        println!("{name:<62} {:>10} {wanted:>10} {ratio:>6.2}  {more}", format!("{spent:.1?}"));
    }
}

/// The shortest time of several tries, and the last result.
fn best<T>(tries: usize, mut work: impl FnMut() -> T) -> (Duration, T) {
    let mut best = Duration::MAX;
    let mut answer = None;
    for _ in 0..tries {
        let start = Instant::now();
        answer = Some(work());
        best = best.min(start.elapsed());
    }
    (best, answer.expect("at least one try"))
}

fn check(model: &str, initial: Value, history: &History) -> String {
    check_with(1, model, initial, history)
}

fn check_with(threads: usize, model: &str, initial: Value, history: &History) -> String {
    let checker =
        find(model).expect("a bundled model").starting(initial).expect("a valid initial value");
    let finding = checker.check(history, &Limits { threads, ..Limits::default() });
    let by: Vec<&str> = finding.stats.keys().filter_map(|name| name.strip_prefix("by-")).collect();
    format!("{} by {}", finding.verdict, by.join(", "))
}

/// All recorded etcd histories.
fn recorded(table: &Table) {
    let name = "recorded etcd histories, compare-and-set registers";
    let Some(folder) = danso_testing::histories::external("etcd-cas") else { return };
    let entries = std::fs::read_dir(&folder).expect("the folder can be read");
    if !table.wants(name) {
        return;
    }
    let logs = entries.map(|entry| entry.unwrap().path());
    let logs = logs.filter(|path| path.extension().is_some_and(|e| e == "log"));
    let load = |path| read(std::fs::File::open(path).unwrap(), &Options::default()).unwrap();
    let histories: Vec<History> = logs.map(|path| load(path).history).collect();
    let all = || histories.iter().for_each(|h| drop(check("cas-register", Value::Nil, h)));
    let spent = best(20, all).0;
    let wanted = Duration::from_micros(100) * histories.len() as u32;
    table.time(name, spent, wanted, &format!("{} histories", histories.len()));
    let worst = histories.iter().map(|h| best(20, || check("cas-register", Value::Nil, h)).0).max();
    table.time("  the worst of them", worst.unwrap(), Duration::from_millis(1), "");
}

/// Histories that Porcupine decides as well, with its time on a similar machine; danso is to be 50
/// times as fast. To measure it again, add `github.com/anishathalye/porcupine` to a Go
/// module and pass the events of the same histories to its `CheckEvents` with a model of a
/// register. `PORCUPINE_MS=323,67,2100,453,5600` then replaces the times of the five rows.
fn beside_porcupine(table: &Table) {
    let measured: Option<[u64; 5]> = std::env::var("PORCUPINE_MS").ok().map(|text| {
        let times: Option<Vec<u64>> = text.split(',').map(|ms| ms.trim().parse().ok()).collect();
        times.and_then(|times| times.try_into().ok()).expect("PORCUPINE_MS has five integers")
    });
    let shape =
        Shape { ops: 10_000, keys: 1, processes: 10, values: 5, unknown: 0, wrong: false, seed: 1 };
    let unique = Size { ops: 10_000, processes: 10, unknown: 0, wrong: false };
    let long = Shape { ops: 100_000, ..shape };
    let wide = Shape { processes: 20, ..shape };
    let keyed = Shape { ops: 1_000_000, keys: 100, processes: 50, ..shape };
    type Make<'a> = &'a dyn Fn() -> History;
    let cases: [(&str, u64, Make<'_>); 5] = [
        ("register, unique values, 10 clients, 10 k", 323, &|| register::register(unique, false)),
        ("compare-and-set, 5 values, 10 clients, 10 k", 67, &|| contended::history(shape)),
        ("compare-and-set, 5 values, 10 clients, 100 k", 2_100, &|| contended::history(long)),
        ("compare-and-set, 5 values, 20 clients, 10 k", 453, &|| contended::history(wide)),
        ("compare-and-set, 100 keys, 50 clients, 1 M", 5_600, &|| contended::history(keyed)),
    ];
    for (row, (what, recorded, make)) in cases.into_iter().enumerate() {
        let name = format!("Porcupine: {what}");
        if !table.wants(&name) {
            continue;
        }
        let history = make();
        let initial = if what.starts_with("register") { 0.into() } else { Value::Nil };
        let tries = if history.len() > 100_000 { 3 } else { 20 };
        // Porcupine's times are of two cores, and like `danso check` it uses both for many keys.
        let (spent, said) =
            best(tries, || check_with(2, "cas-register", initial.clone(), &history));
        let peer = Duration::from_millis(measured.map_or(recorded, |times| times[row]));
        let place = if measured.is_some() { "" } else { " on another machine" };
        let faster = peer.as_secs_f64() / spent.as_secs_f64();
        let more = format!("{said}; {faster:.0} times faster than {peer:?}{place}");
        table.time(&name, spent, peer / 50, &more);
    }
}

/// The slowest of many histories: a search may take a wrong turn early.
fn tail(table: &Table) {
    for processes in [20, 30, 50] {
        let name = format!("10 k ops, 5 values, {processes} processes, 5 % unknown, worst of 100");
        if !table.wants(&name) {
            continue;
        }
        let each = (1..=100).map(|seed| {
            let (ops, values, unknown) = (10_000, 5, 5);
            let shape = Shape { ops, keys: 1, processes, values, unknown, wrong: false, seed };
            let history = contended::history(shape);
            best(1, || check("cas-register", Value::Nil, &history)).0
        });
        let mut all: Vec<Duration> = each.collect();
        all.sort();
        let more = format!("median {:.1?}, 90 % {:.1?}", all[49], all[89]);
        table.time(&name, all[99], Duration::from_millis(200), &more);
    }
}

/// Invalid histories of a million operations, with their explanations.
fn invalid(table: &Table) {
    const OPS: usize = 1_000_000;
    let unique = Size { ops: OPS, processes: 10, unknown: 0, wrong: true };
    let few =
        Shape { ops: OPS, keys: 1, processes: 10, values: 5, unknown: 0, wrong: true, seed: 1 };
    type Make<'a> = &'a dyn Fn() -> History;
    let cases: [(&str, Value, Make<'_>); 2] = [
        ("unique values", 0.into(), &|| register::register(unique, false)),
        ("5 values", Value::Nil, &|| contended::history(few)),
    ];
    for (what, initial, make) in cases {
        let name = format!("1 M ops, register, {what}, wrong read explained");
        if table.wants(&name) {
            let history = make();
            let (spent, said) = best(3, || check("cas-register", initial.clone(), &history));
            table.time(&name, spent, Duration::from_secs(1), &said);
        }
    }
}

/// Few values, written repeatedly: decided by the search.
fn contended(table: &Table) {
    for processes in [10, 20, 30, 50] {
        for (unknown, wrong) in
            [(0, false), (1, false), (5, false), (0, true), (1, true), (5, true)]
        {
            let lie = if wrong { ", wrong read" } else { "" };
            let name =
                format!("10 k ops, 5 values, {processes} processes, {unknown} % unknown{lie}");
            if !table.wants(&name) {
                continue;
            }
            let mut all: Vec<(Duration, String)> = (1..=9)
                .map(|seed| {
                    let shape =
                        Shape { ops: 10_000, keys: 1, processes, values: 5, unknown, wrong, seed };
                    let history = contended::history(shape);
                    best(1, || check("cas-register", Value::Nil, &history))
                })
                .collect();
            all.sort();
            let wanted = Duration::from_millis(if processes > 30 { 2_000 } else { 100 });
            let worst = all.last().unwrap().0;
            let invalid = all.iter().filter(|(_, said)| said.starts_with("invalid")).count();
            let more = format!("median of 9, worst {worst:.1?}, {invalid} invalid");
            table.time(&name, all[4].0, wanted, &more);
        }
    }
    let name = "1 M ops, 100 keys, 5 values, 50 processes";
    if table.wants(name) {
        let shape = Shape {
            ops: 1_000_000,
            keys: 100,
            processes: 50,
            values: 5,
            unknown: 0,
            wrong: false,
            seed: 1,
        };
        let history = contended::history(shape);
        let (spent, said) = best(3, || check("cas-register", Value::Nil, &history));
        table.time(name, spent, Duration::from_millis(600), &said);
    }
}

/// Unique values or a known order: decided without a search.
fn fast(table: &Table, ops: usize, how_many: &str, times: f64) {
    let size = Size { ops, processes: 10, unknown: 0, wrong: false };
    let crashing = Size { unknown: 1, ..size };
    let of = |kind, unknown| containers::history(kind, ops, 10, unknown, 0, false, 7);
    type Make<'a> = &'a dyn Fn() -> History;
    let cases: [(&str, &str, i64, u64, Make<'_>); 17] = [
        ("register", "register", 0, 80, &|| register::register(size, false)),
        ("register, 1 % unknown", "register", 0, 80, &|| register::register(crashing, false)),
        ("cas-register", "cas-register", 0, 80, &|| register::register(size, true)),
        ("register with versions", "cas-register", 0, 400, &|| register::versioned(size)),
        ("fifo-queue", "fifo-queue", 0, 80, &|| of(Kind::FifoQueue, 0)),
        ("fifo-queue, 1 % unknown", "fifo-queue", 0, 80, &|| of(Kind::FifoQueue, 1)),
        ("stack", "stack", 0, 400, &|| of(Kind::Stack, 0)),
        ("priority-queue", "priority-queue", 0, 130, &|| of(Kind::PriorityQueue, 0)),
        ("bag", "bag", 0, 150, &|| of(Kind::Bag, 0)),
        ("lin-set", "lin-set", 0, 150, &|| of(Kind::LinSet, 0)),
        ("mutex", "mutex", 0, 150, &|| lock::mutex(ops, 10, 0).history()),
        ("semaphore of 3", "semaphore", 3, 150, &|| lock::semaphore(ops, 10, 0, 3).history()),
        ("rw-lock", "rw-lock", 0, 150, &|| lock::rw_lock(ops, 10, 0).history()),
        ("counter", "counter", 0, 400, &|| counter::counter(size)),
        ("fetch-and-increment", "fetch-and-increment", 0, 150, &|| {
            counter::tickets(size, "fetch-and-increment")
        }),
        ("append-log", "append-log", 0, 400, &|| log::append_log(size)),
        ("unique-ids", "unique-ids", 0, 150, &|| counter::tickets(size, "generate")),
    ];
    for (what, model, initial, wanted, make) in cases {
        let name = format!("{how_many} ops, {what}");
        if !table.wants(&name) {
            continue;
        }
        let history = make();
        let (spent, said) = best(3, || check(model, initial.into(), &history));
        let resident = history.bytes() as f64 / history.len() as f64;
        let wanted = Duration::from_millis(wanted).mul_f64(times);
        table.time(&name, spent, wanted, &format!("{said}; history {resident:.0} B/op"));
    }
}

/// Objects that are decided by accounting instead of ordering.
fn accounts(table: &Table) {
    let name = "1 M ops, total-queue";
    if table.wants(name) {
        let history = containers::history(Kind::FifoQueue, 1_000_000, 10, 0, 0, false, 7);
        let total_queue =
            find("total-queue").and_then(|spec| spec.starting(Value::Nil).ok()).expect("a checker");
        let (spent, finding) = best(3, || total_queue.check(&history, &Limits::default()));
        table.time(name, spent, Duration::from_secs(3), &finding.reason);
    }
}

/// From bytes to columns.
fn reading(table: &Table) {
    let cases = [
        ("JSONL", Format::Jsonl.into(), 250.0),
        ("EDN", Format::Edn.into(), 150.0),
        ("records", FileFormat::Records, 50.0),
        ("CSV", FileFormat::Csv, 20.0),
    ];
    for (what, format, wanted) in cases {
        let name = format!("reading {what}, 200 k ops, one thread");
        if !table.wants(&name) {
            continue;
        }
        let text = match format {
            FileFormat::Events(Format::Edn) => text::edn(200_000),
            FileFormat::Records => text::records(200_000),
            FileFormat::Csv => text::csv(200_000),
            _ => text::jsonl(200_000),
        };
        let mut options = ReadOptions::default();
        options.format = Some(format);
        let (spent, loaded) = best(9, || read_with(text.as_bytes(), &options).unwrap());
        let rate = text.len() as f64 / 1e6 / spent.as_secs_f64();
        let resident = loaded.history.bytes() as f64 / loaded.history.len() as f64;
        let ratio = wanted / rate;
        let (rate, wanted) = (format!("{rate:.0} MB/s"), format!("{wanted:.0} MB/s"));
        println!("{name:<62} {rate:>10} {wanted:>10} {ratio:>6.2}  {resident:.0} B/op resident");
    }
}

/// Transactions from bytes to columns.
fn transactions(table: &Table) {
    for (what, notation) in [("JSONL", Notation::Jsonl), ("EDN", Notation::Edn)] {
        for writes_per_key in [32, 256] {
            let name = format!("reading {what}, 1 M transactions, lists up to {writes_per_key}");
            if !table.wants(&name) {
                continue;
            }
            let mut text = Vec::new();
            let load = Load { writes_per_key, ..Load::default() };
            transactions::write(load, notation, &mut text).unwrap();
            let (spent, loaded) = best(3, || read(text.as_slice(), &Options::default()).unwrap());
            let resident = loaded.history.bytes() as f64 / loaded.history.len() as f64;
            let more = format!("{} MB; history {resident:.0} B/op", text.len() / 1_000_000);
            table.time(&name, spent, Duration::from_secs(1), &more);
        }
    }
}

/// Isolation levels: the time, and how many times as long it is as for a tenth of the transactions.
fn isolation(table: &Table) {
    type Make<'a> = &'a dyn Fn(usize) -> History;
    let cases: [(&str, &str, usize, u64, Make<'_>); 5] = [
        ("list-append", "list-append", 100_000, 120, &|txns| lists::history(Store::Strict, txns)),
        ("list-append", "list-append", 1_000_000, 1_500, &|txns| {
            lists::history(Store::Strict, txns)
        }),
        ("list-append, stale reads", "list-append", 100_000, 120, &|txns| {
            lists::history(Store::Stale, txns)
        }),
        ("list-append, one component", "list-append", 100_000, 1_000, &|txns| {
            lists::history(Store::Skewed, txns)
        }),
        ("rw-register, stale reads", "rw-register", 100_000, 300, &|txns| {
            registers::history(10, true, txns)
        }),
    ];
    for (what, model, txns, wanted, make) in cases {
        let name = format!("{} k transactions, {what}", txns / 1_000);
        if !table.wants(&name) {
            continue;
        }
        let run = |txns: usize| {
            let history = make(txns);
            best(3, || check(model, Value::Nil, &history))
        };
        let ((tenth, _), (spent, said)) = (run(txns / 10), run(txns));
        let verdict = said.split(' ').next().unwrap_or_default();
        let more = format!("{verdict}, {}", growth(spent, tenth));
        table.time(&name, spent, Duration::from_millis(wanted), &more);
    }
}

fn growth(spent: Duration, tenth: Duration) -> String {
    format!("{:.1} times a tenth of it", spent.as_secs_f64() / tenth.as_secs_f64())
}

/// Weak isolation levels on their own, which other tools decide one at a time.
fn weak_levels(table: &Table) {
    // Each has 2.5 operations on average.
    const TXNS: usize = 400_000;
    for (level, wanted) in [("read-committed", 50), ("read-atomic", 50), ("causal", 500)] {
        let name = format!("1 M operations on lists, {level} only");
        if !table.wants(&name) {
            continue;
        }
        let run = |txns: usize| {
            let history = lists::history(Store::Strict, txns);
            let allows = danso_checkers::isolation::weak_levels(&history).unwrap();
            best(3, || assert_eq!(allows(level), Some(true))).0
        };
        let (tenth, spent) = (run(TXNS / 10), run(TXNS));
        table.time(&name, spent, Duration::from_millis(wanted), &growth(spent, tenth));
    }
}

/// Models in Python, with the start of danso and of Python. The model in Rust runs in this process.
fn models(table: &Table) {
    let seats = "Python model: 100,000 ops on seats, 3 × the model in Rust";
    let payments = "Python model: payments with idempotency keys, one new step";
    if !table.wants(seats) && !table.wants(payments) {
        return;
    }
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("history.jsonl");
    std::fs::write(dir.path().join("models.py"), programs::CLASSES).unwrap();
    let in_python = |class: &str| {
        let mut danso = Command::new(env!("CARGO_BIN_EXE_danso"));
        danso.args(["check", "history.jsonl", "--json", "--model", &format!("models.py:{class}")]);
        let output = danso.current_dir(dir.path()).output().unwrap();
        let results: serde_json::Value = serde_json::from_slice(&output.stdout).unwrap();
        assert_eq!(results["verdict"], "valid", "{results}");
        results["checkers"][0]["stats"]["model-steps"].as_u64().unwrap() as u32
    };

    std::fs::write(&file, programs::seats(100_000)).unwrap();
    let (rust, verdict) = best(5, || {
        let history =
            read(std::fs::File::open(&file).unwrap(), &Options::default()).unwrap().history;
        let threads = std::thread::available_parallelism().map_or(1, usize::from);
        let limits = Limits { threads, ..Limits::default() };
        danso_checkers::linearizable(programs::Seat).check(&history, &limits).verdict
    });
    let (python, steps) = best(5, || in_python("Seat"));
    table.time(seats, python, 3 * rust, &format!("{steps} steps; Rust: {verdict} in {rust:.1?}"));

    std::fs::write(&file, programs::payments(20_000)).unwrap();
    let (spent, steps) = best(3, || in_python("Wallet"));
    let more = format!("{steps} steps in {spent:.1?}");
    table.time(payments, spent / steps, Duration::from_micros(100), &more);
}

/// The whole process: start, read, check, print.
fn whole(table: &Table, millions: usize, wanted: Duration, wanted_mib: u64) {
    let name = format!("danso check of {millions} M ops in JSONL, whole process");
    if !table.wants(&name) {
        return;
    }
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("history.jsonl");
    let size = Size { ops: millions * 1_000_000, processes: 10, unknown: 0, wrong: false };
    let text = text::of(&register::register(size, false));
    std::fs::write(&file, &text).unwrap();
    let (spent, mib, verdict) = process(&file, &["--model", "register", "--initial", "0"]);
    let more = format!(
        "{} MB, {mib} MiB resident (wanted: {wanted_mib}), {verdict}",
        text.len() / 1_000_000
    );
    table.time(&name, spent, wanted, &more);
}

/// The binary on Jepsen's `[key value]` pairs.
fn pairs(table: &Table, millions: u64) {
    for (what, format, wanted) in [("JSONL", Format::Jsonl, 450), ("EDN", Format::Edn, 850)] {
        let name = format!("danso check of {millions} M [key value] pairs in {what}");
        if table.wants(&name) {
            let file = tempfile::NamedTempFile::new().unwrap();
            std::fs::write(&file, text::pairs(millions * 1_000_000, format)).unwrap();
            let (spent, mib, verdict) = process(file.path(), &["--model", "register"]);
            let wanted = Duration::from_millis(millions * wanted);
            table.time(&name, spent, wanted, &format!("{mib} MiB resident, {verdict}"));
        }
    }
}

/// The binary on the histories of Cobra and PolySI, with explanation and certificate. It may take half a
/// second, or ten times as long as reading.
fn published(table: &Table) {
    let Some(folder) = danso_testing::histories::external("published") else { return };
    let rows = std::fs::read_to_string(folder.join("EXPECTED.tsv")).unwrap();
    for row in rows.lines().filter(|row| row.starts_with("cobra/") || row.starts_with("polysi/")) {
        let [file, args, ..] = row.split('\t').collect::<Vec<_>>()[..] else { panic!("{row}") };
        let name = format!("published: {}", file.trim_end_matches(".jsonl.zst"));
        if !table.wants(&name) {
            continue;
        }
        let (file, dir) = (folder.join(file), tempfile::tempdir().unwrap());
        let load = || read(std::fs::File::open(&file).unwrap(), &Options::default()).unwrap();
        let wanted = Duration::from_millis(500).max(10 * best(3, load).0);
        let proof = format!("--certificate={}", dir.path().join("proof.json").display());
        let (spent, mib, verdict) =
            process(&file, &Vec::from_iter(args.split(' ').chain([&*proof])));
        table.time(&name, spent, wanted, &format!("{mib} MiB resident, {verdict}"));
    }
}

/// The best time of five runs of `danso check`, the resident MiB, and the line with the verdict.
fn process(file: &Path, args: &[&str]) -> (Duration, u64, String) {
    let mut kib = 0;
    let run = || {
        // A long explanation would fill a pipe.
        let output = tempfile::NamedTempFile::new().unwrap();
        let mut danso = Command::new(env!("CARGO_BIN_EXE_danso"));
        danso.arg("check").arg(file).args(args).stderr(Stdio::null());
        let mut danso = danso.stdout(output.reopen().unwrap()).spawn().unwrap();
        // What the kernel reports afterwards includes the memory of this process when it forked.
        while danso.try_wait().unwrap().is_none() {
            kib = resident(danso.id()).max(kib);
            std::thread::sleep(Duration::from_millis(2));
        }
        std::fs::read_to_string(output).unwrap()
    };
    let (spent, said) = best(5, run);
    let verdict = said.lines().find(|line| line.starts_with("verdict")).unwrap_or("no verdict");
    (spent, kib / 1024, verdict.to_owned())
}

/// The maximum resident size of a process so far, in KiB.
fn resident(pid: u32) -> u64 {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    line.and_then(|line| line.trim().strip_suffix(" kB")?.parse().ok()).unwrap_or(0)
}
