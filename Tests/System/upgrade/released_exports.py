"""A release's cluster settings, its own backup and its sealed export, and the checks that they outlive the upgrade."""

import cluster
import lab
import released_shop as shop
import released_tickets as tickets
from checks import check
from timing import within

REPOSITORY = "/var/backups/tercet"
PASSPHRASE_FILE = shop.DIRECTORY / "passphrase.txt"
PASSPHRASE_OPTION = "--passphrase-file", str(PASSPHRASE_FILE)
SEALED = shop.DIRECTORY / "sealed.export"


def enable(*options):
    PASSPHRASE_FILE.write_text("the cluster's throw-away passphrase\n")
    schedules = "--schedule", "0 2 29 2 *", "--drill", "never"
    cluster.tercet("cluster", "backup", "enable", REPOSITORY, *PASSPHRASE_OPTION, *schedules, *options)


def change_settings(**values):
    cluster.tercet("cluster", "settings", *(f"{name}={value}" for name, value in values.items()))


def seal():
    cluster.tercet("cluster", "export", str(SEALED), *PASSPHRASE_OPTION)


def listed():
    return shop.lines("cluster", "backup", "ls")


def is_stored():
    backup = shop.answer("status")["clusterBackup"]
    return "pendingSinceMilliseconds" not in backup and "running" not in backup


def wait_until_stored():
    within(90, "an export has every change", is_stored, interval=1)


class Exports:
    def create(self):
        change_settings(accessLog="stdout", trustedProxies=f"127.0.0.0/8,{lab.host(90)}")
        self.settings = shop.answer("cluster", "settings")
        enable()
        wait_until_stored()
        cluster.tercet("cluster", "backup", "verify")
        (self.drilled,) = [each for each in listed() if each["passedDrill"]]
        seal()

    def check(self):
        found = shop.answer("cluster", "settings")
        check(found["values"] == self.settings["values"], f"the settings are those of the release ({found})")
        wait_until_stored()
        cluster.tercet("cluster", "backup", "create")
        exports = listed()
        check(self.drilled in exports, "the release's export is listed as the release listed it")
        check(exports[-1] != self.drilled and all(each["own"] for each in exports), "new exports continue its history")
        cluster.tercet("cluster", "backup", "verify")
        source = "--from", REPOSITORY, "--backup", self.drilled["label"], "--stack", tickets.STACK
        preview = cluster.tercet("cluster", "recover", *source, *PASSPHRASE_OPTION, "--dry-run").stdout
        check(self.drilled["label"] in preview, "a recovery reads the release's export from the repository")
        cluster.tercet("scale", f"{tickets.STACK}/web=0")
        cluster.tercet("cluster", "import", str(SEALED), *PASSPHRASE_OPTION, "--stack", tickets.STACK, "--replace")
        (web,) = [each for each in shop.answer("status")["services"] if each["name"] == f"{tickets.STACK}/web"]
        check(web["wanted"] == 1, "the release's sealed export brings the stack's former scale back")
        shop.wait_until_healthy()
