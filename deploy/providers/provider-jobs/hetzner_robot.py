"""Routes the failover IPs that contain the ingress's addresses to the holder.

See https://robot.hetzner.com/doc/webservice/en.html#failover.
"""

import base64
import json
from ipaddress import IPv4Address, IPv6Address, IPv6Network, ip_address
from typing import Any
from urllib.parse import urlencode

from provider_http import API, Refused
from provider_job import Failure, credentials, hide, ingress_addresses, label, plain_ipv6, run, say

Address = IPv4Address | IPv6Address


class Robot(API):
    name = "Hetzner Robot"
    # The list, and three switches.
    budget = 4
    # The lock lasts as long as a switch, 40 to 60 s.
    busy_seconds = {"FAILOVER_LOCKED": 30}
    remedies = {
        401: "check the webservice's user and password; three failures block a node for 10 minutes",
        "NOT_FOUND": "the account has no such failover IP",
        "FAILOVER_NEW_SERVER_NOT_FOUND": "the node's label must be the server's main address",
        "RATE_LIMIT_EXCEEDED": "the account's calls for this hour are used up",
    }

    def __init__(self) -> None:
        super().__init__()
        login = credentials(r"[^:\n]+:(?P<secret>[^\n]+)", "one line, USER:PASSWORD")
        self.login = hide(base64.b64encode(login[0].encode()).decode())

    def headers(self, method: str, url: str, body: bytes | None) -> dict[str, str]:
        return {"Authorization": f"Basic {self.login}", "Content-Type": "application/x-www-form-urlencoded"}

    def read_error(self, body: bytes) -> tuple[str, str]:
        error = json.loads(body)["error"]
        return error["code"], error["message"]

    def route(self, failover: Address, server: Address) -> None:
        """The call returns when the switch is complete."""
        form = urlencode({"active_server_ip": server}).encode()
        try:
            response = json.loads(self.call(f"/failover/{failover}", form, timeout_seconds=180))
        except Refused as error:
            if error.code == "FAILOVER_ALREADY_ROUTED":
                return
            raise
        active = response["failover"]["active_server_ip"]
        if not active or ip_address(active) != server:
            raise Failure(f"{self.name}: {failover} is routed to {active}, not to {server}")


def contains(failover: Any, address: Address) -> bool:
    first, netmask = ip_address(failover["ip"]), ip_address(failover["netmask"])
    return first.version == address.version and (int(first) ^ int(address)) & int(netmask) == 0


def holder_address(version: int) -> Address:
    if version == 4:
        return label("public-ip", IPv4Address, "an IPv4 address")
    # Robot names the server by its main subnet.
    return IPv6Network((label("public-ipv6", plain_ipv6, "an IPv6 address"), 64), strict=False).network_address


def main() -> None:
    servers = {address: holder_address(address.version) for address in ingress_addresses()}
    api = Robot()
    # The list cannot show that nothing is to do: a replaced run's switch may be under way.
    available, routes = [each["failover"] for each in json.loads(api.call("/failover"))], {}
    for address, server in servers.items():
        found = next((each for each in available if contains(each, address)), None)
        if not found:
            raise Failure(f"{address} is not a failover IP of the account")
        routes[ip_address(found["ip"])] = server
    if len(routes) > 2:
        raise Failure(f"Robot's rate limit allows two failover IPs or subnets, and x-ingress has {len(routes)}")
    for failover, server in routes.items():
        api.route(failover, server)
        say(f"confirmed: {failover} routed to {server}")


if __name__ == "__main__":
    run(main)
