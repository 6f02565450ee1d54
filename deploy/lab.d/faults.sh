# shellcheck shell=bash disable=SC2154 # deploy/lab sets the variables
#
# Part of deploy/lab: faults of a zone's manager, disks and servers.

# check_fault PROGRAM 'FAULT…' ZONE FAULT
check_fault() {
  local program=$1 faults=$2
  shift 2
  check_zone "${1:-}"
  check_count 2 "$@"
  [[ ${2:-} =~ ^[a-z]+$ && " $faults " == *" $2 "* ]] || fail "$program needs a zone and one of: $faults"
  [[ $program == manager ]] || has_data "$1" || fail "zone $1 has no $program"
  check_up
}

# signal_all ZONE SIGNAL NAME: succeeds even if no process matches.
signal_all() { inside "$1" pkill "-$2" -x "$3" || [[ -n $(init_of "$1") ]]; }

end_all() {
  signal_all "$1" KILL "$2"
  wait_for "the end of $2 in zone $1" 10 /dev/null has_ended "$@"
}

has_ended() { ! runs "$@"; }

# Returns when the process can be signalled. On a full disk it may have ended again by then.
launch_manager() {
  start_manager "$1"
  for _ in {1..20}; do
    has_ended "$1" tercetd || return 0
    sleep 0.05
  done
}

# Unlike `start`, it does not wait for the servers before it starts the manager.
lab_boot() {
  check_zone "${1:-}"
  check_count 1 "$@"
  check_up
  check_managers
  start_init "$1"
  plug_in "$1"
  ! has_data "$1" || mount_disk "$1"
  launch_manager "$1"
  start_zone "$1"
}

lab_manager() {
  check_fault manager 'start pause resume wipe' "$@"
  case $2 in
    start)
      check_managers
      launch_manager "$1"
      ;;
    pause) inside "$1" pkill -STOP -x tercetd || fail "no manager runs in zone $1" ;;
    resume) signal_all "$1" CONT tercetd ;;
    wipe)
      check_owner
      [[ -z $(init_of "$1") ]] || has_ended "$1" tercetd || fail "the manager of zone $1 runs; first: $0 stop $1"
      find "$root/$1/tercet" -mindepth 1 -delete
      ;;
  esac
}

# --- Full disks

# Outside the zone, so that the files survive its power cut.
mount_small_disks() {
  local directory
  [[ ${TERCET_LAB_SMALL_DISKS:-} == yes ]] || return 0
  for directory in "$root"/{a,b,c}/tercet "$root"/{a,b}/postgres; do
    mkdir -p "$directory"
    mount -t tmpfs -o mode=755,size=2g tercet-lab-disk "$directory"
  done
}

unmount_small_disks() {
  local directory
  for directory in "$root"/?/{tercet,postgres}; do
    ! is_small_disk "$directory" || umount --lazy "$directory"
  done
}

is_small_disk() { [[ $(findmnt --noheadings --output SOURCE --mountpoint "$1") == tercet-lab-disk ]]; }

# small_disk ZONE manager|postgres: prints its directory.
small_disk() {
  local directory=$root/${1:-}/${2:-}
  check_zone "${1:-}"
  check_count 2 "$@"
  case ${2:-} in
    manager) directory=$root/$1/tercet ;;
    postgres) has_data "$1" || fail "zone $1 has no Postgres" ;;
    *) fail "name the disk: manager or postgres" ;;
  esac
  # Never fill the file system that holds the lab.
  is_small_disk "$directory" || fail "$directory has no disk of its own; create the lab with TERCET_LAB_SMALL_DISKS=yes"
  check_owner
  echo "$directory"
}

lab_fill() {
  local directory used
  directory=$(small_disk "$@")
  used=$(df --output=used --block-size=1M "$directory" | tail -n 1)
  # Shrinking it first saves memory.
  mount -o "remount,size=$((used + 20))m" "$directory"
  head -c 2G /dev/zero >>"$directory/.filler" 2>/dev/null || true
}

lab_free() {
  local directory
  directory=$(small_disk "$@")
  mount -o remount,size=2g "$directory"
  rm -f "$directory/.filler"
}

# --- Servers

lab_docker() {
  check_fault docker 'freeze thaw' "$@"
  if [[ $2 == freeze ]]; then signal_all "$1" STOP dockerd; else signal_all "$1" CONT dockerd; fi
}

# Without the engine, which may be frozen: the oldest first process of a container.
lab_container() {
  check_fault container crash "$@"
  local shims
  if ! shims=$(inside "$1" pgrep --delimiter , containerd-shim) \
    || ! inside "$1" pkill -KILL --oldest --parent "$shims"; then
    fail "no container runs in zone $1"
  fi
}

lab_postgres() {
  check_fault postgres 'crash freeze hang thaw overload relieve' "$@"
  case $2 in
    crash) crash_postgres "$1" ;;
    freeze) signal_all "$1" STOP postgres ;;
    hang) inside "$1" pkill -STOP --parent 1 -x postgres || [[ -n $(init_of "$1") ]] ;;
    thaw) signal_all "$1" CONT postgres ;;
    overload) take_connections "$1" ;;
    relieve) inside "$1" pkill -KILL -f 'tercet-lab-[o]verload' || [[ -n $(init_of "$1") ]] ;;
  esac
}

# On a full disk it must not start again in the space that its old lock files free.
crash_postgres() {
  local directory=$root/$1/postgres
  if [[ -e $directory/.filler ]]; then
    signal_all "$1" STOP postgres
    rm -f "$directory"/*/data/postmaster.pid "$directory"/*/run/.s.PGSQL.*.lock
    lab_fill "$1" postgres
  fi
  signal_all "$1" KILL postgres
}

# Idle superuser sessions take every free connection, also those that become free later.
take_connections() {
  local socket input=$root/$1/tmp/no-input
  [[ -p $input ]] || mkfifo -m 666 "$input"
  for socket in "$root/$1"/postgres/*/run/.s.PGSQL.*; do
    [[ -S $socket ]] || continue
    # shellcheck disable=SC2016 # the inner shell expands these
    daemon "$1" overload.log setpriv --reuid postgres --regid postgres --clear-groups bash -c '
      while :; do
        "$1" -X -h "$2" -p "$3" -d "dbname=postgres application_name=$0" <>"$4" 2>/dev/null &
        sleep 0.05
        (($(jobs -rp | wc -l) < 500)) || wait -n
      done' tercet-lab-overload "$postgres/psql" "${socket%/*}" "${socket##*.}" "$input"
  done
}

lab_varnish() {
  check_fault varnish 'block unblock restart' "$@"
  case $2 in
    block)
      inside "$1" nft -f - <<END
table ip lab-varnish {
  chain input {
    type filter hook input priority 0
    iif lo tcp dport { 6082, 6083 } reject with tcp reset
  }
}
END
      ;;
    unblock) inside "$1" nft 'add table ip lab-varnish; delete table ip lab-varnish' ;;
    restart)
      # Only the zone's own: a Varnish in a container has another network.
      inside "$1" pkill -KILL --ns 1 --nslist net -x 'varnishd|cache-main' || [[ -n $(init_of "$1") ]]
      wait_for "the end of Varnish in zone $1" 10 /dev/null has_ended "$1" varnishd
      start_varnish "$1"
      wait_for "Varnish in zone $1" 60 "$root/$1/log/varnish.log" listens "$1" "$(address "$1")" 6081
      ;;
  esac
}

lab_haproxy() {
  check_fault haproxy 'kill start' "$@"
  if [[ $2 == kill ]]; then end_all "$1" haproxy; else start_haproxy "$1"; fi
}
