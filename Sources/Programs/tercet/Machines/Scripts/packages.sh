#!/bin/sh
# Copies, fetches and installs Debian packages.

# apt writes to a file, so that it does not end with the connection.
export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1
log=/var/log/tercet-machine.log
logged() {
  "$@" >"$log" 2>&1 </dev/null && return
  { grep -E '^(E|W|dpkg):' "$log" || cat "$log"; } | tail -n 8 >&2
  echo "The whole output is in $log." >&2
  return 1
}
# apt completes a package whose dependencies are still missing.
finish_interrupted() { logged dpkg --force-confold --configure --pending 2>/dev/null || true; }
install_packages() {
  logged apt-get install --yes --fix-broken --no-remove --no-install-recommends -o DPkg::Lock::Timeout=120 \
    -o Dpkg::Options::=--force-confold "$@"
}

# Runs one of apt's programs with Tercet's repository as its only source.
work=/var/cache/tercet/apt
from_repository() {
  "$@" -o "Dir::Etc::SourceList=$work/tercet.sources" -o Dir::Etc::SourceParts=- \
    -o "Dir::State::Lists=$work/lists" -o "Dir::Cache=$work"
}

# Prints an installed package as a file. The argument is its name.
repack() {
  work=$(mktemp -d)
  trap 'rm -rf "$work"' EXIT
  mkdir -p "$work/root/DEBIAN"
  dpkg-query --listfiles "$1" | while IFS= read -r path; do
    # /lib is a link on a system with merged /usr. Minimal systems leave documents out.
    if [ "$path" != /lib ] && { [ -L "$path" ] || [ -f "$path" ]; }; then
      mkdir -p "$work/root${path%/*}"
      cp --no-dereference --preserve=mode,timestamps "$path" "$work/root$path"
    fi
  done
  dpkg-query --status "$1" | sed -e '/^Status:/d' -e '/^Config-Version:/d' -e '/^Conffiles:/d' -e '\,^ /etc/,d' \
    >"$work/root/DEBIAN/control"
  for part in conffiles md5sums postinst prerm postrm; do
    [ ! -e "/var/lib/dpkg/info/$1.$part" ] || cp --preserve=mode "/var/lib/dpkg/info/$1.$part" "$work/root/DEBIAN/$part"
  done
  dpkg-deb --root-owner-group -Zgzip -z1 --build "$work/root" "$work/package.deb" >&2
  cat "$work/package.deb"
}

# Stores the standard input. The argument is the package's name.
receive() {
  mkdir -p /var/cache/tercet
  cat >"/var/cache/tercet/$1.deb"
}

# Reads a repository, and prints its versions. The arguments are its URL and the extension of its key's file, which
# is empty without one. The key is the standard input.
add_repository() {
  rm -rf "$work"
  mkdir -p "$work/lists/partial"
  trust='Trusted: yes'
  if [ -n "$2" ]; then
    cat >"$work/key"
    # A wrong key must not replace a valid one.
    key=/etc/apt/keyrings/tercet-$(sha256sum <"$work/key" | cut -c 1-8).$2
    install -D -m 644 "$work/key" "$key"
    trust="Signed-By: $key"
  fi
  if [ "${1%%:*}" = https ] && [ -z "$(version_of ca-certificates)" ]; then
    logged apt-get update
    install_packages ca-certificates
  fi
  printf 'Types: deb\nURIs: %s\nSuites: ./\n%s\n' "$1" "$trust" >"$work/tercet.sources"
  logged from_repository apt-get update --error-on=any
  # A broken source would fail every later update, and an unsigned one could supply any package from then on.
  [ -z "$2" ] || cp "$work/tercet.sources" /etc/apt/sources.list.d/
  from_repository apt-cache madison tercetd | sed -n 's/^[^|]*| *\([^ ]*\) *|.*/version=\1/p'
}

# Stores a package of the repository that `add_repository` has read. The arguments are its name and version.
download() {
  cd "$work" || exit
  rm -f ./*.deb
  logged from_repository apt-get download "$1=$2"
  mv "$1"_*.deb "/var/cache/tercet/$1.deb"
}

# The arguments are programs as `COMMAND=PACKAGE…`, `--`, and Tercet's own packages for apt. A program's missing
# packages are installed, and printed, unless its command is found.
install_missing() {
  PATH=$PATH:/usr/local/sbin
  missing=
  if grep -qs Y /sys/module/apparmor/parameters/enabled; then
    case " $* " in *' =docker.io '*) set -- =apparmor "$@" ;; esac
  fi
  has() {
    if [ "$1" = wireguard-go ] && { [ -d /sys/module/wireguard ] || modprobe wireguard 2>/dev/null; }; then return 0; fi
    # An interrupted installation has unpacked the command.
    # shellcheck disable=SC2086 # A list of packages.
    case $(dpkg-query -W -f '${db:Status-Status} ' $2 2>/dev/null) in *unpacked* | *half-*) return 1 ;; esac
    [ -n "$1" ] && command -v "$1" >/dev/null
  }
  while [ "$1" != -- ]; do
    has "${1%%=*}" "${1#*=}" || for package in ${1#*=}; do
      [ -n "$(version_of "$package")" ] || missing="$missing $package"
    done
    shift
  done
  shift
  [ -n "$missing$*" ] || exit 0
  finish_interrupted
  # Another source may be broken. If a package cannot be had, its installation says so.
  logged apt-get update 2>/dev/null || true
  case "$missing " in *' docker.io '*)
    # Debian 13 has the client in a package of its own.
    if apt-cache madison docker-cli 2>/dev/null | grep -q .; then missing="$missing docker-cli"; fi ;;
  esac
  case "$missing " in *' unbound '*) systemctl mask --quiet unbound.service unbound-resolvconf.service ;; esac
  case $missing in *' postgresql'*)
    # Debian's own cluster would take port 5432.
    mkdir -p /etc/postgresql-common/createcluster.d
    echo 'create_main_cluster = false' >/etc/postgresql-common/createcluster.d/tercet.conf ;;
  esac
  for package in $missing; do
    case $package in postgresql-[0-9]*)
      apt-cache madison "$package" | grep -q . || {
        echo "the cluster runs $package, which apt lacks here; add https://wiki.postgresql.org/wiki/Apt" >&2
        exit 1
      } ;;
    esac
  done
  # shellcheck disable=SC2086 # A list of packages.
  install_packages --allow-downgrades $missing "$@"
  for package in $missing; do echo "installed=$package"; done
  [ $# = 0 ] || rm -f /var/cache/tercet/tercet.deb /var/cache/tercet/tercetd.deb
}

# Prints whether the machine needs a release of JuiceFS, whose version is the argument. A JuiceFS outside
# /usr/local/bin is an operator's own.
needs_juicefs() {
  if found=$(PATH=/usr/local/sbin:/usr/local/bin:$PATH command -v juicefs); then
    [ "$found" = /usr/local/bin/juicefs ] || exit 0
    present=$("$found" --no-agent version 2>/dev/null | sed -n 's/^juicefs version \([0-9][0-9.]*\).*/\1/p')
    dpkg --compare-versions "${present:-0}" lt "$1" || exit 0
  fi
  echo needed=yes
}

# The standard input is the makers' archive. Running mounts keep the file that the rename replaces.
install_juicefs() {
  mkdir -p /usr/local/bin
  work=$(mktemp -d /usr/local/bin/.juicefs.XXXXXX)
  trap 'rm -rf "$work"' EXIT
  cat >"$work/archive"
  member=$(tar --list --gzip --file "$work/archive" | grep -x -m 1 -e juicefs -e '\./juicefs') || {
    echo "it is not a release of JuiceFS, which has the file juicefs" >&2
    exit 1
  }
  tar --extract --gzip --to-stdout --file "$work/archive" "$member" >"$work/juicefs"
  chmod 755 "$work/juicefs"
  "$work/juicefs" --no-agent version 2>/dev/null | grep -q '^juicefs version' || {
    echo "its juicefs does not run on this machine" >&2
    exit 1
  }
  sync "$work/juicefs"
  mv "$work/juicefs" /usr/local/bin/juicefs
}

# Keeps unattended upgrades from restarting the servers. An operator's own file stays.
exclude_servers() {
  set -- /usr/share/tercet/apt/unattended-upgrades.conf /etc/apt/apt.conf.d/52tercet
  [ -e "$2" ] || [ ! -e "$1" ] || install -m 644 "$1" "$2"
}

# Whether the installed daemon runs.
# shellcheck disable=SC3013 # dash has -ef.
is_current() { [ "/proc/$(systemctl show --value --property MainPID tercetd)/exe" -ef /usr/bin/tercetd ]; }
cancel_start() { systemctl stop tercet-start.timer 2>/dev/null || true; }

# The first three steps of an upgrade of all nodes at once; `upgrade` is the last. The arguments of each are Tercet's
# packages for apt.

# Fails unless the packages are whole and apt can install them. It fetches their dependencies.
check_packages() {
  for package; do dpkg-deb --fsys-tarfile "$package" >/dev/null; done
  # Configuring an unpacked tercetd restarts the daemon, so that is done only if apt would refuse to work.
  [ -z "$(ls -A /var/lib/dpkg/updates)" ] || finish_interrupted
  install_packages --download-only "$@"
}

# Replaces the files. The old daemon keeps running.
unpack() {
  logged dpkg --unpack "$@"
}

# The package's script restarts only a running daemon, so a stopped one awaits `upgrade`.
stop_and_install() {
  if ! is_current; then
    systemctl stop tercetd
    # The node must not stay down if the command is interrupted or loses its connection.
    cancel_start
    systemd-run --quiet --collect --unit tercet-start --on-active 30 --timer-property AccuracySec=1 \
      systemctl start tercetd
  fi
  finish_interrupted
  [ $# = 0 ] || install_packages "$@"
}

# The arguments are Tercet's packages for apt. It ends when the installed daemon runs.
upgrade() {
  finish_interrupted
  [ $# = 0 ] || install_packages "$@"
  rm -f /var/cache/tercet/tercet.deb /var/cache/tercet/tercetd.deb
  is_current || systemctl restart tercetd || true
  cancel_start
  is_current || {
    echo 'tercetd does not start:' >&2
    # The unit's own log ends with a line for each server that has outlived the daemon.
    journalctl --no-pager --lines 8 --output cat --identifier tercetd >&2
    exit 1
  }
}
