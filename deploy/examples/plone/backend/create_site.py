"""Creates the Plone site with the settings that an administrator would otherwise enter in its control panels."""

# These imports exist in the image only.
# mypy: disable-error-code="import-not-found, import-untyped"

import os

import transaction
import Zope2
from AccessControl.SecurityManagement import newSecurityManager, noSecurityManager
from Products.CMFPlone.factory import addPloneSite
from Testing.makerequest import makerequest
from zope.component.hooks import setSite
from zope.globalrequest import clearRequest, setRequest

PROFILES = [
    "plone.app.contenttypes:default",
    "plone.app.layout:default",
    "plonetheme.barceloneta:default",
    "plone.restapi:default",
    "plone.app.caching:default",
    "plone.app.caching:with-caching-proxy",
    "collective.solr:default",
]

ITEM_TYPES = ("Document", "Event", "File", "Image", "Link", "News Item")

SETTINGS = {
    "plone.caching.interfaces.ICacheSettings.enabled": True,
    "plone.app.caching.moderateCaching.smaxage": 3600,
    "plone.cachepurging.interfaces.ICachePurgingSettings.enabled": True,
    "plone.cachepurging.interfaces.ICachePurgingSettings.cachingProxies": ("http://purger",),
    "plone.app.caching.interfaces.IPloneCacheSettings.purgedContentTypes": ITEM_TYPES,
    "collective.solr.active": "COLLECTIVE_SOLR_HOST" in os.environ,
    "collective.solr.index_timeout": 20.0,
    "collective.solr.search_timeout": 10.0,
    # Solr cannot read Plone's blob directory, so files are sent to it. Their text goes to the field "content".
    "collective.solr.use_tika": True,
    "collective.solr.search_pattern": "+(Title:{value}^5 OR SearchableText:{value} OR content:{value})",
}

CACHE_RULES = "plone.caching.interfaces.ICacheSettings.operationMapping"


def create_site() -> None:
    root = makerequest(Zope2.app())
    root.REQUEST["PARENTS"] = [root]
    setRequest(root.REQUEST)
    if "Plone" not in root:
        root.acl_users._doAddUser("admin", os.environ["ADMIN_PASSWORD"], ["Manager"], [])
        newSecurityManager(None, root.acl_users.getUser("admin").__of__(root.acl_users))
        addPloneSite(root, "Plone", title="Plone on Tercet", extension_ids=PROFILES)
        # Before Solr is switched on, because it may not be running yet.
        transaction.commit()
    setSite(root.Plone)
    registry = root.Plone.portal_registry
    for key, value in SETTINGS.items():
        registry[key] = value
    # By default Varnish would cache files but no pages.
    registry[CACHE_RULES] = {**registry[CACHE_RULES], "plone.content.itemView": "plone.app.caching.moderateCaching"}
    transaction.commit()
    noSecurityManager()
    setSite(None)
    clearRequest()
    root._p_jar.close()
