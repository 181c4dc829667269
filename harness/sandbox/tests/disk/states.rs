//! Random programs and power failures of every kind, compared with the [specification](crate::spec).

use std::fs::{self, File, OpenOptions, Permissions};
use std::os::fd::AsRawFd;
use std::os::unix::fs::{FileExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use danso_sandbox::disk::{Crash, CrashModel, DiskFault, DiskKind, Keep, Op, Subset};
use danso_vocab::Rng;
use nix::fcntl::{AT_FDCWD, FallocateFlags, RenameFlags, fallocate, renameat2};

use crate::inside::Bench;
use crate::rules::rule;
use crate::spec::{CELL, Name, Spec, State};

const NAMES: [&str; 3] = ["a", "b", "c"];

/// Runs steps on the disk and on the specifications of `journal` and `posix`.
struct Program<'a> {
    bench: &'a Bench,
    specs: [Spec; 2],
    /// The number of the next file, and the value of the next write.
    next: usize,
    steps: Vec<String>,
    /// Whether a step has made zeros or removed data, so that different choices can look the same.
    is_ambiguous: bool,
}

/// The number of a file is kept in its mode, which no power failure reverts.
fn mark(path: &Path, id: usize) {
    fs::set_permissions(path, Permissions::from_mode(0o700 | id as u32)).unwrap();
}

fn observe(folder: &Path, dir: usize, state: &mut State) {
    for entry in fs::read_dir(folder).unwrap().map(Result::unwrap) {
        let name = NAMES.into_iter().find(|name| entry.file_name() == *name).unwrap();
        let metadata = entry.metadata().unwrap();
        let id = metadata.permissions().mode() as usize & 0o77;
        state.tree.insert((dir, name), id);
        if metadata.is_dir() {
            observe(&entry.path(), id, state);
            continue;
        }
        let bytes = fs::read(entry.path()).unwrap();
        assert!(bytes.chunks(CELL).all(|cell| cell == [cell[0]; CELL]), "a sector is torn");
        state.files.insert(id, bytes.chunks(CELL).map(|cell| cell[0]).collect());
    }
}

fn state(root: &Path) -> State {
    let mut state = State::default();
    observe(root, 0, &mut state);
    state
}

impl Program<'_> {
    /// Begins with a file that ends shortly before a page does, and a directory with an empty file.
    fn new(bench: &Bench) -> Program<'_> {
        let fill = |root: &Path| {
            fs::write(root.join("a"), [1; 15 * CELL]).unwrap();
            fs::create_dir(root.join("b")).unwrap();
            fs::write(root.join("b/a"), []).unwrap();
            ["a", "b", "b/a"].iter().zip(1..).for_each(|(name, id)| mark(&root.join(name), id));
        };
        match bench.disk.way() {
            DiskKind::Fuse => bench.reset(fill),
            DiskKind::Loop => bench.inside(|_| bench.reset(fill)),
        }
        let state = bench.inside(state);
        let specs = [false, true].map(|is_posix| Spec::new(is_posix, &state));
        Program { bench, specs, next: 4, steps: Vec::new(), is_ambiguous: false }
    }

    fn path(&self, id: usize) -> PathBuf {
        let name = self.specs[0].tree.iter().find(|(_, target)| **target == id);
        name.map_or(self.bench.data.clone(), |((dir, name), _)| self.path(*dir).join(name))
    }

    fn pick(&self, is_file: bool, rng: &mut Rng) -> Option<usize> {
        let all = self.specs[0].tree.values().copied().chain([0]);
        let all: Vec<_> = all.filter(|id| self.specs[0].read(*id).is_some() == is_file).collect();
        rng.pick(&all).copied()
    }

    fn record(&mut self, text: String, step: impl Fn(&mut Spec)) {
        self.steps.push(text);
        self.specs.iter_mut().for_each(step);
        self.next += 1;
    }

    fn change_file(&mut self, rng: &mut Rng) {
        let Some(id) = self.pick(true, rng) else { return };
        let file = OpenOptions::new().write(true).open(self.path(id)).unwrap();
        let size = self.specs[0].read(id).unwrap().len();
        let start = (size + rng.below(7) as usize).saturating_sub(4);
        let (end, value) = (start + rng.between(1, 4) as usize, self.next as u8);
        let allocate = |flags| {
            fallocate(&file, flags, (start * CELL) as i64, ((end - start) * CELL) as i64).unwrap();
        };
        match rng.below(11) {
            kind @ 0..=2 if size > 0 && start != size => {
                let to = if kind == 0 { 0 } else { start };
                file.set_len((to * CELL) as u64).unwrap();
                self.record(format!("truncate {id} {to}"), |it| it.truncate(id, to));
            }
            3 if end <= size => {
                allocate(
                    FallocateFlags::FALLOC_FL_PUNCH_HOLE | FallocateFlags::FALLOC_FL_KEEP_SIZE,
                );
                self.record(format!("punch {id} {start}..{end}"), |it| it.write(id, start..end, 0));
            }
            3 => {
                allocate(FallocateFlags::empty());
                self.record(format!("allocate {id} {end}"), |it| it.truncate(id, end));
            }
            kind @ (4 | 5) => {
                let cells = if kind == 4 { start..end } else { 0..1 };
                let mut options = OpenOptions::new();
                let file =
                    options.write(true).custom_flags(libc::O_DSYNC).open(self.path(id)).unwrap();
                file.write_all_at(&vec![value; cells.len() * CELL], (cells.start * CELL) as u64)
                    .unwrap();
                return self.record(format!("write with O_DSYNC {id} {cells:?} {value}"), |it| {
                    it.write(id, cells.clone(), value);
                    it.sync_range(id, cells.clone());
                });
            }
            _ => {
                file.write_all_at(&vec![value; (end - start) * CELL], (start * CELL) as u64)
                    .unwrap();
                let text = format!("write {id} {start}..{end} {value}");
                return self.record(text, |it| it.write(id, start..end, value));
            }
        }
        self.is_ambiguous = true;
    }

    fn change_name(&mut self, rng: &mut Rng) {
        let (tree, id) = (self.specs[0].tree.clone(), self.next);
        let to: Name = (self.pick(false, rng).unwrap(), *rng.pick(&NAMES).unwrap());
        let from = rng.pick(&Vec::from_iter(tree.keys())).map_or(to, |name| **name);
        let [old, new] = [from, to].map(|(dir, name)| self.path(dir).join(name));
        let [moved, replaced] = [from, to].map(|name| tree.get(&name).copied());
        let rename = |flags| renameat2(AT_FDCWD, &old, AT_FDCWD, &new, flags).is_ok();
        let names = match rng.below(8) {
            0 if replaced.is_none() => {
                File::create(&new).unwrap();
                mark(&new, id);
                return self.record(format!("create {to:?} {id}"), |it| it.create(to, id));
            }
            1 | 2 if replaced.is_none() => {
                fs::create_dir(&new).unwrap();
                mark(&new, id);
                vec![(to, Some(id))]
            }
            3 if fs::hard_link(&old, &new).is_ok() => vec![(to, moved)],
            4 if fs::remove_file(&old).or_else(|_| fs::remove_dir(&old)).is_ok() => {
                vec![(from, None)]
            }
            _ if moved == replaced => return,
            5 if rename(RenameFlags::RENAME_EXCHANGE) => vec![(from, replaced), (to, moved)],
            _ if rename(RenameFlags::empty()) => vec![(from, None), (to, moved)],
            _ => return,
        };
        self.record(format!("{names:?}"), |it| it.set_names(&names));
    }

    fn sync(&mut self, is_file: bool, rng: &mut Rng) {
        let Some(id) = self.pick(is_file, rng) else { return };
        let disk = &self.bench.disk;
        let succeeds = rng.chance(3, 5) || disk.way() == DiskKind::Loop;
        let failure = rule(DiskFault::DropPages(libc::EIO), &[Op::Sync], &[]);
        let failure = (!succeeds).then(|| disk.add(failure).unwrap());
        assert_eq!(File::open(self.path(id)).unwrap().sync_all().is_ok(), succeeds);
        if let Some(failure) = failure {
            disk.lift(failure).unwrap();
        }
        self.record(format!("sync {id} {succeeds}"), |it| it.sync(id, succeeds));
    }

    fn run(&mut self, rng: &mut Rng) {
        let share_of_files = rng.below(3);
        for _ in 0..rng.between(2, 9) {
            match (rng.chance(1, 5), rng.chance(share_of_files, 2)) {
                (true, is_file) => self.sync(is_file, rng),
                (false, true) => self.change_file(rng),
                (false, false) => self.change_name(rng),
            }
            if self.bench.disk.way() == DiskKind::Loop {
                self.write_back(rng);
            }
        }
    }

    /// Does what a kernel may do at any time: writes a page back, or commits the journal.
    fn write_back(&mut self, rng: &mut Rng) {
        if let Some(id) = self.pick(true, rng).filter(|_| rng.chance(1, 4)) {
            let (file, page) = (File::open(self.path(id)).unwrap(), rng.below(2) as i64);
            let flags = libc::SYNC_FILE_RANGE_WRITE | libc::SYNC_FILE_RANGE_WAIT_AFTER;
            // SAFETY: the call takes no pointers.
            assert_eq!(
                unsafe { libc::sync_file_range(file.as_raw_fd(), page * 4096, 4096, flags) },
                0
            );
            self.steps.push(format!("write back page {page} of {id}"));
        }
        if rng.chance(1, 4) {
            commit_journal(&self.bench.data);
            self.steps.push("commit the journal".to_owned());
        }
    }
}

fn commit_journal(root: &Path) {
    let root = File::open(root).unwrap();
    root.set_modified(SystemTime::UNIX_EPOCH).unwrap();
    root.sync_all().unwrap();
}

fn any_crash(rng: &mut Rng) -> Crash {
    use Subset::{Data, Metadata, OneLost, Prefix, Random, Suffix};
    let subsets = [Subset::None, Random, Random, Prefix, Suffix, OneLost, Metadata, Data];
    let subset = subsets.get(rng.below(10) as usize).copied();
    let keep = match subset {
        None | Some(Random) => Keep { chance: rng.below(5) * 250_000, torn: rng.chance(2, 3) },
        _ => Keep::default(),
    };
    let model = if rng.chance(1, 2) { CrashModel::Posix } else { CrashModel::Journal };
    Crash { model, subset, keep }
}

#[test]
fn every_state_is_one_that_its_model_allows() {
    let Some(bench) = Bench::new() else { return };
    bench.disk.track_posix().unwrap();
    let cases = if danso_testing::is_nightly() { 10_000 } else { 400 };
    let mut posix_only = 0;
    for seed in 0..cases {
        let (mut rng, mut program) = (Rng::new(seed), Program::new(&bench));
        let crash = any_crash(&mut rng);
        bench.inside(|_| program.run(&mut rng));
        let [journal, posix] = &program.specs;
        let before = state(&bench.data);
        assert_eq!(before.tree, journal.tree);
        assert!(before.files.iter().all(|(id, cells)| journal.read(*id) == Some(cells)));
        let aftermath = bench.disk.crash_as(crash, seed).unwrap();
        let after = bench.inside(state);
        let case = format!("{seed}: {crash:?}\n{:#?}\n{aftermath:?}\n{after:?}", program.steps);
        assert!(posix.allows(&after), "{case}");
        if aftermath.needs_posix {
            assert_eq!(crash.model, CrashModel::Posix, "{case}");
            assert!(program.is_ambiguous || !journal.allows(&after), "{case}");
            posix_only += 1;
        } else {
            assert!(journal.allows(&after), "{case}");
        }
        assert!(!aftermath.lost.lines.is_empty() || after == before, "{case}");
        let stats = bench.disk.stats().unwrap();
        assert_eq!((stats.files, stats.held, stats.changes, bench.trash()), (0, 0, 0, 0), "{case}");
    }
    assert!(posix_only > cases / 20, "{posix_only}");
}

#[test]
#[ignore = "nightly"]
fn every_state_of_ext4_is_one_that_posix_allows() {
    const CASES: u64 = 2_000;
    let Some(bench) = Bench::on_loop(|_| {}) else { return };
    let (mut with_loss, mut forbidden) = (0, Vec::new());
    for seed in 0..CASES {
        let (mut rng, mut program) = (Rng::new(seed), Program::new(&bench));
        bench.inside(|_| program.run(&mut rng));
        let before = bench.inside(state);
        bench.disk.crash(Keep::default(), seed).unwrap();
        let after = bench.inside(state);
        with_loss += u64::from(after != before);
        if !program.specs[1].allows(&after) {
            forbidden.push(format!("{seed}: {:?}\n{after:?}", program.steps));
        }
    }
    forbidden.sort_by_key(String::len);
    assert!(forbidden.is_empty(), "{} states:\n{}", forbidden.len(), forbidden.join("\n"));
    assert!(with_loss > CASES / 4, "{with_loss}");
}

/// ext4 may have committed more than the last sync, so the programs end with one.
#[test]
fn the_journal_commits_the_same_names_and_sizes_as_that_of_ext4() {
    let (Some(own), Some(ext4)) = (Bench::new(), Bench::on_loop(|_| {})) else { return };
    for seed in 0..if danso_testing::is_nightly() { 300 } else { 12 } {
        let [(steps, own), (_, real)] = [&own, &ext4].map(|bench| {
            let (mut rng, mut program) = (Rng::new(seed), Program::new(bench));
            bench.inside(|root| {
                for _ in 0..rng.between(1, 5) {
                    if let Some(id) = program.pick(true, &mut rng) {
                        let file = OpenOptions::new().write(true).open(program.path(id)).unwrap();
                        // ext4 does not log the zeros in the rest of a page.
                        file.set_len(rng.below(3) * 4096).unwrap();
                    }
                    program.change_name(&mut rng);
                }
                commit_journal(root);
            });
            bench.disk.crash(Keep::default(), seed).unwrap();
            (program.steps, bench.inside(state))
        });
        assert_eq!(own, real, "{seed}: {steps:?}");
    }
}

#[test]
fn the_specification_forbids_half_a_truncation() {
    let with =
        |cells: &[u8]| State { tree: [((0, "a"), 1)].into(), files: [(1, cells.to_vec())].into() };
    for is_posix in [false, true] {
        let mut spec = Spec::new(is_posix, &with(&[1; 4]));
        spec.truncate(1, 0);
        spec.write(1, 0..3, 2);
        for cells in [&[1; 4][..], &[], &[2, 2], &[0, 0, 2], &[2; 3]] {
            assert!(spec.allows(&with(cells)), "{cells:?}");
        }
        for cells in [&[1, 1, 0, 0][..], &[2, 2, 1, 1], &[1, 1, 2], &[2], &[2, 0, 2]] {
            assert!(!spec.allows(&with(cells)), "{cells:?}");
        }
        assert_eq!(spec.allows(&with(&[0; 3])), is_posix);
    }
}
