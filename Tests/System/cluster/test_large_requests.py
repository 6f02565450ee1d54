"""Work for one caller does not delay the managers' heartbeats."""

import json
from concurrent.futures import ThreadPoolExecutor

import lab
import pytest
from checks import Failure, check, wait_until
from shop_cluster import Shop, fetch, repeating, tercet

SERVICES = 100


def check_health():
    status, _, _ = fetch("c", 7480, "/healthz")
    if status != 200:
        raise Failure(f"the leader's /healthz answers {status}")


@pytest.mark.full
@pytest.mark.lab(Shop())
def test_large_plans():
    """Three operators plan a large stack at the leader at once. It stays the leader, and answers its health checks."""
    services = {
        f"s{number}": {"image": "example/shop:1", "volumes": [f"v{number}:/data"]} for number in range(SERVICES)
    }
    file = lab.DIRECTORY / "large.yml"
    file.write_text(json.dumps({"services": services, "volumes": {f"v{number}": {} for number in range(SERVICES)}}))
    wait_until("the witness leads", lambda: lab.status()["leader"]["name"] == "c")
    term = lab.status()["term"]

    def plan(_):
        return tercet("plan", str(file), "--stack", "large", "--resolve-image", "never", "--manager", "c")

    with repeating(check_health, 0.1), ThreadPoolExecutor(3) as operators:
        results = list(operators.map(plan, range(6)))
    file.unlink()
    for code, output in results:
        check(code == 2, f"the plan shows changes {'' if code == 2 else output[-300:]}")
    check(lab.status()["term"] == term, f"the term is still {term}")
