# shellcheck shell=bash disable=SC2154 # deploy/lab sets the variables
#
# Part of deploy/lab: partitions between zones.

lab_cut() {
  local seconds='' cut_timeout=''
  if [[ $# -ge 2 && ${*: -2:1} == --for ]]; then
    seconds=${*: -1}
    cut_timeout=$(element_timeout "$seconds")
    set -- "${@:1:$#-2}"
  fi
  if [[ $* == all ]]; then cut_all; else change_cuts add "$@"; fi
  [[ -z $seconds ]] || sleep "$seconds"
}

# element_timeout SECONDS: with this option of a set's element, the kernel ends a fault on time even on a busy machine.
element_timeout() {
  [[ $1 =~ ^[0-9]{1,4}(\.[0-9]{1,2})?$ && $1 == *[1-9]* ]] || fail "--for is '$1'; give 0.01 to 9999 seconds"
  echo "timeout $(($(per_million "$1") / 10))ms"
}

cut_all() {
  local zone other pairs=()
  check_up
  for zone in "${zones[@]}"; do
    for other in "${zones[@]}"; do
      [[ $other == "$zone" ]] || pairs+=("zone-$zone . zone-$other")
    done
  done
  change_pairs add "$(IFS=, && echo "${pairs[*]}")"
}

lab_heal() {
  if [[ $# -eq 0 ]]; then
    check_up
    [[ -n $(cuts) ]] || say "nothing is cut"
    inside net nft flush set bridge lab cut
  else
    change_cuts delete "$@"
  fi
}

# change_cuts add|delete ZONE [OTHER [--one-way]]
change_cuts() {
  local verb=$1 zone=${2:-} others=("${zones[@]}") other way=${4:-} pairs=()
  check_zone "$zone"
  check_count 4 "$@"
  [[ ${3:-} != --one-way ]] || fail "--one-way goes to one other zone: name it before that"
  if [[ -n ${3:-} ]]; then
    check_zone "$3"
    [[ $3 != "$zone" ]] || fail "nothing goes from zone $zone to itself; name another, or none for all others"
    others=("$3")
  fi
  [[ -z $way || $way == --one-way ]] || fail "'$way' is not known; try: $0 help"
  check_up
  for other in "${others[@]}"; do
    [[ $other != "$zone" ]] || continue
    pairs+=("zone-$zone . zone-$other")
    [[ $way == --one-way ]] || pairs+=("zone-$other . zone-$zone")
  done
  [[ $verb == add ]] || is_cut "${pairs[@]}" || say "nothing is cut there"
  change_pairs "$verb" "$(IFS=, && echo "${pairs[*]}")"
}

# is_cut PAIR…: whether one of them is.
is_cut() {
  local pair all
  all=$(inside net nft list set bridge lab cut)
  for pair in "$@"; do
    [[ $all != *"\"${pair/ . /\" . \"}\""* ]] || return 0
  done
  return 1
}

# All at once, in one transaction: no packet sees half of it.
change_pairs() {
  local elements=$2 pair list
  # Delayed packets enter the bridge from their wire.
  IFS=, read -ra list <<<"$2"
  for pair in "${list[@]}"; do
    elements+=", slow-${pair:5:1}-${pair: -1} . ${pair##* }, late-${pair:5:1}-${pair: -1} . ${pair##* }"
  done
  [[ -z ${cut_timeout:-} ]] || elements="${elements//,/ $cut_timeout,} $cut_timeout"
  {
    # Adding an element twice is not an error; deleting it twice is.
    echo "add element bridge lab cut { $elements }"
    [[ $1 == add ]] || echo "delete element bridge lab cut { $elements }"
  } | inside net nft -f -
}

# One-way cuts, one a line.
cuts() {
  inside net nft list set bridge lab cut | grep -o '"zone-[a-z]*" \. "zone-[a-z]*"' \
    | sed -E 's/"zone-(.*)" \. "zone-(.*)"/cut: \1 to \2/' || true
}
