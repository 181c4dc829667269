"""Repairs the objects of the bucket through MinIO's admin API, like `mc admin heal --recursive`, and waits for the end.

usage: minio_heal.py ADDRESS
"""

# The linters run without botocore.
# mypy: disable-error-code="import-not-found, import-untyped"

import json
import sys
import time
from typing import Any

from botocore.auth import S3SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from botocore.httpsession import URLLib3Session
from bucket import ACCESS_KEY, BUCKET, REGION, SECRET_KEY


def post(address: str, query: dict[str, str], body: str = "") -> dict[str, Any]:
    request = AWSRequest("POST", f"http://{address}/minio/admin/v3/heal/{BUCKET}", params=query, data=body.encode())
    S3SigV4Auth(Credentials(ACCESS_KEY, SECRET_KEY), "s3", REGION).add_auth(request)
    response = URLLib3Session().send(request.prepare())
    if response.status_code != 200:
        sys.exit(f"status {response.status_code}: {response.text}")
    return dict(json.loads(response.text))


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    address = sys.argv[1]
    token = post(address, {"forceStart": "true"}, json.dumps({"recursive": True, "scanMode": 1}))["clientToken"]
    items = 0
    while True:
        status = post(address, {"clientToken": token})
        items += len(status["Items"] or [])
        if status["Summary"] == "finished":
            print(f"checked {items} items")
            return
        if status["Summary"] == "stopped":
            sys.exit(f"healing stopped: {status['Detail']}")
        time.sleep(0.5)


if __name__ == "__main__":
    main()
