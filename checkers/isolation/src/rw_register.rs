//! [`RwRegister`]: which isolation levels allow transactions on registers.

use danso_checkers_common::known::KnownOps;
use danso_checkers_common::limits::{CheckError, LimitExceeded};
use danso_checkers_common::spec::Spec;
use danso_vocab::{Checker, History, Limits, ParamSpec};

use crate::assumptions::Assumptions;
use crate::cases::{CycleCases, Evidence};
use crate::checker::{Isolation, ObjectModel, Transactional};
use crate::classes::{CycleBound, CycleClass, OrderKind};
use crate::decide::LevelDecider;
use crate::explain::add_ops;
use crate::graph::EdgeKinds;
use crate::ids::ValueId;
use crate::initial::{self, InitialValues};
use crate::levels::{self, LevelStatuses, level_prohibits};
use crate::list_append::fit;
use crate::local_anomaly::LocalAnomalyKind;
use crate::partial::{PartialGraph, Solution, search_order};
use crate::registers::{RegisterEvidence, RegisterVersions};
use crate::report::AnomalyCollector;
use crate::txns::{Mop, ObjectType, Txns};
use crate::{repeats, views};

/// Decides which isolation levels allow a history of transactions that read and write registers:
/// `txn [[w key value] [r key nil] …]`.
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
        RwRegister::make(params, assumptions, InitialValues::from_params(params))
    },
};

impl Transactional for RegisterObjects {
    const MODEL: ObjectModel = ObjectModel {
        name: NAME,
        decides: "transactions on registers are isolated from each other, as the required level demands",
        anomalies: &levels::REGISTER_ANOMALIES,
        bytes: 1_000,
        known: KnownOps {
            names: &["txn"],
            certain: &["missed-own-write", "internal", "future-read"],
            before: &["G1a", "G1b", "invented-value"],
        },
        fit,
        analyze,
        proofs: Some((ObjectType::Registers, analyze_distinct)),
    };
}

fn analyze(
    history: &History,
    assumptions: Assumptions,
    initial: &InitialValues,
    limits: &Limits,
    report: &mut AnomalyCollector<'_>,
) -> Result<LevelStatuses, CheckError> {
    let txns = Txns::with_initial(history, ObjectType::Registers, initial)?;
    let analysis = |txns: &Txns<'_>, report: &mut AnomalyCollector<'_>| {
        analyze_distinct(txns, assumptions, initial, limits, report)
    };
    repeats::analyze(&txns, &analysis, limits, report)
}

/// Checks transactions in which each value has at most one writer.
fn analyze_distinct(
    txns: &Txns<'_>,
    assumptions: Assumptions,
    initial: &InitialValues,
    limits: &Limits,
    report: &mut AnomalyCollector<'_>,
) -> Result<LevelStatuses, CheckError> {
    let registers = RegisterVersions::new(txns);
    let (partial, contradictions) = registers.partial_graph(assumptions);
    let evidence = RegisterEvidence::new(&registers, assumptions);
    for local in &registers.local_anomalies {
        report.local_anomaly(txns, local)?;
    }
    if initial.is_nil() {
        report.add_hint("invented-value", || hint(txns, &registers));
    }
    for local in &contradictions {
        report.anomaly(local.name(), || {
            let mut anomaly = local.explain(txns);
            let mut lines = Vec::new();
            for reason in evidence.contradiction(local.key) {
                add_ops(&mut anomaly, reason.witnesses.iter().map(|txn| evidence.op(*txn)));
                lines.push(reason.text);
            }
            anomaly.evidence.extend(lines.into_iter().map(danso_vocab::Evidence::Reasoning));
            anomaly
        });
    }
    let reads_from = || registers.reads_from(assumptions);
    let views = views::required(report.requirement(), &reads_from, &limits.stop);
    let greatest =
        |level: &str| CycleBound::all().filter(|b| level_prohibits(level, b.name())).last();
    let required = report.requirement().levels().filter_map(greatest);
    let wanted: Vec<CycleBound> = required.chain(search_order()).collect();
    let classification =
        partial.classify_until(&wanted, &|bound| report.ends_with(bound.name()), limits)?;
    report.stat("transactions", txns.len());
    let mut nodes = classification.graph.nodes();
    // The order of writes that no transaction read is only a guess.
    let reads = EdgeKinds::WR.union(EdgeKinds::RW);
    let is_tested = nodes
        .any(|node| classification.graph.successors(node).any(|(_, kind)| kind.intersects(reads)));
    let case = LevelDecider {
        classification,
        is_tested,
        evidence: &evidence,
        lost_update: &|order| lost_update(&registers.updates(assumptions), order, limits),
        reads_from: &reads_from,
        views,
    };
    case.decide(report, limits)
}

/// Cycles if every order of versions loses an update, given the dependencies where only those reads
/// count whose transaction then writes the register. One with one `rw` means that another transaction
/// wrote the register in between.
fn lost_update(
    updates: &PartialGraph,
    order: OrderKind,
    limits: &Limits,
) -> Result<Option<CycleCases>, LimitExceeded> {
    Ok(match updates.solve(CycleBound { class: CycleClass::GSingle, order }, limits)? {
        Solution::Unavoidable(cycles) => Some(updates.cases(&cycles)),
        Solution::Avoidable(_) => None,
    })
}

/// A hint at `--initial`, if the values that no transaction wrote can be those of the beginning.
fn hint(txns: &Txns<'_>, registers: &RegisterVersions<'_, '_>) -> Option<String> {
    let unwritten = registers
        .local_anomalies
        .iter()
        .filter(|local| local.kind == LocalAnomalyKind::InventedValue);
    let mops = txns.ids().flat_map(|txn| txns.mops(txn));
    let nil = mops.filter(|mop| matches!(mop, Mop::Read { value: ValueId::INITIAL, .. }));
    let reads = unwritten.map(|local| (local.key, local.value));
    let reads = reads.chain(nil.map(|mop| (mop.key(), ValueId::INITIAL)));
    initial::hint(reads.map(|(key, value)| (key, txns.value(value).into_owned())))
}
