//! The modules of `harness/cli` form layers, with commands and terminal output on top. So do those of
//! `harness/runner` and `harness/engine`, and `harness/sandbox` below them knows nothing of runs.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use danso_tidy::imports::paths;
use danso_tidy::source::{Kind, pieces, product};

/// The top-level modules, from the bottom up. A module imports only those of lower layers.
const CLI_LAYERS: &[&[&str]] = &[&["suite", "serve", "testing"], &["terminal"], &["commands"]];

const RUNNER_LAYERS: &[&[&str]] = &[&["common"], &["plan"], &["check"], &["run"], &["shrink"]];

const ENGINE_LAYERS: &[&[&str]] = &[
    &["poll", "record"],
    &["target"],
    &["cluster"],
    &["nemesis"],
    &["recovery"],
    &["schedule"],
    &["run"],
];

/// All that the sandbox may name of `danso_vocab`. Plans, histories and their parts do not belong here.
const SANDBOX_VOCABULARY: &[&str] = &[
    "NodeId",
    "Rng",
    "Time",
    "Value",
    "codec::calls",
    "codec::traffic",
    "fuzz",
    "point::CallKind",
    "point::Effects",
    "point::LoggedCall",
    "point::Message",
    "point::CLIENTS",
    "point::PEER",
    "point::Point",
    "point::PointRow",
    "point::PointTable",
    "point::Sample",
    "point::normalize",
    "traffic",
];

/// Names that only these modules use, outside of their tests.
const RESERVED: &[(&[&str], &[&str])] = &[
    (&["clap", "clap_complete", "clap_mangen", "ExitCode"], &["commands"]),
    (
        &["print!", "println!", "eprint!", "eprintln!", "console", "indicatif"],
        &["terminal", "commands"],
    ),
];

/// The names through which the verdict of a hunt could reach a clock, a path or a process.
const IMPURE_IN_HUNT: &[&str] = &[
    "Instant",
    "SystemTime",
    "clock",
    "thread",
    "Path",
    "PathBuf",
    "fs",
    "env",
    "process",
    "child",
    "Interrupt",
    "Launcher",
    "RunDir",
    "HuntedSystem",
    "PlanSearch",
    "RecordedBug",
];

/// The ways to scan notes.
const UNTYPED_READS: &[&str] = &[".notes()", "History::notes"];
/// The types of `danso_vocab` that hold notes without a meaning.
const UNTYPED_NOTES: &[&str] = &["Note", "Event"];

#[test]
fn modules_import_only_lower_layers() {
    assert_layers("cli", CLI_LAYERS);
    assert_layers("runner", RUNNER_LAYERS);
    assert_layers("engine", ENGINE_LAYERS);
}

fn assert_layers(krate: &str, layers: &[&[&str]]) {
    let layer = |module: &str| layers.iter().position(|layer| layer.contains(&module));
    let mut problems = Vec::new();
    for source in sources(krate) {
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
fn the_sandbox_knows_no_plan_target_or_history() {
    for Source { path, text, .. } in sources("sandbox") {
        let names = forbidden_in_sandbox(&text);
        assert!(names.is_empty(), "{} names {names:?}: pass in what it needs", path.display());
    }
}

fn forbidden_in_sandbox(text: &str) -> Vec<String> {
    let paths =
        paths(text, &["danso_vocab", "danso_engine"]).into_iter().map(|path| path.join("::"));
    let is_within =
        |path: &str, item| format!("{path}::").starts_with(&format!("danso_vocab::{item}::"));
    paths.filter(|path| !SANDBOX_VOCABULARY.iter().any(|item| is_within(path, item))).collect()
}

#[test]
fn forbidden_names_are_found_however_they_are_written() {
    for text in [
        "use danso_vocab::{NodeId, Plan};",
        "use danso_vocab::*;",
        "use danso_vocab as vocab;",
        "use ::danso_vocab::Timestamp;",
        "use danso_vocab::point::{self, Point};",
        "fn f(_: danso_vocab::History) { danso_vocab::Rng::new(1); }",
    ] {
        assert_eq!(forbidden_in_sandbox(text).len(), 1, "{text}");
    }
}

#[test]
fn only_the_top_layers_parse_arguments_and_print() {
    let mut problems = Vec::new();
    let sources = ["judge", "programs", "runner", "hunt", "cli"].into_iter().flat_map(sources);
    for source in sources.filter(|source| !source.path.ends_with("tests.rs")) {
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
fn the_verdict_of_a_hunt_needs_no_clock_path_or_process() {
    let mut sources = sources("hunt");
    let is_test = |path: &Path| path.starts_with("assess/tests") || path.ends_with("tests.rs");
    sources.retain(|source| source.module == "assess" && !is_test(&source.path));
    assert!(sources.len() > 10, "the verdict of a hunt is not where this test looks for it");
    for Source { path, text, .. } in sources {
        let code = code(product(&text));
        let name = code.split(|c| !is_in_name(c)).find(|word| IMPURE_IN_HUNT.contains(word));
        assert_eq!(name, None, "{}: let the runner put it into an event", path.display());
    }
}

#[test]
fn imports_are_found_however_they_are_written() {
    let found = |text, depth| Vec::from_iter(top_level_imports(&code(text), depth));
    assert_eq!(found("use crate::a::B; fn f() { crate::c::d() }", 1), ["a", "c"]);
    assert_eq!(found("use crate::{a::{x, y}, b,\n c::Z,};", 1), ["a", "b", "c"]);
    assert_eq!(found("use super::x; use super::super::a::Y;", 2), ["a"]);
    assert_eq!(found("// crate::a\npub(crate) const B: &str = \"crate::b\";", 1), [""; 0]);
}

#[test]
fn only_the_record_reads_notes() {
    let mut problems = Vec::new();
    for krate in ["judge", "runner", "hunt", "cli", "../reports"] {
        for Source { path, text, .. } in all_sources(krate) {
            if path.ends_with("tests.rs") || path.iter().any(|folder| folder == "tests") {
                continue;
            }
            let mut found = untyped_reads(product(&text));
            // The other two build histories, and export their types.
            if !["runner", "cli"].contains(&krate) {
                found.extend(note_types(product(&text)));
            }
            problems.extend(found.iter().map(|name| format!("{krate}/{}: {name}", path.display())));
        }
    }
    assert!(problems.is_empty(), "use the timeline of danso-record: {problems:#?}");
}

/// The uses of the notes of a history.
fn untyped_reads(text: &str) -> Vec<&'static str> {
    let code = code(text);
    let is_used = |name: &&str| {
        code.match_indices(name).any(|(at, _)| !code[at + name.len()..].starts_with(is_in_name))
    };
    UNTYPED_READS.iter().copied().filter(is_used).collect()
}

fn note_types(text: &str) -> Vec<&'static str> {
    let names: Vec<_> = paths(text, &["danso_vocab"]).into_iter().flatten().collect();
    UNTYPED_NOTES.iter().copied().filter(|wanted| names.iter().any(|name| name == wanted)).collect()
}

#[test]
fn untyped_reads_are_found_however_they_are_written() {
    for text in ["history\n    .notes()", "map(History::notes)"] {
        assert_eq!(untyped_reads(text).len(), 1, "{text}");
    }
    assert_eq!(untyped_reads("proof.notes.len(); // y.notes()"), [""; 0]);
    assert_eq!(note_types("use danso_vocab::{event::Note as N, Time};"), ["Note"]);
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

/// All files of a crate in `harness`, except the roots of the library and the binaries.
fn sources(krate: &str) -> Vec<Source> {
    let mut sources = all_sources(krate);
    sources.retain(|source| !["lib", "main", "bin"].contains(&source.module.as_str()));
    sources
}

fn all_sources(krate: &str) -> Vec<Source> {
    let src = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../../../harness/{krate}/src"));
    let (mut folders, mut sources) = (vec![src.clone()], Vec::new());
    while let Some(folder) = folders.pop() {
        for entry in std::fs::read_dir(folder).unwrap() {
            let file = entry.unwrap().path();
            let path = file.strip_prefix(&src).unwrap().to_owned();
            let module = path.iter().next().unwrap().to_str().unwrap().trim_end_matches(".rs");
            if file.is_dir() {
                folders.push(file);
            } else if path.extension().is_some_and(|e| e == "rs") {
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
    assert!(sources.len() > 20, "{}", sources.len());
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
