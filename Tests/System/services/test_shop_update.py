"""A rolling update of the shop."""

from contextlib import ExitStack
from functools import partial

import lab
import pytest
from checks import Failure, check
from shop_cluster import SHOP, Shop, containers, fetch, repeating, wait_until_healthy


def read(zone, path, versions):
    status, page, _ = fetch(zone, 8080, path)
    if status != 200:
        raise Failure(f"GET {path} at {zone}: {status}")
    versions.update(version for version in "12" if f"Shop, version {version}" in page)


@pytest.mark.full
@pytest.mark.lab(Shop(), reusable=False)
def test_update_under_load(monkeypatch):
    """No request fails in either zone while all tasks are replaced. The page `/` reads the database by its name."""
    old = {each for zone in lab.DATA_ZONES for each in containers(zone, "shop_web")}
    versions = set()
    monkeypatch.setenv("SHOP_VERSION", "2")
    with ExitStack() as load:
        for zone in lab.DATA_ZONES:
            for path, pause in ("/ok", 0.01), ("/", 0.1):
                load.enter_context(repeating(partial(read, zone, path, versions), pause))
        lab.tercet("deploy", "--stack", "shop", str(SHOP / "stack.yml"))
        wait_until_healthy()
    check(versions == {"1", "2"}, "the requests saw both versions")
    check(old and not any(old.intersection(containers(zone)) for zone in lab.DATA_ZONES), "the old containers are gone")
