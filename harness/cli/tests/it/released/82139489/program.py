"""A program for what this release added to the Python module. Change it only to add to it."""

import json
import urllib.request

import danso


class Store:
    fails = (ConnectionRefusedError,)

    def __init__(self, address):
        self.url = f"http://{address}/"

    def add(self, value):
        urllib.request.urlopen(urllib.request.Request(f"{self.url}{value}", method="PUT")).close()

    def read(self):
        with urllib.request.urlopen(self.url) as response:
            return json.load(response)


if __name__ == "__main__":
    danso.run("store.toml", client=Store, model=None, time=2, faults=[], seed=2).assert_valid()

    options = dict(budget="5m", until_found=True, jobs=1, seed=2, faults=["kill"], out="out", args=["--shrink", "0s"])
    hunt = danso.hunt(test="store.toml", client=Store, model=None, settings={"target.env.MODE": "memory"}, **options)
    hunt.assert_finds("lost-element")
    found = hunt.found[0]
    assert found == danso.Finding(("lost-element",), found.reason, found.folder, found.test, found.reproduce)
    rest = hunt.report, hunt.folder, 2, hunt.reproduce, hunt.data
    assert not hunt and hunt == danso.HuntResult("invalid", hunt.reason, hunt.found, *rest)
