//! [`EndOfRun`]: what a workload demands of its system after the load. Each workload declares its own.
//!
//! If effects may be late, a run repeats the closing operations in rounds. Most such workloads have a
//! parameter that bounds the delay, such as `settle`. If a test gives it, the closing operations run once,
//! and what they lack is lost. Linearizability, isolation, session guarantees and bounded staleness never
//! get a second round.

use std::time::Duration;

use danso_vocab::time::parse_duration;
use danso_vocab::{Params, Value};

use crate::used_keys::KeyPlace;

/// See the [module](self). The default is that of a workload with one round of closing operations.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EndOfRun {
    /// The parameter that can bound the delay of effects.
    pub bound: Option<Bound>,
    /// How the closing operations are repeated without that bound; `None` if effects must not be late.
    pub repetition: Option<Repetition>,
    /// What the closing operations do about errors and missing effects.
    pub closing: Closing,
    /// Whether a built-in model requires that the replicas converge.
    pub converges: bool,
    /// Whether an effect that the system repeats after the load is an anomaly.
    pub forbids_duplicates: bool,
    /// Where the calls have the keys that must be read back. `None` if the closing operations have no keys,
    /// need all of a fixed set of them, or create their own.
    pub keys: Option<KeyPlace>,
    /// Whether it can make a call on a given key, which its load may never choose again.
    pub retries_keys: bool,
    /// A kind whose closing operations only read, although those of the load write too.
    pub mixed_kind: Option<&'static str>,
}

/// What the closing operations of a workload do about errors and missing effects.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Closing {
    /// They may give up on a call, so `expect.ok-rate` judges them.
    #[default]
    Tries,
    /// They repeat each call until it succeeds.
    Insists,
    /// They wait for effects themselves, up to a bound that begins when they do.
    Waits,
    /// They also read again at the deadline.
    Watches,
    /// There are none, so only checks can read back what the load wrote.
    Absent,
}

/// A parameter that bounds the delay of effects.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Bound {
    /// Its name.
    pub name: &'static str,
    /// What a plain number counts.
    pub unit: Duration,
    /// Its value while a run waits in rounds.
    pub in_rounds: Value,
}

impl Bound {
    pub(crate) const SETTLE: Bound =
        Bound { name: "settle", unit: Duration::from_millis(1), in_rounds: Value::Int(0) };
}

/// How the closing operations of a workload are repeated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Repetition {
    /// The shortest pause between two rounds.
    pub pause: Duration,
    /// Whether they remove what they return. Then no later round can contradict a complete one.
    pub consumes: bool,
    /// Whether they read the state of replicas, so that the same read may reach another one next time.
    pub reads_replicas: bool,
}

impl Repetition {
    /// Replicas get time to overwrite what a round has shown.
    pub(crate) const OF_REPLICAS: Repetition =
        Repetition { pause: Duration::from_secs(1), consumes: false, reads_replicas: true };
    /// For what consumers have done.
    pub(crate) const OF_CONSUMERS: Repetition =
        Repetition { reads_replicas: false, ..Repetition::OF_REPLICAS };
    /// The same, where a round is cheap and nothing is overwritten.
    pub(crate) const OF_JOBS: Repetition =
        Repetition { pause: Duration::from_millis(250), ..Repetition::OF_CONSUMERS };
}

impl EndOfRun {
    /// That of a workload whose consumers may be late.
    pub(crate) fn of_consumers() -> EndOfRun {
        EndOfRun {
            bound: Some(Bound::SETTLE),
            repetition: Some(Repetition::OF_CONSUMERS),
            ..EndOfRun::default()
        }
    }

    /// That of a workload whose only operation is `txn`.
    pub(crate) fn of_transactions() -> EndOfRun {
        EndOfRun { mixed_kind: Some("txn"), ..EndOfRun::default() }
    }

    /// The same, for calls on keys that the load replaces after `ops-per-key`. Any such call fits any key.
    pub(crate) fn with_replaced_keys(self) -> EndOfRun {
        EndOfRun { keys: Some(KeyPlace::Call), retries_keys: true, ..self }
    }

    /// The name and the time of the bound, if these parameters have it and effects could be late without it.
    pub fn given_bound(&self, params: &Params) -> Option<(&'static str, Duration)> {
        let Bound { name, unit, .. } = self.repetition.and(self.bound.as_ref())?;
        let time = match params.get(name) {
            Value::Int(count) => unit.saturating_mul(u32::try_from(count.unsigned_abs()).ok()?),
            text => parse_duration(text.str()?).ok()?,
        };
        Some((name, time))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::WORKLOADS;

    fn declared(name: &str, given: &[(&str, &str)]) -> EndOfRun {
        let given = given.iter().map(|(name, value)| ((*name).to_owned(), (*value).into()));
        let params = Params::complete(crate::find(name).unwrap().params, &given.collect());
        crate::end_of_run(name, &params.unwrap())
    }

    fn waits(name: &str, given: &[(&str, &str)]) -> bool {
        declared(name, given).repetition.is_some()
    }

    #[test]
    fn only_promises_about_the_end_get_more_rounds() {
        let all: Vec<_> = WORKLOADS.iter().map(|w| w.name).filter(|w| waits(w, &[])).collect();
        let expected = "set bank queue batch shop crdt-counter crdt-set broadcast g-set kafka";
        assert_eq!(all.join(" "), expected);
        assert!(waits("set", &[("judge", "all")]) && !waits("set", &[("judge", "linearizable")]));
        for name in ["register", "append", "counter", "set", "g-set"] {
            for level in ["eventual", "all", "causal,eventual"] {
                assert!(waits(name, &[("consistency", level)]), "{name}: {level}");
            }
            for level in ["linearizable", "causal", "bounded-staleness"] {
                assert!(!waits(name, &[("consistency", level)]), "{name}: {level}");
            }
        }
        assert!(!waits("txn-list-append", &[("consistency", "all")]));
    }

    #[test]
    fn each_declaration_fits_the_parameters_and_operations_of_its_workload() {
        for workload in WORKLOADS {
            let (name, end) = (workload.name, declared(workload.name, &[]));
            let params = || workload.params.iter().map(|param| param.name);
            let bound = params().find(|name| matches!(*name, "settle" | "drain-timeout"));
            assert_eq!(end.bound.map(|bound| bound.name), bound, "{name}");
            assert_eq!(end.retries_keys, params().any(|name| name == "ops-per-key"), "{name}");
            assert_eq!(
                end.mixed_kind,
                workload.ops.iter().map(|op| op.f).find(|f| *f == "txn"),
                "{name}"
            );
        }
    }
}
