# shellcheck shell=bash disable=SC2154 # deploy/lab sets the variables
#
# Part of deploy/lab: zones that pause, lack CPU time or memory, or have a slow disk.
#
# Docker keeps a zone's containers below the zone's control group. The other processes move there when a fault needs it.

unified_hierarchy() { findmnt --noheadings --first-only --types cgroup2 --output TARGET; }

# hierarchy_of CONTROLLER
hierarchy_of() { findmnt --noheadings --first-only --types cgroup --options "$1" --output TARGET || unified_hierarchy; }

check_running() {
  check_zone "${1:-}"
  [[ -n $(init_of "$1") ]] || fail "zone $1 does not run; start it with: $0 start $1"
}

# zone_processes ZONE [PGREP OPTION…]: those outside containers, by the machine's process ids.
zone_processes() { pgrep --ns "$(init_of "$1")" --nslist pid "${@:2}"; }

manager_process() { zone_processes "$1" --oldest --exact tercetd || fail "no manager runs in zone $1"; }

# gather ZONE GROUP: the second pass finds the children that were forked during the first.
gather() {
  local process
  mkdir -p "$2/host"
  for _ in 1 2; do
    for process in $(zone_processes "$1" | grep -vxFf "$2/host/cgroup.procs"); do
      echo "$process" 2>/dev/null >"$2/host/cgroup.procs" || [[ ! -e /proc/$process ]] \
        || fail "process $process cannot be moved into $2/host"
    done
  done
}

# --- Pauses

# The freezer is that of cgroup v2, because only its processes can still be killed.
lab_pause() {
  local group timeout=''
  check_running "${1:-}"
  if [[ ${2:-} == --for ]]; then
    check_count 3 "$@"
    timeout=$(element_timeout "${3:-}")
  else
    check_count 1 "$@"
  fi
  ! is_paused "$1" || fail "zone $1 is paused already; try: $0 resume $1"
  group=$(unified_hierarchy) || fail "a pause needs cgroup v2, which is not mounted"
  group+=$(cgroup "$1")
  gather "$1" "$group"
  # The kernel would go on answering for the frozen processes.
  inside net nft add element bridge lab paused "{ $(hardware_address "$1") $timeout }"
  echo 1 >"$group/cgroup.freeze"
  [[ -n $timeout ]] || return 0
  sleep "$3"
  echo 0 >"$group/cgroup.freeze"
}

lab_resume() {
  check_running "${1:-}"
  check_count 1 "$@"
  is_paused "$1" || { say "zone $1 is not paused" && return; }
  pass_packets "$1"
  echo 0 >"$(unified_hierarchy)$(cgroup "$1")/cgroup.freeze"
}

is_paused() { grep -qsx 1 "$(unified_hierarchy)$(cgroup "$1")/cgroup.freeze"; }

# Deleting a missing element is an error, so the same transaction adds it first.
pass_packets() {
  printf "%s element bridge lab paused { $(hardware_address "$1") }\n" add delete | inside net nft -f -
}

# --- CPU time

lab_starve() {
  local group manager
  check_running "${1:-}"
  check_count 3 "$@"
  [[ ${2:-} =~ ^([1-9][0-9]?(\.[0-9])?|0\.[1-9])$ ]] || fail "starve needs 0.1 to 99.9 percent; try: $0 starve $1 5"
  [[ ${3:---manager} == --manager ]] || fail "'$3' is not known; try: $0 help"
  group=$(hierarchy_of cpu) || fail "starving needs the control groups' cpu controller, which is not mounted"
  group+=$(cgroup "$1")
  lift_quotas "$1"
  gather "$1" "$group"
  # Version 2 gives a group only the controllers that its parent passes on.
  [[ ! -e $group/cgroup.subtree_control ]] || tee {"${group%/*}","$group"}/cgroup.subtree_control <<<+cpu >/dev/null
  if [[ -n ${3:-} ]]; then
    manager=$(manager_process "$1")
    group+=/manager
    mkdir -p "$group"
    echo "$manager" >"$group/cgroup.procs"
  fi
  set_quota "$group" "$(per_million "$2")"
}

lab_relieve() {
  check_running "${1:-}"
  check_count 1 "$@"
  lift_quotas "$1"
}

# Also before a zone is killed: its processes need CPU time to end.
lift_quotas() {
  local group
  group=$(hierarchy_of cpu) || return 0
  set_quota "$group$(cgroup "$1")" max
  set_quota "$group$(cgroup "$1")/manager" max
}

# set_quota GROUP MICROSECONDS|max: in each second. It does nothing if the group does not exist.
set_quota() {
  if [[ -e $1/cpu.max ]]; then
    echo "$2 1000000" >"$1/cpu.max"
  elif [[ -e $1/cpu.cfs_quota_us ]]; then
    echo 1000000 >"$1/cpu.cfs_period_us"
    echo "${2/max/-1}" >"$1/cpu.cfs_quota_us"
  fi
}

# --- Memory

# Docker still reports the machine's memory, as it does on a server that is itself a container. With cgroup v2, the
# limit also covers the processes that a pause or `starve` has gathered.
lab_memory() {
  local group
  check_running "${1:-}"
  check_count 2 "$@"
  [[ ${2:-} =~ ^[1-9][0-9]{1,5}$ ]] || fail "memory needs 10 to 999999 megabytes; try: $0 memory $1 400"
  group=$(hierarchy_of memory) || fail "a limit needs the control groups' memory controller, which is not mounted"
  group+=$(cgroup "$1")
  mkdir -p "$group"
  # Swap would let the containers exceed the limit.
  if [[ -e $group/cgroup.subtree_control ]]; then
    echo +memory >"${group%/*}/cgroup.subtree_control"
    echo "$2M" >"$group/memory.max"
    [[ ! -e $group/memory.swap.max ]] || echo 0 >"$group/memory.swap.max"
  else
    echo "$2M" >"$group/memory.limit_in_bytes"
    echo 0 >"$group/memory.swappiness"
  fi
}

# --- Slow disks

# strace ends with the manager, and lets go of the programs that the manager starts.
lab_fsync() {
  local manager log=$root/${1:-}/log/strace.log
  check_running "${1:-}"
  check_count 2 "$@"
  [[ ${2:-} =~ ^(0|[1-9][0-9]{0,3})$ ]] || fail "fsync needs 0 to 9999 milliseconds; try: $0 fsync $1 600"
  command -v strace >/dev/null || fail "missing: strace; remedy: apt-get install strace"
  manager=$(manager_process "$1")
  if is_traced "$manager"; then
    kill "$(tracer_of "$manager")"
    wait_for "the normal disk of zone $1" 20 "$log" has_ended "$1" strace
  fi
  (($2 > 0)) || return 0
  daemon "$1" strace.log strace --follow-forks --detach-on=execve --output=/dev/null --trace=fsync,fdatasync \
    "--inject=fsync,fdatasync:delay_exit=$2ms" --attach="$(inside "$1" pgrep --oldest --exact tercetd)"
  wait_for "the slow disk of zone $1" 10 "$log" is_traced "$manager"
}

tracer_of() { awk '$1 == "TracerPid:" { print $2 }' "/proc/$1/status"; }

is_traced() { [[ $(tracer_of "$1") -gt 0 ]]; }
