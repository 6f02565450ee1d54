# mypy: ignore-errors
"""The shop with an ingress, on an IPv4 and an IPv6 address."""

import json

import lab
from shop_cluster import SHOP, stack_file

IPV4, IPV6 = ADDRESSES = (lab.host(80), "fd00:7e::80")
INGRESS = f"x-ingress: {{address: [{IPV4}/24, '{IPV6}/64']}}"


def deployment(ingress):
    return "deploy", "-c", str(SHOP / "stack.yml"), "-c", stack_file(f"version: '3'\n{ingress}\n"), "shop"


def ingress():
    return json.loads(lab.tercet("ingress", "--json"))[0]
