//! The name of the folder that has the runs of a test.

use std::path::{Path, PathBuf};

use danso_vocab::{Plan, Value};

/// The folder below `out` for a run of `plan`: the name of the test. If another test file of that
/// name has its runs there, the names of the folders above this one come first: `consul-register`.
pub(crate) fn folder(out: &Path, plan: &Plan) -> String {
    let mut name = file_name(&plan.name);
    let Some(file) = test_file(plan) else { return name };
    for above in file.ancestors().skip(1).filter_map(Path::file_name) {
        if first_test(&out.join(&name)).is_none_or(|first| first == file) {
            break;
        }
        name = format!("{}-{name}", file_name(&above.to_string_lossy()));
    }
    name
}

fn file_name(name: &str) -> String {
    let allowed = |c: char| if c.is_alphanumeric() || "-_.".contains(c) { c } else { '-' };
    let name: String = name.chars().map(allowed).collect();
    if name.trim_matches('.').is_empty() { "run".to_owned() } else { name }
}

/// The file that describes the target of `plan`, if it still exists and the run is named after it.
fn test_file(plan: &Plan) -> Option<PathBuf> {
    let dir = Path::new(plan.target.options.get("dir").and_then(Value::str)?);
    // Each version of danso unpacks its own tests into another folder.
    if dir.file_name()?.to_string_lossy().starts_with("danso-systems-") {
        return None;
    }
    let file = dir.canonicalize().ok()?.join(format!("{}.toml", plan.name));
    file.exists().then_some(file)
}

/// The test file of the oldest run in `folder`.
fn first_test(folder: &Path) -> Option<PathBuf> {
    let plans = std::fs::read_dir(folder).ok()?.flatten().map(|run| run.path().join("plan.json"));
    let oldest = plans.filter(|plan| plan.exists()).min()?;
    test_file(&danso_migrate::plan(&std::fs::read(oldest).ok()?).ok()?)
}
