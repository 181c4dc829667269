//! [`Pods`]: the pods of a target as its platform: which faults are possible, and their injection.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

use danso_engine::capabilities::Unavailable;
use danso_engine::network::{Link, Policy};
use danso_engine::platform::{ActiveFault, NodeChange, NodeObserver, Platform, PlatformFault};
use danso_engine::target::Fut;
use danso_engine::task;
use danso_vocab::{NodeId, Value};
use futures_util::future::join_all;
use serde_json::Value as Json;
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::access::{Kubectl, wait};
use super::chaos::{self, Mechanism, PodContext, Resource};
use super::forward::{self, Ports};
use super::kill::{self, REPLACEMENT_TIMEOUT};
use super::pods::{Pod, Selection, container, items, text};
use super::watch::Observed;
use super::{mesh, pause};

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
    /// The run's own token, in the labels and names of its resources.
    token: OnceLock<String>,
    created: AtomicU64,
    run: Mutex<Option<Run>>,
}

impl fmt::Debug for Pods {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("Pods").field("selection", &self.selection).finish_non_exhaustive()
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
            token: OnceLock::new(),
            created: AtomicU64::new(1),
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

    fn token(&self) -> &str {
        self.token.get_or_init(|| {
            // Without randomness the process id still distinguishes runs of one machine.
            let random = getrandom::u64().unwrap_or_else(|_| std::process::id().into());
            format!("{random:016x}")
        })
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
        let place = PodContext {
            namespace: self.access.namespace().await.to_owned(),
            pods: pods.iter().map(name).collect(),
            container: text(of, "/name").to_owned(),
            volume: self.volume.clone().or(mount),
            cpu: quantity(text(of, "/resources/limits/cpu")),
            memory: quantity(text(of, "/resources/limits/memory")).map(|bytes| bytes as u64),
        };
        let shared = |pod: &Json| {
            pod.pointer("/spec/shareProcessNamespace").and_then(Json::as_bool) == Some(true)
        };
        let machines = pods.iter().map(|pod| text(pod, "/spec/nodeName").to_owned());
        Ok(Planned { place, shared: pods.iter().all(shared), machines: machines.collect() })
    }

    /// Tries what a fault needs.
    async fn check_support(
        &self,
        mechanism: Mechanism,
        fault: &PlatformFault,
    ) -> Result<(), Unavailable> {
        let planned = self.planned()?;
        let PodContext { namespace, pods, container, .. } = &planned.place;
        match mechanism {
            Mechanism::Delete => kill::may_delete(&self.access, namespace).await,
            Mechanism::Pause => {
                let trials = pods
                    .iter()
                    .map(|pod| pause::possible(&self.access, pod, container, planned.shared));
                join_all(trials).await.into_iter().collect()
            }
            Mechanism::Mesh(resource) => {
                let specs = chaos::specs(fault, &planned.place);
                let specs =
                    specs.map_err(|why| Unavailable::new(why, "or choose another fault"))?;
                let spec = specs.first().cloned().unwrap_or_default();
                mesh::possible(&self.access, resource, &spec, &planned.machines).await
            }
        }
    }

    fn planned(&self) -> Result<&Planned, Unavailable> {
        let plan = || {
            wait(self.plan()).map_err(|why| {
                Unavailable::new(why, "see `kubectl get pods`, with the options of the test file")
            })
        };
        self.planned.get_or_init(plan).as_ref().map_err(Clone::clone)
    }

    /// Injects a fault as resources of Chaos Mesh.
    async fn inject_with_mesh(
        &self,
        observed: Arc<Observed>,
        resource: &'static Resource,
        fault: &PlatformFault,
    ) -> Result<ActiveFault, String> {
        let mut place =
            self.planned().map_err(|unavailable| unavailable.to_string())?.place.clone();
        place.pods = (1..=self.count).map(|id| observed.pod(NodeId(id))).collect();
        let specs = chaos::specs(fault, &place)?;
        let first = self.created.fetch_add(specs.len() as u64, Ordering::Relaxed);
        let stops = fault.kind == "stop";
        let nodes: BTreeSet<NodeId> = fault.nodes.iter().copied().collect();
        let ended = |by: i32| {
            for node in nodes.iter().filter(|_| stops) {
                observed.with(*node, |node| {
                    node.ended_by = node.ended_by.saturating_add_signed(by);
                    if by > 0 {
                        node.replaced = Some(node.pod.restarts + 1);
                    }
                });
            }
        };
        ended(1);
        let applied =
            mesh::apply(&self.access, resource, &specs, (self.token(), first), fault.lasts).await;
        let (created, took) = match applied {
            Ok(applied) => applied,
            Err(why) => {
                ended(-1);
                return Err(why);
            }
        };
        let names: Vec<_> = created.iter().map(|one| one.name.clone()).collect();
        let detail = Value::from_entries([("resources", names.into())]);
        let before: Vec<_> = uids(&observed, &nodes);
        let access = self.access.clone();
        let heal = async move {
            let still = mesh::in_force(&access, &created).await;
            let replaced = uids(&observed, &nodes) != before;
            mesh::remove(&access, &created).await?;
            for node in nodes.iter().filter(|_| stops) {
                let up = observed.until(*node, |node| node.up);
                let up = timeout(REPLACEMENT_TIMEOUT, up).await;
                observed.with(*node, |node| node.ended_by = node.ended_by.saturating_sub(1));
                up.map_err(|_| format!("{node} does not run again after {REPLACEMENT_TIMEOUT:?}"))?;
            }
            let mut words = format!("{} in force after {took:.1?}", resource.kind);
            if replaced {
                words += ", and not on pods that were replaced since";
            }
            let still = still?;
            if !still {
                words += "; at the end Chaos Mesh no longer reported it as injected";
            }
            Ok((still || replaced, words))
        };
        Ok(ActiveFault { detail, heal: Box::pin(heal) })
    }
}

/// The pods that these nodes are.
fn uids(observed: &Observed, nodes: &BTreeSet<NodeId>) -> Vec<Option<String>> {
    nodes.iter().map(|node| observed.with(*node, |node| node.pod.uid.clone())).collect()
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

/// Pauses the processes of nodes.
async fn hold(
    access: Arc<Kubectl>,
    observed: Arc<Observed>,
    container: String,
    fault: &PlatformFault,
) -> Result<ActiveFault, String> {
    let mut paused = Vec::new();
    let mut failed = None;
    let pods = fault.nodes.iter().map(|node| {
        let pod = observed.with(*node, |node| node.up.then(|| node.pod.clone())).flatten();
        (*node, pod)
    });
    for (node, pod) in pods.filter_map(|(node, pod)| Some((node, pod?))).collect::<Vec<_>>() {
        match pause::pause(&access, &pod, &container, fault.lasts).await {
            Ok(held) => {
                observed.observer.changed(node, NodeChange::Paused);
                paused.push((node, pod, held));
            }
            Err(why) => failed = Some(why),
        }
    }
    let words = paused.iter().map(|(node, _, held)| {
        format!("{node} (pid {} in its container) paused", held.pids.join(", "))
    });
    let words: Vec<String> = words.collect();
    let detail = Value::from_entries([("stopped", words.clone().into())]);
    let count = fault.nodes.len();
    let heal = async move {
        let (mut words, mut affected) = (words, 0);
        for (node, pod, held) in &paused {
            let resumed = pause::resume(&access, pod, &container, held).await;
            let same = observed.with(*node, |now| now.up && now.pod == *pod) == Some(true);
            match resumed {
                Ok(resumed) if resumed > 0 => affected += 1,
                // Kubernetes replaces a paused container whose liveness probe fails.
                _ if !same => {
                    affected += 1;
                    words.push(format!("Kubernetes replaced {node} meanwhile"));
                }
                Ok(_) => words.push(format!("{node} continued before the end")),
                Err(why) => return Err(format!("{node} cannot be resumed: {why}")),
            }
            if same {
                observed.observer.changed(*node, NodeChange::Resumed);
            }
        }
        if paused.len() < count {
            words.push(format!("{} of {count} nodes were running", paused.len()));
        }
        Ok((affected == count, words.join(", ")))
    };
    let in_force = ActiveFault { detail, heal: Box::pin(heal) };
    match failed {
        None => Ok(in_force),
        Some(why) => match in_force.heal.await {
            Ok(_) => Err(why),
            Err(more) => Err(format!("{why}; and {more}")),
        },
    }
}

impl Platform for Pods {
    fn can(&self, kind: &str, args: &BTreeMap<String, Value>) -> Result<(), Unavailable> {
        let mechanism = chaos::mechanism(kind, args)?;
        // The limits of the container decide about each of the two kinds of stress.
        let name = match mechanism {
            Mechanism::Delete => "delete",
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

    fn traces(&self) -> Value {
        let namespace = wait(async { Ok(self.access.namespace().await.to_owned()) });
        Value::from_entries([
            ("run", self.token().into()),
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
            *lock(&self.run) = Some(Run { observed, _tasks: tasks });
            Ok(())
        })
    }

    fn inject(&self, fault: PlatformFault) -> Fut<'_, Result<ActiveFault, String>> {
        Box::pin(async move {
            let observed = self.observed()?;
            let mechanism =
                chaos::mechanism(&fault.kind, &fault.args).map_err(|e| e.to_string())?;
            match mechanism {
                Mechanism::Delete => kill::delete(self.access.clone(), observed, fault.nodes).await,
                Mechanism::Pause => {
                    let planned = self.planned().map_err(|e| e.to_string())?;
                    let container = planned.place.container.clone();
                    hold(self.access.clone(), observed, container, &fault).await
                }
                Mechanism::Mesh(resource) => {
                    self.inject_with_mesh(observed, resource, &fault).await
                }
            }
        })
    }

    fn close(&self) -> Fut<'_, Result<(), String>> {
        Box::pin(async move {
            drop(lock(&self.run).take());
            if self.created.load(Ordering::Relaxed) > 1 {
                mesh::sweep(&self.access, self.token()).await?;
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
