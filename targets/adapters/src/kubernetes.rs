//! Kind `kubernetes`: the pods of a StatefulSet or a label selector are the nodes. danso reaches
//! them through the system's own `kubectl`, so kubeconfig files and credential plugins work as
//! usual. Clients, probes and commands are as in kind `external`.
//!
//! | module | content |
//! | --- | --- |
//! | `access` | requests to the API server |
//! | `pods` | the pods as the API describes them, and which node each one is |
//! | `watch` | their changes and their output during a run |
//! | `forward` | local ports for clients |
//! | `outage` | the times in which the API server does not answer |
//! | `platform` | which faults are possible, and their injection |
//! | `exit` | whether a container crashed, or Kubernetes ended it |
//! | `kill`, `stop` | the faults that end nodes |
//! | `replace` | the deletion and replacement of their pods |
//! | `hold` | the fault `pause` |
//! | `pause` | signals to the processes of a container |
//! | `unobserved` | the faults that only Chaos Mesh reports on |
//! | `chaos`, `mesh` | faults as resources of Chaos Mesh: their contents; their life |

mod access;
mod chaos;
mod exit;
mod forward;
mod hold;
mod kill;
mod mesh;
mod outage;
mod pause;
mod platform;
mod pods;
mod replace;
mod stop;
mod unobserved;
mod watch;

use std::path::Path;
use std::sync::Arc;

use danso_engine::target::parts::{Placement, ReadyProbe};
use danso_engine::target::{Fut, Member};
use danso_vocab::Value;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::Deserialize;

use self::access::Kubectl;
pub use self::mesh::clean;
use self::platform::Pods;
use self::pods::Selection;
use crate::config;
use crate::external::{self, ExtraNames};
use crate::schema;
use crate::template::Template;
use crate::{ConfigError, DeclaredTarget, Settings, TargetKind, split_settings};

/// The registry's row.
pub(crate) const KIND: TargetKind = TargetKind {
    name: "kubernetes",
    about: "pods of a Kubernetes cluster; Chaos Mesh injects most faults",
    network: "none",
    build: |settings, nodes| build(settings, nodes),
    schema: json_schema,
};

/// The settings in addition to those of kind `external`.
const KEYS: [&str; 9] = [
    "statefulset",
    "selector",
    "port",
    "address",
    "namespace",
    "context",
    "kubeconfig",
    "container",
    "volume",
];
/// How long a pod may take to become ready by default.
const DEFAULT_READY_TIMEOUT: &str = "60s";

/// The keys in addition to those of kind `external`.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct KubernetesConfig {
    /// The StatefulSet whose pods are the nodes. Give either this or `selector`.
    #[schemars(extend("examples" = ["db"]))]
    statefulset: Option<String>,
    /// The labels of the pods that are the nodes. Give either this or `statefulset`.
    #[schemars(extend("examples" = ["app=db,tier=data"]))]
    selector: Option<String>,
    /// The port on which pods serve clients; `kubectl port-forward` makes it available on this
    /// machine. Give either this or `address`.
    #[schemars(extend("examples" = [7000]))]
    port: Option<u16>,
    /// The address at which clients reach each pod directly. `{index}` counts from 0, `{id}` from
    /// 1.
    #[schemars(extend("examples" = ["db-{index}.db.shop.svc:7000"]))]
    address: Option<String>,
    /// The namespace of the pods. The default is that of the context.
    #[schemars(extend("examples" = ["shop"]))]
    namespace: Option<String>,
    /// The context of the kubeconfig file. The default is the current one.
    #[schemars(extend("examples" = ["staging"]))]
    context: Option<String>,
    /// The kubeconfig file, relative to the test file. The default is that of `kubectl`.
    #[schemars(extend("examples" = ["staging.yaml"]))]
    kubeconfig: Option<String>,
    /// The container that is the node. The default is the first one of each pod.
    #[schemars(extend("examples" = ["server"]))]
    container: Option<String>,
    /// The path of the data in the container, for disk faults. The default is the mount point of
    /// its first persistent volume.
    #[schemars(extend("examples" = ["/var/lib/db"]))]
    volume: Option<String>,
}

fn json_schema(generator: &mut SchemaGenerator) -> Schema {
    let inherited = schema::without((external::KIND.schema)(generator), "addresses");
    let inherited = schema::with_default(inherited, "ready-timeout", DEFAULT_READY_TIMEOUT);
    schema::merge(inherited, KubernetesConfig::json_schema(generator))
}

fn build(settings: &Settings, nodes: Option<u16>) -> Result<DeclaredTarget, ConfigError> {
    let (mine, mut others): (Settings, Settings) =
        settings.clone().into_iter().partition(|(name, _)| KEYS.contains(&name.as_str()));
    let table: KubernetesConfig =
        config::parse(&Value::Map(mine)).map_err(ConfigError::in_target)?;
    if others.contains_key("addresses") {
        let why = "clients reach pods through port-forwarding, or at the `address` of each pod";
        return Err(ConfigError::new(why).at("addresses").in_target());
    }
    let selection = selection(&table).map_err(ConfigError::in_target)?;
    let access = Arc::new(access(&table, &split_settings(settings).0));
    let count = match nodes {
        Some(nodes) => nodes,
        None => pods::count(&access, &selection).map_err(|e| ConfigError::new(e).in_target())?,
    };
    let (addresses, forwards) = addresses(&table, count).map_err(ConfigError::in_target)?;
    if !forwards.is_empty() && settings.get("client").is_some_and(|c| c.get("port").is_some()) {
        let why = "the port that is forwarded is `port` of [target]: leave this one out";
        return Err(ConfigError::new(why).at("port").at("client"));
    }
    others.insert("addresses".to_owned(), addresses.into());
    others.entry("ready-timeout".to_owned()).or_insert_with(|| DEFAULT_READY_TIMEOUT.into());
    let KubernetesConfig { container, volume, .. } = table;
    let pods = Arc::new(Pods::new(access, selection, count, container, volume, forwards));
    let named = pods.clone();
    let names = ExtraNames {
        names: &["pod", "namespace"],
        value: Some(Arc::new(move |name, node| named.value(name, node))),
    };
    let inner =
        external::build_with(&others, Some(count), names).map_err(ConfigError::in_target)?;
    let target = inner.target.wrap(&|mut parts| {
        parts.placement = Placement::Platform(pods.clone());
        parts.requirements.push(Arc::new(access::installed));
        parts.ready_probes.insert(0, pods.clone());
        for probe in &mut parts.ready_probes {
            *probe = Arc::new(PodProbe { pods: pods.clone(), probe: probe.clone() });
        }
        parts
    });
    Ok(DeclaredTarget { target, ..inner })
}

fn selection(table: &KubernetesConfig) -> Result<Selection, ConfigError> {
    let word = |text: &String, at: &str| {
        let odd = |c: char| c.is_whitespace() || c.is_control() || "/?#%".contains(c);
        let wrong = text.is_empty() || (at == "statefulset" && text.contains(odd));
        if wrong { Err(ConfigError::new(format!("invalid name `{text}`")).at(at)) } else { Ok(()) }
    };
    match (&table.statefulset, &table.selector) {
        (Some(name), None) => {
            word(name, "statefulset")?;
            Ok(Selection::StatefulSet(name.clone()))
        }
        (None, Some(labels)) => {
            word(labels, "selector")?;
            Ok(Selection::Labels(labels.clone()))
        }
        _ => Err(ConfigError::new(
            "name the pods: either statefulset = \"db\" or selector = \"app=db\"",
        )),
    }
}

fn access(table: &KubernetesConfig, dir: &Path) -> Kubectl {
    let mut options = Vec::new();
    if let Some(file) = &table.kubeconfig {
        options.push(format!("--kubeconfig={}", dir.join(file).display()));
    }
    options.extend(table.context.as_ref().map(|context| format!("--context={context}")));
    Kubectl::new(options, table.namespace.clone())
}

/// The addresses of the nodes as clients see them, and the local ports to forward.
fn addresses(
    table: &KubernetesConfig,
    count: u16,
) -> Result<(Vec<String>, Vec<forward::Ports>), ConfigError> {
    let wrong = |why: String, at: &str| ConfigError::new(why).at(at);
    match (&table.address, table.port) {
        (Some(_), Some(_)) => {
            Err(wrong("the port is part of `address`: leave it out".to_owned(), "port"))
        }
        (None, None) => {
            Err(ConfigError::new("port is missing: the port on which pods serve clients"))
        }
        (None, Some(port)) => {
            let ports = forward::choose(count, port).map_err(|e| wrong(e, "port"))?;
            let address = |ports: &forward::Ports| format!("127.0.0.1:{}", ports.local);
            Ok((ports.iter().map(address).collect(), ports))
        }
        (Some(address), None) => {
            let known = |name: &str| match name {
                "id" | "index" => Ok(()),
                _ => Err(format!("there is no `{{{name}}}`; there are: id, index")),
            };
            let template = Template::new(address, &known).map_err(|e| wrong(e, "address"))?;
            let of = |id: u16| {
                template.fill(None, &|name| {
                    Ok(i64::from(if name == "id" { id } else { id - 1 }).into())
                })
            };
            let all = (1..=count).map(of).collect::<Result<_, _>>();
            Ok((all.map_err(|e| wrong(e, "address"))?, Vec::new()))
        }
    }
}

/// A probe whose error includes what `kubectl port-forward` has reported.
struct PodProbe {
    pods: Arc<Pods>,
    probe: Arc<dyn ReadyProbe>,
}

impl ReadyProbe for PodProbe {
    fn ready<'a>(&'a self, node: &'a Member) -> Fut<'a, Result<(), String>> {
        let explain = |why| self.pods.with_forward_error(node.id, why);
        Box::pin(async move { self.probe.ready(node).await.map_err(explain) })
    }
}

impl ReadyProbe for Pods {
    fn ready<'a>(&'a self, node: &'a Member) -> Fut<'a, Result<(), String>> {
        Box::pin(Pods::ready(self, node.id))
    }
}

/// For fuzzing: reads this as an error of `kubectl`, and as a quantity.
pub(crate) fn replay(output: &str) {
    access::ApiError::new(output);
    platform::quantity(output);
}
