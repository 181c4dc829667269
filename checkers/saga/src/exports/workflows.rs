//! [`Histories`]: effects as a coordinator such as Temporal records them.
//!
//! A saga is a workflow with the runs that continue it and with its children (`families.rs`). If all
//! of these are closed, their histories have all of it. Only a task that completed proves an effect.
//!
//! A retry of the workflow, a cron run and a reused id each begin another saga. For histories,
//! `effect.saga` and prefixes such as `RunActivity:` are optional in the table.

mod run;

use std::collections::BTreeMap;

use danso_import::history::words;
use danso_vocab::Value;
use danso_vocab::words::counted;
use rustc_hash::{FxHashMap, FxHashSet};

use super::attributes::{Attributes, Draft, Reports};
use super::families::{self, Member};
use crate::effects::attempt::{Attempt, Uncertainty};
use crate::effects::clock::Interval;
use crate::effects::log::{Claim, Log, Place, SagaIdx};
use crate::judge::verdict::{Remarks, Sagas};
use crate::table::{Reported, SagaTable};

pub use self::run::{WorkflowEnd, WorkflowRun, WorkflowTask};

/// What the names of spans have before the type of a task.
const PREFIXES: [&str; 5] =
    ["", "RunActivity:", "StartActivity:", "RunWorkflow:", "StartChildWorkflow:"];

/// A task that is a step or a compensation.
struct Step {
    draft: Draft,
    attempt: Attempt,
    time: Option<Interval>,
    was_retried: bool,
    /// The run id of a child workflow.
    child: Option<String>,
}

struct Run {
    /// Without its tasks and its end.
    info: WorkflowRun,
    steps: Vec<Step>,
    /// The run ids of the children that are not steps.
    children: Vec<String>,
    end: Option<Claim>,
    /// Whether it ended with a failure that `outcomes` does not define.
    has_failed: bool,
    /// A result that is, or resembles, an outcome.
    outcome: Option<Box<str>>,
}

/// Why the histories of a saga may lack some of its effects.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Missing {
    Parent,
    EarlierRun,
    Child,
    Reset,
    NextRun,
    Retry,
    /// Its parent may start other children, or has some that are not in the files.
    Sibling,
}

impl Missing {
    fn why(self) -> &'static str {
        match self {
            Missing::Parent => "the history of its parent workflow was not given",
            Missing::EarlierRun => "the history of an earlier run was not given",
            Missing::Child => "the history of a child workflow was not given",
            Missing::Reset => "a reset has removed events from its history",
            Missing::NextRun => "the history of its next run was not given",
            Missing::Retry => "its workflow was retried",
            Missing::Sibling => "another child of its parent workflow may continue it",
        }
    }
}

/// The runs of a workflow that continue each other.
#[derive(Clone, Default)]
struct Chain {
    runs: Vec<usize>,
    missing: Option<Missing>,
    is_closed: bool,
}

pub(super) struct Histories {
    fields: Attributes,
    runs: Vec<Run>,
    /// By workflow id and run id.
    known: FxHashMap<(String, String), usize>,
}

impl Histories {
    pub(super) fn new(table: &SagaTable) -> Histories {
        Histories { fields: Attributes::new(table), runs: Vec::new(), known: FxHashMap::default() }
    }

    /// Adds a run of this file. Of several exports of a run, the latest counts.
    pub(super) fn add(&mut self, mut info: WorkflowRun, name: &str, file: u32, log: &mut Log) {
        let place = |line: usize| Place { file, line: line as u32, ..Place::default() };
        // Old servers do not record the workflow id.
        if info.workflow.is_empty() {
            info.workflow =
                if info.id.is_empty() { format!("{name}:{}", info.line) } else { info.id.clone() };
        }
        let (mut steps, mut children) = (Vec::new(), Vec::new());
        for task in std::mem::take(&mut info.tasks) {
            match self.step(&task, place(task.line), log) {
                Some(step) => steps.push(step),
                None => {
                    log.ignore(&task.name);
                    children.extend(task.child.map(|(_, run)| run));
                }
            }
        }
        let (end, table) = (info.end.take(), &self.fields.table);
        let outcome = end.as_ref().and_then(|end| {
            let named = table.effect.outcome.text(&end.result).map(Into::into);
            let word = named.or_else(|| SagaTable::outcome_word(&end.result))?;
            self.fields.resembles_outcome(&word).then(|| word.into())
        });
        log.reading.has_outcome_field |= end.as_ref().is_some_and(|it| it.result.map().is_none());
        let has_failed =
            end.as_ref().is_some_and(|it| it.is_failure && !table.outcomes.contains_key(&it.event));
        let time = log.clock.span(info.last_event, info.last_event);
        let end = end.map(|end| Claim { word: end.event.into(), place: place(end.line), time });
        let at =
            *self.known.entry((info.workflow.clone(), info.id.clone())).or_insert(self.runs.len());
        let run = Run { info, steps, children, end, has_failed, outcome };
        let age = |run: &Run| (run.info.was_reset, run.info.last_event, run.end.is_some());
        match self.runs.get_mut(at) {
            Some(known) if age(known) < age(&run) => *known = run,
            Some(_) => {}
            None => self.runs.push(run),
        }
    }

    fn step(&self, task: &WorkflowTask, place: Place, log: &mut Log) -> Option<Step> {
        let table = &self.fields.table;
        let row = Value::from_entries([
            ("input", task.input.clone()),
            ("result", task.result.clone()),
            ("error.type", task.error_type.as_str().into()),
        ]);
        let named = table.effect.step.text(&row).and_then(|name| table.action(&name));
        let action = named.or_else(|| {
            PREFIXES.iter().find_map(|it| table.action(&format!("{it}{}", task.name)))
        })?;
        let mut draft = self.fields.draft(&row, action, place);
        draft.doubt(Uncertainty::timeout_if(
            task.has_timed_out || words::is_timeout(&task.error_type),
        ));
        // Results are often sentences, and those of compensations words such as `cancelled`.
        let is_prose = task.result.str().is_some_and(|it| action.is_undo || it.contains(' '));
        draft.others.retain(|(name, value)| name == "result" && !value.is_nil() && !is_prose);
        let is_accepted = !task.error_type.is_empty() && self.fields.decides_by("error.type");
        let attempt = match Attempt::from_row(&table.effect, &row) {
            Attempt::Done if !task.is_completed && !is_accepted => Attempt::Failed,
            Attempt::Refused if task.was_retried => Attempt::Failed,
            attempt => attempt,
        };
        if attempt == Attempt::Failed && !task.error_type.is_empty() {
            draft.set_failure("error.type", &task.error_type);
        }
        let (time, child) =
            (log.clock.span(task.start, task.end), task.child.clone().map(|it| it.1));
        Some(Step { draft, attempt, time, was_retried: task.was_retried, child })
    }

    /// The chains, then an empty one for each parent that is missing; and the chain of each run id.
    fn chains(&self) -> (Vec<Chain>, FxHashMap<&str, usize>) {
        let ids: FxHashSet<&str> = self.runs.iter().map(|run| &*run.info.id).collect();
        let mut order: Vec<usize> = (0..self.runs.len()).collect();
        order.sort_by_key(|at| {
            (self.runs[*at].info.last_event, !self.runs[*at].info.previous.is_empty())
        });
        let (mut chains, mut chain_of) = (Vec::<Chain>::new(), FxHashMap::default());
        for at in order {
            let Run { info, children, .. } = &self.runs[at];
            let previous =
                (!info.previous.is_empty()).then(|| chain_of.get(&*info.previous).copied());
            let number = previous.flatten().unwrap_or(chains.len());
            chains.resize_with(chains.len().max(number + 1), Chain::default);
            chain_of.insert(&*info.id, number);
            let chain = &mut chains[number];
            chain.runs.push(at);
            chain.missing = (chain.missing)
                .or((previous == Some(None)).then_some(Missing::EarlierRun))
                .or(info.was_reset.then_some(Missing::Reset))
                .or(children.iter().any(|it| !ids.contains(&**it)).then_some(Missing::Child));
        }
        for chain in &mut chains {
            let Some(last) = chain.runs.last().map(|at| &self.runs[*at]) else { continue };
            let next = if last.end.is_some() { Missing::Retry } else { Missing::NextRun };
            chain.missing = chain.missing.or(last.info.continues.then_some(next));
            chain.is_closed = last.end.is_some();
        }
        for (_, parent) in self.runs.iter().filter_map(|run| run.info.parent.as_ref()) {
            if *chain_of.entry(parent).or_insert(chains.len()) == chains.len() {
                chains.push(Chain { missing: Some(Missing::Parent), ..Chain::default() });
            }
        }
        (chains, chain_of)
    }

    fn runs<'a>(&'a self, chain: &'a Chain) -> impl DoubleEndedIterator<Item = &'a Run> {
        chain.runs.iter().map(|at| &self.runs[*at])
    }

    /// Adds the effects to the log, and returns the outcomes.
    pub(super) fn finish(self, log: &mut Log, remarks: &mut Remarks) -> Reports {
        if self.runs.is_empty() {
            return Vec::new();
        }
        let (chains, chain_of) = self.chains();
        let (mut members, mut types) =
            (vec![Member::default(); chains.len()], FxHashSet::default());
        let mut performed = FxHashSet::default();
        for (at, (member, chain)) in members.iter_mut().zip(&chains).enumerate() {
            for run in self.runs(chain) {
                member.parent = run.info.parent.as_ref().map(|(_, run)| chain_of[&**run]);
                for step in &run.steps {
                    member.add(step.draft.action(), step.attempt);
                    performed.insert((at, step.draft.action()));
                    types.insert(&run.info.name);
                }
            }
        }
        let (families, mut sagas) = (families::group(&members), BTreeMap::<_, Vec<_>>::new());
        families
            .iter()
            .zip(&chains)
            .for_each(|(it, chain)| sagas.entry(it.head).or_default().push(chain));
        let recorded: FxHashSet<_> = log.effects.iter().map(|effect| effect.saga).collect();
        let callers: FxHashSet<_> = members.iter().filter_map(|it| it.parent).collect();
        let (mut reports, mut failed, mut totals) = (Vec::new(), Vec::new(), Totals::default());
        for (head, parts) in sagas {
            let runs = || parts.iter().flat_map(|chain| self.runs(chain));
            // The history of a child is closer to the service than that of its parent.
            let is_in_child = |step: &Step| {
                let child = step.child.as_deref().and_then(|run| chain_of.get(run));
                child.is_some_and(|at| performed.contains(&(*at, step.draft.action())))
            };
            let steps: Vec<_> =
                runs().flat_map(|run| &run.steps).filter(|it| !is_in_child(it)).collect();
            let Some(first) = self.runs(&chains[head]).chain(runs()).next() else { continue };
            if steps.is_empty() && (!types.contains(&first.info.name) || callers.contains(&head)) {
                totals.others += 1;
                continue;
            }
            let saga = totals.saga(&first.info, log);
            if recorded.contains(&saga) {
                let why = "its effects are both in a workflow history and in other files; check them separately";
                log.unjudged.insert(saga, why.into());
            }
            let caller = families[head]
                .caller
                .map(|at| &chains[at])
                .filter(|it| !it.is_closed || it.missing.is_some());
            let own = parts.iter().filter_map(|chain| chain.missing).min();
            let missing = own.or(caller
                .map(|it| if it.runs.is_empty() { Missing::Parent } else { Missing::Sibling }));
            self.add_steps(saga, &steps, own, &mut totals, log);
            missing.iter().for_each(|it| log.unseen.add_part(&log.sagas[saga].id, it.why()));
            let is_closed = parts.iter().all(|chain| chain.is_closed);
            log.sagas[saga].is_whole = is_closed && missing.is_none();
            let last = self.runs(&chains[head]).next_back();
            failed.extend(last.filter(|run| run.has_failed).map(|_| saga));
            reports.extend(last.and_then(|run| self.report(saga, run, is_closed, log)));
        }
        self.fields.abort(&failed, &mut reports, log, remarks);
        totals.remark(remarks);
        reports
    }

    fn add_steps(
        &self,
        saga: SagaIdx,
        steps: &[&Step],
        missing: Option<Missing>,
        totals: &mut Totals,
        log: &mut Log,
    ) {
        let (table, id) = (&self.fields.table, log.sagas[saga].id.clone());
        let (mut lacking, mut may_repeat) = (table.mask(|_| true), false);
        for step in steps {
            let action = step.draft.action();
            lacking &= if action.is_undo { u32::MAX } else { !action.mask() };
            may_repeat |= step.was_retried && !table.steps[action.step()].idempotent;
            self.fields.add(step.draft.clone(), saga, step.attempt, step.time, log);
        }
        if may_repeat {
            totals.retried.add(&id);
        }
        // A missing history may have a step that was never compensated.
        if let Some(missing) = missing {
            totals
                .partial
                .entry((missing, lacking != 0 && missing <= Missing::Reset))
                .or_default()
                .add(&id);
        }
    }

    fn report(
        &self,
        saga: SagaIdx,
        last: &Run,
        is_closed: bool,
        log: &mut Log,
    ) -> Option<(SagaIdx, Reported, Claim)> {
        let end = last.end.clone()?;
        if !is_closed {
            log.unseen.add_part(&log.sagas[saga].id, "a child workflow is still running");
        }
        match &last.outcome {
            Some(word) => self.fields.report(saga, Claim { word: word.clone(), ..end }, log),
            None => {
                let declared = self.fields.table.outcomes.get(&*end.word).copied();
                Some((saga, declared.or(is_closed.then_some(Reported::Ended))?, end))
            }
        }
    }
}

/// What the verdict says about all histories.
#[derive(Default)]
struct Totals {
    sagas: FxHashSet<SagaIdx>,
    /// The number of workflows that are not sagas.
    others: u64,
    retried: Sagas,
    /// The sagas with missing parts, and whether those may hide an anomaly.
    partial: BTreeMap<(Missing, bool), Sagas>,
}

impl Totals {
    /// A new saga. A workflow id may be used again.
    fn saga(&mut self, first: &WorkflowRun, log: &mut Log) -> SagaIdx {
        let saga = log.saga(&first.workflow);
        if self.sagas.insert(saga) {
            saga
        } else {
            log.saga(&format!("{}/{}", first.workflow, first.id))
        }
    }

    fn remark(self, remarks: &mut Remarks) {
        for ((missing, is_doubt), sagas) in self.partial {
            let list = if is_doubt { &mut remarks.doubts } else { &mut remarks.notes };
            list.push(format!("{sagas} may have more effects: {}", missing.why()));
        }
        if self.retried.count > 0 {
            let sagas = self.retried;
            remarks.note(format!(
                "histories cannot show whether a retried activity of {sagas} took effect twice"
            ));
        }
        if self.others > 0 {
            remarks.note(format!("ignored {} without steps", counted(self.others, "workflow")));
        }
    }
}
