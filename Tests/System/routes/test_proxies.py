"""A route behind a CDN or a load balancer, in each mode of proxies.md."""

import http.client
import re
import socket
from contextlib import closing

import lab
import pytest
from checks import check, wait_until
from edge import EDGE, PASSING, REDIRECT, ROOTS, TRUSTED, UNLISTED, VISITOR, Edges, certificate, deploy, edge, point
from routed_sites import ROOT, visit

pytestmark = [pytest.mark.full, pytest.mark.lab(Edges())]

HOST, ORIGIN, FORGED = "cdn.test", lab.address("a"), "198.51.100.66"
CLAIMS = dict.fromkeys(["X-Forwarded-For", "X_Forwarded_For", "X-Real-IP", "True-Client-IP", "Forwarded"], FORGED)
CHECK = "option httpchk GET /.tercet/ping\n default-server check inter 200ms fall 1 rise 1\n timeout check 10s"
CDN = f"""listen edge
 BIND
 option forwardfor
 http-request set-header x-forwarded-proto %[ssl_fc,iif(https,http)]
 {CHECK}
"""
TLS = f"{CDN}{REDIRECT} server a {ORIGIN}:443 source {TRUSTED} ssl"
MODES = {
    "plain": f"{CDN} server a {ORIGIN}:80 source {TRUSTED}",
    "plain_redirecting": f"{CDN}{REDIRECT} server a {ORIGIN}:80 source {TRUSTED}",
    "verified": f"{TLS} verify required ca-file {ROOT} sni str({HOST}) check-sni {HOST} alpn h2 check-alpn http/1.1",
    "unverified": f"{TLS} verify none sni str({HOST})",
    "without_sni": f"{TLS} verify none",
    "other_sni": f"{TLS} verify none sni str(origin.test)",
    "unlisted": f"{CDN} http-request add-header cdn-loop edge\n server a {ORIGIN}:80 source {UNLISTED}",
    "pass_through": "".join(
        f"listen p{port}\n mode tcp\n bind {EDGE}:{port}\n {CHECK}\n server a {ORIGIN}:{port} source {PASSING} {more}\n"
        for port, more in [(80, "send-proxy"), (443, "send-proxy-v2 check-ssl verify none")]
    ),
    "tls_listener": f"listen edge\n mode tcp\n BIND\n {CHECK}\n server a {ORIGIN}:80 source {PASSING} send-proxy-v2",
}


def addresses_seen(at, path="/"):
    text = visit(HOST, path, at=at, root=ROOTS, headers=CLAIMS).text
    seen = dict(re.findall(r"^HTTP_X_(\w+)='(.*)'$", text, re.MULTILINE))
    assert FORGED not in text
    assert seen["FORWARDED_PROTO"] == "https"
    return {seen["FORWARDED_FOR"], seen["REAL_IP"]}


def logged_addresses(path):
    with socket.socket(type=socket.SOCK_DGRAM) as syslog:
        syslog.bind((VISITOR, 514))
        syslog.settimeout(10)
        visit(HOST, path, at=EDGE, root=ROOTS, headers=CLAIMS, expect=404)
        visit(HOST, "/last", expect=404)
        lines = ""
        while '"/last"' not in lines or f'"{path}"' not in lines:
            lines += syslog.recv(5000).decode()
    return re.findall(rf'([\d.]+):\d+ \[.*"{path}"', lines)


@pytest.mark.parametrize("mode", MODES)
def test_mode(running_lab, mode):
    """The edge's checks pass, HTTP is redirected once, nobody forges an address, and the certificate is renewed."""
    lab.tercet("cluster", "settings", f"trustedProxies=127.0.0.0/8,{TRUSTED}", f"accessLog={VISITOR}:514")
    if PASSING in MODES[mode]:
        lab.tercet("cluster", "settings", f"proxyProtocolFrom={PASSING}")
    point(HOST, ORIGIN)
    deploy("cdn", HOST)
    point(HOST, EDGE)
    with edge(MODES[mode], running_lab.sell(HOST)):
        wait_until("the site answers through the edge", lambda: visit(HOST, at=EDGE, root=ROOTS), 20)
        before = certificate(HOST)["serial"]
        lab.tercet("certificate", "renew", f"cdn/{HOST}")
        check(certificate(HOST)["serial"] != before, "the certificate is renewed through the edge")

        with closing(http.client.HTTPConnection(EDGE, timeout=10)) as plain:
            plain.request("GET", "/a?b", headers={"Host": HOST})
            assert plain.getresponse().headers["Location"] == f"https://{HOST}/a?b"
        expected = UNLISTED if mode == "unlisted" else VISITOR
        assert addresses_seen(EDGE) == {expected}
        assert addresses_seen("a") == {VISITOR}
        assert logged_addresses("/logged") == [expected]
