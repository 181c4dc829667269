//! [`Lab`]: hosts with an ssh server each, in network namespaces, and one between them from which
//! danso runs. Needs root.

use std::collections::BTreeSet;
use std::fs::write;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use danso_testing::wait::until;
use danso_testing::{lock::Lock, require, skip};

use crate::harness::{DANSO, Ran, Turn, project, turn};

/// Programs that the lab requires.
const WANTED: &[&str] =
    &["/usr/sbin/sshd", "ssh", "ssh-keygen", "ip", "nft", "tc", "python3", "setpriv"];

/// In place of `tc` where the kernel has no netem: keeps a list of all commands, and executes them
/// with a token bucket instead, which delays or drops packets.
const STAND_IN: &str = r#"#!/bin/sh
case "$*" in *show*) exec /usr/sbin/tc "$@" ;; esac
echo "$*" >> "$(dirname "$0")/$(readlink /proc/self/ns/net | tr -dc 0-9)"
c= q=
for a in "$@"; do
  if [ "$a" = netem ]; then q="tbf rate 64kbit burst 1600 latency 400ms"; break; fi
  c="$c $a"
done
case "$*" in *corrupt*|*loss*) q="tbf rate 8kbit burst 1600 latency 5ms" ;; esac
exec /usr/sbin/tc $c $q
"#;

/// Hosts 1 to `count` at 10.0.0.1 and so on, isolated from everything else.
pub(crate) struct Lab {
    dir: tempfile::TempDir,
    count: u16,
    /// The ssh servers, in the order of their hosts; then those started later.
    pub(crate) servers: Vec<Child>,
    /// Folders and sockets of other labs.
    before: BTreeSet<String>,
    /// Whether the kernel has netem.
    pub(crate) netem: bool,
}

impl Lab {
    /// `None`, with a notice, where the lab is not possible.
    pub(crate) fn new(count: u16) -> Option<Lab> {
        require!(nix::unistd::geteuid().is_root(), "root: run the tests with sudo");
        let there = |program: &&&str| run(&format!("command -v {program}")).code == Some(0);
        if let Some(missing) = WANTED.iter().find(|program| !there(program)) {
            skip(&format!("{missing}: ci/external/install ssh"));
            return None;
        }
        let dir = tempfile::Builder::new().prefix("danso-hosts").tempdir_in("/tmp").unwrap();
        let netem = run("unshare -n tc qdisc add dev lo root netem delay 1ms").code == Some(0);
        let mut lab = Lab { dir, count, servers: Vec::new(), before: folders(), netem };
        let made = run(&format!(
            "ip netns add {0} && ip -n {0} link add br0 type bridge && ip -n {0} link set lo up &&
             ip -n {0} addr add 10.0.0.254/24 dev br0 && ip -n {0} link set br0 up",
            lab.middle()
        ));
        require!(made.code == Some(0), "network namespaces: {}", made.err);
        let path = lab.dir.path().display().to_string();
        for key in ["host", "key"] {
            run(&format!("ssh-keygen -q -t ed25519 -N '' -f {path}/{key}")).exits(0);
        }
        std::fs::copy(lab.file("key.pub"), lab.file("authorized")).unwrap();
        let config = format!(
            "IdentityFile {path}/key\nPort 2222\nStrictHostKeyChecking no\n\
             UserKnownHostsFile /dev/null\n"
        );
        write(lab.file("ssh_config"), config).unwrap();
        for name in ["hosts.toml", "kv.py"] {
            let from = project().join("docs/examples/ssh").join(name);
            std::fs::copy(from, lab.file(name)).unwrap();
        }
        std::fs::create_dir(lab.file("bin")).unwrap();
        if !netem {
            println!("this kernel has no netem: a stand-in for tc changes the packets");
            write(lab.file("bin/tc"), STAND_IN).unwrap();
            let mode = std::fs::Permissions::from_mode(0o755);
            std::fs::set_permissions(lab.file("bin/tc"), mode).unwrap();
        }
        for number in 1..=count {
            let (middle, host) = (lab.middle(), lab.host(number));
            run(&format!(
                "set -e; ip netns add {host}
                 ip link add v{number} netns {middle} type veth peer name eth0 netns {host}
                 ip -n {middle} link set v{number} master br0 up
                 ip -n {host} addr add 10.0.0.{number}/24 dev eth0
                 ip -n {host} link set eth0 up; ip -n {host} link set lo up"
            ))
            .exits(0);
            lab.serve(number, 2222, "", "");
        }
        Some(lab)
    }

    pub(crate) fn path(&self) -> &Path {
        self.dir.path()
    }

    pub(crate) fn file(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    pub(crate) fn middle(&self) -> String {
        format!("danso-lab-{}", std::process::id())
    }

    pub(crate) fn host(&self, number: u16) -> String {
        format!("{}-{number}", self.middle())
    }

    /// Starts an ssh server on a host, with the words of `confine` before the command and these
    /// lines in its configuration. The folder it requires is in a mount namespace of its own.
    pub(crate) fn serve(&mut self, number: u16, port: u16, confine: &str, lines: &str) {
        let path = self.dir.path().display();
        // With another HOME, no login runs the startup files of this machine's root.
        let config = format!(
            "Port {port}\nHostKey {path}/host\nAuthorizedKeysFile {path}/authorized\n\
             PidFile none\nStrictModes no\nUsePAM no\nPermitRootLogin yes\n\
             {lines}\nSetEnv HOME={path} PATH={path}/bin:/usr/sbin:/usr/bin:/sbin:/bin\n"
        );
        let name = self.file(&format!("sshd{number}-{port}"));
        write(&name, config).unwrap();
        let script = format!(
            "mount -t tmpfs tmpfs /run && mkdir -m 755 /run/sshd &&
             exec {confine} /usr/sbin/sshd -D -e -f {}",
            name.display()
        );
        let log = std::fs::File::create(name.with_extension("log")).unwrap();
        let mut server = Command::new("ip");
        server.args(["netns", "exec", &self.host(number), "sh", "-c", &script]);
        self.servers.push(server.stdin(Stdio::null()).stderr(log).spawn().unwrap());
        let listens = format!("ip netns exec {} ss -ltn | grep -q ':{port} '", self.host(number));
        until("its ssh server listens", || run(&listens).code == Some(0));
    }

    /// Runs a script on a host.
    pub(crate) fn on(&self, number: u16, script: &str) -> Ran {
        within(&self.host(number), self.dir.path(), script)
    }

    /// Runs a script on the controller's host, with danso in its path.
    pub(crate) fn here(&self, script: &str) -> Ran {
        let bin = Path::new(DANSO).parent().unwrap().display();
        within(&self.middle(), self.dir.path(), &format!("PATH={bin}:$PATH\n{script}"))
    }

    /// Starts a test on the controller's host.
    pub(crate) fn start(&self, test: &str) -> Child {
        let mut danso = Command::new("ip");
        danso.args(["netns", "exec", &self.middle(), DANSO, "run", test]);
        danso.current_dir(self.dir.path());
        let said = std::fs::File::create(self.file("said")).unwrap();
        danso.stdout(Stdio::null()).stderr(said).spawn().unwrap()
    }

    /// Writes a test with these faults for half a minute instead of its own.
    pub(crate) fn test(&self, name: &str, faults: &str) {
        let text = std::fs::read_to_string(self.file("hosts.toml")).unwrap();
        let before = text.split("[[fault]]").next().unwrap().replace("12s", "40s");
        write(self.file(name), format!("{before}{faults}")).unwrap();
    }

    /// The processes that carry a node's mark: process, state and command line.
    pub(crate) fn nodes(&self, number: u16) -> String {
        self.marked(number, "DANSO_HOST_NODE=")
    }

    fn marked(&self, number: u16, mark: &str) -> String {
        let script = format!(
            "for p in $(grep -lsaF {mark} /proc/[0-9]*/environ); do
            d=${{p%/environ}}
            [ \"$(readlink $d/ns/net)\" != \"$(readlink /proc/self/ns/net)\" ] ||
              echo \"$d $(sed 's/.*) //;s/ .*//' $d/stat) $(tr '\\0' ' ' < $d/cmdline)\"
            done"
        );
        self.on(number, &script).out
    }

    /// Everything that a run may have left on the hosts and here.
    pub(crate) fn traces(&self) -> String {
        let mut traces = String::new();
        for number in 1..=self.count {
            traces += &self.marked(number, "DANSO_HOST_");
            let kernel = "nft list tables; tc qdisc show | grep -v '^qdisc noqueue 0:'
                ip -br link show type ifb; grep -sh fuse.danso /proc/[0-9]*/mounts | grep -- '-n[0-9]*/data'";
            traces += &self.on(number, kernel).out;
            let host = self.host(number);
            let shells = format!(
                "for p in $(ip netns pids {host}); do tr '\\0' ' ' </proc/$p/cmdline; echo; done"
            );
            let shells = run(&shells).out;
            traces.extend(
                shells.lines().filter(|l| l.starts_with("sh -s")).map(|l| format!("{l}\n")),
            );
        }
        traces.extend(folders().difference(&self.before).map(|name| format!("{name}\n")));
        traces
    }

    #[track_caller]
    pub(crate) fn is_clean(&self) {
        until(&format!("nothing is left: {}", self.traces()), || self.traces().is_empty());
    }
}

impl Drop for Lab {
    fn drop(&mut self) {
        for server in &mut self.servers {
            let _ = server.kill();
            let _ = server.wait();
        }
        for number in 1..=self.count {
            // An ssh session outlives its server, and would keep the namespace.
            let host = self.host(number);
            run(&format!("ip netns pids {host} | xargs -r kill -KILL; ip netns del {host}"));
        }
        run(&format!("ip netns del {}", self.middle()));
    }
}

/// One lab at a time: each inspects the folders of all.
pub(crate) fn hosts_turn() -> (Lock, Turn) {
    // First the lab: a test that waits for it does not occupy another test's turn.
    (Lock::acquire("lab"), turn())
}

/// Folders and sockets of runs on hosts: the hosts share this machine's file system.
fn folders() -> BTreeSet<String> {
    let names = std::fs::read_dir("/tmp").unwrap().flatten().map(|entry| entry.file_name());
    let names = names.map(|name| name.to_string_lossy().into_owned());
    let node = |name: &str| {
        let number = name.rsplit_once("-n").map(|(_, number)| number.trim_end_matches(".ssh"));
        number.is_some_and(|number| number.parse::<u16>().is_ok())
    };
    names.filter(|name| name.starts_with("danso-") && node(name)).collect()
}

pub(crate) fn run(script: &str) -> Ran {
    Ran::new(&Command::new("sh").args(["-c", script]).output().unwrap())
}

fn within(namespace: &str, dir: &Path, script: &str) -> Ran {
    let mut command = Command::new("ip");
    command.args(["netns", "exec", namespace, "sh", "-c", script]).current_dir(dir);
    Ran::new(&command.output().unwrap())
}

/// Waits until a fault of this kind has begun.
#[track_caller]
pub(crate) fn wait_for_fault(lab: &Lab, danso: &mut Child, kind: &str) {
    let history = lab.file("danso-runs/latest/history.jsonl");
    until(&format!("{kind} is in force"), || {
        let ended = danso.try_wait().unwrap().is_some();
        let said = std::fs::read_to_string(lab.file("said")).unwrap();
        assert!(!ended, "danso ended: {said}");
        std::fs::read_to_string(&history).unwrap_or_default().contains(&format!("\"f\":\"{kind}\""))
    });
}
