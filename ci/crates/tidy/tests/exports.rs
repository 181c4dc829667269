//! The crate `danso` exports what it has released, see [`danso_tidy::exports`].

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use cargo_metadata::MetadataCommand;
use danso_tidy::exports::Library;

const LIST: &str = "harness/cli/tests/it/released/exports.txt";

/// The public modules that "Compatibility" in ARCHITECTURE.md calls internal.
const INTERNAL: &[&str] =
    &["danso::checkers::linearizable::polynomial", "danso::prelude::linearizable::polynomial"];

#[test]
fn released_items_are_exported_unchanged() {
    let metadata =
        MetadataCommand::new().current_dir(env!("CARGO_MANIFEST_DIR")).no_deps().exec().unwrap();
    let targets = metadata.packages.iter().flat_map(|package| &package.targets);
    let roots = targets
        .filter(|target| target.is_lib())
        .map(|target| (target.name.clone(), target.src_path.clone().into()))
        .collect();
    let library = Library { name: "danso", roots, internal: INTERNAL };
    let may_add = std::env::var_os("DANSO_UPDATE_DOCS").is_some();
    if let Err(problem) = library.check_list(metadata.workspace_root.join(LIST).as_ref(), may_add) {
        panic!("\n{problem}");
    }
}
