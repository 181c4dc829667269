"""jaeger.py FILE: sends the Zipkin spans of FILE to a new Jaeger server, and prints what its API returns."""

import json
import socket
import subprocess
import sys
import time
from pathlib import Path

import requests


def free_address() -> str:
    with socket.create_server(("127.0.0.1", 0)) as server:
        return f"127.0.0.1:{server.getsockname()[1]}"


servers = "admin.http collector.grpc-server collector.http-server collector.zipkin http-server"
addresses = {name: free_address() for name in [*servers.split(), "query.grpc-server", "query.http-server"]}
addresses["reporter.grpc"] = addresses["collector.grpc-server"]
flags = [f"--{name}.host-port={address}" for name, address in addresses.items()]
for name in ("jaeger-binary", "jaeger-compact", "zipkin-compact"):
    flags.append(f"--processor.{name}.server-host-port=127.0.0.1:0")
spans = json.loads(Path(sys.argv[1]).read_text())
session = requests.Session()
session.mount("http://", requests.adapters.HTTPAdapter(max_retries=requests.adapters.Retry(9, backoff_factor=0.1)))
with subprocess.Popen(["env", "JAEGER_DISABLED=true", "jaeger-all-in-one", "--log-level=error", *flags]) as jaeger:
    try:
        session.post(f"http://{addresses['collector.zipkin']}/api/v2/spans", json=spans).raise_for_status()
        for _ in range(600):
            found = session.get(f"http://{addresses['query.http-server']}/api/traces?service=trips")
            if sum(len(trace["spans"]) for trace in found.json()["data"]) >= len(spans):
                print(found.text)
                break
            time.sleep(0.1)
        else:
            sys.exit("Jaeger did not return all spans")
    finally:
        jaeger.kill()
