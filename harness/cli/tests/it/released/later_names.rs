//! The names that later releases added for programs.

// 61b86b71
const _: () = {
    use danso::checkers::{
        AnyChecker, CHECKERS, CheckerSpec, accounting, find, hash_chain, kafka, locks, saga,
        shrink, verify,
    };
};
const _: () = {
    use danso::checkers::accounting::{BANK, BANK_NEGATIVE_BALANCES, LONG_FORK, SET, SET_FULL};
};
const _: () = {
    use danso::checkers::consistency::Consistency;
};
const _: () = {
    use danso::checkers::delivery::TOTAL_QUEUE;
};
const _: () = {
    use danso::checkers::hash_chain::{HASH_CHAIN, HashChain};
};
const _: () = {
    use danso::checkers::kafka::KAFKA;
};
const _: () = {
    use danso::checkers::locks::{LEADER, LOCK};
};
const _: () = {
    use danso::checkers::models::{append_log, counter, unique_ids};
};
const _: () = {
    use danso::checkers::saga::{SAGA_ORDERS, SagaStep};
};
const _: () = {
    use danso::target::{NodeError, RunNode, StopPolicy};
};
const _: () = {
    use danso::vocab::{
        DataFlow, IsolationLevel, IsolationLevels, LevelStatus, RegisterAccess, Ties, Timestamp,
        Wording, WorkerInfo,
    };
};
const _: () = {
    use danso::vocab::certificate::{
        Dependency, DependencyKind, Rejected, Removal, TxnCertificate, TxnCertifier, TxnProof,
    };
};
const _: () = {
    use danso::vocab::codec::history::{
        Disorder, FileFormat, MergeError, Order, ReadOptions, TimeUnit, read_merged, read_with,
    };
};
const _: () = {
    use danso::vocab::figure::OrderStep;
};
const _: () = {
    use danso::vocab::generator::WorkerInfo;
};
const _: () = {
    use danso::vocab::history::{MicroOp, MicroOpKind, MicroOps, ReadList, Ties, Wording};
};
const _: () = {
    use danso::vocab::isolation::{IsolationLevel, IsolationLevels, LevelStatus};
};
const _: () = {
    use danso::vocab::model::{DataFlow, RegisterAccess};
};
const _: () = {
    use danso::vocab::plan::LoadPlan;
};
const _: () = {
    use danso::vocab::time::parse_duration;
};
const _: () = {
    use danso::workloads::append::WORKLOAD;
};
const _: () = {
    use danso::workloads::batch::WORKLOAD;
};
const _: () = {
    use danso::workloads::broadcast::WORKLOAD;
};
const _: () = {
    use danso::workloads::cache::WORKLOAD;
};
const _: () = {
    use danso::workloads::counter::WORKLOAD;
};
const _: () = {
    use danso::workloads::crdt_counter::WORKLOAD;
};
const _: () = {
    use danso::workloads::crdt_set::WORKLOAD;
};
const _: () = {
    use danso::workloads::echo::WORKLOAD;
};
const _: () = {
    use danso::workloads::files::WORKLOAD;
};
const _: () = {
    use danso::workloads::g_set::WORKLOAD;
};
const _: () = {
    use danso::workloads::kafka::WORKLOAD;
};
const _: () = {
    use danso::workloads::leader::WORKLOAD;
};
const _: () = {
    use danso::workloads::ledger::WORKLOAD;
};
const _: () = {
    use danso::workloads::lock::WORKLOAD;
};
const _: () = {
    use danso::workloads::long_fork::WORKLOAD;
};
const _: () = {
    use danso::workloads::phantom::WORKLOAD;
};
const _: () = {
    use danso::workloads::queue::WORKLOAD;
};
const _: () = {
    use danso::workloads::register::WORKLOAD;
};
const _: () = {
    use danso::workloads::saga_orders::WORKLOAD;
};
const _: () = {
    use danso::workloads::set::WORKLOAD;
};
const _: () = {
    use danso::workloads::shop::WORKLOAD;
};
const _: () = {
    use danso::workloads::txn_list_append::WORKLOAD;
};
const _: () = {
    use danso::workloads::txn_rw_register::WORKLOAD;
};
const _: () = {
    use danso::workloads::unique_ids::WORKLOAD;
};
const _: () = {
    use danso::workloads::write_skew::WORKLOAD;
};

// 35cfd464
const _: () = {
    use danso::checkers::{lease, watch};
};
const _: () = {
    use danso::checkers::lease::{LEASE, Lease, MAX_EXPIRY_DELAY, is_renewed};
};
const _: () = {
    use danso::checkers::saga::{
        AmountFields, JournalEvent, RecordedEffects, SagaOutcome, SagaTable, Span, TableError,
    };
};
const _: () = {
    use danso::checkers::watch::{Change, Response, WATCH, Watch, WatchEvent, opened, responses};
};
const _: () = {
    use danso::target::{Destination, Startup, probed_primaries};
};
const _: () = {
    use danso::vocab::Marks;
};
const _: () = {
    use danso::vocab::codec::history::{CsvRow, Decoded, FieldRole};
};
const _: () = {
    use danso::vocab::history::Marks;
};
const _: () = {
    use danso::workloads::{
        is_optional, mix_without, promises_final_reads, standard_name, stored_params,
    };
};
const _: () = {
    use danso::workloads::closing::FinalRead;
};
const _: () = {
    use danso::workloads::lease::WORKLOAD;
};
const _: () = {
    use danso::workloads::saga::{
        ASK_OUTCOME, Environment, NAME, OUTCOME, PARAMS, SHARED_CLOCK, SHARED_DATA, SagaRun,
        service_reads, workload,
    };
};
const _: () = {
    use danso::workloads::watch::WORKLOAD;
};

// 82139489
const _: () = {
    use danso::checkers::late::{MISSING, PERMANENT, STATES, stat};
};
const _: () = {
    use danso::target::{Printed, Version};
};
const _: () = {
    use danso::vocab::codec::call_row::{CallRow, RowKind};
    use danso::vocab::codec::calls::{head, line, read};
    use danso::vocab::codec::saga_row::{RowResult, SagaRow};
};
const _: () = {
    use danso::workloads::late::{Repetition, Round, bound, measuring, repetition};
};
const _: fn(&mut danso::vocab::Rng) -> u64 = |rng| rng.shared_in_burst(|rng| rng.below(2));
const _: fn() -> std::process::ExitCode = danso::main;

// d3d07adc
const _: fn(&str, &std::collections::BTreeMap<String, danso::vocab::Value>) -> bool =
    danso::workloads::late::forbids_duplicates;

// 1d9f9a9b. `exports.txt` has all items of this release, with their types.
const _: () = {
    use danso::vocab::codec::mark::{Mark, MarkKind};
    use danso::workloads::late::converges;
    use danso::workloads::queue::{INFERS_ACK, leave_out};
    use danso::workloads::saga::SEPARATES_ITEMS;
};
const _: fn(danso::checkers::delivery::Delivery) -> danso::checkers::delivery::Delivery =
    |checker| checker.acknowledged_if_possible().without_dead_letters();
