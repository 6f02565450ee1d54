# shellcheck shell=bash disable=SC2154 # deploy/lab sets the variables
#
# Part of deploy/lab: the network between the zones.

# The bridge has a namespace of its own: in the machine's, Docker's rules would drop bridged packets.
start_network() {
  [[ -z $(init_of net) ]] || return 0
  start_init net
  inside net ip link add bridge address 02:00:00:00:00:02 type bridge forward_delay 0
  inside net ip link set bridge up
  # For clients that reach every zone, whatever is cut between the zones.
  inside net ip address add "$subnet.2/24" dev bridge
  # Cuts are made here rather than in a zone, where the sender would be told. Address resolution goes on, as
  # between zones with routers between them: packets vanish, and no one hears "no route to host".
  inside net nft -f - <<END
table bridge lab {
  set cut { type ifname . ifname; flags timeout; }
  set paused { type ether_addr; flags timeout; }
  chain forward {
    type filter hook forward priority 0
    ether type { ip, ip6 } iifname . oifname @cut drop
  }
  chain prerouting {
    type filter hook prerouting priority 0
    ether type { ip, ip6 } ether saddr @paused drop
    arp saddr ip $subnet.80/28 ether saddr @paused drop
  }
  chain postrouting {
    type filter hook postrouting priority 0
    ether type { ip, ip6 } ether daddr @paused drop
  }
}
END
  start_visitor
  ((round_trip == 0)) || for_each_zone start_delay
}

# The zone's port of the bridge becomes a tap. wirefilter carries its packets to a second tap, on a small bridge where
# the zone is plugged in. This needs no netem in the kernel. A round trip passes two such links in both directions.
start_delay() {
  local zone=$1 hub=$root/net/hub-$1 delay=$(((round_trip + 3) / 4))
  mkdir -p "$root/net/log" "$root/net/tmp"
  inside net ip -batch - <<END
link add delay-$zone up type bridge forward_delay 0
tuntap add near-$zone mode tap
tuntap add zone-$zone mode tap
link set near-$zone master delay-$zone up
link set zone-$zone master bridge up
END
  rm -rf "$hub"
  daemon net delay.log vde_switch --daemon --hub --tap "near-$zone" --sock "$hub"
  wait_for "the delay of zone $zone" 5 "$root/net/log/delay.log" test -S "$hub/ctl"
  # wirefilter ends with its input.
  daemon net delay.log sh -c "sleep infinity | wirefilter -v $hub:tap://zone-$zone -d $delay"
}

hardware_address() { echo "02:00:00:00:00:0$1"; }

plug_in() {
  local zone=$1 init bridge port=zone-$1 master=bridge
  inside "$zone" ip link show eth0 &>/dev/null && return
  init=$(init_of "$zone")
  bridge=$(init_of net)
  if inside net ip link show "delay-$zone" &>/dev/null; then port=wire-$zone master=delay-$zone; fi
  # A zone that has just crashed may still hold its end.
  inside net ip link del dev "$port" &>/dev/null || true
  # Only the network namespace is entered: the other zone's process id is one of the machine's.
  # A machine keeps its hardware address over a power cut; with a new one, its neighbours would miss it for a while.
  nsenter --target "$bridge" --net ip link add name "$port" type veth \
    peer name eth0 address "$(hardware_address "$zone")" netns "$init"
  inside net ip link set dev "$port" master "$master" up
  inside "$zone" ip address add "$(address "$zone")/24" dev eth0
  inside "$zone" ip link set eth0 up
  apply_links "$zone"
}
