"""Points the names' records at the holder. See https://developers.cloudflare.com/api/resources/dns."""

import json
from ipaddress import ip_address
from itertools import count
from typing import Any

from provider_http import API
from provider_job import (
    Failure,
    bearer_token,
    canonical,
    dns_addresses,
    dns_names,
    dns_ttl,
    report_records,
    run,
    zones_of,
)

# The TTL of every proxied record.
AUTOMATIC = 1
# The most changes that a free zone takes in one request.
BATCH_SIZE = 200


class Cloudflare(API):
    name = "Cloudflare"
    budget = 40
    busy_seconds = {409: 0, 429: 60}
    remedies = dict.fromkeys([401, 403], "the token needs the permissions Zone Read and DNS Edit")

    def __init__(self) -> None:
        super().__init__()
        self.token = bearer_token()

    def headers(self, method: str, url: str, body: bytes | None) -> dict[str, str]:
        return {"Authorization": f"Bearer {self.token}", "Content-Type": "application/json"}

    def read_error(self, body: bytes) -> tuple[str, str]:
        error = json.loads(body)["errors"][0]
        return str(error["code"]), error["message"]

    def request(self, path: str, parameters: object = None) -> Any:
        body = self.call(path, None if parameters is None else json.dumps(parameters).encode())
        response = json.loads(body)
        if not response["success"]:
            code, message = self.read_error(body)
            raise Failure(f"{self.name}: {code} ({message})")
        return response

    def list_all(self, path: str, page_size: int) -> list[Any]:
        """Zones or records. Cloudflare may list their names in Unicode."""
        found = []
        for page in count(1):
            response = self.request(f"{path}?per_page={page_size}&page={page}")
            found += [{**each, "name": canonical(each["name"])} for each in response["result"]]
            if page >= response["result_info"]["total_pages"]:
                break
        return found

    def zones(self) -> list[tuple[str, str]]:
        return [(zone["name"], zone["id"]) for zone in self.list_all("/zones", 50)]


def changes(records: list[Any], names: list[str], addresses: dict[str, str | None], ttl: int) -> dict[str, list[Any]]:
    """The batch that leaves each name one record for each address. A patch keeps comments, tags and proxying."""
    batch: dict[str, list[Any]] = {"deletes": [], "patches": [], "posts": []}
    for name in names:
        own = [record for record in records if record["name"] == name and record["type"] in addresses]
        # Cloudflare proxies all addresses of a name if it proxies one.
        proxied = any(record["proxied"] for record in own)
        for kind, address in addresses.items():
            existing = [record for record in own if record["type"] == kind]
            if address:
                desired = {"name": name, "type": kind, "proxied": proxied, "ttl": AUTOMATIC if proxied else ttl}
                kept = existing.pop(0) if existing else None
                if kept is None:
                    batch["posts"].append({**desired, "content": address})
                elif ip_address(kept["content"]) != ip_address(address) or not desired.items() <= kept.items():
                    batch["patches"].append({**desired, "content": address, "id": kept["id"]})
            batch["deletes"] += [{"id": record["id"]} for record in existing]
    return {operation: items for operation, items in batch.items() if items}


def split(batch: dict[str, list[Any]]) -> list[dict[str, list[Any]]]:
    """The parts keep the order in which Cloudflare applies one batch."""
    parts: list[dict[str, list[Any]]] = []
    for index, (operation, item) in enumerate((key, item) for key, items in batch.items() for item in items):
        if index % BATCH_SIZE == 0:
            parts.append({})
        parts[-1].setdefault(operation, []).append(item)
    return parts


def point(api: Cloudflare, zone: str, names: list[str], addresses: dict[str, str | None], ttl: int) -> None:
    def remaining() -> dict[str, list[Any]]:
        return changes(api.list_all(f"/zones/{zone}/dns_records", 1000), names, addresses, ttl)

    if batch := remaining():
        for part in split(batch):
            api.request(f"/zones/{zone}/dns_records/batch", part)
        if remaining():
            raise Failure(f"{api.name}: the records differ after the change; does something else change them?")
    report_records(names, addresses)


def main() -> None:
    names, addresses, ttl = dns_names(), dns_addresses(), dns_ttl()
    if ttl < 30:
        raise Failure(f"INGRESS_TTL is {ttl}; Cloudflare needs at least 60, or 30 in Enterprise zones")
    api = Cloudflare()
    for zone, members in zones_of(names, api.zones).items():
        point(api, zone, members, addresses, ttl)


if __name__ == "__main__":
    run(main)
