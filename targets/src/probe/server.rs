//! A node: HTTP, readings on stdout, the command line.
//!
//! | request | response |
//! | --- | --- |
//! | `GET /kv/{key}` | 200 `{"value":v}` |
//! | `PUT /kv/{key}` with `{"value":v}` | 200 `{}`; 500 if the write fails |
//! | `POST /kv/{key}/cas` with `{"old":x,"new":y}` | 200 `{}` or 409 |
//! | `GET /health` | 200 |
//! | `GET /readings` | a line of readings |
//! | `POST /leave`, `POST /join` | registers are unavailable (503) in between |

use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use clap::{ArgAction, Parser};
use danso_engine::target::NodeError;
use danso_sandbox::task;
use danso_vocab::codec::json;
use danso_vocab::{NodeId, Value};
use hyper::body::Bytes;
use hyper::{Request, StatusCode};

use super::echo::{self, Echoes};
use super::readings;
use super::store::Store;
use crate::kit::args::{self, Peers};
use crate::kit::http;
use crate::kit::listen::{self, Reply, reply};

struct Node {
    name: String,
    /// Distinguishes the starts of this node.
    started: u64,
    store: Mutex<Store>,
    echoes: Echoes,
    left: AtomicBool,
}

impl Node {
    fn store(&self) -> MutexGuard<'_, Store> {
        self.store.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn readings(&self) -> String {
        json::to_string(&readings::take(&self.name, self.started, &self.store(), &self.echoes))
    }
}

/// The flags of a node.
#[derive(Parser)]
struct Options {
    /// The number of this node: 1 or n1
    #[arg(long, value_parser = args::node_id)]
    id: NodeId,
    /// The address to listen on for HTTP
    #[arg(long, value_name = "IP:PORT")]
    listen: SocketAddr,
    /// The address to listen on for echo requests, over TCP and UDP
    #[arg(long, value_name = "IP:PORT")]
    echo: SocketAddr,
    /// Whether to use UDP too, which no proxy carries
    #[arg(long, default_value_t = true, action = clap::ArgAction::Set)]
    udp: bool,
    /// The echo addresses of the other nodes; '' for none
    #[arg(long, value_name = "ID=IP:PORT,...", value_parser = args::peers)]
    peers: Peers,
    /// The directory for the registers
    #[arg(long, value_name = "DIR", allow_hyphen_values = true)]
    data: PathBuf,
    /// Whether to sync to disk before acknowledging
    #[arg(long, required = true, action = ArgAction::Set)]
    fsync: bool,
    /// The time between two lines of readings
    #[arg(long, value_name = "MS")]
    tick_ms: u64,
}

/// Runs a node until it is asked to stop.
pub(super) fn run(flags: Vec<String>) -> Result<(), NodeError> {
    args::run(super::SPEC.name, flags, run_node)
}

fn run_node(options: Options) -> Result<(), NodeError> {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(2)
        .enable_all()
        .build()
        .map_err(|e| format!("probe: no runtime: {e}"))?;
    Ok(runtime.block_on(serve(options))?)
}

async fn serve(options: Options) -> Result<(), String> {
    let peers: Vec<_> = options.peers.into_iter().collect();
    let tick = Duration::from_millis(options.tick_ms);
    let node = Arc::new(Node {
        name: options.id.to_string(),
        started: readings::uptime(),
        store: Mutex::new(Store::open(&options.data, options.fsync)?),
        echoes: echo::start(options.echo, &peers, tick, options.udp).await?,
        left: AtomicBool::new(false),
    });
    let listener = tokio::net::TcpListener::bind(options.listen)
        .await
        .map_err(|e| format!("probe: cannot listen on {}: {e}", options.listen))?;
    let reader = node.clone();
    task::spawn(async move {
        loop {
            println!("{}", reader.readings());
            tokio::time::sleep(tick).await;
        }
    });
    let route = move |request| std::future::ready(route(&node, &request));
    match listen::serve(listener, route).await {}
}

fn route(node: &Node, request: &Request<Bytes>) -> Reply {
    let Some(path) = http::parts(request.uri().path()) else { return bad() };
    let path: Vec<&str> = path.iter().map(String::as_str).collect();
    match (request.method().as_str(), path.as_slice()) {
        ("GET", ["kv", key]) => read(node, key),
        ("PUT", ["kv", key]) => write(node, key, request.body()),
        ("POST", ["kv", key, "cas"]) => cas(node, key, request.body()),
        ("GET", ["health"]) => reply(StatusCode::OK, "{}"),
        ("GET", ["readings"]) => reply(StatusCode::OK, node.readings()),
        ("POST", [change @ ("leave" | "join")]) => {
            node.left.store(*change == "leave", Ordering::SeqCst);
            reply(StatusCode::OK, "{}")
        }
        _ => reply(StatusCode::NOT_FOUND, ""),
    }
}

fn read(node: &Node, key: &str) -> Reply {
    with(node, |store| {
        let value = Value::from_entries([("value", store.get(key))]);
        reply(StatusCode::OK, json::to_string(&value))
    })
}

fn write(node: &Node, key: &str, body: &[u8]) -> Reply {
    let Some(value) = field(body, "value") else { return bad() };
    tokio::task::block_in_place(|| with(node, |store| put(store, key, value)))
}

fn cas(node: &Node, key: &str, body: &[u8]) -> Reply {
    let (Some(old), Some(new)) = (field(body, "old"), field(body, "new")) else { return bad() };
    tokio::task::block_in_place(|| {
        with(node, |store| {
            if store.get(key) == old {
                put(store, key, new)
            } else {
                reply(StatusCode::CONFLICT, "{\"error\":\"mismatch\"}")
            }
        })
    })
}

fn with(node: &Node, work: impl FnOnce(&mut Store) -> Reply) -> Reply {
    if node.left.load(Ordering::SeqCst) {
        return reply(StatusCode::SERVICE_UNAVAILABLE, "{\"error\":\"left\"}");
    }
    work(&mut node.store())
}

fn put(store: &mut Store, key: &str, value: Value) -> Reply {
    match store.put(key, value) {
        Ok(()) => reply(StatusCode::OK, "{}"),
        Err(error) => {
            // Only a restart can determine what is on disk now.
            eprintln!("the disk refuses: {error}");
            std::process::exit(3);
        }
    }
}

fn field(body: &[u8], name: &str) -> Option<Value> {
    let json::FromJson(value) = serde_json::from_slice(body).ok()?;
    value.map()?.get(name).cloned()
}

fn bad() -> Reply {
    reply(StatusCode::BAD_REQUEST, "{\"error\":\"bad-request\"}")
}
