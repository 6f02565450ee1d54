# shellcheck shell=bash disable=SC2154 # work, root and packages come from run-case
#
# The case `shared`: the cluster of machines.py, on Debian 13. Its machines outlive the case.

# Booted machines cannot reach the mirror, so they have all that a test may need.
everywhere='iputils-ping conntrack iptables nftables lego libpq5 libsqlite3-0 curl procps needrestart unattended-upgrades'
on_data_nodes='docker.io docker-cli haproxy unbound dns-root-data postgresql pgbackrest varnish varnish-modules
  wireguard-tools wireguard-go busybox-static'
reinstalled='docker.io containerd haproxy postgresql-17 varnish unbound libssl3t64'

case_shared() {
  local name
  trap '[[ $? -eq 0 ]] || show_journals' EXIT
  need_packages
  copy_cached_roots
  for name in a b c; do cp "$packages"/tercet{,d}_*.deb "$work/$name/root"; done
  for name in a b; do cp -r "$root/deploy/examples/shop" "$work/$name/root"; done
  boot_machines
  for name in a b c; do quietly on "$name" sh -c 'dpkg --install /root/tercet*.deb'; done
  form_cluster --allow 10.202.0.0/24 --varnish
  deploy_shop
}

# The roots are kept beside those of platforms/enter, until one of the lists above changes.
copy_cached_roots() {
  local clean cache contents="$everywhere / $on_data_nodes / $reinstalled"
  clean=$("$root/Tests/System/platforms/enter" --clean-root)
  cache=${clean%/*}/machines
  (
    flock 9
    if [[ $(cat "$cache.ready" 2>/dev/null) != "$contents" ]]; then
      rm -rf --one-file-system "$cache" "$cache.ready"
      create_roots "$clean" "$cache"
      echo "$contents" >"$cache.ready"
    fi
    cp -a "$cache/data" "$work/a"
    cp -a "$cache/data" "$work/b"
    cp -a "$cache/witness" "$work/c"
  ) 9>"$cache.lock"
}

# create_roots CLEAN CACHE
create_roots() {
  cp -a "$1" "$work/witness"
  quietly offline witness "apt-get update; apt-get install -y --no-install-recommends $everywhere; apt-get clean"
  clone_machine witness data
  quietly offline data "apt-get install -y --no-install-recommends ${on_data_nodes//$'\n'/}; apt-get clean
    apt-get install -y --reinstall --download-only $reinstalled"
  mkdir "$2"
  mv "$work/witness" "$work/data" "$2"
}

boot_again() {
  eventually 150 "machine $1 has shut down" is_off "$1"
  boot_with_backups "$1"
  eventually 120 "machine $1 has booted" has_booted "$1"
}

# The machine d, with the packages. It has not joined.
case_spare() {
  local clean
  clean=$("$root/Tests/System/platforms/enter" --clean-root)
  cp -a "${clean%/*}/machines/data" "$work/d"
  cp -r "$work"/a/root/{tercet{,d}_*.deb,shop} "$work/d/root"
  plug_in d 10.202.0.14
  boot d
  eventually 120 "machine d has booted" has_booted d
  quietly on d sh -c 'dpkg --install /root/tercet*.deb && /root/shop/build-image'
}
