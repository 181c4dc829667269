//! The keys of `[target]` of kind `compose`.

use std::collections::BTreeMap;

use danso_vocab::Value;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::Deserialize;
use serde_json::Value as Json;

use super::table::Table;
use crate::setting::Strings;
use crate::{ConfigError, Settings, config, process, schema, split_settings};

/// The keys of [`ComposeConfig`].
const KEYS: [&str; 4] = ["file", "profiles", "services", "role"];

/// The keys in addition to those of kind `process`.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct ComposeConfig {
    /// The Compose file, relative to the test file, or a list of files that Compose merges. A single
    /// file that ends in `.json` is the output of `docker compose config --format json`.
    #[schemars(extend("examples" = ["compose.yaml"]))]
    pub(super) file: Strings,
    /// The profiles of the Compose file to enable.
    #[serde(default)]
    #[schemars(extend("examples" = [["workers"]]))]
    pub(super) profiles: Vec<String>,
    /// Changes to services, by name. Each is a table `[target.services.NAME]`.
    #[serde(default)]
    #[schemars(extend("examples" = [{ "web": { "nodes": 2 } }]))]
    pub(super) services: BTreeMap<String, Overrides>,
    /// The services that have nodes, in alphabetical order. danso writes this key into plans and
    /// shrunk tests, and stops if the Compose file no longer matches it.
    #[schemars(extend("examples" = [[{ "name": "web", "nodes": 2 }]]))]
    pub(super) role: Option<Vec<RoleSize>>,
}

/// A service that has nodes.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "ServiceSize")]
pub(super) struct RoleSize {
    /// The name of the service.
    #[schemars(extend("examples" = ["web"]))]
    pub(super) name: String,
    /// The number of its nodes.
    #[schemars(extend("examples" = [2]))]
    pub(super) nodes: u16,
}

/// Changes to a service of the Compose file. Tables such as `env` are merged with those of the
/// file; other keys replace its values.
#[derive(Debug, Default, Deserialize, JsonSchema)]
#[schemars(rename = "Service")]
pub(super) struct Overrides {
    /// The number of nodes, in place of the replicas of the file. With 0, the service is left out.
    #[schemars(extend("examples" = [3]))]
    pub(super) nodes: Option<u16>,
    /// Whether the service runs once and exits. By default it does if another service waits for it
    /// with `service_completed_successfully`. It is required where nothing else shows that.
    #[schemars(extend("examples" = [true]))]
    pub(super) job: Option<bool>,
    /// Keys of the service in the Compose file that danso does not read, and so does not reject.
    #[serde(default)]
    #[schemars(extend("examples" = [["cap_add"]]))]
    pub(super) ignore: Vec<String>,
    /// Keys of a role.
    #[serde(flatten)]
    #[schemars(skip)]
    pub(super) role: Table,
}

impl Overrides {
    /// Whether the test file says what is mounted at this path.
    pub(super) fn has_mount(&self, path: &str) -> bool {
        let has = |key: &str| self.role.get(key).is_some_and(|paths| paths.get(path).is_some());
        has("volumes") || has("mounts") || self.tmpfs().any(|own| own == path)
    }

    pub(super) fn tmpfs(&self) -> impl Iterator<Item = &str> {
        let paths = self.role.get("tmpfs").and_then(Json::as_array);
        paths.into_iter().flatten().filter_map(Json::as_str)
    }
}

/// The schema of the table. It adds the keys of a role to the definition of a service.
pub(super) fn json_schema(generator: &mut SchemaGenerator) -> Schema {
    let inherited = (process::KIND.schema)(generator);
    let table = schema::merge(inherited, ComposeConfig::json_schema(generator));
    let definitions = generator.definitions_mut();
    let mut keys = properties(definitions.get("Role"));
    keys.remove("name");
    keys.remove("use");
    keys.extend(properties(definitions.get("Service")));
    if let Some(service) = definitions.get_mut("Service") {
        service["properties"] = keys.into();
        service["additionalProperties"] = false.into();
    }
    table
}

fn properties(definition: Option<&Json>) -> Table {
    definition.and_then(|schema| schema["properties"].as_object()).cloned().unwrap_or_default()
}

/// The keys of this kind, and the settings that kind `process` receives unchanged.
///
/// # Errors
/// If a key is unknown, or one of this kind is invalid.
pub(super) fn split(settings: &Settings) -> Result<(ComposeConfig, Settings), ConfigError> {
    let mut generator = SchemaGenerator::default();
    let known = properties(Some(json_schema(&mut generator).as_value()));
    let (_, target) = split_settings(settings);
    // Every kind has these two keys, so its own schema does not list them.
    let keys = target.map().into_iter().flat_map(BTreeMap::keys);
    all_known(keys.filter(|key| !["kind", "nodes"].contains(&key.as_str())), &known)?;
    let (own, others): (Settings, Settings) =
        settings.clone().into_iter().partition(|(name, _)| KEYS.contains(&name.as_str()));
    let table: ComposeConfig = config::parse(&Value::Map(own))?;
    let known = properties(generator.definitions().get("Service"));
    for (name, service) in &table.services {
        all_known(service.role.keys(), &known).map_err(|error| error.at(name).at("services"))?;
    }
    Ok((table, others))
}

/// Fails as serde does for an unknown key. No single type has the keys of both kinds.
fn all_known<'a>(
    mut keys: impl Iterator<Item = &'a String>,
    known: &Table,
) -> Result<(), ConfigError> {
    let Some(key) = keys.find(|key| !known.contains_key(*key)) else { return Ok(()) };
    Err(ConfigError::unknown_key(key, &known.keys().map(String::as_str).collect::<Vec<_>>()))
}
