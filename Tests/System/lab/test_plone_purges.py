"""The real plone.cachepurging purges 1,000 pages while one cache has a fault. Needs 'deploy/install plone'."""

import os
from concurrent.futures import ThreadPoolExecutor

import lab
import pytest
from drill import frozen
from edited_pages import cached_pages
from shop_caches import kill, varnish_processes
from three_zones import ThreeZones
from timing import within

pytestmark = [pytest.mark.full, pytest.mark.lab(ThreeZones())]

LIMIT_MINUTES = 2
PYTHON = os.environ.get("TERCET_PLONE", "/opt/tercet-plone") + "/bin/python"


@pytest.fixture
def pages():
    with cached_pages(1000) as pages:
        yield pages


def purge(pages, hosting):
    assert pages.edit_in_plone("a", hosting, PYTHON) == ["purged 1000"], "nothing fails or is tried again"


def test_plone_with_frozen_cache(pages):
    with frozen(*varnish_processes("b")):
        purge(pages, "virtual")
    pages.check_purged()


def test_plone_with_cut_cache(pages):
    lab.cut("b")
    purge(pages, "virtual")
    lab.run("heal")
    pages.check_purged()


def test_plone_with_restarted_cache(pages):
    """It restarts in the middle of the purges, and visitors fill it again."""
    before = lab.status()["appliedIndex"]
    with ThreadPoolExecutor() as pool:
        purges = pool.submit(purge, pages, "plain")
        within(30, "200 purges are committed", lambda: lab.status()["appliedIndex"] >= before + 200)
        kill(varnish_processes("b", "cache-main"))
        pages.visit("b", 3, "all")
        purges.result()
    pages.check_purged()
