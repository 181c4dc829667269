#!/usr/bin/env python3
"""The client of the CouchDB tests. An update reads the winning revision of a document, and replaces it with a PUT.

| event                        | outcome | why (see `fabric_doc_update.erl`)                                        |
| ---------------------------- | ------- | ------------------------------------------------------------------------ |
| 201                          | ok      | `w` copies have stored the revision                                      |
| 202                          | ok      | at least one copy has stored it                                          |
| 409                          | info    | the copies that answered have refused it; another may still accept it    |
| other status, timeout, reset | info    |                                                                          |
| any error before the PUT     | fail    | nothing was written                                                      |
"""

import http.client
import os
import threading
import uuid
from typing import Any

from api import DATABASE, StatusError, call, local_shards, local_winners
from client_loop import Failed, Request, serve

DOCUMENTS = 4
WRITE_QUORUM = int(os.environ["WRITE_QUORUM"])
# `all` reads every leaf of a revision tree. `winner` ignores conflicts, as a plain GET does.
READS_CONFLICTS = {"all": True, "winner": False}[os.environ["REVISIONS"]]
ONE_AT_A_TIME = threading.Lock()


def get(address: str, name: str) -> dict[str, Any]:
    """The winning revision, or an empty document."""
    try:
        return dict(call(address, "GET", f"/{DATABASE}/{name}"))
    except (OSError, ValueError, http.client.HTTPException, StatusError) as error:
        if isinstance(error, StatusError) and (error.status, error.reason) == (404, "missing"):
            return {}
        raise Failed(f"reading the revision: {error}") from error


def put(address: str, name: str, document: dict[str, Any]) -> None:
    call(address, "PUT", f"/{DATABASE}/{name}?w={WRITE_QUORUM}", document)


def add(address: str, number: int) -> None:
    name = f"list-{number % DOCUMENTS}"
    document = get(address, name)
    put(address, name, {**document, "numbers": [*document.get("numbers", []), number]})


def read(address: str) -> list[int]:
    """The numbers in this node's own copies."""
    numbers: set[int] = set()
    for shard in local_shards(address):
        for winner in local_winners(address, shard):
            leaves = [winner]
            if READS_CONFLICTS and "_conflicts" in winner:
                leaves = [leaf["ok"] for leaf in call(address, "GET", f"{shard}/{winner['_id']}?open_revs=all")]
            numbers.update(number for leaf in leaves for number in leaf["numbers"])
    return sorted(numbers)


def replace_revision(address: str) -> str:
    """Returns the revision that it has replaced. Updates do not overlap, so a race cannot explain a conflict."""
    if not ONE_AT_A_TIME.acquire(timeout=2.5):
        raise Failed("another update is in progress")
    try:
        document = get(address, "shared")
        # Equal updates of one revision would have the same new revision, and would not conflict.
        put(address, "shared", {**document, "update": uuid.uuid4().hex})
        return str(document.get("_rev", "none"))
    finally:
        ONE_AT_A_TIME.release()


class Client:
    def invoke(self, request: Request) -> object:
        if request.f == "add":
            add(request.address, request.value)
            return None
        return {"read": read, "generate": replace_revision}[request.f](request.address)

    def close(self) -> None:
        """No connection outlasts its request."""


if __name__ == "__main__":
    serve(lambda _: Client())
