//! The former names of keys, arguments of faults and selectors, and where stored data has them.
//!
//! A name counts only in its table, and often only for some kinds of targets, clients or faults.
//! Anywhere else the same word is the user's own, or a plain mistake.

use std::collections::BTreeMap;
use std::fmt;

use danso_vocab::Value;
use serde_json::Value as Json;

use self::Owner::{Any, Client, Fault, Maelstrom, Target, Workload};

/// What must be true of a test for a key to be one of danso's.
#[derive(Clone, Copy)]
enum Owner {
    Any,
    Maelstrom,
    Target(&'static str),
    Client(&'static str),
    Workload(&'static str),
    Fault(&'static str),
}

/// The table in a test file, its owner, the former name and today's. `*` is any name or index.
const KEYS: [(&str, Owner, &str, &str); 28] = [
    ("target", Any, "patience", "ready-timeout"),
    ("target.role.*", Any, "patience", "ready-timeout"),
    ("target.services.*", Any, "patience", "ready-timeout"),
    ("target.lists.*", Any, "of", "nodes"),
    ("target", Maelstrom, "first", "first-id"),
    ("target", Maelstrom, "definite", "definite-errors"),
    ("target.options", Target("saga"), "patience-ms", "step-timeout-ms"),
    ("target.options", Target("ledger"), "patience-ms", "round-timeout-ms"),
    ("client", Client("amqp"), "patience", "response-timeout"),
    ("client", Client("amqp"), "quiet", "drain-idle-timeout"),
    ("client", Client("nats"), "patience", "response-timeout"),
    ("client", Client("tcp-line"), "end", "line-ending"),
    ("load.client", Any, "most", "max"),
    ("params", Workload("queue"), "patience", "drain-timeout"),
    ("faults.*", Any, "patience", "timeout"),
    ("fault.*.args", Fault("custom"), "patience", "timeout"),
    ("fault.*.args", Fault("blackhole"), "longest", "mtu"),
    ("fault.*.args", Fault("byzantine"), "act", "mode"),
    ("fault.*.args", Fault("corrupt"), "believably", "fix-checksum"),
    ("fault.*.args", Fault("http"), "mishap", "mode"),
    ("fault.*.args", Fault("kill-on-start"), "times", "count"),
    ("fault.*.args", Fault("limit-file-size"), "most", "max"),
    ("fault.*.args", Fault("limit-files"), "most", "max"),
    ("fault.*.args", Fault("membership"), "change", "mode"),
    ("fault.*.args", Fault("memory"), "most", "max"),
    ("fault.*.args", Fault("restart-rolling"), "how", "mode"),
    ("fault.*.args", Fault("restart-rolling"), "rest", "interval"),
    ("fault.*.args", Fault("slow-start"), "takes", "restart-delay"),
];

/// The former words of selectors, and today's.
const SELECTORS: [(&str, &str); 2] = [("winner", "last-leader"), ("speaker", "log-source")];

/// The keys whose values are selectors.
const SELECTOR_KEYS: [&str; 5] = [
    "fault.*.args.nodes",
    "fault.*.args.reached-by",
    "faults.*.nodes",
    "faults.*.reached-by",
    "actions.*.nodes",
];

/// The kinds of targets whose plans have the keys of `[target]`, and not `[target.options]`.
const DESCRIBED_TARGETS: [&str; 6] =
    ["compose", "external", "kubernetes", "maelstrom", "process", "ssh"];

/// The parts of a test that decide what its keys mean, as far as they are known.
#[derive(Clone, Debug, Default)]
pub struct Kinds {
    target: Option<String>,
    client: Option<String>,
    workload: Option<String>,
    /// By the index of the `[[fault]]`.
    faults: BTreeMap<String, String>,
}

impl Kinds {
    /// Those that the tables of a test state.
    pub fn from_test(test: &Json) -> Kinds {
        let kind = |table: &Json| table["kind"].as_str().map(str::to_owned);
        let faults = children(&test["fault"]).into_iter();
        Kinds {
            target: kind(&test["target"]),
            client: kind(&test["client"]),
            workload: match &test["workload"] {
                Json::String(name) => Some(name.clone()),
                Json::Null if test["saga"].is_null() => None,
                _ => Some("custom".to_owned()),
            },
            faults: faults.filter_map(|(index, fault)| Some((index, kind(fault)?))).collect(),
        }
    }

    /// These, and those of `base` that they leave open.
    #[must_use]
    pub fn or(self, base: &Kinds) -> Kinds {
        let base = base.clone();
        Kinds {
            target: self.target.or(base.target),
            client: self.client.or(base.client),
            workload: self.workload.or(base.workload),
            faults: base.faults.into_iter().chain(self.faults).collect(),
        }
    }

    /// Whether the table at this path has this owner. A base may leave kinds to other files.
    fn fits(&self, owner: Owner, table: &[&str]) -> bool {
        let target = self.target.as_deref();
        match owner {
            Any => true,
            Maelstrom => target.is_none_or(|it| it == "maelstrom"),
            Target(kind) => target == Some(kind),
            Client(kind) => self.client.as_deref().is_none_or(|it| it == kind),
            // It is also the default workload of the bundled target of the same name.
            Workload(name) => self.workload.as_deref().or(target) == Some(name),
            Fault(kind) => self.faults.get(table[1]).is_some_and(|it| it == kind),
        }
    }
}

/// A former name in a test.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FormerName {
    /// The path of the key that has this name, or has it as its value.
    pub path: Vec<String>,
    /// Whether it is the key, and not its value.
    pub is_key: bool,
    /// The name.
    pub old: String,
    /// Today's.
    pub new: String,
}

impl fmt::Display for FormerName {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "`{}` is now `{}`", self.old, self.new)
    }
}

/// The former names in the tables of a test, which may also have the paths that `--set` accepts.
pub fn find(test: &Json, kinds: &Kinds) -> Vec<FormerName> {
    let found = entries(test).into_iter().filter_map(|(path, value)| {
        let keys: Vec<&str> = path.iter().map(String::as_str).collect();
        former_name(&path, &in_test_file(&keys), value, kinds)
    });
    found.collect()
}

/// Today's form of an option of a bundled target, if `name` is its former one.
pub fn option(target: &str, name: &str) -> Option<FormerName> {
    let kinds = Kinds { target: Some(target.to_owned()), ..Kinds::default() };
    former_name(&[name.to_owned()], &["target", "options", name], &Json::Null, &kinds)
}

/// Today's form of an entry of `without`, if it ends in a former name.
fn without(path: &str, kinds: &Kinds) -> Option<String> {
    let keys: Vec<&str> = path.split('.').collect();
    let new = new_key(&keys, kinds)?;
    Some([&keys[..keys.len() - 1], &[new]].concat().join("."))
}

/// Renames in the JSON of a plan of format 1.
pub(crate) fn rename_in_plan(plan: &mut Json) {
    let text = |pointer: &str| Some(plan.pointer(pointer)?.as_str()?.to_owned());
    let kinds = Kinds {
        target: text("/target/name"),
        // A target of a Rust program may have an option `client` of its own.
        client: text("/target/params/client/kind").or(Some(String::new())),
        workload: text("/workload/name"),
        ..Kinds::from_test(&serde_json::json!({ "fault": plan["schedule"] }))
    };
    for (pointer, table) in
        [("/target/params", "options"), ("/workload/params", "params"), ("/schedule", "fault")]
    {
        if let Some(value) = plan.pointer_mut(pointer) {
            rename_stored(value, &[table], &kinds);
        }
    }
    let templates = plan.pointer_mut("/target/params/settings source/templates");
    for template in templates.and_then(Json::as_array_mut).into_iter().flatten() {
        rename_in_template(template, &kinds);
    }
}

/// Renames the arguments in the detail of an entry of an undo log, about a fault of this kind.
pub fn rename_in_undo_entry(kind: &str, detail: &mut Value) {
    let Value::Map(detail) = detail else { return };
    let Some(Value::Map(args)) = detail.get_mut("args") else { return };
    let kinds = Kinds { faults: [("0".to_owned(), kind.to_owned())].into(), ..Kinds::default() };
    let renamed = |(name, value): (String, Value)| {
        (new_key(&["fault", "0", "args", &name], &kinds).map_or(name, str::to_owned), value)
    };
    *args = std::mem::take(args).into_iter().map(renamed).collect();
}

/// Renames in the place and the text of a part of a plan into which settings are filled.
fn rename_in_template(template: &mut Json, kinds: &Kinds) {
    let path = template["path"].as_array().cloned().unwrap_or_default();
    let keys: Vec<&str> = path.iter().filter_map(Json::as_str).collect();
    if let Some(new) = new_key(&from_plan(&keys, kinds), kinds) {
        template["path"][keys.len() - 1] = new.into();
    }
    if let Some(text) = template.get_mut("text") {
        rename_stored(text, &keys, kinds);
    }
}

/// Renames within the part of a plan that has the path `at`. A table with both names keeps them,
/// and is rejected as it has always been.
fn rename_stored(part: &mut Json, at: &[&str], kinds: &Kinds) {
    let found = entries(part).into_iter().filter_map(|(path, value)| {
        let keys: Vec<&str> = at.iter().copied().chain(path.iter().map(String::as_str)).collect();
        former_name(&path, &from_plan(&keys, kinds), value, kinds)
    });
    for name in found.collect::<Vec<_>>() {
        let Some((key, table)) = name.path.split_last() else { continue };
        let table = table.iter().try_fold(&mut *part, |value, key| match value {
            Json::Array(list) => list.get_mut(key.parse::<usize>().ok()?),
            _ => value.get_mut(key),
        });
        let Some(Json::Object(table)) = table else { continue };
        if !name.is_key {
            table.insert(key.clone(), name.new.into());
        } else if !table.contains_key(&name.new)
            && let Some(value) = table.remove(key)
        {
            table.insert(name.new, value);
        }
    }
}

/// The path in a test file of a path in a plan, which begins with `options`, `params` or `fault`.
fn from_plan<'p>(path: &[&'p str], kinds: &Kinds) -> Vec<&'p str> {
    let is_described = kinds.target.as_deref().is_some_and(|it| DESCRIBED_TARGETS.contains(&it));
    match *path {
        ["fault", index, "nodes"] => vec!["fault", index, "args", "nodes"],
        ["options", "client", ..] => path[1..].to_vec(),
        ["options", ..] if is_described => in_test_file(&[&["target"], &path[1..]].concat()),
        _ => in_test_file(path),
    }
}

/// The path in a test file of one that `--set` accepts.
fn in_test_file<'p>(path: &[&'p str]) -> Vec<&'p str> {
    match *path {
        ["options", ..] => [&["target"], path].concat(),
        ["target", "client" | "actions", ..] => path[1..].to_vec(),
        _ => path.to_vec(),
    }
}

/// The former name in the entry at `path`, which a test file has at `in_file`.
fn former_name(
    path: &[String],
    in_file: &[&str],
    value: &Json,
    kinds: &Kinds,
) -> Option<FormerName> {
    let (is_key, old, new) = match (new_key(in_file, kinds), in_file) {
        (Some(new), [.., old]) => (true, *old, new.to_owned()),
        (_, ["without", _]) => (false, value.as_str()?, without(value.as_str()?, kinds)?),
        _ => (false, value.as_str()?, new_selector(in_file, value.as_str()?)?),
    };
    Some(FormerName { path: path.to_vec(), is_key, old: old.to_owned(), new })
}

fn new_key(path: &[&str], kinds: &Kinds) -> Option<&'static str> {
    let (key, table) = path.split_last()?;
    let found = KEYS.iter().find(|(pattern, owner, old, _)| {
        old == key && matches(pattern, table) && kinds.fits(*owner, table)
    });
    found.map(|(.., new)| *new)
}

/// A selector is a word, or `ROLE:WORD`.
fn new_selector(path: &[&str], selector: &str) -> Option<String> {
    let word = selector.rsplit(':').next()?;
    let (_, new) = SELECTORS.iter().find(|(old, _)| *old == word)?;
    let role = selector.strip_suffix(word)?;
    SELECTOR_KEYS.iter().any(|pattern| matches(pattern, path)).then(|| format!("{role}{new}"))
}

fn matches(pattern: &str, path: &[&str]) -> bool {
    pattern.split('.').count() == path.len()
        && pattern.split('.').zip(path).all(|(wanted, key)| wanted == "*" || wanted == *key)
}

/// Everything within a value, with its path. Entries of lists are numbered from 0.
fn entries(value: &Json) -> Vec<(Vec<String>, &Json)> {
    let mut all = Vec::new();
    for (key, child) in children(value) {
        all.push((vec![key.clone()], child));
        for (mut path, inner) in entries(child) {
            path.insert(0, key.clone());
            all.push((path, inner));
        }
    }
    all
}

fn children(value: &Json) -> Vec<(String, &Json)> {
    match value {
        Json::Object(table) => table.iter().map(|(key, it)| (key.clone(), it)).collect(),
        Json::Array(list) => list.iter().enumerate().map(|(i, it)| (i.to_string(), it)).collect(),
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests;
