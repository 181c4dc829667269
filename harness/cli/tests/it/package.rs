//! `ci/package`: each package is installed into an empty root, where danso's main task then works.

use std::path::{Path, PathBuf};

use danso_testing::require;

use crate::harness::{DANSO, danso, project, shell, turn};

/// Copies the shared libraries that `$ROOT$1` needs into the root and runs the command there, with
/// the machine's devices and a PID namespace of its own.
const IN_ROOT: &str = r#"
for lib in $(ldd "$ROOT$1" | grep -o '/[^ ]*') /etc/ld.so.cache; do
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

/// Builds the packages in a folder below `dir`, and returns that.
fn packaged(dir: &Path, binary: &str) -> PathBuf {
    let package = project().join("ci/package");
    let pack = format!("{} --binary {binary} --out packages", package.display());
    shell(dir, &format!("{pack} && cd packages && sha256sum -c SHA256SUMS")).exits(0);
    dir.join("packages")
}

/// Whether packages can be built and installed here.
pub(crate) fn has_installers() -> bool {
    shell(&project(), "hash cc strip dpkg-deb curl && python3 -c 'import pip, venv'").code
        == Some(0)
}

/// What [`has_installers`] needs.
pub(crate) const INSTALLERS: &str = "cc, binutils, dpkg, curl, python3 and pip: install them";

/// Packages of a small program that executes the binary under test; compressing that takes seconds.
pub(crate) fn forwarding_packages(dir: &Path) -> PathBuf {
    let source = format!(
        "#include <unistd.h>\nint main(int n, char **words) {{ return execv({DANSO:?}, words); }}"
    );
    std::fs::write(dir.join("forward.c"), source).unwrap();
    shell(dir, "cc forward.c -o forward").exits(0);
    packaged(dir, "forward")
}

#[test]
fn every_package_has_a_stripped_binary_completions_and_man_pages() {
    let has_tools = shell(&project(), "hash python3 strip readelf ar").code == Some(0);
    require!(has_tools, "python3 and binutils: install them");
    let dir = tempfile::tempdir().unwrap();
    let packages = packaged(dir.path(), DANSO);
    let unpack = "mkdir tar deb
        tar xzf danso-*.tar.gz --strip-components=1 -C tar
        ar p danso_*.deb data.tar.gz | tar xz -C deb
        gunzip deb/usr/share/man/man1/*.1.gz
        python3 -m zipfile -e danso-*.whl wheel
        mv wheel/danso-*.data wheel/data";
    shell(&packages, unpack).exits(0);
    let printed = |args: &[&str]| danso(dir.path(), args).out;
    for (binary, share, zsh) in [
        ("tar/danso", "tar/share", "site-functions"),
        ("deb/usr/bin/danso", "deb/usr/share", "vendor-completions"),
        ("wheel/data/scripts/danso", "wheel/data/data/share", "site-functions"),
    ] {
        let sections = shell(&packages, &format!("readelf --sections {binary}"));
        assert!(!sections.exits(0).says(".text").out.contains(".symtab"), "{binary}");
        let read = |file: &str| std::fs::read_to_string(packages.join(share).join(file)).unwrap();
        assert_eq!(read("bash-completion/completions/danso"), printed(&["completions", "bash"]));
        assert_eq!(read(&format!("zsh/{zsh}/_danso")), printed(&["completions", "zsh"]));
        assert_eq!(read("fish/vendor_completions.d/danso.fish"), printed(&["completions", "fish"]));
        assert_eq!(read("man/man1/danso.1"), printed(&["man"]));
        assert!(read("man/man1/danso-run.1").contains("SYNOPSIS"), "{share}");
    }
}

#[test]
fn packages_require_the_glibc_that_loads_packed_relocations() {
    require!(has_installers(), "{INSTALLERS}");
    let dir = tempfile::tempdir().unwrap();
    forwarding_packages(dir.path());
    let link = "rm -r packages && cc forward.c -Wl,-z,pack-relative-relocs -o packed \
        && grep -q GLIBC_ABI_DT_RELR packed";
    require!(shell(dir.path(), link).code == Some(0), "glibc 2.36 and binutils 2.38: install them");
    let packages = packaged(dir.path(), "packed");
    shell(&packages, "ls *.whl; dpkg-deb --field *.deb Depends")
        .exits(0)
        .says("manylinux_2_36_")
        .says("libc6 (>= 2.36)");
}

#[test]
#[ignore = "nightly"]
fn every_package_installs_into_an_empty_root_and_runs() {
    require!(nix::unistd::geteuid().is_root(), "root: run the tests with sudo");
    require!(has_installers(), "{INSTALLERS}");
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    let packages = packaged(dir.path(), DANSO);
    let unpack = "tar xzf danso-*.tar.gz --strip-components=1 -C $ROOT";
    installs(&packages, unpack, "/danso");
    let dpkg = "mkdir -p $ROOT/var/lib/dpkg && touch $ROOT/var/lib/dpkg/status
        dpkg --root=$ROOT --force-depends --install danso_*.deb";
    installs(&packages, dpkg, "/usr/bin/danso");
    // Debian's pip requires this even where it installs into another root.
    let pip = "PIP_BREAK_SYSTEM_PACKAGES=1 python3 -m pip install --no-index --no-deps --prefix $ROOT/usr danso-*.whl";
    installs(&packages, pip, "/usr/bin/danso");
}
