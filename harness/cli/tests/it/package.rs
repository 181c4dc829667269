//! `ci/package`: each package is installed into an empty root, where danso's main task then works.

use std::path::Path;

use danso_testing::require;

use crate::harness::{DANSO, project, shell, turn};

/// Copies the shared libraries that `$ROOT$1` needs into the root and runs the command there, with
/// the machine's devices and a PID namespace of its own.
const IN_ROOT: &str = r#"
for lib in $(ldd "$ROOT$1" | grep -o '/lib[^ ]*'); do
    mkdir -p "$ROOT$(dirname "$lib")" && cp -L "$lib" "$ROOT$lib"
done
mkdir -p "$ROOT"/{proc,dev,sys,tmp}
exec unshare --mount --pid --fork sh -ec '
    mount -t proc proc "$ROOT/proc"
    mount --rbind /dev "$ROOT/dev"
    mount --rbind /sys "$ROOT/sys"
    exec chroot "$ROOT" "$@"' sh "$@"
"#;

/// Installs with these lines, in which `$ROOT` is the root and the packages are in `.`; `danso` is
/// then found there at this path.
#[track_caller]
fn installs(packages: &Path, install: &str, danso: &str) {
    let root = tempfile::tempdir().unwrap();
    let root = root.path().display();
    shell(packages, &format!("set -e\nROOT={root}\n{install}")).exits(0);
    let run = "run raft-kv --time 3s --seed 1 --out /tmp/runs";
    let ran = shell(packages, &format!("export ROOT={root}\nset -- {danso} {run}\n{IN_ROOT}"));
    ran.exits(0).says("verdict     valid");
}

#[test]
#[ignore = "nightly"]
fn every_package_installs_into_an_empty_root_and_runs() {
    require!(nix::unistd::geteuid().is_root(), "root: run the tests with sudo");
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    let package = project().join("ci/package");
    // Debug symbols only slow down packaging.
    let pack = format!(
        "strip -o danso {DANSO} && {} --binary danso --out packages && cd packages && sha256sum -c SHA256SUMS",
        package.display()
    );
    shell(dir.path(), &pack).exits(0);
    let packages = dir.path().join("packages");
    let unpack = "tar xzf danso-*.tar.gz --strip-components=1 -C $ROOT";
    installs(&packages, unpack, "/danso");
    let dpkg = "mkdir -p $ROOT/var/lib/dpkg && touch $ROOT/var/lib/dpkg/status
        dpkg --root=$ROOT --force-depends --install danso_*.deb";
    installs(&packages, dpkg, "/usr/bin/danso");
    // Debian's pip requires this even where it installs into another root.
    let pip = "PIP_BREAK_SYSTEM_PACKAGES=1 python3 -m pip install --no-index --no-deps --prefix $ROOT/usr danso-*.whl";
    installs(&packages, pip, "/usr/bin/danso");
}
