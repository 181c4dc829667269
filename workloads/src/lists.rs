//! Lists: operations that read several keys, and promise for each value what a read of its key
//! promises.
//!
//! | argument of `list` | result |
//! | --- | --- |
//! | `[k1 k2 …]` | `{k1 v1 …}`: those of these keys that exist |
//! | a text | the same for all keys that begin with it |
//!
//! A list promises nothing about its values together: each may be from another moment.

use std::collections::BTreeMap;

use danso_vocab::{
    Call, Checker, Event, Evidence, Finding, History, HistoryBuilder, IsolationLevels, Limits, Op,
    OpId, Outcome, Process, Status, Time, Value, Verdict,
};

/// Checks the values of lists as reads of their keys.
pub(crate) struct ListsAsReads(pub(crate) Box<dyn Checker>);

impl Checker for ListsAsReads {
    fn name(&self) -> &'static str {
        self.0.name()
    }

    fn decides(&self) -> &'static str {
        self.0.decides()
    }

    fn anomalies(&self) -> &'static [&'static str] {
        self.0.anomalies()
    }

    fn check(&self, history: &History, limits: &Limits) -> Finding {
        self.check_levels(history, limits).0
    }

    fn check_levels(
        &self,
        history: &History,
        limits: &Limits,
    ) -> (Finding, Option<IsolationLevels>) {
        if history.fs().all(|f| f != "list") {
            return self.0.check_levels(history, limits);
        }
        let Some((reads, ids)) = as_reads(history) else {
            return (Finding::unknown(self.name(), "the lists have too many values"), None);
        };
        let (mut finding, levels) = self.0.check_levels(&reads, limits);
        let restore = |id: &mut OpId| *id = reads.op(*id).map_or(*id, |op| ids[op.row()]);
        for anomaly in &mut finding.anomalies {
            anomaly.ops.iter_mut().for_each(restore);
            for line in &mut anomaly.evidence {
                if let Evidence::Mark(mark) = line {
                    restore(&mut mark.op);
                }
            }
        }
        if finding.verdict == Verdict::Valid {
            finding.reason += "; each value of a list counts as an operation";
        }
        (finding, levels)
    }
}

/// Keys by name, and when the first operation on each began.
type Keys = BTreeMap<String, (Value, u32)>;

/// The history in which each value of a list is a read of its key, in a process of its own; and the
/// ids that its operations have in the other one. `None` if there are too many.
fn as_reads(history: &History) -> Option<(History, Vec<OpId>)> {
    let mut keys = Keys::new();
    for op in history.ops() {
        if let Some(key) = op.key() {
            let first = || (key.clone().into_owned(), op.inv_rank());
            keys.entry(key.to_string()).or_insert_with(first);
        }
    }
    let mut last = history.ops().map(|op| op.process().0).max().unwrap_or(0);
    let mut events = Vec::with_capacity(2 * history.len());
    for op in history.ops().filter(|op| op.status() != Status::Fail) {
        let mut add = |process, call, ret: Option<Value>| {
            let invoke = Event::Invoke { process, node: op.node(), call };
            events.push((op.inv_time(), op.id().0, Some(op.id()), invoke));
            if let (Some(ret), Some(end), Some(index)) = (ret, op.res_time(), op.res_index()) {
                let complete = Event::Complete { process, outcome: Outcome::Ok(ret) };
                events.push((end, index, None, complete));
            }
        };
        let is_list = op.f() == "list";
        match is_list.then(|| values(op, &keys)).flatten() {
            Some(values) => {
                for (key, value) in values {
                    last = last.checked_add(1)?;
                    add(Process(last), Call::new("read", ()).on(key), Some(value));
                }
            }
            // It shows nothing.
            None if is_list && !op.is_ok() => {}
            None => {
                let (f, key) = (op.f().to_owned().into(), op.key().map(|key| key.into_owned()));
                let call = Call { f, key, arg: op.arg().into_owned() };
                add(op.process(), call, op.ret().map(|ret| ret.into_owned()));
            }
        }
    }
    events.sort_by_key(|(time, index, ..)| (*time, *index));
    let (mut builder, mut ids) = (HistoryBuilder::new(), Vec::new());
    if history.end() == Time::ZERO {
        builder.untimed();
    }
    for (time, _, id, event) in events {
        ids.extend(id);
        builder.push(time, event).ok()?;
    }
    Some((builder.finish(), ids))
}

/// The keys of a list, each with its value; `None` if the operation has another form.
fn values(op: Op<'_>, keys: &Keys) -> Option<Vec<(Value, Value)>> {
    let mut values = op.ret()?.map()?.clone();
    match &*op.arg() {
        Value::List(wanted) => {
            for key in wanted {
                values.entry(key.to_string()).or_default();
            }
        }
        Value::Str(prefix) => {
            let known = keys.range(prefix.clone()..);
            for (name, (_, first)) in known.take_while(|(name, _)| name.starts_with(prefix)) {
                // Keys that are first used later certainly do not exist yet.
                if *first < op.res_rank() {
                    values.entry(name.clone()).or_default();
                }
            }
        }
        _ => return None,
    }
    let key = |name: String| match keys.get(&name) {
        Some((key, _)) => key.clone(),
        None => Value::Str(name),
    };
    Some(values.into_iter().map(|(name, value)| (key(name), value)).collect())
}

#[cfg(test)]
mod tests {
    use danso_testing::assert_coverage;
    use danso_testing::random::reduced;
    use danso_vocab::{Params, Rng};

    use super::*;
    use crate::cache::WORKLOAD;

    const MS: u64 = 1_000_000;
    const KEYS: [&str; 2] = ["a1", "a2"];
    /// How old values may be, in ms.
    const BOUND: u64 = 3;

    fn check(history: &History) -> Finding {
        let given = [("staleness".to_owned(), format!("{BOUND}ms").into())].into();
        let params = Params::complete(WORKLOAD.params, &given).unwrap();
        (WORKLOAD.checkers)(&params)[0].check(history, &Limits::default())
    }

    fn map(entries: &[(&str, i64)]) -> Value {
        Value::Map(
            entries.iter().map(|(key, value)| ((*key).to_owned(), (*value).into())).collect(),
        )
    }

    /// Operations one after the other, each with its result and the ms in which it runs.
    fn history(ops: Vec<(Call, Value, u64)>) -> History {
        let events = ops.into_iter().flat_map(|(call, ret, at)| {
            let invoke = Event::Invoke { process: Process(0), node: None, call };
            let complete = Event::Complete { process: Process(0), outcome: Outcome::Ok(ret) };
            [(Time(at * MS), invoke), (Time(at * MS + 1), complete)]
        });
        History::from_events(events).unwrap()
    }

    #[test]
    fn each_value_of_a_list_has_the_bound_of_a_read() {
        let write = |key: &str, value: i64, at| (Call::new("write", value).on(key), Value::Nil, at);
        for what in [Value::from(["a1", "a2"]), "a".into()] {
            let list = |ret: Value, at| {
                let list = (Call::new("list", what.clone()), ret, at);
                check(&history(vec![write("a1", 1, 0), write("a2", 2, 10), list]))
            };
            for (ret, at) in [
                (map(&[("a1", 1), ("a2", 2)]), 20),
                // The second write is not older than the bound.
                (map(&[("a1", 1)]), 12),
            ] {
                assert_eq!(list(ret.clone(), at).verdict, Verdict::Valid, "{what} {ret} {at}");
            }
            for (ret, at) in [
                (map(&[("a1", 1)]), 20),
                (map(&[("a2", 2)]), 12),
                (map(&[]), 12),
                (map(&[("a1", 1), ("a2", 7)]), 12),
            ] {
                let finding = list(ret.clone(), at);
                assert_eq!(finding.verdict, Verdict::Invalid, "{what} {ret} {at}");
                // The list is the third operation.
                assert!(finding.anomalies[0].ops.contains(&OpId(4)), "{finding:?}");
            }
        }
    }

    #[test]
    fn other_keys_do_not_matter() {
        let write = (Call::new("write", 1).on("b"), Value::Nil, 0);
        let read = (Call::new("read", ()).on("b"), 1.into(), 10);
        let list = (Call::new("list", "a"), map(&[]), 20);
        let finding = check(&history(vec![write, read, list]));
        assert_eq!(finding.verdict, Verdict::Valid, "{finding:?}");
    }

    /// An access to one key, and the time within which it takes effect.
    #[derive(Clone, Debug)]
    struct Access {
        writes: bool,
        value: Value,
        from: u64,
        to: u64,
    }

    /// All accesses to a key: reads, and the values in lists, may show a state that is older.
    fn accesses(history: &History, key: &str) -> Vec<Access> {
        let access = |op: Op<'_>| {
            let (from, to) = (op.inv_time().0, op.res_time().filter(|_| op.is_ok()));
            let to = to.map_or(u64::MAX, |to| to.0);
            if op.f() == "write" {
                let value = op.arg().into_owned();
                return (op.key()?.str() == Some(key)).then_some(Access {
                    writes: true,
                    value,
                    from,
                    to,
                });
            }
            let value = match op.f() {
                "read" => op.ret().filter(|_| op.key().unwrap().str() == Some(key))?.into_owned(),
                _ => op.ret()?.get(key).cloned().unwrap_or_default(),
            };
            Some(Access { writes: false, value, from: from.saturating_sub(BOUND * MS), to })
        };
        history.ops().filter_map(access).collect()
    }

    /// Whether these accesses can take effect in some order, beginning with this value.
    fn is_possible(value: &Value, left: &[Access]) -> bool {
        let is_next = |at: usize| {
            let next = &left[at];
            let rest = [&left[..at], &left[at + 1..]].concat();
            rest.iter().all(|other| other.to >= next.from)
                && (next.writes || next.value == *value)
                && is_possible(&next.value, &rest)
        };
        // A write without a response may never take effect.
        left.iter().all(|access| access.to == u64::MAX) || (0..left.len()).any(is_next)
    }

    /// Three processes that write, read and list two keys, with arbitrary results.
    fn random(rng: &mut Rng) -> History {
        let mut events = Vec::new();
        let mut open: [Option<Call>; 3] = [None, None, None];
        let mut written: [Vec<Value>; 2] = [vec![Value::Nil], vec![Value::Nil]];
        for time in 0..16 {
            let process = rng.below(3) as usize;
            let key = rng.below(2) as usize;
            let event = match open[process].take() {
                None => {
                    let call = match rng.below(5) {
                        0 | 1 => {
                            written[key].push(time.into());
                            Call::new("write", time).on(KEYS[key])
                        }
                        2 => Call::new("read", ()).on(KEYS[key]),
                        3 => Call::new("list", KEYS),
                        _ => Call::new("list", "a"),
                    };
                    open[process] = Some(call.clone());
                    Event::Invoke { process: Process(process as u32), node: None, call }
                }
                Some(call) => {
                    let mut saw = |at: usize| {
                        let recent = written[at].len().saturating_sub(2);
                        rng.pick(&written[at][recent..]).cloned().unwrap_or_default()
                    };
                    let ret = match (&*call.f, call.key) {
                        ("read", Some(key)) => saw(usize::from(key.str() == Some(KEYS[1]))),
                        ("list", _) => {
                            let values = [0, 1].map(|at| (KEYS[at].to_owned(), saw(at)));
                            Value::Map(values.into_iter().filter(|(_, v)| !v.is_nil()).collect())
                        }
                        _ => Value::Nil,
                    };
                    let outcome = Outcome::Ok(ret);
                    Event::Complete { process: Process(process as u32), outcome }
                }
            };
            events.push((Time(time as u64 * MS), event));
        }
        History::from_events(events).unwrap()
    }

    #[test]
    fn random_histories_are_judged_as_by_brute_force() {
        let (mut rng, mut counts) = (Rng::new(1), [0, 0]);
        for _ in 0..reduced(3_000) {
            let history = random(&mut rng);
            let finding = check(&history);
            if finding.verdict == Verdict::Unknown {
                assert!(finding.reason.contains("no read succeeded"), "{}", finding.reason);
                continue;
            }
            let is_valid =
                KEYS.iter().all(|key| is_possible(&Value::Nil, &accesses(&history, key)));
            let ops: Vec<String> = history.ops().map(|op| op.to_string()).collect();
            assert_eq!(finding.verdict == Verdict::Valid, is_valid, "{ops:#?}\n{finding:?}");
            counts[usize::from(is_valid)] += 1;
        }
        assert_coverage!(counts.iter().all(|count| *count > 300), "{counts:?}");
    }
}
