//! How to start, reach and inject faults into one kind of system: the bundled reference clusters.
//!
//! [`TARGETS`] is the registry. A target is a recipe: it defines which processes to run and gives
//! the engine a client. The nodes of bundled targets are part of the one binary and run as `danso
//! node NAME …`.

mod batch;
mod cache;
mod crdt;
mod files;
mod kit;
mod ledger;
mod lock;
mod mode;
mod names;
mod noop;
mod paxos_register;
mod primary_kv;
mod probe;
mod queue;
mod quorum_kv;
mod raft;
mod raft_kv;
mod saga;
mod shard_kv;
mod shop;
mod two_phase;

use std::collections::BTreeMap;
use std::sync::Arc;

use danso_engine::target::{RunNode, Target};
use danso_vocab::{ParamSpec, Value};

pub use self::kit::options::in_millis;
pub use self::mode::{Mode, Setting};

/// A deliberate bug that a target can be configured to contain: a canary for the checkers.
#[derive(Clone, Copy, Debug)]
pub struct BugSpec {
    /// Its name, as in the option `bug`.
    pub name: &'static str,
    /// The bug, in one line.
    pub about: &'static str,
    /// A mode in which it has consequences.
    pub mode: Mode,
}

/// Builds the target with these options; missing options have their defaults. The error is one line
/// and lists the valid names.
pub type Build = fn(&BTreeMap<String, Value>) -> Result<Arc<dyn Target>, String>;

/// A workload, one of its parameters (or `options.NAME`: an option of the target), and its value.
pub type Wanted = (&'static str, &'static str, fn() -> Value);

/// A bundled target.
#[derive(Clone, Copy, Debug)]
pub struct TargetSpec {
    /// The name of the target.
    pub name: &'static str,
    /// What it is, in at most 55 columns.
    pub about: &'static str,
    /// The supported numbers of nodes; the first is the default.
    pub nodes: &'static [u16],
    /// The roles of its first nodes, as explanations name them.
    pub roles: &'static [&'static str],
    /// The workloads its client supports; the first is the default.
    pub workloads: &'static [&'static str],
    /// Parameters of those workloads, and options with them, whose default this target replaces.
    /// Values set by the user take precedence.
    pub params: &'static [Wanted],
    /// Its options, including `bug` if it has bugs.
    pub options: &'static [ParamSpec],
    /// The deliberate bugs it can be configured to contain.
    pub bugs: &'static [BugSpec],
    /// The ways to use it; the first one has all defaults.
    pub modes: &'static [Mode],
    /// Builds the recipe.
    pub build: Build,
    /// What `danso node NAME ARGS…` runs, if the target has a node in this binary.
    pub node: Option<RunNode>,
}

/// All bundled targets.
pub const TARGETS: &[TargetSpec] = &[
    raft_kv::SPEC,
    paxos_register::SPEC,
    primary_kv::SPEC,
    quorum_kv::SPEC,
    queue::SPEC,
    saga::SPEC,
    batch::SPEC,
    shop::SPEC,
    cache::SPEC,
    files::SPEC,
    ledger::SPEC,
    lock::SPEC,
    two_phase::SPEC,
    shard_kv::SPEC,
    crdt::SPEC,
    probe::SPEC,
    noop::SPEC,
];

/// The target called `name`.
///
/// # Errors
/// One line with the nearest target name and all known names.
pub fn find(name: &str) -> Result<&'static TargetSpec, String> {
    TARGETS.iter().find(|t| t.name == name).ok_or_else(|| {
        let known: Vec<&str> = TARGETS.iter().map(|t| t.name).collect();
        names::unknown("target", name, &known)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_registry_is_well_formed() {
        for (i, target) in TARGETS.iter().enumerate() {
            assert!(TARGETS[..i].iter().all(|t| t.name != target.name), "{}", target.name);
            assert!(!target.about.is_empty() && !target.nodes.is_empty(), "{}", target.name);
            assert!(target.about.chars().count() <= 55, "{}", target.about);
            assert!(!target.workloads.is_empty(), "{}", target.name);
            for (workload, param, _) in target.params {
                assert!(target.workloads.contains(workload), "{}: {workload}.{param}", target.name);
                let option = param.strip_prefix("options.");
                let known = |option| target.options.iter().any(|o| o.name == option);
                assert!(option.is_none_or(known), "{}: {param}", target.name);
            }
            assert_eq!(
                !target.bugs.is_empty(),
                target.options.iter().any(|o| o.name == "bug"),
                "{}",
                target.name
            );
            let defaults = target.options.iter().map(|o| (o.name.to_owned(), (o.default)()));
            assert!((target.build)(&defaults.collect()).is_ok(), "{}", target.name);
            assert!((target.build)(&BTreeMap::new()).is_ok(), "{}", target.name);
            assert_eq!(target.modes[0].workload, target.workloads[0], "{}", target.name);
            assert!(target.modes[0].options.is_empty() && target.modes[0].params.is_empty());
            for bug in target.bugs {
                let options = [("bug".to_owned(), Value::from(bug.name))].into();
                assert!((target.build)(&options).is_ok(), "{}", bug.name);
            }
        }
    }

    #[test]
    fn unknown_names_are_answered_with_known_ones() {
        assert!(find("raft-kv").is_ok());
        let error = find("raft-vk").unwrap_err();
        assert_eq!(error, "there is no target `raft-vk`; did you mean `raft-kv`?");
        let options = [("bug".to_owned(), Value::from("stale-raed"))].into();
        let error = (raft_kv::SPEC.build)(&options).err().unwrap();
        assert!(error.contains("did you mean `stale-read`?"), "{error}");
        let options = [("bgu".to_owned(), Value::Nil)].into();
        let error = (raft_kv::SPEC.build)(&options).err().unwrap();
        assert!(error.contains("did you mean `bug`?"), "{error}");
    }
}
