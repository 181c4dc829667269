"""What a StatefulSet or a Deployment, its pods and their kubelet do. Each pod has namespaces of its
own, and its container is a real process in them."""

import ctypes
import os
import random
import signal
import socket
import subprocess
import threading
import time

from world import now

LIBC = ctypes.CDLL(None, use_errno=True)
CLONE_NEWNET = 0x40000000
IMAGE = "db:1"
# The kubelet gives a container at least this many seconds after SIGTERM.
MINIMUM_GRACE = 2
# Runs a program in the namespaces of a process. `nsenter` would stop when the program is stopped.
ENTER = """
import ctypes, os, sys
spaces = [os.open(f"/proc/{sys.argv[1]}/ns/{name}", os.O_RDONLY) for name in ("net", "pid", "mnt")]
for space in spaces:
    if ctypes.CDLL(None).setns(space, 0):
        sys.exit(f"namespace {space} cannot be entered")
program = os.fork()
if not program:
    os.execvp(sys.argv[2], sys.argv[2:])
code = os.waitstatus_to_exitcode(os.waitpid(program, 0)[1])
sys.exit(code if code >= 0 else 128 - code)
"""


def run(*words, text=None):
    done = subprocess.run([str(w) for w in words], input=text, capture_output=True, text=True)
    if done.returncode:
        print("failed:", words, done.stderr, flush=True)
    return done.returncode == 0


def child(process):
    """The only child of a process, once there is one; nothing if the process ends before that."""
    while process.poll() is None:
        try:
            with open(f"/proc/{process.pid}/task/{process.pid}/children") as children:
                found = children.read().split()
        except OSError:
            continue
        if found:
            return int(found[0])
        time.sleep(0.005)
    return None


class Pod:
    def __init__(self, cluster, slot, name):
        self.cluster, self.slot, self.name = cluster, slot, name
        self.ip = f"10.244.0.{slot + 1}"
        self.gone = self.leaves = False
        self.exited = threading.Event()
        self.events = cluster.config["events"]
        self.sandbox = self.main = None
        self.lines, self.printed = [], threading.Condition()
        config = cluster.config
        kind = "ReplicaSet" if config["deployment"] else "StatefulSet"
        limits = {"limits": config["limits"]} if config["limits"] else {}
        self.thing = {
            "apiVersion": "v1",
            "kind": "Pod",
            "metadata": {
                "name": name,
                "labels": {"app": "db"},
                "ownerReferences": [{"apiVersion": "apps/v1", "kind": kind, "name": "db"}],
            },
            "spec": {
                "nodeName": f"worker-{slot % 2 + 1}",
                "hostNetwork": config["host-network"],
                "shareProcessNamespace": config["share"],
                "containers": [
                    {
                        "name": "db",
                        "image": IMAGE,
                        "resources": limits,
                        "volumeMounts": [{"name": "data", "mountPath": "/data"}],
                    }
                ],
                "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": name}}],
            },
            "status": {"phase": "Pending"},
        }
        self.container = self.thing["spec"]["containers"][0]
        if config["probe"]:
            self.container["livenessProbe"] = {"tcpSocket": {"port": 7000}}

    def start(self):
        if self.cluster.world.create("pods", self.thing):
            threading.Thread(target=self.live, daemon=True).start()

    def live(self):
        time.sleep(self.cluster.config["start"])
        if self.gone:
            return
        self.isolate()
        status = {"name": "db", "image": IMAGE, "restartCount": 0, "lastState": {}}
        self.thing["status"] |= {"podIP": self.ip, "containerStatuses": [status]}
        backoff = 0.3
        while not self.gone and not self.leaves:
            image = self.container["image"]
            self.lines, self.exited = [], threading.Event()
            process = self.launch()
            begun = now()
            self.thing["status"]["phase"] = "Running"
            status |= {"ready": True, "state": {"running": {"startedAt": begun}}}
            self.cluster.world.update("pods", self.thing)
            for line in process.stdout:
                with self.printed:
                    self.lines.append((time.time(), line))
                    self.printed.notify_all()
            code = process.wait()
            code = 128 - code if code < 0 else code
            reason = "Completed" if code == 0 else "Error"
            if image != IMAGE:
                code, reason = 128, "StartError"
            ended = {"exitCode": code, "reason": reason, "startedAt": begun, "finishedAt": now()}
            if not self.gone:
                status |= {"ready": False, "state": {"terminated": ended}}
                self.cluster.world.update("pods", self.thing)
            self.exited.set()
            # The first restart is immediate; before each later one the kubelet waits longer.
            end, backoff = time.time() + backoff, max(10, backoff * 2)
            while time.time() < end and not self.gone:
                time.sleep(0.02)
            status["lastState"] = {"terminated": ended}
            status["restartCount"] += 1

    def isolate(self):
        """Creates the pod's namespaces, which outlive its containers."""
        share = ["--pid", "--fork", "--mount-proc"] if self.cluster.config["share"] else []
        hold = ["unshare", "--net", "--kill-child", *share, "sleep", "infinity"]
        if not share:
            hold.remove("--kill-child")
        self.sandbox = subprocess.Popen(hold)
        ours = os.readlink("/proc/self/ns/net")
        while os.readlink(f"/proc/{self.sandbox.pid}/ns/net") == ours:
            time.sleep(0.002)
        link = f"v{self.slot}-{random.randrange(1 << 20):x}"
        run("ip", "link", "add", link, "type", "veth", "peer", "name", "eth0", "netns", self.sandbox.pid)
        run("ip", "link", "set", link, "master", "br0", "up")
        up = f"ip addr add {self.ip}/24 dev eth0; ip link set eth0 up; ip link set lo up"
        run("nsenter", "-t", self.sandbox.pid, "-n", "sh", "-c", up)

    def launch(self):
        """Starts the container; its first process has pid 1 unless the pod shares its namespace."""
        words = self.cluster.command(self.slot)
        if self.container["image"] != IMAGE:
            # The pod's `command` does not exist in another image.
            words = ["false"]
        if self.cluster.config["share"]:
            inside = ["python3", "-c", ENTER, str(child(self.sandbox))]
        else:
            inside = ["nsenter", "-t", str(self.sandbox.pid), "-n", "unshare", "--pid", "--fork"]
            inside += ["--kill-child", "--mount-proc"]
        output = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        process = subprocess.Popen([*inside, *words], **output)
        self.main = child(process)
        return process

    def signal(self, number):
        if self.main and not self.exited.is_set():
            try:
                os.kill(self.main, number)
            except ProcessLookupError:
                pass

    def terminate(self):
        """Ends the container as the kubelet does."""
        main, exited = self.main, self.exited
        self.signal(signal.SIGTERM)
        if main and not exited.wait(MINIMUM_GRACE):
            self.signal(signal.SIGKILL)
            exited.wait(MINIMUM_GRACE)

    def delete(self, grace):
        """Without a grace period the API removes the pod at once, but its container gets SIGTERM too."""
        self.leaves = True
        if grace:
            self.thing["metadata"]["deletionTimestamp"] = now()
            self.cluster.world.update("pods", self.thing)
        else:
            self.cluster.world.remove("pods", self.thing)
        self.terminate()
        self.gone = True
        self.signal(signal.SIGKILL)
        self.end_sandbox()
        self.cluster.world.remove("pods", self.thing)

    def set_image(self, image):
        """The kubelet ends a container whose image was changed, but not at once."""
        self.container["image"] = image
        self.cluster.world.update("pods", self.thing)
        if image != IMAGE:
            threading.Timer(self.cluster.config["react"], self.terminate).start()

    def end_sandbox(self):
        if self.sandbox:
            self.sandbox.kill()
            self.sandbox.wait()

    def evict(self):
        """What the kubelet does when its machine lacks memory: the pod remains, but has failed."""
        self.gone = True
        self.thing["status"] = {"phase": "Failed", "reason": "Evicted", "message": "low on memory"}
        self.cluster.world.update("pods", self.thing)
        self.signal(signal.SIGKILL)

    def fail_probe(self, container="db"):
        """What the kubelet does when a liveness probe fails. It limits the events of each pod."""
        about = {"kind": "Pod", "uid": self.thing["metadata"]["uid"]}
        event = {
            "apiVersion": "v1",
            "kind": "Event",
            "metadata": {"name": f"{self.name}.{time.time_ns():x}"},
            "involvedObject": about | {"fieldPath": f"spec.containers{{{container}}}"},
            "reason": "Killing",
            "message": f"Container {container} failed liveness probe, will be restarted",
            "lastTimestamp": now(),
        }
        if self.events > 0:
            self.events -= 1
            self.cluster.world.create("events", event)
        if container == "db":
            self.signal(signal.SIGKILL)

    def execute(self, words, **streams):
        """Starts a process inside the container."""
        if words == ["uname", "-m"]:
            words = ["echo", self.cluster.config["processor"]]
        inside = ["nsenter", "-t", str(self.main), "-n", "-p", "-m", *words]
        return subprocess.Popen(inside, **streams)

    def connect(self, port):
        """A connection to a port of the pod's own loopback address."""
        ours, theirs = (os.open(f"/proc/{p}/ns/net", os.O_RDONLY) for p in ("thread-self", self.sandbox.pid))
        try:
            if LIBC.setns(theirs, CLONE_NEWNET):
                raise OSError("no network namespace")
            try:
                return socket.create_connection(("127.0.0.1", port), timeout=5)
            finally:
                LIBC.setns(ours, CLONE_NEWNET)
        finally:
            os.close(ours)
            os.close(theirs)


class Cluster:
    """Replaces pods that are gone or have failed."""

    def __init__(self, world, config, folder):
        self.world, self.config, self.folder = world, config, folder
        self.pods = {}
        run("ip", "link", "set", "lo", "up")
        run("ip", "link", "add", "br0", "type", "bridge")
        run("ip", "addr", "add", "10.244.0.254/24", "dev", "br0")
        run("ip", "link", "set", "br0", "up")
        threading.Thread(target=self.replace, daemon=True).start()

    def command(self, slot):
        peers = (f"{i + 1}=10.244.0.{i + 1}:7000" for i in range(self.config["replicas"]))
        data = self.folder / "volumes" / str(slot)
        data.mkdir(parents=True, exist_ok=True)
        names = {"{id}": str(slot + 1), "{peers}": ",".join(peers), "{data}": str(data)}
        words = self.config["command"]
        for name, value in names.items():
            words = [word.replace(name, value) for word in words]
        return words

    def replace(self):
        while True:
            for slot in range(self.config["replicas"]):
                pod = self.pods.get(slot)
                if pod and pod.thing["status"]["phase"] == "Failed":
                    pod.delete(0)
                if not pod or self.world.get("pods", pod.name) is not pod.thing:
                    suffix = f"{random.randrange(1 << 20):05x}" if self.config["deployment"] else slot
                    self.pods[slot] = Pod(self, slot, f"db-{suffix}")
                    self.pods[slot].start()
            time.sleep(0.05)

    def named(self, name):
        found = (p for p in self.pods.values() if p.name == name)
        return next((p for p in found if self.world.get("pods", name) is p.thing), None)
