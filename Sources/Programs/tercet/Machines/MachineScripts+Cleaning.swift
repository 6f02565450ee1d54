extension MachineScripts {
  static let readSetup = #"""
    cd /etc/tercet
    echo
    for file in tercetd.yaml authority.pem authority/authority.pem authority/authority.key; do
      [ ! -e "$file" ] || echo "${file##*/}=$(base64 --wrap 0 "$file")"
    done
    """#

  /// The arguments are the cluster, the mark of forwarded datagrams, and paths from `tercetd.yaml`, of which all but
  /// the first may be empty. That file goes last, so an interrupted run can be repeated.
  static let clean =
    #"""
    cluster=$1 mark=$2 data=$3 postgres=$4 haproxy=$5 docker=$6
    shift 6
    cd /etc/tercet

    """# + endProcesses + removeContainers + restoreNetwork + deleteKeys

  /// Postgres, the guards, Unbound and wireguard-go outlive the daemon in its control group.
  private static let endProcesses = #"""
    systemctl disable --quiet --now tercetd
    group=$(sed -n 's,/init.scope$,/system.slice/tercetd.service,p' /proc/1/cgroup | tail -n 1)
    survivors() { grep -lsxF -- "$group" /proc/[0-9]*/cgroup | cut -d / -f 3; }
    postmasters() {
      [ -z "$postgres" ] || for pid in $(head -q -n 1 "$postgres"/*/*/postmaster.pid 2>/dev/null); do
        survivors | grep -xF -- "$pid" || true
      done
    }
    # end SIGNAL LIST SECONDS
    end() {
      kill -s "$1" $($2) 2>/dev/null || true
      limit=$(($(date +%s) + $3))
      while [ -n "$($2)" ] && [ "$(date +%s)" -lt "$limit" ]; do sleep 0.2; done
    }
    end INT postmasters 60
    end TERM survivors 10
    end KILL survivors 10
    [ -z "$(survivors)" ] || { echo "these processes do not end:" $(survivors) >&2; exit 1; }

    """#

  /// Docker's client may not be installed. A network stays if a container of the operator's uses it.
  private static let removeContainers = #"""
    [ -z "$docker" ] || perl -MIO::Socket::UNIX -e '
      my ($path, $cluster) = @ARGV;
      sub ask {
        my $socket = IO::Socket::UNIX->new(Peer => $path) or do { warn "Docker does not answer; start it\n"; exit 1 };
        print $socket "$_[0] HTTP/1.0\r\nHost: docker\r\nContent-Length: 0\r\n\r\n";
        my $answer = do { local $/; <$socket> };
        return $answer if $_[1] or $answer =~ m{^\S+ (2|304|404)};
        warn "Docker refuses $_[0]: ", $answer =~ /(.*)$/, "\n";
        exit 1;
      }
      my ($own, $holders) = map { "filters=%7B%22label%22:%5B%22tercet." . $_ . "%22%5D%7D" } "cluster=$cluster", "holds";
      my $list = ask("GET /containers/json?all=1&$own") . ask("GET /containers/json?all=1&$holders");
      for my $id ($list =~ /"Id":"(\w{64})","Names"/g) {
        ask("POST /containers/$id/stop");
        ask("DELETE /containers/$id?force=1");
      }
      ask("DELETE /networks/$_", "may fail") for ask("GET /networks?$own") =~ /"Id":"(\w{64})"/g;' "$docker" "$cluster"

    """#

  private static let restoreNetwork = #"""
    if [ -n "$haproxy" ] && grep -qs '^# Written by tercetd' "$haproxy"; then
      # It has the sites' keys in its memory.
      systemctl stop haproxy
      if [ -e "$haproxy.before-tercet" ]; then mv "$haproxy.before-tercet" "$haproxy"; else echo global >"$haproxy"; fi
      systemctl start haproxy 2>/dev/null || true
    fi
    grep -Es '^(address|route) ' /run/tercet/ingress/plan | while read -r kind _ address device _; do
      case $kind in
        address) ip address delete "${address%/*}" dev "$device" ;;
        route) ip route delete "$address" dev "$device" metric 7444 ;;
      esac 2>/dev/null || true
    done
    nft list tables 2>/dev/null | while read -r _ family table; do
      case $table in tercet*) nft delete table "$family" "$table" ;; esac
    done
    for place in 'filter DOCKER-USER' 'raw PREROUTING'; do
      iptables -w 5 -t "${place% *}" -S "${place#* }" 2>/dev/null | grep -E -- "(-i tercet-tunnel( -o tercet0)?|--mark $mark) -j ACCEPT" |
        while read -r _ rule; do iptables -w 5 -t "${place% *}" -D $rule; done
    done
    for device in $(ip -oneline link 2>/dev/null | sed -n 's/^[0-9]*: \(tercet-[^:@]*\).*/\1/p'); do
      ip link delete "$device" 2>/dev/null || true
    done

    """#

  /// The log holds the cluster's secrets, and is unreadable without the manager's key.
  private static let deleteKeys = #"""
    rm -rf --one-file-system /run/tercet /run/tercet-*/ /etc/unbound/tercet.conf \
      "$data"/raft.* "$data"/invitation-* \
      "$data/wireguard.key" "$data/access" "$data/managers.json" "$data/tasks-$cluster" "$data/volumes/work"
    [ -z "$postgres" ] || rm -f "$postgres"/*/tls/*.pem
    [ "$(readlink /root/.tercet)" != /etc/tercet/operator ] || rm /root/.tercet
    rm -f -- "$@" postgres.key operator/operator.key authority/authority.key
    mv /etc/tercet "/etc/tercet.removed-$(date +%s)"
    """#
}
