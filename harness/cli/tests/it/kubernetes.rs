//! Nodes in a Kubernetes cluster: a stand-in for its API server (`kubernetes/stand_in.py`) runs nodes
//! of `raft-kv` as pods, in network namespaces that contain nothing else. Needs root and `kubectl`;
//! skipped with a notice otherwise. The stand-in is for Chaos Mesh and for an unreliable API server;
//! `real` has the tests of a real cluster.

mod faults;
mod real;

use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use danso_testing::wait::{until, until_ok};
use danso_testing::{require, skip};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::{Value, json};

use crate::docs::{commands, expected};
use crate::harness::{DANSO, Ran, latest, project, results, turn};

/// Programs that the stand-in requires.
const WANTED: &[&str] =
    &["kubectl", "python3", "openssl", "ip", "nft", "unshare", "nsenter", "setpriv"];

/// A cluster with three pods.
struct Cluster {
    dir: tempfile::TempDir,
    server: Server,
}

/// What serves the API.
enum Server {
    /// The stand-in, which also has Chaos Mesh.
    StandIn(Child),
    /// The real programs, which `cluster-up` has started.
    Real,
}

/// Whether this program is in `PATH`.
fn is_installed(name: &str) -> bool {
    let paths = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&paths).any(|dir| dir.join(name).exists())
}

/// A new folder with the files of `docs/reference/kubernetes.md`.
fn examples() -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    for name in ["cluster.toml", "verify"] {
        let from = project().join("docs/examples/kubernetes").join(name);
        std::fs::copy(from, dir.path().join(name)).unwrap();
    }
    dir
}

impl Cluster {
    /// `None`, with a notice, where it is not possible. `config` replaces settings of the stand-in.
    fn new(config: &Value) -> Option<Cluster> {
        require!(nix::unistd::geteuid().is_root(), "root: run the tests with sudo");
        if let Some(missing) = WANTED.iter().find(|name| !is_installed(name)) {
            skip(&format!("{missing}: ci/external/install kubernetes"));
            return None;
        }
        let dir = examples();
        let node = [DANSO, "node", "raft-kv", "--id", "{id}", "--listen", "0.0.0.0:7000", "--seed"];
        let more = ["7", "--peers", "{peers}", "--data", "{data}"];
        let command = [&node[..], &more].concat();
        let mut all = json!({ "command": command });
        all.as_object_mut().unwrap().extend(config.as_object().unwrap().clone());
        let log = std::fs::File::create(dir.path().join("server.log")).unwrap();
        let mut server = Command::new("unshare");
        server.args(["--net", "--pid", "--fork", "--kill-child", "--mount-proc", "python3", "-B"]);
        server.arg(project().join("harness/cli/tests/it/kubernetes/stand_in.py"));
        server.arg(dir.path()).arg(all.to_string());
        // It ends with its input, and everything in its namespaces with it.
        server.stdin(Stdio::piped()).stdout(log.try_clone().unwrap()).stderr(log);
        let mut cluster = Cluster { server: Server::StandIn(server.spawn().unwrap()), dir };
        until("the stand-in serves", || {
            if let Server::StandIn(server) = &mut cluster.server {
                let ended = server.try_wait().unwrap();
                assert!(ended.is_none(), "{ended:?}: {}", cluster.log());
            }
            cluster.file("kubeconfig").exists()
        });
        Some(cluster)
    }

    fn file(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    fn log(&self) -> String {
        std::fs::read_to_string(self.file("server.log")).unwrap()
    }

    /// A command in the cluster's network, which has no other. The only kubeconfig is the cluster's
    /// own, and only where it is named.
    fn command(&self, program: &str) -> Command {
        let mut command;
        match &self.server {
            Server::StandIn(server) => {
                command = Command::new("nsenter");
                command.args(["-t", &server.id().to_string(), "-n"]);
            }
            Server::Real => command = self.cluster_up("in"),
        }
        command.arg(program);
        let bin = Path::new(DANSO).parent().unwrap().display();
        let path = format!("{bin}:{}", std::env::var("PATH").unwrap());
        command.env("PATH", path).env("HOME", self.dir.path()).env("KUBECONFIG", "/dev/null");
        command.env("DANSO_VERBOSE", "1").current_dir(self.dir.path());
        command
    }

    fn here(&self, script: &str) -> Ran {
        Ran::new(&self.command("sh").args(["-c", script]).output().unwrap())
    }

    fn kubectl(&self, words: &str) -> Ran {
        self.here(&format!("kubectl --kubeconfig kubeconfig {words}"))
    }

    /// Has the stand-in do something to a pod.
    fn happens(&self, what: &str, pod: &str) {
        self.kubectl(&format!("create --raw /stand-in/{what}/{pod} -f /dev/null")).exits(0);
    }

    /// Replaces a text of the test file.
    fn edit(&self, old: &str, new: &str) {
        let text = std::fs::read_to_string(self.file("cluster.toml")).unwrap();
        assert!(text.contains(old), "{text}");
        std::fs::write(self.file("cluster.toml"), text.replace(old, new)).unwrap();
    }

    /// Runs the example for this many seconds with these faults: their kinds and arguments. Faults may
    /// take most of that time, so few operations have to succeed.
    fn run(&self, seconds: u32, faults: &[(&str, &str)]) -> Ran {
        let one = |(kind, args): &(&str, &str)| format!("{{kind=\"{kind}\", args={{{args}}}}}");
        let faults = faults.iter().map(one).collect::<Vec<_>>().join(",").replace('\'', "\"");
        let set = format!("--set expect.ok-rate=0.05 --set 'fault=[{faults}]'");
        self.here(&format!("danso run cluster.toml --time {seconds}s {set}"))
    }

    /// Runs the example without faults, and does something when its load has begun.
    fn run_while(&self, seconds: u32, act: impl FnOnce()) -> Ran {
        if self.file("danso-runs").exists() {
            std::fs::remove_dir_all(self.file("danso-runs")).unwrap();
        }
        std::thread::scope(|scope| {
            let run = scope.spawn(|| self.run(seconds, &[]));
            self.recorded("\"load\"");
            act();
            run.join().unwrap()
        })
    }

    /// Starts a run that isolates the first node and pauses the second for most of a minute.
    fn start(&self) -> Child {
        let fault = |kind: &str, node: &str| {
            let args = format!("{{nodes=[\"{node}\"], at=[\"500ms\"], for=\"50s\"}}");
            format!("{{kind=\"{kind}\", args={args}}}")
        };
        let faults = [fault("partition", "n1"), fault("pause", "n2")].join(",");
        let mut danso = self.command(DANSO);
        danso.args(["run", "cluster.toml", "--time", "55s", "--set", &format!("fault=[{faults}]")]);
        let said = std::fs::File::create(self.file("said")).unwrap();
        danso.stdout(said.try_clone().unwrap()).stderr(said).spawn().unwrap()
    }

    /// Waits until the history of the latest run has this text.
    #[track_caller]
    fn recorded(&self, text: &str) {
        let history = self.file("danso-runs/latest/history.jsonl");
        let read = || std::fs::read_to_string(&history).unwrap_or_default();
        let said = || std::fs::read_to_string(self.file("said")).unwrap_or_default();
        let missing = || format!("no {text}: {}\n{}", said(), self.log());
        until_ok(|| read().contains(text).then_some(()).ok_or_else(missing));
    }

    /// The names of all resources of Chaos Mesh.
    fn resources(&self) -> String {
        let kinds = "networkchaos,podchaos,timechaos,iochaos,stresschaos";
        self.kubectl(&format!("get {kinds} -o name")).exits(0).out.clone()
    }

    /// The processes with this text in their command line that belong to this cluster: their states.
    fn states(&self, of: &str) -> Vec<String> {
        let here = self.dir.path().display().to_string();
        let mut states = Vec::new();
        for process in std::fs::read_dir("/proc").unwrap().flatten().map(|entry| entry.path()) {
            let read = |name| std::fs::read_to_string(process.join(name)).unwrap_or_default();
            let command = read("cmdline").replace('\0', " ");
            let cwd = std::fs::read_link(process.join("cwd")).unwrap_or_default();
            let ours = command.contains(&here) || cwd == self.dir.path();
            if command.contains(of) && ours {
                let stat = read("stat");
                states.extend(stat.rsplit(") ").next().map(|rest| rest[..1].to_owned()));
            }
        }
        states
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        let ended = match &mut self.server {
            // This closes its input.
            Server::StandIn(server) => server.wait(),
            Server::Real => self.cluster_up("down").status(),
        };
        let has_ended = ended.as_ref().is_ok_and(|status| status.success());
        assert!(has_ended || std::thread::panicking(), "the cluster ended with {ended:?}");
    }
}

/// The faults of the latest run, all of which took effect.
#[track_caller]
fn effects(cluster: &Cluster, count: usize) -> Vec<String> {
    let faults = results(&latest(cluster.dir.path()))["faults"].as_array().unwrap().clone();
    assert_eq!(faults.len(), count);
    assert!(faults.iter().all(|fault| fault["bit"] == true), "{faults:?}\n{}", cluster.log());
    faults.iter().map(|fault| fault["effect"].as_str().unwrap().to_owned()).collect()
}

/// The notes of the latest run after its load began, each with its first node.
fn notes(cluster: &Cluster) -> Vec<String> {
    let history = latest(cluster.dir.path()).join("history.jsonl");
    let history = std::fs::read_to_string(history).unwrap();
    let events = history.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    let events = events.skip_while(|event| event["value"] != "load");
    let note =
        |event: Value| Some(format!("{} {}", event["f"].as_str()?, event["nodes"][0].as_str()?));
    // Elections happen at any time, and nodes then refuse operations.
    let is_of_election =
        |note: &str| note.starts_with("leader") || note.starts_with("unexpected-response");
    events.filter_map(note).filter(|note| !is_of_election(note)).collect()
}

#[test]
#[ignore = "nightly"]
fn every_command_shown_works_on_pods() {
    let _turn = turn();
    let Some(cluster) = Cluster::new(&json!({})) else { return };
    let text = std::fs::read_to_string(project().join("docs/reference/kubernetes.md")).unwrap();
    let shown = commands(&text);
    assert!(shown.len() > 4);
    for command in shown {
        let said = cluster.here(&command);
        println!("{command}: {:?}\n{}", said.code, said.out);
        said.exits(expected(&command));
        if command.starts_with("./verify") {
            said.says("yes     kill").says("applied partition").says("removed NetworkChaos");
        }
        if command.starts_with("danso run") {
            said.says("2 of 3 faults took effect, 1 more applied, not observed");
            let effects = effects(&cluster, 3).join("\n");
            for effect in
                ["killed with SIGKILL", "in its container) paused", "applied, not observed"]
            {
                assert!(effects.contains(effect), "{effects}");
            }
            // The seed makes danso delete this pod.
            let output = latest(cluster.dir.path()).join("nodes/n3/stdout.log");
            assert!(std::fs::read_to_string(output).unwrap().contains("listening on"));
        }
    }
    assert_eq!(cluster.resources(), "");
}

#[test]
#[ignore = "nightly"]
fn what_a_killed_danso_leaves_in_a_cluster_is_removed() {
    let _turn = turn();
    let Some(cluster) = Cluster::new(&json!({"inject": 1})) else { return };
    let node = || cluster.states("raft-kv --id 2 ").join("");
    for signal in [Signal::SIGINT, Signal::SIGKILL] {
        let mut danso = cluster.start();
        for fault in ["partition", "pause"] {
            cluster.recorded(&format!("\"f\":\"{fault}\""));
        }
        let resources = cluster.resources();
        assert!(resources.contains("networkchaos.chaos-mesh.org/danso-"), "{resources}");
        assert!(node().contains('T'), "{}", node());
        cluster.here("danso doctor --clean").exits(0).says("its run goes on");
        kill(Pid::from_raw(danso.id().cast_signed()), signal).unwrap();
        danso.wait().unwrap();
        if signal == Signal::SIGKILL {
            assert_eq!(cluster.resources(), resources, "they end after their duration");
            let said = cluster.here("danso doctor --clean");
            said.exits(0).says("removed NetworkChaos danso-").says("continued db-1");
        }
        assert_eq!(cluster.resources(), "");
        assert!(!node().is_empty() && !node().contains('T'), "{signal}: {}", node());
        until("kubectl has ended", || cluster.states("kubectl").is_empty());
        std::fs::remove_dir_all(cluster.file("danso-runs")).unwrap();
    }
}

#[test]
#[ignore = "nightly"]
fn what_a_cluster_cannot_do_is_said_when_planning() {
    let _turn = turn();
    let config = json!({
        "share": false,
        "chaos": ["networkchaos", "stresschaos"],
        "daemons": ["worker-1"],
        "forbidden": ["delete pods"],
        "limits": {"memory": "64Mi"},
    });
    let Some(cluster) = Cluster::new(&config) else { return };
    for (fault, why) in [
        ("pause", "ignores SIGSTOP and SIGKILL from inside"),
        ("kill", "may not delete pods"),
        ("partition", "no chaos-daemon is ready on worker-2"),
        ("clock", "this cluster has no TimeChaos"),
        ("cpu", "no cpu limit"),
        ("power-failure", "neither Kubernetes nor Chaos Mesh"),
    ] {
        let said = cluster.here(&format!("danso plan cluster.toml --faults {fault}"));
        said.exits(254).says(&format!("{fault}: ")).says(why);
    }
    cluster.here("danso plan cluster.toml --faults auto").exits(0).says("left out");
    for (set, why) in [
        ("target.statefulset=dd", "\"dd\" not found"),
        ("target.nodes=4", "there are 3 such pods, and the test has 4 nodes"),
        ("target.container=web", "has no container `web`"),
        ("target.kubeconfig=none", "none"),
        ("client.port=8", "leave this one out"),
    ] {
        let said = cluster.here(&format!("danso plan cluster.toml --faults kill --set {set}"));
        said.exits(254).says(why);
    }
}

#[test]
#[ignore = "nightly"]
fn what_happens_to_pods_without_a_fault_is_recorded() {
    let _turn = turn();
    let Some(cluster) = Cluster::new(&json!({"deployment": true})) else { return };
    let text = std::fs::read_to_string(cluster.file("cluster.toml")).unwrap();
    let text = text.replace("statefulset = \"db\"", "selector = \"app=db\"");
    std::fs::write(cluster.file("cluster.toml"), text.split("[[fault]]").next().unwrap()).unwrap();
    let run = || {
        let mut danso = cluster.command(DANSO);
        danso.args(["run", "cluster.toml", "--time", "15s"]).stdout(Stdio::null()).spawn().unwrap()
    };
    let pods = || {
        let pods = cluster.kubectl("get pods -o name").out;
        pods.lines().map(|pod| pod.replace("pod/", "")).collect::<Vec<_>>()
    };
    let mut danso = run();
    cluster.recorded("\"load\"");
    for (what, why) in [("evict", "Evicted: low on memory"), ("probe", "failed liveness probe")] {
        cluster.happens(what, &pods()[0]);
        cluster.recorded(why);
    }
    assert_eq!(danso.wait().unwrap().code(), Some(0));
    std::fs::remove_dir_all(cluster.file("danso-runs")).unwrap();
    let mut danso = run();
    cluster.recorded("\"load\"");
    cluster.happens("crash", &pods()[0]);
    assert_eq!(danso.wait().unwrap().code(), Some(1), "a correct node keeps running");
    cluster.recorded("exit code 134 (Error)");
}

#[test]
#[ignore = "nightly"]
fn every_fault_of_chaos_mesh_is_accepted() {
    let _turn = turn();
    let Some(cluster) = Cluster::new(&json!({})) else { return };
    let faults = [
        "stop",
        "delay",
        "loss",
        "duplicate",
        "reorder",
        "corrupt",
        "bandwidth",
        "clock",
        "disk-error",
        "disk-slow",
        "read-only",
        "cpu",
        "memory",
    ];
    let args = |i: usize| match i {
        0 => "nodes=['n2'], for='1s', label='0', at=['1s'], ends-load=true".to_owned(),
        _ => format!("nodes=['n2'], for='100ms', label='{i}', after='{}'", i - 1),
    };
    let args: Vec<_> = (0..faults.len()).map(args).collect();
    let all: Vec<_> = faults.into_iter().zip(args.iter().map(String::as_str)).collect();
    // Clients connect to the pods directly.
    cluster.edit("port        = 7000", "address = \"10.244.0.{id}:7000\"\nvolume = \"/data/wal\"");
    cluster
        .run(180, &all)
        .exits(0)
        .says("1 of 13 faults took effect, 12 more applied, not observed");
    let effects = effects(&cluster, faults.len());
    assert!(effects[1].ends_with("address of a Service are not affected"), "{effects:?}");
    assert!(effects[7].contains("no clock was read"), "{effects:?}");
    let stored = results(&latest(cluster.dir.path()));
    assert_eq!([0, 1].map(|i| stored["faults"][i]["only_applied"] == true), [false, true]);
    assert_eq!(cluster.resources(), "");
}

#[test]
#[ignore = "nightly"]
fn an_action_is_performed_for_a_pod() {
    let _turn = turn();
    let Some(cluster) = Cluster::new(&json!({"chaos": []})) else { return };
    cluster.edit("[target]", "[actions.name]\nrun = 'run echo {pod}'\n[target]");
    cluster.run(3, &[("action", "nodes=['n2'], at=['500ms'], for='500ms'")]).exits(0);
    assert_eq!(effects(&cluster, 1), ["succeeded on n2: db-1"]);
}
