//! [`Pods`]: the pods of a target as its platform: which faults are possible, and their injection.

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

use danso_engine::target::Fut;
use danso_engine::target::platform::{ActiveFault, NodeObserver, Platform, PlatformFault};
use danso_record::fault_kind;
use danso_sandbox::Unavailable;
use danso_sandbox::network::{Link, Policy};
use danso_sandbox::task;
use danso_vocab::{NodeId, Value};
use futures_util::future::join_all;
use serde_json::Value as Json;
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::access::{Kubectl, wait};
use super::chaos::{self, IO, Mechanism, POD, PodContext, Resource};
use super::forward::{self, Ports};
use super::kill::{self, Sender};
use super::mesh::{self, Names};
use super::outage::Outages;
use super::pods::{Pod, Selection, container, items, text};
use super::watch::Observed;
use super::{hold, pause, stop, unobserved};

/// How long it usually takes to end a container and to replace its pod.
const REPLACEMENT_OVERHEAD: Duration = Duration::from_secs(8);
/// How long it usually takes to inject and heal any other fault.
const OVERHEAD: Duration = Duration::from_secs(2);

/// What is known of the pods when a run is planned.
#[derive(Clone, Debug)]
struct Planned {
    place: PodContext,
    /// Whether the containers of each pod share their process namespace.
    shared: bool,
    machines: Vec<String>,
}

/// A run in progress.
struct Run {
    observed: Arc<Observed>,
    outages: Arc<Outages>,
    /// End when this value is dropped.
    _tasks: JoinSet<()>,
}

/// See the [module](self).
pub(super) struct Pods {
    access: Arc<Kubectl>,
    selection: Selection,
    count: u16,
    container: Option<String>,
    volume: Option<String>,
    forwards: Vec<Ports>,
    planned: OnceLock<Result<Planned, Unavailable>>,
    /// The results of trials, by fault or resource.
    tried: Mutex<BTreeMap<&'static str, Result<(), Unavailable>>>,
    /// What sends the signal of `kill`, once that was tried.
    sender: OnceLock<Sender>,
    /// Whether a `kill` was injected.
    has_killed: AtomicBool,
    names: Names,
    run: Mutex<Option<Run>>,
}

impl fmt::Debug for Pods {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("Pods")
            .field("access", &self.access)
            .field("selection", &self.selection)
            .field("container", &self.container)
            .field("volume", &self.volume)
            .field("port", &self.forwards.first().map(|ports| ports.remote))
            .finish_non_exhaustive()
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    // A poisoned lock protects plain data, which is still valid.
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Pods {
    pub(super) fn new(
        access: Arc<Kubectl>,
        selection: Selection,
        count: u16,
        container: Option<String>,
        volume: Option<String>,
        forwards: Vec<Ports>,
    ) -> Pods {
        Pods {
            access,
            selection,
            count,
            container,
            volume,
            forwards,
            planned: OnceLock::new(),
            tried: Mutex::default(),
            sender: OnceLock::new(),
            has_killed: AtomicBool::new(false),
            names: Names::default(),
            run: Mutex::default(),
        }
    }

    /// The value of a name in templates; nil outside of a run.
    pub(super) fn value(&self, name: &str, node: NodeId) -> Value {
        match (name, self.observed()) {
            ("pod", Ok(observed)) => observed.pod(node).into(),
            ("namespace", _) => wait(async { Ok(self.access.namespace().await.to_owned()) })
                .map_or(Value::Nil, Value::from),
            _ => Value::Nil,
        }
    }

    fn observed(&self) -> Result<Arc<Observed>, String> {
        let run = lock(&self.run);
        run.as_ref().map(|run| run.observed.clone()).ok_or_else(|| "no run is open".to_owned())
    }

    /// Adds to the reason why a node is not ready what `kubectl port-forward` has reported.
    pub(super) fn with_forward_error(&self, node: NodeId, why: String) -> String {
        let error = self.observed().ok().and_then(|o| o.with(node, |n| n.forward_error.clone()));
        let Some(error) = error.flatten() else { return why };
        format!(
            "{why}; kubectl port-forward reported: {error}; it connects to localhost in the pod, \
             so set `address` if the program does not listen there"
        )
    }

    /// Whether a node's container runs and its port is forwarded.
    pub(super) async fn ready(&self, node: NodeId) -> Result<(), String> {
        let observed = self.observed()?;
        let (up, pod) = observed.with(node, |n| (n.up, n.pod.name.clone())).unwrap_or_default();
        if !up {
            return Err(format!("the container of {pod} does not run"));
        }
        let Some(ports) = self.forwards.get(node.index()) else { return Ok(()) };
        let connecting = TcpStream::connect(("127.0.0.1", ports.local));
        let connected = timeout(Duration::from_secs(1), connecting).await;
        let fails = |why: String| format!("port {} of {pod} is not forwarded: {why}", ports.remote);
        match connected {
            Ok(connected) => connected.map(drop).map_err(|e| fails(e.to_string())),
            Err(_) => Err(fails("no answer".to_owned())),
        }
    }

    /// The pods as they are now, one for each node.
    async fn list(&self) -> Result<Vec<Json>, String> {
        let (mut pods, _) = self.selection.list(&self.access).await?;
        let leaves = |pod: &Json| {
            let pod = Pod::read(pod, None);
            pod.leaves || pod.failed.is_some()
        };
        pods.retain(|pod| !leaves(pod));
        if pods.len() != usize::from(self.count) {
            let (found, count) = (pods.len(), self.count);
            return Err(format!("there are {found} such pods, and the test has {count} nodes"));
        }
        let known = |pod: &Json| container(pod, self.container.as_deref()).is_some();
        match pods.iter().find(|pod| !known(pod)) {
            Some(pod) => {
                let (pod, name) = (text(pod, "/metadata/name"), self.container.as_deref());
                Err(format!("{pod} has no container `{}`", name.unwrap_or_default()))
            }
            None => Ok(pods),
        }
    }

    async fn plan(&self) -> Result<Planned, String> {
        let pods = self.list().await?;
        let first = pods.first().ok_or("there are no pods")?;
        let of = container(first, self.container.as_deref()).unwrap_or(&Json::Null);
        let claimed = |volume: &&Json| volume.get("persistentVolumeClaim").is_some();
        let claimed = items(first, "/spec/volumes").iter().filter(claimed);
        let claimed: Vec<_> = claimed.map(|volume| text(volume, "/name")).collect();
        let mut mounts = items(of, "/volumeMounts").iter();
        let mount = mounts.find(|mount| claimed.contains(&text(mount, "/name")));
        let mount = mount.map(|mount| text(mount, "/mountPath").to_owned());
        let name = |pod: &Json| text(pod, "/metadata/name").to_owned();
        let is = |pod: &Json, at: &str| pod.pointer(at).and_then(Json::as_bool) == Some(true);
        let mounts = items(of, "/volumeMounts").iter().map(|m| text(m, "/mountPath").to_owned());
        let place = PodContext {
            mounts: mounts.collect(),
            has_host_network: pods.iter().any(|pod| is(pod, "/spec/hostNetwork")),
            namespace: self.access.namespace().await.to_owned(),
            pods: pods.iter().map(name).collect(),
            container: text(of, "/name").to_owned(),
            volume: self.volume.clone().or(mount),
            cpu: quantity(text(of, "/resources/limits/cpu")),
            memory: quantity(text(of, "/resources/limits/memory")).map(|bytes| bytes as u64),
        };
        let shared = |pod: &Json| is(pod, "/spec/shareProcessNamespace");
        let machines = pods.iter().map(|pod| text(pod, "/spec/nodeName").to_owned());
        Ok(Planned { place, shared: pods.iter().all(shared), machines: machines.collect() })
    }

    /// Tries what a fault needs.
    async fn check_support(
        &self,
        mechanism: Mechanism,
        fault: &PlatformFault,
    ) -> Result<(), Unavailable> {
        match mechanism {
            Mechanism::Kill => {
                self.access.may("delete").await?;
                self.sender(fault).await;
                Ok(())
            }
            Mechanism::Pause => self.check_signals().await,
            Mechanism::Mesh(resource) => {
                if *resource == POD {
                    self.access.may("delete").await?;
                }
                self.check_resource(resource, fault).await?;
                if *resource == IO { self.check_processor().await } else { Ok(()) }
            }
        }
    }

    /// Tries whether signals from inside reach the program of each node.
    async fn check_signals(&self) -> Result<(), Unavailable> {
        let Planned { place, shared, .. } = self.planned()?;
        let trial = |pod| pause::possible(&self.access, pod, &place.container, *shared);
        join_all(place.pods.iter().map(String::as_str).map(trial)).await.into_iter().collect()
    }

    /// Checks that no pod runs on arm64, which IOChaos does not support.
    async fn check_processor(&self) -> Result<(), Unavailable> {
        let PodContext { pods, container, .. } = &self.planned()?.place;
        for pod in pods {
            match self.access.execute(pod, container, &["uname", "-m"]).await {
                Ok(machine) if machine.trim() == "aarch64" => {
                    let why = format!("{pod} runs on arm64, which IOChaos does not support");
                    return Err(Unavailable::new(why, "choose another fault"));
                }
                Ok(_) => {}
                // The fault itself needs no command in the container.
                Err(error) => tracing::info!(%error, pod, "its processor is not known"),
            }
        }
        Ok(())
    }

    /// Tries whether Chaos Mesh accepts a fault.
    async fn check_resource(
        &self,
        resource: &Resource,
        fault: &PlatformFault,
    ) -> Result<(), Unavailable> {
        let planned = self.planned()?;
        let specs = chaos::specs(fault, &planned.place);
        let specs = specs.map_err(|why| Unavailable::new(why, "or choose another fault"))?;
        let spec = specs.first().cloned().unwrap_or_default();
        mesh::possible(&self.access, resource, &spec, &planned.machines).await
    }

    /// The best way to kill the nodes.
    async fn sender(&self, fault: &PlatformFault) -> &Sender {
        if let Some(sender) = self.sender.get() {
            return sender;
        }
        let sender = match self.check_signals().await {
            Ok(()) => Sender::Shell,
            Err(shell) => match self.check_resource(&Resource { daemon: true, ..POD }, fault).await
            {
                Ok(()) => Sender::Mesh,
                Err(mesh) => Sender::Kubelet { shell, mesh },
            },
        };
        self.sender.get_or_init(|| sender)
    }

    fn planned(&self) -> Result<&Planned, Unavailable> {
        let plan = || {
            wait(self.plan()).map_err(|why| {
                Unavailable::new(why, "see `kubectl get pods`, with the options of the test file")
            })
        };
        self.planned.get_or_init(plan).as_ref().map_err(Clone::clone)
    }
}

/// A quantity as Kubernetes writes it: `500m`, `2`, `64Mi`.
pub(super) fn quantity(text: &str) -> Option<f64> {
    let units = [
        ("Ki", 1024.0),
        ("Mi", 1024.0 * 1024.0),
        ("Gi", 1024.0 * 1024.0 * 1024.0),
        ("Ti", 1024.0 * 1024.0 * 1024.0 * 1024.0),
        ("m", 1e-3),
        ("k", 1e3),
        ("M", 1e6),
        ("G", 1e9),
        ("T", 1e12),
    ];
    let unit = units.iter().find_map(|(unit, factor)| Some((text.strip_suffix(unit)?, factor)));
    let (number, factor) = unit.unwrap_or((text, &1.0));
    number.parse::<f64>().ok().map(|number| number * factor)
}

impl Platform for Pods {
    fn can(&self, kind: &str, args: &BTreeMap<String, Value>) -> Result<(), Unavailable> {
        let mechanism = chaos::mechanism(kind, args)?;
        // The limits of the container decide about each of the two kinds of stress.
        let name = match mechanism {
            Mechanism::Kill => "kill",
            Mechanism::Pause => "pause",
            Mechanism::Mesh(_) if kind == "memory" => "memory",
            Mechanism::Mesh(resource) => resource.kind,
        };
        if let Some(tried) = lock(&self.tried).get(name) {
            return tried.clone();
        }
        let (one, other) = (NodeId(1), NodeId(self.count.min(2)));
        let fault = PlatformFault {
            kind: match mechanism {
                Mechanism::Mesh(resource) if kind != "memory" => resource.example.to_owned(),
                _ => kind.to_owned(),
            },
            args: BTreeMap::new(),
            nodes: vec![one],
            links: vec![Link::nodes(one, other)],
            policy: Policy::CUT,
            lasts: Duration::ZERO,
        };
        self.planned()?;
        let done = wait(async { Ok(self.check_support(mechanism, &fault).await) });
        let done = done.unwrap_or_else(|why| Err(Unavailable::new(why, "try again")));
        lock(&self.tried).insert(name, done.clone());
        done
    }

    fn left_out(&self, kind: &str) -> Option<String> {
        let why = self.sender.get().filter(|_| kind == fault_kind::KILL)?.warning()?;
        Some(format!("SIGKILL: {why}"))
    }

    fn overhead(&self, kind: &str) -> Duration {
        if [fault_kind::KILL, fault_kind::STOP].contains(&kind) {
            REPLACEMENT_OVERHEAD
        } else {
            OVERHEAD
        }
    }

    fn traces(&self) -> Value {
        let namespace = wait(async { Ok(self.access.namespace().await.to_owned()) });
        Value::from_entries([
            ("run", self.names.token().into()),
            ("namespace", namespace.unwrap_or_default().into()),
            ("options", self.access.options.clone().into()),
            ("container", self.container.clone().map_or(Value::Nil, Value::from)),
            self.selection.store(),
        ])
    }

    fn open(
        &self,
        folders: Vec<PathBuf>,
        observer: Arc<dyn NodeObserver>,
    ) -> Fut<'_, Result<(), String>> {
        Box::pin(async move {
            let pods = self.list().await?;
            self.access.may("watch").await.map_err(|e| e.to_string())?;
            let pods = pods.iter().map(|pod| Pod::read(pod, self.container.as_deref())).collect();
            let (access, selection) = (self.access.clone(), self.selection.clone());
            let container = self.container.clone();
            let observed = Observed::new(access, selection, container, pods, observer);
            let observed = Arc::new(observed);
            let mut tasks = JoinSet::new();
            tasks.spawn(task::boxed(observed.clone().follow()));
            for (ports, id) in self.forwards.iter().zip(1..) {
                tasks.spawn(task::boxed(forward::forward(observed.clone(), NodeId(id), *ports)));
            }
            for (folder, id) in folders.into_iter().zip(1..) {
                tasks.spawn(task::boxed(observed.clone().keep_output(NodeId(id), folder)));
            }
            let outages = Arc::new(Outages::new());
            if !self.forwards.is_empty() {
                tasks.spawn(task::boxed(outages.clone().poll(self.access.clone())));
            }
            *lock(&self.run) = Some(Run { observed, outages, _tasks: tasks });
            Ok(())
        })
    }

    fn inject(&self, fault: PlatformFault) -> Fut<'_, Result<ActiveFault, String>> {
        Box::pin(async move {
            let observed = self.observed()?;
            let mechanism =
                chaos::mechanism(&fault.kind, &fault.args).map_err(|e| e.to_string())?;
            let mut place = self.planned().map_err(|e| e.to_string())?.place.clone();
            place.pods = (1..=self.count).map(|id| observed.pod(NodeId(id))).collect();
            let context = (&place, &self.names);
            match mechanism {
                Mechanism::Kill => {
                    self.has_killed.store(true, Ordering::Relaxed);
                    kill::kill(observed, self.sender(&fault).await, context, &fault).await
                }
                Mechanism::Pause => hold::hold(observed, place.container.clone(), &fault).await,
                Mechanism::Mesh(resource) if *resource == POD => {
                    stop::stop(observed, context, &fault).await
                }
                Mechanism::Mesh(resource) => {
                    unobserved::inject(observed, resource, context, &fault).await
                }
            }
        })
    }

    fn warnings(&self) -> Vec<String> {
        let sender = self.sender.get().filter(|_| self.has_killed.load(Ordering::Relaxed));
        let outages = lock(&self.run).as_ref().and_then(|run| run.outages.warning());
        sender.and_then(Sender::warning).into_iter().chain(outages).collect()
    }

    fn close(&self) -> Fut<'_, Result<(), String>> {
        Box::pin(async move {
            drop(lock(&self.run).take());
            if self.names.is_used() {
                mesh::sweep(&self.access, self.names.token()).await?;
            }
            Ok(())
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantities_are_read_as_kubernetes_writes_them() {
        assert_eq!(quantity("500m"), Some(0.5));
        assert_eq!(quantity("2"), Some(2.0));
        assert_eq!(quantity("64Mi"), Some(67_108_864.0));
        assert_eq!(quantity(""), None);
    }
}
