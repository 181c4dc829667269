//! One file per concern; this one contains the shared functions.

mod clockless;
mod errors;
mod finals;
mod hostile;
mod independent;
mod long;
mod meaning;
mod order;
mod real;
mod repairs;
mod round;
mod short;
mod sound;
mod spelling;
mod transactions;
mod unused;
mod values;

use std::path::{Path, PathBuf};

use danso_testing::histories;

use super::*;

fn strict(text: &str) -> Result<Loaded, ReadError> {
    read(text.as_bytes(), &Options::default())
}

fn lenient(text: &str) -> Result<Loaded, ReadError> {
    read(text.as_bytes(), &Options { lenient: true, ..Options::default() })
}

fn shown(history: &History) -> Vec<String> {
    history.ops().map(|op| op.to_string()).collect()
}

/// Everything in a history that algorithms see, as text.
fn seen(history: &History) -> Vec<String> {
    let ops = history.ops().map(|op| {
        let (inv, res) = (op.inv_rank(), op.res_rank());
        format!("{op} {inv} {res} {:?} {:?}", op.node(), op.res_index())
    });
    ops.chain(history.notes().map(|note| format!("{note:?}"))).collect()
}

/// The files of danso's own recorded histories, and of other projects' if they are available.
fn recorded_files() -> Vec<PathBuf> {
    let mut all = files(&histories::own("real"));
    for kind in ["elle", "etcd-cas", "knossos", "kv"] {
        all.extend(histories::external(kind).iter().flat_map(|folder| files(folder)));
    }
    all
}

/// All histories below a folder, in order.
fn files(folder: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    let mut todo = vec![folder.to_owned()];
    while let Some(folder) = todo.pop() {
        for entry in std::fs::read_dir(folder).unwrap() {
            let path = entry.unwrap().path();
            let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
            // What is known of the histories, short forms of some, and Elle's tests, most of which
            // have completions only. The published ones are large, and tests of the binary read them.
            let about =
                [".md", ".tsv", "own-tests", "published"].iter().any(|end| name.ends_with(end))
                    || ["disagreements-", "random-"].iter().any(|start| name.starts_with(start));
            match path.is_dir() {
                _ if about => {}
                true => todo.push(path),
                false => found.push(path),
            }
        }
    }
    found.sort();
    found
}
