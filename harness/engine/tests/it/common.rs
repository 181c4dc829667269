//! Runs of three nodes that are shell scripts.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use danso_engine::Setup;
use danso_engine::nemesis::{DrawContext, Request, draw};
use danso_engine::record::progress::{Interrupt, Monitor};
use danso_engine::record::run_dir::RunDir;
use danso_engine::target::capabilities::Capabilities;
use danso_engine::target::parts::TargetParts;
use danso_engine::target::{NodeCommand, Target};
use danso_import::jsonl;
use danso_sandbox::network::{self, Backend, Choice, Spec};
use danso_vocab::plan::{LoadPlan, Rules, TargetPlan, WorkloadPlan};
use danso_vocab::{Call, Generator, History, NodeId, Plan, Rng, Schedule, Step, Value};

/// How long runs wait for pending operations and for recovery.
const DEADLINE: Duration = Duration::from_secs(3);

/// The command of a node that runs a script.
pub(crate) fn shell(script: &str, env: Vec<(String, String)>) -> NodeCommand {
    let args = vec!["-c".to_owned(), script.to_owned()];
    NodeCommand { program: "/bin/sh".into(), args, env, ..NodeCommand::default() }
}

/// Calls a function this many times.
pub(crate) struct Calls(pub(crate) &'static str, pub(crate) u32);

impl Generator for Calls {
    fn next(&mut self, _: &mut Rng) -> Step {
        match self.1.checked_sub(1) {
            Some(left) => {
                self.1 = left;
                Step::Invoke(Call::new(self.0, ()))
            }
            None => Step::Done,
        }
    }
}

/// A run.
pub(crate) struct Run<'a> {
    pub(crate) name: &'a str,
    /// The kind of each fault, and its arguments.
    pub(crate) faults: &'a [(&'a str, Vec<(&'a str, Value)>)],
    /// For what the arguments leave open.
    pub(crate) seed: u64,
    pub(crate) time: Duration,
    pub(crate) timeout: Duration,
    pub(crate) workers: u64,
    /// The calls of each worker during the load.
    pub(crate) load: (&'static str, u32),
    /// Its calls after all faults are healed.
    pub(crate) closing: (&'static str, u32),
}

impl Run<'_> {
    pub(crate) fn plan(&self) -> Plan {
        let nodes = NodeId::all(3);
        let capabilities = Capabilities::new(Backend::None, true, Vec::new());
        let context = DrawContext { nodes: &nodes, capabilities: &capabilities, load: self.time };
        let mut injections = Vec::new();
        for (kind, args) in self.faults {
            let args = args.iter().map(|(k, v)| ((*k).to_owned(), v.clone())).collect();
            let request = Request { kind: (*kind).to_owned(), args };
            injections.extend(draw(&request, &context, &mut Rng::new(self.seed)).unwrap());
        }
        let rules = Rules { deadline: DEADLINE, ..Rules::default() };
        let target = TargetPlan {
            name: self.name.to_owned(),
            options: Default::default(),
            seeds: vec![1, 2, 3],
        };
        let workload = WorkloadPlan { name: "none".to_owned(), params: Default::default() };
        let load = LoadPlan {
            rate: None,
            time: self.time,
            timeout: self.timeout,
            streams: (1..=self.workers).collect(),
            resilience: Default::default(),
        };
        Plan {
            seed: 1,
            network: "none".to_owned(),
            schedule: Schedule::new(injections),
            rules,
            ..Plan::new(self.name, target, workload, load)
        }
    }

    pub(crate) fn setup(&self, run_dir: &RunDir, target: impl Target + 'static) -> Setup {
        let spec = Spec::new(NodeId::all(3), vec![7000]);
        let ((f, count), (last, closing)) = (self.load, self.closing);
        Setup {
            pairs: None,
            rehearsal: None,
            records_spellings: false,
            obligations: danso_liveness::Obligations::new(&self.plan()),
            with_key: None,
            identify: None,
            connect: None,
            target: TargetParts::from_target(Arc::new(target)),
            network: network::prepare(Choice::None).unwrap().open(&spec).unwrap(),
            run_dir: run_dir.clone(),
            exe: env!("CARGO_BIN_EXE_danso-engine-internal").into(),
            load: Box::new(move |_| Box::new(Calls(f, count))),
            closing: Box::new(move |_, _| Box::new(Calls(last, closing))),
            closing_timeout: danso_engine::run::CLOSING_TIMEOUT,
            closing_has_own_wait: false,
            late: None,
            inspection: Arc::default(),
            reads: ["peek".into()].into(),
            interrupt: Interrupt::default(),
            observer: None,
            stop_load: Interrupt::default(),
            load_ops: 0,
            expected_calls: [].into(),
            monitor: Arc::new(Monitor::default()),
        }
    }
}

/// A new run folder in `dir`.
pub(crate) fn run_dir(dir: &Path, name: &str) -> RunDir {
    RunDir::create(dir, name, "now").unwrap()
}

/// The history that a run has recorded.
pub(crate) fn recorded(run_dir: &RunDir) -> History {
    let bytes = std::fs::read(run_dir.history()).unwrap();
    jsonl::read(&bytes, jsonl::Tail::Strict).unwrap().history
}
