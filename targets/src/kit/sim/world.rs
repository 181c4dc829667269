//! The simulated world and its event loop.

mod injection;

use std::collections::{BTreeMap, BTreeSet};

use danso_vocab::{History, NodeId, Rng};

use super::super::http::{Request, Response};
use super::super::{Boot, Input, Node, Now, Ticket};
use super::clients::{Client, Recorder, SimWorkload};
use super::disk::Disk;
use super::faults::Fault;
use super::scenario::{Conditions, Output, RandomFaults, Scenario};
use super::{MS, to_json};

/// The number of events between two checks of the whole cluster.
const CHECK_INTERVAL: u64 = 64;

/// The parameters of a world.
#[derive(Clone, Copy, Debug)]
pub(crate) struct SimConfig<S> {
    pub(crate) seed: u64,
    pub(crate) nodes: u16,
    pub(crate) settings: S,
    pub(crate) clients: usize,
    /// How long faults are injected, in ns. Then everything is healed. 0 for none at all.
    pub(crate) fault_time: u64,
}

enum Event {
    Message {
        from: usize,
        to: usize,
        json: String,
    },
    Request {
        to: usize,
        ticket: u64,
        request: Request,
    },
    /// `None`: the node is down.
    Answer {
        ticket: u64,
        response: Option<Response>,
    },
    /// A node processes the inputs it has received since its start with this number.
    Flush(usize, u32),
    ClientTurn(usize),
    DrawFault,
    Inject(Fault),
    HealPartition(u64),
    Start(usize),
    EndFaults,
    EndLoad,
}

struct Server<N> {
    node: Option<N>,
    disk: Disk,
    starts: u32,
    started_at: u64,
    paused_until: u64,
    /// When it next processes its inputs.
    flush_at: u64,
    /// The offset of its wall clock.
    skew: u64,
    /// The requests that it has not answered yet.
    tickets: BTreeSet<Ticket>,
}

struct World<'s, N: Node, W> {
    config: SimConfig<N::Settings>,
    scenario: &'s mut dyn Scenario<N>,
    conditions: Conditions,
    workload: W,
    rng: Rng,
    now: u64,
    queue: BTreeMap<(u64, u64), Event>,
    queued: u64,
    servers: Vec<Server<N>>,
    clients: Vec<Client>,
    recorder: Recorder,
    /// The client that waits for each ticket.
    waiting: BTreeMap<u64, usize>,
    /// The links that are cut, by the number of their partition.
    cuts: BTreeMap<u64, Vec<(usize, usize)>>,
    partitions: u64,
    healed: bool,
}

/// Runs a world with random faults to its end and returns the history of its clients, and how many
/// calls succeeded.
///
/// # Errors
/// If the cluster does not serve its clients again when everything is healed.
pub(crate) fn run<N: Node<Settings: Clone>, W: SimWorkload>(
    config: SimConfig<N::Settings>,
    workload: W,
) -> Result<(History, u64), String> {
    run_scenario::<N, W>(config, workload, &mut RandomFaults)
}

/// Runs a world like [`run`], with the faults and invariants of `scenario`.
///
/// # Errors
/// As for [`run`], and if an invariant is violated.
pub(crate) fn run_scenario<N: Node<Settings: Clone>, W: SimWorkload>(
    config: SimConfig<N::Settings>,
    workload: W,
    scenario: &mut dyn Scenario<N>,
) -> Result<(History, u64), String> {
    let mut rng = Rng::new(config.seed);
    let conditions = scenario.conditions(&mut rng);
    let nodes = usize::from(config.nodes);
    let servers = (0..nodes).map(|_| Server {
        node: None,
        disk: Disk::new(conditions.real_disks),
        starts: 0,
        started_at: 0,
        paused_until: 0,
        flush_at: 0,
        skew: rng.below(2_000 * MS),
        tickets: BTreeSet::new(),
    });
    let servers = servers.collect();
    let mut world = World::<N, W> {
        scenario,
        conditions,
        workload,
        rng,
        now: 0,
        queue: BTreeMap::new(),
        queued: 0,
        servers,
        clients: (0..config.clients).map(|c| Client::new(c, nodes)).collect(),
        recorder: Recorder::new(config.clients),
        waiting: BTreeMap::new(),
        cuts: BTreeMap::new(),
        partitions: 0,
        healed: config.fault_time == 0,
        config,
    };
    world.run()?;
    Ok((world.recorder.history.finish(), world.recorder.succeeded))
}

impl<N: Node<Settings: Clone>, W: SimWorkload> World<'_, N, W> {
    fn run(&mut self) -> Result<(), String> {
        (0..self.servers.len()).for_each(|i| self.start(i));
        for client in 0..self.clients.len() {
            self.schedule(self.clients[client].turn_at, Event::ClientTurn(client));
        }
        self.schedule(300 * MS, Event::DrawFault);
        let end = self.config.fault_time;
        self.schedule(end, Event::EndFaults);
        self.schedule(end + self.conditions.recovery, Event::EndLoad);
        let (mut is_closing, mut handled) = (false, 0_u64);
        while let Some(((at, _), event)) = self.queue.pop_first() {
            self.now = at;
            self.handle(event)?;
            handled += 1;
            if handled.is_multiple_of(CHECK_INTERVAL) {
                let nodes: Vec<&N> = self.servers.iter().filter_map(|s| s.node.as_ref()).collect();
                self.scenario.check_cluster(&nodes)?;
            }
            if self.clients.iter().all(Client::is_done) {
                if is_closing {
                    return Ok(());
                }
                // The final calls read the results of all others.
                is_closing = true;
                self.clients[0].close(self.workload.closing());
                self.clients[0].turn_at = at;
                self.schedule(at, Event::ClientTurn(0));
            }
            if self.now > end + 60_000 * MS {
                break;
            }
        }
        let status = self.servers.iter().map(|s| match &s.node {
            Some(node) => node.status().to_string(),
            None => "down".to_owned(),
        });
        let status: Vec<String> = status.collect();
        Err(format!("no client is served although everything is healed: {}", status.join("\n  ")))
    }

    fn schedule(&mut self, at: u64, event: Event) {
        self.queued += 1;
        self.queue.insert((at.max(self.now), self.queued), event);
    }

    fn handle(&mut self, event: Event) -> Result<(), String> {
        match event {
            Event::Message { from, to, .. } if self.is_cut(from, to) => {}
            Event::Flush(i, start)
                if self.servers[i].starts != start || self.servers[i].flush_at != self.now => {}
            Event::Message { to, .. } | Event::Request { to, .. } | Event::Flush(to, _)
                if self.servers[to].paused_until > self.now =>
            {
                self.postpone(to, event);
            }
            Event::Message { from, to, json } => {
                let message = serde_json::from_str(&json).expect("a message is JSON");
                self.step(to, Input::Message(NodeId(from as u16 + 1), message));
            }
            Event::Request { to, ticket, .. } if self.servers[to].node.is_none() => {
                self.schedule(self.now + MS, Event::Answer { ticket, response: None });
            }
            Event::Request { to, ticket, request } => {
                self.servers[to].tickets.insert(Ticket(ticket));
                self.step(to, Input::Request(Ticket(ticket), request));
            }
            Event::Answer { ticket, response } => self.answer(ticket, response),
            Event::Flush(i, _) => self.flush(i)?,
            Event::ClientTurn(client) => self.client_turn(client),
            Event::DrawFault => self.draw_fault(),
            Event::Inject(fault) => self.inject(fault),
            Event::HealPartition(number) => drop(self.cuts.remove(&number)),
            Event::Start(i) => self.start(i),
            Event::EndFaults => self.end_faults(),
            Event::EndLoad => self.end_load(),
        }
        Ok(())
    }

    fn is_cut(&self, from: usize, to: usize) -> bool {
        self.cuts.values().flatten().any(|link| *link == (from, to))
    }

    /// Postpones an event of a paused node until it resumes.
    fn postpone(&mut self, node: usize, event: Event) {
        let server = &mut self.servers[node];
        let until = server.paused_until;
        if server.flush_at == self.now && matches!(event, Event::Flush(..)) {
            server.flush_at = until;
        }
        self.schedule(until, event);
    }

    fn clocks(&self, i: usize) -> Now {
        let server = &self.servers[i];
        Now { mono: self.now - server.started_at, wall: self.now + server.skew }
    }

    fn start(&mut self, i: usize) {
        if self.servers[i].node.is_some() {
            return;
        }
        let now = self.now;
        let server = &mut self.servers[i];
        server.starts += 1;
        server.started_at = now;
        server.tickets.clear();
        let records = server.disk.open(server.starts);
        let boot = Boot {
            id: NodeId(i as u16 + 1),
            all: NodeId::all(self.config.nodes),
            settings: self.config.settings.clone(),
            rng: Rng::new(self.config.seed).split(&format!("n{i}-{}", server.starts)),
            start: server.starts,
        };
        server.node = Some(N::new(boot, records, Now { mono: 0, wall: now + server.skew }));
        self.flush_at(i, now);
    }

    fn flush_at(&mut self, i: usize, at: u64) {
        let server = &mut self.servers[i];
        server.flush_at = at;
        let start = server.starts;
        self.schedule(at, Event::Flush(i, start));
    }

    fn step(&mut self, i: usize, input: Input<N::Message>) {
        let now = self.clocks(i);
        let Some(node) = &mut self.servers[i].node else { return };
        node.step(now, input);
        // The inputs that arrive before the next flush form one batch.
        let soon = self.now + self.rng.below(2 * MS);
        if self.servers[i].flush_at > soon || self.servers[i].flush_at < self.now {
            self.flush_at(i, soon);
        }
    }

    /// Collects the output of a node, persists it and sends it. The node may crash before, during or
    /// after that.
    fn flush(&mut self, i: usize) -> Result<(), String> {
        let now = self.clocks(i);
        let Some(node) = &mut self.servers[i].node else { return Ok(()) };
        let mut output = node.ready(now);
        let due = node.due();
        self.scenario.check_node(i, node, &output)?;
        let odds = self.scenario.crash_odds(i, &output).filter(|_| !self.healed);
        let crashes = odds.is_some_and(|odds| self.rng.chance(1, odds));
        if crashes && !self.rng.chance(1, 2) {
            let persisted = self.rng.below(output.records.len() as u64 + 1) as usize;
            output.records.truncate(persisted);
            self.servers[i].disk.append(output.records);
        } else {
            if self.now < self.config.fault_time
                && let Some((delay, fault)) = self.scenario.react(i, &output, &mut self.rng)
            {
                self.schedule(self.now + delay, Event::Inject(fault));
            }
            self.servers[i].disk.append(std::mem::take(&mut output.records));
            self.send(i, output);
        }
        if crashes {
            self.crash(i, (20 * MS, 600 * MS));
            return Ok(());
        }
        if due != u64::MAX {
            let at = self.servers[i].started_at + due;
            self.flush_at(i, at.max(self.now + MS / 10));
        }
        if self.rng.chance(1, 200) {
            let records = self.servers[i].node.as_ref().map(Node::compact).unwrap_or_default();
            self.servers[i].disk.replace(records);
        }
        Ok(())
    }

    fn send(&mut self, from: usize, output: Output<N>) {
        let network = self.conditions.network;
        for (to, message) in output.messages {
            let (to, json) = (to.index(), to_json(&message));
            for _ in 0..network.copies(self.healed, &mut self.rng) {
                let at = self.now + network.peer_latency(&mut self.rng);
                self.schedule(at, Event::Message { from, to, json: json.clone() });
            }
        }
        for (ticket, response) in output.answers {
            assert!(self.servers[from].tickets.remove(&ticket), "a request is answered once");
            if !network.loses_answer(&mut self.rng) || self.healed {
                let at = self.now + network.client_latency(&mut self.rng);
                self.schedule(at, Event::Answer { ticket: ticket.0, response: Some(response) });
            }
        }
    }

    fn answer(&mut self, ticket: u64, response: Option<Response>) {
        let Some(client) = self.waiting.remove(&ticket) else { return };
        let (rng, workload, recorder) = (&mut self.rng, &mut self.workload, &mut self.recorder);
        self.clients[client].answered(self.now, ticket, response, rng, workload, recorder);
        self.schedule(self.clients[client].turn_at, Event::ClientTurn(client));
    }

    fn client_turn(&mut self, i: usize) {
        if self.clients[i].turn_at > self.now || self.clients[i].is_done() {
            return;
        }
        let (rng, workload, recorder) = (&mut self.rng, &mut self.workload, &mut self.recorder);
        if let Some((to, ticket, request)) = self.clients[i].turn(self.now, rng, workload, recorder)
        {
            self.waiting.insert(ticket, i);
            let network = self.conditions.network;
            if !network.loses_request(&mut self.rng) || self.healed {
                let at = self.now + network.client_latency(&mut self.rng);
                self.schedule(at, Event::Request { to, ticket, request });
            }
        }
        if !self.clients[i].is_done() {
            self.schedule(self.clients[i].turn_at, Event::ClientTurn(i));
        }
    }
}
