"""Runs the pending upgrade steps of Plone and of its add-ons, in one transaction.

Any backend image runs it: zconsole run ZOPE_CONF upgrade_site.py
"""

# These imports exist in the image only.
# mypy: disable-error-code="import-not-found, import-untyped"

import os
import sys
from typing import Any

import transaction
from zope.component.hooks import setSite


def upgrade(site: Any) -> None:
    setSite(site)
    migration, setup = site.portal_migration, site.portal_setup
    if migration.needUpgrading():
        print(migration.upgrade(swallow_errors=False))
        if migration.needUpgrading():
            sys.exit("Plone's upgrade steps do not reach this version; nothing was committed")
    pending = setup.listProfilesWithPendingUpgrades()
    for profile in pending:
        print(f"upgrading {profile}", flush=True)
        setup.upgradeProfile(profile)
    transaction.commit()
    print(f"the site is up to date; {len(pending)} add-ons were upgraded")


if __name__ == "__main__":
    # zconsole provides the root as `app`.
    root = globals()["app"]
    # Plone's own image creates the site only after the first deploy.
    if not root.objectIds("Plone Site"):
        print("there is no site to upgrade yet")
        sys.exit()
    # Editors keep saving, and one of their commits may conflict with this one.
    for attempt in transaction.manager.attempts(3):
        with attempt:
            upgrade(root[os.environ.get("SITE_ID", "Plone")])
