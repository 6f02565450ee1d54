"""Stand-ins for the images that the public stack files name, derived from the example's images."""

import json
import os
from pathlib import Path

import lab

FILES = Path(__file__).with_name("public")
PROJECT = "ghcr.io/example/plone"


def derive(zone, base, name, changes=(), files=()):
    container = lab.docker(zone, "create", f"example/plone-{base}:1").strip()
    for source, target in files:
        lab.docker(zone, "cp", "--follow-link", str(source), f"{container}:{target}")
    lab.docker(zone, "commit", *(f"--change={change}" for change in changes), container, name)
    lab.docker(zone, "rm", "--volumes", container)


def build_common(zone):
    lab.run("exec", zone, str(lab.EXAMPLES / "plone/build-images"), "backend", "traefik", "varnish")
    derive(zone, "traefik", "traefik:v2.11", files=[("/opt/tercet-traefik-2/bin/traefik", "/bin/traefik")])
    compiler = "cc_command=exec gcc -ffreestanding -nostdlib -fpic -shared -o %o %s"
    varnish = ["varnishd", "-F", "-n", "/var/lib/varnish", "-f", "/app/default.vcl", "-a", ":80", "-p", compiler]
    # Varnish's own image has bash.
    bash = [(path, path) for path in ("/bin/bash", *Path("/usr/lib").glob("*/libtinfo.so.6"))]
    derive(
        zone,
        "varnish",
        f"{PROJECT}-varnish",
        [f"ENTRYPOINT {json.dumps(varnish)}"],
        [(FILES / "classic.vcl", "/app/default.vcl"), *bash],
    )
    script = (FILES / "frontend.py", "/app/frontend.py")
    derive(zone, "backend", f"{PROJECT}-frontend", ['CMD ["python3", "/app/frontend.py"]'], [script])


def build_cookieplone(zone):
    """This backend starts as Plone's own image does."""
    build_common(zone)
    changes = ["WORKDIR /app", 'ENTRYPOINT ["/app/docker-entrypoint.sh"]', 'CMD ["start"]']
    derive(zone, "backend", f"{PROJECT}-backend", changes, [(f"{FILES}/backend/.", "/app")])


def build(zone):
    """These backends create their site."""
    build_common(zone)
    backend = [
        "WORKDIR /opt/tercet-site",
        "ENV ZODB_CACHE_SIZE=50000 RELSTORAGE_CACHE_LOCAL_MB=50 RELSTORAGE_BLOB_CACHE_SIZE=100mb",
        f"ENV ADMIN_PASSWORD={os.environ['ADMIN_PASSWORD']}",
        # The stack files rely on the health check of Plone's image, which has these times.
        "HEALTHCHECK --interval=10s --timeout=5s --start-period=60s CMD wget -qO/dev/null http://127.0.0.1:8080/ok",
    ]
    for name in f"{PROJECT}-backend", "ghcr.io/plone/ploneorg-backend:latest":
        derive(zone, "backend", name, backend)
    lab.docker(zone, "tag", f"{PROJECT}-frontend", "ghcr.io/plone/ploneorg-frontend")
