//! Each node has its own `/tmp`, `/dev/shm` and `/run`.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use danso_testing::skip;

use super::{notes, read, scripted, warnings};
use crate::harness::{Ran, danso, latest, recorded, shell, start, turn};
use crate::privileges::confined;

/// Two nodes that use the same names everywhere. `ID` is replaced by a name of this test.
const TEST: &str = r#"
    [target]
    kind = "process"
    nodes = 2
    ready-timeout = "60s"
    command = ["sh", "-ec", """
        for folder in /tmp /dev/shm /run/lock /tmp/ID-old/folder; do echo {name} >> $folder/ID-own; done
        cat /tmp/ID-old/file > {dir}/seen-{name}
        python3 -S {dir}/sockets.py ask /tmp/ID-old/folder/socket >> {dir}/seen-{name}
        echo {name} > {data}/written
        exec python3 -S {dir}/sockets.py serve {name} /tmp/ID-{name}.sock /tmp/ID-old/stale /tmp/ID.sock"""]
    ready = "run test -S /tmp/ID.sock && grep -q {name} /tmp/ID-own"
    primary = "run grep -q n2 /dev/shm/ID-own"
    logs = ["/tmp/ID-o*n"]
    setup = [
        "python3 -S sockets.py ask /tmp/ID.sock /tmp/ID-n2.sock > setup",
        "echo first > /tmp/ID-old/from-setup; rm -r /tmp/ID-old/emptied; mkdir /tmp/ID-old/emptied",
        "echo again >> /tmp/ID-old/from-setup; rm /tmp/ID-old/removed; echo setup >> /dev/shm/ID-own",
    ]
    hooks = { leave = "cat /tmp/ID-own > left", join = "true" }

    [[fault]]
    kind = "kill"
    args = { nodes = ["n2"], at = ["100ms"], for = "100ms" }
    [faults.look]
    nodes = ["n2"]
    inject = "cat /run/lock/ID-own /tmp/ID-old/from-setup > looked; ls /tmp/ID-old/emptied >> looked"
    heal = "true"
    at = ["0ms"]
    for = "50ms"
"#;

/// Prepares files of the machine, and ends its own server after the command in `$RUN`.
const MACHINE: &str = r#"
    mkdir -p /tmp/ID-old/folder /tmp/ID-old/emptied
    echo old | tee /tmp/ID-old/file /tmp/ID-old/removed /tmp/ID-old/emptied/file > /dev/null
    chmod -R a+rwX /tmp/ID-old . && chmod 777 /tmp/ID-old
    mkfifo started
    python3 -S sockets.py serve machine /tmp/ID-old/folder/socket /tmp/ID-old/stale > started 2>&1 &
    trap "kill $!" EXIT
    read -r line < started
    eval "$RUN"
    ls /run/lock > locks
"#;

/// The folder of a test whose files in `/tmp` and `/dev/shm` begin with an id.
struct Folder {
    dir: tempfile::TempDir,
    id: String,
}

impl Folder {
    fn new(test: &str) -> Folder {
        let dir = scripted("");
        let id = format!("danso{}", dir.path().file_name().unwrap().to_str().unwrap());
        let test = read(dir.path().join("t.toml")) + &test.replace("ID-", &format!("{id}-"));
        std::fs::write(dir.path().join("t.toml"), test.replace("ID.", &format!("{id}."))).unwrap();
        Folder { dir, id }
    }

    /// The files of this test in the machine's own folders.
    fn files(&self) -> Vec<PathBuf> {
        let entries = ["/tmp", "/dev/shm", "/run", "/run/lock"].map(std::fs::read_dir);
        let entries = entries.into_iter().flatten().flatten().flatten();
        let ours =
            entries.filter(|entry| entry.file_name().to_string_lossy().starts_with(&self.id));
        ours.map(|entry| entry.path()).collect()
    }

    fn read(&self, name: &str) -> String {
        read(self.dir.path().join(name))
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        Command::new("rm").arg("-rf").args(self.files()).status().unwrap();
    }
}

/// Runs [`TEST`] with `more` settings by `command`, within `wrapper`, and checks what all saw.
fn isolated(more: &str, wrapper: &str, command: &str) -> Ran {
    let folder = Folder::new(&(TEST.to_owned() + more));
    let (at, id) = (folder.dir.path(), &folder.id);
    std::fs::write(at.join("machine.sh"), MACHINE.replace("ID-", &format!("{id}-"))).unwrap();
    let said = shell(at, &format!("export RUN='{command}'; {wrapper} bash -e machine.sh"));
    let run = latest(at);
    // The restarted node writes to `/tmp`, which a fault of its disk does not reach.
    let is_missed = !notes(&run, "unchecked").is_empty();
    assert_eq!(
        (is_missed, warnings(&run)),
        (more == DISK_AND_CLOCK, vec![]),
        "{}{}",
        said.out,
        said.err
    );
    assert_eq!(folder.read("setup"), "n1\nn2\n", "{}{}", said.out, said.err);
    for node in ["n1", "n2"] {
        assert_eq!(folder.read(&format!("seen-{node}")), "old\nmachine\n");
    }
    assert_eq!(folder.read("looked"), "n2\nfirst\nagain\n", "{}{}", said.out, said.err);
    assert_eq!(notes(&run, "leader")[0]["nodes"], serde_json::json!(["n2"]));
    let log = |node: &str| read(run.join(format!("nodes/{node}/{id}-own")));
    assert_eq!(log("n1"), "n1\n");
    assert!(log("n2").starts_with("n2\nn2\n") && !log("n2").contains("n1"), "it was restarted");
    assert_eq!(read(run.join("nodes/n1/data/written")), "n1\n");
    let old = Path::new("/tmp").join(format!("{id}-old"));
    assert_eq!(folder.files(), std::slice::from_ref(&old));
    assert!(!folder.read("locks").contains(id));
    assert!(!old.join(format!("folder/{id}-own")).exists());
    assert_eq!(read(old.join("from-setup")), "first\nagain\n");
    assert!(old.join("emptied").exists() && old.join("stale").exists());
    assert!(!old.join("removed").exists() && !old.join("emptied/file").exists());
    assert_eq!(read(run.join("tmp.log")), "");
    assert!(!run.join(".mounts").exists());
    if !notes(&run, "membership").is_empty() {
        assert!(folder.read("left").starts_with("n2\n"), "a hook sees the files of its node");
    }
    said
}

/// Whether this process is root; reports that the test is skipped if not.
fn is_root() -> bool {
    let root = nix::unistd::geteuid().is_root();
    if !root {
        skip("root: run the tests with sudo");
    }
    root
}

/// Faults for which nodes have their own disks and clocks. The nodes use their disks only to start,
/// so it suffices that one of the two takes effect.
const DISK_AND_CLOCK: &str = r#"
    [[fault]]
    kind = "disk-slow"
    args = { nodes = "all", at = ["300ms"], for = "100ms", effect = "optional" }
    [[fault]]
    kind = "clock"
    args = { nodes = ["n1"], at = ["300ms"], for = "100ms", effect = "optional" }
"#;

/// Gives a command a `/run` with a mount below it, as on machines with systemd.
const SYSTEMD: &str = "unshare --mount sh -ec 'mount -t tmpfs -o mode=755 run /run; \
    mkdir /run/lock /run/other; echo 1 > /run/a.pid; mount -t tmpfs lock /run/lock; exec \"$@\"' sh";

#[test]
fn nodes_have_their_own_temporary_files() {
    let _turn = turn();
    let hook = r#"
        [[fault]]
        kind = "membership"
        args = { nodes = ["n2"], mode = "leave", at = ["400ms"], for = "100ms" }"#;
    isolated(hook, "", "$DANSO run t.toml --time 2s").exits(0).says("membership n2");
}

#[test]
fn so_do_nodes_of_another_user_with_disks_and_clocks() {
    let _turn = turn();
    if is_root() {
        let run = "$DANSO run t.toml --time 2s --set target.user=nobody \
            --set target.env.PATH=/usr/bin:/bin";
        let run = format!("{run} --set expect.waive=outside-data:danso*-own");
        isolated(DISK_AND_CLOCK, SYSTEMD, &run)
            .exits(0)
            .says("clock n1")
            .says("waived: outside-data");
    }
}

#[test]
fn so_do_the_nodes_of_an_ordinary_user() {
    let _turn = turn();
    let user = "setpriv --reuid 65534 --regid 65534 --clear-groups --no-new-privs";
    if !is_root() || shell(Path::new("/"), &format!("{user} unshare --user true")).code != Some(0) {
        skip("root, and user namespaces for ordinary users");
        return;
    }
    // Only the switch moves the controller into a user namespace.
    for (network, wrapper) in [("switch", SYSTEMD), ("proxy", "")] {
        let run = format!(
            "install -m 755 $DANSO danso; \
             PATH=/usr/bin:/bin {user} ./danso run t.toml --time 2s --network {network}"
        );
        isolated("", wrapper, &run).exits(0);
    }
}

/// Nodes that each create a file in each folder.
const WRITERS: &str = r#"
    [target]
    kind = "process"
    nodes = 2
    command = ["sh", "-c", "echo {name} | tee -a /tmp/ID-a /dev/shm/ID-a /run/ID-a; exec sleep 600"]
    ready = "log {name}"
"#;

#[test]
fn folders_are_shared_on_request_and_with_a_single_node() {
    let _turn = turn();
    for (setting, lines) in [("target.private-tmp=false", 2), ("target.nodes=1", 1)] {
        let folder = Folder::new(&WRITERS.replace("; exec", "; echo done; exec"));
        let args = ["run", "t.toml", "--set", setting, "--set", "target.ready=log done"];
        danso(folder.dir.path(), &args).exits(0);
        assert_eq!(read(format!("/tmp/{}-a", folder.id)).lines().count(), lines);
        assert_eq!(warnings(&latest(folder.dir.path())), [""; 0]);
    }
}

#[test]
fn the_files_end_with_a_killed_controller() {
    let _turn = turn();
    let folder = Folder::new(WRITERS);
    let at = folder.dir.path();
    let mut child = start(at, &["run", "t.toml", "--time", "60s"]);
    recorded(at, |history| history.contains("\"invoke\""));
    child.kill().unwrap();
    child.wait().unwrap();
    assert_eq!(folder.files(), Vec::<PathBuf>::new());
    // The mounts are gone when no process is left in their namespaces.
    let mounts = latest(at).join(".mounts");
    let wait = format!(
        "for i in $(seq 600); do grep -qsF {} /proc/[0-9]*/mountinfo || exit 0; sleep 0.1; done; exit 1",
        mounts.display()
    );
    shell(at, &wait).exits(0);
}

#[test]
fn a_run_says_that_isolation_is_impossible() {
    let _turn = turn();
    let folder = Folder::new(WRITERS);
    let at = folder.dir.path().display();
    let run = format!("run {at}/t.toml --out {at}/danso-runs");
    let Some(said) = confined(&run) else { return };
    let warning = "the nodes share /tmp, /dev/shm and /run";
    said.exits(0).says(warning).says("private-tmp = false");
    assert!(read(latest(folder.dir.path()).join("report.html")).contains(warning));
    // Nodes that collide may not even start.
    confined(&format!("{run} --set \"target.command=['false']\""))
        .unwrap()
        .exits(255)
        .says(warning);
}

#[test]
fn two_postgres_servers_use_their_default_sockets() {
    let _turn = turn();
    if !is_root() || !Path::new("/usr/lib/postgresql").exists() {
        skip("root and PostgreSQL: ci/external/install postgres");
        return;
    }
    let dir = scripted(
        r#"
        [target]
        kind = "process"
        nodes = 2
        user = "postgres"
        ports = [5432]
        ready-timeout = "120s"
        stop = { signal = "QUIT", grace = "5s" }
        command = ["sh", "-ec", """
            PATH=$(ls -d /usr/lib/postgresql/*/bin | tail -n 1):$PATH
            initdb -D db -A trust --no-locale --no-sync
            exec postgres -D db -h {ip} -k /tmp,/var/run/postgresql -c cluster_name={name}"""]
        ready = "run pg_isready -q -h /tmp"
        primary = "run psql -U postgres -Atc 'SHOW cluster_name' => expect n2"
        setup = "psql -h /tmp -U postgres -Atc 'SHOW cluster_name' > setup"
        [faults.ask]
        nodes = "primaries"
        inject = "psql -U postgres -Atc 'SHOW cluster_name' > asked"
        heal = "true"
        at = ["0ms"]
        for = "3s"
        "#,
    );
    std::fs::set_permissions(dir.path(), std::fs::Permissions::from_mode(0o755)).unwrap();
    danso(dir.path(), &["run", "t.toml", "--time", "4s"]).exits(0);
    assert_eq!(read(dir.path().join("setup")) + &read(dir.path().join("asked")), "n1\nn2\n");
}
