import requests  # type: ignore


class Thread:
    """A thread with one comment of user 1. The server allows each user two, besides replies."""

    def __init__(self, address: str) -> None:
        self.url = f"http://{address}"

    def _send(self, method: str, path: str, user: int = 1, cookie: str = "", **fields: object) -> requests.Response:
        headers = {"X-Forwarded-For": f"127.0.{user}.1", "Cookie": cookie}
        with requests.Session() as http:
            http.trust_env = False
            return http.request(method, self.url + path, json=fields, headers=headers)

    def create(self, uri: str) -> object:
        response = self.post(uri)
        comment = response.json()["id"]
        return {"uri": uri, "id": comment, "cookie": f"{comment}={response.cookies[str(comment)]}"}

    def like(self, uri: str, comment: int, user: int) -> object:
        return self._send("POST", f"/id/{comment}/like", user)

    def post(self, uri: str) -> requests.Response:
        return self._send("POST", f"/new?uri=/{uri}", title=uri, text="comment")

    def reply(self, uri: str, comment: int) -> object:
        return self._send("POST", f"/new?uri=/{uri}", user=2, title=uri, text="reply", parent=comment)

    def edit(self, uri: str, comment: int, cookie: str, n: int) -> object:
        return self._send("PUT", f"/id/{comment}", cookie=cookie, text=f"edit {n}")

    def delete(self, uri: str, comment: int, cookie: str) -> object:
        return self._send("DELETE", f"/id/{comment}", cookie=cookie)

    def look(self, uri: str) -> object:
        return self._send("GET", f"/?uri=/{uri}&plain=1")
