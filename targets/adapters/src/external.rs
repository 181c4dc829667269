//! Kind `external`: a system that is already running. danso knows only its addresses, and affects
//! its nodes only by commands that the user provides.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use danso_engine::shell;
use danso_engine::target::{Client, Fut, Member, NodeCommand, Target, probed_primaries};
use danso_vocab::codec::json;
use danso_vocab::{Call, NodeId, Outcome, Process, Value};
use serde::Deserialize;
use serde::de::IgnoredAny;
use tokio::time::{Instant, sleep, timeout};

use crate::ask::Ask;
use crate::client::{self, ClientProtocol};
use crate::earlier::Earlier;
use crate::mistake::read;
use crate::names;
use crate::place::{Host, Place};
use crate::process::duration;
use crate::setting::Strings;
use crate::template::Template;
use crate::{Declared, Kind, Mistake, Settings, own};

/// The registry's row.
pub(crate) const KIND: Kind = Kind {
    name: "external",
    about: "a system that is already running, reached at its addresses",
    network: "none",
    build: |settings, nodes| {
        build_with(settings, nodes, MoreNames::default()).map_err(Mistake::in_target)
    },
};

/// How long a setup command may take.
const SETUP: Duration = Duration::from_secs(100);
/// How long the reads before the load may take.
const PATIENCE: Duration = Duration::from_secs(10);
/// The pause before a failed read is retried.
const AGAIN: Duration = Duration::from_millis(200);
/// Names in addition to those of addresses.
const NAMES: &[&str] = &["dir", "prefix"];

/// The value of a name for a node.
type ValueOf = Arc<dyn Fn(&str, NodeId) -> Value + Send + Sync>;

/// Names that another kind of target adds to [`NAMES`], and their values.
#[derive(Clone, Default)]
pub(crate) struct MoreNames {
    pub(crate) names: &'static [&'static str],
    pub(crate) value: Option<ValueOf>,
}

/// `[target]` of kind `external`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct Table {
    // Parsed earlier, and listed here so that errors about misspelled names suggest it.
    #[serde(rename = "kind")]
    _kind: Option<IgnoredAny>,
    #[serde(rename = "nodes")]
    _nodes: Option<IgnoredAny>,
    addresses: Vec<String>,
    ready: Option<String>,
    primary: Option<String>,
    patience: Option<String>,
    #[serde(default)]
    setup: Strings,
    #[serde(default)]
    teardown: Strings,
}

struct External {
    dir: PathBuf,
    /// Host and port of each node.
    addresses: Vec<(String, u16)>,
    ready: Option<Ask>,
    primary: Option<Ask>,
    patience: Duration,
    setup: Vec<Template>,
    teardown: Vec<Template>,
    dialect: Arc<dyn ClientProtocol>,
    earlier: Earlier,
    /// Whether keys begin with the id of the run.
    prefix: bool,
    /// Whether all runs use the same queue, whatever its key is.
    one_queue: bool,
    more: MoreNames,
}

/// The settings without `client.prefix`, and its value.
fn prefix(settings: &Settings) -> Result<(Settings, bool), Mistake> {
    let mut settings = settings.clone();
    let given = match settings.get_mut("client") {
        Some(Value::Map(client)) => client.remove("prefix"),
        _ => None,
    };
    match given {
        None => Ok((settings, true)),
        Some(Value::Bool(prefix)) => Ok((settings, prefix)),
        Some(other) => {
            let why = format!("invalid prefix {other}: expected true or false");
            Err(Mistake::new(why).at("prefix").at("client"))
        }
    }
}

/// Whether clients refer to a queue without its key.
fn one_queue(settings: &Settings) -> bool {
    let ops = settings.get("client").and_then(|client| client.get("ops"));
    let queue = ["enqueue", "dequeue"].into_iter().filter_map(|f| ops?.get(f));
    queue.into_iter().any(|op| !json::to_string(op).contains("{key"))
}

/// Creates the target from its settings.
///
/// # Errors
/// If a setting is invalid.
pub(crate) fn build_with(
    settings: &Settings,
    nodes: Option<u16>,
    more: MoreNames,
) -> Result<Declared, Mistake> {
    let (settings, prefix) = prefix(settings)?;
    let (dir, own) = own(&settings);
    let table: Table = read(&own)?;
    let mut addresses = Vec::new();
    for address in &table.addresses {
        let read = address.rsplit_once(':').and_then(|(host, port)| {
            let host = host.trim();
            (!host.is_empty()).then_some(())?;
            Some((host.to_owned(), port.parse().ok()?))
        });
        addresses.push(read.ok_or_else(|| {
            Mistake::new(format!("`{address}` is not an address: write host:port")).at("addresses")
        })?);
    }
    let count = u16::try_from(addresses.len()).unwrap_or(u16::MAX);
    if !(1..=100).contains(&count) {
        return Err(Mistake::new("from 1 to 100 addresses can be given").at("addresses"));
    }
    if let Some(nodes) = nodes.filter(|nodes| *nodes != count) {
        return Err(Mistake::new(format!("{nodes} nodes, but {count} addresses")).at("addresses"));
    }
    let others = [NAMES, more.names].concat();
    let known = |name: &str| names::known_to_running(name, count.into(), &others);
    let ask = |text: &Option<String>, at: &str| {
        let new = |text: &String| Ask::new(text, &known)?.secured(&settings);
        let ask = text.as_ref().map(new).transpose();
        ask.map_err(|e| Mistake::new(e).at(at))
    };
    let commands = |list: &[String], at: &str| -> Result<Vec<Template>, Mistake> {
        let read = |text| Template::new(text, &known).map_err(|e| Mistake::new(e).at(at));
        list.iter().map(|text| read(text)).collect()
    };
    let patience = table.patience.as_ref().map(|text| duration(text)).transpose();
    let (dialect, role) = client::build(&settings)?;
    if role.is_some() {
        let why = "a system that runs already has no roles: leave it out";
        return Err(Mistake::new(why).at("role").at("client"));
    }
    let speaks = dialect.speaks();
    let target = External {
        ready: ask(&table.ready, "ready")?,
        primary: ask(&table.primary, "primary")?,
        patience: patience
            .map_err(|e| Mistake::new(e).at("patience"))?
            .unwrap_or(Duration::from_secs(15)),
        setup: commands(table.setup.as_slice(), "setup")?,
        teardown: commands(table.teardown.as_slice(), "teardown")?,
        dir,
        addresses,
        dialect,
        earlier: Earlier::default(),
        prefix,
        one_queue: one_queue(&settings),
        more: more.clone(),
    };
    Ok(Declared { target: Arc::new(target), nodes: count, speaks })
}

impl External {
    fn value(&self, name: &str, node: NodeId) -> Result<Value, String> {
        if let Some(value) = names::of_running(name, node, &self.addresses) {
            return Ok(value);
        }
        Ok(match name {
            "dir" => Value::Str(self.dir.to_string_lossy().into_owned()),
            "prefix" => Value::Str(self.earlier.prefix()),
            _ => match &self.more.value {
                Some(value) if self.more.names.contains(&name) => value(name, node),
                _ => return Err(format!("there is no `{{{name}}}`")),
            },
        })
    }

    async fn ask(&self, ask: &Ask, node: NodeId) -> Result<(), String> {
        ask.of(None, &self.dir, &|name| self.value(name, node)).await
    }

    fn place(&self, node: NodeId, process: Process) -> Place {
        let hosts = self.addresses.iter().zip(1..);
        let hosts = hosts.map(|((host, port), id)| Host::theirs(NodeId(id), host, *port)).collect();
        Place { hosts, home: node.index(), process }
    }

    /// The first response of `node` to `question`.
    async fn answer(&self, node: NodeId, question: &Call) -> Result<Value, String> {
        let mut client = self.dialect.client(self.place(node, Process(0)));
        let deadline = Instant::now() + PATIENCE;
        loop {
            let why = match timeout(PATIENCE, client.invoke(question)).await {
                Ok(Outcome::Ok(answer)) => return Ok(answer),
                Ok(Outcome::Fail(why) | Outcome::Info(why)) => why.to_string(),
                Err(_) => format!("no answer within {PATIENCE:?}"),
            };
            if Instant::now() >= deadline {
                return Err(format!("{node}: {why}"));
            }
            sleep(AGAIN).await;
        }
    }

    async fn run(&self, commands: &[Template]) -> Result<(), String> {
        for command in commands {
            let command = command.fill(None, &|name| self.value(name, NodeId(1)))?;
            let said = shell::run(&command, &[], Some(&self.dir), SETUP).await?;
            tracing::info!(command, said, "ran");
        }
        Ok(())
    }
}

impl Target for External {
    fn name(&self) -> &str {
        KIND.name
    }

    fn ports(&self) -> &[u16] {
        &[]
    }

    fn fits(&self) -> Result<(), String> {
        self.dialect.fits()
    }

    fn starts(&self) -> bool {
        false
    }

    fn command(&self, _: &Member) -> Result<Option<NodeCommand>, String> {
        Ok(None)
    }

    fn patience(&self) -> Duration {
        self.patience
    }

    fn setup<'a>(&'a self, _: &'a [Member]) -> Fut<'a, Result<(), String>> {
        Box::pin(async {
            self.earlier.begin(self.prefix)?;
            tracing::info!(prefix = self.earlier.prefix(), "keys of this run");
            self.run(&self.setup).await
        })
    }

    fn opening<'a>(
        &'a self,
        question: Option<&'a Call>,
    ) -> Fut<'a, Result<BTreeMap<String, Value>, String>> {
        Box::pin(async move {
            let mut facts = BTreeMap::new();
            // The only object of a workload has no key.
            if self.prefix && question.is_none() {
                facts.insert("keys begin with".to_owned(), self.earlier.prefix().into());
            }
            if self.one_queue {
                let why = "its name has no {key}, so messages of earlier runs are consumed as well";
                facts.insert("queue:".to_owned(), why.into());
            }
            let speaks = self.dialect.speaks();
            let known =
                |call: &&Call| speaks.as_ref().is_none_or(|s| s.iter().any(|f| call.f == *f));
            if let Some(question) = question.filter(known) {
                let nodes = (1..=self.addresses.len()).map(|id| NodeId(id as u16));
                let answers = nodes.map(|node| self.answer(node, question));
                let answers = futures_util::future::join_all(answers).await;
                let (answers, errors): (Vec<_>, Vec<_>) =
                    answers.into_iter().partition(Result::is_ok);
                if let (true, Some(Err(why))) = (answers.is_empty(), errors.first()) {
                    return Err(format!(
                        "the {} before the load, for data of earlier runs, failed: {why}",
                        question.f
                    ));
                }
                let answers: Vec<Value> = answers.into_iter().flatten().collect();
                facts.extend(self.earlier.found(&answers)?);
            }
            Ok(facts)
        })
    }

    fn teardown<'a>(&'a self, _: &'a [Member]) -> Fut<'a, Result<(), String>> {
        Box::pin(self.run(&self.teardown))
    }

    fn ready<'a>(&'a self, node: &'a Member) -> Fut<'a, Result<(), String>> {
        Box::pin(async {
            match &self.ready {
                Some(ask) => self.ask(ask, node.id).await,
                None => Ok(()),
            }
        })
    }

    fn primaries<'a>(&'a self, nodes: &'a [Member]) -> Fut<'a, Vec<NodeId>> {
        probed_primaries(self, nodes)
    }

    fn is_primary<'a>(&'a self, node: &'a Member) -> Option<Fut<'a, Result<(), String>>> {
        Some(Box::pin(self.ask(self.primary.as_ref()?, node.id)))
    }

    fn placeholder(&self, name: &str, node: &Member) -> Option<String> {
        names::placeholder(name, &|_| Ok(()), &|name| self.value(name, node.id))
    }

    fn connect(&self, _: &[Member], node: NodeId, process: Process) -> Box<dyn Client> {
        self.earlier.client(self.dialect.client(self.place(node, process)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn settings(client: Value) -> Settings {
        Settings::from([("client".to_owned(), client)])
    }

    #[test]
    fn keys_have_a_prefix_unless_configured_otherwise() {
        let given = |value: Value| prefix(&settings(Value::from_entries([("prefix", value)])));
        assert!(prefix(&settings(Value::from_entries([]))).unwrap().1);
        let (left, no) = given(false.into()).unwrap();
        assert_eq!((left, no), (settings(Value::from_entries([])), false));
        assert_eq!(given("no".into()).unwrap_err().at, ["client", "prefix"]);
    }

    #[test]
    fn a_queue_with_a_fixed_name_is_noticed() {
        let queue = |send: &str| {
            let op = Value::from_entries([("send", send.into())]);
            one_queue(&settings(Value::from_entries([(
                "ops",
                Value::from_entries([("enqueue", op)]),
            )])))
        };
        assert!(queue("POST /queue {value}"));
        assert!(!queue("POST /queue/{key|url} {value}"));
        assert!(!one_queue(&settings(Value::from_entries([("kind", "amqp".into())]))));
    }
}
