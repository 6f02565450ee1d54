# mypy: ignore-errors
"""The check that Postgres has a key of its own."""

import subprocess

import cluster
import lab
import servers
from checks import check


def public_key(path):
    return subprocess.run(["openssl", "pkey", "-pubout", "-in", path], capture_output=True, check=True).stdout


def check_own_certificate():
    """The postgres user does not hold the manager's key."""
    for zone in lab.DATA_ZONES:
        key = lab.DIRECTORY / "cluster" / zone / "manager.key"
        own = servers.setting(zone, "ssl_key_file")
        check(public_key(own) != public_key(key), f"Postgres in {zone} has its own key")
        as_postgres = ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups"]
        check(subprocess.run([*as_postgres, "test", "-r", key], check=False).returncode == 1, f"it cannot read {key}")
        search = ["grep", "--recursive", "--files-with-matches", "--fixed-strings", "--file=-", lab.DIRECTORY / zone]
        # The second line of an EC key in PEM holds most of the secret; the first is largely alike in all keys.
        secret = key.read_text().splitlines()[2]
        copies = subprocess.run([*as_postgres, *search], input=secret, capture_output=True, text=True, check=False)
        check(not copies.stdout, f"it can read no copy of that key (found: {copies.stdout.split() or 'none'})")
    encrypted = servers.query("a", "SELECT bool_and(ssl) FROM pg_stat_ssl JOIN pg_stat_replication USING (pid)")
    check(encrypted == [(True,)] and cluster.is_replicated(), "replication uses TLS")
