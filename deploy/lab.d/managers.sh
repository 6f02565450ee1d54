# shellcheck shell=bash disable=SC2154 # deploy/lab sets the variables
#
# Part of deploy/lab: configuring, starting and stopping the managers.

bootstrap() {
  local zone
  [[ -d $root/cluster ]] && return
  # It gets its name when it is complete: without the lab's directories a manager would use the machine's own.
  rm -rf "$root/cluster.new"
  "$bin/tercet" bootstrap --output "$root/cluster.new" --cluster lab --operator admin \
    --manager "a@a=$(address a)" --manager "b@b=$(address b)" --manager "c@c=$(address c)" >/dev/null
  # For Varnish in containers.
  (umask 077 && head -c 32 /dev/urandom | od -An -tx1 | tr -d ' \n' >"$root/cache-secret")
  for zone in "${zones[@]}"; do
    complete_configuration "$zone"
  done
  mv "$root/cluster.new" "$root/cluster"
}

# Adds the keys that bootstrap cannot know: the zone's data directories and its servers.
complete_configuration() {
  local zone=$1 file=$root/cluster.new/$1/tercetd.yaml folder=$root/$1 others=''
  local data_key=dataDirectory endpoint_key=zoneEndpoint
  # The upgrade tests start the lab with released programs. Those get the names that they write themselves.
  if grep -q '^dataFolder:' "$file"; then data_key=dataFolder endpoint_key=door; fi
  drop_keys dataDirectory dataFolder zoneEndpoint door purge docker postgres varnish haproxy timings \
    <"$file" >"$file.new"
  mv "$file.new" "$file"
  cat >>"$file" <<END
$data_key: $folder/tercet
$endpoint_key: {allow: [127.0.0.0/8, $subnet.0/24, 172.16.0.0/12]}
purge: {maximumStalenessSeconds: 10}
END
  [[ -z $timings ]] || echo "timings: {$timings}" >>"$file"
  [[ -z $monitoring ]] || echo "monitoring: {$monitoring}" >>"$file"
  [[ ! -d $root/outside ]] || outside_section >>"$file"
  has_data "$zone" || return 0
  # Early releases refuse this key.
  [[ $("$bin/tercet" db --help) != *upgrade* ]] || others="otherBinaries: [$other_postgres], "
  echo "postgres: {binaries: $postgres, $others$data_key: $folder/postgres, user: postgres}" >>"$file"
  ! is_postgres_only || return 0
  cat >>"$file" <<END
docker: {socket: $folder/docker/docker.sock}
varnish: {name: $zone, cli: "127.0.0.1:6082", secret: $folder/varnish/secret, http: "127.0.0.1:6083", work: $folder/varnish/work}
caches: {secret: $root/cache-secret}
haproxy:
  configuration: $folder/haproxy/haproxy.cfg
  masterSocket: $folder/haproxy/master.sock
  adminSocket: $folder/haproxy/admin.sock
  bind: 0.0.0.0
END
}

# Copies YAML without some keys at its top and what is indented under them.
drop_keys() {
  awk -v keys="$*" '
    BEGIN { count = split(keys, list, " "); for (i = 1; i <= count; i++) drop[list[i] ":"] = 1 }
    /^[^ \t]/ { dropping = ($1 in drop) }
    !dropping'
}

start_manager() {
  local zone=$1
  runs "$zone" tercetd && return
  has_joined "$zone" || return 0
  daemon "$zone" tercetd.log "$bin/tercetd" --configuration "$root/cluster/$zone/tercetd.yaml"
}

await_manager() {
  has_joined "$1" || return 0
  wait_for "the manager of zone $1" 10 "$root/$1/log/tercetd.log" listens "$1" "$(address "$1")" 7443
}

# Once for each lab. Releases before 0.5.0 lack the command, and always tolerate 600 ms.
set_tolerance() {
  local log=$root/c/log/tolerance.log
  [[ ! -e $root/tolerance-set ]] || return 0
  if [[ $tolerance != default && $("$bin/tercet" cluster --help 2>&1) == *$'\n  settings '* ]]; then
    wait_for "the tolerance of $tolerance" 40 "$log" try_tolerance "$log"
  elif [[ $tolerance != default && $tolerance != 600ms ]]; then
    fail "$bin/tercet is too old for a tolerance of $tolerance; unset TERCET_LAB_TOLERANCE"
  fi
  touch "$root/tolerance-set"
}

try_tolerance() { lab_exec c tercet cluster settings "tolerance=$tolerance" &>"$1"; }

# Once for each lab. New managers refuse it until they have met.
enable_network() {
  local log=$root/c/log/network.log
  [[ ! -e $root/network-enabled ]] || return 0
  wait_for "the cluster network" 40 "$log" try_network "$log"
  touch "$root/network-enabled"
}

try_network() {
  local options=()
  [[ ${TERCET_LAB_ENCRYPTION:-yes} != no ]] || options=(--off)
  { (lab_exec c tercet network enable --timeout 30s) && (lab_exec c tercet network encrypt "${options[@]}"); } &>"$1"
}

lab_stop() {
  check_zone "${1:-}"
  check_count 1 "$@"
  signal_manager "$1" TERM
}

lab_kill() {
  check_zone "${1:-}"
  check_count 1 "$@"
  signal_manager "$1" KILL
}

signal_manager() {
  check_up
  runs "$1" tercetd || fail "no manager runs in zone $1"
  inside "$1" pkill "-$2" -x tercetd
  wait_for "the end of zone $1's manager" 30 "$root/$1/log/tercetd.log" manager_has_ended "$1"
}

manager_has_ended() { ! runs "$1" tercetd; }
