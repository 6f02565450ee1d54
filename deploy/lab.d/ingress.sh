# shellcheck shell=bash disable=SC2154 # deploy/lab sets the variables
#
# Part of deploy/lab: a visitor on the bridge, who reaches a stack through its ingress address.
#
# The addresses $subnet.80 to $subnet.95 and fd00:7e::80 to fd00:7e::8f are free for `x-ingress`. Cuts between zones do
# not touch the visitor. A zone that is cut from the outside exchanges nothing with it through these addresses.

start_visitor() {
  # The machine may have IPv6 turned off.
  inside net ip address add fd00:7e::2/64 dev bridge nodad 2>/dev/null || true
  inside net nft -f - <<END
table bridge visitor {
  set cut { type ifname; }
  chain input {
    type filter hook input priority 0
    iifname @cut ip saddr $subnet.80/28 drop
    iifname @cut arp saddr ip $subnet.80/28 drop
    iifname @cut ether type ip6 drop
  }
  chain output {
    type filter hook output priority 0
    oifname @cut ip daddr $subnet.80/28 drop
    oifname @cut ether type ip6 drop
  }
}
END
}

cut_visitor() { inside net nft add element bridge visitor cut "{ zone-$1 }"; }

# heal_visitor [ZONE]
heal_visitor() {
  [[ $# -gt 0 ]] || { inside net nft flush set bridge visitor cut && return; }
  printf '%s element bridge visitor cut { zone-%s }\n' add "$1" delete "$1" | inside net nft -f -
}

lab_visitor() {
  [[ $# -gt 0 ]] || fail "visitor needs a command; try: $0 visitor curl http://$subnet.80:8080/"
  check_up
  exec nsenter --target "$(init_of net)" --net -- "$@"
}
