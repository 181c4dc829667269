//! A store that locks each row that a transaction reads or writes until the transaction ends. It cannot
//! lock rows that do not exist, so others may insert what a search has missed: repeatable read.

use danso_vocab::LevelStatus;

use super::*;

const PROCESSES: usize = 5;
const TXNS: usize = 60;

/// Rows, and who has locked them.
#[derive(Default)]
struct Store {
    rows: Rows,
    shared: BTreeSet<(String, usize)>,
    exclusive: BTreeMap<String, usize>,
}

/// A transaction in progress.
struct Txn {
    call: Value,
    done: Vec<Value>,
    /// How often it has waited for a lock since its last step.
    waits: u32,
}

impl Store {
    /// Performs the next step of a transaction, unless a row is locked.
    fn step(&mut self, who: usize, txn: &Txn) -> Option<Value> {
        let mut rows = self.rows.clone();
        let mut steps = mops(&txn.call);
        steps.by_ref().take(txn.done.len()).for_each(|mop| drop(step(&mut rows, mop)));
        let mop = steps.next()?;
        let result = step(&mut rows, mop);
        let keys: Vec<String> = match &result {
            Value::Map(found) => found.keys().map(ToString::to_string).collect(),
            _ => vec![mop[1].str()?.to_owned()],
        };
        let is_free = |key: &String| {
            let is_shared = self.shared.iter().any(|(other, by)| other == key && *by != who);
            self.exclusive.get(key).is_none_or(|by| *by == who) && (is_read(mop) || !is_shared)
        };
        if !keys.iter().all(is_free) {
            return None;
        }
        for key in keys {
            if is_read(mop) {
                self.shared.insert((key, who));
            } else {
                self.exclusive.insert(key, who);
            }
        }
        Some(list([mop[0].clone(), mop[1].clone(), result]))
    }

    fn unlock(&mut self, who: usize) {
        self.shared.retain(|(_, by)| *by != who);
        self.exclusive.retain(|_, by| *by != who);
    }
}

/// Transactions that insert rows, read them, and search for all.
fn draw(rng: &mut Rng, inserted: &mut i64) -> Value {
    let steps = (0..rng.between(2, 4)).map(|_| match rng.below(4) {
        0 => list(["rp".into(), "true".into(), Value::Nil]),
        1 => {
            let key = format!("k{}", rng.below(*inserted as u64 + 2));
            list(["r".into(), key.as_str().into(), Value::Nil])
        }
        _ => {
            *inserted += 1;
            list(["insert".into(), format!("k{inserted}").as_str().into(), (*inserted).into()])
        }
    });
    Value::List(steps.collect())
}

/// The transactions of this store. What their clients know of time does not agree with the store.
fn locked(rng: &mut Rng) -> History {
    let (mut store, mut inserted, mut ended) = (Store::default(), 0, Vec::new());
    let mut open: Vec<Option<Txn>> = (0..PROCESSES).map(|_| None).collect();
    while ended.len() < TXNS {
        let who = rng.below(PROCESSES as u64) as usize;
        let Some(txn) = &mut open[who] else {
            let call = draw(rng, &mut inserted);
            open[who] = Some(Txn { call, done: Vec::new(), waits: 0 });
            continue;
        };
        if let Some(done) = store.step(who, txn) {
            txn.done.push(done);
            txn.waits = 0;
        } else {
            txn.waits += 1;
        }
        let is_done = mops(&txn.call).count() == txn.done.len();
        if is_done || txn.waits > 50 {
            let outcome = if is_done {
                mops(&txn.call).for_each(|mop| drop(step(&mut store.rows, mop)));
                Outcome::Ok(Value::List(txn.done.clone()))
            } else {
                Outcome::Fail("deadlock".into())
            };
            ended.push((Call::new("txn", txn.call.clone()), outcome));
            store.unlock(who);
            open[who] = None;
        }
    }
    ended.chunks_mut(4 * PROCESSES).for_each(|txns| rng.shuffle(txns));
    let events = ended.into_iter().enumerate().flat_map(|(nth, (call, outcome))| {
        let process = Process((nth % PROCESSES) as u32);
        [Event::Invoke { process, node: None, call }, Event::Complete { process, outcome }]
    });
    history((0..).map(Time).zip(events).collect())
}

#[test]
fn a_store_that_locks_rows_has_repeatable_read() {
    let mut rng = Rng::new(5);
    let is_exact = (0..10).map(|_| {
        let history = locked(&mut rng);
        let (finding, levels) =
            ClosedPredicate::default().check_levels(&history, &Limits::default());
        let levels = levels.unwrap_or_else(|| panic!("{}", finding.reason));
        let own = levels.levels.iter().find(|level| level.name == "repeatable-read").unwrap();
        assert_eq!(own.status, LevelStatus::Allowed, "{}", finding.reason);
        // No row is written twice, and repeatable read implies none of the others.
        let views = ["monotonic-atomic-view", "read-atomic", "causal-cerone"];
        let counts = |name: &str| !name.ends_with("read-uncommitted") && !views.contains(&name);
        let strongest = levels.strongest().map(|level| level.name.to_string());
        strongest.filter(|name| counts(name)).eq(["repeatable-read"])
    });
    let exact = is_exact.filter(|is_exact| *is_exact).count();
    assert!(exact > 0, "the histories allow other levels, too");
}
