# shellcheck shell=bash disable=SC2154 # work and root come from run-case
#
# The case `cluster`: deploy/docs/guide/machines.md on the data machines a and b and the witness c.

declare -A addresses=([a]=10.202.0.11 [b]=10.202.0.12 [c]=10.202.0.13)

case_cluster() {
  trap '[[ $? -eq 0 ]] || show_journals' EXIT
  start_machines
  install_packages
  form_cluster --allow 10.202.0.0/24
  deploy_shop
  check_watchdog
  check_shutdown
  check_upgrade
  check_removal
}

show_journals() {
  local name
  for name in a b c; do
    echo "--- $name"
    on "$name" journalctl --no-pager --lines 30 --unit tercetd || tail "$work/$name.console" || true
  done >&2
}

# status FILTER: the operator's directory is on a, where `init` ran.
status() { on a tercet status --json | jq -re "$1"; }

is_healthy() {
  status '(.managers | all(.reachable)) and (.nodes | all(.health == "ready" and .availability == "active"))
    and (.services | all(.converged)) and (.databases[0] | .writable and .replicated)' || { on a tercet status; false; }
}

unit() { on "$1" systemctl show --value --property "$2" tercetd; }

postmaster() { on "$1" sh -c 'head -n 1 /var/lib/tercet-postgres/shop/data/postmaster.pid | xargs ps -o pid=,lstart= -p'; }

# Booted machines cannot reach the mirror, so apt gets its downloads before.
start_machines() {
  local servers='docker.io docker-cli haproxy unbound postgresql pgbackrest wireguard-tools wireguard-go'
  need_packages
  new_machine c
  [[ $(release_of "$work/c") != bookworm ]] || servers=${servers/ docker-cli/}
  quietly offline c 'apt-get install -y --download-only /root/*.deb'
  clone_machine c a
  # busybox is for the shop's image.
  quietly offline a "apt-get install -y --no-install-recommends $servers dns-root-data busybox-static curl procps"
  quietly offline a 'apt-get install -y --download-only /root/*.deb'
  cp -r "$root/deploy/examples/shop" "$work/a/root"
  clone_machine a b
  boot_machines
}

boot_machines() {
  local name
  mkdir "$work/backups"
  chown --reference "$work/a/var/lib/postgresql" "$work/backups"
  start_bridge
  for name in a b c; do
    plug_in "$name" "${addresses[$name]}"
    boot_with_backups "$name"
  done
  for name in a b c; do eventually 120 "machine $name has booted" has_booted "$name"; done
}

boot_with_backups() { boot "$1" --bind "$work/backups:/var/backups/tercet"; }

install_packages() {
  local name
  for name in a b c; do
    quietly on "$name" sh -c 'apt install -y /root/tercet*.deb'
    [[ $(unit "$name" ActiveState) == inactive && $(unit "$name" UnitFileState) == disabled ]] \
      || fail "the installation started or enabled tercetd on $name"
  done
  quietly on c ls /usr/share/man/man8/tercetd.8.gz /usr/share/bash-completion/completions/tercet \
    /usr/share/tercet/varnish/tercet.vcl /usr/share/tercet/prometheus/alerts.yml \
    /usr/share/tercet/varnish/README.md /usr/share/doc/tercet/docs/guide/maintenance.md \
    /usr/share/doc/tercet/{examples/shop/stack.yml,prometheus/alerts.yml,varnish/README.md}
  quietly on a systemd-analyze verify --man=no tercetd.service
  holds "the packages are installed, and have started nothing"
}

# form_cluster [OPTION…]: the options are for the data nodes.
form_cluster() {
  local began=$SECONDS tokens name
  quietly on a tercet init --cluster shop --zone a "$@"
  mapfile -t tokens < <(grep -oE 'tercet1_\S+' "$work/output")
  [[ ${#tokens[@]} -eq 2 ]] || fail "init printed ${#tokens[@]} tokens instead of 2"
  quietly on b tercet join "${tokens[0]}" --zone b "$@"
  quietly on c tercet join "${tokens[1]}" --zone c --witness
  eventually 120 "three managers vote" status '[.managers[] | select(.reachable and .part == "voter")] | length == 3'
  holds "$((SECONDS - began)) s from init to three voters"
  for name in a b c; do
    [[ $(unit "$name" Type) == notify && $(unit "$name" ActiveState) == active ]] || fail "tercetd is not ready on $name"
  done
  quietly on a tercet doctor
  holds "the units have reported readiness, and the doctor finds no error"
}

deploy_shop() {
  local name
  quietly on a tercet network enable
  for name in a b; do quietly on "$name" /root/shop/build-image; done
  quietly on a tercet deploy --stack example /root/shop/stack.yml
  eventually 120 "the shop is healthy" is_healthy
  quietly on a curl --fail --silent --show-error --max-time 10 --data '' "http://${addresses[a]}:8080/add?text=packaged"
  check_pages
}

check_pages() {
  eventually 30 "a serves the page to b" contains packaged on b curl --silent --max-time 5 "http://${addresses[a]}:8080/"
  eventually 30 "b serves the page to a" contains packaged on a curl --silent --max-time 5 "http://${addresses[b]}:8080/"
}

was_restarted() { [[ $(unit "$1" NRestarts) -eq 1 && $(unit "$1" ActiveState) == active ]]; }

check_watchdog() {
  local server dropin=/run/systemd/system/tercetd.service.d
  server=$(postmaster b)
  on b sh -ec "mkdir $dropin; printf '[Service]\nWatchdogSec=5\n' >$dropin/test.conf; systemctl daemon-reload"
  quietly on b systemctl restart tercetd
  # Longer than the watchdog's period: a healthy daemon must survive it.
  sleep 8
  [[ $(unit b NRestarts) -eq 0 ]] || fail "the watchdog ended a healthy daemon"
  on b kill -STOP "$(unit b MainPID)"
  eventually 40 "the watchdog restarts a stopped daemon" was_restarted b
  contains 'Watchdog timeout' on b journalctl --unit tercetd
  [[ $(postmaster b) == "$server" ]] || fail "Postgres was restarted with tercetd"
  on b sh -ec "rm -r $dropin; systemctl daemon-reload; systemctl restart tercetd"
  eventually 120 "the shop is healthy, and Postgres has kept running" is_healthy
  [[ $(on a tercet log) != *'is shutting down'* ]] || fail "a restart of the unit drained the node"
}

check_shutdown() {
  local primary
  primary=$(status '.databases[0].primary')
  # The shutdown may end systemctl before it returns.
  on "$primary" systemctl poweroff || true
  eventually 150 "the primary's machine $primary has shut down" is_off "$primary"
  boot_with_backups "$primary"
  eventually 180 "it is active again after its boot" is_healthy
  contains 'is shutting down' on a tercet log
  contains 'the node is drained' on a tercet db history shop
  [[ $(status '.databases[0].primary') != "$primary" ]] || fail "the primary has not moved"
  holds "the shutdown drained it first, with a switchover"
  check_pages
}

check_upgrade() {
  local daemon server
  daemon=$(unit b MainPID) server=$(postmaster b)
  quietly on b sh -c 'dpkg --install /root/tercetd_*.deb'
  [[ $(unit b ActiveState) == active && $(unit b MainPID) != "$daemon" ]] || fail "the upgrade did not restart tercetd"
  [[ $(postmaster b) == "$server" ]] || fail "the upgrade restarted Postgres"
  holds "an upgrade restarts tercetd, and not Postgres"
}

check_removal() {
  local verb
  for verb in remove purge; do
    quietly on b apt "$verb" -y tercetd
    [[ $(unit b ActiveState) == inactive && ! -e $work/b/usr/bin/tercetd ]] || fail "tercetd is there after apt $verb"
    quietly on b sh -c 'ls /etc/tercet/tercetd.yaml /var/lib/tercet/raft.sqlite /var/lib/tercet-postgres/shop/data/PG_VERSION'
  done
  holds "apt remove and apt purge keep the configuration and the data"
}
