import uuid

import requests  # type: ignore


class Issue:
    """An issue with a milestone of its own. All issues share one repository."""

    def __init__(self, address: str) -> None:
        self.http, self.api = requests.Session(), f"http://{address}/api/v1"
        self.url, wanted = f"{self.api}/repos/test/r", {"name": uuid.uuid4().hex, "scopes": ["all"]}
        token = self.http.post(f"{self.api}/users/test/tokens", json=wanted, auth=("test", "example-only"))
        self.http.headers["Authorization"] = "token " + token.json()["sha1"]

    def create(self, title: str) -> object:
        if not self.http.get(f"{self.url}/labels").ok:
            self.http.post(f"{self.api}/user/repos", json={"name": "r"})
            for name in "kind/a", "kind/b":
                self.http.post(f"{self.url}/labels", json={"name": name, "color": "#000000", "exclusive": True})
        milestone = self.http.post(f"{self.url}/milestones", json={"title": title}).json()["id"]
        return self.http.post(f"{self.url}/issues", json={"title": title, "milestone": milestone})

    def close(self, issue: int) -> object:
        return self.http.patch(f"{self.url}/issues/{issue}", json={"state": "closed"})

    def edit(self, issue: int, n: int) -> object:
        return self.http.patch(f"{self.url}/issues/{issue}", json={"title": f"title {n}", "body": f"body {n}"})

    def comment(self, issue: int, n: int) -> object:
        return self.http.post(f"{self.url}/issues/{issue}/comments", json={"body": f"comment {n}"})

    def label(self, issue: int, label: int) -> object:
        return self.http.post(f"{self.url}/issues/{issue}/labels", json={"labels": [label]})

    def assign(self, issue: int) -> object:
        return self.http.patch(f"{self.url}/issues/{issue}", json={"assignees": ["test"]})

    def open_other(self, issue: int, milestone: int) -> object:
        return self.http.post(f"{self.url}/issues", json={"title": "other", "milestone": milestone})

    def look(self, issue: int) -> object:
        url = f"{self.url}/issues/{issue}"
        return {"issue": self.http.get(url), "comments": self.http.get(f"{url}/comments")}
