"""What Chaos Mesh does with its resources. Partitions and losses of packets are real, and so are
pods that fail; of other faults only the reported state is simulated.

As in its source, missing pods are skipped, a fault is applied once and then reported as injected
whatever happens to its pods, and a resource that cannot be applied remains until it is forced."""

import re
import signal
import threading
import time

from pods import run
from world import now

PLURALS = {
    "networkchaos": "NetworkChaos",
    "podchaos": "PodChaos",
    "timechaos": "TimeChaos",
    "iochaos": "IOChaos",
    "stresschaos": "StressChaos",
}
FORCED = ("chaos-mesh.chaos-mesh.org/cleanFinalizer", "forced")
UNITS = {"ns": 1e-9, "us": 1e-6, "µs": 1e-6, "ms": 1e-3, "s": 1, "m": 60, "h": 3600}


def seconds(span):
    parts = re.findall(r"([0-9.]+)(ns|us|µs|ms|s|m|h)", span)
    return sum(float(number) * UNITS[unit] for number, unit in parts)


class Mesh:
    def __init__(self, cluster):
        self.cluster, self.world = cluster, cluster.world

    def begin(self, plural, thing):
        thing["metadata"]["finalizers"] = ["chaos-mesh/records"]
        thing["status"] = {"experiment": {}}
        threading.Thread(target=self.carry_out, args=(plural, thing), daemon=True).start()

    def select(self, selector):
        names = [name for of in selector.get("pods", {}).values() for name in of]
        names = [name for name in names if name not in self.cluster.config["skipped"]]
        return [pod for pod in map(self.cluster.named, names) if pod and pod.main]

    def carry_out(self, plural, thing):
        spec, meta = thing["spec"], thing["metadata"]
        end = time.time() + seconds(spec["duration"]) if "duration" in spec else None
        ends = {".": self.select(spec["selector"])}
        if "target" in spec:
            ends[".Target"] = self.select(spec["target"]["selector"])
        chosen = [(key, pod) for key, pods in ends.items() for pod in pods]
        self.report(plural, thing, chosen, False)
        time.sleep(self.cluster.config["inject"])
        # IOChaos replaces a mount, so it fails for any other path.
        mounts = [mount["mountPath"] for _, pod in chosen for mount in pod.container["volumeMounts"]]
        if plural in self.cluster.config["broken"] or (plural == "iochaos" and spec["volumePath"] not in mounts):
            self.report(plural, thing, chosen, False, "the daemon cannot apply it")
            while "deletionTimestamp" not in meta or FORCED not in meta.get("annotations", {}).items():
                time.sleep(0.02)
            self.world.remove(plural, thing)
            return
        images = {pod: pod.container["image"] for _, pod in chosen}
        if chosen:
            self.apply(spec, meta["name"], ends, True, images)
            self.report(plural, thing, chosen, True)
        while "deletionTimestamp" not in meta and (end is None or time.time() < end):
            time.sleep(0.02)
        if chosen:
            time.sleep(self.cluster.config["inject"] / 2)
            self.apply(spec, meta["name"], ends, False, images)
            self.report(plural, thing, chosen, False)
        while "deletionTimestamp" not in meta:
            time.sleep(0.02)
        self.world.remove(plural, thing)

    def report(self, plural, thing, chosen, injected, error=None):
        """Updates the status as the controller does."""
        word = {True: "True", False: "False"}
        event = {"type": "Succeeded", "operation": "Apply", "timestamp": now()}
        records = [
            {
                "id": f"{pod.thing['metadata']['namespace']}/{pod.name}",
                "selectorKey": key,
                "phase": "Injected" if injected else "Not Injected",
                "injectedCount": int(injected),
                "recoveredCount": 0,
                "events": [event] if injected else [],
            }
            for key, pod in chosen
        ]
        for record in records if error else []:
            failed = event | {"type": "Failed", "message": error}
            record |= {"phase": "Not Injected/Wait", "events": [failed]}
        states = {
            "Selected": bool(chosen),
            "AllInjected": bool(chosen) and injected,
            "AllRecovered": bool(chosen) and not injected,
            "Paused": False,
        }
        with self.world.changed:
            thing["status"] = {
                "conditions": [{"type": t, "status": word[s]} for t, s in states.items()],
                "experiment": {"desiredPhase": "Run", "containerRecords": records},
            }
            self.world.update(plural, thing)

    def apply(self, spec, name, ends, on, images):
        action = spec.get("action")
        if action == "pod-failure":
            for pod in ends["."]:
                pod.set_image("pause:1" if on else images[pod])
        if action == "container-kill" and on:
            for pod in ends["."]:
                pod.signal(signal.SIGKILL)
        if action not in ("partition", "loss"):
            return
        share = int(float(spec.get("loss", {}).get("loss", "100")) * 100)
        sometimes = f"numgen random mod 10000 < {share} " if share < 10_000 else ""
        for here, there, way in ((".", ".Target", "to"), (".Target", ".", "from")):
            others = ", ".join(pod.ip for pod in ends.get(there, []))
            out = spec.get("direction", "to") in (way, "both")
            into = spec.get("direction", "to") != way
            for pod in ends.get(here, []):
                table = "chaos_" + re.sub("[^a-z0-9]", "_", name)
                rules = f"add table inet {table}\ndelete table inet {table}\n"
                if on:
                    rules += f"add table inet {table}\n"
                    for hook, wanted, side in (("output", out, "daddr"), ("input", into, "saddr")):
                        if wanted:
                            chain = f"{{ type filter hook {hook} priority 0 ; }}"
                            rules += f"add chain inet {table} {hook} {chain}\n"
                            rules += f"add rule inet {table} {hook} ip {side} {{ {others} }} "
                            rules += f"{sometimes}counter drop\n"
                if not pod.gone:
                    run("nsenter", "-t", pod.sandbox.pid, "-n", "nft", "-f", "-", text=rules)
