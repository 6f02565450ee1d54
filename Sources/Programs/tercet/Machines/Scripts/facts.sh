#!/bin/sh
# Prints facts about a machine as KEY=VALUE lines, and changes nothing.

apt_holder() {
  lslocks --noheadings --notruncate --raw --output COMMAND,PID,PATH |
    sed -n 's,^\([^ ]*\) \([0-9]*\) /var/\(lib/dpkg/lock\|lib/apt/lists/lock\|cache/apt/archives/lock\).*,\1 (process \2),p' |
    head -n 1
}

identify() {
  echo
  echo "user=$(id -un)"
  if [ "$(id -u)" = 0 ]; then echo root=yes; elif sudo -n true 2>/dev/null; then echo root=sudo; fi
  # shellcheck disable=SC2086 # It has four words.
  set -- ${SSH_CONNECTION:-}
  echo "address=${3:-}"
  echo "port=${4:-}"
  if grep -Eqsi '^ *ENABLED=.?yes' /etc/ufw/ufw.conf; then echo firewall=ufw
  elif systemctl is-active --quiet firewalld 2>/dev/null; then echo firewall=firewalld; fi
}

# The argument is a host name or an address.
resolve() {
  perl -MSocket=:addrinfo -e '
    my ($error, @found) = getaddrinfo(shift, "", {flags => 0});
    print "address=", (getnameinfo($_->{addr}, NI_NUMERICHOST, NIx_NOSERV))[1], "\n" for @found' -- "$1"
}

# The argument is a manager's address, or empty.
survey() {
  # A new cloud machine may still be changing its name, its keys and its packages.
  if command -v cloud-init >/dev/null; then timeout 300 cloud-init status --wait >/dev/null 2>&1 || true; fi
  # shellcheck source=/dev/null
  (. /etc/os-release && echo "system=$ID ${VERSION_ID:-}") || true
  [ ! -d /run/systemd/system ] || echo systemd=yes
  echo "hostname=$(uname -n)"
  echo "addresses=$(hostname -I 2>/dev/null)"
  if command -v dpkg >/dev/null; then
    echo "architecture=$(dpkg --print-architecture)"
    echo "version=$(version_of tercetd)"
    echo "apt=$(apt_holder)"
  fi
  # This sends nothing. An address for documentation (RFC 5737) stands for the default route.
  perl -MIO::Socket::IP -e \
    'print "source=", IO::Socket::IP->new(PeerHost => shift, PeerPort => 9, Proto => "udp")->sockhost, "\n"' \
    "${1:-192.0.2.255}" 2>/dev/null || true
  if command -v dockerd >/dev/null || [ -S /var/run/docker.sock ]; then echo docker=yes; fi
  if grep -qs '^[[:space:]]*bind[[:space:]]' /etc/haproxy/haproxy.cfg; then echo haproxy=busy; fi
  [ ! -e /var/lib/tercet/raft.sqlite ] || echo log=yes
  if [ -e /etc/tercet/tercetd.yaml ]; then
    echo configured=yes
    if grep -q '^docker:' /etc/tercet/tercetd.yaml; then echo tasks=yes; fi
    sed -n -e 's/["\x27]//g' -e 's/^\(cluster\|node\|zone\|role\|id\|address\): *\([^ #]*\).*/\1=\2/p' /etc/tercet/tercetd.yaml
  fi
  sed -n -e 's/["\x27]//g' -e 's/^cluster: *\([^ #]*\).*/left=\1/p' /etc/tercet.removed-*/tercetd.yaml 2>/dev/null || true
  echo "clock=$(date +%s)"
}

version() {
  echo "version=$(version_of tercetd)"
  echo "architecture=$(dpkg --print-architecture)"
}

# The argument is the limit in seconds. It prints the process that still holds a lock.
await_apt() {
  end=$(($(date +%s) + $1))
  while [ -n "$(apt_holder)" ] && [ "$(date +%s)" -lt "$end" ]; do sleep 1; done
  echo "apt=$(apt_holder)"
}

# Prints the sections of a node's configuration.
sections() {
  sed -n 's/^\([a-z]*\):.*/section=\1/p' /etc/tercet/tercetd.yaml
}
