"""The RPC interface of btcd."""

# mypy: disable-error-code="import-not-found"

import http.client
import ssl
import time
from collections.abc import Iterable
from contextlib import closing
from typing import Any

from bitcoin.core import CBlock
from bitcoin.rpc import JSONRPCError, RawProxy

TIMEOUT = 12
# The reward of a block can be spent this many blocks later.
MATURITY = 100
# How long the other nodes have to adopt a block before the next one is made, in seconds.
BLOCK_INTERVAL = 4

# btcd requires TLS, and each node signs its own certificate.
TLS = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
TLS.check_hostname = False
TLS.verify_mode = ssl.CERT_NONE


class Node:
    def __init__(self, address: str) -> None:
        self.address = address

    def call(self, method: str, *params: object) -> Any:  # noqa: ANN401
        """The driver's single calls lack the field `jsonrpc`, which btcd requires, so this is a batch too."""
        return self.call_each(method, [list(params)])[0]

    def call_each(self, method: str, params: Iterable[list[object]]) -> list[Any]:
        """Sends several calls in one request."""
        calls = [{"jsonrpc": "2.0", "id": i, "method": method, "params": each} for i, each in enumerate(params)]
        if not calls:
            return []
        # btcd closes a connection after each response.
        with closing(http.client.HTTPSConnection(self.address, timeout=TIMEOUT, context=TLS)) as connection:
            proxy = RawProxy(f"http://danso:danso@{self.address}/", connection=connection)
            responses = {response["id"]: response for response in proxy._batch(calls)}
        for response in responses.values():
            if response.get("error"):
                raise JSONRPCError(response["error"])
        return [responses[call["id"]]["result"] for call in calls]

    def block(self, block_hash: str) -> CBlock:
        return CBlock.deserialize(bytes.fromhex(self.call("getblock", block_hash, 0)))

    def chain(self) -> list[CBlock]:
        """The blocks of the best chain, from the genesis block."""
        hashes = self.call_each("getblockhash", ([height] for height in range(self.call("getblockcount") + 1)))
        blocks = self.call_each("getblock", ([block_hash, 0] for block_hash in hashes))
        return [CBlock.deserialize(bytes.fromhex(block)) for block in blocks]


def converge(nodes: list[Node], miner: Node, seconds: float) -> str | None:
    """Extends the miner's chain until all nodes adopt it. Returns its tip, or None if the time runs out."""
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        tip: str = miner.call("generate", 1)[0]
        for _ in range(2 * BLOCK_INTERVAL):
            time.sleep(0.5)
            if all(node.call("getbestblockhash") == tip for node in nodes):
                return tip
    return None


def longest(nodes: list[Node]) -> Node:
    """The difficulty is constant in such short chains, so the longest one has the most work."""
    return max(nodes, key=lambda node: node.call("getblockcount"))
