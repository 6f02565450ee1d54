#!/bin/sh
# Makes a machine a node, and admits its operators.

# The first argument is `docker` on a data node. The others are those of `tercet`, which may read a token.
set_up() {
  if [ "$1" = docker ]; then
    [ -S /var/run/docker.sock ] || systemctl start docker
    systemctl enable --quiet --now haproxy
  fi
  shift
  # An attempt that was cut off has left keys without a configuration.
  if [ -e /etc/tercet/unfinished ]; then mv /etc/tercet "/etc/tercet.unfinished-$(date +%s)"; fi
  if [ -z "$(ls -A /etc/tercet 2>/dev/null)" ]; then
    install -d -m 700 /etc/tercet
    touch /etc/tercet/unfinished
  fi
  status=0
  tercet "$@" || status=$?
  if [ -e /etc/tercet/tercetd.yaml ] || [ "$(ls -A /etc/tercet)" = unfinished ]; then rm -f /etc/tercet/unfinished; fi
  exit "$status"
}

start() {
  rm -f /etc/tercet/unfinished
  systemctl enable --quiet --now tercetd
}

# Prints an admin's token. The arguments are the first admin's directory and the new admin's name.
invite() {
  [ -e /root/.tercet ] || ln -s "$1" /root/.tercet
  tercet operator add "$2" --role admin --home "$1" --json
}

# The same on any manager. The argument is the admin's name.
invite_as_root() {
  token=$(tercetd invite -- "$1")
  printf '\ntoken=%s\n' "$token"
}
