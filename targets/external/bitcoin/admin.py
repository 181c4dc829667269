"""admin.py setup|verify|check ADDRESS,... `check` prints what is wrong, and fails if it cannot decide."""

# mypy: disable-error-code="import-not-found"

import sys
from collections.abc import Iterator
from itertools import pairwise

from bitcoin.core import COIN, CBlock, b2lx
from node import MATURITY, Node, converge, longest

# The hash of a transaction, and the index of one of its outputs.
Outpoint = tuple[str, int]


def setup(nodes: list[Node]) -> None:
    """Makes rewards that the clients can spend."""
    # A node without a recent block accepts blocks from only one peer, which may have none either.
    for node in nodes:
        node.call("generate", 1)
    nodes[0].call("generate", MATURITY + 50)
    if converge(nodes, nodes[0], 50) is None:
        raise TimeoutError("the nodes have not adopted the first chain")


def verify(nodes: list[Node]) -> None:
    if not all(node.call("verifychain") for node in nodes):
        raise RuntimeError("verifychain failed")


def outputs(blocks: list[CBlock]) -> dict[Outpoint, int]:
    return {
        (b2lx(transaction.GetTxid()), index): output.nValue
        for block in blocks
        for transaction in block.vtx
        for index, output in enumerate(transaction.vout)
        if not output.scriptPubKey.is_unspendable()
    }


def abandoned_blocks(node: Node) -> Iterator[CBlock]:
    for tip in node.call("getchaintips"):
        block_hash = tip["hash"]
        for _ in range(tip["branchlen"]):
            block = node.block(block_hash)
            yield block
            block_hash = b2lx(block.hashPrevBlock)


def audit(node: Node, tip: str) -> Iterator[str]:
    """Computes the unspent outputs from the node's blocks, and compares them with those that it reports."""
    chain = node.chain()
    if b2lx(chain[-1].GetHash()) != tip:
        yield f"its chain does not end with {tip}"
    unspent: dict[Outpoint, int] = {}
    for height, (parent, block) in enumerate(pairwise(chain), 1):
        if block.hashPrevBlock != parent.GetHash():
            yield f"block {height} does not follow block {height - 1}"
        unspent |= outputs([block])
        for spent in (source.prevout for transaction in block.vtx[1:] for source in transaction.vin):
            if unspent.pop((b2lx(spent.hash), spent.n), None) is None:
                yield f"block {height} spends {spent}, which is not an unspent output"
    known = outputs([*chain[1:], *abandoned_blocks(node)])
    reported = node.call_each("gettxout", ([txid, index, False] for txid, index in known))
    for (txid, index), output in zip(known, reported, strict=True):
        amount = None if output is None else int(output["value"] * COIN)
        if amount != unspent.get((txid, index)):
            yield f"output {txid}:{index} has the amount {amount}, but {unspent.get((txid, index))} in the chain"


def check(nodes: list[Node]) -> None:
    tip = converge(nodes, longest(nodes), 300)
    for node in nodes:
        if tip is None:
            print(f"no agreement: {node.address} is at {node.call('getbestblock')}")
            continue
        for problem in audit(node, tip):
            print(f"{node.address}: {problem}")
        if node.call("getbestblockhash") != tip:
            raise RuntimeError(f"the chain of {node.address} changed during the check")


if __name__ == "__main__":
    command = {"setup": setup, "verify": verify, "check": check}[sys.argv[1]]
    command([Node(address) for address in sys.argv[2].split(",")])
