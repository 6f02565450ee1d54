"""Invalid input at the managers' ports and in files is refused, and changes nothing."""

import cluster
import lab
import pytest
import servers
from shop_caches import cache_new_page, lookups
from shop_cluster import stack_file
from three_zones import ThreeZones, attempt, desired, running, spread, whole
from timing import within

pytestmark = pytest.mark.lab(ThreeZones())

# These scripts run in zone c, with a manager's address in $address. They exit with 9 if a client is let in.
GARBAGE = {
    "random_bytes": """
        for port in 7443 7444 7480; do
          for round in 1 2 3; do head -c 100000 /dev/urandom >/dev/tcp/$address/$port; done
        done""",
    "http_without_tls": r"""
        for port in 7443 7444; do printf 'GET /v1/status HTTP/1.1\r\nHost: x\r\n\r\n' >/dev/tcp/$address/$port; done""",
    "no_certificate": """
        curl --insecure --max-time 3 "https://$address:7443/v1/status" && exit 9
        head -c 1000 /dev/urandom | timeout 3 openssl s_client -quiet -connect $address:7444""",
    "other_authority": r"""
        other=$TERCET_LAB/other-$address
        tercet bootstrap --output $other --cluster lab --manager a@a=$address || exit
        curl --insecure --max-time 3 --cert $other/operator/operator.pem --key $other/operator/operator.key \
          "https://$address:7443/v1/status" && exit 9
        head -c 1000 /dev/urandom | timeout 3 openssl s_client -quiet -connect $address:7444 \
          -cert $other/a/manager.pem -key $other/a/manager.key""",
    "huge_frame_from_a_manager": r"""
        { printf '\x40\x00\x00\x00'; head -c 100000 /dev/zero; sleep 1; } \
          | timeout 3 openssl s_client -quiet -connect $address:7444 \
          -cert $TERCET_LAB/cluster/c/manager.pem -key $TERCET_LAB/cluster/c/manager.key""",
    "malformed_virtual_hosts": r"""
        for path in /VirtualHostBase/VirtualHostRoot /VirtualHostBase/VirtualHostRoot/x /VirtualHostBase/; do
          printf "PURGE $path HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n" >/dev/tcp/$address/7480
        done""",
    "huge_body_and_header": r"""
        { printf 'PURGE / HTTP/1.1\r\nHost: x\r\nContent-Length: 1073741824\r\n\r\n'
          head -c 1000000 /dev/zero; } >/dev/tcp/$address/7480
        { printf 'PURGE / HTTP/1.1\r\nX: '; head -c 1000000 /dev/zero | tr '\0' x; } >/dev/tcp/$address/7480""",
}

# These print the status that they get. $page is in both caches.
STATUS = """status() { curl -s -o /dev/null -w '%{http_code}' --max-time 5 "$@"; }"""
HUGE_URL = r"""
    exec 3<>/dev/tcp/$address/7480
    # The manager answers and hangs up before all is sent, which ends the sending shell.
    (printf 'PURGE /'; head -c 10000000 /dev/zero | tr '\0' x; printf ' HTTP/1.1\r\n\r\n') >&3
    head -c 12 <&3 | cut -c 10-12
"""
THROUGH_A_CACHE = """
    front=$(mktemp -d); chmod 755 $front
    varnishd -n $front -a 127.0.0.1:6999 -b $address:7480 -T none >/dev/null
    pid=$(cat $front/_.pid)
    # The next one needs the port.
    trap 'kill $pid; for try in $(seq 100); do kill -0 $pid || break; sleep 0.1; done
      kill -KILL $pid || true; rm -rf $front' EXIT
    for try in $(seq 50); do
      [[ $(status http://127.0.0.1:6999/healthz) == 000 ]] || break
      sleep 0.1
    done
    status -X PURGE "http://127.0.0.1:6999$page"
"""
FORWARDED = 'status -X PURGE -H "X-Forwarded-For: 127.0.0.1" "http://$address:7480$page"'


def ban(expression):
    return f"""status -X POST -d '{{"bans": ["{expression}"]}}' http://$address:7480/v1/purge"""


def send(zone, script):
    return attempt("c", "bash", "-c", f"address={lab.address(zone)}\n{script}")


def managers():
    return [servers.manager(zone) for zone in "abc"]


@pytest.mark.full
@pytest.mark.parametrize("script", GARBAGE.values(), ids=GARBAGE)
def test_garbage(script):
    """No manager crashes or lets the client in."""
    spread()
    before, processes, tasks = whole(), managers(), running("shop_web")
    for zone in "abc":
        done = send(zone, f"{script}\ntrue")
        # A manager that hangs up may end the shell by SIGPIPE.
        assert done.returncode in (0, -13), done
    after = whole(20)
    assert managers() == processes
    assert running("shop_web") == tasks
    assert desired(after) == desired(before)
    assert after["databases"][0]["epoch"] == before["databases"][0]["epoch"]


@pytest.mark.parametrize(
    "script, status",
    [
        pytest.param(HUGE_URL, "414", id="huge_url"),
        pytest.param(FORWARDED, "403", id="forged_origin"),
        pytest.param(THROUGH_A_CACHE, "403", id="through_a_cache"),
        pytest.param(ban("obj.http.x-url ~ [b-a]"), "400", id="malformed_ban"),
        pytest.param(ban(r"obj.status == 200\nstop"), "400", id="ban_with_a_command"),
        pytest.param(ban("obj.http.x-url ~ ^/(a+)+b"), "400", id="backtracking_ban"),
        pytest.param(ban("req.http.cookie ~ x"), "400", id="ban_on_requests"),
    ],
)
@pytest.mark.full
def test_refused_purge(script, status):
    """Every zone endpoint refuses it, and the page stays cached."""
    processes, path = managers(), cache_new_page()
    for zone in "abc":
        done = send(zone, f"{STATUS}\npage='{path}'\n{script}")
        assert done.stdout.split()[-1:] == [status], done
    assert lookups(path) == ["HIT", "HIT"]
    assert managers() == processes


@pytest.mark.lab(ThreeZones(), first=True)
def test_garbage_is_logged():
    """With the address and the reason. After other garbage this takes longer: a port logs one line in ten seconds."""
    start = len(servers.manager_log("b"))
    texts = "the zone endpoint received an invalid HTTP request", "a connection to the operators' port was refused"

    def are_logged():
        send("b", r"for port in 7443 7480; do (printf 'SSH-2.0-x\r\n\r\n' >/dev/tcp/$address/$port); done")
        lines = servers.manager_log("b")[start:].splitlines()
        complete = "\n".join(line for line in lines if lab.address("c") in line and "reason=" in line)
        return all(text in complete for text in texts)

    within(30, "both ports have logged it", are_logged)


def test_misspelled_configuration():
    """The daemon names the key and its line, and does not start."""
    text = (lab.DIRECTORY / "cluster/a/tercetd.yaml").read_text()
    file = lab.DIRECTORY / "cluster/a/misspelled.yaml"
    file.write_text(text.replace("\ndataDirectory:", "\ndataDirectry:"))
    line = next(number for number, each in enumerate(text.splitlines(), 1) if each.startswith("dataDirectory:"))
    done = attempt("a", "tercetd", "--configuration", file)
    assert done.returncode == 78
    assert f"{file}:{line}" in done.stderr and "dataDirectry" in done.stderr


def test_malformed_stack_file():
    """The error names the place."""
    before, file = lab.status(), stack_file("services:\n  web:\n    image: [busybox\n  : :\n")
    assert f"{file}:" in cluster.tercet("deploy", "--stack", "shop", file, exit_codes=(1,)).stderr
    assert desired(lab.status()) == desired(before)
