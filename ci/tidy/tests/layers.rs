//! The modules of `harness/cli` form layers: the stages below, commands and terminal output on top.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use danso_tidy::source::{Kind, pieces, product};

/// The top-level modules, from the bottom up. A module imports only those of lower layers.
const LAYERS: &[&[&str]] = &[
    &["common"],
    &["plan"],
    &["check"],
    &["run"],
    &["shrink"],
    &["suite", "hunt", "serve", "testing"],
    &["terminal"],
    &["commands"],
];

/// Names that only these modules use, outside of their tests.
const RESERVED: &[(&[&str], &[&str])] = &[
    (&["clap", "clap_complete", "clap_mangen", "ExitCode"], &["commands"]),
    (
        &["print!", "println!", "eprint!", "eprintln!", "console", "indicatif"],
        &["terminal", "commands"],
    ),
];

#[test]
fn modules_import_only_lower_layers() {
    let layer = |module: &str| LAYERS.iter().position(|layer| layer.contains(&module));
    let mut problems = Vec::new();
    for source in sources() {
        let Some(own) = layer(&source.module) else {
            problems.push(format!("{}: move it into one of the layers", source.path.display()));
            continue;
        };
        for imported in top_level_imports(&code(&source.text), source.depth) {
            if imported != source.module && layer(&imported).is_none_or(|other| other >= own) {
                problems.push(format!("{} imports `{imported}`", source.path.display()));
            }
        }
    }
    assert!(problems.is_empty(), "{problems:#?}");
}

#[test]
fn only_the_top_layers_parse_arguments_and_print() {
    let mut problems = Vec::new();
    for source in sources().iter().filter(|source| !source.path.ends_with("tests.rs")) {
        let code = code(product(&source.text));
        let words: BTreeSet<&str> = code.split(|c| !is_in_name(c) && c != '!').collect();
        for (names, modules) in RESERVED {
            let used = names.iter().filter(|name| words.contains(**name));
            let misused = used.filter(|_| !modules.contains(&source.module.as_str()));
            problems.extend(misused.map(|name| format!("{} uses `{name}`", source.path.display())));
        }
    }
    assert!(problems.is_empty(), "{problems:#?}");
}

#[test]
fn imports_are_found_however_they_are_written() {
    let found = |text, depth| Vec::from_iter(top_level_imports(&code(text), depth));
    assert_eq!(found("use crate::a::B; fn f() { crate::c::d() }", 1), ["a", "c"]);
    assert_eq!(found("use crate::{a::{x, y}, b,\n c::Z,};", 1), ["a", "b", "c"]);
    assert_eq!(found("use super::x; use super::super::a::Y;", 2), ["a"]);
    assert_eq!(found("// crate::a\npub(crate) const B: &str = \"crate::b\";", 1), [""; 0]);
}

/// A file of the crate.
struct Source {
    /// Relative to `src`.
    path: PathBuf,
    /// The top-level module that it belongs to.
    module: String,
    /// The number of `super` that lead from it to the root of the crate.
    depth: usize,
    text: String,
}

/// All files except the roots of the library and the binary.
fn sources() -> Vec<Source> {
    let src = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../harness/cli/src");
    let (mut folders, mut sources) = (vec![src.clone()], Vec::new());
    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(folder).unwrap() {
            let file = entry.unwrap().path();
            let path = file.strip_prefix(&src).unwrap().to_owned();
            let module = path.iter().next().unwrap().to_str().unwrap().trim_end_matches(".rs");
            if file.is_dir() {
                folders.push(file);
            } else if path.extension().is_some_and(|e| e == "rs")
                && !["lib", "main"].contains(&module)
            {
                let (module, depth) = (module.to_owned(), path.iter().count());
                sources.push(Source {
                    path,
                    module,
                    depth,
                    text: std::fs::read_to_string(file).unwrap(),
                });
            }
        }
    }
    assert!(sources.len() > 50, "{}", sources.len());
    sources
}

/// A text without its comments and string literals.
fn code(text: &str) -> String {
    let code = pieces(text).into_iter().filter(|piece| piece.kind == Kind::Code);
    code.map(|piece| piece.text + " ").collect()
}

fn is_in_name(c: char) -> bool {
    c.is_alphanumeric() || c == '_'
}

/// The first names of the paths that begin at the root of the crate.
fn top_level_imports(code: &str, depth: usize) -> BTreeSet<String> {
    // In a module of tests within the file, `super` is the file itself.
    let code = code.split_once("mod tests {").map_or(code.to_owned(), |(product, tests)| {
        format!("{product} {}", tests.replace(" super::", " "))
    });
    let first_name =
        |path: &str| path.trim_start().chars().take_while(|c| is_in_name(*c)).collect();
    let mut names = BTreeSet::new();
    for root in ["crate::".to_owned(), "super::".repeat(depth)] {
        for path in code.split(&root).skip(1) {
            names.insert(first_name(path));
            let mut open = 0;
            for (at, c) in path.char_indices() {
                open += i32::from(c == '{') - i32::from(c == '}');
                match (open, c) {
                    (..=0, _) => break,
                    (1, '{' | ',') => drop(names.insert(first_name(&path[at + 1..]))),
                    _ => {}
                }
            }
        }
    }
    names.remove("");
    names
}
