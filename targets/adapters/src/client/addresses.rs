//! Names of nodes, such as `{db:1.addr}`, in any setting of a client.
//!
//! Addresses are known only when the network exists. So the protocol is built twice: with sample
//! values when the run is planned, which finds mistakes, and with the real ones for its first client.

use std::cell::Cell;
use std::sync::{Arc, OnceLock};

use danso_engine::target::Client;
use danso_engine::target::script::CommandTemplate;
use danso_vocab::Value;

use super::router::Unsent;
use super::steps::Saved;
use super::{ClientKind, ClientProtocol, PYTHON, command};
use crate::cluster_view::ClusterView;
use crate::{ConfigError, Settings, names};

/// The protocol of a client with these settings, without `kind` and `role`.
pub(super) fn build(
    kind: &'static ClientKind,
    table: Value,
    settings: &Settings,
) -> Result<Arc<dyn ClientProtocol>, ConfigError> {
    // A program receives these names in its command, with those of its own node.
    if [command::KIND.name, PYTHON].contains(&kind.name) {
        return (kind.build)(&table, settings);
    }
    let named = Cell::new(false);
    let sample = fill(&table, settings, &|name| {
        named.set(true);
        Ok(match name.split_once('.').and_then(|(_, of)| of.split(':').next()) {
            Some("ip") => "127.0.0.1".into(),
            Some("addr") => "127.0.0.1:1".into(),
            Some("name") => "n1".into(),
            _ => 1.into(),
        })
    });
    let sample = (kind.build)(&sample, settings)?;
    if !named.get() {
        return Ok(sample);
    }
    let (settings, real) = (settings.clone(), OnceLock::new());
    Ok(Arc::new(Deferred { kind, table, settings, sample, real }))
}

/// A setting in whose texts the names of nodes are filled in.
fn fill(
    setting: &Value,
    settings: &Settings,
    value: &dyn Fn(&str) -> Result<Value, String>,
) -> Value {
    // `exec` has paths, which a command escapes when it fills them in.
    let known =
        |name: &str| match name.contains(':') && name.contains('.') && !name.ends_with(".exec") {
            true => names::known_to_client(settings, name),
            false => Err(String::new()),
        };
    let each = |part: &Value| fill(part, settings, value);
    match setting {
        Value::Str(text) => Value::Str(crate::template::replace(text, |name| {
            names::placeholder(name, &known, value)
        })),
        Value::List(list) => Value::List(list.iter().map(each).collect()),
        Value::Map(map) => Value::Map(map.iter().map(|(k, v)| (k.clone(), each(v))).collect()),
        other => other.clone(),
    }
}

/// A protocol whose settings name nodes.
struct Deferred {
    kind: &'static ClientKind,
    table: Value,
    settings: Settings,
    sample: Arc<dyn ClientProtocol>,
    real: OnceLock<Result<Arc<dyn ClientProtocol>, ConfigError>>,
}

impl ClientProtocol for Deferred {
    fn is_program(&self) -> bool {
        self.sample.is_program()
    }

    fn supported_ops(&self) -> Option<Vec<String>> {
        self.sample.supported_ops()
    }

    fn command_templates(&self) -> Vec<CommandTemplate> {
        self.sample.command_templates()
    }

    fn fits(&self) -> Result<(), String> {
        self.sample.fits()
    }

    fn client(&self, cluster: ClusterView) -> Box<dyn Client> {
        self.client_sharing(cluster, &Saved::for_process())
    }

    fn client_sharing(&self, cluster: ClusterView, saved: &Saved) -> Box<dyn Client> {
        let real = self.real.get_or_init(|| {
            let table = fill(&self.table, &self.settings, &|name| cluster.value(name));
            (self.kind.build)(&table, &self.settings)
        });
        match real {
            Ok(protocol) => protocol.client_sharing(cluster, saved),
            Err(error) => Box::new(Unsent(error.to_string())),
        }
    }
}
