#!/usr/bin/env python3
"""The client of the Bitcoin tests. An element is a payment with that number in an OP_RETURN output.

| operation | event                                           | outcome                                    |
| --------- | ----------------------------------------------- | ------------------------------------------ |
| `add`     | the payment is in the best chain of the node    | ok                                         |
| `add`     | an error before the payment is sent             | fail                                       |
| `add`     | any later error, or the payment is unconfirmed  | info: a later block may contain it         |
| `read`    | any error, or the nodes have different chains   | fail; danso repeats it                     |
"""

# mypy: disable-error-code="import-not-found"

import functools
import itertools
import os
import threading

from bitcoin.core import COutPoint, CTransaction, CTxIn, CTxOut
from bitcoin.core.script import OP_RETURN, OP_TRUE, CScript
from client_loop import Failed, Request, describe, serve
from node import MATURITY, TIMEOUT, Node, converge, longest

DOUBLE_SPEND = {"true": True, "false": False}[os.environ["DOUBLE_SPEND"]]
FEE = 10_000

unused_heights = itertools.count(1)
# A node rejects `generate` while it is making a block.
mining: dict[str, threading.Lock] = {}
settling = threading.Lock()


def payment(node: Node, element: int) -> CTransaction:
    """Spends the reward of a block. With DOUBLE_SPEND, all chains use the same reward at the same height."""
    height = node.call("getblockcount")
    if height < MATURITY:
        # A crash can discard the blocks of the setup, even on all nodes.
        node.call("generate", MATURITY - height)
        height = MATURITY
    source = height + 1 - MATURITY if DOUBLE_SPEND else next(unused_heights)
    reward = node.block(node.call("getblockhash", source)).vtx[0]
    return CTransaction(
        [CTxIn(COutPoint(reward.GetTxid(), 0), CScript([CScript([OP_TRUE])]))],
        [
            CTxOut(reward.vout[0].nValue - FEE, reward.vout[0].scriptPubKey),
            CTxOut(0, CScript([OP_RETURN, str(element).encode()])),
        ],
    )


def add(request: Request) -> object:
    node = Node(request.address)
    with mining.setdefault(request.node, threading.Lock()):
        try:
            transaction = payment(node, request.value)
        except Exception as error:
            raise Failed(describe(error)) from error
        try:
            txid = node.call("sendrawtransaction", transaction.serialize().hex())
        finally:
            # If another payment has spent this reward, only a new block makes the next one available.
            node.call("generate", 1)
    # False excludes the mempool.
    if node.call("gettxout", txid, 0, False) is None:
        raise RuntimeError("the payment is not confirmed")
    return request.value


@functools.cache
def settle(*addresses: str) -> None:
    """Ends all forks, and lets each node confirm the payments that a reorganization has returned to its mempool."""
    nodes = [Node(address) for address in addresses]
    for miner in [longest(nodes), *nodes]:
        if converge(nodes, miner, TIMEOUT) is None:
            raise Failed("the nodes have different chains")


def read(request: Request) -> list[int]:
    """Runs only after healing."""
    with settling:
        settle(*request.addresses.values())
    payments = [transaction for block in Node(request.address).chain() for transaction in block.vtx[1:]]
    return [int(list(transaction.vout[1].scriptPubKey)[1]) for transaction in payments]


class Client:
    def invoke(self, request: Request) -> object:
        return {"add": add, "read": read}[request.f](request)

    def close(self) -> None:
        """No connection outlasts its request."""


if __name__ == "__main__":
    serve(lambda _: Client())
