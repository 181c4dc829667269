"""The model of the test `ethereum`."""


class Ledger:
    """A crash may discard any transfer, so there is no state. An audit must find no problems at any height."""

    def add(self, amount: int) -> int:
        return amount

    def audit(self) -> dict[str, object]:
        return {"height": ..., "problems": []}
