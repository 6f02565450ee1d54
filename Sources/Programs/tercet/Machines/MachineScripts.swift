/// The scripts that `tercet machine` runs on machines. They need only Debian's essential packages, which include
/// `perl-base`. Values reach them as arguments, never as text. Each may be repeated.
enum MachineScripts {
  static let identify = #"""
    echo
    echo "user=$(id -un)"
    if [ "$(id -u)" = 0 ]; then echo root=yes; elif sudo -n true 2>/dev/null; then echo root=sudo; fi
    set -- ${SSH_CONNECTION:-}
    echo "address=${3:-}"
    echo "port=${4:-}"
    if grep -Eqsi '^ *ENABLED=.?yes' /etc/ufw/ufw.conf; then echo firewall=ufw
    elif systemctl is-active --quiet firewalld 2>/dev/null; then echo firewall=firewalld; fi
    """#

  /// The argument is a host name or an address.
  static let resolve = #"""
    perl -MSocket=:addrinfo -e '
      my ($error, @found) = getaddrinfo(shift, "", {flags => 0});
      print "address=", (getnameinfo($_->{addr}, NI_NUMERICHOST, NIx_NOSERV))[1], "\n" for @found' -- "$1"
    """#

  static let packageFunctions = #"""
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

  /// The arguments are an address, and ports such as `7445/udp`. It holds them for a minute, closes connections, and
  /// echoes datagrams.
  static let listen =
    stopListening + #"""
      perl -MIO::Socket::IP -MIO::Select -e '
        $0 = "tercet-port-check";
        $| = 1;
        my ($address, $sockets) = (shift, IO::Select->new);
        for (@ARGV) {
          my ($port, $protocol) = split m{/};
          my @stream = $protocol eq "tcp" ? (Listen => 64, ReuseAddr => 1) : ();
          my $socket = IO::Socket::IP->new(LocalHost => $address, LocalPort => $port, Proto => $protocol, @stream);
          if (!$socket) { print "taken=$_\n" } else { $socket->blocking(0); $sockets->add($socket) }
        }
        if (my $child = fork) { open my $file, ">", "/run/tercet-port-check.pid" or die $!; print $file $child; exit }
        close $_ for STDIN, STDOUT, STDERR;
        alarm 60;
        while (1) {
          sleep 60 unless $sockets->count;
          for my $socket ($sockets->can_read) {
            if ($socket->socktype == Socket::SOCK_STREAM) {
              # Perl does not close a handle by itself that has taken the place of STDIN.
              if (my $client = $socket->accept) { close $client }
              next;
            }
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

  /// The same on any manager. The argument is the admin's name.
  static let inviteAsRoot = #"""
    tercetd --help | grep -qw invite || { echo 'it needs Tercet 0.4; ask an admin for `tercet operator add`' >&2; exit 1; }
    token=$(tercetd invite -- "$1")
    printf '\ntoken=%s\n' "$token"
    """#
}
