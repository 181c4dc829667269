class Cell:
    def __init__(self):
        self.value = None

    def set(self, value):
        old, self.value = self.value, value
        return old

    def get(self):
        return self.value
