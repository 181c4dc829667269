"""A stand-in for the API server of a Kubernetes cluster with Chaos Mesh, on the loopback address of
the network namespace it runs in. `stand_in.py FOLDER CONFIG` writes `FOLDER/kubeconfig` when it is
ready. It rejects every request that the real API would not accept, and ends with its input.

`kubectl create --raw /stand-in/ACTION/POD` does to a pod what happens in clusters: `evict`, `probe`
(a liveness probe fails), `sidecar` (that of another container fails), `crash` (SIGABRT), `kill`.
"""

import calendar
import http.server
import json
import pathlib
import re
import secrets
import signal
import socket
import sys
import threading
import time
import urllib.parse

import chaos
import pods
import schema
import spdy
import tls
import world

PORT = 6443
CONFIG = {
    "replicas": 3,
    "command": ["sleep", "infinity"],
    "share": True,  # whether the containers of a pod share their process namespace
    "deployment": False,  # whether pods have new names when they are replaced
    "limits": {"cpu": "1", "memory": "256Mi"},
    "chaos": list(chaos.PLURALS),  # the installed resources of Chaos Mesh
    "daemons": ["worker-1", "worker-2"],  # the machines with a chaos-daemon
    "forbidden": [],  # such as "delete pods"
    "webhook": True,  # whether Chaos Mesh's controller answers
    "broken": [],  # the resources of Chaos Mesh that its daemon cannot apply
    "skipped": [],  # the pods that Chaos Mesh does not find
    "runtime": "containerd",  # the container runtime that its daemons expect
    "processor": "x86_64",
    "host-network": False,  # only the spec of the pods says so
    "probe": False,  # whether the container has a liveness probe
    "events": 25,  # how many more events the kubelet sends about each pod
    "react": 0.5,  # seconds until the kubelet ends a container whose image was changed
    "start": 0.4,  # seconds until the container of a new pod starts
    "inject": 0.3,  # seconds until a fault is in force
    "watch": 4,  # seconds until a watch ends
    "token": 4,  # seconds until a token is replaced; it expires after as many again
    "throttle": 25,  # one of this many requests is refused with 429
}
KUBECONFIG = """apiVersion: v1
kind: Config
current-context: stand-in
contexts: [{{name: stand-in, context: {{cluster: stand-in, user: tester, namespace: shop}}}}]
clusters:
- name: stand-in
  cluster: {{server: "https://127.0.0.1:{port}", certificate-authority: {cert}}}
users:
- name: tester
  user:
    exec:
      apiVersion: client.authentication.k8s.io/v1beta1
      command: cat
      args: [{credential}]
      interactiveMode: Never
"""
RESOURCES = {
    "/api/v1": ["pods", "pods/log", "pods/exec", "pods/portforward", "events"],
    "/apis/apps/v1": ["statefulsets"],
    "/apis/chaos-mesh.org/v1alpha1": list(chaos.PLURALS),
}
KINDS = {"pods": "Pod", "events": "Event", "statefulsets": "StatefulSet", **chaos.PLURALS}
# The parameters of requests by verb, as far as danso may use them.
PARAMETERS = {
    "list": {"labelSelector", "fieldSelector", "limit", "resourceVersion"},
    "watch": {"watch", "labelSelector", "resourceVersion", "timeoutSeconds"},
    "log": {"container", "follow", "sinceSeconds", "sinceTime", "timestamps"},
    "create": {"dryRun", "fieldValidation"},
    "get": set(),
    "delete": set(),
    "patch": {"fieldManager"},
}


class Refused(Exception):
    def __init__(self, code, reason, message):
        super().__init__(message)
        self.code, self.reason = code, reason


class Api:
    def __init__(self, folder, config):
        self.folder, self.config = folder, config
        self.world = world.World()
        self.cluster = pods.Cluster(self.world, config, folder)
        self.mesh = chaos.Mesh(self.cluster)
        self.requests = self.watches = 0
        self.tokens = []
        spec = {"replicas": config["replicas"], "selector": {"matchLabels": {"app": "db"}}}
        if not config["deployment"]:
            self.world.create("statefulsets", {"metadata": {"name": "db"}, "spec": spec})
        threading.Thread(target=self.renew, daemon=True).start()

    def renew(self):
        while True:
            # kubectl gives up if a token expires between reading and using it.
            self.tokens = [secrets.token_hex(8), *self.tokens[:1]]
            credential = {
                "apiVersion": "client.authentication.k8s.io/v1beta1",
                "kind": "ExecCredential",
                "status": {"token": self.tokens[0]},
            }
            fresh = self.folder / "credential.new"
            fresh.write_text(json.dumps(credential))
            fresh.rename(self.folder / "credential")
            time.sleep(self.config["token"])


def selected(query):
    """Whether an object has the labels and fields that a query asks for."""
    labels = [pair.split("=") for pair in query.get("labelSelector", "").split(",") if pair]
    fields = [pair.split("=") for pair in query.get("fieldSelector", "").split(",") if pair]

    def fits(thing):
        own = thing["metadata"].get("labels", {})
        values = {
            "involvedObject.uid": thing.get("involvedObject", {}).get("uid"),
            "reason": thing.get("reason"),
        }
        if any(name not in values for name, _ in fields):
            raise Refused(400, "BadRequest", f"field label not supported: {fields}")
        return all(own.get(n) == v for n, v in labels) and all(values[n] == v for n, v in fields)

    return fits


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def setup(self):
        self.request.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.connection = tls.Connection(self.request, self.server.context)
        self.rfile = tls.io.BufferedReader(self.connection, 65_536)
        self.wfile = self.connection

    def finish(self):
        self.connection.end()

    def log_message(self, *words):
        pass

    def respond(self, code, thing, headers=()):
        body = thing if isinstance(thing, bytes) else json.dumps(thing).encode()
        print(f"{self.command} {self.path} {code} {body[:300] if code >= 400 else ''}", flush=True)
        self.send_response(code)
        for name, value in [*headers, ("Content-Type", "application/json"), ("Content-Length", len(body))]:
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def serve(self):
        self.api = self.server.api
        url = urllib.parse.urlsplit(self.path)
        pairs = urllib.parse.parse_qsl(url.query, keep_blank_values=True)
        self.query = dict(pairs)
        text = self.body()
        try:
            self.check(url.path)
            self.route(url.path, json.loads(text) if text else {}, pairs)
        except Refused as refused:
            status = {"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Failure"}
            status |= {"message": str(refused), "reason": refused.reason, "code": refused.code}
            retry = [("Retry-After", "1")] if refused.code == 429 else []
            self.respond(refused.code, status, retry)

    def body(self):
        if self.headers.get("Transfer-Encoding") != "chunked":
            return self.rfile.read(int(self.headers.get("Content-Length") or 0))
        parts = []
        while size := int(self.rfile.readline(), 16):
            parts.append(self.rfile.read(size))
            self.rfile.readline()
        self.rfile.readline()
        return b"".join(parts)

    do_GET = do_POST = do_DELETE = do_PUT = do_PATCH = serve

    def check(self, path):
        """Authentication and flow control."""
        token = self.headers.get("Authorization", "").removeprefix("Bearer ")
        if token not in self.api.tokens:
            raise Refused(401, "Unauthorized", "Unauthorized")
        self.api.requests += 1
        if self.api.requests % self.api.config["throttle"] == 0 and not path.startswith("/stand-in"):
            raise Refused(429, "TooManyRequests", "Too many requests, please try again later.")

    def route(self, path, body, pairs):
        if path.startswith("/stand-in/"):
            _, _, action, name = path.split("/")
            pod = self.api.cluster.named(name)
            actions = {
                "evict": pod.evict,
                "probe": pod.fail_probe,
                "sidecar": lambda: pod.fail_probe("sidecar"),
                "crash": lambda: pod.signal(signal.SIGABRT),
                "kill": lambda: pod.signal(signal.SIGKILL),
            }
            actions[action]()
            return self.respond(201, {})
        if path == "/version":
            return self.respond(200, {"major": "1", "minor": "32", "gitVersion": "v1.32.0"})
        if path in ("/api", "/apis", *RESOURCES):
            return self.respond(200, discovery(path))
        if path == "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews":
            return self.review(body)
        everywhere = path == "/api/v1/pods"
        if everywhere:
            return self.daemons()
        found = re.fullmatch(r"(/api/v1|/apis/[^/]+/[^/]+)/namespaces/([^/]+)/([a-z]+)(?:/([^/]+))?(?:/([a-z]+))?", path)
        group, namespace, plural, name, sub = found.groups() if found else [None] * 5
        installed = plural not in chaos.PLURALS or plural in self.api.config["chaos"]
        if plural not in RESOURCES.get(group, []) or not installed:
            raise Refused(404, "NotFound", "the server could not find the requested resource")
        if sub in ("exec", "portforward"):
            return self.upgrade(self.pod(name), sub, pairs)
        watch = "watch" in self.query
        verbs = {"GET": "get" if name else "watch" if watch else "list", "POST": "create", "DELETE": "delete"}
        verb = "log" if sub == "log" else verbs.get(self.command, self.command.lower())
        self.allowed(verb, plural)
        if odd := set(self.query) - PARAMETERS[verb] - {"timeout"}:
            raise Refused(400, "BadRequest", f"unknown parameters of {verb}: {odd}")
        if sub == "log":
            return self.log(self.pod(name))
        if namespace != world.NAMESPACE:
            raise Refused(404, "NotFound", f'namespaces "{namespace}" not found')
        if verb == "create":
            return self.create(plural, body)
        if verb == "watch":
            return self.watch(plural)
        if verb == "list":
            version, items = self.api.world.list(plural, selected(self.query))
            kind = KINDS[plural] + "List"
            meta = {"resourceVersion": str(version)}
            return self.respond(200, {"kind": kind, "apiVersion": "v1", "metadata": meta, "items": items})
        thing = self.api.world.get(plural, name)
        if not thing:
            raise Refused(404, "NotFound", f'{plural} "{name}" not found')
        if verb == "delete":
            return self.delete(plural, name, thing, body)
        if verb == "patch":
            thing["metadata"].setdefault("annotations", {}).update(body["metadata"]["annotations"])
        return self.respond(200, thing)

    def allowed(self, verb, resource):
        if f"{verb} {resource}" in self.api.config["forbidden"]:
            raise Refused(403, "Forbidden", f'User "tester" cannot {verb} resource "{resource}"')

    def review(self, body):
        if found := schema.errors(body, schema.REVIEW):
            raise Refused(422, "Invalid", "; ".join(found))
        asked = body["spec"]["resourceAttributes"]
        resource = "/".join(filter(None, [asked["resource"], asked.get("subresource")]))
        allowed = f"{asked['verb']} {resource}" not in self.api.config["forbidden"]
        self.respond(201, body | {"status": {"allowed": allowed}})

    def daemons(self):
        self.allowed("list", "all pods")
        ready = {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}
        ready["containerStatuses"] = [{"containerID": "containerd://1f"}]
        spec = {"containers": [{"command": ["chaos-daemon", "--runtime", self.api.config["runtime"]]}]}
        machines = self.api.config["daemons"]
        items = [{"metadata": {"name": m}, "spec": spec | {"nodeName": m}, "status": ready} for m in machines]
        wanted = self.query.get("labelSelector") == "app.kubernetes.io/component=chaos-daemon"
        self.respond(200, {"kind": "PodList", "metadata": {}, "items": items if wanted else []})

    def pod(self, name):
        pod = self.api.cluster.named(name)
        if not pod or not pod.main:
            raise Refused(404, "NotFound", f'pods "{name}" not found')
        return pod

    def create(self, plural, body):
        kind = chaos.PLURALS[plural]
        found = schema.errors(body, schema.chaos(kind)) or [schema.refused(kind, body["spec"])]
        if found != [None]:
            raise Refused(422, "Invalid", f"{kind} is invalid: {'; '.join(found)}")
        if not self.api.config["webhook"]:
            why = 'failed calling webhook "mpodchaos.kb.io": no endpoints available for service '
            raise Refused(500, "InternalError", f'{why}"chaos-mesh-controller-manager"')
        if self.query.get("dryRun") == "All":
            return self.respond(201, body)
        if not self.api.world.create(plural, body):
            raise Refused(409, "AlreadyExists", f'{plural} "{body["metadata"]["name"]}" already exists')
        self.api.mesh.begin(plural, body)
        self.respond(201, body)

    def delete(self, plural, name, thing, body):
        if found := schema.errors(body, schema.DELETE):
            raise Refused(422, "Invalid", "; ".join(found))
        uid = body.get("preconditions", {}).get("uid")
        if uid not in (None, thing["metadata"]["uid"]):
            raise Refused(409, "Conflict", f"the UID in the precondition ({uid}) does not match")
        if plural == "pods":
            grace = body.get("gracePeriodSeconds", 30)
            threading.Thread(target=self.api.cluster.named(name).delete, args=(grace,)).start()
        else:
            thing["metadata"]["deletionTimestamp"] = world.now()
            self.api.world.update(plural, thing)
        self.respond(200, thing)

    def begin_stream(self):
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Transfer-Encoding", "chunked")
        self.end_headers()

    def stream(self, text):
        """A part of a response whose length is not known; an empty one is the last."""
        data = text if isinstance(text, bytes) else text.encode()
        self.wfile.write(b"%x\r\n%s\r\n" % (len(data), data))

    def watch(self, plural):
        """Events after a version, until the watch ends; every third one has missed too much."""
        since, fits = int(self.query.get("resourceVersion", 0)), selected(self.query)
        self.api.watches += 1
        self.begin_stream()
        if self.api.watches % 3 == 0:
            gone = {"kind": "Status", "status": "Failure", "reason": "Expired", "code": 410}
            self.stream(json.dumps({"type": "ERROR", "object": gone}) + "\n")
            return self.stream("")
        end = time.time() + self.api.config["watch"]
        while time.time() < end:
            with self.api.world.changed:
                new = [e for e in self.api.world.history if e[0] > since and e[1] == plural]
                since = self.api.world.version
                if not new:
                    self.api.world.changed.wait(0.2)
            for _, _, what, thing in new:
                if fits(thing):
                    self.stream(json.dumps({"type": what, "object": thing}) + "\n")
        self.stream("")

    def log(self, pod):
        """The output of the present container, until it ends."""
        since = time.time() - int(self.query.get("sinceSeconds", 1 << 30))
        if "sinceTime" in self.query:
            since = calendar.timegm(time.strptime(self.query["sinceTime"], "%Y-%m-%dT%H:%M:%SZ"))

        def stamp(when):
            second = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(when))
            return f"{second}.{int(when % 1 * 1e9):09}Z " if "timestamps" in self.query else ""

        self.begin_stream()
        lines, exited, at, more = pod.lines, pod.exited, 0, True
        while more:
            more = "follow" in self.query and not exited.is_set()
            with pod.printed:
                new = lines[at:]
                at += len(new)
                if more and not new:
                    pod.printed.wait(0.2)
            if new := [stamp(when).encode() + line for when, line in new if when >= since]:
                self.stream(b"".join(new))
        self.stream("")

    def upgrade(self, pod, sub, pairs):
        self.allowed("create", f"pods/{sub}")
        if self.headers.get("Upgrade") != "SPDY/3.1":
            # Newer versions of kubectl try WebSockets first.
            raise Refused(400, "BadRequest", "unable to upgrade: only SPDY/3.1 is supported")
        offered = self.headers.get_all("X-Stream-Protocol-Version")
        offered = [p.strip() for line in offered for p in line.split(",")]
        protocol = "portforward.k8s.io" if sub == "portforward" else "v4.channel.k8s.io"
        if protocol not in offered:
            raise Refused(403, "Forbidden", f"no protocol in common: {offered}")
        self.send_response(101)
        self.send_header("Connection", "Upgrade")
        self.send_header("Upgrade", "SPDY/3.1")
        self.send_header("X-Stream-Protocol-Version", protocol)
        self.end_headers()
        self.close_connection = True
        session = spdy.Session(self.rfile.read, self.wfile.write)
        if sub == "exec":
            return execute(session, pod, pairs)
        waiting = {}
        while stream := session.accepted.get():
            pair = waiting.setdefault(stream.headers["requestid"], {})
            pair[stream.headers["streamtype"]] = stream
            if len(pair) == 2:
                threading.Thread(target=forward, args=(pod, pair), daemon=True).start()


def discovery(path):
    if path == "/api":
        return {"kind": "APIVersions", "versions": ["v1"]}
    if path == "/apis":
        groups = [p.split("/")[2:] for p in RESOURCES if p.startswith("/apis/")]
        groups = [(name, {"groupVersion": f"{name}/{v}", "version": v}) for name, v in groups]
        groups = [{"name": n, "versions": [v], "preferredVersion": v} for n, v in groups]
        return {"kind": "APIGroupList", "apiVersion": "v1", "groups": groups}
    verbs = ["create", "delete", "get", "list", "patch", "watch"]
    names = RESOURCES[path]
    of = [(n, KINDS[n.split("/")[0]]) for n in names]
    resources = [{"name": n, "singularName": "", "namespaced": True, "kind": k, "verbs": verbs} for n, k in of]
    version = path.removeprefix("/apis/").removeprefix("/api/")
    return {"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": version, "resources": resources}


def execute(session, pod, pairs):
    """Runs a command in a container, as `kubectl exec` asks for it."""
    words = [value for name, value in pairs if name == "command"]
    asked = [name for name, value in pairs if name in ("stdin", "stdout", "stderr") and value == "true"]
    streams = {}
    while len(streams) < len(asked) + 1:
        stream = session.accepted.get()
        if not stream:
            return
        streams[stream.headers["streamtype"]] = stream
    pipes = {name: -1 for name in asked}
    process = pod.execute(words, **pipes)

    def pump(name):
        while data := getattr(process, name).read1(65_536):
            streams[name].write(data)
        streams[name].write(b"", end=True)

    pumps = [threading.Thread(target=pump, args=(name,)) for name in asked if name != "stdin"]
    for each in pumps:
        each.start()
    if "stdin" in streams:
        while data := streams["stdin"].read():
            process.stdin.write(data)
            process.stdin.flush()
        process.stdin.close()
    code = process.wait()
    for each in pumps:
        each.join()
    status = {"metadata": {}, "status": "Success"}
    if code:
        causes = [{"reason": "ExitCode", "message": str(code)}]
        status |= {"status": "Failure", "reason": "NonZeroExitCode", "details": {"causes": causes}}
        status |= {"message": f"command terminated with non-zero exit code: {code}"}
    streams["error"].write(json.dumps(status).encode(), end=True)
    while session.accepted.get():
        pass


def forward(pod, pair):
    """Connects one stream to a port of the pod."""
    error, data = pair["error"], pair["data"]
    try:
        link = pod.connect(int(error.headers["port"]))
    except OSError as why:
        error.write(f"error forwarding port: {why}".encode(), end=True)
        return data.write(b"", end=True)
    link.settimeout(None)

    def send():
        while received := data.read():
            link.sendall(received)
        link.shutdown(socket.SHUT_WR)

    def quietly():
        try:
            send()
        except OSError:
            pass

    threading.Thread(target=quietly, daemon=True).start()
    try:
        while received := link.recv(65_536):
            data.write(received)
    except OSError:
        pass
    data.write(b"", end=True)
    error.write(b"", end=True)


class Server(http.server.ThreadingHTTPServer):
    daemon_threads = True
    request_queue_size = 128

    def handle_error(self, request, client):
        kind, why, _ = sys.exc_info()
        if not issubclass(kind, (ConnectionError, tls.ssl.SSLError)):
            super().handle_error(request, client)


def main():
    folder, config = pathlib.Path(sys.argv[1]), CONFIG | json.loads(sys.argv[2])
    cert, context = tls.certificate(folder)
    api = Api(folder, config)
    server = Server(("127.0.0.1", PORT), Handler)
    server.api, server.context = api, context
    threading.Thread(target=server.serve_forever, daemon=True).start()

    def announce():
        while len([p for p in api.cluster.pods.values() if p.main]) < config["replicas"]:
            time.sleep(0.02)
        text = KUBECONFIG.format(port=PORT, cert=cert, credential=folder / "credential")
        (folder / "kubeconfig.new").write_text(text)
        (folder / "kubeconfig.new").rename(folder / "kubeconfig")

    threading.Thread(target=announce, daemon=True).start()
    # It ends with its input, also if the pods never come up.
    sys.stdin.read()


main()
