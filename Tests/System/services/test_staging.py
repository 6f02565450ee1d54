"""`tercet db copy` between two stacks with services."""

import lab
import pytest
from checks import check, wait_until
from shop_cluster import SHOP, Shop, containers, fetch, repeating, stack_file, tercet


def running(stack):
    return {each for zone in lab.DATA_ZONES for each in containers(zone, f"{stack}_web")}


def write():
    if (status := fetch("a", 8080, "/add?text=live", "POST")[0]) != 303:
        check(False, f"production takes a write: {status}")


@pytest.mark.full
@pytest.mark.lab(Shop(), reusable=False)
def test_staging_services():
    """Staging's services restart on the copy, by their own name and password. Production's keep running."""
    text = (SHOP / "stack.yml").read_text().partition("    # Nightly backups")[0]
    for old, new in [
        ("dbname=shop user=shop", "dbname=staging user=staging"),
        ("${SHOP_PASSWORD:-shop}", "other"),
        ('"8080:8080"', '"8094:8080"'),
        ("  shop:\n", "  staging:\n"),
        ("port: 5433", "port: 5434"),
        ("owner: shop", "owner: staging"),
    ]:
        check(old in text, f"the shop's stack file has {old.strip()}")
        text = text.replace(old, new)
    lab.tercet("deploy", "--stack", "staging", stack_file(text))
    write()
    lab.tercet("backup", "create", "shop")
    production, staging = running("shop"), running("staging")
    with repeating(write, 0.2):
        code, output = tercet("db", "copy", "shop", "staging", "--confirm", "staging")
    check(code == 0, f"the copy succeeds:\n{output}")
    wait_until("staging shows production's data", lambda: "live" in fetch("a", 8094, "/")[1], 10)
    check(running("staging").isdisjoint(staging) and running("shop") == production, "only staging was restarted")
