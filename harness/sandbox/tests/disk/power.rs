//! Disks on loop devices: they lose power, and leave nothing behind.

use std::fs::{self, File};
use std::io::{BufRead, BufReader, Write};
use std::os::unix::fs::{MetadataExt, PermissionsExt, symlink};
use std::path::Path;
use std::process::{Command, Stdio};

use danso_sandbox::disk::{self, Disk, DiskFault, DiskKind, Keep, Op, Rule};
use danso_testing::{require, skip};

use crate::host::{detached, devices, mounts_of};
use crate::inside::{self, Bench, EXE};
use crate::remains::{alive, gone};

const ALL: Keep = Keep { chance: 0, torn: false };

#[test]
fn the_synced_survives_and_the_rest_does_not() {
    let Some(bench) = Bench::on_loop(|data| {
        fs::create_dir(data.join("old")).unwrap();
        fs::write(data.join("old/file"), "was there").unwrap();
        symlink("old/file", data.join("link")).unwrap();
        fs::set_permissions(data, fs::Permissions::from_mode(0o750)).unwrap();
    }) else {
        return;
    };
    let folder = bench.data.parent().unwrap().to_owned();
    assert_eq!((devices(&folder), mounts_of(&bench.data)), (1, 0));
    for round in 1..4_u8 {
        bench.inside(|root| {
            let names = fs::read_dir(root).unwrap().count();
            assert_eq!(names, if round == 1 { 2 } else { 3 }, "nothing is there that was not put");
            assert_eq!(fs::read(root.join("link")).unwrap(), b"was there");
            assert_eq!(fs::metadata(root).unwrap().mode() & 0o777, 0o750);
            let mut safe = File::create(root.join("safe")).unwrap();
            safe.write_all(&[round; 10_000]).unwrap();
            safe.sync_all().unwrap();
            File::open(root).unwrap().sync_all().unwrap();
            safe.write_all(&[round + 100; 9_000]).unwrap();
            fs::write(root.join("unsafe"), vec![7; 5_000]).unwrap();
        });
        let loss = bench.disk.crash(ALL, 1).unwrap();
        // The page the synced contents end in, two more, and two of the other file.
        assert_eq!((loss.files, loss.names, loss.lost), (2, 1, 5), "{loss:?}");
        assert_eq!(loss.bytes, 19_000 - 8_192 + 5_000);
        bench.inside(|root| {
            assert_eq!(fs::read(root.join("safe")).unwrap(), vec![round; 10_000]);
            assert!(!root.join("unsafe").exists());
        });
    }
    // From outside, the files are visible as they are, and can be changed.
    assert_eq!(fs::read(bench.disk.seen().join("safe")).unwrap(), vec![3; 10_000]);
    fs::write(bench.disk.seen().join("put"), "here").unwrap();
    bench.disk.settle().unwrap();
    assert_eq!(bench.disk.crash(ALL, 1).unwrap().files, 0);
    // At the end the files are in their usual place.
    let Bench { disk, data, folder } = bench;
    let pid = disk.pid();
    drop(disk);
    assert!(!alive(pid) && detached(folder.path()));
    assert_eq!(fs::read(data.join("safe")).unwrap(), vec![3; 10_000]);
    assert_eq!(fs::read(data.join("put")).unwrap(), b"here");
    assert_eq!(fs::read_link(data.join("link")).unwrap(), Path::new("old/file"));
    let mut left: Vec<_> =
        fs::read_dir(folder.path()).unwrap().map(|e| e.unwrap().path()).collect();
    left.sort();
    assert_eq!(left.len(), 2, "directory and log: {left:?}");
}

#[test]
fn what_it_cannot_do_is_refused() {
    let Some(bench) = Bench::on_loop(|_| {}) else { return };
    let rule = Rule {
        ops: vec![Op::Sync],
        files: Vec::new(),
        fault: DiskFault::Lie,
        chance: 1_000_000,
        times: None,
        seed: 1,
    };
    assert!(bench.disk.add(rule).is_err());
    let keep = Keep { chance: 500_000, torn: false };
    assert!(bench.disk.crash(keep, 1).is_err());
    // A disk that is in use, such as that of a running node, cannot be crashed.
    bench.inside(|root| {
        let held = File::create(root.join("held")).unwrap();
        assert!(bench.disk.crash(ALL, 1).unwrap_err().to_string().contains("still in use"));
        drop(held);
    });
}

/// The controller of the next test, in its own process.
#[test]
fn controller() {
    let Ok(folder) = std::env::var("DANSO_TEST_LOOP_FOLDER") else { return };
    let (folder, exe) = (Path::new(&folder), Path::new(EXE));
    let disk =
        Disk::open_as(exe, &folder.join("data"), &folder.join("log"), DiskKind::Loop).unwrap();
    // It ends with this process, as nodes do.
    let mut node = inside::command(&disk, "sh", &["-c", "while true; do echo x >>busy; done"]);
    let mut child = node.stderr(Stdio::null()).spawn().unwrap();
    println!("\npids {} {}", disk.pid(), child.id());
    child.wait().unwrap();
}

#[test]
fn a_killed_controller_leaves_no_device_no_mount_no_process() {
    if let Err(unavailable) = disk::probe_image() {
        return skip(&format!("disk faults: {unavailable}"));
    }
    let folder = tempfile::tempdir().unwrap();
    let data = folder.path().canonicalize().unwrap().join("data");
    fs::create_dir(&data).unwrap();
    let mut controller = Command::new("/proc/self/exe")
        .args(["power::controller", "--exact", "--nocapture"])
        .env("DANSO_TEST_LOOP_FOLDER", folder.path())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut pids = Vec::new();
    for line in BufReader::new(controller.stdout.take().unwrap()).lines() {
        if let Some(rest) = line.unwrap().strip_prefix("pids ") {
            pids = rest.split(' ').map(|p| p.parse::<i32>().unwrap()).collect();
            break;
        }
    }
    let [helper, node] = pids[..] else { panic!("the controller did not start: {pids:?}") };
    assert!(alive(helper));
    assert_eq!((devices(folder.path()), mounts_of(&data)), (1, 0));
    controller.kill().unwrap();
    controller.wait().unwrap();
    assert!(gone(helper) && gone(node), "they end with their controller");
    assert!(detached(folder.path()), "the device goes with them");
    assert_eq!(mounts_of(&data), 0);
    assert_eq!(fs::read_dir(&data).unwrap().count(), 0, "what is below was never touched");
}

/// Writes through a memory map, never requests a sync, and keeps running.
const MAPPED: &str = "
import mmap, sys
with open('mapped', 'wb') as file: file.write(b'old ' * 4096)
file = open('mapped', 'r+b')
memory = mmap.mmap(file.fileno(), 0)
memory[:4] = b'new '
print('written', flush=True)
sys.stdin.read()
";

#[test]
fn a_sync_covers_what_is_written_through_memory_maps() {
    require!(Command::new("python3").arg("--version").output().is_ok(), "python3: install it");
    let Some(bench) = Bench::new() else { return };
    let mut program = bench.command("python3", &["-c", MAPPED]);
    let mut child = program.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    let mut said = String::new();
    BufReader::new(child.stdout.take().unwrap()).read_line(&mut said).unwrap();
    assert_eq!(said, "written\n");
    bench.disk.sync().unwrap();
    bench.inside(|data| fs::write(data.join("later"), "lost").unwrap());
    child.kill().unwrap();
    child.wait().unwrap();
    bench.disk.crash(ALL, 1).unwrap();
    let mapped = fs::read(bench.data.join("mapped")).unwrap();
    assert_eq!((mapped.len(), &mapped[..8]), (16_384, &b"new old "[..]));
    assert!(!bench.data.join("later").exists());
}
