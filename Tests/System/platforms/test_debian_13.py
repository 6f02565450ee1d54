"""Debian 13 with its own Docker, Postgres, pgBackRest, HAProxy, Varnish, Python and Java."""

import os

import lab
import pytest
import roots
from labs import Flavour

pytestmark = [pytest.mark.full, pytest.mark.lab(Flavour(), reusable=False)]

PURGE_TESTS = [
    "lab/test_purge_meaning.py",
    "lab/test_stale_caches.py",
    "lab/test_whole_purges.py",
    "lab/test_purge_addresses.py",
]


def test_quickstart():
    roots.inside("trixie", lab.ROOT / "deploy/quickstart", "--no-build")


@pytest.mark.needs("site")
def test_plone_walk_through():
    roots.inside("trixie", lab.ROOT / "deploy/quickstart", "--no-build", "--plone")


def test_failover():
    roots.system_tests("trixie", "database/test_acceptance.py::test_a3_primary_zone_cut")


def test_proxies():
    roots.system_tests("trixie", "routes/test_proxies.py")


def test_going_live():
    roots.system_tests("trixie", "routes/test_going_live.py")


def test_route_labels():
    roots.system_tests("trixie", "routes/test_route_labels.py")


def test_backup_and_restore():
    roots.system_tests("trixie", "backup/test_restores.py::test_restore")


def test_visitor_connections():
    roots.inside("trixie", lab.ROOT / "deploy/install", "https")
    roots.system_tests("trixie", "routes/test_visitor_connections.py")


def test_varnish_driver():
    roots.swift_tests("trixie", r"^VarnishCacheTests\.")


def test_purges():
    """What a purge removes on Varnish 7.7."""
    roots.inside("trixie", lab.ROOT / "deploy/install", "plone", "wagtail")
    roots.system_tests("trixie", *PURGE_TESTS)


def test_haproxy_driver():
    """Published ports, service addresses, and routes with their certificates."""
    roots.swift_tests("trixie", r"^LoadBalancerTests\.")


def test_packages(tmp_path):
    """Packages of the programs in TERCET_BIN, or those in TERCET_PACKAGES, form a cluster by the manual's commands."""
    packages = os.environ.get("TERCET_PACKAGES")
    if not packages:
        packages = str(tmp_path)
        roots.run(lab.ROOT / "deploy/package", "--no-build", "--output", packages)
    command = [lab.ROOT / "Tests/System/run", "packages/test_packages.py::test_cluster"]
    roots.run(*command, TERCET_PACKAGES=packages, TERCET_ROOT=roots.clean_root())
