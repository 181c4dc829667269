"""Registers in Cassandra, through its Python driver. Each client's node is the coordinator of its statements.

usage: client.py SERIAL|QUORUM|ONE client|server

The first argument is the consistency level. With SERIAL, every change is a lightweight transaction. The second one
says whose clock gives other writes their timestamps.

| event | outcome | why |
| --- | --- | --- |
| a result | ok | a `cas` that was not applied returns false, which must be linearizable too |
| no connection; `NoHostAvailable` before any host was tried | fail | the statement was not sent |
| any error of a read | fail | it changes no value |
| `Unavailable`, for a plain write | fail | `StorageProxy.performWrite` counts live replicas before it sends anything |
| `Unavailable`, for a lightweight transaction | info | `commitPaxos` counts again after the proposal was accepted |
| `WriteTimeout`, `WriteFailure`, `OperationTimedOut`, a lost connection, all others | info | a replica may have it |
"""

# The linters run without the driver.
# mypy: disable-error-code="import-not-found"

import sys
import threading
from collections import defaultdict
from typing import Any

from cassandra import ConsistencyLevel, Unavailable
from cassandra.cluster import NoHostAvailable, ResultSet, Session
from cassandra.query import SimpleStatement
from client_loop import Failed, Request, serve
from sessions import open_session

LEVEL = ConsistencyLevel.name_to_value[sys.argv[1]]
SERIAL = LEVEL == ConsistencyLevel.SERIAL
CLIENT_TIMESTAMPS = {"client": True, "server": False}[sys.argv[2]]
# In seconds: above the timeouts of the server, and below `load.timeout`.
TIMEOUT = 4


class Coordinator:
    """The session that all clients of one node share, like the threads of an application."""

    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.session: Session | None = None

    def connect(self, address: str) -> Session:
        if not self.lock.acquire(timeout=1):
            raise Failed("another client is still connecting")
        try:
            if self.session is None:
                self.session = open_session(address, TIMEOUT)
                self.session.use_client_timestamp = CLIENT_TIMESTAMPS
            return self.session
        except NoHostAvailable as error:
            raise Failed("cannot connect") from error
        finally:
            self.lock.release()

    def execute(self, address: str, statement: SimpleStatement, values: list[Any]) -> ResultSet:
        session = self.connect(address)
        response = session.execute_async(statement, values)
        try:
            return response.result()
        except NoHostAvailable as error:
            # A new session connects as soon as the node is back; the driver would wait longer and longer.
            with self.lock:
                if self.session is session:
                    self.session = None
            session.cluster.shutdown()
            if response.attempted_hosts:
                raise
            raise Failed("not connected") from error


COORDINATORS: defaultdict[str, Coordinator] = defaultdict(Coordinator)
COORDINATORS_LOCK = threading.Lock()


class Registers:
    def __init__(self, request: Request) -> None:
        self.address = request.address
        with COORDINATORS_LOCK:
            self.coordinator = COORDINATORS[request.address]

    def invoke(self, request: Request) -> object:
        key = str(request.key)
        match request.f:
            case "read":
                return self.read(key)
            case "write":
                self.change("UPDATE danso.registers SET value = %s WHERE key = %s", [request.value, key])
            case "delete":
                self.change("DELETE value FROM danso.registers WHERE key = %s", [key])
            case "cas" if SERIAL:
                old, new = request.value
                query = "UPDATE danso.registers SET value = %s WHERE key = %s IF value = %s"
                if not self.transact(query, [new, key, old]):
                    return False
            case _:
                raise Failed(f"{request.f} is not available at the level {sys.argv[1]}")
        return None

    def execute(self, query: str, values: list[Any], level: int) -> ResultSet:
        return self.coordinator.execute(self.address, SimpleStatement(query, consistency_level=level), values)

    def read(self, key: str) -> object:
        try:
            row = self.execute("SELECT value FROM danso.registers WHERE key = %s", [key], LEVEL).one()
        except Failed:
            raise
        except Exception as error:
            raise Failed(f"{type(error).__name__}: {error}") from error
        return None if row is None else row[0]

    def change(self, query: str, values: list[Any]) -> None:
        if SERIAL:
            # A plain write would bypass Paxos. This condition is always true.
            if not self.transact(f"{query} IF unused = null", values):
                raise RuntimeError("the column `unused` has a value")
            return
        try:
            self.execute(query, values, LEVEL)
        except Unavailable as error:
            raise Failed("Unavailable") from error

    def transact(self, query: str, values: list[Any]) -> bool:
        """Returns whether it was applied. Paxos runs at SERIAL, the default; QUORUM is the level of the commit."""
        return bool(self.execute(query, values, ConsistencyLevel.QUORUM).one()[0])

    def close(self) -> None:
        """Keeps the session, which other clients use."""


serve(Registers)
