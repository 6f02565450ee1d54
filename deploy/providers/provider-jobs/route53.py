"""Points the names' records at the holder. See https://docs.aws.amazon.com/Route53/latest/APIReference."""

import hashlib
import hmac
import time
from collections.abc import Iterator
from functools import partial
from urllib.parse import quote, urlencode, urlsplit
from xml.etree.ElementTree import Element, ParseError, fromstring, tostring

from provider_http import API
from provider_job import Busy, credentials, dns_addresses, dns_names, dns_ttl, repeat, report_records, run, zones_of

VERSION = "2013-04-01"


class Route53(API):
    name = "Route 53"
    # An account may make five calls a second, and two attempts can overlap.
    seconds_between_calls = 0.5
    busy_seconds = {"Throttling": 0, "ThrottlingException": 0, "PriorRequestNotComplete": 0, 429: 0}
    remedies = {403: "check the access key, its policy and the node's clock"}

    def __init__(self) -> None:
        super().__init__()
        self.key = credentials(r"(?P<id>[A-Za-z0-9]+):(?P<secret>[!-~]+)", "one line, ACCESS_KEY_ID:SECRET_ACCESS_KEY")

    def headers(self, method: str, url: str, body: bytes | None) -> dict[str, str]:
        """Signature Version 4. The URL's query must be in its canonical form."""
        target, now = urlsplit(url), time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
        scope, signed = f"{now[:8]}/us-east-1/route53/aws4_request", "host;x-amz-date"
        request = [method, target.path, target.query, f"host:{target.netloc}", f"x-amz-date:{now}", "", signed]
        request.append(hashlib.sha256(body or b"").hexdigest())
        text = "\n".join(["AWS4-HMAC-SHA256", now, scope, hashlib.sha256("\n".join(request).encode()).hexdigest()])
        signature = f"AWS4{self.key['secret']}".encode()
        for part in *scope.split("/"), text:
            signature = hmac.digest(signature, part.encode(), "sha256")
        fields = f"Credential={self.key['id']}/{scope}, SignedHeaders={signed}, Signature={signature.hex()}"
        return {"Authorization": f"AWS4-HMAC-SHA256 {fields}", "X-Amz-Date": now, "Content-Type": "application/xml"}

    def read_error(self, body: bytes) -> tuple[str, str]:
        # InvalidChangeBatch may come as a document of its own, with several messages.
        root = parse(body)
        return root.findtext(".//Code", root.tag), "; ".join(each.text or "" for each in root.iter("Message"))

    def get(self, path: str, **query: str) -> Element:
        canonical = urlencode(sorted(query.items()), quote_via=quote)
        return parse(self.call(f"/{VERSION}/{path}?{canonical}".removesuffix("?")))

    def public_zones(self) -> Iterator[tuple[str, str]]:
        page = self.get("hostedzone")
        while True:
            for zone in page.iter("HostedZone"):
                if zone.findtext("Config/PrivateZone") != "true":
                    yield text_of(zone, "Name"), identifier(zone)
            if text_of(page, "IsTruncated") != "true":
                return
            page = self.get("hostedzone", marker=text_of(page, "NextMarker"))

    def record_set(self, zone: str, name: str, kind: str) -> Element | None:
        # Route 53 writes a wildcard's asterisk in octal.
        listed = name.replace("*", "\\052") + "."
        page = self.get(f"hostedzone/{zone}/rrset", name=listed, type=kind, maxitems="1")
        # The list starts at the name, and goes on with the next one.
        for found in page.iter("ResourceRecordSet"):
            if text_of(found, "Name") == listed and text_of(found, "Type") == kind:
                return found
        return None

    def submit(self, zone: str, changes: list[Element]) -> str:
        request = element("ChangeResourceRecordSetsRequest", element("ChangeBatch", element("Changes", *changes)))
        request.set("xmlns", f"https://route53.amazonaws.com/doc/{VERSION}/")
        return identifier(parse(self.call(f"/{VERSION}/hostedzone/{zone}/rrset/", tostring(request))))

    def check_in_sync(self, change: str) -> None:
        if (status := text_of(self.get(f"change/{change}"), "ChangeInfo/Status")) != "INSYNC":
            raise Busy(f"{self.name}: change {change} is {status}")


def parse(body: bytes) -> Element:
    """Drops the namespaces."""
    try:
        root = fromstring(body)
    except ParseError as error:
        raise ValueError(error) from error
    for each in root.iter():
        each.tag = each.tag.rpartition("}")[2]
    return root


def text_of(parent: Element, path: str) -> str:
    if text := parent.findtext(path):
        return text
    raise KeyError(path)


def identifier(parent: Element) -> str:
    """The last part of an ID such as /hostedzone/Z123."""
    return text_of(parent, ".//Id").rpartition("/")[2]


def element(tag: str, *children: Element, **texts: str) -> Element:
    """The texts become the first children, in their order."""
    result = Element(tag)
    for name, text in texts.items():
        result.append(Element(name))
        result[-1].text = text
    result.extend(children)
    return result


def changes(api: Route53, zone: str, name: str, addresses: dict[str, str | None], ttl: int) -> Iterator[Element]:
    for kind, address in addresses.items():
        if address:
            # Also if the record is right already: only a change's status shows that all name servers have it.
            values = element("ResourceRecords", element("ResourceRecord", Value=address))
            record_set = element("ResourceRecordSet", values, Name=f"{name}.", Type=kind, TTL=str(ttl))
            yield element("Change", record_set, Action="UPSERT")
        elif (stale := api.record_set(zone, name, kind)) is not None:
            yield element("Change", stale, Action="DELETE")


def main() -> None:
    names, addresses, ttl = dns_names(), dns_addresses(), dns_ttl()
    api = Route53()
    submitted = [
        api.submit(zone, [change for name in members for change in changes(api, zone, name, addresses, ttl)])
        for zone, members in zones_of(names, api.public_zones).items()
    ]
    for change in submitted:
        repeat(partial(api.check_in_sync, change))
    report_records(names, addresses)


if __name__ == "__main__":
    run(main)
