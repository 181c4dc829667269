//! The mounts and loop devices that the host sees.

use std::fs;
use std::path::Path;
use std::time::{Duration, Instant};

/// Loop devices whose file is below this folder.
pub(crate) fn devices(folder: &Path) -> usize {
    let folder = folder.canonicalize().unwrap();
    let devices = fs::read_dir("/sys/block").unwrap().filter(|device| {
        let path = device.as_ref().unwrap().path().join("loop/backing_file");
        fs::read_to_string(path).is_ok_and(|file| file.contains(folder.to_str().unwrap()))
    });
    devices.count()
}

/// The kernel detaches them with a delay.
pub(crate) fn detached(folder: &Path) -> bool {
    let since = Instant::now();
    while devices(folder) > 0 && since.elapsed() < Duration::from_secs(30) {
        std::thread::sleep(Duration::from_millis(10));
    }
    devices(folder) == 0
}

pub(crate) fn mounts_of(path: &Path) -> usize {
    let mounts = std::fs::read_to_string("/proc/self/mountinfo").unwrap();
    mounts.lines().filter(|line| line.contains(path.to_str().unwrap())).count()
}
