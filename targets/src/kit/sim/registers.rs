//! The workload of a simulated cluster that stores registers, and its checker.

use danso_checkers::models::cas_register;
use danso_vocab::{Call, Finding, History, Limits, Outcome, Rng, Value, Verdict};

use super::super::client::Reply;
use super::super::http::Request;
use super::super::{Node, register};
use super::{SimConfig, SimWorkload, run};

/// The anomalies of a cluster that loses acknowledged writes: which one is found depends on which
/// client reads first.
pub(crate) const LOSSES: &[&str] =
    &["lost-write", "lost-update", "stale-read", "resurrected-value"];

/// The number of registers.
const KEYS: u64 = 2;

/// The node that a client sends a call to, and no other; see [`SimWorkload::home`].
pub(crate) type Home = fn(usize, &Call) -> Option<usize>;

/// Reads, writes and compare-and-sets on a few registers; no value is written twice.
struct Registers {
    written: i64,
    seen: Vec<Option<(Value, Value)>>,
    home: Home,
}

impl SimWorkload for Registers {
    fn call(&mut self, client: usize, rng: &mut Rng) -> Call {
        let key = Value::from(format!("k{}", rng.below(KEYS)));
        self.written += 1;
        // A compare-and-set also reads, but where writes go.
        let stays = (self.home)(client, &Call::new("read", ())).is_some();
        match (rng.below(5), self.seen[client].take()) {
            (0 | 1, _) => Call::new("write", self.written).on(key),
            (2, Some((key, old))) if !stays => {
                Call::new("cas", vec![old, Value::Int(self.written)]).on(key)
            }
            _ => Call::new("read", ()).on(key),
        }
    }

    fn home(&self, client: usize, call: &Call) -> Option<usize> {
        (self.home)(client, call)
    }

    fn closing(&self) -> Vec<Call> {
        (0..KEYS).map(|k| Call::new("read", ()).on(format!("k{k}"))).collect()
    }

    fn request(&self, _: usize, call: &Call) -> Request {
        let (method, path, body) = register::request(call).expect("a register's call");
        Request::new(method, &path, body.unwrap_or_default())
    }

    fn outcome(&mut self, _: usize, call: &Call, reply: &Reply) -> Option<Outcome> {
        register::outcome(call, reply)
    }

    fn observe(&mut self, client: usize, call: &Call, outcome: &Outcome) {
        if let (Outcome::Ok(value), "read") = (outcome, call.f.as_ref()) {
            self.seen[client] = call.key.clone().zip(Some(value.clone()));
        }
    }
}

/// The history of this world's clients, whether it is linearizable, and how many calls succeeded.
///
/// # Errors
/// If the cluster does not serve its clients in the end.
pub(crate) fn judge<N: Node>(
    config: SimConfig<N::Settings>,
) -> Result<(History, Finding, u64), String>
where
    N::Settings: Clone,
{
    let (history, succeeded) = record::<N>(config, |_, _| None)?;
    let finding = cas_register(Value::Nil).check(&history, &Limits::default());
    Ok((history, finding, succeeded))
}

/// The history of this world's clients, and how many calls succeeded.
///
/// # Errors
/// If the cluster does not serve its clients in the end.
pub(crate) fn record<N: Node>(
    config: SimConfig<N::Settings>,
    home: Home,
) -> Result<(History, u64), String>
where
    N::Settings: Clone,
{
    let load = Registers { written: 0, seen: vec![None; config.clients], home };
    run::<N, _>(config, load)
}

/// Whether the registers have a consistency level.
pub(crate) fn check(history: &History, level: &str) -> Finding {
    let required = [("consistency".to_owned(), level.into())].into();
    let spec = danso_checkers::find("cas-register").expect("it exists");
    let checker = spec.checker(&required).unwrap_or_else(|e| panic!("{level}: {e}"));
    checker.check(history, &Limits::default())
}

/// Asserts that these levels hold in every world, and that each of the others is violated in one.
pub(crate) fn levels_are(
    world: impl Fn(u64) -> Result<(History, u64), String>,
    hold: &[&str],
    violated: &[&str],
) {
    let (mut left, mut sum) = (violated.to_vec(), 0);
    for seed in 0..200 {
        if left.is_empty() && seed >= 12 {
            assert!(sum > 50 * seed, "too little happened: {sum} calls succeeded in {seed} worlds");
            return;
        }
        let (history, succeeded) = world(seed).unwrap_or_else(|e| panic!("seed {seed}: {e}"));
        sum += succeeded;
        for level in hold {
            let finding = check(&history, level);
            assert_eq!(finding.verdict, Verdict::Valid, "seed {seed}: {level}: {finding:#?}");
        }
        left.retain(|level| check(&history, level).verdict != Verdict::Invalid);
    }
    panic!("{left:?} hold in all worlds");
}
