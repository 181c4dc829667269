//! The modules of a crate have no cyclic dependencies. Only a parent and its children may.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// The crates without cycles.
const CRATES: &[&str] = &[
    "checkers",
    "checkers/common",
    "checkers/invariants",
    "checkers/isolation",
    "checkers/linearizable",
    "harness/cli",
    "harness/engine",
    "harness/sandbox",
    "harness/vocab",
    "workloads",
];

/// Modules by path, as in `["spec", "set"]`, with the modules of its crate that each one names.
type Graph = BTreeMap<Vec<String>, BTreeSet<Vec<String>>>;

#[test]
fn modules_do_not_import_each_other_in_cycles() {
    for krate in CRATES {
        let src = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(krate).join("src");
        let mut texts = BTreeMap::new();
        collect(&src, &[], &mut texts);
        let graph = graph(&texts);
        assert!(graph.len() > 5, "{krate}: {graph:?}");
        let cycle = cycle(&graph).map(|path| {
            let names: Vec<_> = path.iter().map(|module| module.join("::")).collect();
            names.join(" → ")
        });
        assert_eq!(cycle, None, "{krate}: move what they share to a module of its own");
    }
}

/// Reads all modules below a folder, except those of tests.
fn collect(folder: &Path, parent: &[String], texts: &mut BTreeMap<Vec<String>, String>) {
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        let name = path.file_stem().unwrap().to_str().unwrap().to_owned();
        if ["lib", "main", "bin", "tests"].contains(&name.as_str()) {
            continue;
        }
        let module = [parent, &[name]].concat();
        if path.is_dir() {
            collect(&path, &module, texts);
        } else if path.extension().is_some_and(|ending| ending == "rs") {
            let text = std::fs::read_to_string(&path).unwrap();
            texts.insert(module, danso_tidy::source::product(&text).to_owned());
        }
    }
}

fn graph(texts: &BTreeMap<Vec<String>, String>) -> Graph {
    let imports = |(module, text): (&Vec<String>, &String)| {
        let paths = paths(&tokens(text)).into_iter();
        let named = paths.filter_map(|path| {
            let mut path = absolute(module, &path)?;
            while !path.is_empty() && !texts.contains_key(&path) {
                path.pop();
            }
            let related = path.starts_with(module) || module.starts_with(&path);
            (!related).then_some(path)
        });
        (module.clone(), named.collect())
    };
    texts.iter().map(imports).collect()
}

/// The absolute path within the crate, given one relative to a module; `None` if it belongs to
/// another crate.
fn absolute(module: &[String], path: &[String]) -> Option<Vec<String>> {
    let mut base = match path.first()?.as_str() {
        "crate" => Vec::new(),
        "self" | "super" => module.to_vec(),
        _ => return None,
    };
    for name in path {
        match name.as_str() {
            "crate" | "self" => {}
            "super" => drop(base.pop()),
            _ => base.push(name.clone()),
        }
    }
    Some(base)
}

/// Names and punctuation, without comments and literals.
fn tokens(text: &str) -> Vec<&str> {
    let mut tokens = Vec::new();
    let mut rest = text;
    while let Some(first) = rest.chars().next() {
        let name = |c: char| c.is_alphanumeric() || c == '_';
        let length = if rest.starts_with("//") {
            rest.find('\n').unwrap_or(rest.len())
        } else if let Some(length) = literal(rest) {
            length
        } else if name(first) {
            let length = rest.find(|c| !name(c)).unwrap_or(rest.len());
            tokens.push(&rest[..length]);
            length
        } else {
            let length = if rest.starts_with("::") { 2 } else { first.len_utf8() };
            if !first.is_whitespace() {
                tokens.push(&rest[..length]);
            }
            length
        };
        rest = &rest[length..];
    }
    tokens
}

/// The length of the string or character literal at the start of this text, if there is one.
fn literal(rest: &str) -> Option<usize> {
    let raw = rest.strip_prefix('b').unwrap_or(rest);
    if let Some(raw) = raw.strip_prefix('r') {
        let marks = raw.len() - raw.trim_start_matches('#').len();
        if raw[marks..].starts_with('"') {
            let end = format!("\"{}", "#".repeat(marks));
            let start = rest.len() - raw.len() + marks + 1;
            return Some(start + rest[start..].find(&end)? + end.len());
        }
    }
    let quote = raw.chars().next().filter(|c| "\"'".contains(*c))?;
    let start = rest.len() - raw.len() + 1;
    let mut escaped = false;
    for (i, c) in rest[start..].char_indices() {
        match c {
            _ if escaped => escaped = false,
            '\\' => escaped = true,
            _ if c == quote => return Some(start + i + 1),
            // The name of a lifetime.
            _ if quote == '\'' && i > 0 => return None,
            _ => {}
        }
    }
    None
}

/// All paths that are imported or begin with `crate`, `self` or `super`.
fn paths(tokens: &[&str]) -> Vec<Vec<String>> {
    let mut paths = Vec::new();
    let mut at = 0;
    while at < tokens.len() {
        let local = ["crate", "self", "super"].contains(&tokens[at]);
        if tokens[at] == "use" {
            at = tree(tokens, at + 1, &[], &mut paths);
        } else if local && tokens.get(at + 1) == Some(&"::") {
            at = tree(tokens, at, &[], &mut paths);
        } else {
            at += 1;
        }
    }
    paths
}

/// Reads one path, or the tree of an import; returns the index after its end.
fn tree(tokens: &[&str], mut at: usize, before: &[String], paths: &mut Vec<Vec<String>>) -> usize {
    let mut path = before.to_vec();
    while let Some(token) = tokens.get(at) {
        at += 1;
        if *token == "{" {
            while tokens.get(at).is_some_and(|token| *token != "}") {
                at = tree(tokens, at, &path, paths);
                at += usize::from(tokens.get(at) == Some(&","));
            }
            return at + 1;
        }
        path.push((*token).to_owned());
        if tokens.get(at) != Some(&"::") {
            break;
        }
        at += 1;
    }
    paths.push(path);
    // An alias does not matter.
    if tokens.get(at) == Some(&"as") { at + 2 } else { at }
}

/// A cycle, with its first module repeated at the end.
fn cycle(graph: &Graph) -> Option<Vec<Vec<String>>> {
    let mut done = BTreeSet::new();
    graph.keys().find_map(|start| search(graph, start, &mut Vec::new(), &mut done))
}

fn search(
    graph: &Graph,
    module: &Vec<String>,
    way: &mut Vec<Vec<String>>,
    done: &mut BTreeSet<Vec<String>>,
) -> Option<Vec<Vec<String>>> {
    if let Some(first) = way.iter().position(|earlier| earlier == module) {
        way.push(module.clone());
        return Some(way.split_off(first));
    }
    if done.contains(module) {
        return None;
    }
    way.push(module.clone());
    let found = graph[module].iter().find_map(|next| search(graph, next, way, done));
    way.pop();
    done.insert(module.clone());
    found
}

#[test]
fn a_cycle_is_found_through_imports_and_paths_in_code() {
    let texts = [
        ("a", "use std::fmt; use crate::{b::Thing as Other, c::{self, d}}; // use crate::x;"),
        ("b", "fn f<'a>(x: &'a str) { let _ = \"crate::a\"; 'x'; super::c::go() }"),
        ("c", "fn go() { r#\"crate::b\"#; crate::a::f(); }"),
    ];
    let module = |name: &str| vec![name.to_owned()];
    let mut texts: BTreeMap<_, _> =
        texts.into_iter().map(|(name, text)| (module(name), text.to_owned())).collect();
    assert_eq!(graph(&texts)[&module("a")], BTreeSet::from([module("b"), module("c")]));
    assert_eq!(cycle(&graph(&texts)), Some(["a", "b", "c", "a"].map(module).to_vec()));
    texts.insert(module("c"), String::new());
    assert_eq!(cycle(&graph(&texts)), None);
}
