//! [`Convergence`]: eventual consistency for a model that is a program. The final reads of each key must
//! show one state, which some order of its writes leaves; for `last-write`, an order in real time.
//!
//! Both are reduced to linearizability. An order in real time is quick to find or refute. Any order of n
//! writes may take 2^n states to refute, so a weaker claim comes first: that some writes, among them one
//! given write, explain the reads. The summaries of the solver refute that without trying each subset.
//!
//! The weaker claim finds a lost write with a unique value, unless the model's writes use a whole
//! collection, as `len` does. A write may have had no effect if its result is one that the model
//! gives only where it changes nothing, such as "missing". Both levels need the final reads of a run,
//! so they do not apply to other histories.

mod object;
mod replay;

use std::collections::BTreeSet;
use std::time::Duration;

use danso_checkers::late::{MISSING, STATES};
use danso_record::stat::ONLY_INITIAL_STATE;
use danso_reports::inert_line;
use danso_vocab::{Anomaly, Checker, Evidence, Finding, History, Limits, Name, Op, Verdict};

use self::object::{Object, Orders};
use self::replay::{Replay, ask, next_states};
use crate::session::{Answer, Failure};
use crate::steps::lock;
use crate::{MODEL_ERRORS, ProgramChecker, Trust, compares_none, mark_uncompared, message};

/// The anomaly of final reads that no order of the writes explains.
pub const WRONG_FINAL_STATE: &str = "wrong-final-state";

const NAME: &str = "consistency";
/// The time for a first search of any order, which decides keys with few writes.
const FIRST_SEARCH: Duration = Duration::from_millis(300);
/// How many writes are tried as the lost one, and the time for each.
const MAX_SUSPECTS: usize = 4;
const SUSPECT_TIME: Duration = Duration::from_secs(8);
/// The most characters of an operation, and the most operations, in an explanation.
const MAX_CHARS: usize = 200;
const MAX_SHOWN: usize = 12;

/// Decides whether the final reads of a history follow from some order of its writes.
pub struct Convergence {
    /// The model of the replicated object.
    pub model: ProgramChecker,
    /// Whether the order of the writes must agree with real time.
    pub has_real_time: bool,
    /// Whether it only tells a run to read again. It then counts a key as missing that is hard to decide.
    pub is_measuring: bool,
}

/// One check.
struct Search<'a> {
    model: &'a ProgramChecker,
    chosen: BTreeSet<String>,
    limits: &'a Limits,
}

impl Search<'_> {
    fn decide(&self, objects: &[Object<'_>], orders: Orders, time: Option<Duration>) -> Finding {
        let prefers_solver = matches!(orders, Orders::Including(_));
        let model = ProgramChecker { time, prefers_solver, ..self.model.clone() };
        // A key has several searches, which the display would count as keys.
        let limits = Limits { progress: Default::default(), ..self.limits.clone() };
        model.check(&object::history(objects, orders, &self.chosen), &limits)
    }

    /// A refutation of the weaker claim, with the write that it needs, if it needs one.
    fn lost_write<'h>(&self, object: &Object<'h>) -> Option<Option<Op<'h>>> {
        let suspects = object.suspects().into_iter().take(MAX_SUSPECTS).map(Some);
        [None].into_iter().chain(suspects).find(|write| {
            let (object, orders) =
                (std::slice::from_ref(object), Orders::Including(write.map(Op::id)));
            self.decide(object, orders, Some(SUSPECT_TIME)).verdict == Verdict::Invalid
        })
    }
}

impl Convergence {
    fn orders(&self) -> &'static str {
        if self.has_real_time { "real-time order" } else { "order" }
    }

    /// The writes whose results the model needs, and whether it has no result for any final read.
    fn inspect(
        &self,
        objects: &[Object<'_>],
        limits: &Limits,
    ) -> Result<(BTreeSet<String>, bool), Failure> {
        self.model.with_session(|shared| {
            let session = &mut lock(shared).session;
            session.limit(&limits.stop, limits.memory);
            session.load()?;
            let (mut asked, mut chosen) = (BTreeSet::new(), session.needing_results());
            for op in objects.iter().flat_map(|it| &it.writes).filter(|op| asked.insert(op.f())) {
                if session.chooses(op.f()) || matches!(*ask(session, 0, *op)?, Answer::NeedsResult)
                {
                    chosen.insert(op.f().to_owned());
                }
            }
            Ok((chosen, compares_none(session, objects.iter().flat_map(|it| &it.reads).copied())?))
        })
    }

    /// The number of distinct answers. A reordered set is the same answer; the model's result in its
    /// initial state shows which lists are sets.
    fn states(&self, answers: &[Op<'_>]) -> Result<u64, Failure> {
        self.model.with_session(|shared| {
            let (session, mut states) = (&mut lock(shared).session, BTreeSet::new());
            for op in answers {
                let mut seen = op.ret().unwrap_or_default().into_owned();

                if let [(expected, _), ..] = ask(session, 0, *op)?.outcomes() {
                    expected.sort(&mut seen);
                }
                states.insert((op.node(), op.key_id(), op.f_id(), op.arg_id(), seen));
            }
            Ok(states.len() as u64)
        })
    }

    /// Marks the refused writes of each object, and its reads that differ.
    fn replay(&self, objects: &mut [Object<'_>]) -> Result<(), Failure> {
        for object in objects {
            (object.refused, object.divergence) = self.model.with_session(|shared| {
                let session = &mut lock(shared).session;
                let mut replay = Replay::new(session, object)?;
                Ok((replay.refused()?, replay.divergence()?))
            })?;
        }
        Ok(())
    }

    /// Whether the initial state explains every read, also those of the load.
    fn shows_only_initial_state(&self, history: &History, reads: &[Name]) -> Result<bool, Failure> {
        self.model.with_session(|shared| {
            let session = &mut lock(shared).session;
            for op in history.ops().filter(|op| op.is_ok() && reads.iter().any(|f| f == op.f())) {
                let result = op.ret().unwrap_or_default();
                if next_states(session, 0, op, &result)?.is_empty() {
                    return Ok(false);
                }
            }
            Ok(true)
        })
    }

    /// The anomalies of all keys, and the finding of one that is undecided.
    fn anomalies_of(
        &self,
        search: &Search<'_>,
        objects: &[Object<'_>],
    ) -> (Vec<Anomaly>, Option<Finding>) {
        let mut anomalies: Vec<_> =
            objects.iter().filter_map(|it| it.divergence).map(divergence).collect();
        let mut undecided = None;
        if objects.len() < 2
            || !anomalies.is_empty()
            || search.decide(objects, Orders::RealTime, None).verdict != Verdict::Valid
        {
            for object in objects.iter().filter(|object| object.divergence.is_none()) {
                match self.anomaly(search, object, anomalies.is_empty()) {
                    Ok(anomaly) => anomalies.extend(anomaly),
                    Err(finding) => undecided = undecided.or(Some(*finding)),
                }
            }
        }
        (anomalies, undecided)
    }

    /// The anomaly of one key; an error is the finding that leaves it undecided. Only the first anomaly
    /// `is_needed` for the verdict, so later keys get no long search.
    fn anomaly(
        &self,
        search: &Search<'_>,
        object: &Object<'_>,
        is_needed: bool,
    ) -> Result<Option<Anomaly>, Box<Finding>> {
        let decide = |orders, time| search.decide(std::slice::from_ref(object), orders, time);
        let mut finding = decide(Orders::RealTime, None);
        if finding.verdict != Verdict::Valid && !self.has_real_time {
            finding = decide(Orders::Any, Some(FIRST_SEARCH));
        }
        if finding.verdict != Verdict::Valid && is_needed && !self.is_measuring {
            if let Some(write) = search.lost_write(object) {
                return Ok(Some(self.explain(object, write)));
            }
            if finding.verdict == Verdict::Unknown && !self.has_real_time {
                finding = decide(Orders::Any, None);
            }
        }
        match finding.verdict {
            Verdict::Valid => Ok(None),
            Verdict::Unknown if !self.is_measuring => Err(Box::new(finding)),
            Verdict::Unknown | Verdict::Invalid => Ok(Some(self.explain(object, None))),
        }
    }

    fn explain(&self, Object { writes, reads, .. }: &Object<'_>, lost: Option<Op<'_>>) -> Anomaly {
        let key = reads[0].key().map(std::borrow::Cow::into_owned);
        let of_key = key.as_ref().map(|key| format!(" of key {key}")).unwrap_or_default();
        let line = |op: &Op<'_>| inert_line(&op.to_string(), MAX_CHARS);
        let because = match lost {
            _ if self.is_measuring => {
                format!("the final reads{of_key} do not show all writes yet")
            }
            Some(write) => format!(
                "the final reads{of_key} lack the effect of an acknowledged write, in any order of the writes: {}",
                line(&write)
            ),
            None => format!(
                "no {} of the {} writes{of_key} explains all final reads",
                self.orders(),
                writes.len()
            ),
        };
        let reads = &reads[..reads.len().min(MAX_SHOWN / 2)];
        let writes = lost.map_or_else(
            || writes[writes.len().saturating_sub(MAX_SHOWN - reads.len())..].to_vec(),
            |it| vec![it],
        );
        let shown: Vec<_> = reads.iter().chain(&writes).collect();
        let ops = shown.iter().map(|op| op.id()).collect();
        let evidence = shown.into_iter().map(line).map(Evidence::Reasoning).collect();
        Anomaly { key, ops, evidence, ..Anomaly::new(WRONG_FINAL_STATE, because) }
    }
}

fn divergence(reads: [Op<'_>; 2]) -> Anomaly {
    let key = reads[0].key().map(std::borrow::Cow::into_owned);
    let of_key = key.as_ref().map(|key| format!(" of key {key}")).unwrap_or_default();
    let [one, other] = reads.map(|op| match op.node() {
        Some(node) => format!("{} at {node}", op.id()),
        None => op.id().to_string(),
    });
    Anomaly {
        name: WRONG_FINAL_STATE.into(),
        key,
        ops: reads.map(Op::id).into(),
        because: format!("the final reads{of_key} differ: {one} and {other}"),
        evidence: reads
            .map(|op| Evidence::Reasoning(inert_line(&op.to_string(), MAX_CHARS)))
            .into(),
        ..Anomaly::default()
    }
}

impl Checker for Convergence {
    fn name(&self) -> &'static str {
        NAME
    }

    fn decides(&self) -> &'static str {
        "the final reads agree, and follow from some order of the writes"
    }

    fn anomalies(&self) -> &'static [&'static str] {
        &[WRONG_FINAL_STATE]
    }

    fn violations_are_final(&self) -> Result<(), &'static str> {
        Err("only the final reads are checked")
    }

    fn check(&self, history: &History, limits: &Limits) -> Finding {
        if self.model.trust == Trust::Withheld {
            return Finding::unknown(NAME, self.model.check(history, limits).reason);
        }
        self.model.add_spellings(history);
        let reads = self.model.connection.reads.get().map_or(&[][..], Vec::as_slice);
        let (mut objects, answers) = object::objects(history, reads);
        let unread = objects.extract_if(.., |object| object.reads.is_empty());
        let unread = unread.filter(|object| object.writes.iter().any(|op| op.is_ok())).count();
        let inspected = self.inspect(&objects, limits).and_then(|inspected| {
            self.replay(&mut objects)?;
            let is_initial = self.shows_only_initial_state(history, reads)?;
            Ok((inspected, self.states(&answers)?, is_initial))
        });
        let ((chosen, is_void), states, is_initial) = match inspected {
            Ok(inspected) => inspected,
            Err(failure) => return Finding::unknown(NAME, message(failure)).stat(MODEL_ERRORS, 1),
        };
        let search = Search { model: &self.model, chosen, limits };
        let (anomalies, undecided) = self.anomalies_of(&search, &objects);
        // A command may ask for a result only in some states, and has then received none.
        if self.inspect(&objects, limits).is_ok_and(|(chosen, _)| chosen != search.chosen) {
            return Finding::unknown(
                NAME,
                "the model needs the result of a write in some states only: let it always ask for it",
            );
        }
        let missing = anomalies.len() as u64;
        let mut finding = match undecided {
            _ if missing > 0 => {
                Finding::invalid(NAME, anomalies).stat(MISSING, missing).stat(STATES, states)
            }
            Some(finding) if limits.stop.is_tripped() && !self.has_real_time => Finding {
                stats: finding.stats,
                ..Finding::unknown(
                    NAME,
                    "time was up before an order of the writes was found that explains the final reads: lower ops-per-key, raise --timeout, or require last-write",
                )
            },
            Some(finding) => Finding { checker: NAME.into(), ..finding },
            None if unread > 0 || objects.is_empty() => Finding::unknown(
                NAME,
                "not every key has a final read: the workload needs one with reads = true",
            ),
            None => Finding::valid(
                NAME,
                format!(
                    "the final reads agree, and follow from some {} of the writes; the results of the load were not compared",
                    self.orders()
                ),
            ),
        };
        if is_void {
            mark_uncompared(&mut finding);
        } else if is_initial {
            finding = finding.stat(ONLY_INITIAL_STATE, 1);
        }
        finding
    }
}
