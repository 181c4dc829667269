//! [`Events`]: the history of one run of a Temporal workflow (`temporal.api.history.v1`).

use std::collections::BTreeMap;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use danso_checkers::saga::{WorkflowEnd, WorkflowRun, WorkflowTask};
use danso_import::history::words;
use danso_vocab::Value;
use danso_vocab::codec::{ReadError, json};

use super::detect::event_type;
use super::fields::{Unit, field, number, text, time};
use super::text::Position;

/// The events that end a workflow.
const ENDS: [&str; 5] = [
    "WorkflowExecutionCompleted",
    "WorkflowExecutionFailed",
    "WorkflowExecutionCanceled",
    "WorkflowExecutionTerminated",
    "WorkflowExecutionTimedOut",
];

struct Event {
    /// Its type, in lower case and without underscores.
    kind: String,
    time: u64,
    attributes: Value,
    at: Position,
}

/// The events of a run by their ids, since an export may begin with the newest.
#[derive(Default)]
pub(super) struct Events(BTreeMap<u64, Event>);

impl Events {
    /// Whether an event with this id was added, so that this one is of another run.
    pub(super) fn has(&self, event: &Value) -> bool {
        number(field(event, "eventId")).is_some_and(|id| self.0.contains_key(&id))
    }

    pub(super) fn add(&mut self, event: &Value, at: Position) -> Result<(), String> {
        let id = number(field(event, "eventId")).filter(|id| *id > 0);
        let id = id.ok_or("this event has no valid `eventId`: expected a positive number")?;
        // The key of the attributes has fewer spellings than `eventType`, which may be a number.
        let mut entries = event.map().into_iter().flatten().filter(|(_, value)| !value.is_nil());
        let named = text(event, "eventType");
        let (kind, attributes) = entries
            .find_map(|(key, value)| Some((event_type(key)?, value.clone())))
            .unwrap_or((named.trim_start_matches("EVENT_TYPE_"), Value::Nil));
        let kind = kind.replace('_', "").to_ascii_lowercase();
        let time = time(event, "eventTime", Unit::Date)?;
        if time == 0 {
            return Err("this event has no `eventTime`: expected a history of Temporal".to_owned());
        }
        self.0.insert(id, Event { kind, time, attributes, at });
        Ok(())
    }

    /// The run, if there are events.
    pub(super) fn finish(self) -> Result<Option<WorkflowRun>, ReadError> {
        let Some(first) = self.0.values().next() else { return Ok(None) };
        if first.kind != "workflowexecutionstarted" {
            let why = "this history does not begin with WorkflowExecutionStarted: export all of it";
            return Err(first.at.error(why));
        }
        let mut replay = Replay { run: started(first), tasks: BTreeMap::new(), last_input: 0 };
        for (id, event) in &self.0 {
            replay.apply(*id, event).map_err(|why| event.at.error(why))?;
        }
        replay.run.tasks = replay.tasks.into_values().collect();
        Ok(Some(replay.run))
    }
}

fn started(event: &Event) -> WorkflowRun {
    let (mut run, attributes) = (WorkflowRun::default(), &event.attributes);
    run.line = event.at.line;
    run.workflow = text(attributes, "workflowId");
    run.name = text(field(attributes, "workflowType"), "name");
    run.id = text(attributes, "originalExecutionRunId");
    run.parent = execution(field(attributes, "parentWorkflowExecution"));
    if !starts_over(attributes) {
        run.previous = text(attributes, "continuedExecutionRunId");
    }
    run
}

/// Whether a run follows another as a retry or by a cron schedule.
fn starts_over(attributes: &Value) -> bool {
    let initiator = text(attributes, "initiator").to_ascii_lowercase();
    ["retry", "schedule", "2", "3"].iter().any(|end| initiator.ends_with(end))
}

fn execution(ids: &Value) -> Option<(String, String)> {
    ids.map().map(|_| (text(ids, "workflowId"), text(ids, "runId")))
}

struct Replay {
    run: WorkflowRun,
    /// By the ids of their first events.
    tasks: BTreeMap<u64, WorkflowTask>,
    /// The time of the last event to which the workflow may have reacted with a local activity.
    last_input: u64,
}

impl Replay {
    fn apply(&mut self, id: u64, event: &Event) -> Result<(), String> {
        let (kind, attributes) = (event.kind.as_str(), &event.attributes);
        let name = |key| text(field(attributes, key), "name");
        self.run.last_event = event.time;
        match kind {
            "activitytaskscheduled" => _ = self.schedule(id, name("activityType"), event)?,
            "startchildworkflowexecutioninitiated" => {
                _ = self.schedule(id, name("workflowType"), event)?
            }
            "nexusoperationscheduled" => {
                _ = self.schedule(id, text(attributes, "operation"), event)?
            }
            "markerrecorded" => self.marker(id, event)?,
            "workflowtaskfailed" => self.run.was_reset |= !text(attributes, "newRunId").is_empty(),
            "workflowexecutioncontinuedasnew" => self.run.continues = true,
            _ => {
                let prefixes = ["activitytask", "childworkflowexecution", "nexusoperation"];
                if let Some(change) = prefixes.iter().find_map(|it| kind.strip_prefix(it)) {
                    self.advance(change, event)?;
                } else if let Some(name) = ENDS.iter().find(|it| it.eq_ignore_ascii_case(kind)) {
                    let mut end = WorkflowEnd::default();
                    (end.event, end.line) = ((*name).to_owned(), event.at.line);
                    end.result = payload(field(attributes, "result"));
                    end.is_failure =
                        matches!(kind, "workflowexecutionfailed" | "workflowexecutioncanceled");
                    self.run.end = Some(end);
                    self.run.continues = kind != "workflowexecutioncompleted"
                        && !text(attributes, "newExecutionRunId").is_empty();
                }
            }
        }
        // The events of commands are written together with the markers, after local activities ran.
        if !kind.starts_with("workflowtask")
            && kind != "markerrecorded"
            && field(attributes, "workflowTaskCompletedEventId").is_nil()
        {
            self.last_input = event.time;
        }
        Ok(())
    }

    fn schedule(
        &mut self,
        id: u64,
        name: String,
        event: &Event,
    ) -> Result<&mut WorkflowTask, String> {
        if name.is_empty() {
            return Err("the type of this activity or child workflow cannot be read: export the \
                whole history, with decoded payloads"
                .to_owned());
        }
        let task = self.tasks.entry(id).or_default();
        (task.name, task.line) = (name, event.at.line);
        (task.start, task.end) = (event.time, event.time);
        task.input = payload(field(&event.attributes, "input"));
        Ok(task)
    }

    fn advance(&mut self, change: &str, event: &Event) -> Result<(), String> {
        if !matches!(
            change,
            "started" | "completed" | "failed" | "timedout" | "canceled" | "terminated"
        ) {
            return Ok(());
        }
        let attributes = &event.attributes;
        let ids = ["scheduledEventId", "initiatedEventId"].map(|it| number(field(attributes, it)));
        let task = ids[0].max(ids[1]).and_then(|id| self.tasks.get_mut(&id));
        let task =
            task.ok_or("the event that scheduled this one is missing: export the whole history")?;
        task.end = task.end.max(event.time);
        task.child = task.child.take().or(execution(field(attributes, "workflowExecution")));
        task.has_timed_out |= change == "timedout" || shows_timeout(attributes);
        if change == "started" {
            task.was_retried = number(field(attributes, "attempt")) > Some(1);
            // Only the last attempt has an event. Other tasks may begin before theirs.
            if event.kind == "activitytaskstarted" && !task.was_retried {
                task.start = event.time;
            }
        } else {
            task.is_completed = change == "completed";
            task.result = payload(field(attributes, "result"));
            task.error_type = error_type(attributes);
        }
        Ok(())
    }

    /// A local activity, as the SDKs for Go and Java and those based on Core record it.
    fn marker(&mut self, id: u64, event: &Event) -> Result<(), String> {
        let attributes = &event.attributes;
        if !matches!(&*text(attributes, "markerName"), "LocalActivity" | "core_local_activity") {
            return Ok(());
        }
        let detail = |name| payload(field(field(attributes, "details"), name));
        let (data, start) = (detail("data"), self.last_input.min(event.time));
        let name = detail("type").str().map_or_else(|| text(&data, "ActivityType"), str::to_owned);
        let task = self.schedule(id, name, event)?;
        let attempts = [(&data, "attempt"), (&data, "Attempt"), (&detail("meta"), "atpt")];
        task.was_retried = attempts.iter().any(|(it, key)| number(field(it, key)) > Some(1));
        (task.start, task.input, task.result) = (start, detail("input"), detail("result"));
        task.is_completed = field(attributes, "failure").is_nil();
        task.has_timed_out = shows_timeout(attributes);
        task.error_type = error_type(attributes);
        Ok(())
    }
}

/// Whether the failure of an attempt or of the previous one, or a cause of either, is a timeout.
fn shows_timeout(attributes: &Value) -> bool {
    ["failure", "lastFailure"].into_iter().any(|name| {
        let causes =
            std::iter::successors(Some(field(attributes, name)), |it| Some(field(it, "cause")));
        causes.take_while(|it| !it.is_nil()).any(|failure| {
            !field(failure, "timeoutFailureInfo").is_nil()
                || words::is_timeout(&text(failure, "message"))
        })
    })
}

fn error_type(attributes: &Value) -> String {
    text(field(field(attributes, "failure"), "applicationFailureInfo"), "type")
}

/// The first of some payloads, which the export may have decoded. `Nil` unless it is JSON.
fn payload(payloads: &Value) -> Value {
    let list = payloads.get("payloads").unwrap_or(payloads);
    let first = list.list().map_or(list, |items| items.first().unwrap_or(&Value::Nil));
    let Some(encoding) = field(first, "metadata").get("encoding") else { return first.clone() };
    let data = field(first, "data");
    let decoded = || json::from_slice(&BASE64_STANDARD.decode(data.str()?).ok()?).ok();
    let is_decoded =
        data.str().is_none() || encoding.str().is_some_and(|it| it.starts_with("json/"));
    decoded().or_else(|| is_decoded.then(|| data.clone())).unwrap_or_default()
}
