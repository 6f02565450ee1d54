# shellcheck shell=bash disable=SC2154 # deploy/lab sets the variables
#
# Part of deploy/lab: a web server on the bridge itself, which stands for the internet.
# Cuts between zones do not touch it.

outside_address() { echo "$subnet.100"; }

outside_section() { echo "outside: {targets: [\"http://$(outside_address)/\"]${TERCET_LAB_PROBE:+, $TERCET_LAB_PROBE}}"; }

lab_outside() {
  check_up
  case ${1:-} in
    up | down) check_count 1 "$@" ;;
    cut | heal) check_count 2 "$@" ;;
    *) fail "outside takes up, down, cut or heal; try: $0 help" ;;
  esac
  [[ $1 == up || -d $root/outside ]] || fail "the lab has no outside; try: $0 outside up"
  "outside_$1" "${@:2}"
}

outside_up() {
  command -v busybox >/dev/null || fail "missing: busybox; remedy: apt-get install busybox-static"
  mkdir -p "$root/outside" "$root/net/log" "$root/net/tmp"
  echo outside >"$root/outside/index.html"
  inside net ip address replace "$(outside_address)/24" dev bridge
  inside net nft list table ip outside &>/dev/null || inside net nft -f - <<END
table ip outside {
  set cut { type ipv4_addr; }
  chain input { type filter hook input priority 0; ip daddr $(outside_address) ip saddr @cut drop; }
  chain output { type filter hook output priority 0; ip saddr $(outside_address) ip daddr @cut drop; }
}
END
  runs net busybox || daemon net outside.log busybox httpd -f -p "$(outside_address):80" -h "$root/outside"
  wait_for "the outside" 5 "$root/net/log/outside.log" listens net "$(outside_address)" 80
  [[ ! -d $root/cluster ]] || outside_configure
}

# Managers read their configuration only at their start. They are restarted one after the other.
outside_configure() {
  local zone file
  for zone in "${zones[@]}"; do
    file=$root/cluster/$zone/tercetd.yaml
    has_joined "$zone" || continue
    ! grep --quiet '^outside:' "$file" || continue
    outside_section >>"$file"
    if [[ -n $(init_of "$zone") ]] && runs "$zone" tercetd; then
      signal_manager "$zone" TERM
      start_manager "$zone"
      await_manager "$zone"
    fi
  done
}

outside_down() { inside net pkill -x busybox || say "the outside is down already"; }

outside_cut() {
  check_zone "${1:-}"
  inside net nft add element ip outside cut "{ $(address "$1") }"
  cut_visitor "$1"
}

outside_heal() {
  [[ $# -gt 0 ]] || { inside net nft flush set ip outside cut && heal_visitor && return; }
  # Deleting a missing element is an error, so the same transaction adds it first.
  check_zone "$1"
  printf '%s element ip outside cut { %s }\n' add "$(address "$1")" delete "$(address "$1")" | inside net nft -f -
  heal_visitor "$1"
}

outside_cuts() {
  local zone all
  all=$(inside net nft list set ip outside cut 2>/dev/null) || return 0
  for zone in "${zones[@]}"; do
    [[ $all != *"$(address "$zone")"* ]] || echo "cut: $zone from the outside"
  done
}
