#!/usr/bin/env python3
"""The client of the Ethereum tests. An element is a transfer of that many wei from the developer's account.

| operation       | event                                | outcome                            |
| --------------- | ------------------------------------ | ---------------------------------- |
| `add`           | a receipt reports success            | ok                                 |
| `add`           | an error before the transfer is sent | fail                               |
| `add`           | any later error, or no receipt       | info: a later block may contain it |
| `read`, `audit` | any error                            | fail: they change nothing          |
"""

# mypy: disable-error-code="import-not-found"

from collections import Counter
from collections.abc import Iterator
from itertools import pairwise
from typing import Any

from client_loop import Failed, Request, describe, serve
from web3 import HTTPProvider, Web3

TIMEOUT = 10
RECIPIENTS = ["0x" + digit * 40 for digit in "1234"]
# What the genesis block of the development mode gives the developer.
INITIAL_BALANCE = 2**256 - 9
FEES = {"gas": 21_000, "maxFeePerGas": 10**10, "maxPriorityFeePerGas": 10**9}


def problems(chain: list[Any], developer: str, nonce: int, balances: dict[str, int]) -> Iterator[str]:
    """Computes the state from the blocks, and compares it with the one that the node reports."""
    if None in chain:
        yield f"block {chain.index(None)} is missing"
        return
    expected = Counter({developer: INITIAL_BALANCE})
    nonces = []
    for height, (parent, block) in enumerate(pairwise(chain), 1):
        if block["parentHash"] != parent["hash"]:
            yield f"block {height} does not follow block {height - 1}"
        for transfer in block["transactions"]:
            amount, price = int(transfer["value"], 16), int(transfer["gasPrice"], 16)
            expected[transfer["from"]] -= amount + FEES["gas"] * price
            expected[transfer["to"]] += amount
            # The base fee is burned.
            expected[block["miner"]] += FEES["gas"] * (price - int(block["baseFeePerGas"], 16))
            nonces.append(int(transfer["nonce"], 16))
    if nonces != list(range(nonce)):
        yield f"the developer's nonce is {nonce}, but the chain has the nonces {nonces}"
    for account, balance in balances.items():
        if balance != expected[account]:
            yield f"{account} has {balance} wei, but {expected[account]} according to the chain"


class Client:
    def __init__(self, request: Request) -> None:
        options = {"timeout": TIMEOUT, "proxies": {"http": ""}}
        self.provider = HTTPProvider(f"http://{request.address}", options, exception_retry_configuration=None)
        self.eth = Web3(self.provider, middleware=[]).eth

    def invoke(self, request: Request) -> object:
        if request.f == "add":
            return self.add(request.value)
        return {"read": self.read, "audit": self.audit}[request.f]()

    def add(self, amount: int) -> int:
        try:
            developer = self.eth.accounts[0]
        except Exception as error:
            raise Failed(describe(error)) from error
        transfer = {"from": developer, "to": RECIPIENTS[amount % len(RECIPIENTS)], "value": amount, **FEES}
        receipt = self.eth.wait_for_transaction_receipt(self.eth.send_transaction(transfer), TIMEOUT)
        if receipt["status"] != 1:
            raise RuntimeError(f"the receipt has the status {receipt['status']}")
        return amount

    def snapshot(self, queries: list[tuple[str, str]]) -> tuple[list[Any], list[int]]:
        """The chain, and the result of each method for an account at its head. One batch cannot span a restart."""
        height = self.eth.block_number
        responses = self.provider.make_batch_request([
            ("eth_blockNumber", []),
            *((method, [account, hex(height)]) for method, account in queries),
            *(("eth_getBlockByNumber", [hex(number), True]) for number in range(height + 1)),
        ])
        for response in responses if isinstance(responses, list) else [responses]:
            if "error" in response:
                raise Failed(response["error"]["message"])
        head, *results = (response["result"] for response in responses)
        if int(head, 16) < height:
            raise Failed("the chain became shorter during the read")
        return results[len(queries) :], [int(result, 16) for result in results[: len(queries)]]

    def read(self) -> list[int]:
        chain, _ = self.snapshot([])
        return [int(transfer["value"], 16) for block in chain for transfer in block["transactions"]]

    def audit(self) -> dict[str, object]:
        developer = self.eth.accounts[0].lower()
        accounts = [developer, *RECIPIENTS]
        queries = [("eth_getTransactionCount", developer), *(("eth_getBalance", account) for account in accounts)]
        chain, (nonce, *balances) = self.snapshot(queries)
        found = problems(chain, developer, nonce, dict(zip(accounts, balances, strict=True)))
        return {"height": len(chain) - 1, "problems": list(found)}

    def close(self) -> None:
        """The provider has no method that closes its connections."""


if __name__ == "__main__":
    serve(Client)
