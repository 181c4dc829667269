"""Sessions of the Python driver that use one node as their coordinator, and never retry."""

# The linters run without the driver.
# mypy: disable-error-code="import-not-found"

from cassandra.cluster import EXEC_PROFILE_DEFAULT, Cluster, ExecutionProfile, Session
from cassandra.policies import FallthroughRetryPolicy, WhiteListRoundRobinPolicy
from cassandra.query import tuple_factory
from cassandra.timestamps import MonotonicTimestampGenerator

# All sessions share one clock, so no two writes have the same timestamp.
TIMESTAMPS = MonotonicTimestampGenerator()


def open_session(address: str, timeout: float) -> Session:
    """Connects to the node at `ip:port`. `timeout` is in seconds, for each request."""
    host, _, port = address.rpartition(":")
    host = host.strip("[]")
    profile = ExecutionProfile(
        load_balancing_policy=WhiteListRoundRobinPolicy([host]),
        retry_policy=FallthroughRetryPolicy(),
        request_timeout=timeout,
        row_factory=tuple_factory,
    )
    cluster = Cluster(
        [host],
        port=int(port),
        protocol_version=4,
        execution_profiles={EXEC_PROFILE_DEFAULT: profile},
        timestamp_generator=TIMESTAMPS,
        connect_timeout=timeout,
        control_connection_timeout=timeout,
        max_schema_agreement_wait=0,
        schema_metadata_enabled=False,
        token_metadata_enabled=False,
        monitor_reporting_enabled=False,
    )
    try:
        return cluster.connect()
    except Exception:
        cluster.shutdown()
        raise
