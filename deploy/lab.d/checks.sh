# shellcheck shell=bash disable=SC2154 # deploy/lab sets the variables
#
# Part of deploy/lab: messages, checks of the settings and arguments, and waiting.

say() {
  local elapsed=$(((${EPOCHREALTIME/./} - ${began/./}) / 10000))
  printf '%3d.%02d s  %s\n' $((elapsed / 100)) $((elapsed % 100)) "$*"
}

fail() {
  echo "lab: $*" >&2
  exit 1
}

check_settings() {
  [[ $EUID -eq 0 ]] || fail "namespaces need root; run it with sudo"
  [[ $name =~ ^[a-z0-9-]+$ ]] || fail "TERCET_LAB_NAME is '$name'; use a-z, 0-9 and '-'"
  [[ $subnet =~ ^[0-9]+\.[0-9]+\.[0-9]+$ ]] \
    || fail "TERCET_LAB_NET is '${TERCET_LAB_NET:-}'; give the first two parts, like 10.201, or three, like 203.0.113"
  [[ $root =~ ^/[A-Za-z0-9._/-]+$ ]] || fail "TERCET_LAB is '$root'; give an absolute path without spaces"
  [[ $postgres =~ ^/[A-Za-z0-9._/-]+$ ]] || fail "TERCET_LAB_POSTGRES is '$postgres'; give an absolute path without spaces"
  [[ ${TERCET_LAB_CONTAINERD_STORE:-} =~ ^([a-f]( |$))*$ ]] \
    || fail "TERCET_LAB_CONTAINERD_STORE is '$TERCET_LAB_CONTAINERD_STORE'; name zones, such as 'a b'"
  [[ $tolerance =~ ^(default|[0-9.]+m?s)$ ]] || fail "TERCET_LAB_TOLERANCE is '$tolerance'; give 'default', or a time such as 2s"
  [[ $round_trip =~ ^(0|[1-9][0-9]{0,3})$ ]] || fail "TERCET_LAB_ROUND_TRIP is '$round_trip'; give 0 to 9999 milliseconds"
}

check_zone() {
  [[ -n ${1:-} ]] || fail "name a zone: ${zones[*]}; try: $0 help"
  [[ $1 =~ ^[a-z]+$ && " ${zones[*]} " == *" $1 "* ]] || fail "there is no zone '$1'; zones are: ${zones[*]}"
}

# check_count MOST ARGUMENT…: what is too much is not left out in silence.
check_count() {
  local most=$1
  shift
  [[ $# -le $most ]] || fail "'${*:most+1}' is too much; try: $0 help"
}

check_up() { [[ -n $(init_of net) ]] || fail "the lab is not up; try: $0 up"; }

check_tools() {
  local missing=() packages=() tool vde=()
  [[ -z ${TERCET_LAB_POSTGRES:-} || -x $postgres/postgres ]] || fail "TERCET_LAB_POSTGRES: there is no $postgres/postgres"
  ((round_trip == 0)) || vde=(vde_switch:vde-switch wirefilter:vde-wirefilter)
  for tool in ip:iproute2 nft:nftables nsenter:util-linux pgrep:procps curl:curl iptables:iptables \
    unbound:unbound conntrack:conntrack "${vde[@]}" \
    dockerd:docker.io varnishd:varnish haproxy:haproxy "$postgres/postgres:postgresql"; do
    command -v "${tool%:*}" >/dev/null || { missing+=("${tool%:*}") && packages+=("${tool#*:}"); }
  done
  [[ ${#missing[@]} -eq 0 ]] || fail "missing: ${missing[*]}; remedy: apt-get install ${packages[*]}"
}

check_managers() {
  local program
  for program in tercet tercetd; do
    [[ -x $bin/$program ]] && continue
    fail "$bin/$program is missing; run deploy/build, set TERCET_BIN, or use: up --without-managers"
  done
}

# The directory is removed by `down`: it has to be ours, and Postgres' and Varnish's users have to get through.
check_folder() {
  if [[ -d $root && ! -e $root/.tercet-lab && -n $(ls -A "$root") ]]; then
    fail "$root holds other files; set TERCET_LAB to a directory that is empty or does not exist"
  fi
  mkdir -p "$root"
  # Anybody can make one in /var/tmp, and would then decide what root runs.
  [[ -O $root ]] || fail "$root is not root's; remove it, or set TERCET_LAB to another directory"
  if [[ ! -e $root/.tercet-lab ]]; then
    [[ -z $(init_of net) ]] || fail "a lab named '$name' runs with another directory; set TERCET_LAB_NAME too"
    [[ ${TERCET_LAB_IN_MEMORY:-} != yes ]] || mount -t tmpfs -o mode=755 tercet-lab "$root"
    echo "$name" >"$root/.tercet-lab"
    mount_small_disks
  fi
  check_owner
  setpriv --reuid postgres --regid postgres --clear-groups test -x "$root" \
    || fail "user postgres cannot enter $root; set TERCET_LAB to a directory under /var/tmp or /srv"
}

check_owner() {
  [[ -e $root/.tercet-lab ]] || fail "$root holds no lab; set TERCET_LAB to the directory of the lab '$name'"
  [[ $(<"$root/.tercet-lab") == "$name" ]] \
    || fail "$root belongs to the lab '$(<"$root/.tercet-lab")'; set TERCET_LAB_NAME or TERCET_LAB"
}

# wait_for WHAT SECONDS LOG COMMAND…: until the command succeeds.
wait_for() {
  local what=$1 deadline=$((${EPOCHREALTIME/./} + $2 * 1000000)) log=$3
  shift 3
  # In a shell of its own: what fails within is only not ready yet, and does not end this one without a word.
  until ("$@") &>/dev/null; do
    if ((${EPOCHREALTIME/./} > deadline)); then
      tail -n 5 "$log" >&2 || true
      fail "$what did not become ready; see $log"
    fi
    sleep 0.05
  done
}
