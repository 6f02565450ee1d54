"""The resources of feature level 8 that a release creates, and the checks that they outlive the upgrade."""

import cluster
import lab
import released_shop as shop
from checks import check
from timing import within

STACK = "edge"
SOLO, NETWORK = "solo", "public"
IMAGE = "example/shop:1"
ADDRESS = lab.host(80)

SERVICES = {
    "proxy": {
        "image": IMAGE,
        "ports": ["8443:8080", "5353:5353/udp"],
        "secrets": ["site.crt", "site.key"],
        "volumes": ["state:/state"],
        "stop_grace_period": "1s",
        "deploy": {"mode": "global", "update_config": {"parallelism": 0, "monitor": "1s"}},
    },
    "announce": {
        "image": IMAGE,
        "entrypoint": ["/bin/sh", "-c", "exit 0"],
        "deploy": {
            "replicas": 0,
            "labels": [
                "tercet.job.after-ingress-move=true",
                "tercet.job.after-outage=proxy",
                "tercet.job.time-limit=1m",
            ],
        },
    },
}


def deploy(release):
    """An ingress with a job that follows its moves, a UDP port, and a certificate from the lab's issuer."""
    lab.run("issuer", "up")
    site = {"domains": ["www.shop.test"], "email": "admin@shop.test", "authority": "issuer"}
    sections = {
        "volumes": {"state": {}},
        "configs": {"issuer": issuer_config()},
        "x-certificates": {"site": site | {"directory": issuer_directory()}},
        "x-ingress": {"address": [f"{ADDRESS}/24"]},
    }
    if release.has_level_9:
        placement = {"constraints": ["node.role == manager"]}
        sections["x-ingress"] |= {"propagation_delay": "1s", "rate_limit": "50/1h", "placement": placement}
    cluster.tercet("deploy", "--stack", STACK, shop.write_stack(STACK, SERVICES, **sections))
    within(120, "the certificate is issued", lambda: certificate()["state"] == "issued", interval=1)
    wait_for_announcements(1)


def issuer_directory():
    return dict(line.split("=", 1) for line in lab.run("issuer", "env").split())["ACME_DIRECTORY"]


def issuer_config():
    return {"content": (lab.DIRECTORY / "issuer/api.pem").read_text()}


def route_labels(routes):
    """The certificates come from the lab's issuer, so the stack needs `issuer_config` under the name `issuer`."""
    return {"tercet.route": routes, "tercet.route.directory": issuer_directory(), "tercet.route.authority": "issuer"}


def certificate(name=f"{STACK}/site"):
    (found,) = [each for each in shop.answer("certificate", "ls")["certificates"] if each["name"] == name]
    return found


def holder():
    return shop.answer("ingress")[0].get("holder")


def announcements():
    return sum(each["state"] == "succeeded" for each in shop.lines("job", "history", f"{STACK}/announce"))


def wait_for_announcements(count):
    within(60, f"the job on events has run {count} times", lambda: announcements() >= count, interval=1)


def renew():
    before = certificate()["serial"]
    cluster.tercet("certificate", "renew", f"{STACK}/site")
    check(certificate()["serial"] != before, "the certificate is renewed")


def move():
    count, target = announcements(), lab.other(holder())
    within(60, f"the ingress moves to {target}", lambda: cluster.tercet("ingress", "move", STACK, target), interval=1)
    wait_for_announcements(count + 1)


def docker(*arguments):
    """Docker's client, on the Swarm API of manager a."""
    return lab.docker("a", "--host", "unix:///run/tercet/swarm.sock", *map(str, arguments))


def create_with_docker():
    """A network and a secret with labels, a service outside a stack, and an attached container."""
    docker("network", "create", "--driver", "overlay", "--attachable", "--label", "team=web", NETWORK)
    (shop.DIRECTORY / "pin").write_text("made with Docker")
    docker("secret", "create", "--label", "team=web", "pin", shop.DIRECTORY / "pin")
    options = ["--no-resolve-image", "--stop-grace-period", "1s", "--network", NETWORK, "--secret", "pin"]
    docker("service", "create", "--detach", "--name", SOLO, *options, IMAGE)
    docker("create", "--name", "first", "--network", NETWORK, IMAGE)
    shop.wait_until_healthy()


def check_all():
    renew()
    move()
    check('"team": "web"' in docker("secret", "inspect", "pin"), "Docker's secret has its label")
    docker("service", "scale", "--detach", f"{SOLO}=2")
    within(60, "Docker's service is scaled", lambda: "2/2" in docker("service", "ls", "--filter", f"name={SOLO}"))
    shop.wait_until_healthy()
