//! [`Action`]: an administrative action that a test declares, such as a compaction. A correct system
//! tolerates it at any time. `nemesis/action.rs` performs it.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use danso_sandbox::task::Fut;
use danso_sandbox::task::lock;
use danso_vocab::Value;

use crate::target::member::Member;
use crate::target::script::CommandTemplate;

/// An administrative action.
#[derive(Clone, Debug)]
pub struct Action {
    /// Its name in the test file.
    pub name: String,
    /// The selector of the nodes on which it is performed.
    pub nodes: Value,
    /// The mean time between two that danso draws.
    pub every: Duration,
    /// The window of those: the time until `undo`.
    pub lasts: Duration,
    /// How long all steps of `run` may take together, and those of `undo`.
    pub timeout: Duration,
    /// Whether a step has [`Placeholder::Other`].
    pub needs_other: bool,
    /// Whether a step has [`Placeholder::Leader`].
    pub needs_leader: bool,
    /// What it does, in order.
    pub run: Vec<Arc<dyn Step>>,
    /// What reverts it, in order.
    pub undo: Vec<Arc<dyn Step>>,
}

/// Returns the value of a placeholder.
pub type Lookup<'a> = &'a (dyn Fn(&str) -> Result<Value, String> + Sync);

/// A command or a request.
pub trait Step: fmt::Debug + Send + Sync {
    /// Its command, if it runs one.
    fn command(&self) -> Option<&CommandTemplate> {
        None
    }

    /// Performs it for `node` within `limit`, and returns its result.
    fn perform<'a>(
        &'a self,
        node: &'a Member,
        lookup: Lookup<'a>,
        limit: Duration,
    ) -> Fut<'a, Result<Value, String>>;
}

/// A name in a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Placeholder<'a> {
    /// `{addr}`: a name of the node itself.
    Own(&'a str),
    /// `{other.addr}`: a name of another node of its role.
    Other(&'a str),
    /// `{leader.addr}`: a name of the primary.
    Leader(&'a str),
    /// `{result}`: the result of the previous step.
    Previous,
    /// `{result:1}`: the result of this step, counted from 1.
    Result(usize),
    /// `{random:10}`: a number below this one.
    Random(u64),
}

impl Placeholder<'_> {
    /// The meaning of a name.
    pub fn parse(name: &str) -> Placeholder<'_> {
        let number = |prefix: &str| name.strip_prefix(prefix)?.parse::<u32>().ok();
        if let Some(name) = name.strip_prefix("other.") {
            Placeholder::Other(name)
        } else if let Some(name) = name.strip_prefix("leader.") {
            Placeholder::Leader(name)
        } else if name == "result" {
            Placeholder::Previous
        } else if let Some(step) = number("result:") {
            Placeholder::Result(step as usize)
        } else if let Some(bound) = number("random:").filter(|bound| *bound > 0) {
            Placeholder::Random(bound.into())
        } else {
            Placeholder::Own(name)
        }
    }
}

/// The outcomes of the actions of a run, by name.
#[derive(Default)]
pub(crate) struct ActionLog(Mutex<BTreeMap<String, Outcomes>>);

/// The outcomes of one action.
#[derive(Default)]
pub(crate) struct Outcomes {
    /// The last error of an `undo` whose action had succeeded.
    pub(crate) undo_error: Option<String>,
    /// Whether it was performed and its `undo` has not ended yet.
    pub(crate) awaits_undo: bool,
}

impl ActionLog {
    /// Reads or changes the outcomes of an action.
    pub(crate) fn update<T>(&self, name: &str, change: impl FnOnce(&mut Outcomes) -> T) -> T {
        change(lock(&self.0).entry(name.to_owned()).or_default())
    }

    /// A warning for each action that could not be reverted.
    pub(crate) fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        for (name, outcomes) in lock(&self.0).iter() {
            if let Some(error) = &outcomes.undo_error {
                warnings.push(format!(
                    "the action {name} could not be reverted, so its change may have remained; \
                     correct its `undo`, or raise its `timeout`: {error}"
                ));
            }
        }
        warnings
    }
}
