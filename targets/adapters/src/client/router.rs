//! [`Router`]: sends each operation through its own protocol to its own role.
//!
//! A process has one client for each protocol and role, created at the first operation that needs
//! it. These clients share the values that their steps save.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use danso_engine::target::script::CommandTemplate;
use danso_engine::target::{Client, Destination, ExpectedCall, Fut, Startup};
use danso_vocab::{Call, NodeId, Outcome, Process, Value};

use super::steps::Saved;
use super::{ClientProtocol, op};
use crate::cluster_view::ClusterView;
use crate::template::Template;

/// Where an operation goes. By default, through `[client]` to the node of its process.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Route {
    /// The index of its protocol; 0 is that of `[client]`.
    pub(super) protocol: usize,
    pub(super) role: Option<Template>,
}

impl Route {
    /// The role that receives `call`; `None` for that of `[client]`, also if its template is empty.
    pub(super) fn role(&self, call: &Call, process: Process) -> Result<Option<String>, String> {
        let Some(role) = &self.role else { return Ok(None) };
        let role = role.fill(None, &|name| op::value(name, call, process))?;
        Ok(Some(role).filter(|role| !role.is_empty()))
    }
}

/// See the [module](self).
#[derive(Clone)]
pub(super) struct Router {
    protocols: Arc<[Arc<dyn ClientProtocol>]>,
    /// The operations that do not have the default route.
    routes: Arc<BTreeMap<String, Route>>,
}

impl Router {
    pub(super) fn new(
        protocols: Vec<Arc<dyn ClientProtocol>>,
        routes: BTreeMap<String, Route>,
    ) -> Router {
        Router { protocols: protocols.into(), routes: Arc::new(routes) }
    }
}

impl ClientProtocol for Router {
    fn is_program(&self) -> bool {
        self.protocols.iter().any(|protocol| protocol.is_program())
    }

    fn supported_ops(&self) -> Option<Vec<String>> {
        let mut ops = self.protocols[0].supported_ops()?;
        ops.extend(self.protocols[1..].iter().filter_map(|other| other.supported_ops()).flatten());
        ops.extend(self.routes.keys().cloned());
        ops.sort();
        ops.dedup();
        Some(ops)
    }

    fn command_templates(&self) -> Vec<CommandTemplate> {
        self.protocols.iter().flat_map(|protocol| protocol.command_templates()).collect()
    }

    fn fits(&self) -> Result<(), String> {
        self.protocols.iter().try_for_each(|protocol| protocol.fits())
    }

    fn client(&self, cluster: ClusterView) -> Box<dyn Client> {
        let (saved, clients) = (Saved::for_process(), RefCell::default());
        Box::new(RoutingClient { router: self.clone(), cluster, saved, clients })
    }
}

/// A protocol, and a role unless it is that of `[client]`.
type Key = (usize, Option<String>);

/// A client, and the node that it contacts first.
type Connected = (Box<dyn Client>, NodeId);

struct RoutingClient {
    router: Router,
    cluster: ClusterView,
    saved: Saved,
    /// In a cell, because [`Client::destination`] may be the first use of a client.
    clients: RefCell<BTreeMap<Key, Connected>>,
}

impl RoutingClient {
    /// Creates the client with this key, unless it exists.
    fn connect(&self, key: Key) -> Result<Key, String> {
        if !self.clients.borrow().contains_key(&key) {
            let view = match &key.1 {
                Some(role) => self.cluster.for_role(role)?,
                None => self.cluster.clone(),
            };
            let home = view.hosts.get(view.home).ok_or("the client has no node")?.id;
            let mut saved = self.saved.clone();
            saved.login_at = matches!(key, (0, Some(_))).then(|| self.cluster.clone());
            let client = self.router.protocols[key.0].client_sharing(view, &saved);
            self.clients.borrow_mut().insert(key.clone(), (client, home));
        }
        Ok(key)
    }

    /// The key of the client of `call`, which then exists.
    fn route(&self, call: &Call) -> Result<Key, String> {
        self.connect(match self.router.routes.get(&*call.f) {
            Some(route) => (route.protocol, route.role(call, self.cluster.process)?),
            None => (0, None),
        })
    }

    fn client(&mut self, key: &Key) -> &mut dyn Client {
        &mut *self.clients.get_mut().get_mut(key).expect("`connect` has created it").0
    }
}

impl Client for RoutingClient {
    fn invoke<'a>(&'a mut self, call: &'a Call) -> Fut<'a, Outcome> {
        match self.route(call) {
            Ok(key) => self.client(&key).invoke(call),
            Err(why) => unsent(&why),
        }
    }

    fn prepare<'a>(
        &'a mut self,
        calls: &'a [ExpectedCall],
        limit: Duration,
    ) -> Fut<'a, Result<(), String>> {
        Box::pin(async move {
            let mut by_client: BTreeMap<Key, Vec<ExpectedCall>> = BTreeMap::new();
            for call in calls {
                let value = call.arguments.clone().map(|(_, value)| value).unwrap_or_default();
                // A role that depends on the key or on a result is not known yet.
                if let Ok(key) = self.route(&Call::new(call.f.clone(), value)) {
                    by_client.entry(key).or_default().push(call.clone());
                }
            }
            for (key, calls) in by_client {
                self.client(&key).prepare(&calls, limit).await?;
            }
            Ok(())
        })
    }

    fn choose<'a>(
        &'a mut self,
        request: &'a Call,
        limit: Duration,
    ) -> Fut<'a, Result<Value, String>> {
        Box::pin(async move {
            let key = self.connect((0, None))?;
            self.client(&key).choose(request, limit).await
        })
    }

    fn continue_as(&mut self, process: Process) -> bool {
        (self.cluster.process, self.saved) = (process, Saved::default());
        let clients = self.clients.get_mut();
        clients.retain(|_, (client, _)| client.continue_as(process));
        !clients.is_empty()
    }

    fn end_shared_program(&mut self) {
        self.clients.get_mut().values_mut().for_each(|(client, _)| client.end_shared_program());
    }

    fn startup(&mut self) -> Option<Startup> {
        let key = self.connect((0, None)).ok()?;
        self.client(&key).startup()
    }

    fn startup_for(&mut self, call: &Call) -> Option<Startup> {
        let key = self.route(call).ok()?;
        self.client(&key).startup_for(call)
    }

    fn destination(&self, call: &Call) -> Destination {
        let Ok(key) = self.route(call) else { return Destination::Unknown };
        let (client, home) = &self.clients.borrow()[&key];
        match client.destination(call) {
            Destination::Home => Destination::Always(*home),
            chosen => chosen,
        }
    }

    fn answered_by(&mut self, call: &Call) -> Option<NodeId> {
        let key = self.route(call).ok()?;
        self.client(&key).answered_by(call)
    }
}

/// A client that cannot send anything, and why.
pub(super) struct Unsent(pub(super) String);

impl Client for Unsent {
    fn invoke<'a>(&'a mut self, _: &'a Call) -> Fut<'a, Outcome> {
        unsent(&self.0)
    }

    fn destination(&self, _: &Call) -> Destination {
        Destination::Unknown
    }
}

fn unsent(why: &str) -> Fut<'static, Outcome> {
    Box::pin(std::future::ready(Outcome::Fail(format!("unsent: {why}").into())))
}
