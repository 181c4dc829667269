//! [`Balance`]: what states report of a conserved quantity, and the equations that this must satisfy.
//!
//! Added over the services: free + held = initial, held = net, free + net = initial, and no free
//! amount is negative. Here held is `held` less `returned`, and net is what the effects took. A field
//! that is missing is unknown, not 0; a difference that it can explain is not an anomaly.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use danso_checkers_common::brief::brief;
use danso_checkers_common::marks;
use danso_vocab::{Anomaly, Evidence, OpId, Value};

use crate::effects::clock::number;
use crate::judge::tally::AnomalyTally;
use crate::table::{Field, Initial, Quantity};

pub(crate) const NAME: &str = "conservation-violated";
/// Amounts that differ by less, in billionths, are equal: services add up floating-point numbers.
const TOLERANCE: i128 = 1_000;

pub(crate) fn differ(a: i128, b: i128) -> bool {
    (a - b).abs() >= TOLERANCE
}

/// ` of widget-1`, or nothing.
pub(crate) fn of(object: &str) -> String {
    if object.is_empty() { String::new() } else { format!(" of {}", brief(object)) }
}

/// The least and the greatest value of an amount, in billionths.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Bounds {
    pub(crate) min: i128,
    pub(crate) max: i128,
}

impl Bounds {
    /// Adds an amount that was certainly moved, or perhaps.
    pub(crate) fn add(&mut self, amount: i128, is_certain: bool) {
        self.min += if is_certain { amount } else { amount.min(0) };
        self.max += if is_certain { amount } else { amount.max(0) };
    }

    fn contains(self, amount: i128) -> bool {
        !differ(amount, amount.clamp(self.min, self.max))
    }
}

impl fmt::Display for Bounds {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&number(self.min))?;
        if self.min == self.max { Ok(()) } else { write!(out, " to {}", number(self.max)) }
    }
}

/// The amounts of one object, from the fields that can be read.
#[derive(Clone, Copy, Default)]
struct Account {
    initial: i128,
    free: i128,
    held: i128,
}

/// What a field of a state counts.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Part {
    Initial,
    Free,
    Held,
    Returned,
}

/// The states of the services of one quantity.
pub(crate) struct Balance<'a> {
    quantity: &'a Quantity,
    states: &'a [(&'a Value, OpId)],
    /// A quantity without objects has only the empty name.
    accounts: BTreeMap<&'a str, Account>,
    /// The free amounts that are negative.
    overdrawn: Vec<(&'a str, i128)>,
    missing: Vec<(Part, &'a Field)>,
    /// The fields without amounts: the read of the state, and whether they have another value.
    pub(crate) unread: Vec<(&'a Field, OpId, bool)>,
    /// Whether a check had to allow for missing fields of the held amount.
    needs_held: bool,
}

impl<'a> Balance<'a> {
    /// `amount` reads a number, in billionths.
    pub(crate) fn new(
        quantity: &'a Quantity,
        states: &'a [(&'a Value, OpId)],
        amount: fn(&Value) -> Option<i128>,
    ) -> Balance<'a> {
        let has_objects = quantity.object.is_some();
        let entries = |value: &'a Value| -> Option<Vec<(&'a str, i128)>> {
            match value {
                Value::Map(map) => {
                    map.iter().map(|(name, it)| Some((&**name, amount(it)?))).collect()
                }
                plain => Some(vec![("", amount(plain).filter(|_| !has_objects)?)]),
            }
        };
        let initial = match &quantity.initial {
            Some(Initial::Field(field)) => Some((Part::Initial, field)),
            _ => None,
        };
        let fields = (quantity.free.iter().map(|it| (Part::Free, it)).chain(initial))
            .chain(quantity.held.iter().map(|it| (Part::Held, it)))
            .chain(quantity.returned.iter().map(|it| (Part::Returned, it)));
        let mut accounts = BTreeMap::<&str, Account>::new();
        let (mut overdrawn, mut missing, mut unread) = (Vec::new(), Vec::new(), Vec::new());
        for (part, field) in fields {
            for &(state, op) in states {
                let Some(entries) = field.get(state).and_then(entries) else {
                    missing.push((part, field));
                    unread.push((field, op, field.get(state).is_some()));
                    continue;
                };
                for (object, amount) in entries {
                    let account =
                        accounts.entry(if has_objects { object } else { "" }).or_default();
                    match part {
                        Part::Initial => account.initial += amount,
                        Part::Free => account.free += amount,
                        Part::Held => account.held += amount,
                        Part::Returned => account.held -= amount,
                    }
                    overdrawn.extend(
                        (part == Part::Free && amount <= -TOLERANCE).then_some((object, amount)),
                    );
                }
            }
        }
        Balance { quantity, states, accounts, overdrawn, missing, unread, needs_held: false }
    }

    fn lacks(&self, part: Part) -> bool {
        self.missing.iter().any(|(missing, _)| *missing == part)
    }

    /// The missing fields that the checks needed. Others can be 0.
    pub(crate) fn needed(&self) -> impl Iterator<Item = &'a Field> {
        let is_held = |part: Part| matches!(part, Part::Held | Part::Returned);
        let count = self.missing.iter().filter(|(part, _)| is_held(*part)).count();
        let all =
            self.needs_held || count == self.quantity.held.len() + self.quantity.returned.len();
        self.missing.iter().filter(move |(part, _)| all || !is_held(*part)).map(|(_, field)| *field)
    }

    /// The initial amount, if it and the free amount are known.
    fn initial(&self, account: Account) -> Option<i128> {
        self.quantity.free.as_ref().filter(|_| !self.lacks(Part::Free))?;
        match self.quantity.initial.as_ref()? {
            Initial::Amount(amount) => Some(*amount),
            Initial::Field(_) => (!self.lacks(Part::Initial)).then_some(account.initial),
        }
    }

    /// Whether the held amount is certainly outside the bounds. Missing fields are not negative,
    /// unless some step gives.
    fn is_outside(&mut self, held: i128, bounds: Bounds) -> bool {
        if bounds.contains(held)
            || self.quantity.held.is_empty() && self.quantity.returned.is_empty()
        {
            return false;
        }
        let [may_rise, may_fall] = [Part::Held, Part::Returned].map(|part| self.lacks(part));
        let is_explained = match self.quantity.give {
            0 if held < bounds.min => may_rise,
            0 => may_fall,
            _ => may_rise || may_fall,
        };
        self.needs_held |= is_explained;
        !is_explained
    }

    fn report(&self, object: &str, what: &str, tally: &mut AnomalyTally) {
        let quantity = format!("{}{}", self.quantity.name, of(object));
        let anomaly = || Anomaly {
            name: NAME.into(),
            key: (!object.is_empty()).then(|| object.into()),
            ops: self.states.iter().map(|(_, op)| *op).collect(),
            because: format!("{quantity} is not conserved: {what}"),
            evidence: self
                .states
                .iter()
                .map(|(state, _)| Evidence::Text(state.to_string()))
                .collect(),
            ..Anomaly::default()
        };
        tally.add(NAME, || {
            marks::labelled(anomaly(), format!("{} is not conserved", self.quantity.name))
        });
    }

    /// Checks what needs no effects: no free amount is negative, and free + held = initial.
    pub(crate) fn check_sum(&mut self, tally: &mut AnomalyTally) {
        let Some(field) = &self.quantity.free else { return };
        for (object, free) in &self.overdrawn {
            let what = format!("more was taken than there was, and `{field}` is {}", number(*free));
            self.report(object, &what, tally);
        }
        for (object, account @ Account { free, held, .. }) in self.accounts.clone() {
            let Some(initial) = self.initial(account) else { return };
            if self.is_outside(held, Bounds { min: initial - free, max: initial - free }) {
                let [initial, sum, free, held] = [initial, free + held, free, held].map(number);
                let what = format!(
                    "there was {initial}, but {free} is free and {held} is held, which is {sum}"
                );
                self.report(object, &what, tally);
            }
        }
    }

    /// Compares each object with its net amount. `source` precedes that amount in a sentence.
    pub(crate) fn check_net(
        &mut self,
        net: &BTreeMap<&str, Bounds>,
        source: &str,
        tally: &mut AnomalyTally,
    ) {
        let objects: BTreeSet<&str> =
            self.accounts.keys().copied().chain(net.keys().copied()).collect();
        for object in objects {
            let account = self.accounts.get(object).copied().unwrap_or_default();
            let net = net.get(object).copied().unwrap_or_default();
            if self.is_outside(account.held, net) {
                let what = format!("{source} {net}, but the state holds {}", number(account.held));
                self.report(object, &what, tally);
            } else if let Some((initial, field)) =
                self.initial(account).zip(self.quantity.free.as_ref())
                && !net.contains(initial - account.free)
            {
                let left = Bounds { min: initial - net.max, max: initial - net.min };
                let [initial, free] = [initial, account.free].map(number);
                let what = format!(
                    "there was {initial} and {source} {net}, but `{field}` is {free}, not {left}"
                );
                self.report(object, &what, tally);
            }
        }
    }

    /// Compares what is held of all objects with these bounds. `source` is a clause that justifies them.
    pub(crate) fn check_total(&mut self, bounds: Bounds, source: &str, tally: &mut AnomalyTally) {
        let held = self.accounts.values().map(|account| account.held).sum();
        if self.is_outside(held, bounds) {
            self.report(
                "",
                &format!("the state holds {} in all, but {source}", number(held)),
                tally,
            );
        }
    }
}
