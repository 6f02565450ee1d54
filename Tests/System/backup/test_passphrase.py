"""A passphrase that does not open the repository."""

import cluster
import pytest
from backed_up import PASSPHRASE, backed_up, backup, check_restores, listing, note, state
from checks import check

REFUSAL = "does not open the backups in"


@pytest.mark.full
@backed_up(passphrase=PASSPHRASE)
def test_wrong_passphrase_is_refused(site):
    """In the stack file, in a secret of the stack and in an external one. A new repository takes a new passphrase."""
    note("one")
    backup("create")
    stanza = state()["stanza"]
    right, wrong = site.repository / "right", site.repository / "wrong"
    right.write_text(PASSPHRASE)
    wrong.write_text("another passphrase")

    def check_refused(result, how):
        text = result.stderr
        check(REFUSAL in text and "another `repository`" in text and "another passphrase" not in text, f"{how}: {text}")

    check_refused(site.deploy(exit_code=1, passphrase="another passphrase"), "a new value is refused")
    del site.settings["passphrase"]
    check_refused(site.deploy(exit_code=1), "no passphrase is refused")
    site.rest = {"secrets": {"key": {"file": str(right)}}}
    site.deploy(passphrase_secret="key")
    site.rest = {"secrets": {"key": {"file": str(wrong)}}}
    check_refused(site.deploy(exit_code=1), "new content of the stack's secret is refused")
    check(REFUSAL in site.deploy(exit_code=1, verb="plan").stdout, "the plan foresees that")
    cluster.tercet("secret", "create", "external_key", str(right))
    site.rest = {"secrets": {"external_key": {"external": True}}}
    site.deploy(passphrase_secret="external_key")
    replace = ("secret", "create", "external_key", str(wrong), "--replace")
    check_refused(cluster.tercet(*replace, exit_codes=(1,)), "new content of an external secret is refused")
    check(state()["stanza"] == stanza, "the stanza goes on")
    check_restores("one")

    rotated = site.repository / "rotated"
    rotated.mkdir()
    rotated.chmod(0o777)
    del site.settings["passphrase_secret"]
    site.deploy(repository=str(rotated), passphrase="another passphrase")
    backup("create")
    check(len(listing()) == 1, "the new repository has a backup")
    check_restores("one")
    check_refused(site.deploy(exit_code=1, repository=str(site.repository)), "the old repository needs the old one")
