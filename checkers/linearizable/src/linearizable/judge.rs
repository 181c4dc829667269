//! [`Judge`]: decides one object at a time.

use danso_checkers_common::minimize::minimize;
use danso_vocab::{History, Limits, Op, OpId, Value};

use super::object::Object;
use super::object::erased::Erased;
use super::object::parts;
use super::polynomial::{How, Part, Polynomial, Refuted, Stopped, Unfit};
use super::search::machine::Machine;
use super::search::portfolio::{decide, patience};
use super::search::reduce::{Reductions, reduce};
use super::search::timeline::{End, Timeline};
use super::search::{Bound, Budget, Outcome, Problem, Searched};
use super::violation::prober::Prober;
use super::violation::{Violation, Whole, explain, explain_known, explain_unwritten};
use super::witness::replays;
use super::{Algorithm, impossible, unwritten};
use crate::verify::RemovalRules;

/// The number of operations of an object up to which a linearization from a procedure is always
/// replayed, requested or not, and a refutation gets the same name as from the search: the cost is
/// negligible there.
const REPLAYED: usize = 100_000;

/// How many of the operations that a procedure names may complete a known anomaly.
const BLAMED: usize = 3;

/// The number of operations that a search can usually explain. Of more, the procedure that refuted
/// them selects fewer first.
const MANY: usize = 64;

/// Decides single objects.
pub(super) struct Judge<'a> {
    pub(super) model: &'a Erased,
    pub(super) procedures: &'a [Box<dyn Polynomial>],
    pub(super) algorithm: Algorithm,
    /// Whether a linearization of every object is requested, large ones included.
    pub(super) witness: bool,
    pub(super) reductions: Reductions,
    pub(super) limits: &'a Limits,
    /// The number of objects decided at a time: they share the memory.
    pub(super) threads: u64,
    /// Whether there is a spare thread for each object.
    pub(super) spare: bool,
}

/// The result for one object.
pub(super) struct Judged {
    pub(super) ruling: Ruling,
    /// What decided: the name of a procedure, or `search`.
    pub(super) by: &'static str,
    /// Operations taken into account.
    pub(super) ops: u64,
    /// Configurations visited.
    pub(super) visited: u64,
    /// The greatest number of operations open at once, without those of unknown outcome.
    pub(super) concurrency: u64,
    /// Bytes held by the search.
    pub(super) bytes: u64,
}

/// The verdict on one object.
pub(super) enum Ruling {
    /// Rows in order, if requested or cheap.
    Linearizable(Option<Vec<u32>>),
    Violated(Violation),
    Undecided(String),
}

impl Judge<'_> {
    /// Decides the object whose operations are in these rows.
    pub(super) fn object(&self, history: &History, rows: &[u32]) -> Judged {
        let unfit = match self.algorithm {
            Algorithm::Search => Vec::new(),
            Algorithm::Auto | Algorithm::Polynomial | Algorithm::Both => {
                match self.without_search(history, rows) {
                    Ok(judged) if self.algorithm == Algorithm::Both => {
                        return self.compared(judged, self.by_search(history, rows));
                    }
                    Ok(judged) => return judged,
                    Err(unfit) => unfit,
                }
            }
        };
        if self.algorithm == Algorithm::Polynomial {
            let why = match unfit.is_empty() {
                true => format!("there is none for the model `{}`", self.model.name()),
                false => unfit.join("; "),
            };
            return Judged::undecided(format!("no polynomial procedure decides this: {why}"));
        }
        self.by_search(history, rows)
    }

    /// Decides with the first procedure that applies.
    ///
    /// # Errors
    /// The reason of each procedure, if none applies.
    fn without_search(&self, history: &History, rows: &[u32]) -> Result<Judged, Vec<String>> {
        let mut unfit = Vec::new();
        let how =
            How { witness: self.witness || rows.len() <= REPLAYED, stop: self.limits.stop.clone() };
        for procedure in self.procedures {
            let ruling = match procedure.decide(&Part { history, rows }, &how) {
                Err(Unfit(why)) => {
                    unfit.push(format!("{}: {why}", procedure.name()));
                    continue;
                }
                Ok(None) => Ruling::Linearizable(None),
                Ok(Some(order)) => self.replayed(history, rows, order),
                Err(Refuted(hint)) => self.explained(procedure.as_ref(), history, rows, &hint),
                Err(Stopped) => Ruling::Undecided("time was up".to_owned()),
            };
            return Ok(Judged::new(procedure.name(), rows.len() as u64, ruling));
        }
        Err(unfit)
    }

    fn replayed(&self, history: &History, rows: &[u32], order: Vec<u32>) -> Ruling {
        if replays(history, rows, &order, self.model) {
            return Ruling::Linearizable(Some(order));
        }
        if let Err(op) = Object::new(history, rows, self.model) {
            return self.unknown(op).ruling;
        }
        defect(history, rows, "a linearization that does not replay")
    }

    /// Explains why an object is not linearizable, given operations that conflict according to this
    /// procedure, the one to blame first.
    fn explained(
        &self,
        procedure: &dyn Polynomial,
        history: &History,
        rows: &[u32],
        hint: &[u32],
    ) -> Ruling {
        // An anomaly gets the same name from every algorithm.
        if rows.len() <= REPLAYED {
            match Object::new(history, rows, self.model)
                .map(|object| self.impossible(&object, rows))
            {
                Ok(Some(violation)) => return Ruling::Violated(violation),
                Ok(None) => {}
                Err(op) => return self.unknown(op).ruling,
            }
        }
        let whole = Whole { model: self.model, history, rows, chosen: true };
        match self.conflict(procedure, &whole, hint) {
            // Others may be necessary.
            Ruling::Undecided(_) => self.conflict(procedure, &whole, rows),
            ruling => ruling,
        }
    }

    /// Explains why these operations conflict.
    fn conflict(&self, procedure: &dyn Polynomial, whole: &Whole<'_, '_>, hint: &[u32]) -> Ruling {
        let mut chosen = hint.to_vec();
        chosen.sort_unstable();
        chosen.dedup();
        let object = match Object::new(whole.history, &chosen, self.model) {
            Ok(object) => object,
            Err(op) => return self.unknown(op).ruling,
        };
        if let Some(violation) = self.impossible(&object, whole.rows) {
            return Ruling::Violated(violation);
        }
        let prober = || Prober::new(*whole, &object, self.budget());
        let item = |row: &u32| {
            object.items.iter().find(|item| !object.register && item.row == *row).copied()
        };
        let blamed = item(&hint[0]);
        // The procedure may blame any of the first ones.
        let mut first = hint.iter().take(BLAMED).filter_map(item);
        let known = first.find_map(|x| explain_known(&mut prober(), x));
        if known.is_none() && !object.register && chosen.len() > MANY {
            let fewer = self.fewer(procedure, whole.history, hint);
            if fewer.len() < chosen.len() {
                return self.conflict(procedure, whole, &fewer);
            }
        }
        Ruling::refuted(whole, known.or_else(|| explain(&mut prober(), blamed)))
    }

    /// As few of these operations as possible that the procedure still refutes, the first one first
    /// if it is among them.
    fn fewer(&self, procedure: &dyn Polynomial, history: &History, hint: &[u32]) -> Vec<u32> {
        let mut rows = hint.to_vec();
        rows.sort_unstable();
        let ops = rows.iter().map(|row| history.row(*row as usize));
        let rules = RemovalRules::new(self.model, ops, &hint[..1], History::NEVER);
        let how = How { witness: false, stop: self.limits.stop.clone() };
        let refuted = |kept: &[bool]| {
            let part = Part { history, rows: &rules.rows(kept) };
            matches!(procedure.decide(&part, &how), Err(Refuted(_)))
        };
        // The first operations are the most likely to matter.
        let some = |many: &usize| {
            let mut kept = rules.marked(&hint[..*many]);
            rules.complete(&mut kept);
            kept
        };
        let few = [2, 8, 32].iter().map(some).find(|kept| refuted(kept));
        let kept = few.unwrap_or_else(|| vec![true; rules.len()]);
        let mut rows = rules.rows(&minimize(&rules, kept, &how.stop, refuted));
        rows.sort_by_key(|row| *row != hint[0]);
        rows
    }

    /// The common result of both algorithms, if they agree.
    fn compared(&self, fast: Judged, search: Judged) -> Judged {
        let word = |judged: &Judged| match judged.ruling {
            Ruling::Linearizable(_) => "valid",
            Ruling::Violated(_) => "invalid",
            Ruling::Undecided(_) => "unknown",
        };
        match (word(&fast), word(&search)) {
            (a, b) if a == b || a == "unknown" => search,
            (_, "unknown") => fast,
            (a, b) => Judged::undecided(format!(
                "`{}` says {a} and the search says {b}: this is a defect of danso, please report it",
                fast.by
            )),
        }
    }

    /// Decides by search, each independent part separately.
    pub(super) fn by_search(&self, history: &History, rows: &[u32]) -> Judged {
        let parts = parts::split(history, rows, self.model);
        let object = |rows: &Vec<u32>| {
            let object = Object::new(history, rows, self.model)?;
            Ok(Object { partial: parts.len() > 1, ..object })
        };
        let objects: Vec<Result<Object<'_>, Op<'_>>> = parts.iter().map(object).collect();
        // Checks that need no search come first: the search of another part may never end.
        if self.reductions.impossible {
            let known = objects.iter().zip(&parts);
            let known =
                known.filter_map(|(object, rows)| self.impossible(object.as_ref().ok()?, rows));
            if let Some(violation) = known.min_by_key(|violation| violation.at) {
                let ops = objects.iter().flatten().map(|object| object.items.len() as u64);
                return Judged::new("search", ops.sum(), Ruling::Violated(violation));
            }
        }
        let mut judged = objects.iter().zip(&parts).map(|(object, rows)| match object {
            Ok(object) => self.part(object, rows),
            Err(op) => self.unknown(*op),
        });
        if parts.len() == 1
            && let Some(judged) = judged.next()
        {
            return judged;
        }
        let mut whole = Judged::new("search", 0, Ruling::Linearizable(None));
        let mut orders = Vec::with_capacity(parts.len());
        for judged in judged {
            whole.ops += judged.ops;
            whole.visited += judged.visited;
            whole.concurrency = whole.concurrency.max(judged.concurrency);
            whole.bytes = whole.bytes.max(judged.bytes);
            // The first violation in time counts, or else the first part that is undecided.
            match (&whole.ruling, judged.ruling) {
                (_, Ruling::Linearizable(order)) => orders.extend(order),
                (Ruling::Violated(first), Ruling::Violated(next)) if first.at <= next.at => {}
                (Ruling::Violated(_) | Ruling::Undecided(_), Ruling::Undecided(_)) => {}
                (_, ruling) => whole.ruling = ruling,
            }
        }
        if orders.len() == parts.len() {
            whole.ruling = Ruling::Linearizable(Some(parts::merge(history, &orders)));
        }
        whole
    }

    fn unknown(&self, op: Op<'_>) -> Judged {
        let name = self.model.name();
        let hint = match (name, op.f()) {
            ("register" | "cas-register", "get" | "put") => {
                "use --model kv, or add --as put=write --as get=read"
            }
            ("register" | "cas-register", "append") => "use --model kv or --model append-log",
            _ => "another model, or another workload? --as FROM=TO renames operations",
        };
        Judged::undecided(format!("the model `{name}` does not know the operation {op}: {hint}"))
    }

    pub(super) fn budget(&self) -> Budget {
        Budget {
            states: self.limits.states,
            memory: self.limits.memory / self.threads,
            stop: self.limits.stop.clone(),
            progress: self.limits.progress.clone(),
        }
    }

    /// Decides by search a part that cannot be split, or the whole object.
    fn part(&self, object: &Object<'_>, rows: &[u32]) -> Judged {
        let mut machine = Machine::new(self.model, &object.classes);
        let items = reduce(object, &object.items, self.reductions);
        let line = Timeline::new(object, &items, self.reductions.pools);
        let budget = self.budget();
        let alone = self.spare.then(|| patience(&line));
        let (model, problem) =
            (self.model, Problem { object, line: &line, reductions: self.reductions });
        let searched = decide(alone, model, problem, &mut machine, &budget);
        let ruling = match &searched.outcome {
            Outcome::Linearizable(order) => {
                let order = order.iter().map(|i| items[*i as usize].row).collect();
                self.replayed(object.history, rows, order)
            }
            Outcome::Refuted => {
                let guess = match line.event_at(searched.furthest) {
                    Some(End::Response(item)) => Some(items[item as usize]),
                    _ => None,
                };
                let whole = Whole { model, history: object.history, rows, chosen: false };
                let mut prober =
                    Prober::new(whole, object, budget).after(machine, searched.visited);
                Ruling::refuted(&whole, explain(&mut prober, guess))
            }
            Outcome::OutOf(bound) => {
                Ruling::Undecided(self.gave_up(object, &line, &items, &searched, *bound))
            }
        };
        let (visited, concurrency, bytes) = (searched.visited, line.slots as u64, searched.bytes);
        Judged { ruling, by: "search", ops: object.items.len() as u64, visited, concurrency, bytes }
    }

    /// The violation by an operation that no order can explain, if there is one.
    fn impossible(&self, object: &Object<'_>, rows: &[u32]) -> Option<Violation> {
        let whole = Whole { model: self.model, history: object.history, rows, chosen: false };
        let prober = || Prober::new(whole, object, self.budget());
        if let Some(stuck) = impossible::find(object) {
            let first = explain_known(&mut prober(), stuck)?;
            if !first.is_stale_read() {
                return Some(first);
            }
            let stalest = impossible::stalest(object).into_iter().take(BLAMED);
            let mut others = stalest.filter_map(|read| explain_known(&mut prober(), read));
            return Some(match others.find(Violation::is_stale_read) {
                Some(other) => Violation { at: first.at, ..other },
                None => first,
            });
        }
        let read = unwritten::find(object, self.model)?;
        explain_unwritten(&mut prober(), &read)
    }

    fn gave_up(
        &self,
        object: &Object<'_>,
        line: &Timeline,
        items: &[super::object::Item],
        searched: &Searched,
        bound: Bound,
    ) -> String {
        let responses =
            |upto: u32| (0..upto).filter(|at| matches!(line.event(*at), End::Response(_))).count();
        let (done, all) = (responses(searched.furthest), responses(line.len()));
        let End::Response(item) = line.event(searched.furthest) else {
            unreachable!("a configuration only waits for responses")
        };
        let next: OpId = object.op(&items[item as usize]).id();
        let limit = match bound {
            Bound::States => format!("the limit of {} states was reached", self.limits.states),
            Bound::Memory if self.threads > 1 => {
                let (all, each) = (self.limits.memory, self.limits.memory / self.threads);
                format!("the memory limit of {} ({} a thread) was reached", size(all), size(each))
            }
            Bound::Memory => {
                format!("the memory limit of {} was reached", size(self.limits.memory))
            }
            Bound::Stop => "time was up".to_owned(),
        };
        format!(
            "{}linearizable up to operation {next} ({done} of {all}), then {limit}",
            prefix(object.key.as_ref())
        )
    }
}

impl Judged {
    fn new(by: &'static str, ops: u64, ruling: Ruling) -> Judged {
        Judged { ruling, by, ops, visited: 0, concurrency: 0, bytes: 0 }
    }

    fn undecided(reason: String) -> Judged {
        Judged::new("none", 0, Ruling::Undecided(reason))
    }
}

impl Ruling {
    /// For an object that was refuted, with the explanation if that was confirmed.
    fn refuted(whole: &Whole<'_, '_>, violation: Option<Violation>) -> Ruling {
        let defect = || defect(whole.history, whole.rows, "a refutation that does not hold up");
        violation.map_or_else(defect, Ruling::Violated)
    }
}

fn defect(history: &History, rows: &[u32], what: &str) -> Ruling {
    let key = prefix(rows.first().and_then(|row| history.row(*row as usize).key()).as_deref());
    Ruling::Undecided(format!(
        "{key}danso found {what}: this is a defect of danso, please report it"
    ))
}

fn prefix(key: Option<&Value>) -> String {
    key.map_or(String::new(), |key| format!("key {key}: "))
}

/// Formats a number of bytes for people.
fn size(bytes: u64) -> String {
    let units = [("GiB", 1 << 30), ("MiB", 1 << 20), ("KiB", 1 << 10)];
    match units.iter().find(|(_, unit)| bytes >= *unit) {
        Some((name, unit)) if bytes.is_multiple_of(*unit) => format!("{} {name}", bytes / unit),
        Some((name, unit)) => format!("{:.1} {name}", bytes as f64 / *unit as f64),
        None => format!("{bytes} bytes"),
    }
}
