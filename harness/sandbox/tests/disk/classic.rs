//! The crash states that break storage engines are reachable, and their tracking is bounded.

use std::collections::BTreeSet;
use std::fs::{self, File, OpenOptions};
use std::io::Write;
use std::os::unix::fs::FileExt;
use std::path::Path;

use danso_sandbox::disk::CrashModel::{self, Journal, Posix};
use danso_sandbox::disk::{Crash, Keep, Subset};

use crate::inside::Bench;

fn crash(model: CrashModel, subset: Subset) -> Crash {
    Crash { model, subset: Some(subset), ..Crash::default() }
}

fn append(path: &Path, byte: u8, count: usize) -> File {
    let mut file = OpenOptions::new().append(true).create(true).open(path).unwrap();
    file.write_all(&vec![byte; count]).unwrap();
    file
}

/// The files of a folder with their runs of equal bytes: `log=1024a+476b`, where `_` is zero.
fn summary(root: &Path) -> String {
    let files = fs::read_dir(root).unwrap().map(Result::unwrap).map(|entry| {
        let bytes = fs::read(entry.path()).unwrap();
        let runs = bytes.chunk_by(u8::eq).map(|run| format!("{}{}", run.len(), char::from(run[0])));
        let runs = runs.collect::<Vec<_>>().join("+").replace('\0', "_");
        format!("{}={runs}", entry.file_name().display())
    });
    Vec::from_iter(files.collect::<BTreeSet<_>>()).join(" ")
}

#[test]
fn each_subset_leaves_exactly_its_classic_states() {
    let Some(bench) = Bench::new() else { return };
    assert!(bench.disk.crash_as(crash(Posix, Subset::None), 0).is_err());
    bench.disk.track_posix().unwrap();
    let check = |program: &(dyn Fn(&Path) + Sync), crash: Crash, expected: &[&str]| {
        let states = (0..expected.len().pow(2) as u64 * 2).map(|seed| {
            bench.reset(|root| drop(append(&root.join("log"), b'a', 1024)));
            bench.inside(program);
            let needs_posix = bench.disk.crash_as(crash, seed).unwrap().needs_posix;
            summary(&bench.data) + if needs_posix { " (posix)" } else { "" }
        });
        let expected = expected.iter().map(|state| (*state).to_owned());
        assert_eq!(BTreeSet::from_iter(states), expected.collect(), "{crash:?}");
    };
    let record = |root: &Path| drop(append(&root.join("log"), b'b', 1500));
    check(&record, crash(Journal, Subset::Prefix), &["log=1024a+512b", "log=1024a+1024b"]);
    check(
        &record,
        crash(Journal, Subset::OneLost),
        &["log=1024a+512_+988b", "log=1024a+512b+512_+476b"],
    );
    check(&record, crash(Journal, Subset::Metadata), &["log=1024a"]);
    check(&record, crash(Posix, Subset::Metadata), &["log=1024a+1500_ (posix)"]);
    let two_files = |root: &Path| {
        append(&root.join("index"), b'i', 0).sync_all().unwrap();
        append(&root.join("log"), b'b', 64);
        append(&root.join("index"), b'i', 1);
    };
    check(&two_files, crash(Journal, Subset::Suffix), &["index=1i log=1024a"]);
    check(&two_files, crash(Journal, Subset::OneLost), &["index=1i log=1024a"]);
    check(&two_files, crash(Journal, Subset::None), &["index= log=1024a"]);
    check(&two_files, crash(Posix, Subset::None), &["log=1024a (posix)"]);
    let replace = |root: &Path| {
        append(&root.join("new"), b'b', 100);
        fs::rename(root.join("new"), root.join("log")).unwrap();
    };
    check(&replace, crash(Journal, Subset::Metadata), &["log="]);
    check(&replace, crash(Journal, Subset::Data), &["log=1024a"]);
    let header = |root: &Path| {
        record(root);
        let file = OpenOptions::new().write(true).open(root.join("log")).unwrap();
        file.write_all_at(b"h", 0).unwrap();
    };
    check(&header, crash(Posix, Subset::Data), &["log=1h+1023a"]);
    let by_chance = Crash { keep: Keep { chance: 400_000, torn: true }, ..Crash::default() };
    let rewrite = |root: &Path| fs::write(root.join("log"), "bb").unwrap();
    check(&rewrite, by_chance, &["log=1024a", "log=", "log=2b"]);
}

#[test]
fn a_seed_repeats_its_state_at_any_offset_and_lists_it() {
    let Some(bench) = Bench::new() else { return };
    // The second write crosses a page that the kernel has not cached.
    for (name, start) in [("log-1", 100), ("log-2", 3684)] {
        bench.reset(|root| drop(append(&root.join(name), b'a', start)));
        bench.inside(|root| drop(append(&root.join(name), b'b', 900)));
        let state = bench.disk.crash_as(crash(Journal, Subset::Prefix), 3).unwrap();
        let end = start + 899;
        let line = |from, to| format!("write {name}, bytes {from} to {to} (of {start} to {end})");
        assert_eq!(state.survived.lines, [line(start, start + 411)]);
        assert_eq!(state.lost.lines, [line(start + 412, end)]);
    }
}

#[test]
fn a_program_that_never_syncs_needs_bounded_memory_and_loses_everything() {
    let Some(bench) = Bench::new() else { return };
    bench.reset(|root| drop(append(&root.join("db"), b'a', 300_000)));
    bench.inside(|root| {
        let file = OpenOptions::new().write(true).open(root.join("db")).unwrap();
        for round in 0..150 {
            file.set_len(250_000 - round).unwrap();
            file.write_all_at(&vec![round as u8; 200_000], 100_000 + round).unwrap();
        }
    });
    let stats = bench.disk.stats().unwrap();
    assert!(stats.held < 6 << 20 && stats.written_back == 0, "{stats:?}");
    bench.disk.crash(Keep::default(), 1).unwrap();
    assert_eq!(summary(&bench.data), "db=300000a");
}

#[test]
fn a_program_that_never_syncs_a_directory_needs_a_bounded_trash() {
    let Some(bench) = Bench::new() else { return };
    let churn = |count| {
        bench.inside(|root| {
            for _ in 0..count {
                File::create(root.join("journal")).unwrap();
                fs::remove_file(root.join("journal")).unwrap();
            }
            File::create(root.join("db")).unwrap().sync_all().unwrap();
        });
    };
    churn(3);
    assert_eq!(bench.trash(), 0);
    bench.disk.track_posix().unwrap();
    churn(600);
    assert!((1..=512).contains(&bench.trash()), "{}", bench.trash());
    let lost = bench.disk.crash_as(crash(Posix, Subset::None), 1).unwrap().lost;
    assert!(lost.lines.len() == 16 && lost.omitted > 100, "{lost:?}");
}
