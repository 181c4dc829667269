//! The scripts that install systems. Package managers are simulated, and write only into the test's
//! folder.

use std::path::Path;

use crate::harness::{Ran, has_programs, project, shell};

/// Runs `script` with the functions of `packages.sh`, and with `program` as the command `name`.
fn with_program(dir: &Path, (name, program): (&str, &str), script: &str) -> Ran {
    std::fs::write(dir.join("program"), format!("#!/bin/sh -e\n{program}")).unwrap();
    let common = project().join("targets/external/common");
    let setup = format!(
        "install -D program bin/{name}; PATH=$PWD/bin:$PATH:/usr/sbin
        common='{}'; . \"$common/packages.sh\"; locks=$PWD",
        common.display()
    );
    shell(dir, &format!("{setup}\n{script}"))
}

/// Enables and starts a service as a package does, and then runs `$END`.
const APT_GET: &str = r#"
[ "$1" != update ] || exit 0
ln -s /lib/new.service etc/systemd/system/multi-user.target.wants/
ln -s ../init.d/new etc/rc2.d/S01new
usr/sbin/policy-rc.d new start || echo $? >answer
eval "$END"
"#;

#[test]
fn no_service_is_started_or_enabled() {
    if !has_programs(&["flock"]) {
        return;
    }
    let own_policy =
        "printf '#!/bin/sh\\nexit 104' >usr/sbin/policy-rc.d; chmod +x usr/sbin/policy-rc.d";
    for (policy, end, code, later_answer) in [
        ("", "exit 0", 0, 127),
        (own_policy, "exit 100", 100, 104),
        ("", "kill -TERM $PPID", 1, 127),
        (own_policy, "kill -KILL $PPID", 137, 104),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let wants = "etc/systemd/system/multi-user.target.wants";
        let script = format!(
            "mkdir -p usr/sbin etc/rc2.d {wants}; ln -s /lib/old.service {wants}
            {policy}
            END='{end}' DPKG_ROOT=$PWD \"$common/apt-install\" new || exit"
        );
        with_program(dir.path(), ("apt-get", APT_GET), &script).exits(code);
        shell(dir.path(), "test $(cat answer) = 101; usr/sbin/policy-rc.d").exits(later_answer);
        if code != 137 {
            let links = shell(dir.path(), &format!("ls {wants}; ls etc/rc2.d | cut -c1"));
            assert_eq!(links.out, "old.service\nK\n", "{end}");
        }
    }
}

#[test]
fn other_distributions_need_only_the_programs() {
    let dir = tempfile::tempdir().unwrap();
    let install = |packages: &str| {
        with_program(dir.path(), ("etcd", ""), &format!("PATH=$PWD/bin; from_debian {packages}"))
    };
    install("etcd-server").exits(0);
    install("etcd-server etcd-client").exits(1).says("equivalent of etcd-client,");
}

#[test]
fn jars_follow_their_pins_and_must_have_the_recorded_hashes() {
    let dir = tempfile::tempdir().unwrap();
    let mvn = r#"echo "$*" >>calls; mkdir lib.download/jars
        grep '^<version>' lib.download/pom.xml | tr -cd 0-9 >lib.download/jars/a.jar"#;
    let run = |script: &str| with_program(dir.path(), ("mvn", mvn), script);
    let twice = "from_maven lib g:a:1; from_maven lib g:a:1; grep -c strict-checksums calls";
    assert_eq!(run(twice).exits(0).says("no lock file a-1.maven").out, "1\n");
    run("printf 2 >a.jar; sha256sum a.jar | tee a-2.maven >a-3.maven").exits(0);
    run("from_maven lib g:a:2").exits(0);
    run("from_maven lib g:a:3").exits(1).says("a.jar");
    assert_eq!(run("cat lib/a.jar").out, "2");
}

#[test]
fn every_pin_has_a_lock_file_that_names_no_registry() {
    let script = r#"
        . targets/external/common/packages.sh
        from_conda_forge() { shift; lock_file conda-x86_64 "$@"; }
        from_pypi() { shift; lock_file pypi "$@"; }
        from_maven() { shift; lock_file maven "$@"; }
        from_go() { lock_file gosum "${2##*/}"; }
        for script in {ci/external,targets/external/*}/install; do
            locks=${script%/*}/locks
            eval "$(sed -z 's/\\\n//g' $script | grep -E '^ *(version=|from_[cgmp])' | grep -vF '$1')"
        done | sort"#;
    let needed = shell(&project(), script);
    let present = shell(&project(), "ls {ci/external,targets/external/*}/locks/* | sort");
    assert_eq!(needed.exits(0).out, present.out, "run ci/external/lock");
    assert!(present.out.lines().count() > 10);
    for lock in present.out.lines() {
        let text = std::fs::read_to_string(project().join(lock)).unwrap();
        // SHA-256 in base64, or in hexadecimal.
        let hash_length = if lock.ends_with(".gosum") { 44 } else { 64 };
        assert!(text.len() > hash_length && !text.contains("://"), "{lock}");
    }
}
