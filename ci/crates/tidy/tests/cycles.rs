//! The modules of a crate have no cyclic dependencies. Only a parent and its children may. What
//! a child imports counts for its parent too, so two folders do not depend on each other either.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use danso_tidy::imports::paths;

/// The crates without cycles.
const CRATES: &[&str] = &[
    "checkers",
    "checkers/common",
    "checkers/consistency",
    "checkers/eventual",
    "checkers/invariants",
    "checkers/isolation",
    "checkers/linearizable",
    "checkers/saga",
    "harness/cli",
    "harness/config",
    "harness/engine",
    "harness/hunt",
    "harness/images",
    "harness/import",
    "harness/judge",
    "harness/liveness",
    "harness/programs",
    "harness/protocols",
    "harness/record",
    "harness/runner",
    "harness/sandbox",
    "harness/vocab",
    "reports",
    "targets",
    "targets/adapters",
    "workloads",
];

/// Modules by path, as in `["spec", "set"]`, with the siblings that each one or its children name.
type Graph = BTreeMap<Vec<String>, BTreeSet<Vec<String>>>;

#[test]
fn modules_do_not_import_each_other_in_cycles() {
    for krate in CRATES {
        let src = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../..").join(krate).join("src");
        let mut texts = BTreeMap::new();
        collect(&src, &[], &mut texts);
        let graph = graph(&texts);
        assert!(graph.len() > 2, "{krate}: {graph:?}");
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
        let module = if name == "mod" { parent.to_vec() } else { [parent, &[name]].concat() };
        if path.is_dir() {
            collect(&path, &module, texts);
        } else if path.extension().is_some_and(|ending| ending == "rs") {
            let text = std::fs::read_to_string(&path).unwrap();
            texts.insert(module, danso_tidy::source::product(&text).to_owned());
        }
    }
}

/// Whether the parent of this module, or of one around it, declares it only for tests.
fn is_for_tests(module: &[String], texts: &BTreeMap<Vec<String>, String>) -> bool {
    let Some((name, parent)) = module.split_last() else { return false };
    let items = texts.get(parent).into_iter().flat_map(|text| text.split("#[cfg(test)]\n").skip(1));
    items.filter_map(|item| item.lines().next()).any(|line| line.ends_with(&format!("mod {name};")))
        || is_for_tests(parent, texts)
}

fn graph(texts: &BTreeMap<Vec<String>, String>) -> Graph {
    let mut graph = Graph::new();
    for (module, text) in texts.iter().filter(|(module, _)| !is_for_tests(module, texts)) {
        graph.entry(module.clone()).or_default();
        for path in paths(text, &["crate", "self", "super"]) {
            let path = absolute(module, &path);
            // The paths of a parent and its child never differ.
            if let Some(fork) = module.iter().zip(&path).position(|(own, other)| own != other)
                && texts.contains_key(&path[..=fork])
            {
                graph.entry(module[..=fork].to_vec()).or_default().insert(path[..=fork].to_vec());
            }
        }
    }
    graph
}

/// The absolute path within the crate, given one relative to a module.
fn absolute(module: &[String], path: &[String]) -> Vec<String> {
    let mut base = module.to_vec();
    for name in path {
        match name.as_str() {
            "crate" => base.clear(),
            "self" => {}
            "super" => drop(base.pop()),
            _ => base.push(name.clone()),
        }
    }
    base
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
    let found =
        graph.get(module).into_iter().flatten().find_map(|next| search(graph, next, way, done));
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

#[test]
fn a_cycle_of_folders_is_found_unless_only_tests_close_it() {
    let found = |parent: &str| {
        let texts =
            [("a", parent), ("a/x", "use crate::b::Y;"), ("b", ""), ("b/y", "use crate::a::X;")];
        let module = |name: &str| name.split('/').map(str::to_owned).collect();
        let texts = texts.map(|(name, text)| (module(name), text.to_owned()));
        cycle(&graph(&texts.into())).map(|path| path.concat().join(" "))
    };
    assert_eq!(found("mod x;").as_deref(), Some("a b a"));
    assert_eq!(found("#[cfg(test)]\nmod x;"), None);
}
