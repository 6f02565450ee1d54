"""Who reaches a database whose file has no `clients`."""

import json

import cluster
import lab
import pytest
from checks import check
from ledger import NODES, Ledger, database

pytestmark = [pytest.mark.full, pytest.mark.lab(Ledger())]

LOGIN = """
import psycopg2, sys
try:
    psycopg2.connect(host=sys.argv[1], port=5434, dbname="ledger", user="ledger", password="ledger", connect_timeout=10)
    print("admitted")
except psycopg2.Error as error:
    print(error)
"""


def login(place, service=None):
    """From the service's task on the node, from the node itself, or from the machine "visitor" beside the zones."""
    command = ["/usr/bin/python3", "-c", LOGIN, lab.address(database()["primary"])]
    if place == "visitor":
        return lab.run("visitor", *command).strip()
    if service:
        container = lab.docker(place, "ps", "--quiet", "--filter", f"name={service}").split()[0]
        command = ["docker", "exec", container, *command]
    return lab.run("exec", place, *command).strip()


def test_strangers(running_lab):
    """The password is of no use to another stack's container on any node, or to another machine."""
    stranger = {
        "image": "example/ledger:1",
        "command": ["/usr/bin/sleep", "infinity"],
        "volumes": ["/usr:/usr:ro"],
        "stop_signal": "SIGKILL",
        "deploy": {"mode": "global"},
    }
    file = lab.DIRECTORY / "stranger.yml"
    file.write_text(json.dumps({"services": {"app": stranger}}))
    cluster.tercet("deploy", "--stack", "stranger", str(file))
    try:
        for node in NODES:
            check(login(node) == "admitted", f"node {node} logs in")
            check(login(node, "ledger_app") == "admitted", f"the database's stack logs in from {node}")
            answer = login(node, "stranger_app")
            check("Connection refused" in answer, f"another stack is refused on {node}: {answer}")
    finally:
        cluster.tercet("remove", "stranger", "--yes")
    check("no pg_hba.conf entry" in login("visitor"), "a machine of the private network is refused")
