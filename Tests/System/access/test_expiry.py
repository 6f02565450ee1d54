"""The expiry of operators' keys, of nodes' certificates and of the authority."""

import shutil
import time

import pytest
from bare_managers import BareManagers, age, lasts
from checks import check, step, wait_until

pytestmark = pytest.mark.full
YEAR = 365 * 86400
CI = ["ci", "--role", "deployer", "--stack", "shop"]


@pytest.fixture
def managers(tmp_path):
    cluster = BareManagers(tmp_path)
    try:
        cluster.start()
        cluster.wait_until_healthy()
        yield cluster
    finally:
        cluster.kill()
        for name in "abc":
            print(f"{name}.log:", *cluster.log(name).splitlines()[-12:], sep="\n")
        shutil.rmtree(tmp_path)


def token(managers, *arguments):
    return managers.document("operator", "add", *arguments)["token"]


def join(managers, name, *options):
    home = managers.directory / name
    managers.tercet("join", token(managers, name, *options), home=home)
    return home


def make_offline(managers, name, directory, *options):
    home = managers.directory / directory
    managers.tercet("operator", "add", name, "--authority", managers.authority, "--output", home, *options)
    return home


def old_key(managers, days_left):
    """Returns CI's directory. Its key is aged before its first use, so the cluster knows no later expiry."""
    home = make_offline(managers, "ci", "ci")
    managers.tercet("operator", "role", "ci", "deployer", "--stack", "shop")
    age(home / "operator.pem", managers.authority, days_left)
    return home


def keys(managers, name):
    listed = managers.document("operator", "ls")
    return [key for each in listed if each["name"] == name for key in each.get("certificates", [])]


def problems(managers, code):
    details = managers.document("status").get("problemDetails", [])
    return [each for each in details if each["code"] == code]


def test_all_off_until_expired(managers):
    """The managers return by themselves, without the authority's directory."""
    managers.import_authority()
    shutil.rmtree(managers.authority)
    managers.tercet("authority", "lifetime", "1m")
    wait_until("all have short certificates", lambda: not any(lasts(managers.certificate(each), 65) for each in "abc"))
    managers.kill()
    wait_until("all have expired", lambda: not any(lasts(managers.certificate(each), -2) for each in "abc"), 90)
    managers.start()
    managers.wait_until_healthy()
    managers.tercet("authority", "lifetime", "365d")


def test_off_right_after_the_import(managers):
    """The authority's key is in the log's last entry."""
    managers.import_authority()
    managers.kill()
    for name in "abc":
        age(managers.certificate(name), managers.authority, 0)
    managers.start()
    managers.wait_until_healthy()


def test_removed_manager_stays_out(managers):
    """A manager that has missed its removal renews its own certificate, and the others still refuse it."""
    managers.import_authority()
    managers.kill("c")
    managers.tercet("manager", "remove", "c")
    managers.kill()
    for name in "abc":
        age(managers.certificate(name), managers.authority, 0)
    managers.start()
    wait_until("c is told", lambda: "was removed from the cluster" in managers.log("c"))
    wait_until("the others take changes", lambda: managers.tercet("node", "label", "a", "back=yes"))
    check([each["name"] for each in managers.document("manager", "ls")] == ["a", "b"], "c is not a manager")


def test_expired_without_the_authority(managers):
    """Managers that cannot renew are named with the cause, and the remedy works."""
    managers.kill()
    for name in "abc":
        age(managers.certificate(name), managers.authority, 0)
    managers.start()
    wait_until("the cause is named", lambda: managers.refused("its certificate expired", "status", code=5), 20)
    managers.kill()
    for name in "abc":
        managers.tercet("authority", "renew", managers.certificate(name), "--authority", managers.authority)
    managers.start()
    managers.wait_until_healthy()


def test_keys_last_unless_asked(managers):
    """Every way to a new key gives one that lasts as long as the authority, or until the time of --expires."""
    managers.import_authority()
    for home in managers.admin, join(managers, *CI), make_offline(managers, "ben", "ben"):
        check(lasts(home / "operator.pem", 19 * YEAR), f"the key of {home.name} lasts")
    check(keys(managers, "ci")[0]["untilRevoked"], "the list says so before the key's first use")
    limited = ["--role", "viewer", "--expires", "90d"]
    for home in join(managers, "eva", *limited), make_offline(managers, "ida", "ida", *limited):
        end = keys(managers, home.name)[0]["expiresMilliseconds"] / 1000
        check(abs(end - time.time() - 90 * 86400) < 120, f"the key of {home.name} is listed with its end")
        check(not lasts(home / "operator.pem", 91 * 86400), "its certificate has that end")
    check(not problems(managers, "operator_key_expiring"), "no end is near")

    step("A key's end closes its open connections")
    home = join(managers, "tom", "--role", "viewer", "--expires", "15s")
    managers.refused("expired", "log", "--follow", home=home)


def test_temporary_key_changes_no_role(managers):
    """A role belongs to all keys of a name, so neither way to a key with an end may change it."""
    managers.import_authority()
    join(managers, "eva", "--role", "viewer")
    raised = ["operator", "add", "eva", *CI[1:], "--expires", "1h"]
    managers.refused("would outlast", *raised)
    managers.refused("would outlast", *raised, "--authority", managers.authority, "--output", managers.directory / "x")
    roles = {each["name"]: each["grant"]["role"] for each in managers.document("operator", "ls")}
    check(roles["eva"] == "viewer", f"the old key is still a viewer's: {roles}")


def test_nearing_end(managers):
    """An expiring key is a problem until it is revoked, because CI may still have a copy of it."""
    managers.import_authority()
    home = old_key(managers, days_left=10)
    copy = shutil.copytree(home, managers.directory / "job")
    managers.tercet("status", home=copy)
    wait_until("the end is a problem", lambda: problems(managers, "operator_key_expiring"), 10)
    wait_until("and an alert", lambda: "operator ci" in managers.run("alert", "ls").stdout)
    old = keys(managers, "ci")[0]["id"]
    renewal = managers.run("join", token(managers, *CI), home=home)
    check(f"tercet operator revoke ci --key {old}" in renewal.stderr, f"the renewal names the old key: {renewal}")
    managers.tercet("status", home=copy)
    check(old in problems(managers, "operator_key_expiring")[0]["message"], "the old key is still a problem")
    managers.tercet("operator", "revoke", "ci", "--key", old)
    managers.refused("is revoked", "status", home=copy)
    managers.tercet("status", home=home)
    check(not problems(managers, "operator_key_expiring"), "the problem has ended")


def test_renewal_in_place(managers):
    """The guide's two commands replace an expired key. Another operator's token changes nothing, and stays valid."""
    managers.import_authority()
    home = old_key(managers, days_left=0)
    managers.refused("the key of operator ci expired", "status", home=home)
    before, other = (home / "operator.key").read_text(), token(managers, "ben", "--role", "viewer")
    managers.refused("operator.yaml exists", "join", other, home=home)
    check((home / "operator.key").read_text() == before, "the key is the same")
    managers.tercet("join", other, home=managers.directory / "ben")
    managers.tercet("join", token(managers, *CI), home=home)
    managers.tercet("status", home=home)
    check((home / "operator.key").read_text() != before, "the key is new")


def test_key_from_the_authority(managers):
    """A key that was signed offline is in the list and the history after its first use, and can be revoked alone."""
    first, second = make_offline(managers, "ben", "first"), make_offline(managers, "ben", "second")
    managers.tercet("status", home=first)
    check("ben" in managers.tercet("operator", "ls"), "the list has ben")
    (key,) = (each["id"] for each in keys(managers, "ben"))
    managers.tercet("status", home=first)
    check(managers.tercet("log").count(key) == 1, "the history has the key once")
    managers.refused("in use", "operator", "revoke", "ben", "--key", key, home=first)
    managers.refused("has no key", "operator", "revoke", "ben", "--key", "0" * 12)

    step("A key that acts without a quorum is listed afterwards")
    managers.kill("bc")
    wait_until("a has no quorum", lambda: problems(managers, "no_quorum"))
    managers.tercet("status", home=second)
    managers.start("bc")
    wait_until("both keys are listed", lambda: len(keys(managers, "ben")) == 2)

    step("A revocation outlasts a restart, and a new certificate for the same key")
    managers.tercet("operator", "revoke", "ben", "--key", key)
    managers.kill()
    managers.start()
    managers.wait_until_healthy()
    managers.tercet("authority", "renew", first / "operator.pem", "--authority", managers.authority)
    managers.refused("is revoked", "status", home=first)
    managers.tercet("operator", "ls", home=second)
    check([each["revoked"] for each in keys(managers, "ben")] == [True, False], "the list tells them apart")

    step("A manager with a new disk knows of no revocation, so it shows no logs")
    managers.kill()
    shutil.rmtree(managers.data("a"))
    managers.start("a")
    wait_until("a answers", lambda: managers.tercet("status"))
    check(managers.get("a", "/v1/logs/shop/web", home=first) == "noQuorum", "it waits for a quorum")


def test_authority_ends(managers):
    """The authority's expiry is a single problem months ahead. After the expiry, a command's error names it."""
    managers.kill()
    for name in "abc":
        age(managers.directory / name / "authority.pem", managers.authority, 300)
    managers.start()
    managers.wait_until_healthy()
    wait_until("the end is a problem", lambda: len(problems(managers, "authority_expiring")) == 1, 10)
    age(managers.admin / "authority.pem", managers.authority, 0)
    managers.refused("the cluster's authority expired", "status")
