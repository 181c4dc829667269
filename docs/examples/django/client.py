from __future__ import annotations

from typing import Any

import requests  # type: ignore


class Tracker:
    def __init__(self, address: str) -> None:
        self.url, self.session = f"http://{address}", requests.Session()
        self._call("POST", "/login", username="test", password="example")
        self.session.headers["X-CSRFToken"] = self.session.cookies["csrftoken"]

    def _call(self, method: str, path: str, **body: object) -> Any:  # noqa: ANN401
        response = self.session.request(method, self.url + path, json=body or None)
        if response.status_code != 404:
            response.raise_for_status()
            return response.json() if response.content else "done"

    def project(self) -> object:
        return self._call("POST", "/projects")

    def create(self, project: int, title: str) -> object:
        return self._call("POST", f"/projects/{project}/issues", title=title)

    def edit(self, project: int, id: int, fields: dict[str, object]) -> object:
        return self._call("PATCH", f"/projects/{project}/issues/{id}", **fields)

    def delete(self, project: int, id: int) -> object:
        return self._call("DELETE", f"/projects/{project}/issues/{id}")

    def list(self, project: int, *, number: int = 1) -> object:
        page = self._call("GET", f"/projects/{project}/issues?page={number}")
        return page and page["results"] + (self.list(project, number=number + 1) if page["next"] else [])
