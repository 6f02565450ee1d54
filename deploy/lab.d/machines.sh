# shellcheck shell=bash disable=SC2154 # deploy/lab sets the variables
#
# Part of deploy/lab: machines beyond the three zones.

# A machine that has not joined has no daemon to start.
has_joined() { [[ ! -e $root/$1/machine || -e $root/cluster/$1/tercetd.yaml ]]; }

lab_machine() {
  [[ ${1:-} =~ ^[def]$ ]] || fail "name the machine d, e or f; try: $0 help"
  check_count 1 "$@"
  check_up
  mkdir -p "$root/$1"
  touch "$root/$1/machine"
  zones+=("$1")
  start_zone "$1"
}

lab_worker() {
  [[ ${2:-} =~ ^[abc]$ ]] || fail "worker needs a machine and the zone a, b or c; try: $0 worker d a"
  check_count 2 "$@"
  [[ -d $root/cluster ]] || fail "the lab has no managers; try: $0 up"
  lab_machine "$1"
  if ! has_joined "$1"; then
    local data_option=--data-directory
    # The upgrade tests also start from fad56e5, which has another name for it.
    [[ $("$bin/tercet" join --help) == *--data-directory* ]] || data_option=--data-folder
    (lab_exec "$1" tercet authority import "$root/cluster/authority") >/dev/null
    (lab_exec "$1" tercet token create worker --json) | jq -r .token \
      | (lab_exec "$1" tercet join - --name "$1" --zone "$2" --directory "$root/cluster/$1" --no-start \
        "$data_option" "$root/$1/tercet" --allow "$subnet.0/24" --allow 172.16.0.0/12) >/dev/null
    echo "caches: {secret: $root/cache-secret}" >>"$root/cluster/$1/tercetd.yaml"
  fi
  start_manager "$1"
  await_manager "$1"
  say "worker $1 in zone $2, at $(address "$1")"
}
