"""An application behind both caches that tells each page's edition, so that stale ones show. See purging.py."""

import sys
from contextlib import contextmanager
from pathlib import Path

import lab
from checks import Failure
from shop_cluster import new_path
from three_zones import at_once, bash, whole
from timing import within

SCRIPT = Path(__file__).with_name("purging.py")
PORT = 8999
# The lab keeps copies of the included files where Varnish's user can read them.
RULES = """vcl 4.1;
include "{0}/tercet-xkey.vcl";
include "{0}/tercet.vcl";
backend pages {{ .host = "127.0.0.1"; .port = "{1}"; }}
"""


def varnishadm(zone, *command):
    lab.run(
        "exec", zone, "varnishadm", "-T", "127.0.0.1:6082", "-S", f"{lab.DIRECTORY}/{zone}/varnish/secret", *command
    )


def purging(zone, command, *arguments, python=sys.executable):
    return lab.run("exec", zone, python, str(SCRIPT), command, lab.address(zone), *map(str, arguments)).splitlines()


@contextmanager
def cached_pages(count):
    """Both caches hold that many pages of the application. Afterwards they serve the shop again."""
    pages, rules, origins = Pages(count), new_path("pages"), {}
    rules.write_text(RULES.format(lab.DIRECTORY / "a/varnish", PORT))
    rules.chmod(0o644)
    for zone in lab.DATA_ZONES:
        origins[zone] = bash(zone, f"{sys.executable} '{SCRIPT}' origin {PORT} {pages.editions} &>/dev/null & echo $!")
        within(10, "the application listens", lambda zone=zone: bash(zone, f"ss -Hltn sport = {PORT}"))
        varnishadm(zone, "vcl.load", rules.name, str(rules))
        varnishadm(zone, "vcl.use", rules.name)
    at_once(lambda zone: purging(zone, "fill", count), lab.DATA_ZONES)
    yield pages
    for zone, pid in origins.items():
        bash(zone, f"kill {pid}")
        varnishadm(zone, "vcl.use", "boot")


class Pages:
    # Editions go on from test to test. Otherwise a page that is still cached would pass as purged.
    editions = lab.DIRECTORY / "editions"

    def __init__(self, count):
        self.count, self.acknowledged = count, new_path("acknowledged")

    def edit(self, zone, first, count, connections, seconds):
        """Edits and purges pages at the zone's endpoint. Returns how many purges were answered 200."""
        (line,) = purging(zone, "edit", 7480, self.editions, self.acknowledged, first, count, connections, seconds)
        return int(line.split()[0])

    def edit_in_plone(self, zone, hosting, python):
        """Edits every page in a Zope with plone.cachepurging. Returns its worker's diagnostics and a last line."""
        return purging(zone, "plone", 7480, self.editions, self.acknowledged, self.count, hosting, python=python)

    def visit(self, zone, seconds, which):
        purging(zone, "visit", self.count, seconds, which)

    def check_purged(self):
        def is_fresh(zone):
            if stale := purging(zone, "check", self.count, self.acknowledged):
                raise Failure(f"{len(stale)} are stale, such as {stale[:5]}")
            return True

        whole(90)
        # A page that was being fetched during its purge is purged again a moment later.
        for zone in lab.DATA_ZONES:
            within(3, f"zone {zone} serves no purged edition", lambda zone=zone: is_fresh(zone))
