#!/usr/bin/env python3
"""Serves, edits, purges and checks pages for the tests of purging. Only the command `plone` needs more than Python's
standard library: it uses the real plone.cachepurging and Zope.

Each of the pages /page/0, /page/1 … has an edition, which is a number in a file that all zones share. A second file has
the last edition whose purge was acknowledged. A cache that serves an older edition is stale.

Under load, every sixth page is edited and visited continuously, so that purges overlap with fetches. On those pages a
later purge would hide a lost one. Each other page is therefore edited only once, at its own moment of the run.

    purging.py origin PORT EDITIONS                     serves every page in its present edition
    purging.py edit DOOR PORT EDITIONS ACKED FIRST COUNT CONNECTIONS SECONDS
                                                        edits pages and purges them, on and on; a line at the end
    purging.py visit ADDRESS COUNT SECONDS all|busy     asks the zone's Varnish for pages, on and on
    purging.py fill ADDRESS COUNT                       asks for every page once
    purging.py check ADDRESS COUNT ACKED                a line for each page that is stale
    purging.py plone DOOR PORT EDITIONS ACKED COUNT HOSTING
                                                        edits every page once, in a request of its own, as Plone does;
                                                        HOSTING: `virtual` purges /VirtualHostBase/…, `plain` does not
"""

import asyncio
import mmap
import os
import random
import struct
import sys
import time

HOST = "pages.example"
VARNISH = 6081
SIZE = 4
CAPACITY = 100_000
BUSY_EVERY = 6


class Numbers:
    """Numbers in a file, shared by all processes that open it. Each is written by one process only."""

    def __init__(self, path):
        with open(path, "ab"):
            pass
        if os.path.getsize(path) < SIZE * CAPACITY:
            os.truncate(path, SIZE * CAPACITY)
        with open(path, "r+b") as file:
            self.bytes = mmap.mmap(file.fileno(), 0)

    def __getitem__(self, place):
        return struct.unpack_from("<I", self.bytes, place * SIZE)[0]

    def __setitem__(self, place, value):
        struct.pack_into("<I", self.bytes, place * SIZE, value)


class Connection:
    """Sends one request at a time, and reconnects after an error."""

    def __init__(self, host, port):
        self.address = (host, int(port))
        self.writer = None

    async def request(self, method, path, seconds=8):
        """Status and headers; None when there was no answer."""
        try:
            return await asyncio.wait_for(self._request(method, path), seconds)
        except (OSError, EOFError, asyncio.TimeoutError, asyncio.LimitOverrunError):
            if self.writer:
                self.writer.close()
            self.writer = None
            return None

    async def _request(self, method, path):
        if self.writer is None:
            self.reader, self.writer = await asyncio.open_connection(*self.address)
        self.writer.write(f"{method} {path} HTTP/1.1\r\nHost: {HOST}\r\n\r\n".encode())
        head = (await self.reader.readuntil(b"\r\n\r\n")).decode().split("\r\n")
        fields = (line.split(":", 1) for line in head[1:] if ":" in line)
        headers = {name.strip().lower(): value.strip() for name, value in fields}
        await self.reader.readexactly(int(headers.get("content-length", 0)))
        if headers.get("connection") == "close":
            self.writer.close()
            self.writer = None
        return int(head[0].split(" ")[1]), headers


async def origin(port, editions):
    numbers = Numbers(editions)

    async def connected(reader, writer):
        try:
            while True:
                head = (await reader.readuntil(b"\r\n\r\n")).decode()
                # The edition is read before the delay, so it may be outdated when the cache stores the page.
                edition = numbers[int(head.split(" ")[1].rsplit("/", 1)[1])]
                await asyncio.sleep(random.random() * 0.02)
                writer.write(
                    f"HTTP/1.1 200 OK\r\nCache-Control: s-maxage=10000\r\nX-Edition: {edition}\r\n"
                    "Content-Length: 0\r\n\r\n".encode()
                )
        except (EOFError, OSError, ValueError, IndexError):
            writer.close()

    server = await asyncio.start_server(connected, "127.0.0.1", int(port), backlog=1024)
    async with server:
        await server.serve_forever()


async def edit(door, port, editions, acked, first, count, connections, seconds):
    editions, acked = Numbers(editions), Numbers(acked)
    first, count, connections = int(first), int(count), int(connections)
    end = time.time() + float(seconds)
    statuses = {}
    busy = [page for page in range(first, first + count) if page % BUSY_EVERY == 0]
    once = [page for page in range(first, first + count) if page % BUSY_EVERY != 0]
    interval = float(seconds) / len(once)

    async def editor(number):
        # Pages of its own, so that nobody else edits them.
        pages = busy[number::connections]
        line = Connection(door, port)
        while time.time() < end:
            is_due = once and len(once) * interval > end - time.time()
            page = once.pop() if is_due else random.choice(pages)
            editions[page] += 1
            edition = editions[page]
            answer = await line.request("PURGE", f"/page/{page}")
            status = answer[0] if answer else 0
            statuses[status] = statuses.get(status, 0) + 1
            if status == 200:
                acked[page] = edition
            else:
                await asyncio.sleep(0.05)

    await asyncio.gather(*(editor(number) for number in range(connections)))
    print(statuses.pop(200, 0), sum(statuses.values()), statuses)


async def visit(address, count, seconds, which):
    step = BUSY_EVERY if which == "busy" else 1
    end = time.time() + float(seconds)

    async def visitor():
        line = Connection(address, VARNISH)
        while time.time() < end:
            await line.request("GET", f"/page/{random.randrange(0, int(count), step)}")

    await asyncio.gather(*(visitor() for _ in range(8)))


async def each(address, count, look):
    lines = [Connection(address, VARNISH) for _ in range(48)]

    async def walk(number):
        for page in range(number, int(count), len(lines)):
            look(page, await lines[number].request("GET", f"/page/{page}"))

    await asyncio.gather(*(walk(number) for number in range(len(lines))))


async def fill(address, count):
    await each(address, count, lambda page, answer: None)


async def check(address, count, acked):
    acked = Numbers(acked)

    def look(page, answer):
        served = int(answer[1].get("x-edition", -1)) if answer else -1
        if served < acked[page]:
            print(f"/page/{page}: edition {served}, purged for {acked[page]}")

    await each(address, count, look)


def site(count):
    """A Zope site with a page for each number, behind a virtual host."""
    from OFS.Application import Application
    from OFS.Folder import Folder
    from OFS.SimpleItem import SimpleItem
    from Products.SiteAccess.VirtualHostMonster import VirtualHostMonster

    class Page(SimpleItem):
        """A page."""

        def __init__(self, id):
            self.id = id

        def __call__(self):
            return ""

    root = Application()
    root._setObject("virtual_hosting", VirtualHostMonster())
    root._setObject("Plone", Folder("Plone"))
    root.Plone._setObject("page", Folder("page"))
    for page in range(count):
        root.Plone.page._setObject(str(page), Page(str(page)))
    return root


def configure(proxy, hosting):
    """Registers plone.cachepurging by its own ZCML, with the settings of Plone's control panel; returns its purger."""
    import plone.cachepurging
    import Products.Five
    import zope.component.event  # noqa: F401 - brings events to their subscribers
    from plone.cachepurging.interfaces import ICachePurgingSettings, IPurger
    from plone.registry import Registry
    from plone.registry.interfaces import IRegistry
    from zope.component import getUtility, provideUtility
    from zope.configuration import xmlconfig

    directives = xmlconfig.file("meta.zcml", Products.Five)
    xmlconfig.file("configure.zcml", plone.cachepurging, context=directives)
    registry = Registry()
    provideUtility(registry, IRegistry)
    registry.registerInterface(ICachePurgingSettings)
    settings = registry.forInterface(ICachePurgingSettings)
    settings.enabled = True
    settings.cachingProxies = (proxy,)
    settings.virtualHosting = hosting == "virtual"
    return getUtility(IPurger)


def plone(door, port, editions, acked, count, hosting):
    import logging

    from Testing.makerequest import makerequest
    from z3c.caching.purge import Purge
    from zope.event import notify
    from zope.globalrequest import clearRequest, setRequest
    from ZPublisher.pubevents import PubSuccess

    class Told(logging.Handler):
        """Prints the failures that the purger's worker logs."""

        def emit(self, record):
            text = record.getMessage()
            if record.levelno >= logging.WARNING or "Transient failure" in text or "full" in text:
                print("told:", text)

    logger = logging.getLogger("plone.cachepurging.purger")
    logger.setLevel(logging.DEBUG)
    logger.addHandler(Told())
    editions, acked, count = Numbers(editions), Numbers(acked), int(count)
    purger = configure(f"http://{door}:{port}", hosting)
    root = site(count)
    for page in range(count):
        editions[page] += 1
        published = makerequest(root)
        request = published.REQUEST
        request["PARENTS"] = [published]
        context = request.traverse(f"/VirtualHostBase/http/{HOST}:80/Plone/VirtualHostRoot/page/{page}")
        setRequest(request)
        notify(Purge(context))
        # The transaction is committed: now it sends.
        notify(PubSuccess(request))
        clearRequest()
    for key, worker in purger.workers.items():
        # None ends the worker after all earlier purges. A stop request could drop the last ones.
        purger.queues[key].put(None)
        worker.join(90)
        if worker.is_alive():
            print(f"the purger has not ended after 90 s; {purger.queues[key].qsize()} are left", file=sys.stderr)
            sys.stdout.flush()
            sys.stderr.flush()
            os._exit(1)  # Any other end would wait for the worker.
    for page in range(count):
        acked[page] = editions[page]
    print("purged", count)


COMMANDS = {
    "origin": origin, "edit": edit, "visit": visit, "fill": fill, "check": check, "plone": plone,
}

if __name__ == "__main__":
    if len(sys.argv) < 2 or sys.argv[1] not in COMMANDS:
        sys.exit(__doc__)
    result = COMMANDS[sys.argv[1]](*sys.argv[2:])
    if asyncio.iscoroutine(result):
        asyncio.run(result)
