# shellcheck shell=bash disable=SC2154 # deploy/lab sets the variables
#
# Part of deploy/lab: a file system of its own for a zone's Postgres, which can stall.

lab_disk() {
  check_zone "${1:-}"
  check_count 2 "$@"
  check_up
  [[ ${2:-} =~ ^[1-9][0-9]*$ ]] || fail "disk needs a size in megabytes; try: $0 disk $1 512"
  has_data "$1" || fail "zone $1 has no Postgres"
  [[ ! -e $root/$1/disk ]] || fail "zone $1 has a disk already"
  [[ -z $(ls -A "$root/$1/postgres" 2>/dev/null) ]] || fail "$root/$1/postgres is in use; give the disk to a new lab"
  mkfs.ext4 -q -m 0 "$root/$1/disk" "$2M" >/dev/null
  mount_disk "$1"
}

# The loop device is released with the zone's mounts.
mount_disk() {
  local directory=$root/$1/postgres
  [[ -e $root/$1/disk ]] || return 0
  mkdir -p "$directory"
  inside "$1" mountpoint --quiet "$directory" || inside "$1" mount -o loop "$root/$1/disk" "$directory"
}

check_disk() {
  check_zone "${1:-}"
  check_count 1 "$@"
  # Without this, fsfreeze would stall the file system that holds the lab.
  inside "$1" mountpoint --quiet "$root/$1/postgres" || fail "zone $1 has no disk of its own; try: $0 disk $1 512"
}

lab_stall() {
  check_disk "$@"
  inside "$1" fsfreeze --freeze "$root/$1/postgres"
}

lab_thaw() {
  check_disk "$@"
  thaw_disk "$1"
}

# Processes that wait for a stalled disk outlive SIGKILL, and their zone can no longer be entered then. So the file
# system is reached through a second mount of its device.
thaw_disk() {
  local device
  [[ -e $root/$1/disk ]] || return 0
  for device in $(losetup --noheadings --output NAME --associated "$root/$1/disk"); do
    # shellcheck disable=SC2016 # the inner shell expands these
    unshare --mount sh -c 'mount "$1" "$2" && fsfreeze --unfreeze "$2"' thaw "$device" "$root/$1/postgres" 2>/dev/null \
      || true # It was not stalled.
  done
}
