"""The settings, retries and output that the providers' jobs share. They need only Python's standard library."""

import os
import re
import signal
import sys
import time
import unicodedata
from collections.abc import Callable, Iterable
from ipaddress import IPv4Address, IPv6Address, ip_address
from pathlib import Path
from typing import TypeVar

Result = TypeVar("Result")

# Longer than Cloudflare's block of 5 minutes, and shorter than the override files' time limit.
DEADLINE_SECONDS = 360
BEGAN = time.monotonic()

hidden_texts: list[str] = []


class Failure(Exception):
    """Ends the attempt. Tercet starts another, preferably on another node."""


class Unavailable(Failure):
    """No answer, or a server error. It is tried three times only, because another node may fare better."""


class Busy(Failure):
    """The provider asks for patience: a lock, a rate limit, or a change under way."""

    def __init__(self, message: str, seconds: float = 0) -> None:
        super().__init__(message)
        self.seconds = seconds


def repeat(action: Callable[[], Result]) -> Result:
    """Calls the action until it returns, with growing pauses."""
    backoff, outages, reported = 0.5, 0, ""
    while True:
        try:
            return action()
        except Unavailable as error:
            outages += 1
            if outages == 3:
                raise Failure(str(error)) from error
            reason, pause = str(error), backoff
        except Busy as error:
            reason, pause = str(error), max(backoff, error.seconds)
        if time.monotonic() + pause > BEGAN + DEADLINE_SECONDS:
            raise Failure(f"not done within {DEADLINE_SECONDS} s: {reason}")
        if reason != reported:
            say(f"waiting: {reason}")
        time.sleep(pause)
        backoff, reported = min(2 * backoff, 10), reason


def say(text: str) -> None:
    """Prints one line. A provider's message may quote the request, and with it the credentials."""
    for hidden in sorted(hidden_texts, key=len, reverse=True):
        text = text.replace(hidden, "***")
    line = " ".join("".join(each if each.isprintable() else " " for each in text).split())
    print(line[:600], file=sys.stderr, flush=True)


def hide(secret: str) -> str:
    hidden_texts.append(secret)
    return secret


def run(job: Callable[[], None]) -> None:
    # A container's first process gets only the signals that it handles. A replaced run must not make further calls.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(128 + signal.SIGTERM))
    try:
        job()
        return
    except Failure as failure:
        say(str(failure))
    except (AttributeError, LookupError, TypeError, ValueError) as error:
        say(f"the provider's response is not understood: {type(error).__name__}: {error}")
    sys.exit(1)


def setting(name: str) -> str:
    if value := os.environ.get(name, "").strip():
        return value
    raise Failure(f"{name} is not set")


def credentials(pattern: str, form: str) -> re.Match[str]:
    """The secret's text, which the pattern must match whole. Its group `secret` is hidden in the output."""
    try:
        text = Path(setting("INGRESS_CREDENTIALS_FILE")).read_text(encoding="utf-8", errors="replace")
    except OSError as error:
        raise Failure(f"the secret cannot be read: {error}") from error
    match = re.fullmatch(pattern, text.strip(), re.DOTALL)
    if not match:
        raise Failure(f"the secret must hold {form}; change it with 'tercet secret create --replace'")
    hide(match["secret"])
    return match


def bearer_token() -> str:
    return credentials(r"(?P<secret>[!-~]+)", "the API token and nothing else")["secret"]


def optional_label(name: str, parse: Callable[[str], Result], form: str) -> Result | None:
    """A label of the holder. `parse` raises ValueError for a bad value."""
    node = setting("TERCET_INGRESS_NODE")
    text = os.environ.get("TERCET_INGRESS_LABEL_" + name.upper().replace("-", "_"))
    try:
        return parse(text) if text else None
    except ValueError as error:
        raise Failure(f"the label {name} of node {node} is {text!r}, which is not {form}") from error


def label(name: str, parse: Callable[[str], Result], form: str) -> Result:
    value = optional_label(name, parse, form)
    if value is None:
        node = setting("TERCET_INGRESS_NODE")
        raise Failure(f"node {node} lacks {form}; run: tercet node label {node} {name}=VALUE")
    return value


def plain_ipv6(text: str) -> IPv6Address:
    # Python takes any text after a percent sign for an interface.
    if "%" in text:
        raise ValueError(text)
    return IPv6Address(text)


def ingress_addresses() -> list[IPv4Address | IPv6Address]:
    """IPv4 comes first, because most visitors use it."""
    texts = os.environ.get("TERCET_INGRESS_ADDRESSES", "").split()
    if not texts:
        raise Failure("x-ingress has no address; name the provider's there, such as 203.0.113.10/32")
    return sorted((ip_address(text.partition("/")[0]) for text in texts), key=lambda address: address.version)


def dns_addresses() -> dict[str, str | None]:
    """The holder's address for each record type. Without one, the record is removed: it would lead elsewhere."""
    ipv4 = label("public-ip", IPv4Address, "an IPv4 address")
    ipv6 = optional_label("public-ipv6", plain_ipv6, "an IPv6 address")
    return {"A": str(ipv4), "AAAA": None if ipv6 is None else str(ipv6)}


def canonical(name: str) -> str:
    """In lower case and Punycode, and without the final dot. Python's own codec for names would turn ß into ss."""
    labels = unicodedata.normalize("NFC", name.lower()).removesuffix(".").split(".")
    return ".".join(each if each.isascii() else "xn--" + each.encode("punycode").decode() for each in labels)


def dns_names() -> list[str]:
    names = [canonical(name) for name in setting("INGRESS_NAMES").replace(",", " ").split()]
    for name in names or [""]:
        if len(name) > 253 or not re.fullmatch(r"(\*\.)?([a-z0-9_-]{1,63}\.)*[a-z0-9_-]{1,63}", name):
            raise Failure(f"INGRESS_NAMES has {name!r}, which is not a DNS name")
    return list(dict.fromkeys(names))


def dns_ttl() -> int:
    text = setting("INGRESS_TTL")
    if not re.fullmatch(r"[1-9][0-9]{0,4}", text):
        raise Failure(f"INGRESS_TTL is {text!r}, which is not a positive number of seconds")
    return int(text)


def suffixes(name: str) -> list[str]:
    """The name and its parents, the longest first."""
    labels = name.split(".")
    return [".".join(labels[start:]) for start in range(len(labels))]


def names_by_zone(names: list[str], zones: Iterable[tuple[str, str]]) -> dict[str, list[str]]:
    """Groups the names by the ID of their closest zone. A zone is a pair of its name and its ID."""
    identifiers: dict[str, list[str]] = {}
    for zone, identifier in zones:
        identifiers.setdefault(canonical(zone), []).append(identifier)
    groups: dict[str, list[str]] = {}
    for name in names:
        found = next((identifiers[suffix] for suffix in suffixes(name) if suffix in identifiers), [])
        if not found:
            raise Failure(f"no zone for {name} was found; check INGRESS_NAMES and the credentials' permissions")
        if len(found) > 1:
            raise Failure(f"{name} is in several zones ({', '.join(found)}); choose one with INGRESS_ZONE_ID")
        groups.setdefault(found[0], []).append(name)
    return groups


def zones_of(names: list[str], list_zones: Callable[[], Iterable[tuple[str, str]]]) -> dict[str, list[str]]:
    """As `names_by_zone`, unless INGRESS_ZONE_ID names the zone."""
    chosen = os.environ.get("INGRESS_ZONE_ID")
    if not chosen:
        return names_by_zone(names, list_zones())
    if not re.fullmatch(r"[A-Za-z0-9]+", chosen):
        raise Failure(f"INGRESS_ZONE_ID is {chosen!r}; a zone's ID has only letters and digits")
    return {chosen: names}


def report_records(names: list[str], addresses: dict[str, str | None]) -> None:
    say(f"confirmed: {' '.join(names)} at {' and '.join(filter(None, addresses.values()))}")
