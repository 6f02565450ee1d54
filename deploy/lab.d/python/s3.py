"""An S3 server with the bucket `bucket`, on port 8333 of zone c. Needs 'deploy/install s3'."""

import json
import shlex
import subprocess
from pathlib import Path

import lab
from timing import within

WEED = "/opt/tercet-seaweedfs/bin/weed"
ACCESS_KEY, SECRET_KEY = "tercet-access-key", "tercet-secret/key+1"


def start(directory: Path, access_key: str = ACCESS_KEY, secret_key: str = SECRET_KEY) -> Path:
    """SeaweedFS in zone c, with the bucket of an earlier lab if there is one. Returns its certificate."""
    address = lab.address("c")
    directory.chmod(0o755)
    method = "GET" if (directory / "s3.json").exists() else "PUT"
    openssl = (
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1"
        # restic reads only the address, and Debian 12's pgBackRest only the name.
        f" -addext subjectAltName=IP:{address},DNS:{address}"
        f" -subj /CN={address} -out {directory}/s3.pem -keyout {directory}/s3.key"
    )
    subprocess.run(shlex.split(openssl), capture_output=True, check=True)
    credentials = [{"accessKey": access_key, "secretKey": secret_key}]
    identity = {"name": "tercet", "credentials": credentials, "actions": ["Admin", "Read", "Write", "List"]}
    (directory / "s3.json").write_text(json.dumps({"identities": [identity]}))
    # The server's parts reach each other through sockets with fixed names in /tmp, which all labs share. With its
    # directory as its /tmp, it cannot answer from the bucket of another lab's server.
    command = (
        f"""unshare --mount --propagation slave sh -c 'mount --bind "$0" /tmp && exec "$@"' {directory}"""
        f" {WEED} -logtostderr server -master.telemetry=false -dir=/tmp -ip={address} -volume.max=20"
        " -master.volumeSizeLimitMB=64 -s3 -s3.port=8333 -s3.port.iceberg=0 -s3.config=/tmp/s3.json"
        " -s3.cert.file=/tmp/s3.pem -s3.key.file=/tmp/s3.key"
    )
    with (directory / "log").open("w") as log:
        # It ends with its zone.
        subprocess.Popen([lab.SCRIPT, "exec", "c", *shlex.split(command)], stdout=log, stderr=log)
    curl = (
        f"curl --silent --fail --max-time 5 --cacert {directory}/s3.pem --aws-sigv4 aws:amz:us-east-1:s3"
        f" --user {access_key}:{secret_key} --header x-amz-content-sha256:UNSIGNED-PAYLOAD"
        f" --request {method} https://{address}:8333/bucket"
    )
    within(90, "S3 has a bucket", lambda: lab.run("exec", "c", *shlex.split(curl)) is not None, interval=1)
    return directory / "s3.pem"
