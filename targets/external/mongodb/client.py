"""Registers, a set and transactions on lists, as documents of one collection.

| operation | event | outcome |
| --- | --- | --- |
| any | the server acknowledges it with the write concern | ok |
| any | `ServerSelectionTimeoutError` outside a commit: no server was selected, so nothing was sent | fail |
| any | `ConfigurationError` outside a commit: the connection refuses sessions, so nothing was sent | fail |
| cas | no document matches, or the document that must be absent exists | fail |
| read | any other error | info, which danso records as fail |
| write, cas, add | any other error, also of the write concern: the write may still be replicated | info |
| txn | any error before the commit: the commit is never sent | fail |
| txn | any error of the commit | info |

The driver retries neither reads nor writes. It always retries a commit or an abort, which cannot take effect twice.

| variable | values |
| --- | --- |
| WRITE_CONCERN | `majority`, or a number of nodes |
| READ_CONCERN | `linearizable`, `snapshot`, `majority`, `local` |
| READ_FROM | `primary`, `own-node`, or `either` for a random one of these. Transactions use the primary |
| CAUSAL | `true` if the operations of a process form a causally consistent session, otherwise `false` |
"""

# The linters run without the driver.
# mypy: disable-error-code="import-not-found"

import os
import random
import threading
from typing import Any

import pymongo
from client_loop import Failed, Request, serve
from pymongo.client_session import ClientSession
from pymongo.collection import Collection
from pymongo.errors import ConfigurationError, DuplicateKeyError, PyMongoError, ServerSelectionTimeoutError
from pymongo.read_concern import ReadConcern

W = os.environ["WRITE_CONCERN"]
WRITE_CONCERN = pymongo.WriteConcern(w=int(W) if W.isdigit() else W)
WRITE_CONFLICT = 112
READ_CONCERN = ReadConcern(os.environ["READ_CONCERN"])
OWN_NODE_SHARE = {"primary": 0.0, "either": 0.5, "own-node": 1.0}[os.environ["READ_FROM"]]
CAUSAL = {"true": True, "false": False}[os.environ["CAUSAL"]]
# For a whole operation; less than `load.timeout`.
TIMEOUT_SECONDS = 4

_lock = threading.Lock()
_drivers: dict[str | None, pymongo.MongoClient] = {}
# The operation time and cluster time of each process. They outlive its clients, which danso may replace.
_times: dict[int, tuple[Any, Any]] = {}


def driver(request: Request, address: str | None) -> pymongo.MongoClient:
    """The connection pool of one node, or without an address that of the replica set. All clients share them."""
    with _lock:
        if address not in _drivers:
            _drivers[address] = pymongo.MongoClient(
                address or list(request.addresses.values()),
                directConnection=address is not None,
                replicaSet="rs",
                retryReads=False,
                retryWrites=False,
                serverMonitoringMode="poll",
                heartbeatFrequencyMS=1000,
            )
        return _drivers[address]


def discard(pool: pymongo.MongoClient) -> None:
    """PyMongo refuses sessions on a connection that it opened during a recovery or rollback, and keeps using it."""
    with _lock:
        for address in [address for address, known in _drivers.items() if known is pool]:
            del _drivers[address]
    with pymongo.timeout(1):
        pool.close()


def resume(session: ClientSession, process: int) -> None:
    """Makes the session follow the earlier operations of the process."""
    with _lock:
        if process in _times:
            operation_time, cluster_time = _times[process]
            session.advance_operation_time(operation_time)
            session.advance_cluster_time(cluster_time)


def remember(session: ClientSession, process: int) -> None:
    """Keeps the later times: a read that danso has given up on can end after the next operation."""
    with _lock:
        if process not in _times or _times[process][0] < session.operation_time:
            _times[process] = (session.operation_time, session.cluster_time)


def describe(error: PyMongoError) -> str:
    details = getattr(error, "details", None)
    return str(isinstance(details, dict) and details.get("codeName") or type(error).__name__)


def read(documents: Collection, session: ClientSession, key: object) -> object:
    document = documents.find_one({"_id": key}, session=session)
    return None if document is None else document["value"]


def compare_and_set(documents: Collection, session: ClientSession, key: object, old: object, new: object) -> None:
    if old is None:
        try:
            documents.insert_one({"_id": key, "value": new}, session=session)
        except DuplicateKeyError as error:
            raise Failed("mismatch") from error
    elif not documents.update_one({"_id": key, "value": old}, {"$set": {"value": new}}, session=session).matched_count:
        raise Failed("mismatch")


def transact(documents: Collection, session: ClientSession, steps: list[list[Any]]) -> object:
    results = []
    session.start_transaction(READ_CONCERN, WRITE_CONCERN)
    try:
        for f, key, value in steps:
            if f == "r":
                results.append([f, key, read(documents, session, key)])
            else:
                operator = {"append": "$push", "w": "$set"}[f]
                documents.update_one({"_id": key}, {operator: {"value": value}}, upsert=True, session=session)
                results.append([f, key, value])
    except PyMongoError as error:
        # The end of the session aborts the transaction.
        is_conflict = getattr(error, "code", None) == WRITE_CONFLICT
        raise Failed(f"declined: {describe(error)}" if is_conflict else describe(error)) from error
    session.commit_transaction()
    return results


def perform(documents: Collection, session: ClientSession, request: Request) -> object:
    try:
        match request.f:
            case "read" if request.key is None:
                return [document["_id"] for document in documents.find(session=session)]
            case "read":
                return read(documents, session, request.key)
            case "write":
                change = {"$set": {"value": request.value}}
                documents.update_one({"_id": request.key}, change, upsert=True, session=session)
            case "cas":
                compare_and_set(documents, session, request.key, *request.value)
            case "add":
                documents.insert_one({"_id": request.value}, session=session)
            case _:
                raise Failed(f"unsupported operation {request.f}")
    except (ConfigurationError, ServerSelectionTimeoutError) as error:
        raise Failed(describe(error)) from error
    return None


def select(request: Request) -> pymongo.MongoClient:
    """Prefers the client's node while that claims to be the primary, like a client on its side of a partition."""
    own_node = driver(request, request.address)
    if request.f == "read" and random.random() < OWN_NODE_SHARE:
        return own_node
    servers = own_node.topology_description.server_descriptions().values()
    return own_node if any(server.is_writable for server in servers) else driver(request, None)


def in_session(pool: pymongo.MongoClient, request: Request) -> object:
    documents = pool.danso.get_collection("documents", write_concern=WRITE_CONCERN, read_concern=READ_CONCERN)
    with pymongo.timeout(TIMEOUT_SECONDS), pool.start_session(causal_consistency=CAUSAL) as session:
        if CAUSAL:
            resume(session, request.process)
        if request.f == "txn":
            result = transact(documents, session, request.value)
        else:
            result = perform(documents, session, request)
        if CAUSAL:
            remember(session, request.process)
        return result


class Client:
    """Has no state: connections belong to the program, and sessions to processes."""

    def invoke(self, request: Request) -> object:
        pool = select(request)
        try:
            return in_session(pool, request)
        except Failed as error:
            if isinstance(error.__cause__, ConfigurationError):
                discard(pool)
            raise

    def close(self) -> None:
        """The shared connections stay open."""


serve(lambda _: Client())
