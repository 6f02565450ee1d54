"""Assigns the Floating IPs that contain the ingress's addresses to the holder. See https://docs.hetzner.cloud."""

import json
from ipaddress import ip_network
from typing import Any

from provider_http import API, Refused
from provider_job import Busy, Failure, bearer_token, ingress_addresses, label, repeat, run, say


class HetznerCloud(API):
    name = "Hetzner Cloud"
    budget = 60
    # The quota refills by one call a second. RateLimit-Reset is when it is full again, up to an hour later.
    busy_seconds = {"locked": 0, "conflict": 0, 429: 1}
    remedies = {401: "check the token", "token_readonly": "create a token with the permission Read & Write"}

    def __init__(self) -> None:
        super().__init__()
        self.token = bearer_token()

    def headers(self, method: str, url: str, body: bytes | None) -> dict[str, str]:
        return {"Authorization": f"Bearer {self.token}", "Content-Type": "application/json"}

    def read_error(self, body: bytes) -> tuple[str, str]:
        error = json.loads(body)["error"]
        return error["code"], error["message"]

    def get(self, path: str) -> Any:
        return json.loads(self.call(path))

    def floating_ips(self) -> list[Any]:
        found, page = [], 1
        while page:
            response = self.get(f"/floating_ips?per_page=50&page={page:d}")
            found += response["floating_ips"]
            page = response["meta"]["pagination"]["next_page"]
        return found

    def act(self, path: str, parameters: dict[str, int]) -> None:
        """Starts an action and waits for its end. The response to the POST can already carry a failure."""
        action = json.loads(self.call(path, json.dumps(parameters).encode()))["action"]
        if action["status"] == "running":
            action = repeat(lambda: self.ended_action(action["id"]))
        if action["status"] != "success":
            error = action["error"]
            raise Failure(f"{self.name}: {action['command']} has failed: {error['code']} ({error['message']})")

    def ended_action(self, identifier: int) -> Any:
        action = self.get(f"/actions/{identifier:d}")["action"]
        if action["status"] == "running":
            raise Busy(f"{self.name}: action {identifier} is running")
        return action

    def settled_server(self, path: str) -> Any:
        """The Floating IP's server. The action of a replaced run may still be moving it away."""
        if running := self.get(f"{path}/actions?status=running")["actions"]:
            raise Busy(f"{self.name}: the earlier action {running[0]['id']} is running")
        return self.get(path)["floating_ip"]["server"]

    def assign(self, floating_ip: Any, server: int) -> None:
        path = f"/floating_ips/{floating_ip['id']:d}"
        if repeat(lambda: self.settled_server(path)) == server:
            return
        try:
            self.act(f"{path}/actions/assign", {"server": server})
        except Refused as error:
            if error.code != "floating_ip_assigned":
                raise
            # The reference does not say to which server. To this one, if a call was repeated after a lost response.
            if repeat(lambda: self.settled_server(path)) != server:
                self.act(f"{path}/actions/unassign", {})
                self.act(f"{path}/actions/assign", {"server": server})
        if (actual := self.get(path)["floating_ip"]["server"]) != server:
            raise Failure(f"{self.name}: {floating_ip['ip']} is on server {actual}; does something else move it?")


def main() -> None:
    server = label("hcloud-server-id", int, "a server's numeric ID")
    addresses = ingress_addresses()
    api = HetznerCloud()
    available, chosen = api.floating_ips(), {}
    for address in addresses:
        found = next((each for each in available if address in ip_network(each["ip"], strict=False)), None)
        if not found:
            raise Failure(f"{address} is not a Floating IP of the token's project")
        chosen[found["id"]] = found
    for floating_ip in chosen.values():
        api.assign(floating_ip, server)
        if floating_ip["blocked"]:
            raise Failure(f"{floating_ip['ip']} is assigned, but Hetzner has blocked it; contact their support")
        say(f"confirmed: {floating_ip['ip']} on server {server}")


if __name__ == "__main__":
    run(main)
