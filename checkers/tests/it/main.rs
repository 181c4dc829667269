//! Recorded histories with known verdicts. They are stored beside the checkout; if they are
//! missing, the tests say so and pass.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

mod accounts;
mod accounts_by_hand;
mod etcd;
mod hard;
mod jepsen;
mod knossos;
mod levels;
mod live;
mod locks;
mod queues;
mod shrunk;
mod stores;
mod users_model;

use std::path::Path;

use danso_checkers::linearizable;
use danso_import::history::{Options, read};
use danso_vocab::certificate::Proof;
use danso_vocab::{History, Limits, Model, Value, Verdict};

/// Reads a history, which may be compressed.
fn load(path: &Path) -> History {
    let file = std::fs::File::open(path).unwrap();
    read(file, &Options::default()).unwrap_or_else(|e| panic!("{}: {e}", path.display())).history
}

/// Reads `nil`, `3` or `[1 2]`.
fn value(text: &str) -> Value {
    if let Some(list) = text.strip_prefix('[').and_then(|t| t.strip_suffix(']')) {
        return Value::List(list.split_whitespace().map(value).collect());
    }
    text.parse().map_or(Value::Nil, Value::Int)
}

/// Asserts that a verdict has a proof that holds.
fn certified<M: Model + 'static>(model: M, history: &History, verdict: Verdict) {
    let checker = linearizable(model);
    let certifier = checker.certifier().unwrap();
    let proof = certifier.prove(history, &Limits::default());
    if verdict == Verdict::Unknown {
        return assert!(proof.is_err());
    }
    let proof = proof.unwrap();
    if let Proof::Invalid(core) = &proof
        && std::env::var_os("DANSO_SHOW").is_some()
    {
        println!("{} of {} operations: {core:?}", core.ops.len(), history.len());
    }
    assert_eq!(certifier.verify(history, &proof).unwrap().verdict, verdict);
}
