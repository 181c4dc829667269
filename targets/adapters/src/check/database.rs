//! The query of a check: its database, and the node that receives it.

use std::collections::BTreeMap;

use danso_engine::cluster::inspect::Query;
use danso_engine::target::parts::TargetParts;
use danso_engine::target::{Fut, Member};
use danso_vocab::{NodeId, Value};
use schemars::JsonSchema;
use serde::Deserialize;

use super::text::{CheckText, Place};
use crate::client::find_database;
use crate::client::query::{Credentials, DatabaseKind, RowSource};
use crate::process::servers;
use crate::secret::Secret;
use crate::tls::Tls;
use crate::{ConfigError, Settings, config, split_settings};

/// The keys that a check takes from `[client]`.
const INHERITED: [&str; 7] = ["kind", "user", "password", "database", "tls", "port", "role"];

/// How a check reaches its database. Of several nodes, the first that accepts writes is queried.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
#[schemars(rename = "CheckClient", title = "`client` of `[[check]]`")]
pub(super) struct DatabaseConfig {
    /// The protocol.
    #[schemars(extend("examples" = ["postgres"], "enum" = ["postgres", "mysql"]))]
    kind: Option<String>,
    /// The user that logs in.
    #[schemars(extend("examples" = ["postgres"]))]
    user: Option<Secret>,
    /// The password of the user. `{env:NAME}` reads it from the environment.
    #[schemars(extend("examples" = ["{env:DB_PASSWORD}"]))]
    password: Option<Secret>,
    /// The database to use. With PostgreSQL the default is the name of the user.
    #[schemars(extend("examples" = ["test"]))]
    database: Option<Secret>,
    /// `true` uses TLS and verifies the server with the root certificates of this machine. A table
    /// sets the details.
    #[serde(default)]
    #[schemars(extend("default" = false, "examples" = [true]))]
    tls: Tls,
    /// The port to connect to. Default: the usual port of the database if the target has it, and
    /// otherwise the first port of the node.
    #[schemars(extend("examples" = [5432]))]
    port: Option<u16>,
    /// The role whose nodes receive the query, unless the check has a `role`.
    #[schemars(extend("examples" = ["db"]))]
    role: Option<String>,
}

/// The query of a check whose table has this `client`.
///
/// # Errors
/// If neither that, `[client]` nor the `use` of a role describes a database.
pub(super) fn query(
    sql: CheckText,
    place: Place,
    client: Option<&Value>,
    settings: &Settings,
) -> Result<Box<dyn Query>, ConfigError> {
    let kind_of = |table: &Value| find_database(table.get("kind")?.str()?).map(|kind| kind.name);
    let own_kind = client.and_then(|client| client.get("kind")).and_then(Value::str);
    let usual = settings
        .get("client")
        .filter(|usual| kind_of(usual).is_some_and(|kind| own_kind.is_none_or(|own| own == kind)));
    let role = place.role().or_else(|| client?.get("role")?.str());
    let mut logins = servers::logins(settings);
    logins.retain(|login| {
        let wanted = [("role", role), ("kind", own_kind)];
        wanted.iter().all(|(key, own)| own.is_none() || *own == login.get(key).and_then(Value::str))
    });
    let usual = match (usual, &logins[..]) {
        (None, [login]) => Some(login),
        (Some(usual), [login]) if role.is_some() && kind_of(usual) != kind_of(login) => Some(login),
        (None, [_, _, ..]) => {
            let why = "several roles are databases: name one in the `role` of the check";
            return Err(ConfigError::new(why).at("sql"));
        }
        _ => usual,
    };
    let inherited = |name: &str| Some((name.to_owned(), usual?.get(name)?.clone()));
    let mut table: BTreeMap<_, _> = INHERITED.into_iter().filter_map(inherited).collect();
    match client {
        Some(Value::Map(own)) => table.extend(own.clone()),
        Some(_) => return Err(ConfigError::new("expected a table").at("client")),
        None if usual.is_some() => {}
        None => {
            let why = "the query has no database, because [client] is not of kind postgres or \
                       mysql: add client = { kind = \"postgres\", user = \"NAME\" } to the check";
            return Err(ConfigError::new(why).at("sql"));
        }
    }
    let build = || -> Result<Box<dyn Query>, ConfigError> {
        let config: DatabaseConfig = config::parse(&Value::Map(table))?;
        let kind = config.kind.as_deref().and_then(find_database);
        let kind =
            kind.ok_or_else(|| ConfigError::new("kind must be postgres or mysql").at("kind"))?;
        let missing = || ConfigError::new("user is missing: the user that logs in");
        let source = (kind.open)(Credentials {
            user: config.user.ok_or_else(missing)?,
            password: config.password,
            database: config.database,
            tls: config.tls.connector(&split_settings(settings).0)?,
        });
        let place = place.or(Place::new(config.role, settings).map_err(|e| e.at("role"))?);
        // The default of `[client]` is the first port.
        let kind = usual.is_none().then_some(kind);
        Ok(Box::new(SqlCheck { sql, place, source, port: config.port, kind }))
    };
    build().map_err(|error| error.at("client"))
}

struct SqlCheck {
    sql: CheckText,
    place: Place,
    source: Box<dyn RowSource>,
    port: Option<u16>,
    /// The kind of the database, if its usual port is the default.
    kind: Option<&'static DatabaseKind>,
}

impl SqlCheck {
    fn address(&self, target: &TargetParts, node: &Member) -> Option<String> {
        let usual = self.kind.map(|kind| kind.port).filter(|port| target.ports.contains(port));
        let value = |name: &str| target.commands.placeholder(name, node);
        match self.port.or(usual) {
            None => value("addr"),
            // A system that is already running has only one address for each node.
            Some(port) => {
                value(&format!("addr:{port}")).or_else(|| Some(format!("{}:{port}", value("ip")?)))
            }
        }
    }
}

impl Query for SqlCheck {
    fn rows<'a>(
        &'a self,
        target: &'a TargetParts,
        all: &'a [Member],
    ) -> Fut<'a, Result<(NodeId, Vec<String>), String>> {
        Box::pin(async move {
            let nodes = self.place.nodes(target, all)?;
            let mut reasons = Vec::new();
            for node in &nodes {
                let sql = self.sql.fill(target, node)?;
                let address = self.address(target, node).ok_or("the target has no addresses")?;
                // A replica may lag, so that its rows prove nothing.
                match self.source.rows(&address, &sql, nodes.len() > 1).await {
                    Ok(Ok(rows)) => return Ok((node.id, rows)),
                    Ok(Err(why)) => return Err(format!("the query failed on {}: {why}", node.id)),
                    Err(why) => reasons.push(format!("{} at {address}: {why}", node.id)),
                }
            }
            Err(format!("no session with the database: {}", reasons.join("; ")))
        })
    }
}
