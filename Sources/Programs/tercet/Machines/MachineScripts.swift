/// The scripts that `tercet machine` runs on machines. They need only Debian's essential packages, which include
/// `perl-base`. Values reach them as arguments, never as text. Each may be repeated.
enum MachineScripts {
  static let identify = #"""
    echo
    echo "user=$(id -un)"
    if [ "$(id -u)" = 0 ]; then echo root=yes; elif sudo -n true 2>/dev/null; then echo root=sudo; fi
    set -- ${SSH_CONNECTION:-}
    echo "address=${3:-}"
    """#

  private static let packageFunctions = #"""
    version_of() { dpkg-query -W -f '${db:Status-Status} ${Version}\n' "$1" 2>/dev/null | sed -n 's/^installed //p'; }
    apt_holder() {
      lslocks --noheadings --notruncate --raw --output COMMAND,PID,PATH |
        sed -n 's,^\([^ ]*\) \([0-9]*\) /var/\(lib/dpkg/lock\|lib/apt/lists/lock\|cache/apt/archives/lock\).*,\1 (process \2),p' |
        head -n 1
    }

    """#

  /// The argument is a manager's address, or empty.
  static let survey =
    packageFunctions + #"""
      # A new cloud machine may still be changing its name, its keys and its packages.
      if command -v cloud-init >/dev/null; then timeout 300 cloud-init status --wait >/dev/null 2>&1 || true; fi
      (. /etc/os-release && echo "system=$ID ${VERSION_ID:-}") || true
      [ ! -d /run/systemd/system ] || echo systemd=yes
      echo "hostname=$(uname -n)"
      echo "addresses=$(hostname -I 2>/dev/null)"
      if command -v dpkg >/dev/null; then
        echo "architecture=$(dpkg --print-architecture)"
        echo "version=$(version_of tercetd)"
        echo "apt=$(apt_holder)"
      fi
      [ -z "$1" ] || perl -MIO::Socket::IP -e \
        'print "source=", IO::Socket::IP->new(PeerHost => shift, PeerPort => 9, Proto => "udp")->sockhost, "\n"' \
        "$1" 2>/dev/null || true
      if command -v dockerd >/dev/null || [ -S /var/run/docker.sock ]; then echo docker=yes; fi
      if grep -qs '^[[:space:]]*bind[[:space:]]' /etc/haproxy/haproxy.cfg; then echo haproxy=busy; fi
      [ ! -e /var/lib/tercet/raft.sqlite ] || echo log=yes
      if [ -e /etc/tercet/tercetd.yaml ]; then
        echo configured=yes
        if grep -q '^docker:' /etc/tercet/tercetd.yaml; then echo tasks=yes; fi
        sed -n -e 's/["\x27]//g' -e 's/^\(cluster\|node\|zone\|role\): *\([^ #]*\).*/\1=\2/p' /etc/tercet/tercetd.yaml
      fi
      echo "clock=$(date +%s)"
      """#

  static let version =
    packageFunctions + #"""
      echo "version=$(version_of tercetd)"
      echo "architecture=$(dpkg --print-architecture)"
      """#

  /// The argument is the limit in seconds. It prints the process that still holds a lock.
  static let awaitApt =
    packageFunctions + #"""
      end=$(($(date +%s) + $1))
      while [ -n "$(apt_holder)" ] && [ "$(date +%s)" -lt "$end" ]; do sleep 1; done
      echo "apt=$(apt_holder)"
      """#

  // MARK: Ports

  /// Ends the listener of `listen`. Its process ID may have been reused since.
  static let stopListening = #"""
    pid=$(cat /run/tercet-port-check.pid 2>/dev/null) || pid=
    rm -f /run/tercet-port-check.pid
    while [ -n "$pid" ] && grep -qas '^tercet-port-check' "/proc/$pid/cmdline"; do
      kill "$pid" 2>/dev/null || true
      sleep 0.1
    done

    """#

  /// The arguments are an address, and ports such as `7445/udp`. It holds them for a minute, and echoes datagrams.
  static let listen =
    stopListening + #"""
      perl -MIO::Socket::IP -MIO::Select -e '
        $0 = "tercet-port-check";
        $| = 1;
        my ($address, $datagrams, @held) = (shift, IO::Select->new);
        for (@ARGV) {
          my ($port, $protocol) = split m{/};
          my @stream = $protocol eq "tcp" ? (Listen => 64, ReuseAddr => 1) : ();
          my $socket = IO::Socket::IP->new(LocalHost => $address, LocalPort => $port, Proto => $protocol, @stream);
          if (!$socket) { print "taken=$_\n" } elsif (@stream) { push @held, $socket } else { $datagrams->add($socket) }
        }
        if (my $child = fork) { open my $file, ">", "/run/tercet-port-check.pid" or die $!; print $file $child; exit }
        close $_ for STDIN, STDOUT, STDERR;
        alarm 60;
        while (1) {
          sleep 60 unless $datagrams->count;
          for my $socket ($datagrams->can_read) {
            my $peer = recv $socket, my $text, 16, 0;
            send $socket, $text, 0, $peer if $text eq "tercet";
          }
        }' "$@"
      """#

  /// The arguments are an address and ports, as for `listen`.
  static let probe = #"""
    perl -MIO::Socket::IP -MIO::Select -e '
      my $address = shift;
      for (@ARGV) {
        my ($port, $protocol) = split m{/};
        my $socket = IO::Socket::IP->new(PeerHost => $address, PeerPort => $port, Proto => $protocol, Timeout => 4);
        my $is_open = $socket && $protocol eq "tcp";
        for my $attempt (1 .. 3) {
          last if $is_open or not $socket;
          send $socket, "tercet", 0;
          $is_open = IO::Select->new($socket)->can_read(1) && defined recv $socket, my $text, 16, 0;
        }
        print "closed=$_\n" unless $is_open;
      }' "$@"
    """#

  // MARK: Packages

  /// Prints an installed package as a file. The argument is its name.
  static let repack = #"""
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
    """#

  /// Stores the standard input. The argument is the package's name.
  static let receive = #"""
    mkdir -p /var/cache/tercet
    cat >"/var/cache/tercet/$1.deb"
    """#

  /// apt writes to a file, so that it does not end with the connection.
  private static let aptFunctions =
    packageFunctions + #"""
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

      """#

  /// Runs one of apt's programs with Tercet's repository as its only source.
  private static let repositoryFunctions =
    aptFunctions + #"""
      work=/var/cache/tercet/apt
      from_repository() {
        "$@" -o "Dir::Etc::SourceList=$work/tercet.sources" -o Dir::Etc::SourceParts=- \
          -o "Dir::State::Lists=$work/lists" -o "Dir::Cache=$work"
      }

      """#

  /// Reads a repository, and prints its versions. The arguments are its URL and the extension of its key's file, which
  /// is empty without one. The key is the standard input.
  static let addRepository =
    repositoryFunctions + #"""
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
      """#

  /// Stores a package of the repository that `addRepository` has read. The arguments are its name and version.
  static let download =
    repositoryFunctions + #"""
      cd "$work"
      rm -f ./*.deb
      logged from_repository apt-get download "$1=$2"
      mv "$1"_*.deb "/var/cache/tercet/$1.deb"
      """#

  /// The arguments are packages that are installed if they are missing, `--`, and Tercet's own for apt.
  static let install =
    aptFunctions + #"""
      missing=
      if grep -qs Y /sys/module/apparmor/parameters/enabled; then
        case " $* " in *' docker.io '*) set -- apparmor "$@" ;; esac
      fi
      while [ "$1" != -- ]; do
        [ -n "$(version_of "$1")" ] || missing="$missing $1"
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
      install_packages --allow-downgrades $missing "$@"
      rm -f /var/cache/tercet/tercet.deb /var/cache/tercet/tercetd.deb
      """#

  /// The arguments are Tercet's packages for apt. It ends when the installed daemon runs.
  static let upgrade =
    aptFunctions + #"""
      finish_interrupted
      [ $# = 0 ] || install_packages "$@"
      rm -f /var/cache/tercet/tercet.deb /var/cache/tercet/tercetd.deb
      is_current() { [ "/proc/$(systemctl show --value --property MainPID tercetd)/exe" -ef /usr/bin/tercetd ]; }
      is_current || systemctl restart tercetd || true
      is_current || {
        echo 'tercetd does not start:' >&2
        # The unit's own log ends with a line for each server that has outlived the daemon.
        journalctl --no-pager --lines 8 --output cat --identifier tercetd >&2
        exit 1
      }
      """#

  // MARK: Joining

  /// The first argument is `docker` on a data node. The others are those of `tercet`, which may read a token.
  static let setUp = #"""
    if [ "$1" = docker ]; then
      [ -S /var/run/docker.sock ] || systemctl start docker
      systemctl enable --quiet --now haproxy
    fi
    shift
    # An attempt that was cut off has left keys without a configuration.
    if [ -e /etc/tercet/unfinished ]; then mv /etc/tercet "/etc/tercet.unfinished-$(date +%s)"; fi
    if [ -z "$(ls -A /etc/tercet 2>/dev/null)" ]; then
      install -d -m 700 /etc/tercet
      touch /etc/tercet/unfinished
    fi
    status=0
    tercet "$@" || status=$?
    if [ -e /etc/tercet/tercetd.yaml ] || [ "$(ls -A /etc/tercet)" = unfinished ]; then rm -f /etc/tercet/unfinished; fi
    exit "$status"
    """#

  static let start = #"""
    rm -f /etc/tercet/unfinished
    systemctl enable --quiet --now tercetd
    """#

  /// The directory of the admin that `init` makes on the first machine.
  static let founderHome = "/etc/tercet/operator"

  /// Prints an admin's token. The arguments are `founderHome` and the admin's name.
  static let invite = #"""
    [ -e /root/.tercet ] || ln -s "$1" /root/.tercet
    tercet operator add "$2" --role admin --home "$1" --json
    """#
}
