#!/usr/bin/env python3
"""`peer.py CONFIG` runs a libtorrent session, which clients control with `POST /COMMAND/ARGUMENT`.

One thread handles both requests and alerts. libtorrent leaves it to the application to store resume data.
"""
# mypy: disable-error-code="import-not-found"

import hashlib
import json
import os
import select
import socket
import socketserver
import sys
import time
from collections import defaultdict, deque
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from typing import Any

import libtorrent as lt

TIMEOUT = 8
# The session is constructed with these, so that it never contacts anything but the listed peers.
PRIVATE = {
    "enable_dht": False,
    "enable_lsd": False,
    "enable_upnp": False,
    "enable_natpmp": False,
    "dht_bootstrap_nodes": "",
    "webtorrent_stun_server": "",
    "active_tracker_limit": 0,
}
# Without the category `storage`, each `cache_flushed_alert` answers a call of `flush_cache`.
ALERTS = lt.alert_category.error | lt.alert_category.status | lt.alert_category.piece_progress


class CommandError(Exception):
    """libtorrent has not performed a command."""


def write_durably(path: Path, data: bytes) -> None:
    fresh = path.with_suffix(".new")
    with fresh.open("wb") as file:
        file.write(data)
        file.flush()
        os.fsync(file.fileno())
    fresh.rename(path)
    folder = os.open(path.parent, os.O_RDONLY)
    os.fsync(folder)
    os.close(folder)


class Peer:
    def __init__(self, config: dict[str, Any]) -> None:
        self.config = config
        self.folder = Path(config["data"])
        params = lt.session_params({**config["session"], **PRIVATE, "alert_mask": ALERTS})
        params.disk_io_constructor = f"{config['backend']}_disk_io_constructor"
        self.session = lt.session(params)
        self.torrents: dict[str, lt.torrent_handle] = {}
        # For each torrent, what to do after each flush that is in progress.
        self.flushes: dict[str, deque[Callable[[], None]]] = defaultdict(deque)
        self.reads: dict[tuple[str, int], str | CommandError] = {}
        for path in sorted(self.folder.glob("*.resume")):
            resume = lt.read_resume_data(path.read_bytes())
            print(f"{path.stem}: loaded resume data with {sum(resume.have_pieces)} pieces")
            self.start(path.stem, resume)

    def start(self, name: str, params: lt.add_torrent_params) -> None:
        params.save_path = str(self.folder)
        params.flags &= ~(lt.torrent_flags.paused | lt.torrent_flags.auto_managed)
        params.storage_mode = getattr(lt.storage_mode_t, f"storage_mode_{self.config['storage']}")
        params.download_limit = self.config["download-limit"]
        params.trackers = []
        params.peers = [tuple(peer) for peer in self.config["peers"]]
        self.torrents[name] = self.session.add_torrent(params)

    def flush(self, name: str, then: Callable[[], None]) -> None:
        self.flushes[name].append(then)
        self.torrents[name].flush_cache()

    def save(self, name: str, resume: lt.add_torrent_params) -> None:
        # During a check, the list ends at the last checked piece. The file format pads it to whole bytes, so that
        # up to seven unchecked pieces would count as missing after a restart.
        if len(resume.have_pieces) < resume.ti.num_pieces():
            return
        data, pieces = lt.write_resume_data_buf(resume), sum(resume.have_pieces)

        def write() -> None:
            write_durably(self.folder / f"{name}.resume", data)
            print(f"{name}: saved resume data with {pieces} pieces")

        # The resume data of a complete torrent can include pieces that are still in libtorrent's memory.
        if self.config["await-flush"]:
            self.flush(name, write)
        else:
            write()

    def handle_alerts(self) -> None:
        changed = set()
        for alert in self.session.pop_alerts():
            if isinstance(alert, lt.piece_finished_alert | lt.torrent_finished_alert | lt.torrent_checked_alert):
                changed.add(alert.torrent_name)
            elif isinstance(alert, lt.save_resume_data_alert):
                self.save(alert.torrent_name, alert.params)
            elif isinstance(alert, lt.cache_flushed_alert):
                self.flushes[alert.torrent_name].popleft()()
            elif isinstance(alert, lt.read_piece_alert):
                self.reads[alert.torrent_name, alert.piece] = (
                    CommandError(alert.message()) if alert.error.value() else hashlib.sha256(alert.buffer).hexdigest()
                )
            else:
                print(alert.message())
        for name in changed:
            self.torrents[name].save_resume_data(lt.torrent_handle.save_info_dict | lt.torrent_handle.flush_disk_cache)

    def wait(self, is_done: Callable[[], bool]) -> None:
        deadline = time.monotonic() + TIMEOUT
        while not is_done():
            if time.monotonic() > deadline:
                raise CommandError(f"no answer from libtorrent within {TIMEOUT} s")
            self.session.wait_for_alert(1000)
            self.handle_alerts()

    def add(self, name: str, torrent: bytes) -> None:
        if name not in self.torrents:
            params = lt.load_torrent_buffer(torrent)
            write_durably(self.folder / f"{name}.resume", lt.write_resume_data_buf(params))
            self.start(name, params)

    def hash_piece(self, name: str, piece: int) -> str:
        self.reads.clear()
        self.torrents[name].read_piece(piece)
        self.wait(lambda: (name, piece) in self.reads)
        if isinstance(result := self.reads[name, piece], CommandError):
            raise result
        return result

    def hash_pieces(self, name: str) -> list[tuple[int, str]]:
        """Reads the pieces that libtorrent claims to have through libtorrent, since they may not be written yet."""
        claims = enumerate(self.torrents[name].status().pieces)
        return [(piece, self.hash_piece(name, piece)) for piece, is_claimed in claims if is_claimed]

    def hash_file(self, name: str) -> str | None:
        """Reads the file without libtorrent, if it is complete."""
        status = self.torrents[name].status()
        if not status.is_seeding:
            print(f"{name}: {status.state}, with {status.num_pieces} pieces and {status.num_peers} peers")
            return None
        self.flush(name, lambda: None)
        self.wait(lambda: not self.flushes[name])
        return hashlib.sha256((self.folder / name).read_bytes()).hexdigest()

    def perform(self, path: str, body: bytes) -> object:
        match path.split("/")[1:]:
            case ["store", name]:
                write_durably(self.folder / name, body)
            case ["add", name]:
                self.add(name, body)
            case ["hash-pieces", name]:
                return self.hash_pieces(name)
            case ["hash-file", name]:
                return self.hash_file(name)
            case ["recheck"] if self.torrents:
                next(reversed(self.torrents.values())).force_recheck()
            case ["pause"]:
                self.session.pause()
            case ["resume"]:
                self.session.resume()
            case _:
                raise CommandError(f"cannot perform {path}")
        return None


class Server(socketserver.TCPServer):
    """Unlike `HTTPServer`, it does not look up its own name in the DNS."""

    allow_reuse_address = True
    request_queue_size = 128


def serve(peer: Peer) -> None:
    class Handler(BaseHTTPRequestHandler):
        timeout = TIMEOUT

        def do_POST(self) -> None:
            length = int(self.headers.get("Content-Length", "0"))
            body = self.rfile.read(length)
            try:
                if len(body) < length:
                    raise CommandError("the request is incomplete")
                status, result = 200, peer.perform(self.path, body)
            except CommandError as error:
                status, result = 500, str(error)
            output = json.dumps(result).encode()
            self.send_response_only(status)
            self.send_header("Content-Length", str(len(output)))
            self.end_headers()
            self.wfile.write(output)

    alerts, notifier = socket.socketpair()
    notifier.setblocking(False)
    peer.session.set_alert_fd(notifier.fileno())
    with Server(tuple(peer.config["control"]), Handler) as server:
        while True:
            peer.handle_alerts()
            readable, _, _ = select.select([alerts, server.socket], [], [])
            if alerts in readable:
                alerts.recv(4096)
            if server.socket in readable:
                server.handle_request()


if __name__ == "__main__":
    serve(Peer(json.loads(Path(sys.argv[1]).read_text())))
