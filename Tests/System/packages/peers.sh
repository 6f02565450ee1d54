# shellcheck shell=bash disable=SC2154 # work, root, packages and addresses come from run-case and cluster.sh
#
# The case `peers`: the machines a and c with the packages, and a tap for b, which platforms/guest.py runs in QEMU.

case_peers() {
  local name
  need_packages
  copy_cached_roots
  rm -rf "$work/b"
  cp -r "$root/deploy/examples/shop" "$work/a/root"
  start_bridge
  nsenter --net="$work/bridge.net" sh -ec 'ip tuntap add port-b mode tap; ip link set port-b up master bridge'
  for name in a c; do
    cp "$packages"/tercet{,d}_*.deb "$work/$name/root"
    plug_in "$name" "${addresses[$name]}"
    boot "$name"
  done
  for name in a c; do
    eventually 120 "machine $name has booted" has_booted "$name"
    quietly on "$name" sh -c 'dpkg --install /root/tercet*.deb'
  done
}
