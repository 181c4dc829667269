//! Accounts and transfers between them.

use std::borrow::Cow;
use std::collections::BTreeMap;

use danso_checkers_common::spec::Spec;
use danso_vocab::{DataFlow, Model, ParamError, ParamSpec, Params, Ret, Unit, Value};

use super::multi_register::name as account;
use crate::linearizable;
use crate::linearizable::Linearizability;

/// The checker `lin-bank`.
pub const LIN_BANK: Spec<dyn Linearizability> = Spec {
    name: "lin-bank",
    about: "transfer {from, to, amount}, read -> {account: balance}",
    params: &[BALANCES],
    make: |params| Ok(linearizable(Bank::new(initial(params)?))),
};

/// The parameter for the balances before the first operation.
pub const BALANCES: ParamSpec = ParamSpec {
    name: "initial",
    about: "the balances before the first operation, {account: balance}",
    default: || Value::Nil,
};

/// The value of [`BALANCES`]; nil if they are unknown.
pub fn initial(params: &Params) -> Result<&Value, ParamError> {
    let initial = params.get("initial");
    match initial.is_nil() || initial.map().and_then(balances).is_some() {
        true => Ok(initial),
        false => Err(params.bad("initial", "{account: balance}, with whole numbers as balances")),
    }
}

/// A bank: `transfer {from, to, amount}` moves money if there is enough, `read` returns the
/// balances of all accounts as a map, or the balance of the account in its argument. A transfer
/// that returns `false` found too little money. An unknown account has balance 0.
#[derive(Clone, Debug, Default)]
pub struct Bank {
    initial: Balances,
    negative: bool,
}

/// The balances of accounts; accounts with balance 0 are left out.
type Balances = BTreeMap<String, i64>;

impl Bank {
    /// Accounts with the balances of this map.
    pub fn new(initial: &Value) -> Self {
        Bank { initial: initial.map().and_then(balances).unwrap_or_default(), negative: false }
    }

    /// Allows accounts to be overdrawn.
    #[must_use]
    pub fn overdrawn(self) -> Self {
        Bank { negative: true, ..self }
    }

    /// The balances after a transfer; `None` if there is too little money.
    fn moved(&self, state: &Balances, transfer: &Transfer<'_>) -> Option<Balances> {
        let mut next = state.clone();
        let mut add = |account: &str, amount: i64| {
            let balance = match next.get_mut(account) {
                Some(balance) => balance,
                None => next.entry(account.to_owned()).or_default(),
            };
            *balance = balance.checked_add(amount)?;
            Some(*balance)
        };
        let left = add(&transfer.from, transfer.amount.checked_neg()?)?;
        if left < 0 && !self.negative {
            return None;
        }
        add(&transfer.to, transfer.amount)?;
        next.retain(|_, balance| *balance != 0);
        Some(next)
    }

    /// What must have been written for these balances to be read: money only moves.
    fn read_flow(&self, saw: &Balances, all: bool) -> Vec<Value> {
        let total = |all: &Balances| all.values().map(|balance| i128::from(*balance)).sum::<i128>();
        let balance = |all: &Balances, name: &str| all.get(name).copied().unwrap_or(0);
        let mut reads = Vec::new();
        if all && total(saw) != total(&self.initial) {
            let total = i64::try_from(total(saw)).unwrap_or(i64::MAX);
            reads.push(Value::from_entries([("total", total.into())]));
        }
        let known = self.initial.keys().filter(|name| all && !saw.contains_key(*name));
        for name in saw.keys().chain(known) {
            let now = balance(saw, name);
            if now < 0 && !self.negative && balance(&self.initial, name) >= 0 {
                reads.push(Value::from_entries([(name, now.into())]));
            } else if now != balance(&self.initial, name) {
                reads.push(touched(name));
            }
        }
        reads
    }
}

/// An account whose balance changed.
fn touched(account: &str) -> Value {
    Value::from_entries([("account", account.into())])
}

struct Transfer<'a> {
    from: Cow<'a, str>,
    to: Cow<'a, str>,
    amount: i64,
}

impl Transfer<'_> {
    fn parse(arg: &Value) -> Option<Transfer<'_>> {
        let amount = arg.get("amount")?.int().filter(|amount| *amount >= 0)?;
        let (from, to) = (account(arg.get("from")?)?, account(arg.get("to")?)?);
        Some(Transfer { from, to, amount })
    }
}

/// The balances of a map, if they are numbers.
fn balances(map: &BTreeMap<String, Value>) -> Option<Balances> {
    let all = map.iter().map(|(name, balance)| Some((name.clone(), balance.int()?)));
    all.filter(|entry| entry.as_ref().is_none_or(|(_, balance)| *balance != 0)).collect()
}

impl Model for Bank {
    type State = Balances;

    fn name(&self) -> &'static str {
        "lin-bank"
    }

    fn init(&self) -> Balances {
        self.initial.clone()
    }

    fn step(&self, state: &Balances, f: &str, arg: &Value, ret: Ret<'_>) -> Option<Balances> {
        match (f, ret) {
            ("read", Ret::Unknown) => Some(state.clone()),
            ("read", Ret::Saw(saw)) => {
                let same = match (arg, saw) {
                    (Value::Nil, Value::Map(saw)) => {
                        let saw = saw.iter().map(|(name, balance)| (balance.int(), name));
                        let all = state.iter().map(|(name, balance)| (Some(*balance), name));
                        saw.filter(|(balance, _)| *balance != Some(0)).eq(all)
                    }
                    (one, Value::Int(saw)) => {
                        state.get(&*account(one)?).copied().unwrap_or(0) == *saw
                    }
                    _ => false,
                };
                same.then(|| state.clone())
            }
            ("transfer", ret) => {
                let next = self.moved(state, &Transfer::parse(arg)?);
                match ret {
                    Ret::Saw(Value::Bool(false)) => next.is_none().then(|| state.clone()),
                    Ret::Saw(_) => next,
                    Ret::Unknown => Some(next.unwrap_or_else(|| state.clone())),
                }
            }
            _ => None,
        }
    }

    fn is_read(&self, f: &str) -> bool {
        f == "read"
    }

    fn unit<'a>(&self, f: &str, _: &'a Value, ret: Ret<'a>) -> Unit<'a> {
        let refused = matches!(ret, Ret::Saw(Value::Bool(false)));
        if self.is_read(f) || refused { Unit::Observer } else { Unit::Fixed }
    }

    fn data_flow<'a>(&self, f: &str, arg: &'a Value, ret: Ret<'a>) -> Option<DataFlow<'a>> {
        let (mut reads, mut writes) = (Vec::new(), Vec::new());
        match (f, ret, arg) {
            ("read", Ret::Unknown, _) | ("transfer", Ret::Saw(Value::Bool(false)), _) => {}
            ("read", Ret::Saw(Value::Map(saw)), Value::Nil) => {
                reads = self.read_flow(&balances(saw)?, true);
            }
            ("read", Ret::Saw(Value::Int(saw)), one) => {
                reads =
                    self.read_flow(&BTreeMap::from([(account(one)?.into_owned(), *saw)]), false);
            }
            ("transfer", ..) => {
                let Transfer { from, to, .. } = Transfer::parse(arg)?;
                writes = vec![touched(&from), touched(&to)];
            }
            _ => return None,
        }
        let owned = |values: Vec<Value>| values.into_iter().map(Cow::Owned).collect();
        Some(DataFlow { reads: owned(reads), writes: owned(writes) })
    }

    fn describe(&self, state: &Balances) -> String {
        let entries = state.iter().map(|(name, balance)| (name.clone(), Value::Int(*balance)));
        Value::Map(entries.collect()).to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn money_moves_and_does_not_appear() {
        let model = Bank::new(&Value::from_entries([("0", 10.into()), ("1", 0.into())]));
        let (state, done) = (model.init(), Value::Nil);
        let transfer = |from: i64, to: i64, amount: i64| {
            Value::from_entries([
                ("from", from.into()),
                ("to", to.into()),
                ("amount", amount.into()),
            ])
        };
        let after = model.step(&state, "transfer", &transfer(0, 1, 4), Ret::Saw(&done)).unwrap();
        let saw = |a: i64, b: i64| Value::from_entries([("0", a.into()), ("1", b.into())]);
        let read = |saw| model.step(&after, "read", &Value::Nil, Ret::Saw(&saw)).is_some();
        assert!(read(saw(6, 4)) && !read(saw(10, 4)));
        assert!(!read(Value::from_entries([("0", 6.into())])), "an account is missing");
        assert!(model.step(&after, "read", &1.into(), Ret::Saw(&4.into())).is_some());
        let much = transfer(0, 1, 11);
        assert_eq!(model.step(&state, "transfer", &much, Ret::Saw(&done)), None);
        assert!(model.step(&state, "transfer", &much, Ret::Saw(&false.into())).is_some());
        assert_eq!(model.step(&state, "transfer", &much, Ret::Unknown), Some(state.clone()));
        let debt = model.clone().overdrawn();
        assert!(debt.step(&state, "transfer", &much, Ret::Saw(&done)).is_some());
        let same = debt.step(&state, "transfer", &transfer(0, 0, 3), Ret::Saw(&done));
        assert_eq!(same, Some(state.clone()));
        assert_eq!(model.step(&state, "transfer", &transfer(0, 1, -1), Ret::Unknown), None);
    }
}
