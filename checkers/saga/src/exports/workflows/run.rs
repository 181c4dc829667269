//! [`WorkflowRun`]: what the history of a coordinator such as Temporal records.

use danso_vocab::Value;

/// One run of a workflow. Times are in ns since 1970; unknown ids are empty.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct WorkflowRun {
    /// The id of the workflow.
    pub workflow: String,
    /// The id of the run.
    pub id: String,
    /// The type of the workflow.
    pub name: String,
    /// The line of its first event.
    pub line: usize,
    /// The time of its last event.
    pub last_event: u64,
    /// The id of the run that continued as this one.
    pub previous: String,
    /// The workflow id and the run id of its parent.
    pub parent: Option<(String, String)>,
    /// Its activities and child workflows.
    pub tasks: Vec<WorkflowTask>,
    /// Its end, unless it is running or has continued as a new run.
    pub end: Option<WorkflowEnd>,
    /// Whether another run continues or retries it.
    pub continues: bool,
    /// Whether a reset has removed events from it.
    pub was_reset: bool,
}

/// An activity or a child workflow.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct WorkflowTask {
    /// Its type.
    pub name: String,
    /// The line of its first event.
    pub line: usize,
    /// The earliest time at which it may have begun.
    pub start: u64,
    /// The time of its last event.
    pub end: u64,
    /// Whether its last attempt succeeded.
    pub is_completed: bool,
    /// Whether there were earlier attempts.
    pub was_retried: bool,
    /// Whether an attempt timed out.
    pub has_timed_out: bool,
    /// Its first argument.
    pub input: Value,
    /// What it returned.
    pub result: Value,
    /// The type of the application's error with which it failed.
    pub error_type: String,
    /// The workflow id and the run id of a child workflow that has started.
    pub child: Option<(String, String)>,
}

/// How a workflow ended.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct WorkflowEnd {
    /// The type of its last event.
    pub event: String,
    /// Whether the workflow gave up: it failed, or accepted a cancellation.
    pub is_failure: bool,
    /// The line of that event.
    pub line: usize,
    /// What it returned.
    pub result: Value,
}
