//! [`ObjectChecker`]: decides one object at a time.

use danso_checkers_common::index::{Row, indices};
use danso_checkers_common::limits::LimitExceeded;
use danso_checkers_common::minimize::minimize;
use danso_vocab::{History, Limits, Op, OpId, UnknownCause, Value};

use super::advice::{advice, shorter};
use super::object::Object;
use super::object::erased::ErasedModel;
use super::object::parts;
use super::overwritten::{self, Cells};
use super::polynomial::{DecideOptions, NoOrder, Polynomial, Refuted, Subhistory, Unsupported};
use super::search::machine::StateMachine;
use super::search::portfolio::{attempt, decide, head_start, is_open, take_turns, with_sweep};
use super::search::reduce::{Reductions, reduce};
use super::search::timeline::{EventIdx, ItemIdx, Timeline, TimelineEvent};
use super::search::{Budget, Problem, SearchOutcome, SearchResult};
use super::share::{Attempt, Share, in_rounds};
use super::violation::prober::Prober;
use super::violation::{
    RecordedObject, Violation, explain, explain_another, explain_known, explain_overwritten,
    explain_unwritten, is_opaque,
};
use super::witness::replays;
use super::{Algorithm, impossible, unwritten};
use crate::verify::RemovalRules;

/// The number of operations of an object up to which a linearization from a procedure is always
/// replayed, requested or not, and a refutation gets the same name as from the search: the cost is
/// negligible there.
const MAX_REPLAYED_OPS: usize = 100_000;

/// How many of the operations that a procedure names may complete a known anomaly.
const MAX_BLAMED_OPS: usize = 3;

/// The number of operations that a search can usually explain. Of more, the procedure that refuted
/// them selects fewer first.
const MAX_EXPLAINED_OPS: usize = 64;

/// Decides single objects.
#[derive(Clone, Copy)]
pub(super) struct ObjectChecker<'a> {
    pub(super) model: &'a ErasedModel,
    pub(super) procedures: &'a [Box<dyn Polynomial>],
    pub(super) cells: Option<&'a dyn Cells>,
    pub(super) algorithm: Algorithm,
    /// Whether a linearization of every object is requested, large ones included.
    pub(super) witness: bool,
    pub(super) reductions: Reductions,
    /// Whether the passes that refute without search run before it.
    pub(super) linear_passes: bool,
    pub(super) limits: &'a Limits,
    /// The number of objects decided at a time: they share the memory.
    pub(super) threads: u64,
    /// Whether there is a spare thread for each object.
    pub(super) spare: bool,
    /// The limit of the work of each search, while other objects wait.
    pub(super) share: Option<u64>,
}

/// The result for one object.
pub(super) struct ObjectResult {
    pub(super) verdict: ObjectVerdict,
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
    work: u64,
    is_interrupted: bool,
}

impl Attempt for ObjectResult {
    fn is_interrupted(&self) -> bool {
        self.is_interrupted
    }

    fn work(&self) -> u64 {
        self.work
    }
}

/// The verdict on one object.
pub(super) enum ObjectVerdict {
    /// Rows in order, if requested or cheap.
    Linearizable(Option<Vec<Row>>),
    Violated(Violation),
    Undecided(String, Option<UnknownCause>),
}

impl ObjectChecker<'_> {
    /// Decides the object whose operations are in these rows.
    pub(super) fn object(&self, history: &History, rows: &[Row]) -> ObjectResult {
        let unsupported = match self.algorithm {
            Algorithm::Search => Vec::new(),
            Algorithm::Auto | Algorithm::Polynomial | Algorithm::Both => {
                match self.without_search(history, rows) {
                    Ok(result) if self.algorithm == Algorithm::Both => {
                        return self.compared(result, self.by_search(history, rows));
                    }
                    Ok(result) => return result,
                    Err(unsupported) => unsupported,
                }
            }
        };
        if self.algorithm == Algorithm::Polynomial {
            let why = match unsupported.is_empty() {
                true => format!("there is none for the model `{}`", self.model.name()),
                false => unsupported.join("; "),
            };
            return ObjectResult::undecided(format!("no polynomial procedure decides this: {why}"));
        }
        self.by_search(history, rows)
    }

    /// Decides with the first procedure that applies.
    ///
    /// # Errors
    /// The reason of each procedure, if none applies.
    fn without_search(&self, history: &History, rows: &[Row]) -> Result<ObjectResult, Vec<String>> {
        let mut unsupported = Vec::new();
        let options = DecideOptions {
            witness: self.witness || rows.len() <= MAX_REPLAYED_OPS,
            stop: self.limits.stop.clone(),
        };
        for procedure in self.procedures {
            let verdict = match procedure.decide(&Subhistory { history, rows }, &options) {
                Err(Unsupported(why)) => {
                    unsupported.push(format!("{}: {why}", procedure.name()));
                    continue;
                }
                Ok(None) => ObjectVerdict::Linearizable(None),
                Ok(Some(order)) => self.replayed(history, rows, order),
                Err(Refuted(hint)) => self.explained(procedure.as_ref(), history, rows, &hint),
                Err(NoOrder::Limit(limit)) => {
                    let why = match limit {
                        LimitExceeded::TooLarge(why) => why.to_owned(),
                        _ => format!("{}; {}", self.describe_limit(limit), shorter(rows.len())),
                    };
                    ObjectVerdict::Undecided(why, cause(limit))
                }
            };
            return Ok(ObjectResult::new(procedure.name(), rows.len() as u64, verdict));
        }
        Err(unsupported)
    }

    fn replayed(&self, history: &History, rows: &[Row], order: Vec<Row>) -> ObjectVerdict {
        if replays(history, rows, &order, self.model) {
            return ObjectVerdict::Linearizable(Some(order));
        }
        if let Err(op) = Object::new(history, rows, self.model) {
            return self.unknown(op).verdict;
        }
        defect(history, rows, "a linearization that does not replay")
    }

    /// Explains why an object is not linearizable, given operations that conflict according to this
    /// procedure, the one to blame first.
    fn explained(
        &self,
        procedure: &dyn Polynomial,
        history: &History,
        rows: &[Row],
        hint: &[Row],
    ) -> ObjectVerdict {
        // An anomaly gets the same name from every algorithm.
        if rows.len() <= MAX_REPLAYED_OPS {
            match Object::new(history, rows, self.model)
                .map(|object| self.impossible(&object, rows))
            {
                Ok(Some(violation)) => return ObjectVerdict::Violated(violation),
                Ok(None) => {}
                Err(op) => return self.unknown(op).verdict,
            }
        }
        let whole = RecordedObject { model: self.model, history, rows, chosen: true };
        match self.conflict(procedure, &whole, hint) {
            // Others may be necessary.
            ObjectVerdict::Undecided(..) => self.conflict(procedure, &whole, rows),
            verdict => verdict,
        }
    }

    /// Explains why these operations conflict.
    fn conflict(
        &self,
        procedure: &dyn Polynomial,
        whole: &RecordedObject<'_, '_>,
        hint: &[Row],
    ) -> ObjectVerdict {
        let mut chosen = hint.to_vec();
        chosen.sort_unstable();
        chosen.dedup();
        let object = match Object::new(whole.history, &chosen, self.model) {
            Ok(object) => object,
            Err(op) => return self.unknown(op).verdict,
        };
        if let Some(violation) = self.impossible(&object, whole.rows) {
            return ObjectVerdict::Violated(violation);
        }
        let prober = || Prober::new(*whole, &object, self.budget());
        let item = |row: &Row| {
            object.items.iter().find(|item| !object.register && item.row == *row).copied()
        };
        let blamed = item(&hint[0]);
        // The procedure may blame any of the first ones.
        let mut first = hint.iter().take(MAX_BLAMED_OPS).filter_map(item);
        let known = first.find_map(|x| explain_known(&mut prober(), x));
        if known.is_none() && !object.register && chosen.len() > MAX_EXPLAINED_OPS {
            let fewer = self.fewer(procedure, whole.history, hint);
            if fewer.len() < chosen.len() {
                return self.conflict(procedure, whole, &fewer);
            }
        }
        ObjectVerdict::refuted(whole, known.or_else(|| explain(&mut prober(), blamed)))
    }

    /// As few of these operations as possible that the procedure still refutes, the first one first
    /// if it is among them.
    fn fewer(&self, procedure: &dyn Polynomial, history: &History, hint: &[Row]) -> Vec<Row> {
        let mut rows = hint.to_vec();
        rows.sort_unstable();
        let ops = rows.iter().map(|row| row.op(history));
        let rules = RemovalRules::new(self.model, ops, &hint[..1], History::NEVER);
        let options = DecideOptions { witness: false, stop: self.limits.stop.clone() };
        let refuted = |kept: &[bool]| {
            let part = Subhistory { history, rows: &rules.kept_rows(kept) };
            matches!(procedure.decide(&part, &options), Err(Refuted(_)))
        };
        // The first operations are the most likely to matter.
        let some = |many: &usize| {
            let mut kept = rules.mark_rows(&hint[..*many]);
            rules.complete(&mut kept);
            kept
        };
        let few = [2, 8, 32].iter().map(some).find(|kept| refuted(kept));
        let kept = few.unwrap_or_else(|| vec![true; rules.len()]);
        let mut rows = rules.kept_rows(&minimize(&rules, kept, &options.stop, refuted));
        rows.sort_by_key(|row| *row != hint[0]);
        rows
    }

    /// The common result of both algorithms, if they agree.
    fn compared(&self, fast: ObjectResult, search: ObjectResult) -> ObjectResult {
        let word = |result: &ObjectResult| match result.verdict {
            ObjectVerdict::Linearizable(_) => "valid",
            ObjectVerdict::Violated(_) => "invalid",
            ObjectVerdict::Undecided(..) => "unknown",
        };
        match (word(&fast), word(&search)) {
            (_, "unknown") if search.is_interrupted => {
                ObjectResult { is_interrupted: true, ..fast }
            }
            (a, b) if a == b || a == "unknown" => search,
            (_, "unknown") => fast,
            (a, b) => ObjectResult::undecided(format!(
                "`{}` says {a} and the search says {b}: this is a defect of danso, please report it",
                fast.by
            )),
        }
    }

    /// Decides by search, each independent part separately.
    pub(super) fn by_search(&self, history: &History, rows: &[Row]) -> ObjectResult {
        let parts = parts::split(history, rows, self.model);
        let object = |rows: &Vec<Row>| {
            let object = Object::new(history, rows, self.model)?;
            Ok(Object { partial: parts.len() > 1, ..object })
        };
        let objects: Vec<Result<Object<'_>, Op<'_>>> = parts.iter().map(object).collect();
        // Checks that need no search come first: the search of another part may never end.
        if self.linear_passes {
            let known = objects.iter().zip(&parts);
            let known =
                known.filter_map(|(object, rows)| self.impossible(object.as_ref().ok()?, rows));
            if let Some(violation) = known.min_by_key(|violation| violation.at) {
                let ops = objects.iter().flatten().map(|object| object.items.len() as u64);
                return ObjectResult::new("search", ops.sum(), ObjectVerdict::Violated(violation));
            }
        }
        let part = |at: usize, share| match &objects[at] {
            Ok(object) => self.part(object, &parts[at], share),
            Err(op) => self.unknown(*op),
        };
        let sizes: Vec<usize> = parts.iter().map(Vec::len).collect();
        let result = match self.share {
            share if parts.len() == 1 => return part(0, share),
            None => in_rounds(&sizes, 1, &self.limits.stop, &part),
            share => (0..parts.len()).map(|at| part(at, share)).collect(),
        };
        let mut whole = ObjectResult::new("search", 0, ObjectVerdict::Linearizable(None));
        let mut orders = Vec::with_capacity(parts.len());
        for result in result {
            whole.ops += result.ops;
            whole.work += result.work;
            whole.is_interrupted |= result.is_interrupted;
            whole.visited += result.visited;
            whole.concurrency = whole.concurrency.max(result.concurrency);
            whole.bytes = whole.bytes.max(result.bytes);
            // The first violation in time counts, or else the first part that is undecided.
            match (&whole.verdict, result.verdict) {
                (_, ObjectVerdict::Linearizable(order)) => orders.extend(order),
                (ObjectVerdict::Violated(first), ObjectVerdict::Violated(next))
                    if first.at <= next.at => {}
                (
                    ObjectVerdict::Violated(_) | ObjectVerdict::Undecided(..),
                    ObjectVerdict::Undecided(..),
                ) => {}
                (_, verdict) => whole.verdict = verdict,
            }
        }
        // Another round could only find an earlier violation, and the time may end before this one.
        whole.is_interrupted &= matches!(whole.verdict, ObjectVerdict::Undecided(..));
        if orders.len() == parts.len() {
            whole.verdict = ObjectVerdict::Linearizable(Some(parts::merge(history, &orders)));
        }
        whole
    }

    fn unknown(&self, op: Op<'_>) -> ObjectResult {
        let name = self.model.name();
        let hint = match (name, op.f()) {
            ("register" | "cas-register", "get" | "put") => {
                "use --model kv, or add --as put=write --as get=read"
            }
            ("register" | "cas-register", "append") => "use --model kv or --model append-log",
            _ => "another model, or another workload? --as FROM=TO renames operations",
        };
        ObjectResult::undecided(format!(
            "the model `{name}` does not know the operation {op}: {hint}"
        ))
    }

    pub(super) fn budget(&self) -> Budget {
        Budget { memory: self.limits.memory / self.threads, ..Budget::new(self.limits) }
    }

    /// Decides by search a part that cannot be split, or the whole object.
    fn part(&self, object: &Object<'_>, rows: &[Row], share: Option<u64>) -> ObjectResult {
        let mut machine = StateMachine::new(self.model, &object.classes);
        let items = reduce(object, &object.items, self.reductions);
        let line = Timeline::new(object, &items, self.reductions.pools);
        let (share, stop) = Share::new(share, &self.limits.stop);
        let budget = Budget { share, stop, ..self.budget() };
        let alone = self.spare.then(|| head_start(&line));
        let (model, problem) =
            (self.model, Problem { object, line: &line, reductions: self.reductions });
        // What the exact engines know about registers guides them better.
        let mut searched = (!object.register).then(|| attempt(problem, &mut machine, &budget));
        // Even if another object took all the time.
        if let Some(SearchResult { outcome: SearchOutcome::Undecided(_), .. }) = searched
            && let Some(found) = self.cells.and_then(|cells| overwritten::find(object, cells))
        {
            let verdict = ObjectVerdict::Violated(explain_overwritten(object, &found));
            return ObjectResult::new("search", object.items.len() as u64, verdict);
        }
        if let Some(first) = searched.take_if(|searched| is_open(searched, &budget)) {
            let turns = if is_opaque(model, object) { with_sweep } else { take_turns };
            searched = Some(turns(first, (model, &items), problem, &mut machine, &budget));
        }
        let searched = searched
            .filter(|searched| !is_open(searched, &budget))
            .unwrap_or_else(|| decide(alone, model, problem, &mut machine, &budget));
        let verdict = match &searched.outcome {
            SearchOutcome::Linearizable(order) => {
                let order = order.iter().map(|i| items[i.index()].row).collect();
                self.replayed(object.history, rows, order)
            }
            SearchOutcome::Refuted => {
                let guess = match line.event_at(searched.furthest) {
                    Some(TimelineEvent::Response(item)) => Some(items[item.index()]),
                    _ => None,
                };
                let whole = RecordedObject { model, history: object.history, rows, chosen: false };
                let mut prober =
                    Prober::new(whole, object, self.budget()).after(machine, searched.visited);
                let in_order =
                    |order: &Vec<ItemIdx>| order.iter().map(|at| items[at.index()]).collect();
                prober.longest = guess.zip(searched.longest.as_ref().map(in_order));
                ObjectVerdict::refuted(&whole, explain(&mut prober, guess))
            }
            SearchOutcome::Undecided(limit) => {
                let why = self.gave_up(object, &line, &items, &searched, *limit);
                ObjectVerdict::Undecided(why, cause(*limit))
            }
        };
        let (visited, concurrency, bytes) = (searched.visited, line.slots as u64, searched.bytes);
        ObjectResult {
            work: budget.share.spent(),
            is_interrupted: budget.stop.is_tripped()
                && matches!(searched.outcome, SearchOutcome::Undecided(_)),
            verdict,
            by: "search",
            ops: object.items.len() as u64,
            visited,
            concurrency,
            bytes,
        }
    }

    /// The violation by an operation that no order can explain, if there is one.
    fn impossible(&self, object: &Object<'_>, rows: &[Row]) -> Option<Violation> {
        let whole =
            RecordedObject { model: self.model, history: object.history, rows, chosen: false };
        let prober = || Prober::new(whole, object, self.budget());
        if let Some(stuck) = impossible::find(object) {
            let first = explain_known(&mut prober(), stuck)?;
            if !first.is_stale_read() {
                return Some(first);
            }
            let stalest = impossible::stalest(object).into_iter().take(MAX_BLAMED_OPS);
            let mut others = stalest.filter_map(|read| explain_another(&mut prober(), read));
            let is_missed_write =
                |it: &Violation| it.is_stale_read() || it.anomaly.name == "lost-write";
            return Some(match others.find(is_missed_write) {
                Some(other) => other.since(first, object.history),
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
        searched: &SearchResult,
        limit: LimitExceeded,
    ) -> String {
        let is_response = |at: &EventIdx| matches!(line.event(*at), TimelineEvent::Response(_));
        let responses = |upto: usize| indices(upto).filter(is_response).count();
        let (done, all) = (responses(searched.furthest.index()), responses(line.len()));
        let TimelineEvent::Response(item) = line.event(searched.furthest) else {
            unreachable!("a configuration only waits for responses")
        };
        let next: OpId = object.op(&items[item.index()]).id();
        let (key, limit) = (prefix(object.key.as_ref()), self.describe_limit(limit));
        format!(
            "{key}linearizable up to operation {next} ({done} of {all} responses), then {limit}; {}",
            advice(object, line)
        )
    }

    /// The limit that was reached, with its value, as a clause.
    fn describe_limit(&self, limit: LimitExceeded) -> String {
        match limit {
            LimitExceeded::States(_) => {
                format!("the limit of {} states was reached", self.limits.states)
            }
            LimitExceeded::Memory(_) if self.threads > 1 => {
                let (all, each) = (self.limits.memory, self.limits.memory / self.threads);
                format!("the memory limit of {} ({} a thread) was reached", size(all), size(each))
            }
            LimitExceeded::Memory(_) => {
                format!("the memory limit of {} was reached", size(self.limits.memory))
            }
            LimitExceeded::Time => "time was up".to_owned(),
            other => other.to_string(),
        }
    }
}

fn cause(limit: LimitExceeded) -> Option<UnknownCause> {
    matches!(limit, LimitExceeded::States(_) | LimitExceeded::Memory(_))
        .then_some(UnknownCause::Limit)
}

impl ObjectResult {
    fn new(by: &'static str, ops: u64, verdict: ObjectVerdict) -> ObjectResult {
        let (work, is_interrupted) = (0, false);
        ObjectResult {
            verdict,
            by,
            ops,
            visited: 0,
            concurrency: 0,
            bytes: 0,
            work,
            is_interrupted,
        }
    }

    fn undecided(reason: String) -> ObjectResult {
        ObjectResult::new("none", 0, ObjectVerdict::Undecided(reason, None))
    }
}

impl ObjectVerdict {
    /// For an object that was refuted, with the explanation if that was confirmed.
    fn refuted(whole: &RecordedObject<'_, '_>, violation: Option<Violation>) -> ObjectVerdict {
        let defect = || defect(whole.history, whole.rows, "a refutation that does not hold up");
        violation.map_or_else(defect, ObjectVerdict::Violated)
    }
}

fn defect(history: &History, rows: &[Row], what: &str) -> ObjectVerdict {
    let key = prefix(rows.first().and_then(|row| row.op(history).key()).as_deref());
    let why = format!("{key}danso found {what}: this is a defect of danso, please report it");
    ObjectVerdict::Undecided(why, None)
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
