//! A real API server, kubelet and container runtime, started by `ci/machines/kubernetes/cluster-up`.
//! danso has only the role that its documentation lists. There is no Chaos Mesh: one test does
//! its part.
//!
//! The cluster is Kubernetes 1.34 with containerd, on one machine. It needs cgroup v1, which hosted
//! runners lack, so the scheduled workflow does not run these tests.
//!
//! No test covers the controller and daemon of Chaos Mesh, clusters with several machines, or
//! managed clusters. The mock of Chaos Mesh and the manual's statements about it follow its source
//! code. The resources pass strict validation against its definitions, and the role allows their
//! forced removal, but no test covers that either.

use std::path::Path;
use std::process::Command;

use danso_testing::lock::Lock;
use danso_testing::require;
use danso_testing::wait::until;
use serde_json::{Value, json};

use super::{Cluster, Server, effects, examples, is_installed, notes};
use crate::harness::{DANSO, Ran, latest, project, turn};

/// Programs that `cluster-up` requires.
const REQUIRED: [&str; 7] = ["micromamba", "apt-get", "openssl", "ip", "nft", "unshare", "nsenter"];
/// The command of a node, as in `cluster-up`.
const NODE: &str = "danso node raft-kv --id $((${HOSTNAME##*-} + 1)) --listen 0.0.0.0:7000 --seed 7 \
                    --data /data --peers 1=10.96.1.10:7000,2=10.96.1.11:7000,3=10.96.1.12:7000";
const KILL: (&str, &str) = ("kill", "nodes=['n1'], at=['1s'], for='1s'");

fn cluster_up() -> Command {
    Command::new(project().join("ci/machines/kubernetes/cluster-up"))
}

/// Runs a test on a new cluster. One of them is enough load for a machine.
fn with_cluster(test: impl FnOnce(&Cluster)) {
    require!(nix::unistd::geteuid().is_root(), "root: run the tests with sudo");
    require!(
        Path::new("/sys/fs/cgroup/memory/tasks").exists(),
        "cgroup v1: boot with systemd.unified_cgroup_hierarchy=0"
    );
    for name in REQUIRED {
        require!(is_installed(name), "{name}: install it");
    }
    let _locks = (Lock::acquire("kubernetes"), turn());
    Ran::new(&cluster_up().arg("install").output().unwrap()).exits(0);
    let cluster = Cluster { dir: examples(), server: Server::Real };
    let started = Ran::new(&cluster.cluster_up("up").arg(DANSO).output().unwrap());
    std::fs::write(cluster.file("server.log"), &started.exits(0).err).unwrap();
    test(&cluster);
}

impl Cluster {
    /// `cluster-up` for this cluster.
    pub(super) fn cluster_up(&self, verb: &str) -> Command {
        let mut command = cluster_up();
        command.arg(verb).arg(self.dir.path());
        command
    }

    /// Runs `kubectl` with all rights.
    fn admin(&self, words: &str) -> Ran {
        self.here(&format!("kubectl --kubeconfig admin.conf {words}"))
    }

    /// Runs `kubectl` with all rights and this input, as `input.json`.
    #[track_caller]
    fn send(&self, words: &str, input: &Value) {
        std::fs::write(self.file("input.json"), input.to_string()).unwrap();
        self.admin(words).exits(0);
    }

    /// Changes the spec of all pods.
    fn patch(&self, spec: &Value) {
        let patch = json!({"spec": {"template": {"spec": spec}}});
        self.send("patch statefulset db --patch-file input.json", &patch);
        // kubectl may mistake a new pod for the old one of that name, and then never stops waiting.
        self.admin("delete pods -l app=db --grace-period=1 --wait=false").exits(0);
        self.admin("rollout status statefulset/db --timeout=5m").exits(0);
    }

    /// Whether the volume of the first node has this file.
    fn has_stored(&self, name: &str) -> bool {
        self.file("state/lib/volumes/db-0").join(name).exists()
    }

    fn report(&self) -> String {
        std::fs::read_to_string(latest(self.dir.path()).join("report.html")).unwrap()
    }
}

/// A container that runs a script.
fn container(name: &str, script: &str) -> Value {
    let command = ["sh", "-c", script];
    json!({"name": name, "image": "localhost/node:1", "imagePullPolicy": "Never", "command": command})
}

#[test]
#[ignore = "nightly"]
fn kill_is_a_crash_or_says_that_it_is_not() {
    with_cluster(|cluster| {
        let hook = json!({"preStop": {"exec": {"command": ["touch", "/data/hook"]}}});
        // Only in the first container: the kubelet may start another before the pod is deleted.
        let trap = "mkdir /data/first && trap 'touch /data/terminated; exit' TERM";
        let script = format!("{trap}; printf 'a \\377 z\\n'; {NODE} & wait");
        let node = json!({"name": "db", "args": [script], "lifecycle": hook});
        cluster.patch(&json!({"containers": [node, container("side", "exec sleep 1d")]}));
        let pause = ("pause", "nodes=['n2'], at=['1s'], for='1s'");
        cluster.run(15, &[KILL, pause]).exits(0).says("2 of 2 faults took effect");
        assert!(effects(cluster, 2)[0].ends_with("killed with SIGKILL"));
        assert!(cluster.has_stored("first") && !cluster.has_stored("terminated"));
        let output = latest(cluster.dir.path()).join("nodes/n1/stdout.log");
        let output = std::fs::read_to_string(output).unwrap();
        assert_eq!(output.matches("a \u{fffd} z\n").count(), 1, "{output}");
        assert!(output.contains("listening on"), "{output}");

        // The program has pid 1.
        let node = json!({"name": "db", "args": [format!("exec {NODE}")]});
        cluster.patch(&json!({"shareProcessNamespace": false, "containers": [node]}));
        cluster.admin("exec db-0 -c db -- rm -f /data/hook").exits(0);
        let no_crash = "deletes the pod, which is SIGTERM, not a crash";
        cluster.here("danso plan cluster.toml --faults kill").exits(0).says(no_crash);
        cluster.run(15, &[KILL]).exits(0).says("(pod db-0) deleted (SIGTERM, not a crash)");
        assert!(cluster.has_stored("hook") && cluster.report().contains(no_crash));
    });
}

#[test]
#[ignore = "nightly"]
fn only_a_crash_is_an_anomaly() {
    with_cluster(|cluster| {
        let eviction =
            json!({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "db-2"}});
        let evict = "create --raw /api/v1/namespaces/shop/pods/db-2/eviction -f input.json";
        cluster.run_while(20, || cluster.send(evict, &eviction)).exits(0);
        cluster.recorded("Kubernetes ended its pod: EvictionByEvictionAPI");

        // The kubelet's event about another container does not excuse the node.
        let mut side = container("side", "exec sleep 1d");
        let probe = |probe: &str| {
            let command = ["sh", "-c", probe];
            json!({"exec": {"command": command}, "periodSeconds": 2, "timeoutSeconds": 10})
        };
        side["livenessProbe"] = probe("! [ -e /fail ]");
        let spec =
            json!({"terminationGracePeriodSeconds": 2, "containers": [{"name": "db"}, side]});
        cluster.patch(&spec);
        cluster.admin("exec db-0 -c side -- touch /fail").exits(0);
        until("the other container is restarted", || {
            cluster.admin("get events").out.contains("Container side failed liveness probe")
        });
        let abort = || drop(cluster.admin("exec db-0 -c db -- killall -ABRT danso"));
        cluster.run_while(15, abort).exits(1).says("node-crashed").says("exit code 134");

        // These containers use up the events that the kubelet sends about a pod.
        let init: Vec<_> = (0..8).map(|i| container(&format!("init-{i}"), "true")).collect();
        let probe = probe("! grep -q ') T ' /proc/$(pidof danso)/stat");
        let containers = json!([{"name": "db", "livenessProbe": probe}]);
        cluster.patch(&json!({"initContainers": init, "containers": containers}));
        let paused = cluster.run(25, &[("pause", "nodes=['n1'], at=['1s'], for='20s'")]);
        paused.exits(0).says("the container of n1 ended meanwhile");
        cluster.recorded("exit code 137");
    });
}

#[test]
#[ignore = "nightly"]
fn drawn_faults_take_effect_and_problems_of_forwarding_are_explained() {
    with_cluster(|cluster| {
        let drawn = "danso run cluster.toml --time 40s --faults kill,pause --seed 1";
        cluster.here(drawn).exits(0).says("killed with SIGKILL").says("in its container) paused");

        let stall = || assert!(cluster.cluster_up("stall").arg("7").status().unwrap().success());
        let outage = "the API server did not answer for about";
        cluster.run_while(25, stall).exits(0).says(outage);
        assert!(cluster.report().contains(outage));

        cluster.edit("port        = 7000", "port = 7001\nready-timeout = \"10s\"");
        cluster.run(5, &[]).exits(255).says("kubectl port-forward reported: ");
    });
}

/// Does to `db-0` what the controller of Chaos Mesh does for the next `PodChaos`.
fn fail_pod(cluster: &Cluster) {
    let resource = || cluster.admin("get podchaos -o name").out.trim().to_owned();
    until("a resource is created", || !resource().is_empty());
    let patch = format!("patch {} --type merge --patch-file input.json", resource());
    cluster.admin("set image pod/db-0 db=localhost/pause:1").exits(0);
    let status = json!({
        "conditions": [{"type": "AllInjected", "status": "True"}],
        "experiment": {"containerRecords": [{"id": "shop/db-0", "phase": "Injected"}]},
    });
    let finalizers = json!({"finalizers": ["chaos-mesh/records"]});
    cluster.send(&patch, &json!({"metadata": finalizers, "status": status}));
    until("it is deleted", || cluster.admin("get podchaos -o json").out.contains("deletionTime"));
    cluster.admin("set image pod/db-0 db=localhost/node:1").exits(0);
    cluster.send(&patch, &json!({"metadata": {"finalizers": null}}));
}

#[test]
#[ignore = "nightly"]
fn a_stop_begins_when_the_kubelet_has_ended_the_container() {
    with_cluster(|cluster| {
        let anything = json!({"type": "object", "x-kubernetes-preserve-unknown-fields": true});
        let schema = json!({"openAPIV3Schema": anything});
        let definition = json!({
            "apiVersion": "apiextensions.k8s.io/v1",
            "kind": "CustomResourceDefinition",
            "metadata": {"name": "podchaos.chaos-mesh.org"},
            "spec": {
                "group": "chaos-mesh.org",
                "scope": "Namespaced",
                "names": {"kind": "PodChaos", "plural": "podchaos"},
                "versions": [{"name": "v1alpha1", "served": true, "storage": true, "schema": schema}],
            },
        });
        cluster.send("create -f input.json", &definition);
        let slow = format!("trap 'sleep 6; touch /data/ended; exit' TERM; {NODE} & wait");
        cluster.patch(&json!({"containers": [{"name": "db", "args": [slow]}]}));
        std::thread::scope(|scope| {
            scope.spawn(|| fail_pod(cluster));
            let stop = ("stop", "nodes=['n1'], at=['1s'], for='2s'");
            cluster.run(25, &[stop]).exits(0).says("1 of 1 faults took effect");
        });
        assert!(cluster.has_stored("ended"));
        assert_eq!(notes(cluster), ["node-down n1", "stop n1", "node-up n1", "heal n1"]);
    });
}

#[test]
#[ignore = "nightly"]
fn danso_runs_inside_the_cluster_as_a_job() {
    with_cluster(|cluster| {
        cluster.edit("port        = 7000", "address = \"10.96.1.1{index}:7000\"");
        cluster.edit("kubeconfig  = \"kubeconfig\"", "namespace = \"shop\"");
        cluster.admin("create configmap test --from-file cluster.toml").exits(0);
        let kubectl = cluster.here("command -v kubectl").exits(0).out.trim().to_owned();
        let script = "mkdir -p /tmp && danso run /test/cluster.toml --time 20s --faults kill --seed 1 --verbose";
        let mut danso = container("danso", script);
        danso["volumeMounts"] = json!([
            {"name": "test", "mountPath": "/test"},
            {"name": "kubectl", "mountPath": "/bin/kubectl", "readOnly": true},
        ]);
        let volumes = json!([
            {"name": "test", "configMap": {"name": "test"}},
            {"name": "kubectl", "hostPath": {"path": kubectl}},
        ]);
        let pod = json!({
            "serviceAccountName": "danso",
            "restartPolicy": "Never",
            "containers": [danso],
            "volumes": volumes,
        });
        let spec = json!({"backoffLimit": 0, "template": {"spec": pod}});
        let job = json!({"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "danso"}, "spec": spec});
        cluster.send("create -f input.json", &job);
        let ended =
            "wait job/danso --for 'jsonpath={.status.conditions[0].status}=True' --timeout 5m";
        cluster.admin(ended).exits(0);
        cluster.admin("logs job/danso").says("killed with SIGKILL").says("verdict     valid");
        assert_eq!(cluster.admin("get job danso -o jsonpath={.status.succeeded}").out, "1");
    });
}

#[test]
#[ignore = "nightly"]
fn an_indexed_job_hunts_in_shards() {
    with_cluster(|cluster| {
        let results = cluster.file("results");
        std::fs::create_dir_all(results.join("tests")).unwrap();
        let test =
            "faults = 'kill,pause'\nload = { time = '4s', rate = 30 }\ntarget.kind = 'raft-kv'\n";
        std::fs::write(results.join("tests/kv.toml"), test).unwrap();
        // This cluster has one image, which lacks /tmp, and no storage class.
        let job =
            std::fs::read_to_string(project().join("harness/cli/templates/kubernetes-job.yml"))
                .unwrap()
                .replace(
                    "image: my-tests:1",
                    "image: localhost/node:1\n          workingDir: /results/tests",
                )
                .replace("- |\n", "- |\n              mkdir -p /tmp\n")
                .replace(
                    "persistentVolumeClaim: { claimName: danso }",
                    &format!("hostPath: {{ path: {} }}", results.display()),
                )
                .replace(r#"cpu: "2""#, "cpu: 100m")
                .replace("30m", "90s");
        std::fs::write(cluster.file("danso-job.yml"), &job).unwrap();
        for words in job.lines().filter_map(|line| line.strip_prefix("#     kubectl ")) {
            let ran = cluster.admin(words);
            assert_eq!(
                ran.code,
                Some(0),
                "{}{}",
                ran.err,
                cluster.admin("logs job/danso-report").out
            );
        }
        cluster.admin("logs job/danso-report").says("shard 4/4").says("4 passed");
        assert!(results.join("report/junit.xml").is_file() && results.join("corpus/kv").is_dir());
    });
}
