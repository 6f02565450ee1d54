# shellcheck shell=bash disable=SC2154 # work, root, packages and the lists come from run-case and shared.sh
#
# The case `empty`: the machines a, b and c of empty_machines.py, which have only sshd, and the workstation w. The
# workstation also stands in for the internet, with a Debian mirror, a registry and an ACME issuer. router.sh has
# their network.

workstation=${public[w]}
on_workstation='openssh-client ca-certificates openssl busybox-static docker-registry pebble postgresql-client'
also_mirrored='ca-certificates apparmor sudo restic rsync ufw'

case_empty() {
  local name
  need_packages
  copy_empty_roots
  install -d -m 1777 "$work/backups"
  start_router
  route_to w
  for name in a b c; do boot_empty "$name"; done
  echo 'multi on' >"$work/w/etc/host.conf"
  echo "${public[a]} www.example.org" >>"$work/w/etc/hosts"
  mkdir "$work/w/root/packages"
  cp "$packages"/tercet{,d}_*.deb "$work/w/root/packages"
  boot w
  for name in w a b c; do eventually 120 "machine $name has booted" has_booted "$name"; done
  quietly on w sh -ec 'dpkg --install /root/packages/tercet_*.deb
    ssh-keygen -q -t ed25519 -N "" -f /root/.ssh/id_ed25519
    systemd-run --quiet --unit mirror busybox httpd -f -h /srv'
  for name in a b c; do authorize "$name"; done
}

# The fourth empty machine, d.
case_empty-spare() {
  local clean
  clean=$("$root/Tests/System/platforms/enter" --clean-root)
  cp -a "${clean%/*}/empty/server" "$work/d"
  authorize d
  boot_empty d
  eventually 120 "machine d has booted" has_booted d
}

boot_empty() {
  route_to "$1"
  echo "${public[$1]} $1.example.org" >>"$work/w/etc/hosts"
  boot_with_backups "$1"
}

authorize() { install -D -m 600 "$work/w/root/.ssh/id_ed25519.pub" "$work/$1/root/.ssh/authorized_keys"; }

copy_empty_roots() {
  local clean cache name contents="$everywhere / $on_data_nodes / $on_workstation / $also_mirrored / $workstation"
  clean=$("$root/Tests/System/platforms/enter" --clean-root)
  cache=${clean%/*}/empty
  (
    flock 9
    if [[ $(cat "$cache.ready" 2>/dev/null) != "$contents" ]]; then
      rm -rf --one-file-system "$cache" "$cache.ready"
      create_empty_roots "$clean" "$cache"
      echo "$contents" >"$cache.ready"
    fi
    for name in a b c; do cp -a "$cache/server" "$work/$name"; done
    cp -a "$cache/workstation" "$work/w"
  ) 9>"$cache.lock"
}

# create_empty_roots CLEAN CACHE
create_empty_roots() {
  local mirror=$work/workstation/srv/debian file
  cp -a "$1" "$work/workstation"
  # Miniflux is only unpacked, for the tutorial's image.
  quietly offline workstation "apt-get update; apt-get install -y --no-install-recommends $everywhere $on_workstation
    cd /tmp; apt-get download miniflux; dpkg-deb --extract miniflux_*.deb /opt/miniflux
    apt-get clean; systemctl disable docker-registry; systemctl mask apt-daily.timer apt-daily-upgrade.timer"
  cp -a "$1" "$work/server"
  # Postgres' user has one number everywhere, as a shared repository needs.
  quietly offline server "apt-get update; apt-get install -y --no-install-recommends openssh-server; apt-get clean
    systemctl mask apt-daily.timer apt-daily-upgrade.timer
    useradd --system --uid 900 --user-group --home-dir /var/lib/postgresql --shell /bin/bash postgres
    apt-get install -y --download-only --no-install-recommends $everywhere ${on_data_nodes//$'\n'/} $also_mirrored"
  mkdir -p "$mirror"
  for file in "$work"/server/var/cache/apt/archives/*.deb; do mv "$file" "$mirror/$(basename "$file" | tr -d %)"; done
  (cd "$mirror" && dpkg-scanpackages . 2>/dev/null >Packages)
  echo "deb [trusted=yes] http://$workstation/debian ./" >"$work/server/etc/apt/sources.list"
  echo 'Acquire::http::Pipeline-Depth "0";' >"$work/server/etc/apt/apt.conf.d/mirror"
  rm -rf "$work"/server/var/lib/apt/lists/*
  mkdir -p "$work/server/etc/docker"
  echo "{\"insecure-registries\": [\"$workstation:5000\"]}" >"$work/server/etc/docker/daemon.json"
  mkdir "$2"
  mv "$work/server" "$work/workstation" "$2"
}

# The registry with the image miniflux:2, and Pebble, whose root the workstation trusts.
case_internet() {
  install -m 755 "$here/internet" "$work/w/root/internet"
  quietly on w /root/internet "$workstation"
}
