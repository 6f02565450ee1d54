"""The jobs of deploy/providers against stand-ins, without a lab, in a network that has only a loopback interface."""

import ctypes
import os
import signal
import socket
import ssl
import subprocess
import threading
from contextlib import ExitStack
from itertools import pairwise
from pathlib import Path

import lab
import pytest
from provider_apis import (
    DROPPED,
    IPV4,
    IPV6,
    PUBLIC,
    PUBLIC_IPV6,
    RESPONSE_LOST,
    SERVER_IDS,
    SITE,
    TOKEN,
    ZONE,
    Cloudflare,
    HetznerCloud,
    HetznerRobot,
    Reply,
)
from provider_runs import Job, override
from provider_servers import AMAZON, Knot, Route53, moto

pytestmark = pytest.mark.full

HTTP = HetznerCloud, HetznerRobot, Route53, Cloudflare
DNS = Route53, Cloudflare, Knot
DUAL_STACK = {"TERCET_INGRESS_ADDRESSES": f"{IPV6}/128 {IPV4}/32", "labels": {"public-ipv6": PUBLIC_IPV6["b"]}}


def on(*kinds):
    return pytest.mark.parametrize("provider", kinds, indirect=True, ids=[kind.name for kind in kinds])


@pytest.fixture(scope="module")
def network():
    """The namespace, with moto in it."""
    with ExitStack() as resources:
        with lab.restoring_network():
            assert ctypes.CDLL(None).unshare(lab.CLONE_NEWNET) == 0
            subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
            namespace = resources.enter_context(open("/proc/thread-self/ns/net"))
            resources.enter_context(moto())
        yield namespace


@pytest.fixture
def job(running_lab, network, tmp_path):
    with lab.restoring_network():
        lab.enter_namespace(network.fileno(), "the stand-ins' network")
        yield Job(tmp_path)


@pytest.fixture
def provider(request, job):
    with request.param(clock=job.clock) as stand_in:
        yield stand_in


def pauses(calls):
    return [later.time - earlier.time for earlier, later in pairwise(calls)]


def attempts(provider, period):
    count, unit = override(provider.name)["x-ingress"]["rate_limit"].split("/")
    assert unit == period
    return int(count)


# All providers


@on(*HTTP, Knot)
def test_moves_and_repeats(job, provider):
    assert provider.holder() == "a"
    job.succeeds(provider)
    job.succeeds(provider)


@on(*HTTP, Knot)
@pytest.mark.parametrize("value", [None, "42 $(id)\n</Value>\nupdate delete site.test", "2001:db8::1"])
def test_bad_label(job, provider, value):
    name = "hcloud-server-id" if isinstance(provider, HetznerCloud) else "public-ip"
    job.fails(provider, f"the label {name} of node b is" if value else f"node label b {name}=", labels={name: value})
    assert provider.holder() == "a" and not getattr(provider, "calls", [])


@on(*HTTP, Knot)
def test_malformed_secret(job, provider):
    job.fails(provider, "the secret must hold", credentials=f"{provider.credentials}\nX-Header: {TOKEN}")
    assert not getattr(provider, "calls", [])


@on(*HTTP)
def test_wrong_credentials_are_tried_once(job, provider):
    """Robot blocks a client after three bad logins."""
    assert "; " in job.fails(provider, ": 40", credentials=f"{provider.credentials}x").reason
    assert len(provider.calls) == 1


@on(*HTTP)
def test_echoed_credentials_are_hidden(job, provider):
    provider.fail(provider.error(400, "bad", f"\t{provider.credentials}\nis bad"))
    job.fails(provider, "*** is bad")


@on(*HTTP)
@pytest.mark.parametrize("fault", [DROPPED, Reply(502, b"<html>Bad Gateway")], ids=["dropped", "502"])
def test_outage(job, provider, fault):
    """A short one is waited out. After three calls another node should try."""
    provider.fail(fault, times=5)
    job.fails(provider, "GET /")
    assert len(provider.calls) == 3
    job.succeeds(provider)


@on(*HTTP)
def test_lost_response(job, provider):
    provider.fail(RESPONSE_LOST, method="POST")
    job.succeeds(provider)


@on(*HTTP)
@pytest.mark.parametrize("body", [b"<html><p>Welcome</html>", b"{}", b"<ok/>", b""])
def test_success_status_alone_confirms_nothing(job, provider, body):
    provider.fail(Reply(200, body), method="POST")
    job.fails(provider, "not understood")


@on(*HTTP)
def test_redirect_is_not_followed(job, provider):
    provider.fail(Reply(302, b"", {"Location": f"{provider.url}/elsewhere"}))
    job.fails(provider, "302")
    assert len(provider.calls) == 1


def test_certificate_is_verified(job, tmp_path):
    key, certificate = tmp_path / "key.pem", tmp_path / "certificate.pem"
    options = "req -x509 -newkey ed25519 -nodes -subj /CN=api -addext subjectAltName=IP:127.0.0.1".split()
    subprocess.run(["openssl", *options, "-keyout", key, "-out", certificate], check=True, capture_output=True)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(certificate, key)
    with HetznerCloud(clock=job.clock, tls=tls) as provider:
        job.fails(provider, "CERTIFICATE_VERIFY_FAILED")
        assert not provider.calls
        job.succeeds(provider, SSL_CERT_FILE=str(certificate))


@on(HetznerCloud)
def test_running_job_shows_no_token_and_can_be_stopped(job, provider):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        silent.settimeout(60)
        url = f"http://127.0.0.1:{silent.getsockname()[1]}"
        with job.start(provider, INGRESS_API_URL=url) as process, silent.accept()[0]:
            for file in "cmdline", "environ":
                assert TOKEN not in Path(f"/proc/{process.pid}/{file}").read_text()
            process.terminate()
            # Not the default action, which a container's first process lacks.
            assert process.wait(5) == 128 + signal.SIGTERM


# Hetzner Cloud


@on(HetznerCloud)
def test_cloud_moves_only_the_ingress_addresses(job, provider):
    job.succeeds(provider, **DUAL_STACK)
    assert [each["ip"] for each in provider.ips if each["server"] == SERVER_IDS["b"]] == [IPV4, "2001:db8:f::/64"]
    job.fails(provider, "203.0.113.11 is not a Floating IP", TERCET_INGRESS_ADDRESSES="203.0.113.11/32")
    job.fails(provider, "x-ingress has no address", TERCET_INGRESS_ADDRESSES="")


@on(HetznerCloud)
@pytest.mark.parametrize("seconds", [0, 20])
def test_cloud_failed_action(job, provider, seconds):
    provider.action_seconds, provider.action_error = seconds, {"code": "action_failed", "message": "Action failed"}
    job.fails(provider, "action_failed")


@on(HetznerCloud)
def test_cloud_waits_out_locks_and_the_rate_limit(job, provider):
    reset = {"RateLimit-Remaining": "0", "RateLimit-Reset": "4000000000"}
    provider.fail(provider.error(429, "rate_limit_exceeded", headers=reset), times=5)
    provider.fail(provider.error(423, "locked"), times=4, method="POST")
    provider.fail(provider.error(409, "conflict"), times=4, method="POST")
    job.succeeds(provider)
    assert all(1 <= pause <= 10 for pause in pauses(provider.calls[:6]))


@on(HetznerCloud)
def test_cloud_earlier_action_moves_the_address_away(job, provider):
    provider.ips[60]["server"] = SERVER_IDS["b"]
    provider.start(provider.ips[60], SERVER_IDS["a"])
    job.succeeds(provider)
    assert [action["status"] for action, *_ in provider.actions] == ["success", "success"]


@on(HetznerCloud)
def test_cloud_unassigns_only_if_it_must(job, provider):
    provider.fail(RESPONSE_LOST, method="POST")
    job.succeeds(provider)
    assert not any("unassign" in call.path for call in provider.calls)
    provider.ips[60]["server"], provider.needs_unassign = SERVER_IDS["a"], True
    job.succeeds(provider)


@on(HetznerCloud)
def test_cloud_address_is_elsewhere_or_blocked(job, provider):
    provider.fail(Reply(201, {"action": {"id": 7, "status": "success"}}), method="POST")
    job.fails(provider, "is on server 41")
    provider.ips[60]["blocked"] = True
    job.fails(provider, "has blocked it")


@on(HetznerCloud)
def test_cloud_action_never_ends(job, provider):
    provider.action_seconds = 10_000
    job.fails(provider, "not done within 360 s: Hetzner Cloud: action 0 is running")


@on(HetznerCloud)
def test_cloud_limit(job, provider):
    provider.action_seconds = 20
    job.fails(provider, "calls", TERCET_INGRESS_ADDRESSES=" ".join(f"198.51.100.{n}/32" for n in range(16)))
    assert len(provider.calls) * attempts(provider, "1h") <= 3600


# Hetzner Robot


@on(HetznerRobot)
def test_robot_routes_subnets(job, provider):
    job.succeeds(provider, **DUAL_STACK)
    assert [call.path for call in provider.posts()] == [f"/failover/{IPV4}", "/failover/2001:db8:f::"]
    assert provider.failovers["2001:db8:f::"]["active_server_ip"] == "2001:db8:b::"
    job.succeeds(provider, TERCET_INGRESS_ADDRESSES="198.51.100.9/32 198.51.100.10/32")
    assert [call.path for call in provider.posts()[2:]] == ["/failover/198.51.100.8"]
    three = {**DUAL_STACK, "TERCET_INGRESS_ADDRESSES": f"{IPV4}/32 {IPV6}/128 198.51.100.9/32"}
    job.fails(provider, "allows two", **three)
    job.fails(provider, "203.0.113.11 is not a failover IP", TERCET_INGRESS_ADDRESSES="203.0.113.11/32")


@on(HetznerRobot)
def test_robot_waits_for_an_earlier_switch(job, provider):
    """The list names the holder, while a replaced run's switch is leading the address away."""
    provider.failovers[IPV4]["active_server_ip"], provider.locked_until = PUBLIC["b"], 60
    job.succeeds(provider)
    assert pauses(provider.posts()) == [30, 30]


@on(HetznerRobot)
@pytest.mark.parametrize(
    "status, code, posts",
    [(409, "FAILOVER_LOCKED", 3), (500, "FAILOVER_NOT_COMPLETE", 3), (403, "RATE_LIMIT_EXCEEDED", 1)],
)
def test_robot_limit(job, provider, status, code, posts):
    provider.fail(provider.error(status, code), times=100, method="POST")
    assert code in job.fails(provider, "Hetzner Robot").output
    assert len(provider.posts()) == posts and posts * attempts(provider, "1h") <= 50


@on(HetznerRobot)
def test_robot_names_another_server(job, provider):
    provider.fail(Reply(200, provider.document(IPV4)), method="POST")
    job.fails(provider, f"is routed to {PUBLIC['a']}")
    job.fails(provider, "must be the server's main address", labels={"public-ip": "192.0.2.9"})


# DNS


@on(*DNS)
def test_names_in_several_zones(job, provider):
    names = {ZONE: ZONE, SITE: ZONE, f"*.shop.{ZONE}": ZONE, f"a.b.sub.{ZONE}": f"sub.{ZONE}"}
    written = f"{', '.join(names)} {SITE.upper()}."
    provider.add(f"zzz.{ZONE}", "AAAA", "2001:db8::99")
    job.succeeds(provider, INGRESS_NAMES=written, INGRESS_TTL="70", **DUAL_STACK)
    for name, zone in names.items():
        assert provider.records(name, "A", zone) == [(PUBLIC["b"], 70)]
        assert provider.records(name, "AAAA", zone) == [(PUBLIC_IPV6["b"], 70)]
    # A holder without IPv6.
    for _ in range(2):
        job.succeeds(provider, INGRESS_NAMES=written)
        assert not any(provider.records(name, "AAAA", zone) for name, zone in names.items())
    assert provider.records(f"zzz.{ZONE}", "AAAA") == [("2001:db8::99", 300)]


@on(*DNS)
def test_bad_settings_change_nothing(job, provider):
    for name in "a..test", "x.test</Name>", "x.test&page=2", "ü<.test", "a.*.test", "x" * 64 + ".test":
        job.fails(provider, "is not a DNS name", INGRESS_NAMES=f"{SITE} {name}")
    job.fails(provider, "for www.unknown.test", INGRESS_NAMES=f"{SITE} www.unknown.test")
    job.fails(provider, "INGRESS_TTL is '1m'", INGRESS_TTL="1m")
    job.fails(provider, "the label public-ipv6", labels={"public-ipv6": "2001:db8::1%<x>"})
    assert provider.holder() == "a"


@on(Route53)
def test_route53_waits_until_in_sync(job, provider):
    provider.fail(provider.error(400, "Throttling", "Rate exceeded"), times=4)
    provider.fail(provider.error(400, "PriorRequestNotComplete"), times=4, method="POST")
    job.succeeds(provider)
    assert provider.calls[-1].time >= provider.in_sync_at
    assert min(pauses(provider.calls)) >= 0.5
    provider.pending_seconds = 10_000
    job.fails(provider, "is PENDING")


@on(Route53)
def test_route53_chooses_the_public_zone(job, provider):
    provider.create_zone(SITE, private=True)
    for number in range(100):
        provider.create_zone(f"other-{number}.test")
    provider.zones["last.test"] = provider.create_zone("last.test")
    job.succeeds(provider, INGRESS_NAMES=f"{SITE} last.test")
    assert provider.records("last.test", "A", "last.test") == [(PUBLIC["b"], 30)]
    provider.create_zone(ZONE)
    job.fails(provider, "choose one with INGRESS_ZONE_ID")
    job.succeeds(provider, INGRESS_ZONE_ID=provider.zones[ZONE])
    job.fails(provider, "only letters and digits", INGRESS_ZONE_ID="../change")


@on(Route53)
def test_route53_refused_batch(job, provider):
    messages = "<Messages><Message>conflicts with a CNAME</Message><Message>and more</Message></Messages>"
    provider.fail(Reply(400, f"<InvalidChangeBatch {AMAZON}>{messages}</InvalidChangeBatch>".encode()), method="POST")
    job.fails(provider, "InvalidChangeBatch (conflicts with a CNAME; and more)")


@on(Cloudflare)
@pytest.mark.parametrize("written", ["www.xn--gre-6ka8i.test", "www.Größe.test"])
def test_cloudflare_lists_names_in_unicode(job, provider, written):
    zone = provider.zones["f" * 32] = "xn--gre-6ka8i.test"
    provider.add(f"www.{zone}", "A", PUBLIC["a"], zone)
    job.succeeds(provider, INGRESS_NAMES=f"{SITE} {written}")
    assert provider.records(f"www.{zone}", "A", zone) == [(PUBLIC["b"], 60)]


@on(Cloudflare)
def test_cloudflare_keeps_proxying_and_comments(job, provider):
    provider.stored[-1].update(proxied=True, ttl=1, comment="ours")
    provider.add(SITE, "A", PUBLIC["b"])
    provider.add(SITE, "TXT", "text")
    job.succeeds(provider, **DUAL_STACK)
    found = [(r["type"], r["proxied"], r.get("comment")) for r in provider.stored if r["name"] == SITE]
    assert found == [("A", True, "ours"), ("TXT", False, None), ("AAAA", True, None)]
    job.succeeds(provider, **DUAL_STACK)
    assert len(provider.posts()) == 1


@on(Cloudflare)
@pytest.mark.parametrize("headers, pause", [({"Retry-After": "300"}, 300), ({}, 60)])
def test_cloudflare_waits_out_a_block(job, provider, headers, pause):
    provider.fail(provider.error(429, 971, headers=headers))
    job.succeeds(provider)
    assert pauses(provider.calls)[0] == pause


@on(Cloudflare)
def test_cloudflare_refusals(job, provider):
    provider.add(f"alias.{ZONE}", "CNAME", SITE)
    job.fails(provider, "81054", INGRESS_NAMES=f"{SITE} alias.{ZONE}")
    job.fails(provider, "needs at least 60", INGRESS_TTL="1")
    provider.fail(provider.error(200, 1004, "DNS Validation Error"), method="POST")
    job.fails(provider, "1004")
    provider.fail(Reply(200, {"success": True, "result": {}}), method="POST")
    job.fails(provider, "the records differ after the change")


@on(Cloudflare)
def test_cloudflare_batches(job, provider):
    names = [SITE] + [f"host-{number}.{ZONE}" for number in range(100)]
    job.succeeds(provider, INGRESS_NAMES=" ".join(names), **DUAL_STACK)
    assert len(provider.posts()) == 2
    assert all(provider.records(name, "AAAA") == [(PUBLIC_IPV6["b"], 60)] for name in names)


@on(Cloudflare)
def test_cloudflare_limit(job, provider):
    job.fails(provider, "calls", INGRESS_NAMES=" ".join(provider.zones.values()))
    assert len(provider.calls) * attempts(provider, "5m") <= 1200


@pytest.mark.parametrize("algorithm", ["hmac-sha1", "hmac-sha512"])
def test_rfc2136_algorithms(job, algorithm):
    with Knot(algorithm=algorithm) as provider:
        job.succeeds(provider)


@on(Knot)
def test_rfc2136_refusals(job, provider):
    job.fails(provider, "BADSIG", credentials=provider.credentials.replace(provider.secret, "d3Jvbmc="))
    job.fails(provider, "BADKEY", credentials=provider.credentials.replace("Ingress.Key", "other"))
    job.fails(provider, "is a CNAME", INGRESS_NAMES=f"{SITE} alias.{ZONE}")
    job.fails(provider, "is not authoritative", INGRESS_NAMES=f"www.delegated.{ZONE}")
    job.fails(provider, "allow", INGRESS_NAMES="www.locked.test")
    job.fails(provider, "Connection refused", INGRESS_NAME_SERVER="127.0.0.1:5355")
    job.fails(provider, "write HOST", INGRESS_NAME_SERVER="127.0.0.1 53")
    assert provider.holder() == "a"


def relay(listener, port, change):
    """Passes DNS messages to Knot, and changes its responses, until the listener is shut down."""
    while True:
        try:
            client, _ = listener.accept()
        except OSError:
            return
        with client, socket.create_connection(("127.0.0.1", port)) as server:
            server.sendall(client.recv(4096))
            response = change(server.recv(4096)[2:])
            client.sendall(len(response).to_bytes(2, "big") + response)


@on(Knot)
@pytest.mark.parametrize(
    "change, reason",
    [
        (lambda message: message[:10] + b"\0\0" + message[12:], "is not signed"),
        (lambda message: message[:-38] + os.urandom(32) + message[-6:], "wrong signature"),
        (lambda message: message[:12] + b"\xc0\x0c" + message[14:], "truncated"),
        (lambda message: message[:3] + b"\2" + message[4:], "SERVFAIL"),
    ],
    ids=["unsigned", "signature", "circle", "servfail"],
)
def test_rfc2136_damaged_response(job, provider, change, reason):
    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=relay, args=[listener, provider.port, change], daemon=True).start()
        try:
            job.fails(provider, reason, INGRESS_NAME_SERVER=f"127.0.0.1:{listener.getsockname()[1]}")
        finally:
            listener.shutdown(socket.SHUT_RDWR)
