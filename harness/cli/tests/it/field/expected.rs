//! Tables of histories and their known verdicts. A row has a file, the arguments after
//! `danso check FILE`, the result, and the reason.

use std::path::Path;

use crate::harness::{danso, project};

/// The size up to which a compressed history is checked for every change.
const SMALL: u64 = 100_000;

/// Checks the rows of `EXPECTED.tsv` in this folder whose files have a size that `wanted` accepts.
fn check_rows(folder: &Path, more: &[&str], wanted: impl Fn(u64) -> bool) {
    let table = std::fs::read_to_string(folder.join("EXPECTED.tsv")).unwrap();
    let (mut checked, mut wrong) = (0, Vec::new());
    for row in table.lines().skip(1) {
        let [file, args, expected, why] = row.split('\t').collect::<Vec<_>>()[..] else {
            panic!("{row}")
        };
        if !wanted(folder.join(file).metadata().unwrap().len()) {
            continue;
        }
        let words = ["check", file].into_iter().chain(args.split(' ')).chain(more.iter().copied());
        let ran = danso(folder, &words.collect::<Vec<_>>());
        let result = match ran.code {
            Some(0) => "valid".to_owned(),
            Some(1) => "invalid".to_owned(),
            Some(2) => "unknown".to_owned(),
            code => code.unwrap_or(-1).to_string(),
        };
        checked += 1;
        if result != expected {
            wrong.push(format!(
                "{file} {args}: {result}, not {expected} ({why})\n{}{}",
                ran.out, ran.err
            ));
        }
    }
    assert!(checked > 0, "{} has no such rows", folder.display());
    assert!(wrong.is_empty(), "{} of {checked} rows:\n{}", wrong.len(), wrong.join("\n"));
}

/// Checks histories of other projects.
fn check_published(wanted: impl Fn(u64) -> bool) {
    let Some(folder) = danso_testing::histories::external("published") else { return };
    // The verdict must not depend on the speed of the machine.
    check_rows(&folder, &["--timeout", "1h"], wanted);
}

#[test]
fn histories_as_people_write_them_get_their_verdicts() {
    check_rows(&project().join("harness/cli/tests/it/field/histories"), &[], |_| true);
}

#[test]
fn small_published_histories_get_the_published_verdicts() {
    check_published(|size| size <= SMALL);
}

#[test]
#[ignore = "nightly"]
fn large_published_histories_get_the_published_verdicts() {
    check_published(|size| size > SMALL);
}
