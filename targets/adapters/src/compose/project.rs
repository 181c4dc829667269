//! The output of `docker compose config --format json`, in which every key has a single form.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use serde::Deserialize;
use serde_json::Value as Json;

use super::config::Overrides;
use super::table::Table;
use crate::ConfigError;
use crate::config::no_such;

/// A Compose file.
#[derive(Debug, Deserialize)]
pub(super) struct Project {
    #[serde(default)]
    pub(super) name: String,
    /// Not typed yet, because the test file can remove keys and services.
    services: BTreeMap<String, Table>,
    #[serde(default)]
    pub(super) volumes: BTreeMap<String, Json>,
    #[serde(default)]
    pub(super) networks: BTreeMap<String, Json>,
    #[serde(default)]
    pub(super) secrets: BTreeMap<String, Json>,
    #[serde(default)]
    pub(super) configs: BTreeMap<String, Json>,
    /// What Compose has printed about the file, such as variables that are not set.
    #[serde(skip)]
    pub(super) warnings: Vec<String>,
    /// Where relative paths begin.
    #[serde(skip)]
    pub(super) folder: PathBuf,
}

/// The keys of a service that danso translates.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Service {
    image: Option<String>,
    pub(super) entrypoint: Option<Vec<String>>,
    pub(super) command: Option<Vec<String>>,
    /// A variable without a value is one that was not set when Compose read the file.
    pub(super) environment: BTreeMap<String, Option<String>>,
    pub(super) working_dir: Option<String>,
    pub(super) user: Option<String>,
    pub(super) hostname: Option<String>,
    pub(super) container_name: Option<String>,
    pub(super) links: Vec<String>,
    pub(super) networks: BTreeMap<String, Option<Attachment>>,
    ports: Vec<Port>,
    expose: Vec<String>,
    pub(super) depends_on: BTreeMap<String, Dependency>,
    pub(super) healthcheck: Option<Healthcheck>,
    restart: Option<String>,
    pub(super) stop_signal: Option<String>,
    pub(super) stop_grace_period: Option<String>,
    scale: Option<u16>,
    pub(super) deploy: Deploy,
    pub(super) volumes: Vec<Mount>,
    pub(super) tmpfs: Vec<String>,
    pub(super) secrets: Vec<FileReference>,
    pub(super) configs: Vec<FileReference>,
    #[serde(flatten)]
    pub(super) others: Table,
}

/// How a service is attached to a network.
#[derive(Debug, Deserialize)]
pub(super) struct Attachment {
    #[serde(default)]
    pub(super) aliases: Vec<String>,
    #[serde(flatten)]
    pub(super) others: Table,
}

#[derive(Debug, Deserialize)]
struct Port {
    target: u16,
    /// A port of the host, or a range of them.
    published: Option<String>,
    protocol: Option<String>,
}

#[derive(Debug, Deserialize)]
pub(super) struct Dependency {
    condition: String,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Healthcheck {
    pub(super) test: Vec<String>,
    pub(super) disable: bool,
    pub(super) interval: Option<String>,
    pub(super) start_period: Option<String>,
    pub(super) retries: Option<u32>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Deploy {
    replicas: Option<u16>,
    pub(super) restart_policy: Option<RestartPolicy>,
    pub(super) resources: Json,
    #[serde(flatten)]
    pub(super) others: Table,
}

#[derive(Debug, Deserialize)]
pub(super) struct RestartPolicy {
    condition: Option<String>,
    pub(super) delay: Option<String>,
}

/// An entry of `volumes`.
#[derive(Debug, Deserialize)]
pub(super) struct Mount {
    #[serde(rename = "type")]
    pub(super) kind: String,
    pub(super) source: Option<String>,
    pub(super) target: String,
    #[serde(default)]
    pub(super) read_only: bool,
    /// The options of a volume.
    #[serde(default)]
    pub(super) volume: Table,
    /// The options of a bind mount, which the short syntax always has.
    bind: Option<Table>,
}

impl Mount {
    /// Whether its source is a missing folder that Docker would create. A name such as `app.conf`
    /// is meant to be a file.
    pub(super) fn is_new_folder(&self) -> bool {
        let (Some(source), Some(options)) = (&self.source, &self.bind) else { return false };
        let is_file = |path: &String| {
            let ending = Path::new(path).extension().and_then(|it| it.to_str()).unwrap_or_default();
            ending.len() > 1 && ending.starts_with(|c: char| c.is_ascii_alphabetic())
        };
        options.get("create_host_path") != Some(&Json::Bool(false))
            && !(is_file(source) && is_file(&self.target))
            && matches!(Path::new(source).try_exists(), Ok(false))
    }
}

/// An entry of `secrets` or `configs`.
#[derive(Debug, Deserialize)]
pub(super) struct FileReference {
    pub(super) source: String,
    pub(super) target: Option<String>,
}

impl Project {
    /// # Errors
    /// If the text is not the output of Compose.
    pub(super) fn parse(text: &str, folder: &Path) -> Result<Project, String> {
        let wrong = |error: serde_json::Error| {
            format!("expected the output of `docker compose config --format json`: {error}")
        };
        let mut json: Json = serde_json::from_str(text).map_err(wrong)?;
        unescape(&mut json);
        Ok(Project { folder: folder.to_owned(), ..Project::deserialize(json).map_err(wrong)? })
    }

    /// The services that have containers, without the keys that the test file ignores.
    ///
    /// # Errors
    /// If the test file names an unknown service, or a key has an unexpected form.
    pub(super) fn selected(
        &self,
        overrides: &BTreeMap<String, Overrides>,
    ) -> Result<BTreeMap<String, Service>, ConfigError> {
        if let Some(name) = overrides.keys().find(|name| !self.services.contains_key(*name)) {
            let known: Vec<_> = self.services.keys().map(String::as_str).collect();
            return Err(ConfigError::new(no_such("service", name, &known)).at(name).at("services"));
        }
        let mut services = BTreeMap::new();
        for (name, keys) in &self.services {
            let own = overrides.get(name);
            let mut keys = keys.clone();
            keys.retain(|key, value| {
                !value.is_null() && own.is_none_or(|own| !own.ignore.contains(key))
            });
            let service = serde_path_to_error::deserialize(Json::Object(keys));
            let mut service: Service = service.map_err(|error| {
                ConfigError::new(format!("service `{name}`: {error}")).at("file")
            })?;
            service.scale = own.and_then(|own| own.nodes).or(service.scale);
            if service.replicas() > 0 {
                for mount in service.volumes.iter_mut().filter(|mount| mount.kind == "bind") {
                    let absolute = |source| self.folder.join(source).to_string_lossy().into_owned();
                    mount.source = mount.source.take().map(absolute);
                }
                services.insert(name.clone(), service);
            }
        }
        Ok(services)
    }

    /// The image of a service. Without `image`, it has the name that `docker compose build` gives it.
    pub(super) fn image(&self, name: &str, service: &Service) -> String {
        service.image.clone().unwrap_or_else(|| format!("{}-{name}", self.name))
    }
}

/// Compose writes each `$` as `$$`, so that its output can be its input.
fn unescape(json: &mut Json) {
    match json {
        Json::String(text) => *text = text.replace("$$", "$"),
        Json::Array(items) => items.iter_mut().for_each(unescape),
        Json::Object(entries) => entries.values_mut().for_each(unescape),
        _ => {}
    }
}

/// Whether a service waits until this one has exited.
pub(super) fn is_awaited(name: &str, services: &BTreeMap<String, Service>) -> bool {
    let mut dependencies = services.values().filter_map(|service| service.depends_on.get(name));
    dependencies.any(|dependency| dependency.condition == "service_completed_successfully")
}

impl Service {
    pub(super) fn replicas(&self) -> u16 {
        self.scale.or(self.deploy.replicas).unwrap_or(1)
    }

    /// Whether its replicas or its restart policy show that it does not exit after some work.
    pub(super) fn is_long_running(&self) -> bool {
        self.replicas() > 1
            || matches!(self.restart_policy(), Some("always" | "unless-stopped" | "any"))
    }

    /// When Docker restarts the service.
    pub(super) fn restart_policy(&self) -> Option<&str> {
        let policy = self.deploy.restart_policy.as_ref();
        let condition = policy.map(|policy| policy.condition.as_deref().unwrap_or("any"));
        condition.or(self.restart.as_deref())?.split(':').next()
    }

    fn tcp_mappings(&self) -> impl Iterator<Item = &Port> {
        self.ports.iter().filter(|port| port.protocol.as_deref().is_none_or(|name| name == "tcp"))
    }

    /// Whether the host can reach one of its TCP ports.
    pub(super) fn is_published(&self) -> bool {
        self.tcp_mappings().next().is_some()
    }

    /// Pairs of a TCP port of the host and one of the container. Of a range, the first replica
    /// has the first port.
    pub(super) fn published(&self) -> Vec<Vec<u16>> {
        let pair = |port: &Port| {
            let first: u16 = port.published.as_ref()?.split('-').next()?.parse().ok()?;
            (first != 0).then(|| vec![first, port.target])
        };
        let pairs: BTreeSet<_> = self.tcp_mappings().filter_map(pair).collect();
        pairs.into_iter().collect()
    }

    /// The TCP ports of `ports` and `expose`, as the container sees them.
    ///
    /// # Errors
    /// If an entry of `expose` is invalid.
    pub(super) fn tcp_ports(&self) -> Result<Vec<u16>, ConfigError> {
        let mut all: Vec<u16> = self.tcp_mappings().map(|port| port.target).collect();
        for entry in &self.expose {
            let (range, protocol) = entry.split_once('/').unwrap_or((entry, "tcp"));
            let (first, last) = range.split_once('-').unwrap_or((range, range));
            let (Ok(first), Ok(last)) = (first.parse::<u16>(), last.parse::<u16>()) else {
                return Err(format!("`expose` has `{entry}`: expected a port or a range").into());
            };
            if protocol == "tcp" {
                all.extend(first..=last);
            }
        }
        let mut seen = std::collections::BTreeSet::new();
        all.retain(|port| seen.insert(*port));
        Ok(all)
    }
}
