"""CouchDB's HTTP interface. A request is sent once, on a connection of its own."""

import base64
import http.client
import json
from contextlib import closing
from typing import Any
from urllib.parse import quote

DATABASE = "danso"
HEADERS = {
    "Authorization": "Basic " + base64.b64encode(b"admin:danso").decode(),
    "Accept": "application/json",
    "Content-Type": "application/json",
}


class StatusError(Exception):
    """A response with a status of 300 or more."""

    def __init__(self, status: int, body: dict[str, str]) -> None:
        super().__init__(f"{status} {body.get('error')}: {body.get('reason')}")
        self.status = status
        self.reason = body.get("reason")


def call(address: str, method: str, path: str, body: object = None, timeout: float = 3.5) -> Any:  # noqa: ANN401
    """Returns the JSON of the response."""
    with closing(http.client.HTTPConnection(address, timeout=timeout)) as connection:
        connection.request(method, path, None if body is None else json.dumps(body).encode(), HEADERS)
        response = connection.getresponse()
        answer = json.load(response)
    if response.status >= 300:
        raise StatusError(response.status, answer)
    return answer


def local_shards(address: str) -> list[str]:
    """The paths of this node's own copies. Requests to them involve no other node and cause no read repair."""
    names = call(address, "GET", "/_node/_local/_all_dbs")
    return [f"/_node/_local/{quote(name, safe='')}" for name in names if f"/{DATABASE}." in name]


def local_winners(address: str, shard: str) -> list[dict[str, Any]]:
    """The winning revision of each document. Its `_conflicts` names the other leaves of the revision tree."""
    rows = call(address, "GET", f"{shard}/_all_docs?include_docs=true&conflicts=true")["rows"]
    return [row["doc"] for row in rows]
