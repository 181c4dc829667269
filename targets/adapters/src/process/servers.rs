//! `use`: roles that run a server of `targets/external/roles/servers.toml`.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use danso_config::TimeSpan;
use danso_vocab::Value;
use serde::Deserialize;

use super::config::{ProcessConfig, RequirementConfig, RoleConfig, StartOrder, StopConfig};
use crate::config::no_such;
use crate::{ConfigError, Settings};

static SERVERS: LazyLock<BTreeMap<String, Server>> = LazyLock::new(|| {
    toml::from_str(include_str!("../../../external/roles/servers.toml"))
        .expect("a test reads the bundled servers")
});

/// The scripts that they share with the bundled tests.
const SCRIPTS: [(&str, &str); 3] = [
    ("@postgres/single.sh", include_str!("../../../external/postgres/single.sh")),
    ("@mariadb/single.sh", include_str!("../../../external/mariadb/single.sh")),
    ("@rabbitmq/start", include_str!("../../../external/rabbitmq/start")),
];

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct Server {
    command: Vec<String>,
    #[serde(default)]
    files: BTreeMap<String, String>,
    ports: Vec<u16>,
    ready: String,
    ready_timeout: TimeSpan,
    #[serde(default)]
    stop: StopConfig,
    user: Option<String>,
    login: Option<BTreeMap<String, String>>,
    requires: RequirementConfig,
}

impl Server {
    /// Gives `role` the settings that it does not have.
    fn complete(&self, role: &mut RoleConfig) {
        role.command = Some(self.command.clone());
        for (name, text) in &self.files {
            let script = SCRIPTS.iter().find(|(path, _)| path == text);
            let text = script.map_or(text.as_str(), |(_, script)| script);
            role.files.entry(name.clone()).or_insert_with(|| text.to_owned());
        }
        if role.ports.is_empty() {
            role.ports.clone_from(&self.ports);
        }
        role.ready.get_or_insert_with(|| self.ready.clone());
        role.ready_timeout.get_or_insert(self.ready_timeout);
        role.stop.signal = role.stop.signal.take().or_else(|| self.stop.signal.clone());
        role.stop.grace = role.stop.grace.or(self.stop.grace);
        if role.user.is_none() && nix::unistd::geteuid().is_root() {
            role.user.clone_from(&self.user);
        }
    }
}

/// Completes the roles that have `use`, requires their servers, and lets the others start later.
///
/// # Errors
/// If a server is unknown, or its role names another program.
pub(super) fn expand(table: &mut ProcessConfig) -> Result<(), ConfigError> {
    let mut first = Vec::new();
    for (i, role) in table.role.iter_mut().enumerate() {
        let Some(name) = &role.server else { continue };
        let wrong = |why: String, key| ConfigError::new(why).at(key).at(&i.to_string()).at("role");
        let known: Vec<_> = SERVERS.keys().map(String::as_str).collect();
        let server =
            SERVERS.get(name).ok_or_else(|| wrong(no_such("server", name, &known), "use"))?;
        for (key, is_set) in [("command", role.command.is_some()), ("image", role.image.is_some())]
        {
            if is_set {
                let why = format!(
                    "`use` and `{key}` exclude each other: remove one; flags of the server go in \
                     `args`"
                );
                return Err(wrong(why, key));
            }
        }
        server.complete(role);
        if table.requires.iter().all(|other| other.check != server.requires.check) {
            table.requires.push(server.requires.clone());
        }
        first.extend(role.depends_on.is_empty().then(|| role.name.clone()));
    }
    if table.start == StartOrder::Together {
        let others = table.role.iter_mut().filter(|role| role.server.is_none());
        let jobs = table.job.iter_mut().map(|job| &mut job.depends_on);
        for depends_on in others.map(|role| &mut role.depends_on).chain(jobs) {
            depends_on.extend_from_slice(&first);
        }
    }
    Ok(())
}

/// For the kinds of targets that build on `process`, but cannot run these servers.
///
/// # Errors
/// If a role has `use`.
pub(crate) fn reject(settings: &Settings) -> Result<(), ConfigError> {
    let Some(i) = roles(settings).iter().position(|role| role.get("use").is_some()) else {
        return Ok(());
    };
    let why = "`use` needs a target of kind process: give this role a `command` instead";
    Err(ConfigError::new(why).at("use").at(&i.to_string()).at("role").in_target())
}

/// The `client` of an SQL check, with `role`, for each role that uses an SQL server.
pub(crate) fn logins(settings: &Settings) -> Vec<Value> {
    let login = |role: &Value| {
        let login = SERVERS.get(role.get("use")?.str()?)?.login.as_ref()?;
        let entries = login.iter().map(|(key, text)| (key.clone(), Value::Str(text.clone())));
        Some(Value::Map(entries.chain([("role".to_owned(), role.get("name")?.clone())]).collect()))
    };
    roles(settings).iter().filter_map(login).collect()
}

/// The role that clients use. Without one they would also send their requests to the servers.
///
/// # Errors
/// If none is named, and the application has several.
pub(super) fn client_role(
    settings: &Settings,
    named: Option<String>,
) -> Result<Option<String>, ConfigError> {
    let own = roles(settings).iter().filter(|role| role.get("use").is_none());
    let own: Vec<&str> = own.filter_map(|role| role.get("name")?.str()).collect();
    match own[..] {
        _ if named.is_some() || own.is_empty() || own.len() == roles(settings).len() => Ok(named),
        [only] => Ok(Some(only.to_owned())),
        _ => {
            let why = format!("name the role that clients use, as in role = \"{}\"", own[0]);
            Err(ConfigError::new(why).at("client"))
        }
    }
}

fn roles(settings: &Settings) -> &[Value] {
    settings.get("role").and_then(Value::list).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn clients_use_the_application_by_default() {
        let role = |names: &[&str]| {
            let own = names.iter().map(|name| Value::from_entries([("name", (*name).into())]));
            let db = Value::from_entries([("name", "db".into()), ("use", "redis".into())]);
            client_role(&[("role".to_owned(), Value::List(own.chain([db]).collect()))].into(), None)
        };
        assert_eq!(role(&["web"]).unwrap().as_deref(), Some("web"));
        assert_eq!(role(&[]).unwrap(), None);
        assert!(role(&["web", "worker"]).is_err());
    }

    #[test]
    fn every_server_has_its_scripts_and_starts_first() {
        for name in SERVERS.keys() {
            let mut table = serde_json::from_value(json!({
                "role": [{ "name": "web", "nodes": 1 }, { "name": "db", "nodes": 1, "use": name }],
                "job": [{ "name": "migrate" }],
            }))
            .unwrap();
            expand(&mut table).unwrap();
            assert!(table.role[1].files.values().all(|text| !text.starts_with('@')), "{name}");
            assert_eq!(table.role[0].depends_on, ["db"]);
            assert_eq!(table.job[0].depends_on, ["db"]);
        }
    }
}
