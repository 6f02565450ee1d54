"""The stacks of the soak, beside the shop."""

import re
import shutil

import lab
import volume_stacks

DATABASE = "shop"
HOST = "www.site.test"
ECHO_PORT = 9200
JOBS = 4
# A service and a job of the shop. Each has a shared volume of its own name.
UPLOADS, REPORTS = "uploads", "reports"
# The zones have its parent as /var/backups.
EXPORTS = lab.DIRECTORY / "backups/exports"
REVIEW_NAME = re.compile(r"review-\d+")
# Every task logs 12 kB, so that the nodes' archives of ended tasks reach their budget in the first quarter.
LOG = "head -c 12000 /dev/zero | tr '\\0' x; echo"
# Four sessions through HAProxy, each of which is replaced after its lifetime of one to four minutes.
POOL = """
session() { for _ in $$(busybox seq $$1); do echo 'SELECT 1;' || return; busybox sleep 10; done; }
for queries in 6 12 18 24; do
  while :; do session $$queries | psql -X -q -v ON_ERROR_STOP=1 -o /dev/null; busybox sleep 1; done &
done
trap exit TERM; wait
"""


def service(labels=None, **keys):
    return {
        "image": "example/shop:1",
        "command": ["sh", "-c", f"{LOG}; exec /app/serve"],
        "stop_grace_period": "1s",
        "deploy": {"labels": labels or {}, "update_config": {"order": "start-first", "monitor": "1s"}},
    } | keys


def built_service(name, version, **keys):
    """Each version is a new image, which shares only its first layer with the others."""
    context = lab.DIRECTORY / f"soak-{name}"
    context.mkdir(exist_ok=True)
    shutil.copy2(shutil.which("busybox"), context)
    (context / "index.html").write_text(f"{name} {version}\n")
    (context / "Dockerfile").write_text("FROM scratch\nCOPY busybox /bin/\nCOPY index.html /www/\n")
    command = ["/bin/busybox", "sh", "-c", f"{LOG}; trap exit TERM; httpd -f -p 8080 -h /www & wait"]
    built = service(build=str(context), command=command, **keys)
    del built["image"]
    return built


def route(host, directory):
    return {"tercet.route": f"{host}:8080", "tercet.route.directory": directory, "tercet.route.authority": "issuer"}


def issuer_config():
    return {"issuer": {"file": str(lab.DIRECTORY / "issuer/api.pem")}}


def web_stack(version, port):
    """A new version replaces the task and its config. A new port makes HAProxy reload."""
    web = service(environment={"VERSION": str(version)}, ports=[f"{port}:8080"], configs=["settings"])
    return {"services": {"web": web}, "configs": {"settings": {"content": f"version {version}"}}}


def site_stack(version, directory):
    """A route to a built image, and a service that mounts a certificate and so is updated at each renewal."""
    services = {
        "web": built_service("site", version, labels=route(HOST, directory)),
        "mail": service(secrets=["mail.crt", "mail.key"]),
    }
    mail = {"domains": ["mail.site.test"], "email": "admin@site.test", "directory": directory, "authority": "issuer"}
    return {"services": services, "configs": issuer_config(), "x-certificates": {"mail": mail}}


def review_stack(name, directory):
    """It has an image, a host, a certificate and a volume of its own."""
    web = built_service("review", name, labels=route(f"{name}.test", directory), volumes=["data:/data"])
    del web["deploy"]["update_config"]
    return {"services": {"web": web}, "configs": issuer_config(), "volumes": {"data": {}}}


def jobs_stack():
    def job(zone):
        deploy = {
            "replicas": 0,
            "labels": ["swarm.cronjob.enable=false"],
            "restart_policy": {"condition": "none"},
            "placement": {"constraints": [f"node.hostname == {zone}"]},
        }
        return service(command=["sh", "-c", LOG], deploy=deploy)

    return {"services": {f"job{number}": job(lab.DATA_ZONES[number % 2]) for number in range(JOBS)}}


def echo_stack():
    """A TCP server for the clients' pooled connections."""
    command = ["sh", "-c", "trap exit TERM; nc -ll -p 7000 -e busybox cat & wait"]
    return {"services": {"echo": service(command=command, ports=[f"{ECHO_PORT}:7000"], deploy={"mode": "global"})}}


def pool_override():
    """For the shop's stack: an application on each node with a pool of database sessions."""
    login = {"PGHOST": "db", "PGUSER": "shop", "PGPASSWORD": "shop", "PGAPPNAME": "pool", "PGCONNECT_TIMEOUT": "10"}
    return {"services": {"pool": service(command=["sh", "-c", POOL], environment=login, deploy={"mode": "global"})}}


def sharing_override():
    """For the shop's stack. The mounts of the uploads last all year, whereas the job's mount ends after each run."""
    uploads = volume_stacks.service(UPLOADS, mode="global") | {"command": ["busybox", "sleep", "365d"]}
    script = f"cd /{REPORTS} && echo report >note && busybox cat note && busybox rm note"
    reports = volume_stacks.job(REPORTS) | {"command": ["sh", "-c", script]}
    return {
        "services": {UPLOADS: uploads, REPORTS: reports},
        "volumes": {name: {"x-shared": {"database": DATABASE}} for name in (UPLOADS, REPORTS)},
        # Vacuum frees the space of deleted files. With its usual minute, chance would decide in which round it does.
        "x-databases": {DATABASE: {"parameters": {"autovacuum_naptime": "15s"}}},
    }
