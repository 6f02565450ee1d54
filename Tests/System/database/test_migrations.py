"""Services that wait for another one's `tercet.before-update`."""

import json

import docker_clients
import lab
import pytest
from checks import check, wait_until
from ledger import NODES, Ledger
from volume_stacks import tercet

pytestmark = [pytest.mark.full, pytest.mark.lab(Ledger(admits_other_stacks=True))]

HOSTS = ",".join(f"{lab.address(zone)}:5434" for zone in lab.DATA_ZONES)
PSQL = f"psql -X postgresql://ledger:ledger@{HOSTS}/ledger?target_session_attrs=primary -c"


def docker(*arguments):
    return lab.docker("a", "--host", docker_clients.SOCKET, *arguments)


def stack_file(stack, version, exit_code=0):
    """A task fails without the table of its version. Docker's client does not send `depends_on`."""
    table = f"{stack}_{version}"
    worker = {
        "image": f"example/{stack}:{version}",
        "command": ["bash", "-ec", f"trap exit TERM; {PSQL} 'TABLE {table}'; sleep infinity & wait"],
        "volumes": ["/usr:/usr:ro"],
        "deploy": {"update_config": {"monitor": "1s"}},
    }
    migration = f"""bash -ec "sleep 3; (exit {exit_code}); {PSQL} 'CREATE TABLE {table} ()'" """
    web = worker | {"deploy": worker["deploy"] | {"labels": {"tercet.before-update": migration}}}
    mail = worker | ({"image": "example/ledger:1", "depends_on": ["web"]} if stack == "tercet" else {})
    for zone in NODES:
        lab.docker(zone, "tag", "example/ledger:1", worker["image"])
    services = {"mail": mail, "web": web, "worker": worker}
    file = lab.DIRECTORY / f"{stack}.yml"
    file.write_text(json.dumps({"version": "3.8", "services": services}))
    return str(file)


@pytest.mark.parametrize("stack", ["tercet", "docker"])
def test_workers_wait(running_lab, stack):
    """No task starts before its migration, also after a failure, with either client."""

    def deploy(version, exit_code=0):
        file = stack_file(stack, version, exit_code)
        if stack == "tercet":
            tercet("deploy", "--stack", stack, file, exit_code=exit_code)
        else:
            docker("stack", "deploy", "--resolve-image", "never", "--compose-file", file, stack)

    def services():
        return [each for each in docker_clients.services(stack).values() if not each.get("job")]

    def tasks():
        return {task["id"] for each in services() for task in each["tasks"]}

    def check_converged():
        docker_clients.wait_until_converged(stack)
        logs = "".join(tercet("logs", f"{stack}/{name}") for name in ("mail", "worker"))
        check("(0 rows)" in logs and "does not exist" not in logs, "every task has found its table")

    deploy(1)
    check_converged()
    first = tasks()
    deploy(2, exit_code=1)
    wait_until("all three are paused", lambda: [each["rollout"]["phase"] for each in services()] == ["paused"] * 3)
    check(tasks() == first, "the first version goes on")
    if stack == "tercet":
        tercet("rollback", f"{stack}/web")
    else:
        docker("service", "rollback", "--detach", f"{stack}_web")
    wait_until("all three are back", lambda: [each["rollout"]["phase"] for each in services()] == ["completed"] * 3)
    check(tasks() == first, "the rollback has replaced no task")
    deploy(2)
    check_converged()
    check(not tasks() & first, "the second version runs")
    tercet("remove", "--yes", stack)
