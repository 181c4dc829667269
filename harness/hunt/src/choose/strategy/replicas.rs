//! [`ReplicaSearch`]: a rotating majority, long outages and restarts during them, and actions over slow links.
//!
//! **Rotating majority** needs a role with three nodes on this machine, none of them spared, and faults that
//! may overlap. A minority is cut off, held, delayed, paused or killed. After 3 to 20 acknowledged operations it
//! returns, and the nodes that have stayed longest leave. Only one node is in both majorities, so each has to
//! lead in turn, and clients read what it has in memory. Some runs kill that node at one of its next ten syncs,
//! cut links in one direction, or choose the minority at random.
//!
//! **Restarts while cut off.** A node restarts while its packets are dropped or its connections refused, and
//! stays so for 3 s after it is ready. Every second run instead waits for twice the start of the cluster, since
//! many nodes are never ready alone. With `schedule.failover`, the run begins with a longer outage of the
//! leader. An even number of nodes is also split into halves.
//!
//! **Actions over slow links.** Each action is performed while the leader's links are slow in one direction.
//! Up to 32 clients use one key at a time, unless the command line sets their number or `keys`.

use std::cmp::Ordering;
use std::time::Duration;

use danso_vocab::point::CallKind;
use danso_vocab::{Injection, Plan, Rng, Schedule};
use danso_workloads::register;

use super::{Request, Strategy, plain};
use crate::choose::scheduler::Gain;
use crate::experiment::Purpose;
use crate::experiment::run_kind::RunKind;
use crate::experiment::sequence::Sequencer;
use crate::keep::corpus::Corpus;
use crate::keep::tally::PointTally;
use crate::system::{Clients, FixedSettings, HuntedSystem};

/// The number of successive rotations that differ in their faults.
const STYLES: usize = 4;
/// The bounds of the load of a run.
const LOAD: (Duration, Duration) = (Duration::from_secs(5), Duration::from_secs(15));
/// How many choices of a test and its settings are drawn to find one with enough nodes.
const DRAWS: usize = 4;
/// So many runs take the values of each setting in order, before any are drawn.
const SELECTED: usize = 4;

#[derive(Clone, Copy, Default)]
struct Turn {
    /// The number of earlier runs of its kind.
    number: usize,
    /// As in [`FixedSettings`].
    values: Option<usize>,
    /// The test from which the turns are counted.
    first_mode: usize,
}

/// The rotations of the first pass that differ in their number of nodes.
fn first_sizes(system: &HuntedSystem) -> usize {
    1 + usize::from(system.sizes().count() > system.modes())
}

/// If the first test has registers, one that has not. The damage of a follower shows only when it
/// leads, and by then most registers are overwritten.
fn without_registers(system: &HuntedSystem) -> Option<usize> {
    let has_none = |mode: &usize| {
        system.spec(*mode).workload.as_deref().is_some_and(|name| name != register::WORKLOAD.name)
    };
    (0..system.modes()).find(has_none).filter(|mode| *mode > 0)
}

impl Turn {
    /// The first pass ends by repeating the first rotation without registers.
    fn of_rotation(self, system: &HuntedSystem) -> Turn {
        match (without_registers(system), self.number.cmp(&first_sizes(system))) {
            (Some(first_mode), Ordering::Equal) => Turn { number: 0, values: Some(0), first_mode },
            (Some(_), Ordering::Greater) => Turn { number: self.number - 1, ..self },
            _ => self,
        }
    }
}

/// The rotation of this turn; `None` if no majority can be chosen at will.
///
/// # Errors
/// If no plan can be drawn.
fn rotation(
    system: &HuntedSystem,
    tally: &PointTally,
    turn: Turn,
    left: Duration,
    rng: &mut Rng,
) -> anyhow::Result<Option<Plan>> {
    let syncs = |service: &str| {
        let mut own = tally.rows().filter(|(own, _, row)| *own == service && row.during_load);
        own.any(|(_, name, _)| {
            name.parse::<danso_vocab::point::Point>().is_ok_and(|it| it.call() == CallKind::Fsync)
        })
    };

    plan(system, (turn, Clients::Usual), left, rng, |it, load, rng| {
        it.rotation(turn.number % STYLES, &syncs, load, rng)
    })
}

/// The run of actions of this turn; `None` if no test has actions and allows delays.
///
/// # Errors
/// If no plan can be drawn.
fn slow_actions(
    system: &HuntedSystem,
    turn: Turn,
    left: Duration,
    rng: &mut Rng,
) -> anyhow::Result<Option<Plan>> {
    plan(system, (turn, Clients::OneKey), left, rng, |it, _, rng| it.slow_actions(rng))
}

/// The run of outages of this turn; `None` if the test allows none.
fn outages(
    system: &HuntedSystem,
    turn: Turn,
    time: Duration,
    rng: &mut Rng,
) -> anyhow::Result<Option<Plan>> {
    let mut plan = plan(system, (turn, Clients::Usual), LOAD.1, rng, |it, _, rng| {
        it.outages(turn.number, (system.start(), time), rng)
    })?;
    if let Some(Plan { load, schedule, .. }) = &mut plan {
        // The last fault ends the load, unless nodes do not become ready while they are cut off.
        load.time += schedule.injections.iter().map(|it| it.lasts).sum::<Duration>();
    }
    Ok(plan)
}

/// The first plan for whose cluster and load there are `faults`.
fn plan(
    system: &HuntedSystem,
    (Turn { number, values, first_mode }, clients): (Turn, Clients),
    left: Duration,
    rng: &mut Rng,
    faults: impl Fn(&Sequencer, Duration, &mut Rng) -> Result<Vec<Injection>, String>,
) -> anyhow::Result<Option<Plan>> {
    for turn in number..number + DRAWS {
        // Each test meets each style, and every third run has another number of nodes.
        let mode = (first_mode + turn + turn / STYLES) % system.modes();
        let size = if turn % 3 == 1 { 1 + turn / 3 } else { 0 };
        if system.is_single() || system.is_shared() {
            continue;
        }
        let mut plan = system.draw_load(
            mode,
            FixedSettings { size: Some(size), values },
            clients,
            &Rng::new(rng.bits()),
        )?;
        plan.load.rate = plan.load.rate.or(system.low_rate(mode, rng));
        plan.load.time = Duration::from_secs(left.as_secs()).clamp(LOAD.0, system.extended(LOAD.1));
        let sequencer =
            Sequencer::new(&plan, system.spec(mode), system.kinds_of(mode, plan.target.nodes()))?;
        let injections = faults(&sequencer, plan.load.time, rng).map_err(anyhow::Error::msg)?;
        if !injections.is_empty() {
            return Ok(Some(Plan { schedule: Schedule::new(injections), ..plan }));
        }
    }
    Ok(None)
}

/// See the [module](self).
#[derive(Default)]
pub(crate) struct ReplicaSearch {
    proposed: usize,
}

/// The run of this kind and turn; `None` if there is none, or the kind is that of another strategy.
fn draw(
    kind: RunKind,
    system: &HuntedSystem,
    corpus: &Corpus,
    turn: Turn,
    time: Duration,
    rng: &mut Rng,
) -> anyhow::Result<Option<Plan>> {
    match kind {
        RunKind::Rotation => rotation(system, &corpus.crash_points, turn, time, rng),
        RunKind::Outages => outages(system, turn, time, rng),
        RunKind::SlowActions => slow_actions(system, turn, time, rng),
        _ => Ok(None),
    }
}

impl ReplicaSearch {
    /// Whether a longer hunt of this system would ask for a run of this kind, and not in vain.
    pub(crate) fn has_run(kind: RunKind, system: &HuntedSystem, corpus: &Corpus) -> bool {
        !matches!(draw(kind, system, corpus, Turn::default(), LOAD.1, &mut Rng::new(0)), Ok(None))
    }
}

impl Strategy for ReplicaSearch {
    fn gain(&self, kind: RunKind, runs: usize, system: &HuntedSystem, _: &Corpus) -> Option<Gain> {
        Some(match kind {
            _ if !system.has_replicas() && kind != RunKind::SlowActions => return None,
            RunKind::Rotation
                if system.has_time_for_pass()
                    && runs
                        < first_sizes(system)
                            + usize::from(without_registers(system).is_some()) =>
            {
                Gain::Required
            }
            RunKind::Outages | RunKind::SlowActions if runs == 0 && system.has_time_for_pass() => {
                Gain::Required
            }
            RunKind::Rotation => Gain::untried_if(runs < 2 * STYLES),
            RunKind::Outages | RunKind::SlowActions => Gain::untried_if(runs < STYLES),
            _ => return None,
        })
    }

    fn propose(&mut self, request: &mut Request<'_>) -> anyhow::Result<Option<(Plan, Purpose)>> {
        let Request { kind, runs, time, system, corpus, rng, .. } = request;
        let turn = Turn {
            number: *runs,
            values: Some(self.proposed).filter(|it| *it < SELECTED),
            first_mode: 0,
        };
        let turn = if *kind == RunKind::Rotation { turn.of_rotation(system) } else { turn };
        let plan = draw(*kind, system, corpus, turn, *time, rng)?;
        self.proposed += usize::from(plan.is_some() && turn.first_mode == 0);
        Ok(plan.map(plain))
    }
}

#[cfg(test)]
mod tests {
    use danso_runner::plan::options::TestOptions;
    use danso_runner::shrink::test_file;

    use super::*;

    fn rotated(set: &[&str], number: usize) -> Option<Plan> {
        let test = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/examples/kv.toml").to_owned();
        let (faults, set) =
            (Some("pause".to_owned()), set.iter().map(ToString::to_string).collect());
        let options =
            TestOptions { test, faults, set, processes: Some(4), ..TestOptions::default() };
        let system = HuntedSystem::new(&options).unwrap();
        rotation(
            &system,
            &PointTally::default(),
            Turn { number, ..Turn::default() },
            LOAD.1,
            &mut Rng::new(1),
        )
        .unwrap()
    }

    #[test]
    fn each_node_leaves_the_majority_in_turn() {
        let all = rotated(&[], 0).unwrap().schedule.injections;
        let away: Vec<_> = all.iter().map(|it| &it.fault.nodes).collect();
        assert!(away.len() > 3 && away.windows(3).all(|it| it[0] != it[1] && it[0] != it[2]));
    }

    #[test]
    fn both_can_be_planned_with_roles_and_actions_on_any_network() {
        let dir = tempfile::tempdir().unwrap();
        let test = dir.path().join("t.toml").display().to_string();
        let text = "workload = 'register'\nfaults = 'auto'\nactions.compact.run = 'GET http://{addr}/'\n\
            client = { kind = 'command', command = ['true'], role = 'web' }\n\
            [target]\nkind = 'process'\ncommand = ['true']\nready = 'tcp {addr}'\n\
            role = [{ name = 'web', nodes = 1 }, { name = 'db', nodes = 4 }]";
        std::fs::write(&test, text).unwrap();
        for set in ["network=auto", "network=proxy", "schedule.spare=web"] {
            let options = TestOptions {
                test: test.clone(),
                set: vec![set.to_owned()],
                ..TestOptions::default()
            };
            let (system, rng) = (HuntedSystem::new(&options).unwrap(), &mut Rng::new(1));
            for number in 0..3 * STYLES {
                assert!(
                    rotation(
                        &system,
                        &PointTally::default(),
                        Turn { number, ..Turn::default() },
                        LOAD.1,
                        rng
                    )
                    .unwrap()
                    .is_some(),
                    "{set}"
                );
            }
            assert!(
                slow_actions(&system, Turn::default(), LOAD.1, rng).unwrap().is_some(),
                "{set}"
            );
        }
    }

    #[test]
    fn a_node_restarts_while_it_is_cut_off_and_an_outage_outlasts_any_failover() {
        let test = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/examples/kv.toml").to_owned();
        let (faults, set) =
            (Some("partition,kill".to_owned()), vec!["schedule.failover=70s".to_owned()]);
        let system =
            HuntedSystem::new(&TestOptions { test, faults, set, ..TestOptions::default() })
                .unwrap();
        let plan = outages(&system, Turn::default(), LOAD.1, &mut Rng::new(1)).unwrap().unwrap();
        let all = &plan.schedule.injections;
        assert!(Duration::from_secs(70) < all[0].lasts && all[0].lasts < plan.load.time);
        let kinds: Vec<_> = all
            .iter()
            .map(|it| it.fault.args.get("mode").and_then(|it| it.str()).unwrap_or(&it.fault.kind))
            .collect();
        assert_eq!(kinds[1..], ["kill", "reject", "kill", "drop"]);
    }

    #[test]
    fn rotations_and_outages_can_be_written_as_tests() {
        let (test, faults) = ("raft-kv".to_owned(), Some("partition,hold,kill,delay".to_owned()));
        let system =
            HuntedSystem::new(&TestOptions { test, faults, ..TestOptions::default() }).unwrap();
        let (dir, rng) = (tempfile::tempdir().unwrap(), &mut Rng::new(1));
        for number in 0..STYLES {
            let turn = Turn { number, ..Turn::default() };
            let rotation = plan(&system, (turn, Clients::Usual), LOAD.0, rng, |it, load, rng| {
                it.rotation(number, &|_| true, load, rng)
            });
            for plan in [rotation, outages(&system, turn, LOAD.1, rng)] {
                let plan = plan.unwrap().unwrap();
                let written = test_file::write(&plan, None, &dir.path().join("t.toml"), &[]);
                assert!(written.is_ok(), "{written:?}: {:?}", plan.schedule);
            }
        }
    }

    #[test]
    fn the_first_rotation_is_repeated_without_registers() {
        let dir = tempfile::tempdir().unwrap();
        for (name, rest) in
            [("register", "hunt.also = ['txn-list-append.toml']"), ("txn-list-append", "")]
        {
            let text = format!("workload = '{name}'\ntarget.kind = 'raft-kv'\n{rest}");
            std::fs::write(dir.path().join(format!("{name}.toml")), text).unwrap();
        }
        let test = dir.path().join("register.toml").display().to_string();
        let system = HuntedSystem::new(&TestOptions { test, ..TestOptions::default() }).unwrap();
        let workloads = [0, first_sizes(&system)].map(|number| {
            let turn = Turn { number, ..Turn::default() }.of_rotation(&system);
            assert_eq!(turn.number, 0);
            let plan = rotation(&system, &PointTally::default(), turn, LOAD.0, &mut Rng::new(1));
            plan.unwrap().unwrap().workload.name
        });
        assert_eq!(workloads, ["register", "txn-list-append"]);
    }

    #[test]
    fn a_rotation_obeys_the_test() {
        for number in 0..STYLES {
            let plan = rotated(&[], number).unwrap();
            assert!(plan.schedule.injections.iter().all(|it| it.fault.kind == "pause"));
            assert_eq!(plan.load.workers(), 4);
        }
        for limit in ["schedule.keep-quorum=true", "schedule.spare=n1", "target.nodes=2"] {
            assert_eq!(rotated(&[limit], 0), None, "{limit}");
        }
    }
}
