"""The disk of the QEMU guest: Debian 13 with its own kernel, AppArmor, and the servers of a data node."""

import fcntl
import hashlib
import shlex
import shutil
import subprocess
import tempfile
from pathlib import Path

import roots
from checks import say
from machines import NAMESPACES, run

SIZE = "6G"
# The script runs on the machine's kernel, where it is many times faster than under emulation.
RECIPE = r"""
mkdir -p /etc/initramfs-tools/conf.d /etc/postgresql-common/createcluster.d
printf 'MODULES=list\nFSTYPE=ext4\nRESUME=none\n' >/etc/initramfs-tools/conf.d/guest
echo 'create_main_cluster = false' >/etc/postgresql-common/createcluster.d/guest.conf
printf '#!/bin/sh\nexit 101\n' >/usr/sbin/policy-rc.d
chmod +x /usr/sbin/policy-rc.d
install='apt-get install -q -y --no-install-recommends'
apt-get update -q
$install initramfs-tools zstd e2fsprogs
printf '%s\n' virtio_pci virtio_blk ext4 crc32c_generic >>/etc/initramfs-tools/modules
$install linux-image-amd64 apparmor qemu-guest-agent docker.io docker-cli haproxy unbound postgresql pgbackrest \
  dns-root-data busybox-static curl procps ca-certificates iputils-ping conntrack iptables nftables lego wireguard-tools
apt-get clean
systemctl enable systemd-networkd
systemctl disable unbound unbound-resolvconf
systemctl mask timers.target getty.target e2scrub_reap.service
# Most profiles are for desktop programs and confine nothing, but take a minute to compile.
grep -l 'flags=(unconfined)' /etc/apparmor.d/* 2>/dev/null | grep -Ev '/(runc|busybox)$' | xargs rm
rm -f /etc/apparmor.d/Xorg /etc/apparmor.d/plasmashell /etc/apparmor.d/transmission /etc/apparmor.d/sbuild*
# With force-unsafe-io, dpkg would not flush the packages that the guest installs.
rm /usr/sbin/policy-rc.d /etc/dpkg/dpkg.cfg.d/test
"""


def run_in(root, script, before="", after=""):
    """Runs a script in a root that is not booted, and returns its standard output.

    It shares the machine's network, for apt. `before` and `after` run outside the root, in the same mount namespace.
    """
    enter = f"""
        {before}
        mount --rbind /dev "$1/dev"
        mount -t proc proc "$1/proc"
        cp --remove-destination /etc/resolv.conf /etc/hosts "$1/etc"
        DEBIAN_FRONTEND=noninteractive LC_ALL=C.UTF-8 TMPDIR=/tmp chroot "$1" sh -ec "$2"
        {after}
    """
    return run([*NAMESPACES, "sh", "-ec", enter, "enter", root, script], script, seconds=roots.LIMIT_SECONDS)


def run_on(disk, script, files=()):
    """Runs a script on a disk that no guest uses, after it has copied the files to /root there."""
    before = [f'mount -o loop {shlex.quote(str(disk))} "$1"']
    before += [f'cp {shlex.quote(str(file))} "$1/root"' for file in files]
    with tempfile.TemporaryDirectory(dir=disk.parent) as root:
        return run_in(root, script, "\n".join(before), after='umount --recursive "$1"')


def copy(source, target):
    subprocess.run(["cp", "--reflink=auto", "--sparse=always", source, target], check=True)


def cached():
    """The directory with `disk`, `vmlinuz` and `initrd.img`, beside the roots of `enter`.

    The marker is written last, so an interrupted run starts again. So does one with a changed recipe.
    """
    clean = Path(roots.clean_root())
    directory = clean.with_name("guest")
    marker = directory.with_suffix(".ready")
    version = hashlib.sha256(f"{SIZE}{RECIPE}".encode()).hexdigest()
    with directory.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not marker.exists() or marker.read_text() != version:
            marker.unlink(missing_ok=True)
            create(clean, directory)
            marker.write_text(version)
    return directory


def create(clean, directory):
    say(f"creating {directory}")
    root = directory / "root"
    subprocess.run(["rm", "-rf", "--one-file-system", directory], check=True)
    directory.mkdir()
    subprocess.run(["cp", "-a", clean, root], check=True)
    run_in(root, RECIPE)
    for name in "vmlinuz", "initrd.img":
        shutil.copyfile(root / name, directory / name)
    options = "lazy_itable_init=0,lazy_journal_init=0"
    subprocess.run(["mkfs.ext4", "-q", "-E", options, "-d", root, directory / "disk", SIZE], check=True)
    subprocess.run(["rm", "-rf", "--one-file-system", root], check=True)
