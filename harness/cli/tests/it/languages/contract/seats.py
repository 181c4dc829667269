import json
from urllib.request import urlopen


class Seat:
    def __init__(self):
        self.owner = 0

    def hold(self, user):
        if self.owner:
            return "taken"
        self.owner = user
        return "held"

    def cancel(self, user):
        if self.owner != user:
            return "not yours"
        self.owner = 0
        return "cancelled"

    def look(self):
        return self.owner


class Client:
    def __init__(self, address):
        self.url = f"http://{address}/seats"

    def hold(self, seat, user):
        return json.load(urlopen(f"{self.url}/{seat}/hold/{user}", b""))

    def cancel(self, seat, user):
        return json.load(urlopen(f"{self.url}/{seat}/cancel/{user}", b""))

    def look(self, seat):
        return json.load(urlopen(f"{self.url}/{seat}"))
