//! The model `serial`: the application, run serially, is its own specification (Burckhardt et al.,
//! Line-Up, PLDI 2010).
//!
//! Each key of the history is a [`Scenario`]: a serial order of operations, or a trial in which two
//! overlap. A trial must have the replies and the final state of one of its serial orders.
//!
//! | module | content |
//! | --- | --- |
//! | `observation` | reads results: statuses, times, unique values |
//! | `pattern`, `ids`, `references`, `dates` | what the runs of one order have in common |
//! | `orders`, `ignored` | all orders, and what they do not compare |
//! | `trial`, `explain` | judges a trial, and lists its differences |

mod dates;
mod explain;
mod ids;
mod ignored;
mod observation;
mod orders;
mod pattern;
mod references;
mod serial;
mod times;
mod trial;

use std::collections::{BTreeMap, BTreeSet};

use danso_checkers_common::brief::brief;
use danso_vocab::evidence::FieldRow;
use danso_vocab::scenario::{Pair, Scenario, invoked_at, pair_name};
use danso_vocab::words::{counted, joined};
use danso_vocab::{
    Anomaly, Call, Checker, Evidence, Finding, History, Limits, Op, OpId, Outcome, Property,
    Status, Unchecked, Value, Verdict,
};

use self::observation::Reply;
pub use self::observation::{Observation, status};
pub use self::orders::SerialOrders;
pub use self::serial::Serial;
pub use self::trial::{Assessment, REPETITIONS, TrialResult};
pub use danso_checkers_common::paths::general as general_path;

/// The name of the model, and of its checker.
pub const NAME: &str = "serial";
/// The anomaly of a final state that no serial order gives.
pub const IMPOSSIBLE_STATE: &str = "impossible-state";
/// That of a possible state with impossible replies.
pub const IMPOSSIBLE_REPLY: &str = "impossible-reply";
/// Each ignored field is a statistic of the finding, with this prefix.
const IGNORED: &str = "ignored ";
/// The statistic with the number of pairs that have a trial without a verdict.
pub const UNDECIDED: &str = "pairs-undecided";
/// The reason has the whole paths of ignored fields if they are this short together.
const MAX_PATHS: usize = 200;
const MAX_DOUBTS: usize = 3;

/// A scenario with its place in the history.
struct Recorded {
    run: Observation,
    key: Value,
    /// Its steps, and its last reads.
    ops: Vec<OpId>,
}

fn outcome(op: Op<'_>) -> Outcome {
    let error = || op.reason().unwrap_or("no answer").to_owned().into();
    match op.status() {
        Status::Ok => Outcome::Ok(op.ret().unwrap_or_default().into_owned()),
        Status::Fail => Outcome::Fail(error()),
        Status::Info => Outcome::Info(error()),
    }
}

impl Serial {
    /// A warning for each ignored field that these scenarios lack.
    pub fn warnings(&self, all: &[Observation]) -> Vec<String> {
        let unused =
            self.ignored.iter().filter(|path| !all.iter().any(|run| run.removed.contains(*path)));
        unused.map(|path| format!("no result has {path}, which `ignore` names")).collect()
    }

    /// The varying fields and the unseen effects in which a race can hide.
    fn unchecked(&self, orders: &SerialOrders<'_>) -> Vec<Unchecked> {
        let fields = orders.suspicious();
        let listed: Vec<_> = fields.iter().map(|field| format!("{field:?}")).collect();
        let varies = Property::VaryingFields.unchecked(format!(
            "a race can hide in what varies between serial runs: make it repeatable, or add ignore = [{}] to \
             [workload]",
            listed.join(", ")
        ));
        let reads = joined(&self.closing_reads, "and");
        let unseen = Property::UnseenEffects.unchecked(format!(
            "{reads} never showed the effect: return what it changes, or set reads = true if it has none"
        ));
        let mut effects = orders.effects();
        effects.retain(|f, is_shown| self.writes.contains(*f) && !*is_shown);
        let of_fields = fields.into_iter().map(|field| varies.clone().of(field));
        of_fields.chain(effects.into_keys().map(|f| unseen.clone().of(f))).collect()
    }

    fn read(&self, history: &History) -> Result<Vec<Recorded>, String> {
        let mut objects = BTreeMap::<Value, Vec<Op<'_>>>::new();
        for op in history.ops() {
            objects.entry(op.key().unwrap_or_default().into_owned()).or_default().push(op);
        }
        let mut recorded = |scenario: Scenario| {
            let (key, since) = (scenario.key(history)?, scenario.read?);
            let steps: Vec<Op<'_>> = scenario
                .steps
                .iter()
                .map(|it| invoked_at(history, it.invoked))
                .collect::<Option<_>>()?;
            let ended = steps
                .iter()
                .map(|op| (Call::new(op.f().to_owned(), op.arg().into_owned()), outcome(*op)));
            let mut run = Observation::new(scenario, ended.collect(), self);
            let mut reads = objects.remove(&key)?;
            reads.retain(|op| op.inv_time().0 >= since);
            reads.iter().for_each(|op| {
                run.add_read(op.f(), &outcome(*op), op.res_time().unwrap_or(op.inv_time()))
            });
            let last = &reads[reads.len().saturating_sub(self.closing_reads.len())..];
            Some(Recorded { run, key, ops: steps.iter().chain(last).map(|op| op.id()).collect() })
        };
        let all: Option<Vec<_>> =
            Scenario::from_history(history)?.into_iter().map(&mut recorded).collect();
        all.ok_or_else(|| {
            "the history lacks operations of a scenario, or two scenarios have the same key"
                .to_owned()
        })
    }

    fn decide(&self, history: &History, limits: &Limits) -> Result<Finding, String> {
        let all = self.read(history)?;
        let orders = SerialOrders::new(all.iter().map(|it| &it.run));
        let mut pairs = BTreeMap::<&Pair, Vec<&Recorded>>::new();
        for recorded in &all {
            if let Some(trial) = &recorded.run.scenario.trial {
                pairs.entry(&trial.pair).or_default().push(recorded);
            }
        }
        let (mut anomalies, mut doubts, mut trials) = (Vec::new(), Vec::new(), Vec::new());
        let mut open = Vec::new();
        for (pair, own) in &pairs {
            if limits.stop.is_tripped() {
                doubts.insert(0, "the time limit was reached".to_owned());
                break;
            }
            let runs: Vec<_> = own.iter().map(|it| &it.run).collect();
            let of_pair = orders.of_pair(&runs);
            let orders = of_pair.as_ref().unwrap_or(&orders);
            let Some(assessment) = orders.assess(&runs, &self.allowed) else { continue };
            match conclude(orders, own, &assessment) {
                Ok(anomaly) => anomalies.extend(anomaly),
                Err(why) => {
                    doubts.push(format!("{}: {why}", pair_name(pair)));
                    open.push(format!("undecided {}", pair_name(pair)));
                }
            }
            trials.extend(assessment.trial_results.into_iter().zip(runs));
        }
        anomalies.sort_by_key(|it| (it.name != IMPOSSIBLE_STATE, it.ops.first().copied()));
        let undecided = doubts.len() as u64;
        let more = doubts.split_off(doubts.len().min(MAX_DOUBTS)).len();
        doubts.extend((more > 0).then(|| format!("{more} more pairs are undecided")));
        let ignored = &orders.ignored() | &self.ignored;
        let mut finding = match self.remarks(&orders, &trials) {
            _ if !anomalies.is_empty() => {
                let mut finding = Finding::invalid(NAME, anomalies);
                finding.reason.extend(doubts.iter().map(|it| format!("; undecided: {it}")));
                finding
            }
            Ok(remarks) if doubts.is_empty() => {
                let (trials, pairs) =
                    (counted(trials.len(), "trial"), counted(pairs.len(), "pair"));
                Finding::valid(
                    NAME,
                    format!(
                        "{trials} of {pairs} ended as in some serial order{remarks}; {}",
                        listed(&ignored)
                    ),
                )
            }
            remarks => Finding::unknown(
                NAME,
                Vec::from_iter(doubts.into_iter().chain(remarks.err())).join("; "),
            ),
        };
        if finding.verdict != Verdict::Unknown {
            finding.unchecked = self.unchecked(&orders);
        }
        finding.stats.extend(ignored.iter().map(|path| (format!("{IGNORED}{path}").into(), 1)));
        finding.stats.extend(open.into_iter().map(|name| (name.into(), 1)));
        Ok(finding
            .stat(UNDECIDED, undecided)
            .stat("pairs", pairs.len() as u64)
            .stat("trials", trials.len() as u64)
            .stat("scenarios", all.len() as u64))
    }

    /// What else the trials have shown, each after a semicolon; or why nothing was tested.
    fn remarks(
        &self,
        orders: &SerialOrders<'_>,
        trials: &[(TrialResult, &Observation)],
    ) -> Result<String, String> {
        if trials.is_empty() {
            return Err("no two operations were tried at the same time".to_owned());
        }
        let (mut effects, reads) = (orders.effects(), joined(&self.closing_reads, "and"));
        effects.retain(|f, _| self.writes.contains(*f));
        let failures =
            effects.keys().filter_map(|f| Some(format!("{f} ({})", orders.constant_failure(f)?)));
        if let failures @ [_, ..] = &Vec::from_iter(failures)[..] {
            return Err(format!(
                "no {} ever succeeded: correct the request, or create objects in a state that allows it",
                joined(failures, "or")
            ));
        }
        let unseen: Vec<&str> =
            effects.iter().filter(|(_, is_shown)| !**is_shown).map(|(f, _)| *f).collect();
        let reordered = unseen.iter().find_map(|f| Some((f, orders.reordered_by(f)?)));
        if let Some((f, list)) = reordered.filter(|_| trials[0].1.is_dated()) {
            return Err(format!(
                "{f} changes only the order of {list}, which is not compared: let {reads} return \
                 each element with its position, or add {list} to workload.ignore"
            ));
        }
        let never = format!("{reads} never showed the effect of {}", joined(&unseen, "or"));
        if unseen.len() == effects.len() {
            return Err(format!(
                "{never}: return all that they change as JSON, and raise `settle` if that takes time; {}",
                listed(&orders.ignored())
            ));
        }
        let errors: Vec<String> = trials.iter().filter_map(|(_, it)| it.error()).collect();
        let allowed = trials.iter().filter(|(it, _)| *it == TrialResult::Allowed).count();
        let remarks = [
            (trials[0].1.is_dated() && !orders.varying.is_empty())
                .then(|| "ids were compared only with each other".to_owned()),
            errors
                .first()
                .map(|first| format!("{} had errors: {first}", counted(errors.len(), "trial"))),
            (allowed > 0).then(|| {
                format!("{} had impossible replies that the test allows", counted(allowed, "trial"))
            }),
        ];
        Ok(remarks.iter().flatten().map(|it| format!("; {it}")).collect())
    }
}

/// The ignored fields; only their last names if they are many.
fn listed(ignored: &BTreeSet<String>) -> String {
    let is_short = ignored.iter().map(String::len).sum::<usize>() <= MAX_PATHS;
    let names: BTreeSet<&str> = ignored
        .iter()
        .filter_map(|path| if is_short { Some(&**path) } else { path.rsplit('.').next() })
        .collect();
    match Vec::from_iter(names).join(", ") {
        names if names.is_empty() => "no field was ignored".to_owned(),
        names if is_short => format!("ignored fields: {names}"),
        names => format!("ignored fields (the report has their paths): {names}"),
    }
}

/// The anomaly of a pair with these trials, or why it is undecided.
fn conclude(
    orders: &SerialOrders<'_>,
    trials: &[&Recorded],
    assessment: &Assessment,
) -> Result<Option<Anomaly>, String> {
    let Assessment { trial_results, worst, mismatches, doubt, .. } = assessment;
    let has_answer = |it: &&Recorded| {
        it.run.steps.iter().rev().take(2).any(|step| !matches!(step.reply, Reply::Unknown(..)))
    };
    // A status 500 that does not recur is an unknown outcome.
    let is_rare_error = trial_results[*worst] == TrialResult::ServerError && *mismatches == 1;
    let others = (0..trials.len()).filter(|at| at != worst).max_by_key(|at| &trial_results[*at]);
    let worst = others.filter(|_| is_rare_error).unwrap_or(*worst);
    match (&trial_results[worst], trials[worst]) {
        (TrialResult::Undecided(why), _) => Err(why.clone()),
        (trial_result, worst) if trial_result.is_mismatch() => {
            let mut anomaly = anomaly(orders, worst, *trial_result == TrialResult::ImpossibleState);
            if let Some(doubt) = doubt {
                return Err(format!(
                    "on key {}, {}; but {doubt}",
                    brief(&worst.key),
                    anomaly.because
                ));
            }
            let count = format!(
                "{mismatches} of {} trials of this pair match no serial order.",
                trials.len()
            );
            anomaly.evidence.push(Evidence::Text(count));
            let mut advice = Vec::new();
            let steps = ["B", "A"].into_iter().zip(worst.run.steps.iter().rev());
            for (name, step) in steps.filter(|_| *trial_result != TrialResult::ImpossibleState) {
                let allow = format!("{}.allow = \"{IMPOSSIBLE_REPLY}\"", step.call.f);
                if orders.is_new_error(step) {
                    advice.push(format!(
                        "No serial run answered 500. If clients may get that, set {allow}."
                    ));
                    break;
                } else if orders.looks_refused(step) {
                    advice.push(format!("If {name}'s reply is a refusal, let the client raise one of its `fails` for it, or set {allow}."));
                }
            }
            anomaly.evidence.extend(advice.into_iter().map(Evidence::Advice));
            Ok(Some(anomaly))
        }
        _ if trials.iter().any(has_answer) => Ok(None),
        (_, any) => Err(format!("no trial got an answer: {}", any.run.error().unwrap_or_default())),
    }
}

fn anomaly(orders: &SerialOrders<'_>, trial: &Recorded, is_state: bool) -> Anomaly {
    let (rows, steps) = (orders.rows(&trial.run, is_state), &trial.run.steps);
    let calls = steps[steps.len() - 2..].iter().map(|step| match step.is_accepted() {
        true => brief(&step.call),
        false => format!("{} ({})", brief(&step.call), step.reply.word()),
    });
    let calls = joined(calls, "and");
    let what = if is_state { "left a state" } else { "got replies" };
    let differs = |row: &&FieldRow, order: usize| row.values[order] != row.values[2];
    let evidence = match [0, 1].map(|order| rows.iter().find(|row| differs(row, order))) {
        _ if let Some(FieldRow { field, values: [.., observed], alone: Some([title, value]) }) =
            rows.first()
            && value != observed =>
        {
            format!(": {field} is {observed} ({title}: {value})")
        }
        [Some(one), Some(other)] if one != other => {
            format!(
                ": {} is {} (A then B: {}), and {} is {} (B then A: {})",
                one.field,
                one.values[2],
                one.values[0],
                other.field,
                other.values[2],
                other.values[1]
            )
        }
        [Some(FieldRow { field, values: [first, second, observed], .. }), _] => {
            format!(
                ": {field} is {observed}, not {}",
                joined(BTreeSet::from([first, second]), "or")
            )
        }
        _ => String::new(),
    };
    let mut ops = trial.ops.clone();
    ops.rotate_left(if is_state { steps.len() } else { steps.len() - 2 });
    Anomaly {
        name: if is_state { IMPOSSIBLE_STATE } else { IMPOSSIBLE_REPLY }.into(),
        key: Some(trial.key.clone()),
        ops,
        because: format!("{calls} at the same time {what} that no serial order gives{evidence}"),
        evidence: rows.into_iter().map(Evidence::Field).collect(),
        ..Anomaly::default()
    }
}

impl Checker for Serial {
    fn name(&self) -> &'static str {
        NAME
    }

    fn decides(&self) -> &'static str {
        "two concurrent operations have the replies and the effect of one of their serial orders"
    }

    fn anomalies(&self) -> &'static [&'static str] {
        &[IMPOSSIBLE_STATE, IMPOSSIBLE_REPLY]
    }

    fn check(&self, history: &History, limits: &Limits) -> Finding {
        self.decide(history, limits).unwrap_or_else(|why| Finding::unknown(NAME, why))
    }
}
