import requests  # type: ignore


class Collection:
    """A collection with one record."""

    def __init__(self, address: str) -> None:
        self.http, self.url = requests.Session(), f"http://{address}/v1/buckets/b/collections"
        self.http.auth, self.http.trust_env = ("test", "example"), False
        self.http.put(f"http://{address}/v1/buckets/b")

    def create(self, name: str) -> object:
        self.http.put(f"{self.url}/{name}")
        record = self.http.put(f"{self.url}/{name}/records/r", json={"data": {"x": 0}})
        return {"name": name, "version": record.headers["ETag"]}

    def patch(self, name: str, x: int) -> object:
        return self.http.patch(f"{self.url}/{name}/records/r", json={"data": {f"field{x}": x}})

    def put_if_match(self, name: str, x: int, version: str) -> object:
        return self.http.put(f"{self.url}/{name}/records/r", json={"data": {"x": x}}, headers={"If-Match": version})

    def put_if_absent(self, name: str, x: int) -> object:
        return self.http.put(f"{self.url}/{name}/records/s", json={"data": {"x": x}}, headers={"If-None-Match": "*"})

    def post(self, name: str, x: int) -> object:
        return self.http.post(f"{self.url}/{name}/records", json={"data": {"x": x}})

    def delete(self, name: str) -> object:
        return self.http.delete(f"{self.url}/{name}/records/r")

    def drop(self, name: str) -> object:
        return self.http.delete(f"{self.url}/{name}")

    def look(self, name: str) -> object:
        return self.http.get(f"{self.url}/{name}/records")
