class Bank:
    def __init__(self):
        self.balances = [10, 10]

    def transfer(self, from_, to, amount):
        self.balances[from_] -= amount
        self.balances[to] += amount
        return self.balances
