//! `probe`: nodes that report their own measurements, to show the effect of a fault from inside.
//!
//! Every node periodically prints a line of readings: its clocks, the time of an echo to each peer
//! over TCP and over UDP, the bytes it has written and made durable, the packets of its interface.
//! In addition each node stores registers on its own disk, without replication: the registers of a
//! node are linearizable as long as its disk does not lose acknowledged writes.
//!
//! | file | what it is |
//! | --- | --- |
//! | `store` | the registers and their log |
//! | `echo` | echo requests and answers |
//! | `readings` | the line of readings |
//! | `server` | HTTP, and the command line |
//! | `target` | the engine's side, with its client |

mod echo;
mod readings;
mod server;
mod store;
mod target;

use std::collections::BTreeMap;
use std::sync::Arc;

use danso_vocab::{ParamSpec, Params, Value};

use crate::mode::Mode;
use crate::{TargetSpec, names};

/// The entry in the registry.
pub(crate) const SPEC: TargetSpec = TargetSpec {
    name: "probe",
    about: "nodes that report their clocks, network and disk",
    nodes: &[3, 1, 2, 5, 7],
    roles: &[],
    workloads: &["register"],
    params: &[],
    options: OPTIONS,
    bugs: &[],
    modes: &[Mode::new("registers", "register")],
    build: |options| Ok(Arc::new(target::Probe { settings: Settings::new(options)? })),
    node: Some(server::run),
};

const OPTIONS: &[ParamSpec] = &[
    ParamSpec {
        name: "fsync",
        about: "sync to disk before acknowledging",
        default: || true.into(),
    },
    ParamSpec { name: "tick-ms", about: "time between two lines of output", default: || 50.into() },
];

/// Checked options.
#[derive(Clone, Copy, Debug)]
struct Settings {
    fsync: bool,
    tick_ms: u64,
}

impl Settings {
    fn new(given: &BTreeMap<String, Value>) -> Result<Settings, String> {
        if let Some(name) = given.keys().find(|g| OPTIONS.iter().all(|o| o.name != *g)) {
            let known: Vec<_> = OPTIONS.iter().map(|o| o.name).collect();
            return Err(names::unknown("option", name, &known));
        }
        let params = Params::complete(OPTIONS, given).map_err(|e| format!("probe: {e}"))?;
        let fsync = params.get("fsync");
        Ok(Settings {
            fsync: fsync.bool().ok_or_else(|| format!("probe: fsync = {fsync}: true or false"))?,
            tick_ms: params.int("tick-ms", 5..=60_000).map_err(|e| format!("probe: {e}"))? as u64,
        })
    }
}
