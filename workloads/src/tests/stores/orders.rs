//! A store whose sagas are over when their order returns.

use std::collections::BTreeMap;
use std::rc::Rc;

use danso_vocab::{Call, NodeId, Outcome, Time, Value};

use super::{Store, field, int};

/// Each service with its step.
const STEPS: [(&str, &str); 3] =
    [("inventory", "reserve"), ("payment", "charge"), ("shipping", "arrange")];

const COORDINATOR: &str = "coordinator";

/// The initial stock of each item, and the initial balance of each customer.
const INITIAL: i64 = 1_000_000;

/// An order that cannot be fulfilled is aborted before its first step.
#[derive(Clone, Default)]
pub(crate) struct Orders {
    journals: BTreeMap<&'static str, Vec<Rc<Value>>>,
}

impl Orders {
    fn journal(&self, service: &str) -> &[Rc<Value>] {
        self.journals.get(service).map_or(&[], Vec::as_slice)
    }

    /// Adds an entry with the fields of the order and these.
    fn record(&mut self, service: &'static str, order: &Value, fields: &[(&str, &str)]) {
        let mut entry = order.map().unwrap().clone();
        entry.extend(fields.iter().map(|(name, word)| ((*name).to_owned(), (*word).into())));
        entry.insert("after".to_owned(), (self.journal(COORDINATOR).len() as i64).into());
        self.journals.entry(service).or_default().push(Rc::new(Value::Map(entry)));
    }

    fn order(&mut self, order: &Value) -> Value {
        let commits = field(order, "item") != "unicorn".into()
            && field(order, "address") != "nowhere".into()
            && int(order, "amount") <= INITIAL;
        self.record(COORDINATOR, order, &[("kind", "begin")]);
        for (service, step) in STEPS.into_iter().filter(|_| commits) {
            self.record(service, order, &[("kind", "apply"), ("step", step)]);
            let done = [("kind", "done"), ("step", step), ("action", "apply")];
            self.record(COORDINATOR, order, &done);
        }
        let (decision, outcome) =
            if commits { ("commit", "committed") } else { ("abort", "aborted") };
        self.record(COORDINATOR, order, &[("kind", "decide"), ("outcome", decision)]);
        self.record(COORDINATOR, order, &[("kind", "end"), ("outcome", outcome)]);
        Value::from_entries([("outcome", outcome.into())])
    }

    fn state(&self, service: &str) -> Value {
        let journal = self.journal(service);
        let length = Value::Int(journal.len() as i64);
        let (object, amount, free, held, unused) = match service {
            "inventory" => ("item", "quantity", "stock", "sold", "reserved"),
            "payment" => ("customer", "amount", "accounts", "charged", "refunded"),
            _ => return Value::from_entries([("shipments", length.clone()), ("journal", length)]),
        };
        let mut taken = BTreeMap::<String, i64>::new();
        for entry in journal {
            *taken.entry(field(entry, object).to_string()).or_default() += int(entry, amount);
        }
        let each = |of: fn(i64) -> i64| {
            Value::Map(taken.iter().map(|(name, sum)| (name.clone(), of(*sum).into())).collect())
        };
        Value::from_entries([
            ("initial", each(|_| INITIAL)),
            (free, each(|taken| INITIAL - taken)),
            (held, each(|taken| taken)),
            (unused, each(|_| 0)),
            ("journal", length),
        ])
    }
}

impl Store for Orders {
    fn apply(&mut self, call: &Call, _: NodeId, _: Time) -> Outcome {
        Outcome::Ok(match &*call.f {
            "order" => self.order(&call.arg),
            "state" => self.state(call.arg.str().unwrap()),
            _ => {
                let journal = self.journal(&field(&call.arg, "service").to_string());
                let page = journal.iter().skip(int(&call.arg, "from") as usize);
                Value::List(page.map(|entry| Value::clone(entry)).collect())
            }
        })
    }
}
