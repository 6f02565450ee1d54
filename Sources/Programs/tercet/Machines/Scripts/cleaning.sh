#!/bin/sh
# Ends a removed node on its machine.

read_setup() {
  cd /etc/tercet || exit
  echo
  for file in tercetd.yaml authority.pem authority/authority.pem authority/authority.key; do
    [ ! -e "$file" ] || echo "${file##*/}=$(base64 --wrap 0 "$file")"
  done
}

# The arguments are the cluster and paths from `tercetd.yaml`. Only the cluster and the first path cannot be empty. That
# file goes last, so an interrupted run can be repeated.
clean() {
  cluster=$1 data=$2 postgres=$3 haproxy=$4 docker=$5
  shift 5
  cd /etc/tercet || exit
  end_processes
  # The keys must go in any case, also if the package was removed or the machine has missed upgrades.
  if tercetd clean --help 2>/dev/null | grep -q 'tercetd clean'; then
    tercetd clean --cluster="$cluster" ${docker:+"--docker=$docker"}
  else
    printf '\ncontainers=remain\n'
  fi
  restore_haproxy
  # `tercet maintain` no longer patches the servers here.
  rm -f /etc/apt/apt.conf.d/52tercet
  delete_keys "$@"
}

# Postgres, the guards, the mounts, Unbound and wireguard-go outlive the daemon in its control group.
end_processes() {
  systemctl disable --quiet --now tercetd
  group=$(sed -n 's,/init.scope$,/system.slice/tercetd.service,p' /proc/1/cgroup | tail -n 1)
  survivors() { grep -lsxF -- "$group" /proc/[0-9]*/cgroup | cut -d / -f 3; }
  # shellcheck disable=SC2317 # `end` calls it.
  postmasters() {
    [ -z "$postgres" ] || for pid in $(head -q -n 1 "$postgres"/*/*/postmaster.pid 2>/dev/null); do
      survivors | grep -xF -- "$pid" || true
    done
  }
  # end SIGNAL LIST SECONDS
  end() {
    for pid in $($2); do kill -s "$1" "$pid" 2>/dev/null || true; done
    limit=$(($(date +%s) + $3))
    while [ -n "$($2)" ] && [ "$(date +%s)" -lt "$limit" ]; do sleep 0.2; done
  }
  end INT postmasters 60
  end TERM survivors 10
  end KILL survivors 10
  [ -z "$(survivors)" ] || { echo "these processes do not end: $(survivors | xargs)" >&2; exit 1; }
}

restore_haproxy() {
  if [ -n "$haproxy" ] && grep -qs '^# Written by tercetd' "$haproxy"; then
    # It has the sites' keys in its memory.
    systemctl stop haproxy
    rm -f "$haproxy.fallback.pem" "$haproxy.ports"
    if [ -e "$haproxy.before-tercet" ]; then mv "$haproxy.before-tercet" "$haproxy"; else echo global >"$haproxy"; fi
    systemctl start haproxy 2>/dev/null || true
  fi
}

# The log holds the cluster's secrets, and is unreadable without the manager's key.
delete_keys() {
  rm -rf --one-file-system /run/tercet /run/tercet-*/ /etc/unbound/tercet.conf \
    "$data"/raft.* "$data"/invitation-* \
    "$data/wireguard.key" "$data/access" "$data/managers.json" "$data/tasks-$cluster" "$data/requests-$cluster" \
    "$data/slow-requests-$cluster" \
    "$data/volumes/work" "$data/mount-caches" "$data/export-$cluster"
  [ -z "$postgres" ] || rm -f "$postgres"/*/tls/*.pem
  [ "$(readlink /root/.tercet)" != /etc/tercet/operator ] || rm /root/.tercet
  rm -f -- "$@" postgres.key operator/operator.key authority/authority.key
  mv /etc/tercet "/etc/tercet.removed-$(date +%s)"
}
