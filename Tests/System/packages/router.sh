# shellcheck shell=bash disable=SC2154 # work comes from run-case
#
# The network of the empty machines, as hosting providers have it: no two share a link. The addresses are those for
# documentation (RFC 5737), and the router has no way out.
#
#   a        behind a firewall that has only the manual's ports
#   b        behind 1:1 NAT, through which it cannot reach itself
#   c, d, w  open

declare -A public=([a]=192.0.2.11 [b]=198.51.100.12 [c]=203.0.113.13 [d]=203.0.113.14 [w]=203.0.113.10)
declare -A behind_nat=([b]=10.0.0.12)
router=192.0.2.1

on_router() { nsenter --net="$work/bridge.net" "$@"; }

start_router() {
  local nodes="${public[b]}, ${public[c]}, ${public[d]}"
  start_bridge
  on_router sysctl --quiet net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1
  on_router ip link set lo up
  on_router nft --file - <<END
table inet provider {
  chain inbound {
    type filter hook postrouting priority filter
    ip daddr ${public[b]} ip daddr set ${behind_nat[b]}
  }
  chain outbound {
    type filter hook prerouting priority raw
    iifname port-b ip daddr ${public[b]} drop
    iifname port-b ip saddr ${behind_nat[b]} ip saddr set ${public[b]}
  }
  # For the tests' own rules.
  chain blocked {
    type filter hook forward priority filter - 1
  }
  chain firewall {
    type filter hook forward priority filter
    oifname != port-a accept
    ct state established,related accept
    meta l4proto { icmp, ipv6-icmp } accept
    tcp dport { 22, 80, 443 } accept
    ip saddr ${public[w]} tcp dport 7443 accept
    ip saddr { $nodes } tcp dport { 7443, 7444, 5432 } accept
    ip saddr { $nodes } udp dport { 7444, 7445 } accept
    drop
  }
}
END
}

# route_to NAME
route_to() {
  local own=${behind_nat[$1]:-${public[$1]}}
  attach "$1"
  on_router sh -ec "ip address add $router/32 dev port-$1; ip route add ${public[$1]} via $own dev port-$1 onlink"
  nsenter --net="$work/$1.net" sh -ec "ip address add $own/32 dev eth0; ip route add default via $router dev eth0 onlink"
}
