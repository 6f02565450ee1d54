"""A webhook that is in the managers' files, as in a cluster from an earlier release."""

import lab
import pytest
from checks import check, wait_until
from inbox import WEBHOOK, Bare, doctor, leader, lost_follower, problems, replace_witness
from receivers import URL

IN_FILES = Bare(f'webhook: "{WEBHOOK}", ')
pytestmark = [pytest.mark.full, pytest.mark.lab(IN_FILES)]


def test_webhook_answers_404(receivers):
    """The status and the doctor say so, and the alert arrives once the webhook works."""
    receivers.status = 404
    with lost_follower():
        wait_until("the alert opens", lambda: "node_lost" in (lab.DIRECTORY / leader() / "log/tercetd.log").read_text())
        wait_until("the webhook refuses it", lambda: receivers.refusals)
    wait_until("the status has the problem", lambda: "404" in problems().get("receiver_failing", ""), 15)
    print(lab.tercet("status", "--check", exit_codes=(6,)), lab.tercet("alert", "ls"))
    check("404" in doctor(), "so has the doctor")
    receivers.status = 200
    receivers.await_alert("node_lost")
    wait_until("the problem ends", lambda: "receiver_failing" not in problems())


@pytest.mark.usefixtures("receivers")
def test_file_wins():
    """The managers keep their files' webhook, and the doctor names the difference."""
    lab.tercet("cluster", "settings", f"webhook={URL}/missing")
    lab.tercet("alert", "test")
    check("webhook in tercetd.yaml on a, b, c overrides" in doctor(), "the doctor names the files")
    lab.tercet("cluster", "settings", "webhook=")


@pytest.mark.lab(IN_FILES, reusable=False)
def test_replaced_manager(receivers):
    """The new manager's lack of the webhook is reported, and one command gives it the webhook."""
    replace_witness()
    wait_until("the status has the problem", lambda: "webhook" in problems().get("receiver_missing", ""), 20)
    check("webhook is only in tercetd.yaml on a, b" in doctor(), "the doctor names the files")
    print(lab.tercet("alert", "test", exit_codes=(1,)))

    def new_manager_leads():
        if (zone := leader()) in lab.DATA_ZONES:
            lab.run("stop", zone)
            lab.run("manager", zone, "start")
        return zone == "c"

    wait_until("the new manager leads", new_manager_leads, 120)
    wait_until("no manager counts as lost", lambda: "node_lost" not in lab.tercet("alert", "ls", "--open"))
    receivers.alerts.clear()
    with lost_follower():
        check(receivers.await_alert("node_lost")["from"] == lab.address("b"), "b sends the leader's alert")

    lab.tercet("cluster", "settings", f"webhook={WEBHOOK}")
    lab.tercet("alert", "test")
    check(lab.address("f") in [each["from"] for each in receivers.alerts], "the new manager reaches the webhook")
    wait_until("the problem ends", lambda: "receiver_missing" not in problems())
    check("webhook" not in doctor(), "the doctor finds no difference")
