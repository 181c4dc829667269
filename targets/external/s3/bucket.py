"""Connects to the bucket of the tests. As a program, it creates the bucket and waits until every server uses it.

usage: bucket.py ADDRESS,... [versioned]
"""

# The linters run without botocore.
# mypy: disable-error-code="import-not-found, import-untyped"

import hashlib
import os
import sys
import time
from collections.abc import Callable
from functools import partial

from botocore.client import BaseClient
from botocore.config import Config
from botocore.exceptions import BotoCoreError, ClientError
from botocore.session import Session

BUCKET = "danso"
REGION = "us-east-1"
# The test files give these to the servers.
ACCESS_KEY, SECRET_KEY = "danso", "danso-secret"
SETUP_SECONDS = 90


def isolated_session() -> Session:
    """Returns a session that ignores the user's AWS configuration, and never asks for instance metadata."""
    for name in [name for name in os.environ if name.startswith("AWS_")]:
        del os.environ[name]
    os.environ.update(
        AWS_EC2_METADATA_DISABLED="true", AWS_CONFIG_FILE=os.devnull, AWS_SHARED_CREDENTIALS_FILE=os.devnull
    )
    session = Session()
    session.set_credentials(ACCESS_KEY, SECRET_KEY)
    return session


def connect(session: Session, address: str, timeout: float) -> BaseClient:
    """Returns an S3 client that sends each request once, to this address only."""
    config = Config(
        retries={"mode": "standard", "total_max_attempts": 1},
        connect_timeout=timeout / 2,
        read_timeout=timeout,
        max_pool_connections=64,
        proxies={},
        s3={"addressing_style": "path"},
        request_checksum_calculation="when_required",
        response_checksum_validation="when_required",
    )
    return session.create_client("s3", REGION, endpoint_url=f"http://{address}", config=config)


def etag(body: bytes) -> str:
    """The ETag of an unencrypted object that was uploaded in one part."""
    return f'"{hashlib.md5(body, usedforsecurity=False).hexdigest()}"'


def create(s3: BaseClient, versioned: bool) -> None:
    try:
        s3.create_bucket(Bucket=BUCKET)
    except ClientError as error:
        if error.response["Error"]["Code"] not in ("BucketAlreadyOwnedByYou", "BucketAlreadyExists"):
            raise
    if versioned:
        s3.put_bucket_versioning(Bucket=BUCKET, VersioningConfiguration={"Status": "Enabled"})


class NotReady(Exception):
    """A server does not yet treat the bucket as the tests expect."""


def probe(s3: BaseClient, versioned: bool) -> None:
    body = b"ready"
    response = s3.put_object(Bucket=BUCKET, Key="setup", Body=body)
    if response["ETag"] != etag(body):
        raise NotReady(f"the ETag {response['ETag']} is not the MD5 hash of the object")
    if versioned and "VersionId" not in response:
        raise NotReady(f"{s3.meta.endpoint_url} does not create versions")


def repeat(step: Callable[[], None], deadline: float) -> None:
    while True:
        try:
            step()
            return
        except (BotoCoreError, ClientError, NotReady):
            if time.monotonic() > deadline:
                raise
            time.sleep(0.5)


def main() -> None:
    if len(sys.argv) < 2 or sys.argv[2:] not in ([], ["versioned"]):
        sys.exit(__doc__)
    versioned = bool(sys.argv[2:])
    session = isolated_session()
    servers = [connect(session, address, timeout=20) for address in sys.argv[1].split(",")]
    deadline = time.monotonic() + SETUP_SECONDS
    repeat(partial(create, servers[0], versioned), deadline)
    for s3 in servers:
        repeat(partial(probe, s3, versioned), deadline)


if __name__ == "__main__":
    main()
