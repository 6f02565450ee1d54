"""Points the names' records at the holder by dynamic updates (RFC 2136)."""

import base64
import re
from functools import partial
from ipaddress import ip_address

from dns_client import ANY, IN, NONE, TYPES, Key, Record, Server
from provider_job import (
    Busy,
    Failure,
    credentials,
    dns_addresses,
    dns_names,
    dns_ttl,
    repeat,
    report_records,
    run,
    setting,
    suffixes,
)

KEY = (
    r'key\s+"?(?P<name>(?:[A-Za-z0-9_-]{1,63}\.)*[A-Za-z0-9_-]{1,63})\.?"?\s*\{'
    r'\s*algorithm\s+"?(?P<algorithm>(?i:hmac-sha(?:1|224|256|384|512)))"?\s*;'
    r'\s*secret\s+"(?P<secret>(?:[A-Za-z0-9+/]{4})+(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?)"\s*;'
    r"\s*\}\s*;"
)
SERVER = r"(?:(?P<host>[A-Za-z0-9_.-]+)|\[(?P<ipv6>[0-9A-Fa-f:.]+)\])(?::(?P<port>[0-9]{1,5}))?"
REMEDIES = {
    "YXRRSET": "one of the names is a CNAME; remove that, or name its target",
    "REFUSED": "allow the key to update the names' A and AAAA records",
    "NOTAUTH": "name the zone's primary server, and allow the key to update it",
}


def name_server() -> Server:
    text = setting("INGRESS_NAME_SERVER")
    address = re.fullmatch(SERVER, text)
    if not address or int(address["port"] or 53) > 65535:
        raise Failure(f"INGRESS_NAME_SERVER is {text!r}; write HOST, HOST:PORT or [IPV6]:PORT")
    key = credentials(KEY, 'one key: key "NAME" { algorithm hmac-sha256; secret "BASE64"; };')
    return Server(
        address["host"] or address["ipv6"],
        int(address["port"] or 53),
        Key(key["name"].lower(), key["algorithm"].lower(), base64.b64decode(key["secret"])),
    )


def zone_of(server: Server, name: str) -> str:
    for suffix in suffixes(name):
        response = repeat(partial(server.query, suffix, "SOA"))
        if not response.is_authoritative:
            break
        if any((record.name, record.kind) == (suffix, TYPES["SOA"]) for record in response.answers):
            return suffix
    raise Failure(f"{server} is not authoritative for {name} ({response.code}); name the zone's primary server")


def update(server: Server, zone: str, names: list[str], addresses: dict[str, str | None], ttl: int) -> None:
    # A server ignores an address for a name that has a CNAME, and reports success (section 3.4.2.2).
    prerequisites = [Record(name, TYPES["CNAME"], NONE) for name in names]
    updates = []
    for name in names:
        for kind, address in addresses.items():
            updates.append(Record(name, TYPES[kind], ANY))
            if address:
                updates.append(Record(name, TYPES[kind], IN, ttl, ip_address(address).packed))
    code = repeat(lambda: server.update(zone, prerequisites, updates)).code
    if code != "NOERROR":
        raise Failure(f"{server} refuses to update {zone}: {code}; {REMEDIES.get(code, 'see its log')}")


def check_served(server: Server, name: str, kind: str, address: str | None) -> None:
    """A server that forwards updates has the change only after a transfer."""
    response = server.query(name, kind)
    found = [record.data for record in response.answers if record.kind == TYPES[kind]]
    if not response.is_authoritative or found != ([ip_address(address).packed] if address else []):
        raise Busy(f"{server} does not serve the new {kind} record of {name} yet")


def main() -> None:
    names, addresses, ttl = dns_names(), dns_addresses(), dns_ttl()
    server = name_server()
    zones: dict[str, list[str]] = {}
    for name in names:
        zones.setdefault(zone_of(server, name), []).append(name)
    for zone, members in zones.items():
        update(server, zone, members, addresses, ttl)
    for name in names:
        for kind, address in addresses.items():
            repeat(partial(check_served, server, name, kind, address))
    report_records(names, addresses)


if __name__ == "__main__":
    run(main)
