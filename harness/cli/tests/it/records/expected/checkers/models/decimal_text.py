from decimal import Decimal


class Account:
    def __init__(self):
        self.balance = Decimal("0.00")

    def deposit(self, amount):
        self.balance += Decimal(str(amount))
        return self.balance
