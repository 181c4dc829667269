FREE = object()


class Seat:
    def __init__(self):
        self.user = FREE

    def hold(self, user):
        if self.user is not FREE:
            return "taken"
        self.user = user
        return "held"
