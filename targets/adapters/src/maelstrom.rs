//! Kind `maelstrom`: nodes that read and write messages as lines of JSON on their standard streams,
//! like Maelstrom's; the programs run unmodified.
//!
//! Each node is a *stand-in* (`danso node maelstrom`, [`node`]): it runs the user's program as its
//! child and transfers its messages over danso's network to the other stand-ins. So every fault
//! affects these nodes like any other.
//!
//! | part | what it does |
//! | --- | --- |
//! | [`node`] | the stand-in: routes the messages of its program |
//! | [`parts`], [`image`] | start the stand-in, also in a container image |
//! | [`link`] | messages to other nodes, one datagram each |
//! | [`client`] | clients: a call is a message, its response another |
//! | [`format`](mod@format) | the workloads, as messages |
//! | [`errors`] | the meaning of error codes |
//! | [`services`] | `lin-kv`, `seq-kv`, `lww-kv`, `lin-tso`: in the controller, which no fault disconnects |

mod client;
mod errors;
mod format;
pub(crate) mod fuzz;
mod image;
mod json;
mod lines;
mod link;
mod logs;
mod message;
mod naming;
pub(crate) mod node;
mod pace;
mod parts;
mod services;
mod topology;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use danso_config::TimeSpan;
use danso_record::planned;
use danso_vocab::Value;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::Deserialize;
use serde::de::IgnoredAny;

use self::format::MessageFormat;
use self::naming::Naming;
use crate::config;
use crate::schema;
use crate::{ConfigError, DeclaredTarget, Settings, TargetKind, ignored, process};

pub(crate) use self::format::WORKLOADS;

/// The registry's row.
pub(crate) const KIND: TargetKind = TargetKind {
    name: "maelstrom",
    about: "programs written for Maelstrom: messages as lines of JSON on their standard streams",
    network: "auto",
    build: |settings, nodes| build(settings, nodes),
    schema: json_schema,
};

/// The settings it has in addition to those of kind `process`.
const KEYS: &[&str] =
    &["topology", "first-id", "names", "definite-errors", "availability", "workload"];
/// How long a node may take until it serves: it may take 10 s to respond to `init`, and the same
/// again for its topology.
const MIN_READY_TIMEOUT: Duration = Duration::from_secs(25);

/// The keys of `[target]` in addition to those of kind `process`.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct MaelstromConfig {
    /// The workload, by Maelstrom's name. It comes from the plan.
    #[schemars(skip)]
    workload: String,
    /// The neighbours that each node receives in the workload `broadcast`.
    #[serde(default)]
    #[schemars(extend("default" = "grid", "examples" = ["tree4"]))]
    topology: topology::Topology,
    /// The number in the name of the first node: 1, or 0 as in Maelstrom.
    #[schemars(extend("default" = 1, "examples" = [0]))]
    first_id: Option<u16>,
    /// The names of the nodes in messages, instead of `n` and a number.
    #[schemars(extend("examples" = [["a", "b", "c"]]))]
    names: Option<Vec<String>>,
    /// The share of operations that must succeed, or the run is invalid: `"total"`, or a number
    /// from 0 to 1 in quotes.
    #[serde(rename = "availability")]
    #[schemars(with = "Option<Availability>")]
    #[schemars(extend("examples" = ["0.95"]))]
    _availability: Option<IgnoredAny>,
    /// Your own error codes, from 1000, that mean that an operation did not and will not take
    /// effect.
    #[serde(default)]
    #[schemars(with = "Vec<i64>")]
    #[schemars(extend("examples" = [[1000]]))]
    definite_errors: BTreeSet<i64>,
}

/// The types that [`availability`] reads after the run.
#[derive(JsonSchema)]
#[schemars(untagged, inline)]
#[expect(dead_code, reason = "only its schema is used")]
enum Availability {
    Text(String),
    Number(u8),
}

fn json_schema(generator: &mut SchemaGenerator) -> Schema {
    let timeout = format!("{}s", MIN_READY_TIMEOUT.as_secs());
    let inherited = (process::KIND.schema)(generator);
    let inherited = schema::with_default(inherited, "ready-timeout", &timeout);
    schema::merge(inherited, MaelstromConfig::json_schema(generator))
}

fn build(settings: &Settings, nodes: Option<u16>) -> Result<DeclaredTarget, ConfigError> {
    if settings.contains_key("client") {
        let why = "a target of kind maelstrom has its own client: leave [client] out";
        return Err(ConfigError::new(why).at("client"));
    }
    let (own, others): (Settings, Settings) =
        settings.clone().into_iter().partition(|(name, _)| KEYS.contains(&name.as_str()));
    let table: MaelstromConfig = config::parse(&Value::Map(own)).map_err(ConfigError::in_target)?;
    let format = format::find(&table.workload).map_err(|e| ConfigError::new(e).at("workload"))?;
    if let Some(code) = table.definite_errors.iter().find(|code| **code < errors::FIRST_USER_CODE) {
        let why = format!("the meaning of {code} is fixed; codes of your own begin with 1000");
        return Err(ConfigError::new(why).at("definite-errors").in_target());
    }
    let of = |why: String, at: &str| ConfigError::new(why).at(at).in_target();
    if let Some(given) = settings.get("availability") {
        availability(given).map_err(|error| error.at("availability").in_target())?;
    }
    let named = table.names.as_ref().map(Vec::len);
    let naming = match (table.first_id, table.names) {
        (Some(_), Some(_)) => {
            return Err(of(
                "first-id and names exclude each other: leave one out".into(),
                "first-id",
            ));
        }
        (Some(first @ 2..), None) => {
            let why = format!("the first node is n{first}: expected 1, or 0 as in Maelstrom");
            return Err(of(why, "first-id"));
        }
        (first, None) => Naming::Numbered(first.unwrap_or(1)),
        (None, Some(names)) => Naming::from_names(names).map_err(|why| of(why, "names"))?,
    };
    let nodes = nodes.or(named.and_then(|count| u16::try_from(count).ok()));
    let codec = client::RequestCodec {
        format,
        naming: naming.clone(),
        definite: Arc::new(table.definite_errors),
    };
    process::servers::reject(&others)?;
    let roles = others.get("role").and_then(Value::list).unwrap_or_default();
    if roles.iter().any(|role| role.get("ports").is_some()) {
        return Err(of("all nodes use one port: leave `ports` out of the roles".into(), "role"));
    }
    let warnings = warnings(settings, format);
    let inner = process::build_with(&others, nodes, warnings, |_| Ok((Arc::new(codec), None)))?;
    if let Some(named) = named.filter(|named| *named != usize::from(inner.nodes)) {
        return Err(of(format!("{named} names, but {} nodes", inner.nodes), "names"));
    }
    let target = parts::wrap(&inner.target, format, naming, table.topology);
    Ok(DeclaredTarget { target, ..inner })
}

/// A warning for each key that cannot apply.
fn warnings(settings: &Settings, format: MessageFormat) -> Vec<String> {
    let is_short =
        |value: &Value| config::parse(value).is_ok_and(|time: TimeSpan| time.0 < MIN_READY_TIMEOUT);
    ignored::remove(&mut settings.clone(), &|key, value| match key {
        "topology" if format != MessageFormat::Broadcast => {
            Some("only the workload `broadcast` has a topology".to_owned())
        }
        "ready-timeout" if is_short(value) => {
            Some(format!("a Maelstrom node always has at least {MIN_READY_TIMEOUT:?} to start"))
        }
        _ => None,
    })
}

/// The share of operations that must succeed, from 0 to 1, from the setting `availability`.
///
/// # Errors
/// If it is invalid.
pub fn availability(given: &Value) -> Result<f64, ConfigError> {
    planned::availability(given).ok_or_else(|| {
        ConfigError::new(format!(
            "invalid availability {given}: expected \"total\", or a share such as \"0.95\""
        ))
    })
}
