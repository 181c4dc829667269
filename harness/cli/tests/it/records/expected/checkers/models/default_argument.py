class Stock:
    def __init__(self):
        self.n = 10

    def add(self, n=1):
        self.n += n
        return self.n
