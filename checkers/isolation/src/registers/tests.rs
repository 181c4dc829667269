//! Every level of random histories, compared with brute force.

use danso_checkers_common::testing::show;
use danso_import::history::{Options, read};
use danso_testing::assert_coverage;
use danso_testing::histories;
use danso_testing::random::cases;
use danso_vocab::{
    Call, Event, History, Limits, Outcome, Process, Rng, Stop, Time, Value, Verdict,
};

use super::*;
use crate::classes::{Cycle, CycleBound, CycleClass, OrderKind};
use crate::oracle::stores::{StoreConfig, random};
use crate::oracle::tests::{recorded, shape};
use crate::oracle::{self, SmallHistory, axioms};
use crate::partial::{Classification, search_order};
use crate::txns::ObjectType;
use crate::weak;

/// What the checker says about all levels of a history.
struct Levels<'t, 'h> {
    registers: &'t RegisterVersions<'t, 'h>,
    classification: Classification,
    reads_from: ReadsFrom,
}

impl<'t, 'h> Levels<'t, 'h> {
    fn new(registers: &'t RegisterVersions<'t, 'h>) -> Self {
        let (partial, local_anomalies) = registers.partial_graph(Assumptions::default());
        assert!(local_anomalies.is_empty());
        let classification =
            partial.classify(&search_order().collect::<Vec<_>>(), &Limits::default()).unwrap();
        assert!(classification.undecided.is_empty());
        Levels {
            registers,
            classification,
            reads_from: registers.reads_from(Assumptions::default()),
        }
    }

    fn holds(&self, level: oracle::OracleLevel, order: oracle::TimeOrder) -> bool {
        use oracle::OracleLevel as L;
        let rules_out = |local: &LocalAnomaly| match local.kind {
            LocalAnomalyKind::Internal { .. } => level >= L::ReadAtomic,
            LocalAnomalyKind::LostUpdate => level >= L::ParallelSnapshot,
            _ => true,
        };
        if self.registers.local_anomalies.iter().any(rules_out) {
            return false;
        }
        let sessions = order == oracle::TimeOrder::Session;
        let weak = |level| {
            weak::find_violation(&self.reads_from, level, sessions, &Stop::default()).unwrap()
        };
        let class = match level {
            L::ReadCommitted => CycleClass::G1c,
            L::MonotonicAtomicView => return weak(weak::WeakLevel::MonotonicAtomicView).is_none(),
            L::ReadAtomic => return weak(weak::WeakLevel::ReadAtomic).is_none(),
            L::Causal => return weak(weak::WeakLevel::Causal).is_none(),
            L::ParallelSnapshot => CycleClass::GSingle,
            L::Snapshot => CycleClass::GNonadjacent,
            L::Serializable => CycleClass::G2Item,
        };
        let order = match order {
            oracle::TimeOrder::Free => OrderKind::Data,
            oracle::TimeOrder::Session => OrderKind::Process,
            oracle::TimeOrder::RealTime => OrderKind::Realtime,
        };
        let covers = |cycle: &Cycle| CycleBound { class, order }.covers(cycle.bound);
        let holds = !self.classification.cycles.iter().any(covers);
        if level == L::ReadCommitted && order <= OrderKind::Process {
            assert_eq!(weak(weak::WeakLevel::ReadCommitted).is_none(), holds);
        }
        holds
    }
}

fn agrees(history: &History, seen: &mut [u64; 2]) {
    let txns = Txns::new(history, ObjectType::Registers).unwrap();
    let registers = RegisterVersions::new(&txns);
    let (levels, small) = (Levels::new(&registers), SmallHistory::new(history));
    for order in oracle::TimeOrder::ALL {
        for level in oracle::OracleLevel::ALL {
            use oracle::OracleLevel as L;
            let weak = [L::MonotonicAtomicView, L::ReadAtomic, L::Causal].contains(&level);
            if weak && order == oracle::TimeOrder::RealTime {
                continue;
            }
            let (got, want) = (levels.holds(level, order), axioms::holds(&small, level, order));
            let why =
                || format!("{:?}\n{:?}", levels.classification.cycles, registers.local_anomalies);
            assert_eq!(got, want, "{level:?} {order:?}\n{}{}", show(history), why());
            seen[usize::from(want)] += 1;
        }
    }
}

#[test]
fn all_levels_agree_with_brute_force() {
    let (mut rng, mut seen) = (Rng::new(11), [0; 2]);
    for _ in 0..cases(4_000) / 4 {
        let (shape, kind) = (shape(&mut rng), StoreConfig::random(&mut rng));
        agrees(&random(&mut rng, shape, StoreConfig { lists: false, ..kind }), &mut seen);
    }
    println!("{seen:?} levels ruled out and allowed");
    assert_coverage!(seen.iter().all(|count| *count > 200));
}

#[test]
fn recorded_histories_have_the_recorded_truth() {
    for (history, row) in recorded("random-rw-register.jsonl.zst") {
        let txns = Txns::new(&history, ObjectType::Registers).unwrap();
        let registers = RegisterVersions::new(&txns);
        let levels = Levels::new(&registers);
        for (name, level, order) in [
            ("strict-serializable", oracle::OracleLevel::Serializable, oracle::TimeOrder::RealTime),
            ("serializable", oracle::OracleLevel::Serializable, oracle::TimeOrder::Free),
            ("snapshot-isolation", oracle::OracleLevel::Snapshot, oracle::TimeOrder::Free),
        ] {
            let truth = row.get("truth").and_then(|truth| truth.get(name)?.bool());
            let got = levels.holds(level, order);
            assert!(truth.is_none_or(|truth| truth == got), "{name} {row}\n{}", show(&history));
        }
    }
}

/// Histories on which the checker gives no answer where Elle has one, and why.
const EXCEPTIONS: &[(&str, &str)] = &[
    ("rw-009.edn", "nothing is read, so nothing is tested"),
    ("rw-017.edn", "completions without invocations lose the value of a failed transaction"),
    ("rw-022.edn", "only values are read that no transaction wrote"),
];

/// A history without invocations in which one process writes a register and then reads nil. Elle
/// derives no real-time order from it, and so does not see that the register is not linearizable.
const NOT_LINEARIZABLE: &str = "rw-006.edn";

/// The answers of Elle on the histories of its own tests. Where the checker has another one, brute
/// force must agree with the checker: Elle does not know that a value was never written, nor orders of
/// versions that follow from several transactions.
#[test]
fn verdicts_are_those_of_elle_or_of_brute_force() {
    let Some(folder) = histories::external("elle/own-tests") else { return };
    let table = std::fs::read_to_string(folder.join("EXPECTED.tsv")).unwrap();
    let (mut equal, mut proved, mut different) = (0, 0, Vec::new());
    for row in table.lines().skip(1) {
        let columns: Vec<&str> = row.split('\t').collect();
        let [file, "rw-register", options, expected, names, ..] = columns[..] else { continue };
        // Orders that are given from outside are not supported.
        if !["true", "false"].contains(&expected) || options.contains(":transaction-order") {
            continue;
        }
        let input = std::fs::File::open(folder.join(file)).unwrap();
        let lenient = Options { lenient: true, ..Options::default() };
        let history = read(input, &lenient).unwrap().history;
        let words = |name: &str| -> Value {
            let list = options.split_once(name).and_then(|(_, rest)| rest.split_once('['));
            let list = list.and_then(|(_, rest)| rest.split_once(']')).map_or("", |(list, _)| list);
            list.replace(':', "").into()
        };
        let flag = |name: &str| Value::Bool(options.contains(&format!("{name}? true")));
        let levels = match options.contains(":consistency-models nil") {
            true => "none".into(),
            false => words(":consistency-models"),
        };
        let anomalies =
            if options.contains(":anomalies") { words(":anomalies") } else { Value::Nil };
        let params = [
            ("consistency-models", levels.clone()),
            ("anomalies", anomalies),
            ("linearizable-keys", flag(":linearizable-keys")),
            ("sequential-keys", flag(":sequential-keys")),
            ("wfr-keys", flag(":wfr-keys")),
        ];
        let assumes = params[2..].iter().any(|(_, value)| *value == Value::Bool(true));
        let params = params.into_iter().map(|(name, value)| (name.to_owned(), value)).collect();
        let checker = crate::RW_REGISTER.checker(&params).unwrap();
        let finding = checker.check(&history, &Limits::default());
        if finding.verdict.word() == if expected == "true" { "valid" } else { "invalid" } {
            equal += 1;
            continue;
        }
        let level = match levels.str().unwrap_or_default() {
            "serializable" => Some((oracle::OracleLevel::Serializable, oracle::TimeOrder::Free)),
            "snapshot-isolation" => Some((oracle::OracleLevel::Snapshot, oracle::TimeOrder::Free)),
            "read-committed" => Some((oracle::OracleLevel::ReadCommitted, oracle::TimeOrder::Free)),
            "" | "strict-serializable" | "strong-serializable" => {
                Some((oracle::OracleLevel::Serializable, oracle::TimeOrder::RealTime))
            }
            _ => None,
        };
        let truth =
            level.map(|(level, order)| axioms::holds(&SmallHistory::new(&history), level, order));
        match (truth, finding.verdict) {
            (Some(false), Verdict::Invalid) => proved += 1,
            (Some(true), Verdict::Valid) if !assumes => proved += 1,
            (_, Verdict::Invalid)
                if file == NOT_LINEARIZABLE && options.contains(":linearizable-keys? true") => {}
            (_, Verdict::Unknown) if EXCEPTIONS.iter().any(|(name, _)| *name == file) => {}
            _ => different.push(format!("{file} {options} {expected} {names}: {}", finding.reason)),
        }
    }
    println!("{equal} as Elle, {proved} as brute force");
    assert!(different.is_empty(), "{equal} equal, but not\n{}", different.join("\n"));
    assert!(equal > 200, "{equal}");
}

#[test]
fn numbers_of_the_database_order_versions() {
    let history = |second: i64| {
        let txn = |f: &str, value: i64, number: i64| {
            let asked = if f == "r" { "null".to_owned() } else { value.to_string() };
            format!(
                r#"{{"process":0,"type":"invoke","f":"txn","value":[["{f}","y",{asked}]]}}
{{"process":0,"type":"ok","f":"txn","value":[["{f}","y",{value},{number}]]}}
"#
            )
        };
        let text = txn("w", 2, 18) + &txn("w", 1, second) + &txn("r", 1, second);
        read(text.as_bytes(), &Options::default()).unwrap().history
    };
    let check = |history: &History| {
        let checker = crate::RW_REGISTER.checker(&Default::default()).unwrap();
        checker.check(history, &Limits::default())
    };
    assert_eq!(check(&history(19)).verdict, Verdict::Valid);
    let finding = check(&history(17));
    assert_eq!(finding.verdict, Verdict::Invalid, "{}", finding.reason);
}

/// Transactions that are all open at the same time, each of which replaces the version it read.
#[test]
fn any_number_of_transactions_may_be_open() {
    let count = 3_000;
    let txn = |nth: u32, seen: Value| {
        let key = || Value::from(i64::from(nth % 2));
        let read = Value::List(vec!["r".into(), key(), seen]);
        let write = Value::List(vec!["w".into(), key(), i64::from(nth).into()]);
        Value::List(vec![read, write])
    };
    let begin = (0..count).map(|nth| {
        let call = Call::new("txn", txn(nth, Value::Nil));
        Event::Invoke { process: Process(nth), node: None, call }
    });
    let end = (0..count).map(|nth| {
        let seen = nth.checked_sub(2).map_or(Value::Nil, |seen| i64::from(seen).into());
        let outcome = Outcome::Ok(txn(nth, seen));
        Event::Complete { process: Process(nth), outcome }
    });
    let events = (0..).map(Time).zip(begin.chain(end));
    let history = History::from_events(events).unwrap();
    let checker = crate::RW_REGISTER.checker(&Default::default()).unwrap();
    let finding = checker.check(&history, &Limits::default());
    assert_eq!(finding.verdict, Verdict::Valid, "{}", finding.reason);
}
