//! The state machine: records, tasks, and the result of the job.
//!
//! A worker claims a task, which is a list of records, for a limited time. If it does not finish in
//! time, the next worker that asks gets the same task, as a new attempt. Both may be at work then, so
//! only the last attempt may finish the task; the result of any other one is rejected (compare Dean
//! and Ghemawat, *MapReduce*, OSDI 2004, 3.3: the master ignores the completion of a task that is
//! already completed).

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::settings::Bug;
use crate::raft::{LogTime, Machine};

/// The maximum number of records in a task.
const MAX_TASK_RECORDS: usize = 20;

/// The state machine.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Job {
    /// Records that belong to no task yet.
    waiting: Vec<i64>,
    /// The tasks that are not finished, by number.
    tasks: BTreeMap<u64, Task>,
    /// The processed records.
    result: Vec<i64>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Task {
    records: Vec<i64>,
    /// The last attempt, the only one that may finish the task.
    attempt: u64,
    /// When another worker may get the task, by the log's time in ns.
    over: u64,
}

/// A command.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Command {
    /// Adds a record.
    Add(i64),
    /// Claims a task for this time in ns.
    Claim { ttl: u64 },
    /// Finishes a task: the worker has processed these records.
    Finish { task: u64, attempt: u64, records: Vec<i64> },
}

/// A query.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Query {
    /// Returns the processed records.
    Result,
}

/// A reply.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Reply {
    /// The command succeeded.
    Done,
    /// The caller has claimed a task.
    Claimed { task: u64, attempt: u64, records: Vec<i64> },
    /// There is no task to claim; this many are not finished.
    Nothing { unfinished: u64 },
    /// Another worker has the task, or has finished it.
    Superseded,
    /// The processed records.
    Result(Vec<i64>),
}

impl Job {
    /// The next task without a worker.
    fn claim(&mut self, bug: Option<Bug>, at: LogTime, ttl: u64) -> Reply {
        let over = at.time.saturating_add(ttl);
        if let Some((number, task)) = self.tasks.iter_mut().find(|(_, task)| task.over <= at.time) {
            (task.attempt, task.over) = (at.index, over);
            let records = task.records.clone();
            return Reply::Claimed { task: *number, attempt: at.index, records };
        }
        if self.waiting.is_empty() {
            return Reply::Nothing { unfinished: self.tasks.len() as u64 };
        }
        let records: Vec<i64> =
            self.waiting.drain(..self.waiting.len().min(MAX_TASK_RECORDS)).collect();
        // The bug: a task counts as done as soon as a worker has it.
        if bug != Some(Bug::AckEarly) {
            let task = Task { records: records.clone(), attempt: at.index, over };
            self.tasks.insert(at.index, task);
        }
        Reply::Claimed { task: at.index, attempt: at.index, records }
    }
}

impl Machine for Job {
    type Rules = Option<Bug>;
    type Command = Command;
    type Query = Query;
    type Reply = Reply;

    fn apply(&mut self, bug: &Option<Bug>, at: LogTime, command: &Command) -> Reply {
        match command {
            Command::Add(record) => {
                self.waiting.push(*record);
                Reply::Done
            }
            Command::Claim { ttl } => self.claim(*bug, at, *ttl),
            Command::Finish { task, attempt, records } => {
                let is_last = self.tasks.get(task).is_some_and(|task| task.attempt == *attempt);
                if is_last {
                    self.tasks.remove(task);
                } else if bug.is_none() {
                    return Reply::Superseded;
                }
                self.result.extend(records);
                Reply::Done
            }
        }
    }

    fn query(&self, _: &Option<Bug>, _: u64, Query::Result: &Query) -> Reply {
        Reply::Result(self.result.clone())
    }
}
