# shellcheck shell=bash disable=SC2154 # deploy/lab sets the variables
#
# Part of deploy/lab: a zone's Docker, Varnish and HAProxy.

start_docker() {
  local zone=$1 folder=$root/$1/docker number store=(--storage-driver overlay2)
  runs "$zone" dockerd && return
  number=$(address "$zone")
  number=${number##*.}
  mkdir -p "$folder"
  if [[ ! -d $folder/data && " ${TERCET_LAB_CONTAINERD_STORE:-} " == *" $zone "* ]]; then
    echo '{"features": {"containerd-snapshotter": true}}' >"$folder/containerd-store.json"
  fi
  [[ ! -e $folder/containerd-store.json ]] || store=(--config-file "$folder/containerd-store.json")
  # A power cut leaves these.
  rm -rf "$folder/docker.pid" "$folder/exec"
  daemon "$zone" docker.log dockerd --data-root "$folder/data" --exec-root "$folder/exec" \
    --pidfile "$folder/docker.pid" --host "unix://$folder/docker.sock" "${store[@]}" \
    --exec-opt native.cgroupdriver=cgroupfs --cgroup-parent "$(cgroup "$zone")" \
    --insecure-registry "$subnet.0/24" \
    --bip "172.30.$number.1/24" --default-address-pool "base=172.31.$number.0/24,size=27"
}

cgroup() { echo "/tercet-lab-$name-$1"; }

start_varnish() {
  local zone=$1 folder=$root/$1/varnish
  runs "$zone" varnishd && return
  mkdir -p "$folder/work"
  # As Varnish's manual asks for: its log in shared memory would be written to the disk all the time.
  inside "$zone" mountpoint --quiet "$folder/work" || inside "$zone" mount -t tmpfs -o size=256m tmpfs "$folder/work"
  # Varnish reads its rules as a user of its own, who cannot enter a clone in /root.
  install -m 644 "$here"/varnish/*.vcl "$folder"
  [[ -e $folder/secret ]] || (umask 077 && head -c 32 /dev/urandom | od -An -tx1 | tr -d ' \n' >"$folder/secret")
  # The lurker is told to test bans soon and in haste: thousands of purges leave a short list.
  daemon "$zone" varnish.log varnishd -F -n "$folder/work" -i "$zone" -f "$folder/default.vcl" \
    -a "public=$(address "$zone"):6081" -a tercet=127.0.0.1:6083 -T 127.0.0.1:6082 -S "$folder/secret" \
    -s malloc,64m -p ban_lurker_age=1 -p ban_lurker_sleep=0.001 -p ban_cutoff=5000
}

start_haproxy() {
  local zone=$1 folder=$root/$1/haproxy
  runs "$zone" haproxy && return
  mkdir -p "$folder"
  # Enough to start with; the manager writes its own and has it loaded through the master's socket.
  [[ -e $folder/haproxy.cfg ]] || cat >"$folder/haproxy.cfg" <<END
global
  stats socket $folder/admin.sock mode 600 level admin expose-fd listeners
END
  # As deploy/systemd/tmpfiles.conf does at boot.
  inside "$zone" sh -c 'umask 077 && mkdir -p /run/tercet-tls && touch /run/tercet-tls/list'
  daemon "$zone" haproxy.log haproxy -W -S "$folder/master.sock,mode,600" -f "$folder/haproxy.cfg"
}

await_servers() {
  local zone=$1
  wait_for "HAProxy in zone $zone" 30 "$root/$zone/log/haproxy.log" test -S "$root/$zone/haproxy/admin.sock"
  wait_for "Docker in zone $zone" 60 "$root/$zone/log/docker.log" \
    curl --fail --silent --unix-socket "$root/$zone/docker/docker.sock" http://docker/_ping
  wait_for "Varnish in zone $zone" 60 "$root/$zone/log/varnish.log" listens "$zone" "$(address "$zone")" 6081
}

# listens ZONE ADDRESS PORT
listens() { inside "$1" bash -c ": <'/dev/tcp/$2/$3'"; }
