"""`tercet maintain` under load, for clients behind a load balancer that follows the nodes' health checks."""

import http.client
import threading
import time

import lab
import stack
from checks import Failure, check, say
from client import Editor, Visitor
from load import Load


class Balancer(threading.Thread):
    """Checks /serving twice a second, and knows nothing else of the cluster."""

    def __init__(self):
        super().__init__(daemon=True)
        self.zones = list(lab.DATA_ZONES)
        self.stopping = threading.Event()

    def run(self):
        lab.join_network("net")
        while not self.stopping.wait(0.5):
            zones = [zone for zone in lab.DATA_ZONES if self.is_serving(zone)]
            if zones != self.zones:
                say(f"the load balancer uses {zones}")
            self.zones = zones

    def is_serving(self, zone):
        connection = http.client.HTTPConnection(lab.address(zone), 7480, timeout=1)
        try:
            connection.request("GET", "/serving")
            return connection.getresponse().status == 200
        except OSError:
            return False
        finally:
            connection.close()

    def directing(self, client, action):
        """Each request goes to the next healthy zone, once."""

        def request():
            if not (zones := self.zones):
                raise Failure("no zone passes its health check")
            client.close()
            client.zone = lab.other(client.zone) if len(zones) > 1 else zones[0]
            action()

        return request


def reboot_all_zones():
    balancer = Balancer()
    balancer.start()
    boots = [lab.init_of(zone) for zone in "abc"]
    with Load() as load:
        cached, uncached, editor = Visitor("a"), Visitor("b"), Editor("a")
        users = [
            load.add(role, client, balancer.directing(client, action), pause, origin="net")
            for role, client, action, pause in [
                ("cached page", cached, lambda: cached.get(load.page), 0.1),
                ("uncached page", uncached, lambda: uncached.get_uncached(load.page), 0.4),
                ("saved edit", editor, lambda: load.add_page(editor), 2),
            ]
        ]
        load.wait_for_requests(2)
        # The command must not live in a zone that it reboots.
        lab.join_network("net")
        try:
            began = time.monotonic()
            reboot = f"{lab.SCRIPT} crash $TERCET_NODE && {lab.SCRIPT} boot $TERCET_NODE"
            # Each Solr has its data in one zone.
            print(lab.tercet_outside("maintain", "--reboot", "--allow-downtime", "--settle", "5s", "--run", reboot))
            say(f"three zones took {time.monotonic() - began:.0f} s")
            load.wait_for_requests(2)
        finally:
            balancer.stopping.set()
            lab.join_network("c")
    check(not set(boots) & {lab.init_of(zone) for zone in "abc"}, "all three zones have rebooted")
    for user in users:
        say(f"{user.name}: {len(user.errors())} of {len(user.attempts)} failed {user.errors()[:3]}")
    check(not users[0].errors() + users[1].errors(), "no read has failed")
    stack.wait_until_healthy()
    for zone in lab.DATA_ZONES:
        load.check_edits_kept(zone)
