//! [`Observed`]: the nodes as Kubernetes reports them during a run. A watch that ends or has missed
//! changes begins again with a list of all pods.

use std::collections::VecDeque;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use danso_engine::target::platform::{NodeChange, NodeObserver};
use danso_sandbox::process::LOG_CAP;
use danso_vocab::NodeId;
use serde_json::Value as Json;
use tokio::sync::watch;

use super::access::{Kubectl, Stream, Verb};
use super::exit;
use super::pods::{Node, Nodes, Pod, Selection, Transition, items, text};

/// The pause before a failed request for the pods is repeated.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// How long the kubelet may take to report that a container has ended.
const REPORT_TIMEOUT: Duration = Duration::from_secs(10);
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

    /// Whether the container that ran in this pod has ended, or is reported so soon.
    pub(super) async fn has_ended(&self, node: NodeId, pod: &Pod) -> bool {
        let ended = self.until(node, |now| !now.still_runs(pod));
        tokio::time::timeout(REPORT_TIMEOUT, ended).await.is_ok()
    }

    /// Takes over all changes of the pods until the task is aborted.
    pub(super) async fn follow(self: Arc<Self>) {
        loop {
            match self.selection.list(&self.access).await {
                Ok((pods, version)) => {
                    let pods = pods.iter().map(|pod| self.read(pod)).collect();
                    let transitions = lock(&self.nodes).list(pods);
                    self.report(transitions).await;
                    let begun = Instant::now();
                    if let Err(error) = self.watch(&version).await {
                        tracing::warn!(error, "the pods cannot be watched");
                    }
                    tokio::time::sleep(RETRY_INTERVAL.saturating_sub(begun.elapsed())).await;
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
    async fn watch(&self, version: &str) -> Result<(), String> {
        let query = self.selection.query(&self.access).await?;
        let path = format!(
            "/api/v1/namespaces/{}/pods?watch=1&{query}&resourceVersion={version}",
            self.access.namespace().await
        );
        let mut stream = Stream::open(&self.access, &path)?;
        while let Some(line) = stream.line().await? {
            let event = serde_json::from_str::<Json>(&line).map_err(|e| e.to_string())?;
            let (what, pod) = (text(&event, "/type"), &event["object"]);
            if !["ADDED", "MODIFIED", "DELETED"].contains(&what) {
                // The version is too old.
                return Ok(());
            }
            if self.selection.has(pod) {
                let transitions = lock(&self.nodes).change(self.read(pod), what == "DELETED");
                self.report(transitions).await;
            }
        }
        Ok(())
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

    /// Whether Kubernetes ended a container, or it crashed.
    async fn explain(&self, node: NodeId, pod: &Pod) -> NodeChange {
        let status = pod.exit();
        if !pod.ended.as_ref().is_some_and(exit::is_crash) {
            let path = format!(
                "/api/v1/namespaces/{}/events?fieldSelector=involvedObject.uid%3D{}",
                self.access.namespace().await,
                pod.uid
            );
            let cause = match self.access.request(Verb::Get, &path, None).await {
                Ok(events) => exit::cause(pod, items(&events, "/items")),
                Err(refusal) => Some(format!("it is not known why: {refusal}")),
            };
            if let Some(cause) = cause {
                return NodeChange::Down(format!("{status}: {cause}"));
            }
        }
        let tails = lock(&self.tails);
        let tail = tails.get(node.index()).into_iter().flatten().cloned();
        NodeChange::Died { status, output: tail.collect::<Vec<_>>().join("\n") }
    }

    /// Keeps the output of a node until the task is aborted.
    pub(super) async fn keep_output(self: Arc<Self>, node: NodeId, folder: PathBuf) {
        let (begun, file) = (Instant::now(), folder.join("stdout.log"));
        let (mut container, mut last) = (None, String::new());
        loop {
            let pod = self.until(node, |node| node.up).await;
            let now = Some((pod.uid.clone(), pod.restarts));
            if container != now {
                (container, last) = (now, String::new());
            }
            let mut pause = RETRY_INTERVAL / 5;
            if let Err(error) = self.copy(node, &pod, (begun, &mut last), &file).await {
                tracing::warn!(error, %node, "its output cannot be kept");
                pause = RETRY_INTERVAL;
            }
            tokio::time::sleep(pause).await;
        }
    }

    /// Appends to a file what a container prints until it ends, from the beginning of the run or
    /// after `last`, the time of the last line that the file has.
    async fn copy(
        &self,
        node: NodeId,
        pod: &Pod,
        (begun, last): (Instant, &mut String),
        to: &Path,
    ) -> Result<(), String> {
        let known = last.clone();
        let since = match known.split_once('.') {
            Some((second, _)) if known.ends_with('Z') => format!("sinceTime={second}Z"),
            _ => format!("sinceSeconds={}", begun.elapsed().as_secs() + 1),
        };
        let path = format!(
            "/api/v1/namespaces/{}/pods/{}/log?follow=true&timestamps=true&container={}&{since}",
            self.access.namespace().await,
            pod.name,
            pod.container
        );
        let failed = |error: std::io::Error| format!("{}: {error}", to.display());
        let mut file =
            std::fs::File::options().append(true).create(true).open(to).map_err(failed)?;
        let mut room = LOG_CAP.saturating_sub(file.metadata().map_err(failed)?.len());
        let mut stream = Stream::open(&self.access, &path)?;
        while let Some(line) = stream.line().await? {
            // The kubelet's own messages have no time.
            let has_time =
                |(time, _): &(&str, &str)| time.starts_with(|c: char| c.is_ascii_digit());
            let Some((time, line)) = line.split_once(' ').filter(has_time) else {
                return Err(line);
            };
            // These times have a fixed length, so they sort like texts.
            if time <= known.as_str() {
                continue;
            }
            if time > last.as_str() {
                time.clone_into(last);
            }
            self.observer.printed(node, line);
            if let Some(left) = room.checked_sub(line.len() as u64 + 1) {
                room = left;
                file.write_all(format!("{line}\n").as_bytes()).map_err(failed)?;
            }
            if let Some(tail) = lock(&self.tails).get_mut(node.index()) {
                if tail.len() == TAIL_LINES {
                    tail.pop_front();
                }
                tail.push_back(line.to_owned());
            }
        }
        Ok(())
    }
}
