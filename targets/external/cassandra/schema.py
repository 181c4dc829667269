"""Creates the table of registers, with a replica on every node, and waits until all nodes can use it.

usage: schema.py ADDRESS,ADDRESS,... [TABLE-OPTION...]
"""

# The linters run without the driver.
# mypy: disable-error-code="import-not-found"

import sys
import time

from cassandra import ConsistencyLevel, DriverException
from cassandra.cluster import Session
from cassandra.query import SimpleStatement
from sessions import open_session

TIMEOUT = 60


def wait_for(session: Session, query: str, rows: int = 0) -> None:
    """Repeats a query until it succeeds on all replicas, and returns at least `rows` rows without nulls."""
    statement = SimpleStatement(query, consistency_level=ConsistencyLevel.ALL)
    deadline = time.monotonic() + TIMEOUT
    while True:
        try:
            found = sum(None not in row for row in session.execute(statement))
            if found >= rows:
                return
            problem = f"{found} rows, expected {rows}"
        except DriverException as error:
            problem = str(error)
        if time.monotonic() > deadline:
            sys.exit(f"{query} on {session.cluster.contact_points[0]}: {problem}")
        time.sleep(0.3)


def main() -> None:
    sessions = [open_session(address, TIMEOUT) for address in sys.argv[1].split(",")]
    options = " WITH " + " AND ".join(sys.argv[2:]) if sys.argv[2:] else ""
    # A node that knows only a part of the ring would choose the wrong replicas.
    for session in sessions:
        wait_for(session, "SELECT tokens FROM system.peers_v2", rows=len(sessions) - 1)
    sessions[0].execute(
        f"CREATE KEYSPACE danso WITH replication = {{'class': 'NetworkTopologyStrategy', 'dc1': {len(sessions)}}}"
    )
    sessions[0].execute(f"CREATE TABLE danso.registers (key text PRIMARY KEY, value bigint, unused int){options}")
    # The first statement of each kind loads many classes, and would time out during the load.
    for session in sessions:
        wait_for(session, "SELECT value FROM danso.registers WHERE key = 'setup'")
    for session in sessions:
        wait_for(session, "UPDATE danso.registers SET value = 0 WHERE key = 'setup' IF unused = null")
        session.cluster.shutdown()


main()
