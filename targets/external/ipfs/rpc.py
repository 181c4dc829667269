"""Kubo's RPC interface. A request is sent once, on a connection of its own."""

import http.client
import json
from contextlib import closing
from urllib.parse import urlencode

BOUNDARY = "danso-boundary"


class CommandError(Exception):
    """The node has answered that the command failed."""


def call(address: str, command: str, options: dict[str, str], timeout: float, file: bytes | None = None) -> bytes:
    """Returns the output of a command. The node cancels it after `timeout` seconds."""
    body, headers = None, {}
    if file is not None:
        head = f'--{BOUNDARY}\r\nContent-Disposition: form-data; name="file"; filename="file"\r\n\r\n'
        body = head.encode() + file + f"\r\n--{BOUNDARY}--\r\n".encode()
        headers["Content-Type"] = f"multipart/form-data; boundary={BOUNDARY}"
    query = urlencode({**options, "timeout": f"{timeout}s"})
    with closing(http.client.HTTPConnection(address, timeout=timeout + 1.5)) as connection:
        connection.request("POST", f"/api/v0/{command}?{query}", body, headers)
        response = connection.getresponse()
        output = response.read()
    if response.status == 500:
        raise CommandError(f"{command}: {json.loads(output)['Message']}")
    if response.status != 200:
        raise http.client.HTTPException(f"{command}: status {response.status}: {output!r}")
    # An error after the headers is in a trailer, which `http.client` discards.
    if len(output) < int(response.getheader("X-Content-Length", "0")):
        raise CommandError(f"{command}: incomplete output")
    return output
