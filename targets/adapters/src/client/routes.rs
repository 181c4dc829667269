//! Reads `role` and `client` of single operations, which every kind of client has.
//!
//! ```toml
//! [client.ops]
//! effects = { role = "{service}", send = "GET /steps", ok = { 200 = "json" } }
//! count   = { role = "db", client = { kind = "postgres", user = "me" }, send = "SELECT …" }
//! ```
//!
//! Both keys are removed from the operations. Each distinct `client` becomes a protocol with its
//! own operations, and a [`Router`] chooses among them.

mod schema;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;

use danso_config::ConfigErrorKind;
use danso_vocab::{Call, Process, Value};
use schemars::SchemaGenerator;

pub(crate) use self::schema::add_to_schema;
use super::router::{Route, Router};
use super::{ClientKind, ClientProtocol, RUST, addresses, op, take_kind};
use crate::config::similar;
use crate::names::Roles;
use crate::template::Template;
use crate::{ConfigError, Settings};

/// The kind of client of an operation that has `run`.
const SHELL: &str = "shell";

/// The settings of one protocol.
struct Group {
    /// Its table, without `ops` and `role`.
    table: Settings,
    /// Its operations, without `role` and `client`.
    ops: Settings,
    /// The operation in which its table is written; `None` for `[client]` itself.
    written_in: Option<String>,
}

/// Removes `role` from the table of a client or an operation.
pub(super) fn take_role(table: &mut Settings) -> Result<Option<String>, ConfigError> {
    match table.remove("role") {
        None => Ok(None),
        Some(Value::Str(role)) => Ok(Some(role)),
        Some(other) => Err(ConfigError::new(format!("{other} is not a role's name")).at("role")),
    }
}

/// The protocol of `[client]`, whose table has no `role`.
pub(super) fn build(
    mut table: Settings,
    settings: &Settings,
) -> Result<Arc<dyn ClientProtocol>, ConfigError> {
    let ops = table.get("ops").and_then(Value::map).cloned();
    let kind = table.get("kind").and_then(Value::str).unwrap_or_default().to_owned();
    let Some(ops) = ops.filter(|_| kind != RUST) else {
        let kind = take_kind(&mut table)?;
        return addresses::build(kind, Value::Map(table), settings);
    };
    table.remove("ops");
    let mut groups = vec![Group { table, ops: Settings::new(), written_in: None }];
    let mut routes = BTreeMap::new();
    for (f, mut op) in ops {
        let mut route = Route::default();
        if let Value::Map(op) = &mut op {
            if op.contains_key("run") && kind != SHELL {
                let shell = || Value::from_entries([("kind", SHELL.into())]);
                op.entry("client".to_owned()).or_insert_with(shell);
            }
            route = take_route(&f, op, &mut groups, settings).map_err(|e| e.at(&f).at("ops"))?;
        }
        groups[route.protocol].ops.insert(f.clone(), op);
        if route != Route::default() {
            routes.insert(f, route);
        }
    }
    let protocols = groups.into_iter().map(|group| group.build(settings));
    let mut protocols = protocols.collect::<Result<Vec<_>, _>>()?;
    Ok(if routes.is_empty() {
        protocols.remove(0)
    } else {
        Arc::new(Router::new(protocols, routes))
    })
}

/// Removes `role` and `client` from the operation `f`, and adds its client to `groups`.
fn take_route(
    f: &str,
    op: &mut Settings,
    groups: &mut Vec<Group>,
    settings: &Settings,
) -> Result<Route, ConfigError> {
    let template =
        |role: Option<String>| role.map(|role| role_template(&role, settings)).transpose();
    let role = template(take_role(op)?)?;
    let mut table = match op.remove("client") {
        None => return Ok(Route { protocol: 0, role }),
        Some(Value::Map(table)) => table,
        Some(other) => {
            let why = format!("{other} is not a client: write client = {{ kind = \"…\", … }}");
            return Err(ConfigError::new(why).at("client"));
        }
    };
    let of_client = take_role(&mut table).and_then(template).map_err(|e| e.at("client"))?;
    if table.contains_key("ops") {
        let why = "this client has only one operation: write its keys beside `client`";
        return Err(ConfigError::new(why).at("ops").at("client"));
    }
    if table.get("kind").and_then(Value::str) == Some(RUST) {
        let why = "a client in Rust performs all operations: choose another kind";
        return Err(ConfigError::new(why).at("kind").at("client"));
    }
    let protocol = groups.iter().position(|group| group.table == table).unwrap_or_else(|| {
        groups.push(Group { table, ops: Settings::new(), written_in: Some(f.to_owned()) });
        groups.len() - 1
    });
    Ok(Route { protocol, role: role.or(of_client) })
}

/// Parses the role of an operation. One without placeholders must exist.
fn role_template(text: &str, settings: &Settings) -> Result<Template, ConfigError> {
    let wrong = |why: String| ConfigError::new(why).at("role");
    if settings.contains_key("addresses") {
        return Err(wrong("a system that is already running has no roles: remove `role`".into()));
    }
    let template = op::template(text, &|_| false).map_err(wrong)?;
    if template.names().next().is_none() {
        Roles::from_settings(settings).for_clients(text).map_err(wrong)?;
    }
    Ok(template)
}

/// Checks that the role to which `call` would be sent exists. `settings` are those of the target.
///
/// # Errors
/// If the `role` of its operation names no role with nodes once it is filled in.
pub fn check_role(settings: &Settings, call: &Call) -> Result<(), ConfigError> {
    let op = settings.get("client").and_then(|client| client.get("ops")?.get(&call.f));
    let role = op.and_then(|op| op.get("role").or_else(|| op.get("client")?.get("role"))?.str());
    let Some(role) = role else { return Ok(()) };
    let check = || {
        let route = Route { protocol: 0, role: Some(role_template(role, settings)?) };
        let wrong = |why: String| ConfigError::new(why).at("role");
        let Some(role) = route.role(call, Process(0)).map_err(wrong)? else { return Ok(()) };
        Roles::from_settings(settings).for_clients(&role).map(drop).map_err(wrong)
    };
    check().map_err(|error| error.at(&call.f).at("ops").at("client"))
}

/// Whether the operations of this kind of client are described in the test file.
fn describes_ops(kind: &ClientKind) -> bool {
    (kind.schema)(&mut SchemaGenerator::default()).pointer("/properties/ops").is_some()
}

impl Group {
    fn build(self, settings: &Settings) -> Result<Arc<dyn ClientProtocol>, ConfigError> {
        let Group { table, ops, written_in } = self;
        protocol(table, ops, settings).map_err(|error| match (error.at.first(), written_in) {
            (Some(first), _) if first == "ops" => with_route_keys(error),
            (_, Some(f)) => error.at("client").at(&f).at("ops"),
            (_, None) => error,
        })
    }
}

fn protocol(
    mut table: Settings,
    ops: Settings,
    settings: &Settings,
) -> Result<Arc<dyn ClientProtocol>, ConfigError> {
    let kind = take_kind(&mut table)?;
    if describes_ops(kind) {
        table.insert("ops".to_owned(), Value::Map(ops));
    } else {
        for (f, op) in &ops {
            let only =
                format!("with the client {}, an operation has only `role` and `client`", kind.name);
            let error = match op.map().map(|op| op.keys().next()) {
                Some(None) => continue,
                Some(Some(key)) => {
                    ConfigError::new(format!("unknown field `{key}`: {only}")).about_key().at(key)
                }
                None => ConfigError::new(format!("{op} is not a table: {only}")),
            };
            return Err(error.at(f).at("ops"));
        }
    }
    addresses::build(kind, Value::Map(table), settings)
}

/// Completes an error about an unknown key of an operation: its protocol does not know `role` and
/// `client`.
fn with_route_keys(mut error: ConfigError) -> ConfigError {
    let key = error.at.last().filter(|_| error.kind == ConfigErrorKind::UnknownKey);
    match key.and_then(|key| Some((key, similar(key, &["role", "client"])?))) {
        Some((key, near)) if key == near => {
            error.why = format!("`{key}` applies to a whole operation: move it out of this step");
        }
        Some((key, near)) if key.starts_with(&near[..2]) => {
            error.why = format!("unknown field `{key}`; did you mean `{near}`?");
        }
        _ => {}
    }
    error
}
