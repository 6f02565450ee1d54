"""Brings Solr's index in line with Plone's catalog. It writes nothing to the database.

Any backend image with collective.solr runs it: zconsole run ZOPE_CONF repair_search.py
"""

# These imports exist in the image only.
# mypy: disable-error-code="import-not-found, import-untyped"

import json
import os
import sys
import time
from datetime import datetime
from itertools import islice
from typing import Any
from urllib.parse import urlencode
from urllib.request import urlopen

import transaction
from collective.solr.indexer import SolrIndexProcessor, datehandler
from collective.solr.interfaces import ICheckIndexable
from zope.component.hooks import setSite

# A move, a transition and a change of sharing leave the modification time as it is.
FIELDS = ["UID", "path_string", "modified", "review_state", "Title", "allowedRolesAndUsers"]
BATCH = 500
# An interrupted run keeps the corrections of the groups before.
ITEMS_AT_ONCE = 10
# A save reaches Solr before the database, so a difference may be a save in progress.
SAVE_SECONDS = 3
ROUNDS = 5

Entry = dict[str, Any]


def summary(entry: Entry | None) -> tuple[object, ...] | None:
    """The same for an item's entry in the catalog and in Solr, if Solr is current."""
    if entry is None:
        return None
    modified = entry.get("modified")
    return (
        entry.get("path_string"),
        datetime.fromisoformat(datehandler(modified)) if modified else None,
        entry.get("review_state") or "",
        [letter for letter in entry.get("Title") or "" if letter.isalnum()],
        {role.replace(":", "$") for role in entry.get("allowedRolesAndUsers") or ()},
    )


def in_solr(query: str, **variables: str) -> dict[str, Entry]:
    connection = SolrIndexProcessor().getConnection()
    select = f"http://{connection.host}{connection.solrBase}/select"
    parameters = {"q": query, "fl": ",".join(FIELDS), "sort": "UID asc", "rows": BATCH, "wt": "json", **variables}
    with urlopen(select, urlencode(parameters).encode(), timeout=20) as response:
        return {entry["UID"]: entry for entry in json.load(response)["response"]["docs"]}


def in_catalog(site: Any, uid: str) -> Entry | None:
    """Loads no content object."""
    catalog = site.portal_catalog._catalog
    if (record := catalog.getIndex("UID")._index.get(uid)) is None:
        return None
    roles = catalog.getIndex("allowedRolesAndUsers").getEntryForObject(record, ())
    return {**catalog.getMetadataForRID(record), "path_string": catalog.paths[record], "allowedRolesAndUsers": roles}


def refresh(site: Any) -> None:
    """Shows the editors' latest commits, and keeps the memory bounded."""
    transaction.begin()
    site._p_jar.cacheGC()


def find_differences(site: Any) -> list[str]:
    differing: list[str] = []
    after: str | None = ""
    count = 0
    while after is not None:
        indexed = in_solr(f"UID:{{{json.dumps(after)} TO *]" if after else "*:*")
        refresh(site)
        keys = site.portal_catalog._catalog.getIndex("UID")._index.keys(min=after, excludemin=True)
        cataloged = list(islice(keys, BATCH))
        after = min((uids[-1] for uids in (list(indexed), cataloged) if len(uids) == BATCH), default=None)
        batch = [uid for uid in sorted({*indexed, *cataloged}) if after is None or uid <= after]
        differing += [uid for uid in batch if summary(indexed.get(uid)) != summary(in_catalog(site, uid))]
        count += len(batch)
    print(f"compared {count} items; {len(differing)} differ", flush=True)
    return differing


def correct(site: Any, uids: list[str]) -> list[str]:
    """Indexes or removes those of the items that still differ, and returns their UIDs."""
    indexed = in_solr("{!terms f=UID v=$uids}", uids=",".join(uids))
    refresh(site)
    solr, corrected = SolrIndexProcessor(), []
    # `getData` needs this call too.
    connection = solr.getConnection()
    try:
        for uid in uids:
            entry, found = in_catalog(site, uid), summary(indexed.get(uid))
            if found == summary(entry):
                continue
            item = site.unrestrictedTraverse(entry["path_string"], None) if entry else None
            # The item decides, because the catalog may be out of date too.
            data = solr.getData(item, FIELDS)[0] if item is not None and ICheckIndexable(item)() else {}
            if data.get("UID") == uid and found != summary(data):
                solr.index(item)
            elif data.get("UID") != uid and found:
                connection.delete(id=uid)
            else:
                continue
            corrected.append(uid)
        if corrected:
            solr.commit()
    finally:
        solr.abort()
    return corrected


def repair(site: Any) -> None:
    setSite(site)
    if SolrIndexProcessor().getConnection() is None:
        print("Solr is switched off in Site Setup")
        return
    uids = find_differences(site)
    # Each round also checks the one before: collective.solr hides its errors, and an editor may have saved meanwhile.
    for _ in range(ROUNDS):
        if not uids:
            return
        time.sleep(SAVE_SECONDS)
        groups = [uids[start : start + ITEMS_AT_ONCE] for start in range(0, len(uids), ITEMS_AT_ONCE)]
        uids = [uid for group in groups for uid in correct(site, group)]
        print(f"corrected {len(uids)} items", flush=True)
    if uids:
        sys.exit(f"Solr does not take the corrections of {len(uids)} items, such as {uids[0]}; see its log")


if __name__ == "__main__":
    # zconsole provides the root as `app`.
    repair(globals()["app"][os.environ.get("SITE_ID", "Plone")])
