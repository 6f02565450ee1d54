"""Compares Solr's index with Plone's catalog and corrects it, in short requests from repair_search.py."""

# These imports exist in the image only.
# mypy: disable-error-code="import-not-found, import-untyped"

import json
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import datetime
from itertools import islice
from typing import Any
from urllib.parse import urlencode
from urllib.request import urlopen

import transaction
import Zope2
from AccessControl.SecurityManagement import newSecurityManager, noSecurityManager
from AccessControl.SpecialUsers import system
from collective.solr.indexer import SolrIndexProcessor, datehandler
from collective.solr.interfaces import ICheckIndexable
from Testing.makerequest import makerequest
from zope.component.hooks import setSite
from zope.globalrequest import clearRequest, setRequest

# Not "solr", which falls back to the follower's older copy.
SELECT = "http://solr-leader:8983/solr/plone/select"
# A move, a transition and a change of sharing leave the modification time as it is.
FIELDS = ["UID", "path_string", "modified", "review_state", "Title", "allowedRolesAndUsers"]
BATCH = 500

Entry = dict[str, Any]


@contextmanager
def opened_site() -> Iterator[Any]:
    """Nothing is written to the database."""
    transaction.begin()
    root = makerequest(Zope2.app())
    try:
        root.REQUEST["PARENTS"] = [root]
        setRequest(root.REQUEST)
        setSite(root.Plone)
        newSecurityManager(None, system)
        yield root.Plone
    finally:
        transaction.abort()
        noSecurityManager()
        setSite(None)
        clearRequest()
        root._p_jar.close()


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
    parameters = {"q": query, "fl": ",".join(FIELDS), "sort": "UID asc", "rows": BATCH, "wt": "json", **variables}
    with urlopen(SELECT, urlencode(parameters).encode(), timeout=20) as response:
        return {entry["UID"]: entry for entry in json.load(response)["response"]["docs"]}


def in_catalog(site: Any, uid: str) -> Entry | None:
    """Loads no content object."""
    catalog = site.portal_catalog._catalog
    if (record := catalog.getIndex("UID")._index.get(uid)) is None:
        return None
    roles = catalog.getIndex("allowedRolesAndUsers").getEntryForObject(record, ())
    return {**catalog.getMetadataForRID(record), "path_string": catalog.paths[record], "allowedRolesAndUsers": roles}


def compare(after: str) -> dict[str, object]:
    """The differing UIDs of the batch that follows `after`, and the batch's end if another follows."""
    indexed = in_solr(f"UID:{{{json.dumps(after)} TO *]" if after else "*:*")
    with opened_site() as site:
        keys = site.portal_catalog._catalog.getIndex("UID")._index.keys(min=after, excludemin=True)
        cataloged = list(islice(keys, BATCH))
        end = min((uids[-1] for uids in (list(indexed), cataloged) if len(uids) == BATCH), default=None)
        batch = [uid for uid in sorted({*indexed, *cataloged}) if end is None or uid <= end]
        differing = [uid for uid in batch if summary(indexed.get(uid)) != summary(in_catalog(site, uid))]
    return {"compared": len(batch), "differing": differing, "end": end}


def correct(uids: list[str]) -> dict[str, object]:
    """Indexes or removes those of the items that still differ, and returns their UIDs."""
    indexed = in_solr("{!terms f=UID v=$uids}", uids=",".join(uids))
    corrected = []
    with opened_site() as site:
        solr = SolrIndexProcessor()
        if (connection := solr.getConnection()) is None:
            return {"corrected": []}  # An administrator has switched Solr off.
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
    return {"corrected": corrected}
