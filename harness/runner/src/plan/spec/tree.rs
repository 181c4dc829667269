//! [`Tree`]: the keys of a test, before they have types. A file, the files that it extends and the
//! command line are all merged here, and [`Tree::tables`] then deserializes the result.

use std::collections::BTreeMap;

use danso_config::ConfigError;
use serde_json::{Value as Json, json};

use super::places::Origins;
use super::tables::TestFile;

/// The keys of a test, and where each was written.
#[derive(Default)]
pub(super) struct Tree {
    pub(super) root: Json,
    pub(super) origins: Origins,
    /// The file that has `target.kind`. Paths are relative to its folder.
    pub(super) target_file: Option<String>,
    /// The names in the `[settings]` of the file itself.
    pub(super) own_settings: Vec<String>,
    /// What the file has for the settings whose values the command line has replaced.
    pub(super) replaced_settings: BTreeMap<String, Json>,
}

impl Tree {
    /// The test of a target that is named on the command line.
    pub(super) fn from_target(name: &str) -> Tree {
        let root = json!({ "name": name, "target": { "kind": name }, "faults": "auto" });
        Tree { root, ..Tree::default() }
    }

    /// Its tables.
    ///
    /// # Errors
    /// If a key is unknown or has another type: its position.
    pub(super) fn tables(&self) -> anyhow::Result<TestFile> {
        danso_config::parse_tree(&self.root).map_err(|error| self.origins.report(&error))
    }

    /// Whether a file describes the target.
    pub(super) fn is_declared(&self) -> bool {
        let kind = self.root["target"]["kind"].as_str();
        self.target_file.is_some() && kind.and_then(danso_adapters::find).is_some()
    }
}

/// The value at a path. Entries of lists are numbered from 0.
pub(super) fn get<'t>(root: &'t Json, path: &[&str]) -> Option<&'t Json> {
    path.iter().try_fold(root, |value, name| match value {
        Json::Array(list) => list.get(name.parse::<usize>().ok()?),
        _ => value.get(name),
    })
}

/// Removes the key at a path from its table.
pub(super) fn remove(root: &mut Json, path: &[&str]) -> Option<Json> {
    get(root, path)?;
    let (key, table) = path.split_last()?;
    entry(root, table).ok()?.as_object_mut()?.remove(*key)
}

/// The place of the value at a path; missing tables are created.
///
/// # Errors
/// If the path leads through another type, or a list has no such entry.
pub(super) fn entry<'t>(root: &'t mut Json, path: &[&str]) -> Result<&'t mut Json, ConfigError> {
    path.iter().try_fold(root, |place, name| match place {
        Json::Object(table) => Ok(table.entry(*name).or_insert_with(|| json!({}))),
        Json::Array(list) => {
            let count = list.len();
            name.parse().ok().and_then(|i: usize| list.get_mut(i)).ok_or_else(|| {
                ConfigError::new(format!(
                    "`{name}` is not an entry of the list: they are numbered from 0, and it has \
                     {count}"
                ))
            })
        }
        _ => Err(format!("`{name}` cannot be set: it is not within a table or list").into()),
    })
}

/// The keys of a path such as `target.kind`.
pub(super) fn keys(path: &str) -> Vec<&str> {
    path.split('.').collect()
}
