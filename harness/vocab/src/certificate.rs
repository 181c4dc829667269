//! [`Certificate`]: a verdict with a proof that can be verified without trusting the checker.
//!
//! The proof that a history is linearizable is an order of its operations. The proof that it is not
//! is a small set of operations that no order satisfies, with the reasons why the other operations
//! cannot help. A short program verifies either; it searches only what the proof contains.
//!
//! [`TxnCertificate`] is the same for isolation levels.

mod txns;

use std::fmt::{self, Write};
use std::hash::Hasher;

use fnv::FnvHasher;

use crate::{History, Limits, OpId, Value, Verdict};
pub use txns::{Dependency, DependencyKind, TxnCertificate, TxnCertifier, TxnProof};

/// A verdict about one history with respect to one model, with its proof.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Certificate {
    /// The model's name on the command line.
    pub model: String,
    /// The object's value before the first operation.
    pub initial: Value,
    /// The fingerprint of the history.
    pub history: Fingerprint,
    /// The proof of the verdict.
    pub proof: Proof,
}

/// Why a verdict holds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Proof {
    /// Linearizations: for each object one order of all its operations that happened and of some
    /// that may have; or several, if the object has independent parts and each order has some of
    /// these for itself.
    Valid(Vec<Vec<OpId>>),
    /// Operations of one object that no order satisfies.
    Invalid(Core),
}

impl Proof {
    /// What it proves.
    pub fn verdict(&self) -> Verdict {
        match self {
            Proof::Valid(_) => Verdict::Valid,
            Proof::Invalid(_) => Verdict::Invalid,
        }
    }
}

/// A part of one object that is not linearizable, and how the other operations were removed. Each
/// removal preserves linearizability: a linearization of the whole yields one of the core. In this
/// order:
///
/// 1. operations that began after [`Core::upto`] had ended; those that ended later need not happen;
/// 2. observers that are not in the core;
/// 3. independent parts of the object;
/// 4. units (elements with all operations on them) that have no operation in the core;
/// 5. on a register, single operations, by [`Core::steps`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Core {
    /// The remaining operations, by invocation. An exhaustive search finds no order of them.
    pub ops: Vec<OpId>,
    /// The operation whose completion is the last event that counts.
    pub upto: OpId,
    /// The parts to consider; if empty, all.
    pub parts: Vec<Value>,
    /// How a register's other operations were removed, one after the other.
    pub steps: Vec<Removal>,
}

/// A rule for removing operations from a register such that a linearization of the whole yields one
/// of the remaining operations.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Removal {
    /// All operations that had ended before this unconditional write began, and all observers that
    /// began before it ended. No compare-and-set that happened may overlap the write: of the
    /// remaining operations, only writes must then be ordered before it, and it overwrites them.
    Cut(OpId),
    /// An operation whose value no remaining operation observes, except observers that ended before
    /// it began.
    Unseen(OpId),
    /// An operation that ended before `by` began, where `by` ended before the first remaining
    /// observer of its value began: by then the value was overwritten. Observers that ended before
    /// the operation began do not count.
    Hidden {
        /// The operation to remove.
        op: OpId,
        /// The operation that justifies the removal.
        by: OpId,
    },
}

/// What a verified certificate claims.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Claim {
    /// The verdict proved.
    pub verdict: Verdict,
    /// Operations that the proof orders, or that have no order.
    pub ops: usize,
    /// The objects of these operations.
    pub objects: usize,
}

/// Why a certificate is rejected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Rejected {
    /// It proves nothing.
    Wrong(String),
    /// It may be right, but checking it is too much work.
    TooLarge(String),
}

impl fmt::Display for Rejected {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Rejected::Wrong(why) | Rejected::TooLarge(why)) = self;
        out.write_str(why)
    }
}

/// A checker whose verdicts can be proved.
pub trait Certifier {
    /// The name of the model the proofs are about.
    fn model(&self) -> &'static str;

    /// Decides, with a proof that [`Certifier::verify`] accepts.
    ///
    /// # Errors
    /// With the reason if nothing was decided or the proof would be too large to check.
    fn prove(&self, history: &History, limits: &Limits) -> Result<Proof, String>;

    /// Checks a proof, independently of the code that found it.
    ///
    /// # Errors
    /// If it does not hold for this history, or cannot be checked.
    fn verify(&self, history: &History, proof: &Proof) -> Result<Claim, Rejected>;
}

/// Distinguishes histories by everything a verdict depends on. It does not protect against forgery
/// and need not, since a proof is checked against the history itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fingerprint {
    /// The number of operations.
    pub ops: u64,
    /// 64-bit FNV-1a.
    pub hash: u64,
}

impl Fingerprint {
    /// The fingerprint of a history.
    pub fn new(history: &History) -> Fingerprint {
        let mut hash = FingerprintHasher::default();
        for op in history.ops() {
            let (key, ret) = (op.key(), op.ret());
            hash.number(op.id().0);
            hash.number(op.process().0);
            hash.number(op.status() as u32);
            hash.number(op.inv_rank());
            hash.number(op.res_rank());
            hash.text(&op.f());
            hash.text(&op.arg());
            hash.number(u32::from(key.is_some()) << 1 | u32::from(ret.is_some()));
            key.iter().chain(&ret).for_each(|value| hash.text(value));
        }
        Fingerprint { ops: history.len() as u64, hash: hash.0.finish() }
    }
}

impl fmt::Display for Fingerprint {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{} operations, {:016x}", self.ops, self.hash)
    }
}

/// Hashes numbers and texts in an encoding that is the same on all machines.
#[derive(Default)]
struct FingerprintHasher(FnvHasher);

impl FingerprintHasher {
    fn number(&mut self, number: u32) {
        self.0.write(&number.to_le_bytes());
    }

    /// Text with a terminator.
    fn text(&mut self, text: &dyn fmt::Display) {
        // Hashing cannot fail.
        let _ = write!(self, "{text}");
        self.0.write(&[0]);
    }
}

impl fmt::Write for FingerprintHasher {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        self.0.write(text.as_bytes());
        Ok(())
    }
}
