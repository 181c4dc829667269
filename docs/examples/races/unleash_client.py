import requests  # type: ignore


class Flag:
    """A disabled feature flag with one strategy. The server allows two."""

    def __init__(self, address: str) -> None:
        self.http, self.url = requests.Session(), f"http://{address}/api/admin/projects/default/features"
        self.http.headers["Authorization"], self.http.trust_env = "*:*.example", False

    def create(self, flag: str) -> object:
        self.http.post(self.url, json={"name": flag})
        return {"name": flag, "strategy": self.add(flag).json()["id"]}

    def enable(self, flag: str) -> object:
        return self.http.post(f"{self.url}/{flag}/environments/development/on", json={})

    def add(self, flag: str) -> requests.Response:
        return self.http.post(f"{self.url}/{flag}/environments/development/strategies", json={"name": "default"})

    def constrain(self, flag: str, user: int, strategy: str) -> object:
        constraint = {"contextName": "userId", "operator": "NOT_IN", "values": [f"user {user}"]}
        patch = [{"op": "add", "path": "/constraints/-", "value": constraint}]
        return self.http.patch(f"{self.url}/{flag}/environments/development/strategies/{strategy}", json=patch)

    def remove(self, flag: str, strategy: str) -> object:
        return self.http.delete(f"{self.url}/{flag}/environments/development/strategies/{strategy}")

    def patch(self, flag: str, field: str) -> object:
        patch = [{"op": "replace", "path": f"/{field}", "value": "experiment"}]
        return self.http.patch(f"{self.url}/{flag}", json=patch)

    def look(self, flag: str) -> object:
        return self.http.get(f"{self.url}/{flag}")
