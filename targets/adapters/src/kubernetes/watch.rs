//! [`Observed`]: the nodes as Kubernetes reports them during a run. A watch that ends or has missed
//! changes begins again with a list of all pods.

use std::collections::VecDeque;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use danso_engine::platform::{NodeChange, NodeObserver};
use danso_engine::process::LOG_CAP;
use danso_vocab::NodeId;
use serde_json::Value as Json;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::sync::watch;

use super::access::{Kubectl, Verb};
use super::pods::{Node, Nodes, Pod, Selection, Transition, items, text};

/// The pause before a failed request for the pods is repeated.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// Lines kept for reports of crashes.
const TAIL_LINES: usize = 20;

/// See the [module](self).
pub(super) struct Observed {
    pub(super) access: Arc<Kubectl>,
    selection: Selection,
    container: Option<String>,
    nodes: Mutex<Nodes>,
    changes: watch::Sender<u64>,
    pub(super) observer: Arc<dyn NodeObserver>,
    tails: Mutex<Vec<VecDeque<String>>>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    // A poisoned lock protects plain data, which is still valid.
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Observed {
    /// The nodes that these pods are.
    pub(super) fn new(
        access: Arc<Kubectl>,
        selection: Selection,
        container: Option<String>,
        pods: Vec<Pod>,
        observer: Arc<dyn NodeObserver>,
    ) -> Observed {
        let tails = Mutex::new(vec![VecDeque::new(); pods.len()]);
        let (nodes, changes) = (Mutex::new(Nodes::new(pods)), watch::Sender::new(0));
        Observed { access, selection, container, nodes, changes, observer, tails }
    }

    /// Reads or changes what is known of a node.
    pub(super) fn with<T>(&self, node: NodeId, of: impl FnOnce(&mut Node) -> T) -> Option<T> {
        lock(&self.nodes).all.get_mut(node.index()).map(of)
    }

    /// The name of a node's pod, or of its last one.
    pub(super) fn pod(&self, node: NodeId) -> String {
        self.with(node, |node| node.pod.name.clone()).unwrap_or_default()
    }

    /// Waits until a node has this property and returns its pod.
    pub(super) async fn until(&self, node: NodeId, is: impl Fn(&Node) -> bool) -> Pod {
        let mut changes = self.changes.subscribe();
        loop {
            let found = self.with(node, |node| is(node).then(|| node.pod.clone()));
            if let Some(pod) = found.flatten() {
                return pod;
            }
            // The sender exists as long as `self`.
            let _ = changes.changed().await;
        }
    }

    /// Takes over all changes of the pods until the task is aborted.
    pub(super) async fn follow(self: Arc<Self>) {
        loop {
            match self.selection.list(&self.access).await {
                Ok((pods, version)) => {
                    let pods = pods.iter().map(|pod| self.read(pod)).collect();
                    let transitions = lock(&self.nodes).list(pods);
                    self.report(transitions).await;
                    self.watch(&version).await;
                }
                Err(refusal) => {
                    tracing::warn!(%refusal, "the pods cannot be listed");
                    tokio::time::sleep(RETRY_INTERVAL).await;
                }
            }
        }
    }

    fn read(&self, pod: &Json) -> Pod {
        Pod::read(pod, self.container.as_deref())
    }

    /// Takes over the changes after a version, until the server ends the watch.
    async fn watch(&self, version: &str) {
        let Ok(query) = self.selection.query(&self.access).await else { return };
        let path = format!(
            "/api/v1/namespaces/{}/pods?watch=1&{query}&resourceVersion={version}",
            self.access.namespace().await
        );
        let mut kubectl = self.access.command();
        kubectl.args(["get", "--raw", &path]).stdout(Stdio::piped());
        let Ok(mut child) = kubectl.spawn() else { return };
        let Some(stdout) = child.stdout.take() else { return };
        let mut lines = BufReader::new(stdout).lines();
        while let Ok(Some(line)) = lines.next_line().await {
            let Ok(event) = serde_json::from_str::<Json>(&line) else { return };
            let (what, pod) = (text(&event, "/type"), &event["object"]);
            if !["ADDED", "MODIFIED", "DELETED"].contains(&what) {
                // The version is too old.
                return;
            }
            if self.selection.has(pod) {
                let transitions = lock(&self.nodes).change(self.read(pod), what == "DELETED");
                self.report(transitions).await;
            }
        }
    }

    /// Reports changes in their order.
    async fn report(&self, transitions: Vec<(NodeId, Transition)>) {
        self.changes.send_modify(|count| *count += 1);
        for (node, transition) in transitions {
            let change = match transition {
                Transition::Up => NodeChange::Up,
                Transition::Down(how) => NodeChange::Down(how),
                Transition::Ended(pod) => self.explain(node, &pod).await,
            };
            tracing::info!(%node, ?change, "pod");
            self.observer.changed(node, change);
        }
    }

    /// Whether Kubernetes ended a container, as after a failed liveness probe: then there is an
    /// event about it.
    async fn explain(&self, node: NodeId, pod: &Pod) -> NodeChange {
        let ended = pod.ended.clone().unwrap_or_default();
        let path = format!(
            "/api/v1/namespaces/{}/events?fieldSelector=involvedObject.uid%3D{}%2Creason%3DKilling",
            self.access.namespace().await,
            pod.uid
        );
        let events = match self.access.request(Verb::Get, &path, None).await {
            Ok(events) => events,
            Err(refusal) => {
                let how = format!("{}; it is not known why: {refusal}", ended.how);
                return NodeChange::Down(how);
            }
        };
        // Times of one format sort like texts. They are whole seconds: an event of the second in which
        // the container was started is about the one before.
        let since = |event: &&Json| {
            let times = ["/lastTimestamp", "/eventTime"].map(|at| text(event, at));
            times.iter().any(|time| *time > ended.started.as_str())
        };
        match items(&events, "/items").iter().rfind(since) {
            Some(event) => {
                NodeChange::Down(format!("{}: Kubernetes: {}", ended.how, text(event, "/message")))
            }
            None => {
                let tails = lock(&self.tails);
                let tail = tails.get(node.index()).into_iter().flatten().cloned();
                let output = tail.collect::<Vec<_>>().join("\n");
                NodeChange::Died { status: ended.how, output }
            }
        }
    }

    /// Keeps the output of a node until the task is aborted.
    pub(super) async fn keep_output(self: Arc<Self>, node: NodeId, folder: PathBuf) {
        let begun = Instant::now();
        let mut last = None;
        loop {
            let pod = self.until(node, |node| node.up).await;
            // All that a new container has printed, and of one that is known only what is new.
            let fresh = last
                .replace((pod.uid.clone(), pod.restarts))
                .is_some_and(|last| last != (pod.uid.clone(), pod.restarts));
            let seconds = if fresh { begun.elapsed().as_secs() + 1 } else { 1 };
            if let Err(error) = self.copy(node, &pod, seconds, &folder.join("stdout.log")).await {
                tracing::warn!(%error, %node, "its output cannot be kept");
            }
            tokio::time::sleep(RETRY_INTERVAL / 5).await;
        }
    }

    /// Appends to a file what a container prints until it ends.
    async fn copy(&self, node: NodeId, pod: &Pod, seconds: u64, to: &Path) -> std::io::Result<()> {
        let container = self.container.as_ref().map(|name| format!("&container={name}"));
        let path = format!(
            "/api/v1/namespaces/{}/pods/{}/log?follow=true&sinceSeconds={seconds}{}",
            self.access.namespace().await,
            pod.name,
            container.unwrap_or_default()
        );
        let mut file = std::fs::File::options().append(true).create(true).open(to)?;
        let mut room = LOG_CAP.saturating_sub(file.metadata()?.len());
        let mut kubectl = self.access.command();
        let mut child = kubectl.args(["get", "--raw", &path]).stdout(Stdio::piped()).spawn()?;
        let Some(stdout) = child.stdout.take() else { return Ok(()) };
        let mut lines = BufReader::new(stdout).lines();
        while let Some(line) = lines.next_line().await? {
            self.observer.printed(node, &line);
            if let Some(left) = room.checked_sub(line.len() as u64 + 1) {
                room = left;
                file.write_all(format!("{line}\n").as_bytes())?;
            }
            if let Some(tail) = lock(&self.tails).get_mut(node.index()) {
                if tail.len() == TAIL_LINES {
                    tail.pop_front();
                }
                tail.push_back(line);
            }
        }
        Ok(())
    }
}
