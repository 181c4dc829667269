//! The checker compared with an enumeration of all possible executions.

use std::collections::{BTreeMap, BTreeSet};

use danso_checkers_common::truth;
use danso_linearizable::testing::shrinks_faithfully;
use danso_testing::assert_coverage;
use danso_testing::random::{cases, seed};
use danso_vocab::{Checker, History, Limits, Op, Rng, Status, Value, Verdict};

use super::simulate;
use crate::{Object, eventual};

/// Maximum number of pairs of a removal and an addition whose order is open.
const PAIRS: usize = 10;

/// The verdict according to the definitions; `None` if there is too much to enumerate.
fn oracle(object: Object, history: &History) -> Option<Verdict> {
    let live: Vec<Op<'_>> =
        history.ops().filter(|op| op.f() != "read" && op.status() != Status::Fail).collect();
    let reads: Vec<Op<'_>> = history.ops().filter(|op| op.f() == "read" && op.is_ok()).collect();
    if reads.iter().any(|read| !possible(object, &live, *read)) {
        return Some(Verdict::Invalid);
    }
    let ends = reachable(object, &live, &reads)?;
    let (finals, agreed) = finals(&live, &reads);
    let states: BTreeSet<Value> = finals.values().cloned().collect();
    if states.len() > 1 || states.iter().any(|state| !ends.contains(state)) {
        return Some(Verdict::Invalid);
    }
    let nodes: BTreeSet<u32> =
        history.ops().filter_map(|op| op.node()).map(|n| n.0.into()).collect();
    let complete = match nodes.is_empty() {
        true => agreed >= 2 || agreed == 1 && has_one_client(history),
        false => nodes.iter().all(|node| finals.contains_key(node)),
    };
    let something = live.iter().any(|op| op.is_ok());
    Some(if complete && something { Verdict::Valid } else { Verdict::Unknown })
}

/// Whether each process began after all earlier ones had given up on an operation.
fn has_one_client(history: &History) -> bool {
    history.ops().all(|later| {
        let mut earlier = history.ops().take(later.row());
        earlier.all(|op| {
            let gave_up = |last: Op<'_>| {
                (last.process(), last.status()) == (op.process(), Status::Info)
                    && last.res_index().is_some_and(|end| end < later.id().0)
            };
            op.process() == later.process() || history.ops().any(gave_up)
        })
    })
}

/// A state without regard to the order of elements.
fn canonical(value: &Value) -> Value {
    match value {
        Value::List(list) => {
            let set: BTreeSet<&Value> = list.iter().collect();
            Value::List(set.into_iter().cloned().collect())
        }
        other => other.clone(),
    }
}

/// Whether a read can have returned this while these updates were in progress.
fn possible(object: Object, live: &[Op<'_>], read: Op<'_>) -> bool {
    let begun: Vec<&Op<'_>> = live.iter().filter(|op| op.inv_rank() < read.res_rank()).collect();
    let asked = |value: &Value| begun.iter().any(|op| op.f() != "remove" && *op.arg() == *value);
    let ret = read.ret().unwrap().into_owned();
    match object {
        Object::Register | Object::LastWriteRegister => ret.is_nil() || asked(&ret),
        Object::GCounter | Object::PnCounter => {
            let part = |sign: i64| -> i64 {
                begun.iter().filter_map(|op| op.arg().int()).filter(|n| n.signum() == sign).sum()
            };
            (part(-1)..=part(1)).contains(&ret.int().unwrap())
        }
        Object::GSet | Object::OrSet => {
            let list = ret.list().unwrap();
            canonical(&ret).list().unwrap().len() == list.len() && list.iter().all(asked)
        }
    }
}

/// The final state of each replica, after every update is over, if its last reads agree; and the
/// number of clients whose last read shows the final state of the whole object, which counts as one
/// replica if no node is named.
fn finals(live: &[Op<'_>], reads: &[Op<'_>]) -> (BTreeMap<u32, Value>, usize) {
    let after = |read: &Op<'_>, op: &Op<'_>| {
        op.res_index().is_some_and(|end| end < read.id().0)
            && (!op.is_ok() || op.res_rank() < read.inv_rank())
    };
    let late: Vec<&Op<'_>> =
        reads.iter().filter(|read| live.iter().all(|op| after(read, op))).collect();
    let who = |read: &Op<'_>| read.node().map_or(0, |n| u32::from(n.0));
    let shown = |read: &Op<'_>| canonical(&read.ret().unwrap());
    let mut finals = BTreeMap::<u32, BTreeSet<Value>>::new();
    for read in &late {
        let later = |other: &&Op<'_>| who(other) == who(read) && other.inv_rank() > read.res_rank();
        if !late.iter().any(later) {
            finals.entry(who(read)).or_default().insert(shown(read));
        }
    }
    finals.retain(|_, states| states.len() == 1);
    let finals: BTreeMap<u32, Value> = finals
        .into_iter()
        .filter_map(|(who, states)| Some((who, states.into_iter().next()?)))
        .collect();
    let clients: BTreeMap<u32, Value> =
        late.iter().map(|read| (read.process().0, shown(read))).collect();
    let agreed = clients.values().filter(|state| finals.get(&0) == Some(state)).count();
    (finals, agreed)
}

/// Every possible final state of the replicas.
fn reachable(object: Object, live: &[Op<'_>], reads: &[Op<'_>]) -> Option<BTreeSet<Value>> {
    let mut ends = BTreeSet::new();
    for chosen in 0..1_u32 << live.len() {
        let happened: Vec<Op<'_>> = live
            .iter()
            .enumerate()
            .filter(|(i, _)| chosen >> i & 1 == 1)
            .map(|(_, op)| *op)
            .collect();
        if live.iter().any(|op| op.is_ok() && !happened.iter().any(|o| o.id() == op.id())) {
            continue;
        }
        match object {
            Object::Register if happened.is_empty() => drop(ends.insert(Value::Nil)),
            Object::Register => ends.extend(happened.iter().map(|op| op.arg().into_owned())),
            Object::LastWriteRegister => {
                if happened.len() > 6 {
                    return None;
                }
                orders(&happened, &Value::Nil, &mut ends);
            }
            Object::GCounter | Object::PnCounter => {
                ends.insert(Value::Int(happened.iter().filter_map(|op| op.arg().int()).sum()));
            }
            Object::GSet => {
                let all: BTreeSet<Value> =
                    happened.iter().map(|op| op.arg().into_owned()).collect();
                ends.insert(Value::List(all.into_iter().collect()));
            }
            Object::OrSet => observations(&happened, reads, &mut ends)?,
        }
    }
    // No state is left if an element came back for a while, which only the final reads are checked for.
    Some(ends).filter(|ends| !ends.is_empty())
}

/// The last values of all orders of these writes that are consistent with real time.
fn orders(left: &[Op<'_>], last: &Value, ends: &mut BTreeSet<Value>) {
    if left.is_empty() {
        ends.insert(last.clone());
    }
    for (i, op) in left.iter().enumerate() {
        if left.iter().all(|other| other.res_rank() >= op.inv_rank()) {
            let rest: Vec<Op<'_>> = [&left[..i], &left[i + 1..]].concat();
            orders(&rest, &op.arg(), ends);
        }
    }
}

/// The sets that remain for every possible choice of the additions that each removal observed.
fn observations(happened: &[Op<'_>], reads: &[Op<'_>], ends: &mut BTreeSet<Value>) -> Option<()> {
    let is = |f: &'static str| happened.iter().filter(move |op| op.f() == f);
    let mut gone = BTreeSet::new();
    let mut open = Vec::new();
    for (add, remove) in is("add").flat_map(|add| is("remove").map(move |r| (add, r))) {
        let list = remove.ret().and_then(|ret| ret.list().map(<[Value]>::to_vec));
        let tag = add.ret().filter(|ret| !ret.is_nil());
        let local = add.node().is_some() && add.node() == remove.node();
        match (list, tag) {
            (Some(list), Some(tag)) => {
                if list.contains(&tag) {
                    gone.insert(add.id());
                }
            }
            _ if add.arg() != remove.arg() || remove.res_rank() < add.inv_rank() => {}
            _ if local && add.is_ok() && remove.is_ok() && add.res_rank() < remove.inv_rank() => {
                gone.insert(add.id());
            }
            _ => open.push(add.id()),
        }
    }
    if open.len() > PAIRS {
        return None;
    }
    let removed_by = |op: Op<'_>, element: &Value| {
        let same = is("remove")
            .filter(|it| it.node().is_some() && it.node() == op.node() && *it.arg() == *element);
        let later = same
            .filter(|it| it.ret().is_some_and(|ret| ret.is_nil()) && op.res_rank() < it.inv_rank());
        later.map(|it| it.res_rank()).min()
    };
    let mut sightings = Vec::new();
    for read in reads {
        let shown = read.ret().unwrap().list().unwrap().to_vec().into_iter();
        sightings.extend(shown.filter(|it| removed_by(*read, it).is_some()).map(|it| (*read, it)));
    }
    for chosen in 0..1_u32 << open.len() {
        let taken: BTreeSet<_> = open
            .iter()
            .enumerate()
            .filter(|(i, _)| chosen >> i & 1 == 1)
            .map(|(_, id)| *id)
            .chain(gone.iter().copied())
            .collect();
        let removed: Vec<Op<'_>> =
            is("add").copied().filter(|add| taken.contains(&add.id())).collect();
        if !has_sources(&sightings, &removed, &removed_by, &mut Vec::new()) {
            continue;
        }
        let left = is("add").filter(|add| !taken.contains(&add.id()));
        let left: BTreeSet<Value> = left.map(|add| add.arg().into_owned()).collect();
        ends.insert(Value::List(left.into_iter().collect()));
    }
    Some(())
}

/// Whether each of these reads, whose node removed the element afterwards, can have shown one of the
/// `removed` additions that its node had not removed before.
fn has_sources<'h>(
    sightings: &[(Op<'h>, Value)],
    removed: &[Op<'h>],
    removed_by: &dyn Fn(Op<'_>, &Value) -> Option<u32>,
    chosen: &mut Vec<(Op<'h>, Op<'h>)>,
) -> bool {
    let [(read, element), rest @ ..] = sightings else { return true };
    let mut adds =
        removed.iter().filter(|add| *add.arg() == *element && add.inv_rank() < read.res_rank());
    adds.any(|add| {
        let earlier = chosen.iter().filter(|it| it.1.id() == add.id()).map(|it| it.0);
        let mut here = earlier.chain([*add]).filter(|op| op.node() == read.node());
        if here.any(|op| removed_by(op, element).is_some_and(|end| end < read.inv_rank())) {
            return false;
        }
        chosen.push((*read, *add));
        let found = has_sources(rest, removed, removed_by, chosen);
        chosen.pop();
        found
    })
}

#[test]
fn shrinking_adds_no_anomaly() {
    for object in [Object::LastWriteRegister, Object::PnCounter, Object::OrSet] {
        let checker = eventual(object, Value::Nil);
        let mut rng = Rng::new(seed(5));
        let histories = (0..cases(150)).map(|_| simulate::history(object, &mut rng));
        let smaller = histories.filter(|history| shrinks_faithfully(&checker, history)).count();
        assert_coverage!(smaller > 5, "{}: {smaller}", checker.name());
    }
}

fn agrees(object: Object, name: &str) {
    let seed = seed(1);
    let mut rng = Rng::new(seed).split(name);
    let checker = eventual(object, Value::Nil);
    let mut tally = [0_u64; 3];
    for case in 0..cases(6_000) {
        let history = simulate::history(object, &mut rng);
        let Some(verdict) = oracle(object, &history) else { continue };
        let finding = checker.check(&history, &Limits::default());
        truth::hold(truth::REPLICAS, &history, &finding);
        tally[verdict as usize] += 1;
        assert_eq!(
            finding.verdict,
            verdict,
            "case {case}: {finding:#?}\n{:#?}",
            history.ops().collect::<Vec<_>>()
        );
    }
    // The test is meaningful only if all verdicts occur.
    let least = tally.iter().sum::<u64>() / 50;
    assert!(tally.iter().all(|count| *count > least), "{name}: {tally:?}");
}

#[test]
fn registers_agree_with_the_oracle() {
    agrees(Object::Register, "register");
}

#[test]
fn last_write_registers_agree_with_the_oracle() {
    agrees(Object::LastWriteRegister, "last-write");
}

#[test]
fn growing_counters_agree_with_the_oracle() {
    agrees(Object::GCounter, "g-counter");
}

#[test]
fn counters_agree_with_the_oracle() {
    agrees(Object::PnCounter, "pn-counter");
}

#[test]
fn growing_sets_agree_with_the_oracle() {
    agrees(Object::GSet, "g-set");
}

#[test]
fn sets_with_removals_agree_with_the_oracle() {
    agrees(Object::OrSet, "or-set");
}
