class Lock:
    def __init__(self):
        self.owner = None

    def acquire(self, owner, ttl=30):
        if self.owner is not None:
            return False
        self.owner = owner
        return True

    def holder(self):
        return self.owner
