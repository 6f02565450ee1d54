"""A plan beside the deploy that follows it."""

import json
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from checks import Failure, check, wait_until
from shop_cluster import fetch, new_path, repeating, stack_file, tercet
from test_bad_versions import ShopImages

pytestmark = [pytest.mark.full, pytest.mark.lab(ShopImages())]

# The slow start makes every downtime last for many visits.
WEB = {
    "image": "example/shop:1",
    "command": ["sh", "-c", "sleep 3; echo hello >/www/index.html; exec httpd -f -h /www -p 8080"],
    "tmpfs": ["/www"],
    "stop_signal": "SIGKILL",
}
START_FIRST = {"update_config": {"order": "start-first", "monitor": "1s"}}


def run(verb, name, document, *options):
    return tercet(verb, "--stack", name, stack_file(json.dumps(document)), *options)


def answers(zone, ports):
    for port in ports:
        try:
            if fetch(zone, port, "/")[0] == 200:
                return True
        except Failure:
            continue
    return False


def web(port, mode="ingress", deploy=START_FIRST, **keys):
    return WEB | {"ports": [{"published": port, "target": 8080, "mode": mode}], "deploy": deploy} | keys


def compare(name, ports, before, after):
    """Whether the plan announces a downtime, whether a visitor of zone a meets one, and the deploy's exit code."""
    code, output = run("deploy", name, {"services": before})
    check(code == 0, f"{name} is deployed: {output if code else ''}")
    wait_until(f"{name} answers", lambda: answers("a", ports))
    plan = run("plan", name, {"services": after})[1]
    failures = []

    def visit():
        if not answers("a", ports):
            failures.append(time.monotonic())

    with repeating(visit, 0.2):
        code = run("deploy", name, {"services": after}, "--prune", "--timeout", "60s")[0]
    wait_until(f"{name} answers again", lambda: answers("a", ports))
    tercet("remove", "--yes", name)
    return {"announced": "downtime" in plan, "met": bool(failures), "code": code}


def test_downtime_of_ports(running_lab):
    """The plan announces a downtime exactly if visitors meet one."""
    changed = {"environment": {"VERSION": "2"}}
    each = {"mode": "global", "update_config": {"monitor": "1s"}}
    stories = {
        "updated": ([8201], {"web": web(8201)}, {"web": web(8201, **changed)}),
        "renamed": ([8202], {"web": web(8202)}, {"www": web(8202)}),
        "renumbered": ([8203, 8204], {"web": web(8203)}, {"web": web(8204)}),
        "on-hosts": ([8205], {"web": web(8205, "host", each)}, {"web": web(8205, "host", each, **changed)}),
        "off-hosts": ([8206], {"web": web(8206, "host", each)}, {"web": web(8206, deploy=each | START_FIRST)}),
    }
    with ThreadPoolExecutor(len(stories)) as pool:
        results = {name: pool.submit(compare, name, *story) for name, story in stories.items()}
    assert {name: each.result() for name, each in results.items()} == {
        name: dict.fromkeys(("announced", "met"), name != "updated") | {"code": 0} for name in stories
    }


def test_size_limits(running_lab):
    """Both commands refuse a stack that is too large for the log, and secrets that are too large together."""
    variables, content = new_path("variables"), new_path("content")
    variables.write_text("".join(f"V{number}={'x' * 100_000}\n" for number in range(8)))
    content.write_text("x" * 2**20)
    names = [f"s{number}" for number in range(17)]
    half = {
        "services": {"web": WEB | {"secrets": names, "deploy": {"replicas": 0}}},
        "secrets": {name: {"file": str(content)} for name in names},
    }
    check(run("deploy", "half", half)[0] == 0, "one stack may have 17 MiB of secrets")
    stacks = {
        "at most 2097152": {"services": {name: WEB | {"env_file": [str(variables)]} for name in "abc"}},
        "limited to 32 MiB": half,
    }
    found = {}
    for refusal, stack in stacks.items():
        for verb in "plan", "deploy":
            code, output = run(verb, "large", stack)
            found[refusal, verb] = code, refusal in output
    tercet("remove", "--yes", "half")
    assert found == dict.fromkeys(found, (1, True))
