//! [`Hub`]: the receivers that a node can reach, and the way to each.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::net::UdpSocket;
use tokio::sync::{Mutex as AsyncMutex, oneshot};

use super::super::lines::{Pipe, PipeReader, pipe};
use super::super::link::Links;
use super::super::message::Message;
use super::super::services;
use super::flags::Flags;

/// The client that sends `init` to a node: no other client has this name.
pub(super) const INIT_CLIENT: &str = "c0";

/// All receivers that a node can send messages to.
pub(super) struct Hub {
    name: String,
    nodes: Vec<String>,
    child: Pipe,
    links: Links,
    clients: Mutex<BTreeMap<String, Pipe>>,
    to_services: Pipe,
    services: AsyncMutex<PipeReader>,
    asked: AtomicI64,
    answers: Mutex<BTreeMap<i64, oneshot::Sender<Message>>>,
    ready: AtomicBool,
    /// Whether the warning that the program reads too slowly was printed.
    slow: AtomicBool,
    /// The beginning of its output since the last line end.
    unfinished: Mutex<Vec<u8>>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Hub {
    pub(super) fn new(flags: &Flags, child: Pipe, socket: Option<&Arc<UdpSocket>>) -> Hub {
        let (to_services, services) = pipe();
        Hub {
            name: flags.name.clone(),
            nodes: flags.nodes.clone(),
            child,
            links: Links::start(&flags.peers, socket),
            clients: Mutex::default(),
            to_services,
            services: AsyncMutex::new(services),
            asked: AtomicI64::new(0),
            answers: Mutex::default(),
            ready: AtomicBool::new(false),
            slow: AtomicBool::new(false),
            unfinished: Mutex::default(),
        }
    }

    pub(super) fn name(&self) -> &str {
        &self.name
    }

    pub(super) fn links(&self) -> &Links {
        &self.links
    }

    /// The program's messages to services. Locked by the one connection that transfers them.
    pub(super) fn services(&self) -> &AsyncMutex<PipeReader> {
        &self.services
    }

    /// Records that the program has confirmed its initialization.
    pub(super) fn set_ready(&self) {
        self.ready.store(true, Ordering::Release);
    }

    /// Whether it has confirmed it.
    pub(super) fn is_ready(&self) -> bool {
        self.ready.load(Ordering::Acquire)
    }

    /// Stores the program's output since the last line end.
    pub(super) fn set_unfinished(&self, text: &[u8]) {
        let mut unfinished = lock(&self.unfinished);
        unfinished.clear();
        unfinished.extend_from_slice(&text[..text.len().min(super::MAX_SHOWN_BYTES + 1)]);
    }

    /// The beginning of that output.
    pub(super) fn unfinished(&self) -> Vec<u8> {
        lock(&self.unfinished).clone()
    }

    /// Registers a request of [`INIT_CLIENT`]: returns its number, and the receiver of its response.
    pub(super) fn expect(&self) -> (i64, oneshot::Receiver<Message>) {
        let id = self.asked.fetch_add(1, Ordering::Relaxed) + 1;
        let (sender, receiver) = oneshot::channel();
        lock(&self.answers).insert(id, sender);
        (id, receiver)
    }

    /// Sends a line to the program. Lines that it does not read for too long are lost eventually.
    pub(super) fn send_to_program(&self, line: Vec<u8>) {
        if !self.child.put(line) && !self.slow.swap(true, Ordering::Relaxed) {
            eprintln!("danso: {} does not read its input; messages are lost", self.name);
        }
    }

    /// Forwards data from the network to the program, if it is a valid message: a packet may have
    /// been corrupted.
    pub(super) fn deliver(&self, line: &[u8]) {
        let line = line.strip_suffix(b"\n").unwrap_or(line);
        if line.contains(&b'\n') || Message::read(line).is_err() {
            eprintln!("danso: {} does not receive {}", self.name, super::shown(line));
            return;
        }
        self.send_to_program([line, b"\n"].concat());
    }

    /// Registers a client.
    pub(super) fn register_client(&self, name: &str, client: Pipe) {
        lock(&self.clients).insert(name.to_owned(), client);
    }

    /// Removes a client, unless it has connected again.
    pub(super) fn remove_client(&self, name: &str, client: &Pipe) {
        let mut clients = lock(&self.clients);
        if clients.get(name).is_some_and(|there| there.is(client)) {
            clients.remove(name);
        }
    }

    /// Routes a message of the program.
    ///
    /// # Errors
    /// If its receiver cannot exist.
    pub(super) async fn route(&self, message: Message, line: Vec<u8>) -> Result<(), String> {
        let to = message.dest.as_str();
        if to == INIT_CLIENT {
            let answer = message.in_reply_to().and_then(|id| lock(&self.answers).remove(&id));
            if let Some(answer) = answer {
                // The requester may have timed out.
                drop(answer.send(message));
            }
        } else if to == self.name {
            self.send_to_program(line);
        } else if self.links.has(to) {
            self.links.send(to, line);
        } else if services::NAMES.contains(&to) {
            self.to_services.put(line);
        } else if is_client(to) {
            if let Some(client) = lock(&self.clients).get(to) {
                client.put(line);
            }
        } else {
            return Err(format!(
                "{} sends a message to the unknown receiver `{to}`; there are {}, clients c1, c2 …, \
                 {}",
                self.name,
                self.nodes.join(", "),
                services::NAMES.join(", ")
            ));
        }
        Ok(())
    }
}

/// Whether this name is valid for a client.
pub(crate) fn is_client(name: &str) -> bool {
    name.strip_prefix('c').is_some_and(|n| !n.is_empty() && n.bytes().all(|b| b.is_ascii_digit()))
}
