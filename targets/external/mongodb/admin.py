"""Forms the replica set, and performs the administrative actions.

usage: admin.py ADDRESS ACTION [ARGUMENT...]
"""

# The linters run without the driver.
# mypy: disable-error-code="import-not-found"

import json
import sys
from collections.abc import Callable

import pymongo
from pymongo.errors import PyMongoError

ADDRESS, ACTION, *ARGUMENTS = sys.argv[1:]
# Long enough for a pause or a partition to end, and less than the `timeout` of the actions.
TIMEOUT_MS = 50_000
node = pymongo.MongoClient(ADDRESS, directConnection=True, timeoutMS=TIMEOUT_MS)


def primary(addresses: list[str]) -> pymongo.MongoClient:
    return pymongo.MongoClient(addresses, replicaSet="rs", timeoutMS=TIMEOUT_MS)


def initiate(members: str, settings: str) -> object:
    """Returns when all members have the collection."""
    addresses = members.split(",")
    hosts = [{"_id": number, "host": address} for number, address in enumerate(addresses)]
    node.admin.command("replSetInitiate", {"_id": "rs", "members": hosts, "settings": json.loads(settings)})
    return primary(addresses).danso.command("create", "documents", writeConcern={"w": len(addresses)})["ok"]


def step_down() -> object:
    return node.admin.command("replSetStepDown", 4, secondaryCatchUpPeriodSecs=3)["ok"]


def prefer() -> object:
    """Gives this node the highest priority, so that it takes over as the primary."""
    admin = primary([ADDRESS]).admin
    config = admin.command("replSetGetConfig")["config"]
    config["version"] += 1
    for member in config["members"]:
        member["priority"] = 2 if member["host"] == ADDRESS else 1
    return admin.command("replSetReconfig", config)["ok"]


def sync_from(source: str) -> object:
    return node.admin.command("replSetSyncFrom", source)["syncFromRequested"]


def compact() -> object:
    return node.danso.command("compact", "documents", force=True, freeSpaceTargetMB=1)["ok"]


def fsync() -> object:
    return node.admin.command("fsync")["ok"]


def rebuild_index() -> object:
    documents = primary([ADDRESS]).danso.documents
    documents.drop_indexes()
    return documents.create_indexes([pymongo.IndexModel("value")], commitQuorum="majority")


ACTIONS: dict[str, Callable[..., object]] = {
    "initiate": initiate,
    "step-down": step_down,
    "prefer": prefer,
    "sync-from": sync_from,
    "compact": compact,
    "fsync": fsync,
    "rebuild-index": rebuild_index,
}

try:
    print(ACTIONS[ACTION](*ARGUMENTS))
except PyMongoError as error:
    sys.exit(f"{type(error).__name__}: {error}")
