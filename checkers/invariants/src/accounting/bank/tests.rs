//! Hand-written histories of banks, and a comparison with a literal implementation of the
//! definition.

use std::collections::{BTreeMap, BTreeSet};

use danso_checkers_common::late::{MISSING, PERMANENT};
use danso_checkers_common::testing::{self, Script, Shape};
use danso_checkers_common::truth;
use danso_testing::random::cases;
use danso_vocab::event::note;
use danso_vocab::{
    Call, Checker, Finding, History, HistoryBuilder, Limits, Note, Op, Outcome, Process, Rng,
    Status, Time, Value, Verdict,
};

use super::Bank;

fn check(bank: &Bank, history: &History) -> Finding {
    let finding = bank.check(history, &Limits::default());
    truth::hold(truth::BANKS, history, &finding);
    finding
}

fn read() -> Call {
    Call::new("read", ())
}

fn transfer(from: i64, to: i64, amount: i64) -> Call {
    let arg = [("from", from.into()), ("to", to.into()), ("amount", amount.into())];
    Call::new("transfer", Value::from_entries(arg))
}

fn balances(all: &[i64]) -> Value {
    Value::Map(all.iter().enumerate().map(|(n, b)| (n.to_string(), Value::Int(*b))).collect())
}

/// The anomalies of a bank of three accounts that begin with 10 each.
fn oracle(history: &History) -> BTreeSet<(String, u32)> {
    let mut wrong = BTreeSet::new();
    for read in history.ops().filter(|op| op.f() == "read" && op.is_ok()) {
        let ret = read.ret().unwrap();
        let shown: BTreeMap<&str, i64> =
            ret.map().unwrap().iter().filter_map(|(k, v)| Some((k.as_str(), v.int()?))).collect();
        let all = ["0", "1", "2"];
        let mut name = |name: &str| {
            wrong.insert((name.to_owned(), read.id().0));
        };
        if shown.values().sum::<i64>() != 30 {
            name("wrong-total");
        }
        if shown.values().any(|balance| *balance < 0) {
            name("negative-balance");
        }
        if shown.keys().any(|account| !all.contains(account)) {
            name("unexpected-account");
        }
        if all.iter().any(|account| !shown.contains_key(account)) {
            name("missing-account");
        }
    }
    let transfers: Vec<_> = history.ops().filter(|op| op.f() == "transfer").collect();
    let follows = |read: &Op<'_>| {
        let ended = |op: &Op<'_>| if op.is_ok() { op.res_rank() } else { op.inv_rank() };
        !transfers.is_empty() && transfers.iter().all(|op| ended(op) < read.inv_rank())
    };
    let late = || history.ops().filter(|op| op.f() == "read" && op.is_ok()).filter(follows);
    let is_last = |read: &Op<'_>| {
        late().all(|other| other.node() != read.node() || other.inv_rank() <= read.inv_rank())
    };
    for last in late().filter(is_last) {
        if wrong.iter().any(|(_, read)| *read == last.id().0) {
            continue;
        }
        let shown = last.ret().unwrap();
        let is_possible = |account: i64| {
            let balance = shown.get(&account.to_string()).unwrap().int().unwrap();
            (0..1 << transfers.len()).any(|chosen| after(&transfers, chosen, account) == balance)
        };
        if !(0..3).all(is_possible) {
            wrong.insert(("wrong-balance".to_owned(), last.id().0));
        }
    }
    wrong
}

/// The balance of an account if of the unknown transfers only the `chosen` ones took effect.
fn after(transfers: &[Op<'_>], chosen: u32, account: i64) -> i64 {
    let mut balance = 10;
    for (position, op) in transfers.iter().enumerate() {
        let took_effect = match op.status() {
            Status::Ok => op.ret().as_deref() != Some(&Value::Bool(false)),
            Status::Info => chosen >> position & 1 == 1,
            Status::Fail => false,
        };
        let get = |name| op.arg().get(name).unwrap().int().unwrap();
        if took_effect {
            balance += get("amount") * i64::from(get("to") == account);
            balance -= get("amount") * i64::from(get("from") == account);
        }
    }
    balance
}

#[test]
fn anomalies_are_those_of_the_definition() {
    let mut rng = Rng::new(1).split("bank");
    let mut tally = BTreeMap::<String, u32>::new();
    for case in 0..cases(20_000) {
        let shape = Shape::small(&mut rng);
        let mut state = [10; 3];
        let call = |rng: &mut Rng| match rng.chance(1, 2) {
            true => read(),
            false => transfer(rng.below(3) as i64, rng.below(3) as i64, rng.between(1, 9) as i64),
        };
        let mut events = testing::events(&mut rng, shape, call, |_, call, _| {
            if call.f == "read" {
                return Some(balances(&state));
            }
            let get = |name| call.arg.get(name).unwrap().int().unwrap();
            let (from, to, amount) = (get("from"), get("to"), get("amount"));
            if state[from as usize] < amount {
                return Some(Value::Bool(false));
            }
            state[from as usize] -= amount;
            state[to as usize] += amount;
            Some(Value::Nil)
        });
        for _ in 0..rng.below(3) {
            testing::mutate(&mut rng, &mut events, |rng, value| {
                let Value::Map(map) = value else { return false };
                let account = rng.below(4).to_string();
                let balance = rng.below(40) as i64 - 8;
                match rng.below(4) {
                    0 => drop(map.remove(&account)),
                    1 => drop(map.insert(account, balance.into())),
                    // Money moves without a transfer: a little, or too much.
                    kind => {
                        let amount = if kind == 2 { rng.between(1, 3) as i64 } else { 25 };
                        let n = |map: &BTreeMap<String, Value>, k: &str| map.get(k)?.int();
                        let (Some(a), Some(b)) = (n(map, "0"), n(map, "1")) else { return false };
                        map.insert("0".into(), (a - amount).into());
                        map.insert("1".into(), (b + amount).into());
                    }
                }
                true
            });
        }
        let history = testing::history(events);
        // The expected total is taken from the snapshots.
        check(&Bank::new(), &history);
        let reported = testing::show(&history);
        let wanted = oracle(&history);
        let finding = check(&Bank::starting(&balances(&[10, 10, 10])), &history);
        let found: BTreeSet<(String, u32)> =
            finding.anomalies.iter().map(|a| (a.name.to_string(), a.ops[0].0)).collect();
        assert_eq!(found, wanted, "case {case}:  {reported}");
        let refused = Some(&Value::Bool(false));
        let ok = |f: &str| {
            history.ops().any(|op| op.f() == f && op.is_ok() && op.ret().as_deref() != refused)
        };
        let seen = ok("read") && ok("transfer");
        let verdict = match (wanted.is_empty(), seen) {
            (false, _) => Verdict::Invalid,
            (true, false) => Verdict::Unknown,
            (true, true) => Verdict::Valid,
        };
        assert_eq!(finding.verdict, verdict, "case {case}: {}\n{reported}", finding.reason);
        *tally.entry(verdict.to_string()).or_default() += 1;
        for (name, _) in found {
            *tally.entry(name).or_default() += 1;
        }
    }
    println!("{tally:?}");
    assert_eq!(tally.len(), 8, "{tally:?}");
    danso_testing::assert_coverage!(tally.values().all(|count| *count > 100), "{tally:?}");
}

#[test]
fn what_is_right_is_what_most_snapshots_show() {
    let mut script = Script::default();
    script.op(0, 0, transfer(0, 1, 3), Status::Ok, ());
    for _ in 0..3 {
        script.op(0, 0, read(), Status::Ok, balances(&[7, 13]));
    }
    let valid = check(&Bank::new(), &script.history());
    assert_eq!(valid.verdict, Verdict::Valid);
    assert!(valid.reason.contains("pass the first balances as --initial"), "{}", valid.reason);
    let mut script = Script::default();
    script.op(0, 0, transfer(0, 1, 3), Status::Ok, ());
    for _ in 0..3 {
        script.op(0, 0, read(), Status::Ok, balances(&[7, 13]));
    }
    script.op(0, 0, read(), Status::Ok, balances(&[7, 10]));
    script.op(0, 0, read(), Status::Ok, balances(&[7, 12, 1]));
    script.op(0, 0, read(), Status::Ok, balances(&[20]));
    let finding = check(&Bank::new(), &script.history());
    let names: Vec<&str> = finding.anomalies.iter().map(|a| &*a.name).collect();
    assert_eq!(names, ["wrong-total", "unexpected-account", "missing-account"]);
    assert_eq!(
        finding.anomalies[0].because,
        "p0's read (#8) at 0.000 s shows balances that add up to 17, but the most common total is 20"
    );
}

#[test]
fn overdrafts_may_be_allowed_and_lists_are_balances_too() {
    let history = || {
        let mut script = Script::default();
        script.op(0, 0, transfer(0, 1, 30), Status::Ok, ());
        script.op(0, 0, read(), Status::Ok, [-20, 40]);
        script.history()
    };
    let bank = Bank::starting(&balances(&[10, 10]));
    assert_eq!(check(&bank, &history()).anomalies[0].name, "negative-balance");
    assert_eq!(check(&bank.overdrawn(), &history()).verdict, Verdict::Valid);
}

#[test]
fn only_the_last_snapshot_must_show_the_transfers() {
    let bank = Bank::starting(&balances(&[10, 10]));
    let ending = |reads: &[[i64; 2]]| {
        let mut script = Script::default();
        script.op(0, 0, transfer(0, 1, 3), Status::Ok, ());
        script.op(1, 0, transfer(0, 1, 4), Status::Info, ());
        for shown in reads {
            script.op(0, 0, read(), Status::Ok, balances(shown));
        }
        check(&bank, &script.history())
    };
    assert_eq!(ending(&[[10, 10], [7, 13]]).verdict, Verdict::Valid);
    assert_eq!(ending(&[[3, 17]]).verdict, Verdict::Valid);
    assert_eq!(ending(&[[5, 15]]).verdict, Verdict::Invalid, "no transfer takes effect in part");
    let lost = ending(&[[7, 13], [10, 10]]);
    assert_eq!(
        lost.reason,
        "p0's read (#6) shows 10 on account 0, which began with 10 and should have 7 after 1 \
         acknowledged transfer; 1 transfer with an unknown outcome cannot explain that"
    );
    assert_eq!((lost.stats[MISSING], lost.stats.get(PERMANENT)), (2, None));
}

#[test]
fn a_bank_that_existed_before_the_run_begins_with_its_recorded_balances() {
    let verdict = |facts: &[(&'static str, Value)]| {
        let facts = facts.iter().map(|(name, value)| ((*name).to_owned(), value.clone()));
        let opening = Note::new(note::OPENING, Value::Map(facts.collect()));
        let mut builder = HistoryBuilder::new();
        builder.note(Time::ZERO, opening).unwrap();
        for (call, result) in [(transfer(0, 1, 3), Value::Nil), (read(), balances(&[22, 8]))] {
            builder.invoke(Time::ZERO, Process(0), None, &call.f, None, call.arg).unwrap();
            builder.complete(Time::ZERO, Process(0), None, Outcome::Ok(result)).unwrap();
        }
        check(&Bank::starting(&balances(&[10, 10])), &builder.finish()).verdict
    };
    let total = (note::TOTAL, Value::Int(30));
    assert_eq!(verdict(&[total.clone(), (note::BALANCES, balances(&[25, 5]))]), Verdict::Valid);
    assert_eq!(verdict(&[total.clone(), (note::BALANCES, balances(&[22, 8]))]), Verdict::Invalid);
    assert_eq!(verdict(&[total]), Verdict::Unknown);
}

#[test]
fn a_read_of_some_accounts_is_not_a_snapshot() {
    let mut script = Script::default();
    script.op(0, 0, transfer(0, 1, 3), Status::Ok, ());
    script.op(0, 0, read(), Status::Ok, balances(&[7, 13]));
    script.op(0, 0, Call::new("read", ["0"]), Status::Ok, balances(&[7]));
    script.op(0, 0, Call::new("read", "0"), Status::Ok, 7);
    let finding = check(&Bank::starting(&balances(&[10, 10])), &script.history());
    assert_eq!((finding.verdict, finding.stats["partial-reads"]), (Verdict::Valid, 2));
}

#[test]
fn without_snapshots_or_transfers_nothing_is_known() {
    let says = |script: &mut Script, what: &str| {
        let finding = check(&Bank::new(), &script.history());
        assert_eq!(finding.verdict, Verdict::Unknown);
        assert!(finding.reason.contains(what), "{}", finding.reason);
    };
    says(&mut Script::default(), "no transfer and no read");
    says(Script::default().op(0, 0, read(), Status::Ok, balances(&[1])), "no total could change");
    says(Script::default().op(0, 0, transfer(0, 1, 1), Status::Ok, ()), "shows the accounts");
    let mut script = Script::default();
    script.op(0, 0, transfer(0, 1, 1), Status::Ok, ()).op(0, 0, read(), Status::Ok, balances(&[1]));
    says(script.op(0, 0, read(), Status::Ok, 7), "expected {account: balance}");
}
