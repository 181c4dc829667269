//! The keys `extends` and `without`: a test file that takes over the tables of another one.

use std::path::{Path, PathBuf};

use serde::Deserialize;
use toml::{Table, Value};

use super::places::Places;
use super::tables::TestFile;
use super::{is_test_file, no_such, one_line, text};
use crate::common::error::usage;
use crate::plan::embedded;

/// The greatest number of files in a chain of `extends`.
pub(super) const MAX_FILES: usize = 16;

/// What each file states for itself.
const NOT_INHERITED: [&str; 6] =
    ["name", "extends", "without", "hunt.also", "expect.verdict", "expect.anomaly"];

/// A key, and the inherited one that it replaces besides its own.
const ALTERNATIVES: [(&str, &str); 10] = [
    ("faults", "fault"),
    ("fault", "faults"),
    ("workload", "saga"),
    ("saga", "workload"),
    ("saga", "params"),
    ("saga", "client.ops"),
    ("target.nodes", "settings.nodes"),
    ("settings.nodes", "target.nodes"),
    ("assertions", "expect.assertions"),
    ("expect.assertions", "assertions"),
];

/// The tables whose entries are replaced as a whole.
const WHOLE_ENTRIES: [&str; 5] = ["ops", "actions", "settings", "faults", "lists"];

/// A test file with everything that it inherits.
pub(super) struct MergedFile {
    table: Table,
    pub(super) places: Places,
    /// The file that has `target.kind`. Paths are relative to its folder.
    pub(super) target_file: String,
    /// The names in its own `[settings]`.
    pub(super) own_settings: Vec<String>,
}

impl MergedFile {
    /// Reads a test file and those that it extends.
    ///
    /// # Errors
    /// If one cannot be read or has a mistake: its position.
    pub(super) fn read(path: &str) -> anyhow::Result<MergedFile> {
        MergedFile::read_below(path, &[])
    }

    /// `above` are the files that extend this one.
    fn read_below(path: &str, above: &[PathBuf]) -> anyhow::Result<MergedFile> {
        let places = text::read(path)?;
        let TestFile { extends, without, settings, .. } = text::parse(&places)?;
        let table: Table = text::parse(&places)?;
        let own_settings = settings.keys().cloned().collect();
        let blame = |at: &[&str], why: &str| usage(format!("{}: {why}", places.blame(at, why)));
        let Some(extends) = extends else {
            if !without.is_empty() {
                return Err(blame(
                    &["without"],
                    "`without` needs `extends`: add that, or remove it",
                ));
            }
            return Ok(MergedFile { table, places, target_file: path.to_owned(), own_settings });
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
        let mut base = MergedFile::read_below(&base, &chain)?;
        for (i, key) in without.iter().enumerate() {
            if remove(&mut base.table, key).is_none() {
                let why = format!("{extends} has no `{key}`: remove it from `without`");
                return Err(blame(&["without", &i.to_string()], &why));
            }
        }
        let has_kind = get(&table, "target.kind").is_some();
        Ok(MergedFile {
            table: inherit(base.table, table),
            places: places.extending(base.places),
            target_file: if has_kind { path.to_owned() } else { base.target_file },
            own_settings,
        })
    }

    /// Its tables.
    ///
    /// # Errors
    /// If the files do not fit together.
    pub(super) fn tables(&self) -> anyhow::Result<TestFile> {
        if self.table.get("extends").is_none() {
            return text::parse(&self.places);
        }
        TestFile::deserialize(Value::Table(self.table.clone()))
            .map_err(|e| usage(format!("{}: {}", self.places.file, one_line(e.message()))))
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
        let unknown =
            || format!("files end in .toml, and {}", no_such("bundled test", name, &known));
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
fn inherit(mut base: Table, own: Table) -> Table {
    let mut replaced = NOT_INHERITED.to_vec();
    let given = ALTERNATIVES.iter().filter(|(key, _)| get(&own, key).is_some());
    replaced.extend(given.map(|(_, other)| *other));
    let differs = |key: &str| get(&own, key).is_some_and(|own| get(&base, key) != Some(own));
    let are_tables = [&own, &base].iter().all(|it| it.get("workload").is_some_and(Value::is_table));
    // Operations and parameters belong to their workload, the keys of a table to its kind.
    if differs("workload") && !are_tables {
        replaced.extend(["params", "client.ops"]);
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
fn merge(base: &mut Table, own: Table, replaces_entries: bool) {
    for (key, value) in own {
        match (base.get_mut(&key), value) {
            (Some(Value::Table(base)), Value::Table(own)) if !replaces_entries => {
                merge(base, own, WHOLE_ENTRIES.contains(&key.as_str()));
            }
            (_, value) => drop(base.insert(key, value)),
        }
    }
}

fn get<'t>(table: &'t Table, path: &str) -> Option<&'t Value> {
    match path.split_once('.') {
        Some((first, rest)) => get(table.get(first)?.as_table()?, rest),
        None => table.get(path),
    }
}

/// Removes the value at a path. Its last key may contain dots, as the name of a file does.
fn remove(table: &mut Table, path: &str) -> Option<Value> {
    table.remove(path).or_else(|| {
        let (first, rest) = path.split_once('.')?;
        remove(table.get_mut(first)?.as_table_mut()?, rest)
    })
}
