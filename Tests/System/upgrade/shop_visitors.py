"""Clients of the released shop that notice any break in its data path."""

import subprocess
import threading
from contextlib import contextmanager

import lab
import released_edge as edge
import released_shop as shop
from checks import Failure, check


@contextmanager
def no_failed_request(has_ingress):
    """Reads the page at every node and at the ingress address. Each request connects to the database anew."""
    stopping, answers, errors = threading.Event(), [], []

    def visit(place):
        while not stopping.wait(0.2):
            try:
                answers.append(shop.read_page(place, 8080))
            except Failure as failure:
                errors.append(str(failure))

    places = shop.docker_nodes() + ([edge.ADDRESS] if has_ingress else [])
    threads = [threading.Thread(target=visit, args=(place,)) for place in places]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        stopping.set()
        for thread in threads:
            thread.join()
    check(answers and not errors, f"{len(answers)} requests succeeded, and {len(errors)} failed {errors[:3] or ''}")


@contextmanager
def pooled_session(zone):
    """A connection from the zone's task to the database, as a pool would keep it."""
    container = lab.docker(zone, "ps", "--quiet", "--filter", f"name=^{shop.STACK}_").split()[0]
    psql = ["docker", "exec", "-i", container, "sh", "-c", 'psql -XAt "$DATABASE_URL tcp_user_timeout=10000" 2>&1']
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    with subprocess.Popen([lab.SCRIPT, "exec", zone, "timeout", "600", *psql], **pipes) as process:

        def backend():
            print("SELECT pg_backend_pid();", file=process.stdin, flush=True)
            return process.stdout.readline().strip()

        before = backend()
        check(before.isdigit(), f"a task in {zone} has a session ({before})")
        yield
        check(backend() == before, "the task has kept its session")
