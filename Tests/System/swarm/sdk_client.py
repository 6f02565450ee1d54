"""Runs on a manager: Docker's SDK for Python takes a service through its life."""

import time

import docker
from docker.types import ServiceMode, UpdateConfig

client = docker.DockerClient("unix:///run/tercet/swarm.sock")


def wait_for(service, line, count):
    for _ in range(120):
        lines = b"".join(service.logs(stdout=True)).splitlines()
        if lines.count(line) == count:
            return
        time.sleep(0.5)
    raise SystemExit(f"expected {line} {count} times, and got {lines}")


service = client.services.create(
    "pipeline/web",
    ["sh", "-c", "echo $WORD $PASSWORD; exec httpd -f"],
    name="from-python",
    env=["WORD=one", "PASSWORD=hunter22"],
    mode=ServiceMode("replicated", 2),
    stop_signal="SIGKILL",
    update_config=UpdateConfig(monitor=10**8),
)
assert [each.name for each in client.services.list(filters={"name": "from-"})] == ["from-python"]
wait_for(service, b"one hunter22", 2)
assert len({task["NodeID"] for task in service.tasks()}) == 2

shown = service.attrs["Spec"]["TaskTemplate"]["ContainerSpec"]["Env"]
assert shown == ["WORD=one", "PASSWORD=hunter22"], shown
service.update(env=["PASSWORD=***", "WORD=two"])
wait_for(service, b"two hunter22", 2)
try:
    service.update(env=["WORD=lost"])
    raise SystemExit("an update of an outdated version was accepted")
except docker.errors.APIError as error:
    assert "update out of sequence" in error.explanation, error

service.remove()
assert not client.services.list(filters={"name": "from-"})
print("done")
