"""The walk-through of deploy/quickstart --plone."""

import json
import os
import sys
from functools import partial

import lab
import stack
from checks import Failure, check, say, step, wait_until
from client import Editor, Visitor, text_file, unique_word


def wait_until_cached(path: str, word: str) -> None:
    for zone in lab.DATA_ZONES:
        wait_until(f"zone {zone}: {path} is a HIT and says '{word}'", partial(Visitor(zone).has_cached, path, word), 30)


def public_on_follower(word: str) -> set[str]:
    """The paths that visitors would find in the Solr follower's copy."""
    zone = lab.other(stack.SOLR_LEADER_ZONE)
    query = f"http://127.0.0.1:8983/solr/plone/select?q={word}&fq=allowedRolesAndUsers:Anonymous&fl=path_string&wt=json"
    found = lab.docker(zone, "exec", *stack.containers(zone, "solr-follower")[:1], "wget", "-qO-", query)
    return {each["path_string"].removeprefix("/Plone") for each in json.loads(found)["response"]["docs"]}


def wait_until_replicated(word: str) -> None:
    wait_until(f"the Solr follower has '{word}'", lambda: public_on_follower(word))


def wait_until_served() -> None:
    wait_until("both zones serve over HTTPS", lambda: all(Visitor(zone).get_uncached("/") for zone in lab.DATA_ZONES))


def walk() -> str:
    """Returns the path of the page."""
    old, new = unique_word(), unique_word()
    wait_until_served()

    step(f"An editor creates a page and uploads a file: Plone's REST API, at https://{stack.HOST}")
    say(f"its address {stack.ingress_address()} is in zone {stack.ingress()['holder']}; Pebble issued the certificate")
    editor = Editor()
    page = editor.create("", "Document", title=f"Page {old}")
    editor.publish(page)
    file = editor.create("", "File", title="Notes", file=text_file(f"Notes on {old}"))
    say(f"ok: the page is {page}, the file {file}")

    step("Both Varnish cache them")
    for path in page, file:
        wait_until_cached(path, old)

    step("The editor changes both, in zone b; Plone sends its purges to http://purger")
    editor = Editor("b")
    editor.edit(page, title=f"Page {new}")
    editor.edit(file, file=text_file(f"Notes on {new}"))
    for path in page, file:
        wait_until_cached(path, new)

    step("Solr finds the page by its title and the file by its text")
    for zone in lab.DATA_ZONES:
        check(Visitor(zone).search(new) == {page, file}, f"zone {zone}: a search for '{new}' finds both")
    check(f"{file}/view" in Visitor("a").get(f"/@@search?SearchableText={new}").text, "so does the search page")
    check(not Visitor("a").search(old), f"'{old}' is no longer found")
    wait_until_replicated(new)

    step("Visitors cannot purge, and Plone knows their addresses")
    Visitor("a").call("PURGE", page, status=405)
    say("ok: PURGE from a visitor gets 405")
    logged = f"{lab.address('c')} PATCH"
    wait_until(f"Plone has logged '{logged}'", lambda: logged in stack.log("backend"))
    return page


def main() -> None:
    os.environ["TERCET_LAB_TOLERANCE"] = lab.SHORTEST_TOLERANCE
    stack.start()
    step("A new cluster waits 5 s for a silent zone, because rented machines pause. This one fails over after 600 ms")
    lab.show("exec", "c", "tercet", "cluster", "settings", f"tolerance={lab.SHORTEST_TOLERANCE}")
    lab.show("exec", "c", "tercet", "status")
    page = walk()
    step("Done. The site is running; look around:")
    print(f"""\
           deploy/lab exec c curl --cacert {stack.CERTIFICATE} \\
             --resolve {stack.HOST}:443:{stack.ingress_address()} https://{stack.HOST}{page}
           deploy/lab exec c tercet ps
           . {stack.SETTINGS}   # the stack file's variables, with the password of 'admin'
           deploy/lab cut a    # zone b takes the address and serves; 'deploy/lab heal' undoes it
           deploy/lab down     # stops everything and removes its files""")


if __name__ == "__main__":
    try:
        main()
    except Failure as failure:
        sys.exit(f"quickstart: {failure}")
