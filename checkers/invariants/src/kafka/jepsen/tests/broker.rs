//! A correct broker with transactions and a consumer group, and clients that record what they do.

use danso_testing::assert_coverage;
use danso_testing::random::{cases, seed};
use danso_vocab::{Rng, Status, Verdict};

use super::{CLOSING, check};

pub(super) const KEYS: usize = 2;

#[derive(Clone, Debug)]
pub(super) enum Micro {
    Send {
        key: usize,
        offset: Option<i64>,
        message: i64,
    },
    /// The offsets and messages of each key, if the result is known.
    Poll(Option<[Vec<(i64, i64)>; KEYS]>),
}

#[derive(Clone, Debug)]
pub(super) enum Action {
    Transaction { micros: Vec<Micro>, rebalanced: bool },
    Assign { keys: Vec<usize>, rewinds: bool },
    Subscribe,
    Crash,
}

/// An operation, with the times of its events. No two events have the same time.
#[derive(Clone, Debug)]
pub(super) struct Record {
    pub(super) process: usize,
    pub(super) action: Action,
    pub(super) status: Status,
    pub(super) begin: u64,
    pub(super) end: u64,
}

impl Micro {
    fn edn(&self, is_done: bool) -> String {
        match self {
            Micro::Send { key, offset: Some(offset), message } if is_done => {
                format!("[:send {key} [{offset} {message}]]")
            }
            Micro::Send { key, message, .. } => format!("[:send {key} {message}]"),
            Micro::Poll(Some(lists)) if is_done => {
                let list = |(key, list): (usize, &Vec<(i64, i64)>)| {
                    let pairs =
                        list.iter().map(|(offset, message)| format!("[{offset} {message}]"));
                    format!("{key} [{}] ", pairs.collect::<String>())
                };
                format!("[:poll {{{}}}]", lists.iter().enumerate().map(list).collect::<String>())
            }
            Micro::Poll(_) => "[:poll]".to_owned(),
        }
    }
}

/// The history in Jepsen's notation, with the time at which its closing phase begins.
pub(super) fn edn(records: &[Record], closing: Option<u64>) -> String {
    let note = |time| (time, format!("{{:time {time}, {CLOSING}}}\n"));
    let mut lines = Vec::from_iter(closing.as_ref().map(note));
    for Record { process, action, status, begin, end } in records {
        for (time, kind) in [(begin, "invoke".to_owned()), (end, status.to_string())] {
            let rest = match action {
                Action::Transaction { micros, rebalanced } => {
                    let micros: String = micros.iter().map(|it| it.edn(time == end)).collect();
                    let log = if *rebalanced && time == end { "{:keys [0 1]}" } else { "" };
                    format!(":txn, :value [{micros}], :rebalance-log [{log}]")
                }
                Action::Assign { keys, rewinds } => {
                    format!(":assign, :value {keys:?}, :seek-to-beginning? {rewinds}")
                }
                Action::Subscribe => ":subscribe, :value [0 1]".to_owned(),
                Action::Crash => ":crash, :value nil".to_owned(),
            };
            lines.push((
                time,
                format!("{{:time {time}, :process {process}, :type :{kind}, :f {rest}}}\n"),
            ));
        }
    }
    lines.sort();
    lines.into_iter().map(|(_, line)| line).collect()
}

/// An offset of a log.
#[derive(Clone, Copy)]
enum Slot {
    /// A message, and the number of its transaction.
    Message(i64, usize),
    Marker,
}

#[derive(Clone, Default)]
struct Client {
    process: usize,
    is_subscribed: bool,
    /// The next offset of each log that it consumes.
    positions: [Option<usize>; KEYS],
    /// Its open transaction, the number of finished micro-operations, and the positions before it.
    open: Option<(usize, usize, [Option<usize>; KEYS])>,
}

#[derive(Default)]
struct Broker {
    logs: [Vec<Slot>; KEYS],
    /// The committed offsets of the group.
    group: [usize; KEYS],
    /// By record: whether its transaction committed, once it has ended.
    committed: Vec<Option<bool>>,
    records: Vec<Record>,
    time: u64,
    messages: i64,
}

const CLIENTS: usize = 3;

impl Broker {
    fn begin(&mut self, process: usize, action: Action, status: Status) -> usize {
        self.time += 2;
        self.records.push(Record { process, action, status, begin: self.time, end: self.time + 1 });
        self.committed.push(None);
        self.records.len() - 1
    }

    /// Up to `most` committed messages of each log, as far as no transaction is open.
    fn fetch(&self, client: &mut Client, most: usize) -> [Vec<(i64, i64)>; KEYS] {
        std::array::from_fn(|key| {
            let mut list = Vec::new();
            let Some(next) = &mut client.positions[key] else { return list };
            while let Some(slot) = self.logs[key].get(*next).filter(|_| list.len() < most) {
                if let Slot::Message(message, transaction) = slot {
                    let Some(committed) = self.committed[*transaction] else { break };
                    list.extend(committed.then_some((*next as i64, *message)));
                }
                *next += 1;
            }
            list
        })
    }

    fn rebalance(&self, rng: &mut Rng, client: &mut Client) {
        client.positions = self.group.map(|offset| rng.chance(2, 3).then_some(offset));
    }

    fn start(&mut self, rng: &mut Rng, client: &mut Client) {
        let is_idle = client.positions == [None; KEYS];
        match rng.below(if is_idle { 6 } else { 24 }) {
            0 | 1 => {
                let keys: Vec<usize> = (0..KEYS).filter(|_| rng.chance(3, 4)).collect();
                let (rewinds, fails) = (rng.chance(1, 6), rng.chance(1, 6));
                if !fails {
                    client.is_subscribed = false;
                    client.positions = std::array::from_fn(|key| {
                        let kept = client.positions[key].filter(|_| rng.chance(1, 2));
                        let next = if rewinds { 0 } else { kept.unwrap_or(self.group[key]) };
                        keys.contains(&key).then_some(next)
                    });
                }
                let status = if fails { Status::Fail } else { Status::Ok };
                self.begin(client.process, Action::Assign { keys, rewinds }, status);
            }
            2 => {
                client.is_subscribed = true;
                self.rebalance(rng, client);
                self.begin(client.process, Action::Subscribe, Status::Ok);
            }
            6 => {
                self.begin(client.process, Action::Crash, Status::Info);
                *client = Client { process: client.process + CLIENTS, ..Client::default() };
            }
            _ => {
                if client.is_subscribed && rng.chance(1, 4) {
                    self.rebalance(rng, client);
                }
                let micros = (0..rng.between(1, 3)).map(|_| {
                    self.messages += 1;
                    let (key, message) = (rng.below(KEYS as u64) as usize, self.messages);
                    let send = Micro::Send { key, offset: None, message };
                    if rng.chance(1, 2) { send } else { Micro::Poll(None) }
                });
                let action = Action::Transaction { micros: micros.collect(), rebalanced: false };
                let record = self.begin(client.process, action, Status::Ok);
                client.open = Some((record, 0, client.positions));
            }
        }
    }

    /// Performs the next step of a client.
    fn step(&mut self, rng: &mut Rng, client: &mut Client) {
        let Some((record, done, before)) = client.open else { return self.start(rng, client) };
        let Action::Transaction { mut micros, mut rebalanced } =
            self.records[record].action.clone()
        else {
            unreachable!("only transactions stay open")
        };
        client.open = Some((record, done + 1, before));
        match micros.get_mut(done) {
            Some(Micro::Send { key, offset, message }) => {
                *offset = Some(self.logs[*key].len() as i64);
                self.logs[*key].push(Slot::Message(*message, record));
            }
            Some(Micro::Poll(result)) => {
                if client.is_subscribed && rng.chance(1, 8) {
                    self.rebalance(rng, client);
                    rebalanced = true;
                }
                *result = Some(self.fetch(client, rng.below(4) as usize));
            }
            None => self.finish(rng, client, record, before, &mut micros),
        }
        self.records[record].action = Action::Transaction { micros, rebalanced };
    }

    fn finish(
        &mut self,
        rng: &mut Rng,
        client: &mut Client,
        record: usize,
        before: [Option<usize>; KEYS],
        micros: &mut [Micro],
    ) {
        let status = match rng.below(10) {
            0 => Status::Fail,
            1 => Status::Info,
            _ => Status::Ok,
        };
        let commits = status == Status::Ok || status == Status::Info && rng.chance(1, 2);
        self.time += 2;
        (self.records[record].status, self.records[record].end) = (status, self.time);
        self.committed[record] = Some(commits);
        self.logs[rng.below(KEYS as u64) as usize].push(Slot::Marker);
        for (offset, next) in self.group.iter_mut().zip(client.positions).filter(|_| commits) {
            *offset = next.unwrap_or(*offset);
        }
        let rewinds = status == Status::Fail && rng.chance(2, 3);
        if rewinds {
            client.positions = before;
        }
        // Some clients record only the request if it does not succeed.
        if status != Status::Ok && rng.chance(1, 2) {
            for micro in micros {
                match micro {
                    Micro::Send { offset, .. } => *offset = None,
                    Micro::Poll(result) => *result = None,
                }
            }
        }
        client.open = None;
        if status == Status::Info {
            *client = Client { process: client.process + CLIENTS, ..Client::default() };
        }
    }

    /// Whether a consumer went to the beginning after all sends, which promises to read everything.
    fn has_begun_final_polls(&self) -> bool {
        let ok = || self.records.iter().filter(|record| record.status == Status::Ok);
        let sends = |record: &&Record| match &record.action {
            Action::Transaction { micros, .. } => {
                micros.iter().any(|micro| matches!(micro, Micro::Send { .. }))
            }
            _ => false,
        };
        let sent = ok().filter(sends).map(|record| record.end).max();
        let mut late = ok().filter(|record| Some(record.begin) > sent);
        late.any(|record| matches!(record.action, Action::Assign { rewinds: true, .. }))
    }

    /// A new consumer reads all logs from their beginnings.
    fn drain(&mut self) {
        let mut client = Client { process: 1_000, positions: [Some(0); KEYS], ..Client::default() };
        let assign = Action::Assign { keys: (0..KEYS).collect(), rewinds: true };
        self.begin(client.process, assign, Status::Ok);
        let mut is_empty = false;
        while !is_empty {
            let lists = self.fetch(&mut client, 4);
            is_empty = lists.iter().all(Vec::is_empty);
            let micros = vec![Micro::Poll(Some(lists))];
            self.begin(
                client.process,
                Action::Transaction { micros, rebalanced: false },
                Status::Ok,
            );
        }
    }
}

/// The operations of about this many steps, by invocation.
pub(super) fn simulate(rng: &mut Rng, steps: u64, drains: bool) -> Vec<Record> {
    let mut broker = Broker::default();
    let mut clients: [Client; CLIENTS] =
        std::array::from_fn(|process| Client { process, ..Client::default() });
    for _ in 0..steps {
        let client = rng.below(CLIENTS as u64) as usize;
        broker.step(rng, &mut clients[client]);
    }
    for client in &mut clients {
        while client.open.is_some() {
            broker.step(rng, client);
        }
    }
    if drains || broker.has_begun_final_polls() {
        broker.drain();
    }
    broker.records
}

#[test]
fn a_correct_broker_is_never_accused() {
    let mut rng = Rng::new(seed(41));
    let mut seen = [0; 4];
    for _ in 0..cases(600) {
        let drains = rng.chance(1, 2);
        let mut records = simulate(&mut rng, 250, drains);
        // In a closing phase the last consumer need not say that it goes to the beginning.
        let last = records.iter_mut().rev().find_map(|record| match &mut record.action {
            Action::Assign { rewinds, .. } => Some((rewinds, record.begin)),
            _ => None,
        });
        let closing = last.filter(|_| drains && rng.chance(1, 2)).map(|(rewinds, begin)| {
            *rewinds = false;
            begin
        });
        let history = edn(&records, closing);
        let finding = check(&history);
        assert_ne!(finding.verdict, Verdict::Invalid, "{}\n{history}", finding.reason);
        assert!(finding.verdict == Verdict::Valid || !drains, "{}\n{history}", finding.reason);
        let figures = ["moved-by-assign", "moved-by-rebalance", "unknown-polls", "unpolled"];
        for (seen, figure) in seen.iter_mut().zip(figures) {
            *seen += u64::from(finding.stats.contains_key(figure));
        }
    }
    assert_coverage!(seen.iter().all(|count| *count > 20), "{seen:?}");
}
