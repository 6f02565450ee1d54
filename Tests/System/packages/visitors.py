"""Visitors of the shop behind a load balancer that checks /serving. They run in the witness's network."""

import http.client
import itertools
import random
import threading
from contextlib import contextmanager

import lab
from checks import Failure, check, wait_until

VARNISH_PORT = 6081


def request(address, port, method, path, seconds):
    connection = http.client.HTTPConnection(address, port, timeout=seconds)
    try:
        connection.request(method, path)
        response = connection.getresponse()
        return response.status, response.read().decode(errors="replace")
    except (OSError, http.client.HTTPException) as error:
        return None, repr(error)
    finally:
        connection.close()


class Visitors:
    """No request is repeated after a failure."""

    def __init__(self, machines):
        self.machines = machines
        self.serving = [machine.address for machine in machines.data_nodes]
        self.numbers = itertools.count()
        self.successes, self.errors = 0, []
        self.stopping = threading.Event()

    def repeat(self, action, pause):
        with open(f"/proc/{self.machines.c.init()}/ns/net") as namespace:
            lab.enter_namespace(namespace.fileno(), "the witness")
        while not self.stopping.wait(pause):
            action()

    def check_nodes(self):
        addresses = [machine.address for machine in self.machines.data_nodes]
        serving = [each for each in addresses if request(each, 7480, "GET", "/serving", 2)[0] == 200]
        # Like a real load balancer, it does not give up its last node.
        self.serving = serving or self.serving

    def visit(self, method, path, expected):
        address = random.choice(self.serving)
        status, body = request(address, VARNISH_PORT, method, f"{path}{next(self.numbers)}", 40)
        if status == expected:
            self.successes += 1
        else:
            self.errors.append(f"{method} {path} at {address}: {status} {body[-200:]}")

    def read(self):
        self.visit("GET", "/?uncached=", 200)

    def write(self):
        self.visit("POST", "/add?text=", 303)

    def wait_for_more(self):
        count = self.successes + 5
        wait_until("visitors are served", lambda: self.errors or self.successes >= count)


@contextmanager
def without_failed_requests(machines):
    visitors = Visitors(machines)
    jobs = [(visitors.check_nodes, 0.3), (visitors.read, 0.1), (visitors.write, 0.2)]
    threads = [threading.Thread(target=visitors.repeat, args=job, daemon=True) for job in jobs]
    for thread in threads:
        thread.start()
    try:
        visitors.wait_for_more()
        yield
        visitors.wait_for_more()
    finally:
        visitors.stopping.set()
        for thread in threads:
            thread.join()
    if visitors.errors:
        raise Failure(f"{len(visitors.errors)} requests failed, among them:\n" + "\n".join(visitors.errors[:10]))
    check(visitors.successes, f"none of {visitors.successes} requests failed")
