//! Workload `bank`: transfer money between accounts and read all of them: the total never changes,
//! and the final balances follow from the transfers.
//!
//! **Accounts** are named `0`, `1`, … A bank begins with `total` divided evenly; the remainder goes
//! to the first accounts, one each ([`opening`]). Targets create these balances themselves.
//!
//! **Transfers** move 1 to `max-transfer` between two different accounts. A target that does not
//! allow overdrafts refuses a transfer that exceeds the balance (`fail`).

use danso_checkers::accounting::Bank;
use danso_vocab::{
    Call, Checker, Generator, OpSpec, ParamError, ParamSpec, Params, Rng, Step, Value, WorkerInfo,
    Workload,
};

use crate::closing::FinalRead;
use crate::end_of_run::{EndOfRun, Repetition};
use crate::generators::weighted;
use crate::mix;

/// The workload.
pub const WORKLOAD: Workload = Workload {
    name: "bank",
    about: "transfers that were lost, or took effect in part: the total must not change",
    ops: OPS,
    params: PARAMS,
    generator: |params, info| Ok(Box::new(BankGenerator::new(params, info)?)),
    closing: |_, info| Ok(Box::new(FinalRead::once(info, Call::new("read", ())))),
    checkers: |params| {
        let bank = Bank::starting(&opening(params).unwrap_or_default());
        let overdrawn = params.get("negative-balances").bool() == Some(true);
        vec![Box::new(if overdrawn { bank.overdrawn() } else { bank }) as Box<dyn Checker>]
    },
};

pub(crate) fn end_of_run(_: &Params) -> EndOfRun {
    // A snapshot may lag.
    EndOfRun { repetition: Some(Repetition::OF_JOBS), ..EndOfRun::default() }
}

const OPS: &[OpSpec] = &[
    OpSpec {
        f: "transfer",
        about: "{from, to, amount}: move money between accounts",
        reads: false,
    },
    OpSpec { f: "read", about: "{account: balance}: all accounts at one instant", reads: true },
];

const PARAMS: &[ParamSpec] = &[
    ParamSpec { name: "accounts", about: "accounts, named from 0", default: || 8.into() },
    ParamSpec {
        name: "total",
        about: "the total of all initial balances, which are equal",
        default: || 800.into(),
    },
    ParamSpec {
        name: "max-transfer",
        about: "the largest amount of a transfer",
        default: || 5.into(),
    },
    ParamSpec {
        name: "negative-balances",
        about: "whether accounts may be overdrawn",
        default: || false.into(),
    },
    ParamSpec {
        name: "mix",
        about: "how often to transfer and read, relative to each other",
        default: || Value::from_entries([("transfer", 2.into()), ("read", 1.into())]),
    },
];

fn accounts(params: &Params) -> Result<u64, ParamError> {
    params.int("accounts", 2..=10_000).map(|accounts| accounts as u64)
}

/// The initial balances of a bank.
///
/// # Errors
/// If a parameter is out of range.
pub fn opening(params: &Params) -> Result<Value, ParamError> {
    let accounts = accounts(params)? as i64;
    let total = params.int("total", 0..=i64::from(u32::MAX))?;
    let balance = |n: i64| total / accounts + i64::from(n < total % accounts);
    Ok(Value::Map((0..accounts).map(|n| (n.to_string(), balance(n).into())).collect()))
}

/// The calls of a worker during the load.
struct BankGenerator {
    accounts: u64,
    max_transfer: u64,
    weights: Vec<u64>,
}

impl BankGenerator {
    fn new(params: &Params, _: WorkerInfo) -> Result<BankGenerator, ParamError> {
        let max_transfer = params.int("max-transfer", 1..=i64::from(u32::MAX))? as u64;
        opening(params)?;
        if params.get("negative-balances").bool().is_none() {
            return Err(mix::bad(params, "negative-balances", "true or false"));
        }
        Ok(BankGenerator {
            accounts: accounts(params)?,
            max_transfer,
            weights: mix::weights(params, OPS)?,
        })
    }
}

impl Generator for BankGenerator {
    fn next(&mut self, rng: &mut Rng) -> Step {
        if weighted(&self.weights, rng) != Some(0) {
            return Step::Invoke(Call::new("read", ()));
        }
        let from = rng.shared_in_burst(|rng| rng.below(self.accounts));
        let to = (from + 1 + rng.below(self.accounts - 1)) % self.accounts;
        let amount = rng.between(1, self.max_transfer);
        let transfer = [("from", from), ("to", to), ("amount", amount)];
        Step::Invoke(Call::new(
            "transfer",
            Value::from_entries(transfer.map(|(k, v)| (k, (v as i64).into()))),
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn params(given: &[(&str, Value)]) -> Params {
        let given = given.iter().map(|(k, v)| ((*k).to_owned(), v.clone())).collect();
        Params::complete(PARAMS, &given).unwrap()
    }

    #[test]
    fn the_opening_is_the_total() {
        let opening = opening(&params(&[("accounts", 3.into()), ("total", 11.into())])).unwrap();
        assert_eq!(
            opening,
            Value::from_entries([("0", 4.into()), ("1", 4.into()), ("2", 3.into())])
        );
    }

    #[test]
    fn money_moves_between_two_accounts() {
        let info = WorkerInfo { worker: 0, workers: 1, nodes: 1 };
        let mut load = BankGenerator::new(&params(&[("accounts", 2.into())]), info).unwrap();
        let mut rng = Rng::new(2);
        let mut amounts = std::collections::BTreeSet::new();
        for _ in 0..300 {
            let Step::Invoke(call) = load.next(&mut rng) else { panic!("the load never ends") };
            if call.f == "transfer" {
                let get = |name| call.arg.get(name).unwrap().int().unwrap();
                assert_eq!(get("from") + get("to"), 1);
                amounts.insert(get("amount"));
            }
        }
        assert_eq!(amounts.into_iter().collect::<Vec<_>>(), [1, 2, 3, 4, 5]);
        for (name, value) in [
            ("accounts", Value::Int(1)),
            ("max-transfer", 0.into()),
            ("total", Value::Int(-1)),
            ("negative-balances", 1.into()),
        ] {
            assert!(BankGenerator::new(&params(&[(name, value)]), info).is_err(), "{name}");
        }
    }
}
