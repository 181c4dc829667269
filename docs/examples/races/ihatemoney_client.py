from __future__ import annotations

import requests  # type: ignore


class Project:
    """A project with three members, and a bill that Ann paid for herself."""

    def __init__(self, address: str) -> None:
        self.http, self.url = requests.Session(), f"http://{address}/api/projects"
        self.http.trust_env = False

    def _send(self, method: str, project: str, path: str, **fields: object) -> requests.Response:
        return self.http.request(method, f"{self.url}/{project}{path}", json=fields or None, auth=(project, "example"))

    def _bill(self, method: str, project: str, path: str, payer: int, ower: int) -> requests.Response:
        bill = {"date": "2026-01-01", "what": "food", "amount": "30", "bill_type": "Expense"}
        return self._send(method, project, path, payer=payer, payed_for=[ower], **bill)

    def create(self, name: str) -> object:
        project = {"id": name, "name": name, "password": "example", "contact_email": "test@example.com"}
        self.http.post(self.url, json=project)
        ids = {member: self.join(name, member).json() for member in ("ann", "bob", "cy")}
        return {"name": name, "ids": {**ids, "bill": self.add_bill(name, ids["ann"]).json()}}

    def join(self, project: str, member: str) -> requests.Response:
        return self._send("POST", project, "/members", name=member)

    def leave(self, project: str, member: int) -> object:
        return self._send("DELETE", project, f"/members/{member}")

    def add_bill(self, project: str, member: int) -> requests.Response:
        return self._bill("POST", project, "/bills", member, member)

    def edit_bill(self, project: str, ids: dict[str, int], ower: str) -> object:
        return self._bill("PUT", project, f"/bills/{ids['bill']}", ids["ann"], ids[ower])

    def delete_bill(self, project: str, bill: int) -> object:
        return self._send("DELETE", project, f"/bills/{bill}")

    def look(self, project: str) -> object:
        return {"project": self._send("GET", project, ""), "bills": self._send("GET", project, "/bills")}
