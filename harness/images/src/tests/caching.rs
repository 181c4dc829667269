//! The cache with several users, and after a process was killed.

use std::os::unix::fs::MetadataExt;
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};

use danso_testing::require;
use danso_testing::wait::until;
use nix::sys::signal::{Signal, killpg};

use super::*;
use crate::{CacheUsage, cache_usage, empty_cache, temporary};

#[test]
fn concurrent_loads_unpack_each_layer_once() {
    require!(is_root(), "root: run the tests with sudo");
    let fixture = Fixture::new();
    fixture.write("a.tar", image(&["a", "b"].map(|name| Tar::new().file(name, name).finish())));
    let (sender, lines) = std::sync::mpsc::channel();
    std::thread::scope(|scope| {
        for _ in 0..4 {
            let (source, cache) = (fixture.open("a.tar").unwrap(), fixture.path("cache"));
            let progress = |line: &str| sender.send(line.to_owned()).unwrap();
            scope.spawn(move || crate::unpack(source, &cache, limits::IMAGE, &progress).unwrap());
        }
    });
    assert_eq!((lines.try_iter().count(), fixture.cached().len()), (2, 2));
    assert_eq!(fixture.path("cache").metadata().unwrap().mode(), 0o40700);
}

#[test]
fn the_cache_is_emptied_only_if_no_image_is_in_use() {
    require!(is_root(), "root: run the tests with sudo");
    let fixture = Fixture::new();
    let cache = fixture.path("cache");
    assert_eq!(empty_cache(&cache).unwrap(), CacheUsage::default());
    let image = fixture.load_layers(&[Tar::new().file("a", "12345").finish()]).unwrap();
    assert_fails(empty_cache(&cache), "a run uses the images");
    assert_eq!(cache_usage(&cache).unwrap(), CacheUsage { layers: 1, bytes: 5 });
    drop(image);
    // The child of another test has the lock too, until it executes its program.
    until("the cache can be emptied", || empty_cache(&cache).is_ok());
    assert_eq!(children(&cache), [] as [PathBuf; 0]);
}

#[test]
fn stale_temporary_folders_are_removed() {
    require!(is_root(), "root: run the tests with sudo");
    let fixture = Fixture::new();
    fixture.load_layers(&[Tar::new().file("a", "").finish()]).unwrap();
    let stale = fixture.cached()[0].with_file_name("tmp-stale");
    std::fs::create_dir_all(stale.join("fs")).unwrap();
    fixture.load_layers(&[Tar::new().file("b", "").finish()]).unwrap();
    assert!(!stale.exists());
}

#[test]
fn a_killed_process_leaves_no_temporary_folder() {
    const PARENT: &str = "DANSO_TEST_TEMPORARY_PARENT";
    if let Some(parent) = std::env::var_os(PARENT) {
        let killed = temporary::with_path(Path::new(&parent), |path| {
            std::fs::create_dir_all(path.join("fs")).unwrap();
            std::fs::write(Path::new(&parent).join("started"), "").unwrap();
            killpg(nix::unistd::getpid(), Signal::SIGKILL).unwrap();
            Ok(())
        });
        panic!("still running: {killed:?}");
    }
    let fixture = Fixture::new();
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.arg("a_killed_process_leaves_no_temporary_folder").env(PARENT, fixture.dir.path());
    assert_eq!(command.process_group(0).stdout(Stdio::null()).status().unwrap().code(), None);
    until("the folder is removed", || children(fixture.dir.path()) == [fixture.path("started")]);
}
