import requests  # type: ignore


class RunAndModel:
    """A run, and a registered model of the same name with two versions."""

    def __init__(self, address: str) -> None:
        self.http, self.url = requests.Session(), f"http://{address}/api/2.0/mlflow/"

    def _post(self, path: str, **fields: object) -> requests.Response:
        return self.http.post(self.url + path, json=fields)

    def create(self) -> object:
        run = self._post("runs/create", experiment_id="0").json()["run"]["info"]["run_id"]
        self._post("registered-models/create", name=run)
        for n in 8, 9:
            self.version(run, n)
        return run

    def version(self, run: str, n: int) -> object:
        return self._post("model-versions/create", name=run, source=f"s3://example/{n}")

    def promote(self, run: str, n: int) -> object:
        path = "model-versions/transition-stage"
        return self._post(path, name=run, version=str(n), stage="Production", archive_existing_versions=True)

    def alias(self, run: str, n: int) -> object:
        return self._post("registered-models/alias", name=run, alias="best", version=str(n))

    def delete_version(self, run: str, n: int) -> object:
        return self.http.delete(self.url + "model-versions/delete", json={"name": run, "version": str(n)})

    def batch(self, run: str, n: int) -> object:
        metric, tag = {"key": "loss", "value": n, "step": n, "timestamp": n}, {"key": "t", "value": str(n)}
        return self._post("runs/log-batch", run_id=run, metrics=[metric], tags=[tag], params=[{**tag, "key": f"p{n}"}])

    def param(self, run: str, n: int) -> object:
        return self._post("runs/log-parameter", run_id=run, key="rate", value=str(n))

    def look(self, run: str) -> object:
        return {
            "run": self.http.get(self.url + "runs/get", params={"run_id": run}),
            "model": self.http.get(self.url + "registered-models/get", params={"name": run}),
            "versions": self.http.get(self.url + "model-versions/search", params={"filter": f"name='{run}'"}),
        }
