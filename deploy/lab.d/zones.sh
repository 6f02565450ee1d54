# shellcheck shell=bash disable=SC2154 # deploy/lab sets the variables
#
# Part of deploy/lab: a zone's namespaces, and running programs in them.

address() {
  case $1 in
    a) echo "$subnet.11" ;;
    b) echo "$subnet.12" ;;
    c) echo "$subnet.13" ;;
    d) echo "$subnet.14" ;;
    e) echo "$subnet.15" ;;
    f) echo "$subnet.16" ;;
  esac
}

has_data() { [[ $1 != c ]]; }

is_postgres_only() { [[ -e $root/postgres-only ]]; }

# The process id of a zone's init, or nothing. "net" is the zone that holds the bridge. The oldest: a child of init's
# has the same command line until it runs its own program. Only root's: anybody can give a process that command line.
# The id that start_init has noted saves the search, which takes long on a busy machine.
init_of() {
  local init words=()
  if { read -r init <"$root/$1.pid" && mapfile -d '' words <"/proc/$init/cmdline"; } 2>/dev/null \
    && [[ -O /proc/$init && ${words[*]} == "tercet-lab-zone "*" zone-init $name $1" ]]; then
    echo "$init"
  else
    pgrep --euid 0 --oldest -f "^tercet-lab-zone .* zone-init $name $1\$" || true
  fi
}

# A zone's init makes the zone's private mounts, then reaps orphaned processes.
zone_init() {
  # Sockets and shared memory would outlive the zone, or be seen from another.
  mount -t tmpfs -o mode=1777 tmpfs /dev/shm
  mount -t tmpfs -o mode=755 tmpfs /run
  mkdir /run/lock
  if id postgres &>/dev/null; then install -d -o postgres -g postgres /run/postgresql; fi
  # Docker writes a key into the one, containerd makes a directory in the other, whatever they are told.
  write_apart /etc
  write_apart /opt
  # With systemd-resolved it is a link into the machine's /run.
  [[ -e /etc/resolv.conf ]] || { rm -f /etc/resolv.conf && echo 'nameserver 127.0.0.1' >/etc/resolv.conf; }
  # One backup repository for all zones, as a network mount would be. The examples use it.
  install -d -o postgres -g postgres "$root/backups/tercet"
  mount --bind "$root/backups" /var/backups
  # The lab's and the zone's own directory, under paths that a stack can mount on every node.
  ln -s "$root" /run/tercet-lab
  ln -sfn "$root/$2" /etc/tercet-lab
  hostname "$1-$2"
  ip link set lo up
  while :; do sleep infinity || true; done
}

# write_apart DIRECTORY: later writes there are private to the zone, and in memory.
write_apart() {
  local layer=/run/lab$1 mount mounts
  mkdir -p "$layer"/{written,work,original}
  mapfile -t mounts < <(findmnt --list --noheadings --output TARGET | grep "^$1/")
  [[ ${#mounts[@]} -eq 0 ]] || mount --rbind "$1" "$layer/original"
  mount -t overlay -o "lowerdir=$1,upperdir=$layer/written,workdir=$layer/work" overlay "$1"
  # An overlay hides the file systems that are mounted below it, such as one with Swift's libraries.
  for mount in "${mounts[@]}"; do
    [[ ! -d $layer/original${mount#"$1"} ]] || mount --bind "$layer/original${mount#"$1"}" "$mount"
  done
}

# inside ZONE COMMAND…
inside() {
  local init
  init=$(init_of "$1")
  [[ -n $init ]] || fail "zone $1 does not run; start it with: $0 start $1"
  shift
  nsenter --target "$init" --net --mount --pid --ipc --uts -- "$@"
}

# daemon ZONE LOG COMMAND…: in the background, a child of the zone's init. Its temporary files are in the zone's
# directory: those of a killed containerd or runc would stay in /tmp forever.
daemon() {
  local zone=$1 log=$root/$1/log/$2
  shift 2
  # shellcheck disable=SC2016 # the inner shell expands these
  TMPDIR=$root/$zone/tmp inside "$zone" bash -c 'log=$1; shift; setsid "$@" </dev/null >>"$log" 2>&1 &' daemon "$log" "$@"
}

# In the zone itself, not in one of its containers.
runs() { inside "$1" pgrep --ns 1 --nslist net -x "$2" >/dev/null; }

start_init() {
  [[ -z $(init_of "$1") ]] || return 0
  # shellcheck disable=SC2016
  setsid unshare --net --mount --propagation slave --pid --ipc --uts --fork --mount-proc \
    bash -c 'exec -a tercet-lab-zone bash "$@"' - "$here/lab" zone-init "$name" "$1" \
    </dev/null &>/dev/null &
  wait_for "zone $1" 5 /dev/null zone_is_up "$1"
  init_of "$1" >"$root/$1.pid"
}

# Init's last step. /sys would not tell, because it shows the machine's interfaces.
zone_is_up() { [[ -n $(inside "$1" ip link show dev lo up) ]]; }

# At the same time for all; fails if one did.
for_each_zone() {
  local zone job jobs=()
  for zone in "${zones[@]}"; do
    "$1" "$zone" &
    jobs+=($!)
  done
  for job in "${jobs[@]}"; do
    wait "$job" || exit 1
  done
}

# The environment is that of the zone, of the operator, and of the example's database (deploy/examples/shop).
lab_exec() {
  check_zone "${1:-}"
  [[ $# -gt 1 ]] || fail "exec needs a command; try: $0 exec $1 tercet status"
  local zone=$1 init folder=$root/$1
  init=$(init_of "$zone")
  [[ -n $init ]] || fail "zone $zone does not run; start it with: $0 start $zone"
  shift
  # Exported, not given to env: a command line can be read by everybody on the machine.
  export PATH="$bin:$PATH" TERCET_HOME="$root/cluster/operator" DOCKER_HOST="unix://$folder/docker/docker.sock"
  export PGPORT=5433 PGUSER=shop PGDATABASE=shop PGPASSWORD="${SHOP_PASSWORD:-shop}" ZONE="$zone"
  PGHOST=$(address "$zone") ZONE_A=$(address a) ZONE_B=$(address b) ZONE_C=$(address c)
  export PGHOST ZONE_A ZONE_B ZONE_C
  exec nsenter --target "$init" --net --mount --pid --ipc --uts --wdns="$PWD" -- "$@"
}
