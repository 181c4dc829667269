class Pool:
    def __init__(self):
        self.ids = {}

    def take(self, name, result):
        if name in self.ids or len(self.ids) == 2:
            return None
        if result is None:
            return "an id"
        self.ids[name] = result["id"]
        return result

    def give(self, name):
        return self.ids.pop(name, None)

    def left(self):
        return 2 - len(self.ids)
