//! The keys `extends` and `without`: a test file that takes over the tables of another one.

use std::path::{Path, PathBuf};

use danso_config::ConfigError;
use serde_json::{Value as Json, json};

use super::places::Origins;
use super::tables::TestFile;
use super::tree::{self, Tree, keys};
use super::{is_test_file, no_such, text};
use crate::plan::embedded;

/// The greatest number of files in a chain of `extends`.
pub(super) const MAX_FILES: usize = 16;

/// What each file states for itself.
const NOT_INHERITED: [&str; 7] = [
    "name",
    "extends",
    "without",
    "hunt.also",
    "expect.verdict",
    "expect.anomaly",
    "expect.finding",
];

/// A key, and the inherited one that it replaces besides its own.
const ALTERNATIVES: [(&str, &str); 8] = [
    ("faults", "fault"),
    ("fault", "faults"),
    ("workload", "saga"),
    ("saga", "workload"),
    ("target.nodes", "settings.nodes"),
    ("settings.nodes", "target.nodes"),
    ("assertions", "expect.assertions"),
    ("expect.assertions", "assertions"),
];

/// What regression tests remove. Their base may since have dropped it.
const MAY_BE_ABSENT: [&str; 2] = ["schedule", "load.rate"];

/// The tables whose entries are replaced as a whole.
const WHOLE_ENTRIES: [&str; 5] = ["ops", "actions", "settings", "faults", "lists"];

impl Tree {
    /// Reads a test file and those that it extends.
    ///
    /// # Errors
    /// If one cannot be read or has a mistake: its position.
    pub(super) fn read(path: &str) -> anyhow::Result<Tree> {
        Tree::read_below(path, &[])
    }

    /// `above` are the files that extend this one.
    fn read_below(path: &str, above: &[PathBuf]) -> anyhow::Result<Tree> {
        let places = text::read(path)?;
        let root = text::tree(&places)?;
        let own = json!({
            "extends": root["extends"],
            "without": root["without"],
            "settings": root["settings"],
        });
        let TestFile { extends, without, settings, .. } =
            danso_config::parse_tree(&own).map_err(|error| places.report(&error))?;
        let own_settings = settings.keys().cloned().collect();
        let target_file = Some(path.to_owned());
        let blame = |at: &[&str], why: &str| places.report(&ConfigError::new(why).within(at));
        let Some(extends) = extends else {
            if !without.is_empty() {
                return Err(blame(
                    &["without"],
                    "`without` needs `extends`: add that, or remove it",
                ));
            }
            let origins = Origins::from_file(places);
            return Ok(Tree { root, origins, target_file, own_settings, ..Tree::default() });
        };
        let base = locate(&extends, path).map_err(|why| blame(&["extends"], &why))?;
        let chain = [above, &[identity(path)]].concat();
        if chain.contains(&identity(&base)) {
            let why = format!("{extends} leads back to this file: remove one `extends`");
            return Err(blame(&["extends"], &why));
        }
        if chain.len() >= MAX_FILES {
            let why = format!("more than {MAX_FILES} files extend each other: merge some of them");
            return Err(blame(&["extends"], &why));
        }
        let mut base = Tree::read_below(&base, &chain)?;
        for (i, key) in without.iter().enumerate() {
            if remove(&mut base.root, key).is_none() && !MAY_BE_ABSENT.contains(&key.as_str()) {
                base.reject_former_names()?;
                let why = base.former_entry(key, path).unwrap_or_else(|| {
                    format!("{extends} has no `{key}`: correct it, or remove it from `without`")
                });
                return Err(blame(&["without", &i.to_string()], &why));
            }
        }
        Ok(Tree {
            target_file: if get(&root, "target.kind").is_some() {
                target_file
            } else {
                base.target_file
            },
            root: inherit(base.root, root),
            origins: Origins::from_file(places.extending(base.origins.file)),
            own_settings,
            ..Tree::default()
        })
    }
}

/// The path of the test that the file `from` names: a file beside it, or a bundled test.
///
/// # Errors
/// If there is none: one line.
pub(super) fn locate(name: &str, from: &str) -> Result<String, String> {
    let tests = embedded::tests();
    let known: Vec<&str> = tests.iter().map(|test| test.name.as_str()).collect();
    if !is_test_file(name) {
        let file = embedded::unpacked(name).map_err(|error| error.to_string())?;
        let unknown = || match Path::new(from).with_file_name(format!("{name}.toml")).is_file() {
            true => format!("files end in .toml; did you mean `{name}.toml`?"),
            false => format!("files end in .toml, and {}", no_such("bundled test", name, &known)),
        };
        return Ok(file.ok_or_else(unknown)?.to_string_lossy().into_owned());
    }
    let file = Path::new(from).with_file_name("").join(name);
    match std::fs::metadata(&file) {
        Ok(_) => Ok(file.to_string_lossy().into_owned()),
        Err(error) => {
            let stem = name.strip_suffix(".toml").filter(|stem| known.contains(stem));
            let fix = stem.map_or("paths begin at the folder of this file".to_owned(), |stem| {
                format!("write \"{stem}\" for the bundled test")
            });
            Err(format!("{}: {error}; {fix}", file.display()))
        }
    }
}

/// What is equal for all paths of one file.
pub(super) fn identity(path: &str) -> PathBuf {
    std::fs::canonicalize(path).unwrap_or_else(|_| path.into())
}

/// The tables of `own`, completed with those of `base` that still apply.
fn inherit(mut base: Json, own: Json) -> Json {
    let mut replaced = NOT_INHERITED.to_vec();
    let given = ALTERNATIVES.iter().filter(|(key, _)| get(&own, key).is_some());
    replaced.extend(given.map(|(_, other)| *other));
    let differs = |key: &str| get(&own, key).is_some_and(|own| get(&base, key) != Some(own));
    let are_tables = [&own, &base].iter().all(|it| it["workload"].is_object());
    // Operations and parameters belong to their workload, the keys of a table to its kind.
    let becomes_saga = get(&own, "saga").is_some() && get(&base, "saga").is_none();
    if differs("workload") && !are_tables || becomes_saga {
        replaced.push("params");
        // A base may describe only the client, and leave the workload to each test.
        let has_workload = ["workload", "saga"].iter().any(|key| get(&base, key).is_some());
        if has_workload || get(&own, "client.ops").is_some() {
            replaced.push("client.ops");
        }
    }
    for (kind, table) in [("target.kind", "target"), ("client.kind", "client")] {
        if differs(kind) && get(&base, kind).is_some() {
            replaced.push(table);
        }
    }
    for key in replaced {
        remove(&mut base, key);
    }
    merge(&mut base, own, false);
    base
}

/// Merges tables key by key. Any other value of `own` replaces that of `base`.
fn merge(base: &mut Json, own: Json, replaces_entries: bool) {
    match (base, own) {
        (Json::Object(base), Json::Object(own)) if replaces_entries => base.extend(own),
        (Json::Object(base), Json::Object(own)) => {
            for (key, value) in own {
                let replaces_entries = WHOLE_ENTRIES.contains(&key.as_str());
                merge(base.entry(key).or_insert(Json::Null), value, replaces_entries);
            }
        }
        (base, own) => *base = own,
    }
}

fn get<'t>(root: &'t Json, path: &str) -> Option<&'t Json> {
    tree::get(root, &keys(path))
}

/// Removes the value at a path. Its last key may contain dots, as the name of a file does.
fn remove(root: &mut Json, path: &str) -> Option<Json> {
    (1..=keys(path).len())
        .find_map(|n| tree::remove(root, &path.splitn(n, '.').collect::<Vec<_>>()))
}
