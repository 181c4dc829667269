//! [`RwRegister`]: which isolation levels allow transactions on registers.

use danso_checkers_common::known::Known;
use danso_checkers_common::spec::Spec;
use danso_vocab::{Checker, History, Limits, ParamSpec};

use super::checker::{Isolation, Model, Transactional};
use super::classes::{Bound, Class, Order};
use super::cycles::Path;
use super::decide::Case;
use super::graph::Kinds;
use super::levels::{self, Standing, level_prohibits};
use super::list_append::fit;
use super::open::{Link, Open, Settled, Undecided, every};
use super::reach::Stopped;
use super::registers::{Assumptions, Registers};
use super::report::{LATE, Report};
use super::txns::{Mop, Objects, Txns};

/// Decides which isolation levels allow a history of transactions that read and write registers:
/// `txn [[w key value] [r key nil] …]`. No value that is read was
/// written to its register twice.
pub type RwRegister = Isolation<RegisterObjects>;

/// Registers that are read and written.
#[derive(Clone, Debug, Default)]
pub struct RegisterObjects;

const NAME: &str = "rw-register";

const fn assumption(name: &'static str, about: &'static str) -> ParamSpec {
    ParamSpec { name, about, default: || false.into() }
}

const PARAMS: &[ParamSpec] = &{
    let [consistency, models, anomalies] = levels::PARAMS else { panic!() };
    [
        *consistency,
        *models,
        *anomalies,
        assumption("linearizable-keys", "assume that each register on its own is linearizable"),
        assumption("sequential-keys", "assume that each one is sequentially consistent"),
        assumption("wfr-keys", "assume that a transaction installs later versions than it read"),
    ]
};

/// The checker `rw-register`.
pub const RW_REGISTER: Spec<dyn Checker> = Spec {
    name: NAME,
    about: "txn [[w k v] [r k nil] …]: transactions on registers satisfy their isolation level",
    params: PARAMS,
    make: |params| {
        let assumptions = Assumptions {
            sequential_keys: params.flag("sequential-keys")?,
            linearizable_keys: params.flag("linearizable-keys")?,
            wfr_keys: params.flag("wfr-keys")?,
        };
        RwRegister::make(params, assumptions)
    },
};

impl Transactional for RegisterObjects {
    const MODEL: Model = Model {
        name: NAME,
        decides: "transactions on registers are isolated from each other, as the required level demands",
        anomalies: &levels::REGISTER_ANOMALIES,
        bytes: 1_000,
        known: Known {
            names: &["txn"],
            certain: &["internal", "future-read"],
            before: &["G1a", "G1b", "invented-value"],
        },
        fit,
        examine,
        proofs: Some(Objects::Registers),
    };
}

fn examine(
    history: &History,
    assumptions: Assumptions,
    limits: &Limits,
    report: &mut Report<'_>,
) -> Result<Standing, String> {
    let txns = Txns::new(history, Objects::Registers)?;
    let registers = Registers::new(&txns);
    let (open, contradictions) = registers.open(assumptions);
    for fault in registers.faults.iter().chain(&contradictions) {
        report.fault(&txns, fault)?;
    }
    if let Some((value, one, two)) = registers.ambiguous {
        return Err(format!(
            "{} was written twice ({} and {}), so reads do not show which of the two they saw",
            txns.value(value),
            txns.op(one).id(),
            txns.op(two).id()
        ));
    }
    let greatest = |level: &str| Bound::all().filter(|b| level_prohibits(level, b.name())).last();
    let required = report.requirement().levels().filter_map(greatest);
    let wanted: Vec<Bound> = required.chain(every()).collect();
    let judged = open.judge(&wanted, limits).map_err(|Stopped| LATE.to_owned())?;
    report.stat("transactions", txns.len());
    let mut nodes = 0..judged.graph.len() as u32;
    // The order of writes that no transaction read is only a guess.
    let reads = Kinds::WR.and(Kinds::RW);
    let is_tested = nodes.any(|node| judged.graph.next(node).any(|(_, kind)| kind.has(reads)));
    let case = Case {
        txns: &txns,
        judged,
        is_tested,
        why: &|from, to, kind| why(&txns, from, to, kind),
        lost_update: &|| lost_update(&registers.updates(assumptions), limits),
        flow: &|| registers.flow(assumptions),
    };
    case.decide(report, limits)
}

/// A cycle if every order of versions loses an update, given the dependencies where only those reads
/// count whose transaction then writes the register. One with one `rw` means that another transaction
/// wrote the register in between.
fn lost_update(updates: &Open, limits: &Limits) -> Result<Option<Path>, Undecided> {
    let bound = Bound { class: Class::GSingle, order: Order::Data };
    let Settled::Unavoidable(cycles) = updates.settle(bound, limits)? else { return Ok(None) };
    let is_lost = |cycle: &&Vec<Link>| cycle.iter().any(|link| link.kind.has(Kinds::RW));
    let cycle = cycles.iter().find(is_lost).or(cycles.first()).into_iter().flatten();
    Ok(Some(cycle.map(|link| (link.from, link.kind)).collect()))
}

/// Why one transaction depends on another.
fn why(txns: &Txns<'_>, from: u32, to: u32, kind: Kinds) -> String {
    let (a, b) = (txns.op(from).id(), txns.op(to).id());
    let written = |txn: u32, key: u32| {
        let last =
            txns.mops(txn).iter().rev().find(|mop| mop.key() == key && mop.written().is_some());
        last.and_then(|mop| mop.written()).map(|value| txns.value(value))
    };
    let reads = |txn: u32| {
        txns.mops(txn).iter().filter_map(|mop| match *mop {
            Mop::Read { key, value } => Some((key, value)),
            _ => None,
        })
    };
    let found = match kind {
        Kinds::WR => reads(to).find_map(|(key, value)| {
            let is_source = txns.mops(from).contains(&Mop::Write { key, value });
            is_source.then(|| {
                format!("{b} read {} from {}, which {a} wrote", txns.value(value), txns.key(key))
            })
        }),
        Kinds::RW => reads(from).find_map(|(key, value)| {
            let (later, value) = (written(to, key)?, txns.value(value));
            let key = txns.key(key);
            (later != value)
                .then(|| format!("{a} read {value} from {key}, which {b} set to {later}"))
        }),
        _ => txns.mops(to).iter().find_map(|mop| {
            let (later, earlier) = (txns.value(mop.written()?), written(from, mop.key())?);
            Some(format!(
                "{b} set {} to {later} after {a} set it to {earlier}",
                txns.key(mop.key())
            ))
        }),
    };
    found.unwrap_or_else(|| format!("{b} depends on {a}"))
}
