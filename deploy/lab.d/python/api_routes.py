# mypy: ignore-errors
"""The routes of the managers' API, and the check of who may use them."""

from checks import Failure, wait_until
from shop_cluster import api, logs

READERS = "viewer deployer admin"
# Who may use each route. The deployer's stack is `blog`.
ROUTES = {
    "GET /v1/status": f"{READERS} manager",
    "GET /v1/services": f"{READERS} manager",
    "GET /v1/nodes": f"{READERS} manager",
    "GET /v1/operations": f"{READERS} manager",
    "GET /v1/settings": f"{READERS} manager",
    "GET /v1/history": f"{READERS} manager",
    "GET /v1/purges": "deployer admin",
    "GET /v1/watch": f"{READERS} manager",
    "GET /v1/monitoring": f"{READERS} manager",
    "POST /v1/monitoring/refused-store": "manager",
    "GET /v1/usage": f"{READERS} manager",
    "GET /v1/databases/shop/history": f"{READERS} manager",
    "GET /v1/jobs/shop/none/history": f"{READERS} manager",
    "GET /v1/databases/none/backups": READERS,
    "GET /v1/cluster/backups": READERS,
    "GET /v1/volumes": f"{READERS} manager",
    "POST /v1/filled-volumes": "deployer admin",
    "GET /v1/volume-copies": READERS,
    "POST /v1/volume-copies/delete": "admin",
    "POST /v1/volumes/delete": "admin",
    "GET /v1/removed-databases": "admin",
    "POST /v1/removed-databases/delete": "admin",
    "GET /v1/volumes/blog/none/backups": READERS,
    "GET /v1/images": READERS,
    "GET /v1/inspection": READERS,
    "GET /v1/secrets": "deployer admin",
    "GET /v1/databases/shop/connection": "admin",
    "GET /v1/databases/none/extension-updates": "admin",
    "POST /v1/databases/none/extension-updates": "admin",
    "GET /v1/databases/shop/activity": "viewer admin",
    "GET /v1/databases/none/activity": READERS,
    "GET /v1/databases/shop/logs": "admin",
    "GET /v1/databases/none/logs": "deployer admin",
    "POST /v1/databases/shop/sessions/none/end": "admin",
    "POST /v1/databases/shop/sessions/none/cancel": "admin",
    "POST /v1/databases/none/sessions/none/end": "deployer admin",
    "POST /v1/databases/none/sessions/none/cancel": "deployer admin",
    "POST /v1/databases/none/connection": "deployer admin",
    "GET /v1/stacks/blog": "deployer admin",
    "GET /v1/logs/blog": "deployer admin",
    "GET /v1/logs/shop": "admin",
    "GET /v1/logs/blog/web": "deployer admin manager",
    "GET /v1/logs/blog/web/failed-requests": "deployer admin manager",
    "GET /v1/logs/blog/web/slow-requests": "deployer admin manager",
    "GET /v1/logs/blog/web/masked": "deployer admin",
    "POST /v1/intents": "deployer admin",
    "POST /v1/plan": "deployer admin",
    "POST /v1/images/inspect": "deployer admin",
    "POST /v1/images/resolve": "deployer admin",
    "POST /v1/images/load": "admin",
    "POST /v1/images/layers?name=tercet.internal/blog/web": "deployer admin",
    "POST /v1/images/assemble?name=tercet.internal/shop/web": "admin",
    "POST /v1/images/claim?name=tercet.internal/shop/web": "admin",
    "POST /v1/images/prune": "admin",
    "GET /v1/ended-tasks": f"{READERS} manager",
    "POST /v1/restarts": "admin",
    "POST /v1/missing-paths": "admin",
    "POST /v1/alerts/test": "admin",
    "POST /v1/run": "admin",
    "POST /v1/run/start": "admin",
    "POST /v1/exec": "admin",
    "POST /v1/exec/none/input": "admin",
    "POST /v1/exec/none/resize": "admin",
    "GET /v1/export": "admin",
    "GET /v1/export/receipt": "admin",
    "POST /v1/export/receipt": "admin",
    "POST /v1/recovery/backups": "admin",
    "POST /v1/recovery/export": "admin",
    "GET /v1/access": "admin",
    "POST /v1/tokens": "admin",
    "POST /v1/authority/renew": "admin",
    "GET /v1/membership": "manager worker",
    "POST /v1/volumes/receive": "manager worker",
    "GET /v1/images/offer": "manager worker",
    "GET /v1/images/export": "manager worker",
    "POST /v1/certificate": "worker",
    "GET /v1/authority": f"{READERS} manager worker nobody",
    "POST /v1/join": f"{READERS} manager worker nobody",
}


def check_routes(role, directory, name):
    before = logs("a").count("a request was refused")
    for route, roles in ROUTES.items():
        status = api(directory, name, *route.split())
        if (status == 403) == (role in roles.split()):
            raise Failure(f"{route} answers {status} to a {role}")
    count = sum(role not in roles.split() for roles in ROUTES.values())
    wait_until(
        f"{role}: {count} of {len(ROUTES)} routes are refused, and logged",
        lambda: logs("a").count("a request was refused") - before == count,
    )
