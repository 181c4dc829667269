#!/usr/bin/env python3
"""`start.py CONFIG PROFILE NAME NAME=MULTIADDR,...` runs a node, after it has created its repository if need be."""

import hashlib
import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

from identity import peer_id, private_key


def create(repository: Path, template: Path, profile: str, name: str, swarm: str) -> None:
    members = dict(member.split("=") for member in swarm.split(","))
    peers = {peer_id(other): address for other, address in members.items() if other != name}
    config = json.loads(template.read_text())
    config["Identity"] = {"PeerID": peer_id(name), "PrivKey": private_key(name)}
    config["Bootstrap"] = [f"{address}/p2p/{peer}" for peer, address in peers.items()]
    config["Peering"] = {"Peers": [{"ID": peer, "Addrs": [address]} for peer, address in peers.items()]}

    # A kill must not leave half of a repository.
    fresh = repository.with_suffix(".new")
    if fresh.exists():
        shutil.rmtree(fresh)
    fresh.mkdir()
    key = hashlib.sha256(swarm.encode()).hexdigest()
    (fresh / "swarm.key").write_text(f"/key/swarm/psk/1.0.0/\n/base16/\n{key}\n")
    command = ["ipfs", "--repo-dir", str(fresh), "init", "--profile", profile, "-"]
    subprocess.run(command, input=json.dumps(config).encode(), check=True)
    fresh.rename(repository)


if __name__ == "__main__":
    folder = Path(os.environ["IPFS_PATH"])
    if not folder.exists():
        create(folder, Path(sys.argv[1]), *sys.argv[2:])
    os.execvp("ipfs", ["ipfs", "daemon", "--migrate=false"])
