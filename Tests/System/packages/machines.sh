# shellcheck shell=bash disable=SC2154 # work and packages come from run-case
#
# Debian machines for the cases: copies of a clean root, booted by systemd-nspawn on a private bridge.

# new_machine NAME: a clean root with the packages in /root.
new_machine() {
  local base=${TERCET_ROOT:-$work/base}
  if [[ -z ${TERCET_ROOT:-} && ! -d $base ]]; then
    quietly timeout 20m debootstrap --variant=minbase --include=systemd-sysv,dbus,iproute2 "$(release_of /)" "$base.new"
    mv "$base.new" "$base"
  fi
  cp -a "$base" "$work/$1"
  cp "$packages"/tercet{,d}_*.deb "$work/$1/root"
  echo force-unsafe-io >"$work/$1/etc/dpkg/dpkg.cfg.d/test"
  quietly offline "$1" 'apt-get update'
}

# release_of ROOT: the code name, such as trixie.
release_of() { sed -n 's/^VERSION_CODENAME=//p' "$1/usr/lib/os-release"; }

# clone_machine FROM TO
clone_machine() { cp -a "$work/$1" "$work/$2"; }

# nspawn NAME ARGUMENT…: needs no systemd on the host. Each machine has a control group of its own.
nspawn() (
  for hierarchy in $(hierarchies); do
    mkdir -p "$hierarchy/${work##*/}/$1"
    echo "$BASHPID" >"$hierarchy/${work##*/}/$1/cgroup.procs"
  done
  # shellcheck disable=SC2016 # the inner shell expands these
  SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1 exec unshare --mount sh -c \
    'mkdir -p /run/systemd/nspawn && mount -t tmpfs tmpfs /run/systemd/nspawn && exec systemd-nspawn "$@"' nspawn \
    --quiet --register=no --keep-unit --link-journal=no --console=pipe --directory "$work/$1" "${@:2}" </dev/null
)

hierarchies() { findmnt --raw --noheadings --types cgroup,cgroup2 --output TARGET,FSTYPE,OPTIONS | awk '/cgroup2|name=systemd/ { print $1 }'; }

# The kernel may still be ending the processes in them.
remove_cgroups() {
  local hierarchy deadline=$((SECONDS + 20))
  for hierarchy in $(hierarchies); do
    while [[ -d $hierarchy/${work##*/} ]] && ((SECONDS < deadline)); do
      find "$hierarchy/${work##*/}" -depth -type d -delete 2>/dev/null || sleep 0.1
    done
  done
}

# offline NAME SCRIPT: in a machine that is not booted. It shares the host's network, for apt.
offline() { nspawn "$1" --setenv DEBIAN_FRONTEND=noninteractive timeout 20m bash -ec "$2"; }

start_bridge() {
  touch "$work/bridge.net"
  unshare --net="$work/bridge.net" ip link add bridge up type bridge forward_delay 0
}

# plug_in NAME ADDRESS
plug_in() {
  attach "$1"
  nsenter --net="$work/bridge.net" ip link set "port-$1" master bridge
  nsenter --net="$work/$1.net" ip address add "$2/24" dev eth0
}

# attach NAME: gives the machine its identity, and a link from its eth0 to port-NAME.
attach() {
  touch "$work/$1.net"
  unshare --net="$work/$1.net" ip link set lo up
  nsenter --net="$work/bridge.net" ip link add name "port-$1" up type veth peer name eth0 netns "$work/$1.net"
  nsenter --net="$work/$1.net" ip link set eth0 up
  echo "$1" >"$work/$1/etc/hostname"
  printf '127.0.0.1 localhost\n127.0.1.1 %s\n' "$1" >"$work/$1/etc/hosts"
  echo 'nameserver 127.0.0.1' >"$work/$1/etc/resolv.conf"
  rm -f "$work/$1/etc/machine-id"
  systemd-machine-id-setup --root "$work/$1" &>/dev/null
}

# boot NAME [OPTION…]: Docker needs the capabilities and system calls. Only the network's sysctls are writable.
boot() {
  # With --keep-unit, systemd-nspawn leaves a reboot to its caller, by the status 133.
  until SYSTEMD_NSPAWN_API_VFS_WRITABLE=network nspawn "$1" --boot --network-namespace-path "$work/$1.net" \
    --resolv-conf=off --capability=all --drop-capability=CAP_SYS_TIME,CAP_SYS_MODULE \
    --system-call-filter='@keyring bpf' "${@:2}" || [[ $? -ne 133 ]]; do
    sleep 1
  done &>>"$work/$1.console" &
  echo $! >"$work/$1.pid"
}

is_off() { ! kill -0 "$(<"$work/$1.pid")"; }

has_booted() { [[ $(on "$1" systemctl is-system-running) =~ running|degraded ]]; }

# on NAME COMMAND…: as root in a booted machine.
on() {
  local hierarchy init
  hierarchy=$(findmnt --noheadings --first-only --types cgroup2 --output TARGET)
  read -r init <"$hierarchy/${work##*/}/$1/payload/init.scope/cgroup.procs" || return
  timeout 5m nsenter --target "$init" --all --root --wd env --ignore-environment HOME=/root LC_ALL=C.UTF-8 \
    PATH=/usr/sbin:/usr/bin DEBIAN_FRONTEND=noninteractive "${@:2}" </dev/null
}
