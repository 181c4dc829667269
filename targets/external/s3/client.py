"""Registers in the objects of an S3 bucket, through botocore without retries.

usage: client.py TIMEOUT_SECONDS

| operation | request                                                                              |
| --------- | ------------------------------------------------------------------------------------ |
| read      | GetObject                                                                            |
| write     | PutObject                                                                            |
| cas       | PutObject with If-Match and the ETag of the old value; If-None-Match: * if it is nil |
| delete    | DeleteObject                                                                         |

| response                                     | outcome | why                                                   |
| -------------------------------------------- | ------- | ----------------------------------------------------- |
| 2xx                                          | ok      |                                                       |
| NoSuchKey to a read                          | ok      | the value is nil                                      |
| PreconditionFailed or NoSuchKey to a cas     | ok      | "mismatch": the checker requires another value        |
| any other error of a read                    | fail    | a read has no effect                                  |
| EndpointConnectionError, ConnectTimeoutError | fail    | botocore raises them only before it has a connection  |
| anything else, such as 500, 503 or a timeout | info    | some drives or the metadata store may have the object |
"""

# The linters run without botocore.
# mypy: disable-error-code="import-not-found, import-untyped"

import json
import sys
import threading

from botocore.client import BaseClient
from botocore.exceptions import BotoCoreError, ClientError, ConnectTimeoutError, EndpointConnectionError
from bucket import BUCKET, connect, etag, isolated_session
from client_loop import Failed, Request, serve

OBJECT_BYTES = 1024


class Unknown(Exception):
    """The request may have taken effect."""


def encode(value: object) -> bytes:
    return json.dumps(value).encode().ljust(OBJECT_BYTES)


def decode(body: bytes) -> object:
    """A damaged object becomes a text that no client has written, which the checker reports."""
    try:
        value = json.loads(body)
        if encode(value) == body:
            return value
    except ValueError:
        pass
    return f"damaged object of {len(body)} bytes: {body[:40]!r}"


def code(error: BotoCoreError | ClientError) -> str:
    return str(error.response["Error"]["Code"]) if isinstance(error, ClientError) else type(error).__name__


def perform(s3: BaseClient, request: Request) -> object:
    target = {"Bucket": BUCKET, "Key": str(request.key)}
    match request.f, request.value:
        case "read", _:
            return decode(s3.get_object(**target)["Body"].read())
        case "write", value:
            s3.put_object(**target, Body=encode(value))
        case "cas", [None, new]:
            s3.put_object(**target, Body=encode(new), IfNoneMatch="*")
        case "cas", [old, new]:
            s3.put_object(**target, Body=encode(new), IfMatch=etag(encode(old)))
        case "delete", _:
            s3.delete_object(**target)
        case _:
            raise Failed(f"unsupported operation {request.f}")
    return None


class Registers:
    """Serves all clients, with one botocore client for each server."""

    def __init__(self, timeout: float) -> None:
        self.timeout = timeout
        self.session = isolated_session()
        self.servers: dict[str, BaseClient] = {}
        self.lock = threading.Lock()
        # Loads the description of the API before the first operation.
        self.session.get_service_model("s3")

    def server(self, address: str) -> BaseClient:
        # Clients are thread-safe, but their session is not.
        with self.lock:
            if address not in self.servers:
                self.servers[address] = connect(self.session, address, self.timeout)
            return self.servers[address]

    def invoke(self, request: Request) -> object:
        try:
            return perform(self.server(request.address), request)
        except (BotoCoreError, ClientError) as error:
            reason = code(error)
            if request.f == "read" and reason == "NoSuchKey":
                return None
            if request.f == "cas" and reason in ("PreconditionFailed", "NoSuchKey"):
                return "mismatch"
            if request.f == "read" or isinstance(error, EndpointConnectionError | ConnectTimeoutError):
                raise Failed(reason) from error
            raise Unknown(reason) from error

    def close(self) -> None:
        """The connections belong to all clients. botocore closes one whose request has timed out."""


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    registers = Registers(timeout=float(sys.argv[1]))
    serve(lambda _: registers)


if __name__ == "__main__":
    main()
