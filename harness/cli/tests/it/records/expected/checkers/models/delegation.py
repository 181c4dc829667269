class Gauge:
    def __init__(self):
        self.n = 0

    def get(self):
        return self.n

    def set(self, n):
        self.n = n

    def reset(self):
        self.set(0)
