"""A program for what this release added to the Python module. Change it only to add to it."""

import datetime
import decimal
import pathlib
import urllib.request

import danso


class Response:
    """Like those of requests and httpx."""

    def __init__(self, method, url):
        with urllib.request.urlopen(urllib.request.Request(url, method=method)) as response:
            self.status_code, self.headers, self.text = response.status, response.headers, response.read().decode()


class Accounts:
    def __init__(self, address):
        self.url = f"http://{address}/accounts"

    def deposit(self, key):
        return Response("POST", f"{self.url}/{key}")

    def look(self, key):
        return Response("GET", f"{self.url}/{key}")


class PydanticModel:
    def model_dump(self):
        return {"a": 1}


class NumpyArray:
    def tolist(self):
        return [1, 2]


VALUES = [
    (b"text", "text"),
    (range(2), [0, 1]),
    ({"a": 1}.items(), [["a", 1]]),
    (pathlib.PurePath("a/b"), "a/b"),
    (datetime.time(12, 30), "12:30:00"),
    (datetime.timedelta(milliseconds=1500), 1.5),
    (decimal.Decimal("0.12345678901234567891"), "0.12345678901234567891"),
    (PydanticModel(), {"a": 1}),
    (NumpyArray(), [1, 2]),
]

if __name__ == "__main__":
    for value, recorded in VALUES:
        recorder = danso.Recorder()
        with recorder.operation("write", value):
            pass
        assert recorder.events()[0]["value"] == recorded

    result = danso.run("account.toml", client=Accounts, model="serial", seed=2, settings={"client.role": "web"})
    result.assert_finds("impossible-state")
    explanation = result.data["explanations"][0]
    assert explanation["fields"] == [{"field": "look.body", "values": ["10", "10", "5"]}], explanation
    assert explanation["lines"][0] in str(result)
