//! [`HostList`]: the hosts of a test file, as used when planning.

use std::collections::BTreeMap;
use std::net::{IpAddr, ToSocketAddrs};
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use danso_engine::target::capabilities::{Need, Packets};
use danso_engine::target::remote::Hosts;
use danso_sandbox::Unavailable;
use danso_sandbox::network::{Ability, Network, NetworkError, Spec};
use danso_sandbox::remote::RemoteHelper;
use danso_vocab::{NodeId, Value};

use super::login::Login;
use super::machines::{Machine, Machines};
use super::network::HostNetwork;
use super::parallel;
use super::script::{self, RunMarker};
use super::session::Session;
use crate::CleanupError;

/// The folder of the hosts' sockets: paths of sockets must be short.
const SOCKET_DIR: &str = "/tmp";

/// How long the results of checks are reused: a run is planned and started right after each other.
const CACHE_TIME: Duration = Duration::from_secs(60);

/// The hosts of the last target, and when it was built.
static CACHED_HOSTS: Mutex<Option<(Instant, Arc<HostList>)>> = Mutex::new(None);

/// Ends the connections that checks have opened and no run has used.
pub fn disconnect() {
    let last = CACHED_HOSTS.lock().unwrap_or_else(PoisonError::into_inner).take();
    // This waits until the hosts have removed everything, without blocking others.
    drop(last);
}

/// The hosts, node by node.
#[derive(Debug, Default)]
pub(super) struct HostList {
    /// How to log in to each.
    pub(super) logins: Vec<Login>,
    /// The addresses that nodes and clients use for each, if they differ from those of the logins.
    pub(super) addresses: Vec<String>,
    /// The parent of the nodes' folders.
    pub(super) folder: String,
    /// The connections that checks have used, for later checks and for the run.
    connected: Mutex<Option<Machines>>,
    /// What the hosts support, checked once each.
    can: Support,
}

type Checked = OnceLock<Result<(), Unavailable>>;

/// See [`HostList::have`].
#[derive(Debug, Default)]
struct Support {
    run: Checked,
    filter: Checked,
    duplicate: Checked,
    change: Checked,
    change_inbound: Checked,
    clock: Checked,
    disk: Checked,
}

impl HostList {
    pub(super) fn new(logins: Vec<Login>, addresses: Vec<String>, folder: String) -> HostList {
        HostList { logins, addresses, folder, ..HostList::default() }
    }

    /// The hosts of the last target if they are the same, with their connections and checks.
    pub(super) fn shared(self) -> Arc<HostList> {
        let mut last = CACHED_HOSTS.lock().unwrap_or_else(PoisonError::into_inner);
        let same = |host_list: &HostList| {
            (&host_list.logins, &host_list.addresses, &host_list.folder)
                == (&self.logins, &self.addresses, &self.folder)
        };
        if let Some((built, host_list)) = &*last
            && built.elapsed() < CACHE_TIME
            && same(host_list)
        {
            return host_list.clone();
        }
        let host_list = Arc::new(self);
        let old = last.replace((Instant::now(), host_list.clone()));
        drop(last);
        drop(old);
        host_list
    }

    /// The hosts, connected.
    fn machines(&self) -> Result<Machines, String> {
        let mut connected = self.connected.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(machines) = &*connected {
            return Ok(machines.clone());
        }
        let machines = Machines::new(self.connect()?);
        *connected = Some(machines.clone());
        Ok(machines)
    }

    /// Logs in to all hosts in parallel.
    fn connect(&self) -> Result<Vec<Machine>, String> {
        let token = getrandom::u64().map_err(|e| format!("no randomness: {e}"))?;
        let token = format!("{token:016x}");
        let machines = parallel::each(&self.logins, |at, login| {
            let node = NodeId(at as u16 + 1).to_string();
            let folder = format!("{}/danso-{token}-{node}", self.folder.trim_end_matches('/'));
            open(login, RunMarker { token: token.clone(), node, folder })
        })?;
        for (at, one) in machines.iter().enumerate() {
            let same = |other: &&Machine| other.session.machine == one.session.machine;
            if let Some(other) = machines[..at].iter().find(same) {
                let (one, other) = (&one.login.to, &other.login.to);
                return Err(format!("{other} and {one} are one machine: a host has one node"));
            }
        }
        Ok(machines)
    }

    /// Runs a script on all of them that fails if something is missing. It prints the reason and,
    /// if there is no `fix`, a line with the fix.
    fn try_all(&self, script: &str, fix: Option<&str>) -> Result<(), Unavailable> {
        let way = "`ssh -o BatchMode=yes HOST true` must work without a prompt: check its keys";
        let machines = self.machines().map_err(|why| Unavailable::new(why, way))?;
        machines.run(|_| script.to_owned()).map_err(|why| match (fix, why.split_once("; ")) {
            (Some(fix), _) => Unavailable::new(why, fix),
            (None, Some((reason, fix))) => Unavailable::new(reason, fix),
            (None, None) => Unavailable::new(why, "choose another fault"),
        })
    }

    /// Whether nodes can run there.
    fn run(&self) -> Result<(), Unavailable> {
        let check = || {
            let fix = "install it (Debian: util-linux, grep, sed, coreutils)";
            self.try_all(script::CAN_RUN, Some(fix))
        };
        self.can.run.get_or_init(check).clone()
    }

    /// Whether packets can be dropped there.
    fn filter(&self) -> Result<(), Unavailable> {
        let check = || {
            let fix = "log in as root, or let the user run `sudo -n nft`; and install nftables";
            self.try_all(script::CAN_FILTER, Some(fix))
        };
        self.can.filter.get_or_init(check).clone()
    }

    /// Whether packets can be duplicated there.
    fn duplicate(&self) -> Result<(), Unavailable> {
        let check = || {
            self.filter()?;
            let fix = "load the module nft_dup_ipv4";
            self.try_all(script::CAN_DUPLICATE, Some(fix))
        };
        self.can.duplicate.get_or_init(check).clone()
    }

    /// Whether packets can be delayed, reordered and corrupted there.
    fn change(&self) -> Result<(), Unavailable> {
        let check = || {
            self.filter()?;
            let addresses = self.addresses().map_err(|e| Unavailable::new(e.0, "correct them"))?;
            let addresses: Vec<_> = addresses.values().map(IpAddr::to_string).collect();
            self.try_all(&format!("{} {}", script::CAN_CHANGE, addresses.join(" ")), None)
        };
        self.can.change.get_or_init(check).clone()
    }

    /// Whether the same is possible for packets from clients.
    fn change_inbound(&self) -> Result<(), Unavailable> {
        let check = || {
            self.change()?;
            self.try_all(script::CAN_CHANGE_INBOUND, None)
        };
        self.can.change_inbound.get_or_init(check).clone()
    }

    /// Whether danso's own binary runs there and can provide clocks or disks.
    fn help(&self, helper: RemoteHelper) -> Result<(), Unavailable> {
        let check = || {
            self.try_all(&script::same_architecture(), None)?;
            let copied = danso_sandbox::internal::binary().map_err(|e| e.to_string());
            let copied = copied.and_then(|exe| self.machines()?.copy_binary(&exe));
            let fix = "let the user write there, or choose another `folder`";
            copied.map_err(|why| Unavailable::new(why, fix))?;
            self.try_all(&script::trial(helper), None)
        };
        let checked = match helper {
            RemoteHelper::Clock => &self.can.clock,
            RemoteHelper::Disk => &self.can.disk,
        };
        checked.get_or_init(check).clone()
    }

    /// The addresses of the nodes.
    fn addresses(&self) -> Result<BTreeMap<NodeId, IpAddr>, NetworkError> {
        let mut found: BTreeMap<NodeId, IpAddr> = BTreeMap::new();
        for (at, login) in self.logins.iter().enumerate() {
            let host = self.addresses.get(at).map_or(login.host(), String::as_str);
            let wrong =
                |why: &str| NetworkError(format!("{}: {host}: {why}; give `addresses`", login.to));
            let address = match host.parse() {
                Ok(address) => address,
                Err(_) => {
                    let known = (host, 0).to_socket_addrs().map_err(|e| wrong(&e.to_string()))?;
                    known.map(|a| a.ip()).next().ok_or_else(|| wrong("it has no address"))?
                }
            };
            if found.values().any(|other| *other == address) {
                return Err(wrong(&format!("{address} is another node's; a host has one node")));
            }
            if found.values().any(|other| other.is_ipv4() != address.is_ipv4()) {
                return Err(wrong("some addresses are IPv4 and some IPv6; choose one"));
            }
            found.insert(NodeId(at as u16 + 1), address);
        }
        Ok(found)
    }
}

fn open(login: &Login, mark: RunMarker) -> Result<Machine, String> {
    let control = PathBuf::from(format!("{SOCKET_DIR}/danso-{}-{}.ssh", mark.token, mark.node));
    let session = Session::open(login, &control, &mark)?;
    let (login, equipped) = (login.clone(), AtomicBool::new(false));
    Ok(Machine { login, control, mark, session, equipped })
}

impl Hosts for HostList {
    fn have(&self, need: Need) -> Result<(), Unavailable> {
        match need {
            Need::Link(Ability::Duplicate) => self.duplicate(),
            Need::Link(Ability::Delay | Ability::Reorder | Ability::Corrupt)
            | Need::There(Packets::InBursts) => self.change(),
            Need::There(Packets::ChangedInBursts) => Err(Unavailable::new(
                "with a correlation, netem on the hosts affects far fewer packets than `share`",
                "leave `correlation` out; only `loss` supports it on hosts",
            )),
            Need::There(Packets::FromClients) => self.change_inbound(),
            Need::There(Packets::FixedChecksum) => Err(Unavailable::new(
                "the kernels of hosts do not correct the checksums of packets that they corrupt",
                "leave `fix-checksum` out",
            )),
            Need::Link(_) => self.filter(),
            Need::Clock => self.help(RemoteHelper::Clock),
            Need::Disk => self.help(RemoteHelper::Disk),
            _ => self.run(),
        }
    }

    fn open(&self, spec: &Spec) -> Result<Arc<dyn Network>, NetworkError> {
        let addresses = self.addresses()?;
        // Checks may be long past: connections that have been lost since are replaced.
        let machines = self.machines().map_err(NetworkError)?;
        let taken = self.connected.lock().unwrap_or_else(PoisonError::into_inner).take();
        drop(taken);
        let machines = match machines.run(|_| "true".to_owned()) {
            Ok(()) => machines,
            Err(_) => Machines::new(self.connect().map_err(NetworkError)?),
        };
        Ok(Arc::new(HostNetwork::open(Arc::new(machines), addresses, spec)?))
    }
}

/// Removes everything that a dead run has left on its hosts, using the entries of its undo log.
/// Returns the names of the hosts.
///
/// # Errors
/// If one does not respond, or something cannot be removed.
pub fn clean(traces: &Value) -> Result<String, CleanupError> {
    let hosts = traces.get("hosts").and_then(Value::list);
    let hosts = hosts.ok_or_else(|| CleanupError::InvalidLog("it names no hosts".to_owned()))?;
    let mut cleaned = Vec::new();
    for host in hosts {
        let text = |name: &str| host.get(name).and_then(Value::str).map(str::to_owned);
        let (Some(login), Some(token), Some(node), Some(folder)) =
            (Login::stored(host), text("token"), text("node"), text("folder"))
        else {
            return Err(CleanupError::InvalidLog(format!("{host} is not a host")));
        };
        let machine =
            open(&login, RunMarker { token, node, folder }).map_err(CleanupError::Failed)?;
        let left = machine.session.run_script("leave".to_owned());
        left.map_err(|why| CleanupError::Failed(format!("{}: {why}", login.to)))?;
        cleaned.push(login.to);
    }
    Ok(format!("nothing of it is left on {}", cleaned.join(", ")))
}
