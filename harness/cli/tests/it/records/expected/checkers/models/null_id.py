class Tickets:
    def __init__(self):
        self.open = set()

    def create(self, title, result):
        if result in self.open:
            return "a new id"
        self.open.add(result)
        return result

    def assign(self, choose):
        if not self.open:
            return None
        ticket = choose(self.open)
        self.open.remove(ticket)
        return ticket
