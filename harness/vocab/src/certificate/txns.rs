//! [`TxnCertificate`]: a verdict about the isolation of transactions, with its proof.
//!
//! The proof that a level allows a history is an order in which its transactions can have run. The
//! proof that it does not is a read that the level prohibits, or a cycle of dependencies. If no read
//! shows the order of some versions, there are several cycles, of which each order has one.

use std::collections::BTreeMap;

use strum::IntoStaticStr;

use super::{Claim, Fingerprint, Rejected};
use crate::{Finding, History, Limits, OpId, Value, Verdict};

/// A verdict about the transactions of one history, with its proof.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TxnCertificate {
    /// The model's name on the command line.
    pub model: String,
    /// Its parameters: the isolation levels that are required, and what is assumed.
    pub params: BTreeMap<String, Value>,
    /// The fingerprint of the history.
    pub history: Fingerprint,
    /// The proof of the verdict.
    pub proof: TxnProof,
}

/// Why a verdict about transactions holds.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum TxnProof {
    /// Valid: the transactions in an order in which they can have run one after the other. It
    /// contains all that committed, and some that may have.
    Serial(Vec<OpId>),
    /// Valid: the starts and commits of the transactions in a possible order. Each transaction is in
    /// it twice. It reads what had been committed at its start, and nothing that it writes is
    /// written by others until its commit.
    Snapshots(Vec<OpId>),
    /// Invalid: cycles of dependencies. Each order of the versions has one of them.
    Cycles(Vec<Vec<Dependency>>),
    /// Invalid: one read is wrong, or two contradict each other.
    Anomaly {
        /// The name of the anomaly.
        name: String,
        /// The object.
        key: Value,
        /// The transaction that shows it, then the other one, if there are two.
        ops: Vec<OpId>,
    },
}

impl TxnProof {
    /// What it proves.
    pub fn verdict(&self) -> Verdict {
        match self {
            TxnProof::Serial(_) | TxnProof::Snapshots(_) => Verdict::Valid,
            TxnProof::Cycles(_) | TxnProof::Anomaly { .. } => Verdict::Invalid,
        }
    }

    /// The transactions that contradict each other, each once; none if the proof is for `valid`.
    pub fn contradiction(&self) -> Vec<OpId> {
        let mut ops = match self {
            TxnProof::Serial(_) | TxnProof::Snapshots(_) => Vec::new(),
            TxnProof::Cycles(cycles) => cycles.iter().flatten().map(|step| step.op).collect(),
            TxnProof::Anomaly { ops, .. } => ops.clone(),
        };
        ops.sort();
        ops.dedup();
        ops
    }
}

/// A step of a cycle: the transaction of the next step depends on this one. After the last step comes
/// the first one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Dependency {
    /// The transaction that comes first.
    pub op: OpId,
    /// Why the next one comes later.
    pub kind: DependencyKind,
    /// The object, unless only time matters.
    pub key: Option<Value>,
    /// For [`DependencyKind::Rw`] on a register: the transaction whose value was read; none if it was
    /// the initial value.
    pub version: Option<OpId>,
}

/// Why one transaction comes after another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum DependencyKind {
    /// It writes a later version.
    Ww,
    /// It reads what the other one wrote.
    Wr,
    /// It writes a later version than the other one read.
    Rw,
    /// One process executed both, this one later.
    Process,
    /// It began after the other one had ended.
    #[strum(serialize = "rt")]
    RealTime,
}

impl DependencyKind {
    /// All kinds.
    pub const ALL: [DependencyKind; 5] = [
        DependencyKind::Ww,
        DependencyKind::Wr,
        DependencyKind::Rw,
        DependencyKind::Process,
        DependencyKind::RealTime,
    ];

    /// The word in certificates and figures.
    pub fn word(self) -> &'static str {
        self.into()
    }
}

/// A checker of transactions whose verdicts can be proved.
pub trait TxnCertifier {
    /// The name of the model the proofs are about.
    fn model(&self) -> &'static str;

    /// The parameters that the proofs are about.
    fn params(&self) -> BTreeMap<String, Value>;

    /// Decides, with a proof that [`TxnCertifier::verify`] accepts.
    ///
    /// # Errors
    /// With the reason if nothing was decided or there is no proof.
    fn prove(&self, history: &History, limits: &Limits) -> Result<TxnProof, String>;

    /// Proves the finding of a history that has been checked, which may save a second check.
    ///
    /// # Errors
    /// As [`TxnCertifier::prove`].
    fn prove_finding(
        &self,
        history: &History,
        _finding: &Finding,
        limits: &Limits,
    ) -> Result<TxnProof, String> {
        self.prove(history, limits)
    }

    /// Checks a proof, independently of the code that found it.
    ///
    /// # Errors
    /// If it does not hold for this history, or cannot be checked.
    fn verify(&self, history: &History, proof: &TxnProof) -> Result<Claim, Rejected>;
}
