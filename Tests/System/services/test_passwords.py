"""New database passwords, with updates that succeed, fail or are rolled back, under a visitor's load."""

import json
import os
import threading
from contextlib import contextmanager
from pathlib import Path
from urllib.parse import quote

import lab
import pytest
import python_image
from busy_site import post
from checks import Failure, check
from labs import Flavour
from timing import within

PORTS = {"web": 8081, "api": 8082}
FIRST, SECOND, THIRD = "first/p@ss", "second/p@ss", "third/p@ss"
WARNING, TAKEN_BACK = "gets a new password", "former password"


class Site(Flavour):
    def create(self, resources):
        os.environ["TERCET_LAB_IN_MEMORY"] = "yes"
        os.environ["TERCET_LAB_TOLERANCE"] = "default"
        lab.run("up")
        lab.join_network("net")
        python_image.build("example/login:1", [Path(__file__).with_name("login_app.py")], lab.DATA_ZONES)


pytestmark = [pytest.mark.full, pytest.mark.lab(Site(), reusable=True), pytest.mark.usefixtures("running_lab")]


def url(user, password):
    return f"postgresql://{user}:{quote(password, safe='')}@db/site"


def service(database, version="1", secret=None, **update):
    probe = ["CMD", "busybox", "wget", "-qO/dev/null", "http://127.0.0.1:8080/"]
    return {
        "image": "example/login:1",
        "command": ["/usr/bin/python3", "/login_app.py"],
        "environment": {"DATABASE": database, "VERSION": version},
        "secrets": [{"source": secret, "target": "password"}] if secret else [],
        "volumes": ["/usr:/usr:ro"],
        "healthcheck": {"test": probe, "interval": "1s", "timeout": "10s", "retries": 3, "start_period": "12s"},
        "deploy": {"update_config": {"monitor": "1s"} | update, "rollback_config": {"monitor": "1s"}},
    }


def run(command, database, exit_code=0, secrets=None, **services):
    stack = {
        "services": {name: entry | {"ports": [f"{PORTS[name]}:8080"]} for name, entry in services.items()},
        "secrets": secrets or {},
        "x-databases": {"site": {"zones": ["a"], "service": "db"} | database},
    }
    file = lab.DIRECTORY / "site.yml"
    file.write_text(json.dumps(stack))
    options = ["--prune", "--timeout", "100s"] if command == "deploy" else []
    return tercet(command, "--stack", "site", str(file), *options, exit_code=exit_code)


def tercet(*arguments, exit_code=0):
    text = lab.tercet_outside(*arguments, exit_codes=(exit_code,))
    check("p@ss" not in text and "p%40ss" not in text, f"no password is printed:\n{text}")
    return text


@contextmanager
def visitor(name="web"):
    """Yields the growing list of results: None, or a failure. At the end, 20 requests in a row must succeed."""
    results, done = [], threading.Event()

    def visit():
        while not done.wait(0.1):
            try:
                results.append(post(lab.DATA_ZONES[len(results) % 2], PORTS[name], "/", seconds=10))
            except Failure as failure:
                results.append(failure)

    thread = threading.Thread(target=visit)
    thread.start()
    try:
        yield results
        start = len(results)
        within(40, f"{name} serves", lambda: results[start:][-20:] == [None] * 20)
    finally:
        done.set()
        thread.join()
        print(f"{name}: {len(results) - results.count(None)} of {len(results)} requests failed")


def test_failed_version_takes_the_password_back():
    """The owner's password is part of a URL, and the update rolls back by itself."""
    run("deploy", {"password": FIRST}, web=service(url("site", FIRST)))
    broken = service(url("site", SECOND), "broken", order="start-first", failure_action="rollback")
    with visitor():
        text = run("deploy", {"password": SECOND}, 3, web=broken)
    check(TAKEN_BACK in text.partition("rolled back")[2], "the deploy says so")


def test_password_that_the_application_cannot_use():
    """Only the password changes, and is not escaped. The former task is unhealthy by the time the update fails."""
    run("deploy", {"password": FIRST}, web=service(url("site", FIRST)))
    with visitor():
        run("deploy", {"password": SECOND}, 3, web=service(f"postgresql://site:{SECOND}@db/site", order="start-first"))


def test_renamed_secret_of_a_role():
    """With the default update settings one service fails. The other has the new password, and returns too."""

    def deploy(secret, password, version, exit_code):
        login = "host=db dbname=site user=app"
        services = {"web": service(login, version, secret), "api": service(login, "1", secret)}
        database = {"roles": {"app": {"password_secret": secret}}}
        return run("deploy", database, exit_code, {secret: {"content": password}}, **services)

    deploy("v1", FIRST, "1", 0)
    with visitor("web"), visitor("api"):
        check(WARNING in deploy("v2", SECOND, "broken", 3), "the deploy warns")
    with visitor("web"), visitor("api"):
        deploy("v2", SECOND, "2", 0)


def test_rollback_after_a_new_password():
    """`plan` and `deploy` warn, and the version with the former password cannot return."""
    run("deploy", {"password": FIRST}, web=service(url("site", FIRST)))
    web = service(url("site", SECOND), "2")
    texts = [run("plan", {"password": SECOND}, 2, web=web), run("deploy", {"password": SECOND}, web=web)]
    with visitor() as results:
        refusal = tercet("rollback", "site/web", "--timeout", "30s", exit_code=1)
    check("no longer accepts" in refusal and not any(results), "the rollback is refused, and no request fails")
    check(all(WARNING in text and "site/web" in text for text in texts), "both commands have warned")


def test_two_logins():
    """The guide's three steps cost no request, even with a version that fails and a rollback between them."""

    def deploy(owner, login, version="1", exit_code=0):
        database = {"password": owner, "roles": {"site2": {"access": "owner", "password": SECOND}}}
        web = service(login, version, order="start-first", failure_action="rollback")
        web["deploy"]["rollback_config"]["order"] = "start-first"
        return run("deploy", database, exit_code, web=web)

    run("deploy", {"password": FIRST}, web=service(url("site", FIRST)))
    with visitor() as results:
        deploy(FIRST, url("site", FIRST))
        deploy(FIRST, url("site2", SECOND), "broken", 3)
        deploy(FIRST, url("site2", SECOND))
        check("Requests" not in deploy(THIRD, url("site2", SECOND)), "no service has the password that ends")
        tercet("rollback", "site/web", exit_code=1)
    check(not any(results), f"no request fails: {list(filter(None, results))[:3]}")
