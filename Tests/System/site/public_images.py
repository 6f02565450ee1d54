"""Stand-ins for the images that the public stack files name, derived from the example's images."""

import json
import os
from pathlib import Path

import lab

FILES = Path(__file__).with_name("public")


def derive(zone, base, name, changes=(), files=()):
    container = lab.docker(zone, "create", f"example/plone-{base}:1").strip()
    for source, target in files:
        lab.docker(zone, "cp", str(source), f"{container}:{target}")
    lab.docker(zone, "commit", *(f"--change={change}" for change in changes), container, name)
    lab.docker(zone, "rm", container)


def build(zone):
    lab.run("exec", zone, str(lab.EXAMPLES / "plone/build-images"), "backend", "traefik", "varnish")
    derive(zone, "traefik", "traefik:v2.11", files=[("/opt/tercet-traefik-2/bin/traefik", "/bin/traefik")])
    compiler = "cc_command=exec gcc -ffreestanding -nostdlib -fpic -shared -o %o %s"
    varnish = ["varnishd", "-F", "-n", "/data", "-f", "/app/default.vcl", "-a", ":80", "-p", compiler]
    derive(
        zone,
        "varnish",
        "ghcr.io/example/plone-varnish:latest",
        [f"ENTRYPOINT {json.dumps(varnish)}"],
        [(FILES / "classic.vcl", "/app/default.vcl")],
    )
    backend = [
        "WORKDIR /opt/tercet-site",
        "ENV ZODB_CACHE_SIZE=50000 RELSTORAGE_CACHE_LOCAL_MB=50 RELSTORAGE_BLOB_CACHE_SIZE=100mb",
        f"ENV ADMIN_PASSWORD={os.environ['ADMIN_PASSWORD']}",
        # The stack files rely on the health check of Plone's image, which has these times.
        "HEALTHCHECK --interval=10s --timeout=5s --start-period=60s CMD wget -qO/dev/null http://127.0.0.1:8080/ok",
    ]
    for name in "ghcr.io/example/plone-backend:latest", "ghcr.io/plone/ploneorg-backend:latest":
        derive(zone, "backend", name, backend)
    derive(
        zone,
        "backend",
        "ghcr.io/plone/ploneorg-frontend:latest",
        ['CMD ["python3", "/app/frontend.py"]'],
        [(FILES / "frontend.py", "/app/frontend.py")],
    )
