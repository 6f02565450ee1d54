"""`--varnish` of `tercet init` and `tercet join`, with which the shared machines were set up."""

import pytest
from checks import Failure, check, wait_until

pytestmark = pytest.mark.full

UNIT = "/etc/systemd/system/varnish.service.d"
OTHER_PLACES = ["--directory", "/root/other/etc", "--data-directory", "/root/other/data", "--home", "/root/other/home"]
OWN_OPTIONS = """[Service]
ExecStart=
ExecStart=/usr/sbin/varnishd -F -a :6081 -f /etc/varnish/default.vcl -s malloc,77m -i "zone-100%%"
"""


def page(machine, *options):
    return machine.run("curl", "--silent", "--include", "--max-time", "10", *options, f"http://{machine.address}:6081/")


def is_cached(machine):
    ids = next(line for line in page(machine).lower().splitlines() if line.startswith("x-varnish:"))
    return len(ids.split()) == 3


def check_purges(machines, word):
    for machine in machines.data_nodes:
        wait_until(f"{machine.name} has cached the page", lambda machine=machine: is_cached(machine))
    machines.a.run("curl", "--fail", "--data", "", f"http://{machines.a.address}:8080/add?text={word}")
    for machine in machines.data_nodes:
        # Unless it is purged, the page is cached for a minute.
        wait_until(f"{machine.name} shows the change", lambda machine=machine: word in page(machine), 10)


def test_init_and_join(machines):
    """Both nodes' caches are managed and purged, and the package has the page that describes them."""
    caches = machines.status()["caches"]
    check([(each["name"], each["reachable"]) for each in caches] == [("a", True), ("b", True)], "both are caches")
    check_purges(machines, "purged")
    check(" 405 " in page(machines.a, "--request", "PURGE"), "visitors cannot purge")
    machines.b.shell("systemctl reload varnish; cd -P /usr/share/tercet/varnish; ls README.md ../docs/purging.md")
    check_purges(machines, "reloaded")


def test_site_with_own_options(machines):
    """A site's options are kept. A setup that fails leaves Varnish as it was."""
    node = machines.b
    node.shell(f"cp -a {UNIT}/tercet.conf /root; rm {UNIT}/tercet.conf /etc/varnish/tercet-main.vcl")

    def restart_with(name):
        node.write(f"{UNIT}/{name}", OWN_OPTIONS)
        node.shell("systemctl daemon-reload; systemctl reset-failed varnish; systemctl restart varnish")
        wait_until("Varnish serves", lambda: "Shop" in page(node))

    def init():
        options = ["--cluster", "other", "--zone", "b", "--address", node.address, *OTHER_PLACES]
        node.run("tercet", "init", "--varnish", *options)

    def check_refused(reason):
        with pytest.raises(Failure, match=f"nothing was changed: {reason}"):
            init()
        for file in f"{UNIT}/tercet.conf", "/etc/varnish/tercet-main.vcl", "/root/other/etc/tercetd.yaml":
            node.run("test", "!", "-e", file)
        wait_until("Varnish serves as before", lambda: "Shop" in page(node))

    restart_with("override.conf")
    process = node.unit("varnish", "MainPID")
    node.shell("echo 'sub broken {' >>/etc/varnish/default.vcl")
    check_refused("the site's VCL does not compile")
    check(node.unit("varnish", "MainPID") == process, "Varnish was not restarted")
    node.shell("sed -i '$d' /etc/varnish/default.vcl")

    token = next(word for word in machines.tercet("token", "create", "worker").split() if word.startswith("tercet1_"))
    with pytest.raises(Failure, match="token"):
        wrong = token[:-1] + ("1" if token.endswith("0") else "0")
        node.run("tercet", "join", wrong, "--varnish", "--zone", "b", "--name", "d", *OTHER_PLACES)
    check(node.unit("varnish", "MainPID") == process, "a join with a wrong token leaves Varnish alone")

    restart_with("zz.conf")
    check_refused("Varnish did not start with the options")
    node.shell(f"rm {UNIT}/zz.conf; systemctl daemon-reload; systemctl reset-failed varnish")

    init()
    words = node.run("cat", f"/proc/{node.unit('varnish', 'MainPID')}/cmdline").split("\0")
    check({"malloc,77m", "zone-100%", "tercet=127.0.0.1:6083"} <= set(words), f"the options are extended: {words}")
    check_purges(machines, "extended")
    node.shell(f"rm -r /root/other {UNIT}/override.conf; mv /root/tercet.conf {UNIT}; systemctl daemon-reload")
