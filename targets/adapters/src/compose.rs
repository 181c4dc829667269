//! Kind `compose`: the services of a Compose file, as roles and jobs of kind `process`.
//!
//! The file is read whenever the target is built, so a plan contains its path and none of its
//! values. `read` runs Compose, `project` has the types of its output, `keys` lists what is ignored
//! and what is rejected, and `translate` writes the tables of kind `process`, with `storage`, `names`
//! and `image`. `sharing` finds shared mounts, and `outline` describes services for a new test file.

mod config;
mod image;
mod keys;
mod names;
mod outline;
mod project;
mod read;
mod sharing;
mod storage;
mod table;
#[cfg(test)]
mod tests;
mod translate;

use danso_engine::target::parts::TargetParts;
use danso_vocab::Value;
use danso_vocab::codec::json;
use serde_json::Value as Json;

use self::config::{ComposeConfig, RoleSize};
use self::image::Inspect;
pub use self::outline::{ServiceOutline, outline};
use self::project::Project;
use self::table::{Table, in_service};
use self::translate::Translation;
use crate::{ConfigError, DeclaredTarget, Settings, TargetKind, client, process, split_settings};

/// The registry's row.
pub const KIND: TargetKind = TargetKind {
    name: "compose",
    about: "the services of a Compose file, which danso starts from their images",
    network: "auto",
    build: |settings, nodes| build(settings, nodes).map_err(ConfigError::in_target),
    schema: config::json_schema,
};

fn build(settings: &Settings, nodes: Option<u16>) -> Result<DeclaredTarget, ConfigError> {
    let (dir, _) = split_settings(settings);
    let (table, mut others) = config::split(settings)?;
    let project = read::project(table.file.as_slice(), &table.profiles, &dir)?;
    let inspect = |image: &str| read::image(image, &dir);
    let Translation { roles, jobs, shared, warnings, .. } =
        translation(&project, &table, &others, &inspect)?;
    for (key, tables) in [("role", &roles), ("job", &jobs)] {
        let mut all = tables.iter().map(to_value).collect::<Result<Vec<_>, _>>()?;
        all.extend_from_slice(others.get(key).and_then(Value::list).unwrap_or_default());
        others.insert(key.to_owned(), Value::List(all));
    }
    let warnings = [project.warnings, warnings].concat();
    let mut built = process::build_with(&others, nodes, warnings, client::build)
        .map_err(|error| at_service(error, &roles, &jobs))?;
    built.target =
        built.target.wrap(&|parts| TargetParts { shared_mounts: shared.clone(), ..parts });
    Ok(built)
}

/// The roles and jobs, if they are those that the plan has recorded.
fn translation(
    project: &Project,
    table: &ComposeConfig,
    common: &Settings,
    inspect: Inspect<'_>,
) -> Result<Translation, ConfigError> {
    let translation = translate::services(project, &table.services, common, inspect)?;
    let is_same = |(size, role): (&RoleSize, &Table)| {
        role["name"] == size.name.as_str() && role["nodes"] == size.nodes
    };
    let has_changed = table.role.as_ref().is_some_and(|sizes| {
        sizes.len() != translation.roles.len() || !sizes.iter().zip(&translation.roles).all(is_same)
    });
    if has_changed {
        let why = "the Compose file has other services or replicas than these: restore the file, \
                   or remove `role` and change services in [target.services.NAME]";
        return Err(ConfigError::new(why).at("role"));
    }
    Ok(translation)
}

fn to_value(table: &Table) -> Result<Value, ConfigError> {
    json::from_str(&Json::Object(table.clone()).to_string())
        .map_err(|error| ConfigError::new(error.to_string()))
}

/// Moves an error of kind `process` from a role or job to its service, and out of `[target]`.
fn at_service(mut error: ConfigError, roles: &[Table], jobs: &[Table]) -> ConfigError {
    if error.at.first().is_some_and(|first| first == "target") {
        error.at.remove(0);
    }
    let table = match error.at.as_slice() {
        [key, index, ..] if key == "role" => index.parse().ok().and_then(|i: usize| roles.get(i)),
        [key, index, ..] if key == "job" => index.parse().ok().and_then(|i: usize| jobs.get(i)),
        _ => None,
    };
    if let Some(name) = table.and_then(|table| table["name"].as_str()) {
        error.at.drain(..2);
        return in_service(error, name);
    }
    error
}

/// Adds the names and sizes of the roles to the settings of a target of kind `compose`. Checks,
/// clients and reports read them there, without the Compose file.
pub fn record_roles(kind: &TargetKind, built: &DeclaredTarget, settings: &mut Settings) {
    if kind.name != KIND.name {
        return;
    }
    let of_nodes = &built.target.roles;
    let role = |nodes: &[String]| {
        let count = Value::Int(nodes.len() as i64);
        Value::from_entries([("name", nodes[0].as_str().into()), ("nodes", count)])
    };
    settings.insert(
        "role".to_owned(),
        Value::List(of_nodes.chunk_by(|a, b| a == b).map(role).collect()),
    );
}
