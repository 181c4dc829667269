//! Finds targets and workloads by name.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use danso_adapters::bundled;
use danso_config::ConfigError;
use danso_engine::target::parts::TargetParts;
use danso_targets::{TARGETS, TargetSpec};
use danso_vocab::suggest::no_such;
use danso_vocab::{Plan, Value};
use danso_workloads::custom::{self, Definition};
use danso_workloads::{WORKLOADS, saga};

use super::embedded::{self, UnpackError};
use super::workload::{RunWorkload, WorkloadSource};
use crate::common::manual::pages;

/// The page of the manual about test files.
const TEST_FILE_TOPIC: &str = "testing-your-system";

/// Why a name does not lead to a target or workload.
#[derive(Debug, thiserror::Error)]
pub enum LookupError {
    /// Nothing has this name.
    #[error("{}", no_such(what, name, &known.iter().map(String::as_str).collect::<Vec<_>>()))]
    Unknown {
        /// `target` or `workload`.
        what: &'static str,
        /// The name.
        name: String,
        /// The names that exist.
        known: Vec<String>,
    },
    /// It is a kind of target, and not a target.
    #[error(
        "a target of the kind `{kind}` needs a test file that describes it; `danso new target \
         my-system` writes one, and `danso help {topic}` explains it"
    )]
    NeedsTestFile {
        /// The kind.
        kind: String,
        /// Its page of the manual.
        topic: String,
    },
    /// The target rejected its options.
    #[error("{0}")]
    InvalidOptions(String),
    /// A mistake in the table that describes a workload.
    #[error(transparent)]
    Table(#[from] ConfigError),
    /// The files of a bundled test cannot be written.
    #[error(transparent)]
    Unpack(#[from] UnpackError),
}

/// The names of all targets: bundled ones, kinds a test file describes, bundled tests of real
/// systems.
pub fn target_names() -> Vec<String> {
    let names = danso_targets::TARGETS.iter().map(|t| t.name);
    let names = names.chain(danso_adapters::KINDS.iter().map(|k| k.name)).map(str::to_owned);
    names.chain(embedded::tests().into_iter().map(|test| test.name)).collect()
}

/// The bundled target called `name`.
pub fn target(name: &str) -> Result<&'static TargetSpec, LookupError> {
    TARGETS.iter().find(|t| t.name == name).ok_or_else(|| {
        if danso_adapters::find(name).is_none() {
            let known = target_names();
            return LookupError::Unknown { what: "target", name: name.to_owned(), known };
        }
        let topic = pages().into_iter().map(|page| page.topic).find(|topic| *topic == name);
        LookupError::NeedsTestFile {
            kind: name.to_owned(),
            topic: topic.unwrap_or_else(|| TEST_FILE_TOPIC.to_owned()),
        }
    })
}

/// Builds the target of a plan.
///
/// # Errors
/// If there is no such target, or its options are invalid.
pub fn build_target(plan: &Plan) -> Result<Arc<TargetParts>, LookupError> {
    let (mut settings, plan) = (plan.target.options.clone(), &plan.target);
    let Some(kind) = danso_adapters::find(&plan.name) else {
        let client = bundled::take_client(&mut settings);
        let target = (target(&plan.name)?.build)(&settings)
            .map(TargetParts::from_target)
            .map_err(invalid_options)?;
        let Some(client) = client else { return Ok(target) };
        return Ok(bundled::with_client(&target, client, plan.nodes())
            .map_err(invalid_options)?
            .target);
    };
    if let Some(dir) = settings.get("dir").and_then(Value::str) {
        embedded::restore(Path::new(dir))?;
    }
    let seeds = plan.seeds.iter().map(|seed| Value::Int(seed.cast_signed())).collect();
    settings.insert(danso_adapters::SEEDS.to_owned(), Value::List(seeds));
    let declared = (kind.build)(&settings, Some(plan.nodes()));
    declared.map(|declared| declared.target).map_err(invalid_options)
}

fn invalid_options(error: impl ToString) -> LookupError {
    LookupError::InvalidOptions(error.to_string())
}

/// The workload called `name`, with the operations that it has with these parameters.
///
/// # Errors
/// If there is none, or a table describes it and has a mistake.
pub(crate) fn workload_with(
    name: &str,
    params: &BTreeMap<String, Value>,
) -> Result<RunWorkload, LookupError> {
    match name {
        custom::NAME => Ok(RunWorkload::from_table(Definition::parse(params)?)),
        saga::NAME => Ok(RunWorkload::new(saga::workload(params)?, WorkloadSource::Saga)),
        _ => workload(name),
    }
}

/// The bundled workload called `name`.
pub fn workload(name: &str) -> Result<RunWorkload, LookupError> {
    let found = danso_workloads::find(name);
    found.map(|spec| RunWorkload::new(spec, WorkloadSource::Bundled)).ok_or_else(|| {
        let known = WORKLOADS.iter().map(|w| w.name.to_owned()).collect();
        LookupError::Unknown { what: "workload", name: name.to_owned(), known }
    })
}
