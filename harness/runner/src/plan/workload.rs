//! [`RunWorkload`]: the workload of one test, with what a static [`Workload`] cannot hold.

use danso_judge::plan::Operation;
use danso_vocab::{Name, OpSpec, Workload};
use danso_workloads::custom::{self, Creation, Definition};
use danso_workloads::is_optional;

/// The workload of one test.
pub struct RunWorkload {
    /// Its name, parameters, generators and checkers.
    pub spec: &'static Workload,
    /// Its operations. `spec` lacks those that a test file declares.
    pub ops: Vec<Operation>,
    pub(crate) source: WorkloadSource,
}

/// Where a workload is defined.
pub(crate) enum WorkloadSource {
    /// In danso.
    Bundled,
    /// In the program that uses danso as a library.
    Supplied,
    /// In the table `[workload]`.
    Table(Box<Definition>),
    /// In the table `[saga]`.
    Saga,
}

impl RunWorkload {
    /// A workload that lists its operations.
    pub(crate) fn new(spec: &'static Workload, source: WorkloadSource) -> RunWorkload {
        let operation = |op: &OpSpec| Operation {
            is_optional: is_optional(spec, op.f),
            ..Operation::new(op.f, op.reads)
        };
        RunWorkload { spec, ops: spec.ops.iter().map(operation).collect(), source }
    }

    /// The workload that `[workload]` describes.
    pub(crate) fn from_table(definition: Definition) -> RunWorkload {
        let ops = definition.operations().iter().map(|op| Operation {
            f: op.name.clone().into(),
            reads: op.reads,
            is_optional: false,
            precondition: Some(op.precondition()).filter(|text| !text.is_empty()),
        });
        let ops = ops.collect();
        RunWorkload {
            spec: &custom::WORKLOAD,
            ops,
            source: WorkloadSource::Table(Box::new(definition)),
        }
    }

    /// Whether `[workload]` describes it.
    pub fn is_custom(&self) -> bool {
        matches!(self.source, WorkloadSource::Table(_))
    }

    /// Its operation with `creates`.
    pub(crate) fn creation(&self) -> Option<&Creation> {
        if let WorkloadSource::Table(table) = &self.source { table.creation() } else { None }
    }

    /// The names of its operations.
    pub(crate) fn names(&self) -> impl Iterator<Item = &str> + Clone {
        self.ops.iter().map(|op| &*op.f)
    }

    /// The names of the operations that a client must have, unless a test leaves them out.
    pub(crate) fn required(&self) -> Vec<&str> {
        self.ops.iter().filter(|op| !op.is_optional).map(|op| &*op.f).collect()
    }

    /// The names of the operations that have no effect.
    pub(crate) fn reads(&self) -> impl Iterator<Item = &Name> {
        self.ops.iter().filter(|op| op.reads).map(|op| &op.f)
    }
}
