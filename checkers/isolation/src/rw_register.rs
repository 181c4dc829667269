//! [`RwRegister`]: which isolation levels allow transactions on registers.

use danso_checkers_common::known::Known;
use danso_checkers_common::spec::Spec;
use danso_vocab::{Checker, History, Limits, ParamSpec};

use super::cases::{Cases, Evidence};
use super::checker::{Isolation, Model, Transactional};
use super::classes::{Bound, Class, Order};
use super::decide::Case;
use super::explain::name_also;
use super::faults::FaultKind;
use super::graph::Kinds;
use super::initial::{self, Initial};
use super::levels::{self, Standing, level_prohibits};
use super::list_append::fit;
use super::open::{Open, Settled, Undecided, every};
use super::reach::Stopped;
use super::registers::{Assumptions, RegisterEvidence, Registers};
use super::report::{LATE, Report};
use super::txns::{Mop, NIL_VALUE, Objects, Txns};
use super::views;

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
        initial::PARAM,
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
        RwRegister::make(params, assumptions, Initial::from_params(params))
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
            certain: &["missed-own-write", "internal", "future-read"],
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
    initial: &Initial,
    limits: &Limits,
    report: &mut Report<'_>,
) -> Result<Standing, String> {
    let txns = Txns::with_initial(history, Objects::Registers, initial)?;
    let registers = Registers::new(&txns);
    let (open, contradictions) = registers.open(assumptions);
    let evidence = RegisterEvidence::new(&registers, assumptions);
    for fault in &registers.faults {
        report.fault(&txns, fault)?;
    }
    if initial.is_nil() {
        report.advise("invented-value", || hint(&txns, &registers));
    }
    for fault in &contradictions {
        report.anomaly(fault.name(), || {
            let mut anomaly = fault.explain(&txns);
            for reason in evidence.contradiction(fault.key) {
                name_also(&mut anomaly, reason.witnesses.iter().map(|txn| evidence.op(*txn)));
                anomaly.explain.push(reason.words);
            }
            anomaly
        });
    }
    if let Some((value, one, two)) = registers.ambiguous {
        return Err(format!(
            "{} was written twice ({} and {}), so reads do not show which of the two they saw",
            txns.value(value),
            txns.op(one).id(),
            txns.op(two).id()
        ));
    }
    let flow = || registers.flow(assumptions);
    let views = views::required(report.requirement(), &flow, &limits.stop);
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
        judged,
        is_tested,
        evidence: &evidence,
        lost_update: &|order| lost_update(&registers.updates(assumptions), order, limits),
        flow: &flow,
        views,
    };
    case.decide(report, limits)
}

/// Cycles if every order of versions loses an update, given the dependencies where only those reads
/// count whose transaction then writes the register. One with one `rw` means that another transaction
/// wrote the register in between.
fn lost_update(updates: &Open, order: Order, limits: &Limits) -> Result<Option<Cases>, Undecided> {
    Ok(match updates.settle(Bound { class: Class::GSingle, order }, limits)? {
        Settled::Unavoidable(cycles) => Some(updates.cases(&cycles)),
        Settled::Avoidable(_) => None,
    })
}

/// A hint at `--initial`, if the values that no transaction wrote can be those of the beginning.
fn hint(txns: &Txns<'_>, registers: &Registers<'_, '_>) -> Option<String> {
    let unwritten = registers.faults.iter().filter(|fault| fault.kind == FaultKind::Unwritten);
    let mops = (0..txns.len() as u32).flat_map(|txn| txns.mops(txn));
    let nil = mops.filter(|mop| matches!(mop, Mop::Read { value: NIL_VALUE, .. }));
    let reads = unwritten.map(|fault| (fault.key, fault.value));
    let reads = reads.chain(nil.map(|mop| (mop.key(), NIL_VALUE)));
    initial::hint(reads.map(|(key, value)| (key, txns.value(value).into_owned())))
}
