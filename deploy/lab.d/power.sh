# shellcheck shell=bash disable=SC2154 # deploy/lab sets the variables
#
# Part of deploy/lab: powering the lab and its zones on and off, and showing what runs.

lab_up() {
  local zone managers=yes network=yes servers='Docker, Varnish and HAProxy'
  case "${1:-}" in
    --without-managers | --postgres-only) managers=no ;;
    --without-network) network=no ;;
    ?*) fail "up takes no '$1'" ;;
  esac
  check_count 1 "$@"
  check_tools
  [[ $managers == no ]] || check_managers
  check_folder
  if [[ ${1:-} == --postgres-only ]] && ! is_postgres_only; then
    [[ ! -d $root/a ]] || fail "--postgres-only is for a new lab; first: $0 down"
    touch "$root/postgres-only"
  fi
  if is_postgres_only; then network=no servers='only Postgres'; fi
  start_network
  for_each_zone start_zone
  say "zones $(address a), $(address b) and $(address c), with $servers in a and b"
  [[ $managers == yes ]] || return 0
  bootstrap
  for_each_zone start_manager
  for_each_zone await_manager
  set_tolerance
  [[ $network == no ]] || enable_network
  say "managers; try: $0 exec a tercet status"
}

start_zone() {
  local zone=$1
  mkdir -p "$root/$zone/log" "$root/$zone/tmp"
  chmod 1777 "$root/$zone/tmp"
  start_init "$zone"
  plug_in "$zone"
  has_data "$zone" || return 0
  mount_disk "$zone"
  ! is_postgres_only || return 0
  start_varnish "$zone"
  start_haproxy "$zone"
  start_docker "$zone"
  await_servers "$zone"
}

lab_start() {
  check_zone "${1:-}"
  check_count 1 "$@"
  check_up
  local before
  before=$(zone_summary "$1")
  start_zone "$1"
  if [[ -d $root/cluster ]]; then
    check_managers
    start_manager "$1"
    await_manager "$1"
  fi
  [[ $(zone_summary "$1") != "$before" ]] || say "nothing to start in zone $1: there run $before"
}

lab_crash() {
  check_zone "${1:-}"
  check_count 1 "$@"
  check_up
  local init
  init=$(init_of "$1")
  [[ -n $init ]] || fail "zone $1 does not run; start it with: $0 start $1"
  thaw_disk "$1"
  lift_quotas "$1"
  kill -KILL "$init"
  while kill -0 "$init" 2>/dev/null; do sleep 0.01; done
  ! is_paused "$1" || pass_packets "$1"
  remove_cgroups "$1"
}

lab_down() {
  local zone init left=()
  check_count 0 "$@"
  # Before anything is ended or removed: another lab may run on these files.
  if [[ -e $root/.tercet-lab ]]; then
    check_owner
  elif [[ -n $(for zone in "${zones[@]}" net; do init_of "$zone"; done) ]]; then
    fail "the lab '$name' runs with another directory than $root; set TERCET_LAB to it"
  fi
  for zone in "${zones[@]}" net; do
    thaw_disk "$zone"
    lift_quotas "$zone"
    for init in $(init_of "$zone"); do
      kill -KILL "$init" 2>/dev/null || true
      # An init is gone once the kernel has ended all processes of its zone.
      while kill -0 "$init" 2>/dev/null; do sleep 0.01; done
    done
    # In a subshell: if it fails, the other zones and the files are still removed.
    (remove_cgroups "$zone") || left+=("$zone")
  done
  if [[ -e $root/.tercet-lab ]]; then
    unmount_small_disks
    [[ $(findmnt --noheadings --output SOURCE --mountpoint "$root") != tercet-lab ]] || umount --lazy "$root"
    # The marker goes last, so that a second run can finish an interrupted one.
    find "$root" -mindepth 1 -maxdepth 1 ! -name .tercet-lab -exec rm -rf {} +
    rm -rf "$root"
  fi
  [[ ${#left[@]} -eq 0 ]] || fail "control groups are left of: ${left[*]}; run '$0 down' again"
  say "down"
}

# The kernel may still be ending the processes in them.
remove_cgroups() {
  local deadline=$((SECONDS + 10)) left
  [[ -d /sys/fs/cgroup ]] || return 0
  while :; do
    left=$(find /sys/fs/cgroup -depth -type d -path "/sys/fs/cgroup*$(cgroup "$1")*" 2>/dev/null || true)
    [[ -n $left ]] || return 0
    ((SECONDS < deadline)) || fail "control groups are still in use: $left"
    xargs -r -d '\n' rmdir <<<"$left" 2>/dev/null || true
    sleep 0.02
  done
}

lab_status() {
  local zone
  check_count 0 "$@"
  for zone in "${zones[@]}"; do
    printf '%s  %-12s  %s\n' "$zone" "$(address "$zone")" "$(zone_summary "$zone")"
  done
  [[ -n $(init_of net) ]] || return 0
  cuts
  outside_cuts
}

zone_summary() {
  local server running=()
  [[ -n $(init_of "$1") ]] || { echo "off" && return; }
  ! is_paused "$1" || running=('(paused)')
  for server in tercetd dockerd varnishd haproxy postgres; do
    if runs "$1" "$server"; then running+=("$server"); fi
  done
  echo "${running[*]:-up, empty}"
}
