"""The recipes for RelStorage under the entrypoint of Plone's image, on one Postgres and one ZEO server."""

import os
import shutil
import subprocess
import tempfile
from contextlib import closing
from pathlib import Path

import lab
import psycopg2
import pytest
from checks import check, wait_until
from public_images import FILES

pytestmark = [pytest.mark.full, pytest.mark.needs("site")]

PROGRAMS = Path("/opt/tercet-site/bin")

FILL = """
import os, transaction, ZEO, ZODB.blob
root = ZEO.connection(os.environ["ZEO_ADDRESS"], blob_dir=os.environ["CLIENT_HOME"] + "/filled").root
for text in b"garbage", b"kept":
    root.file = ZODB.blob.Blob(text)
    transaction.commit()
"""

READ_AND_SAVE = """
import transaction
app.title = app._p_jar.root.file.open().read().decode()
transaction.commit()
print("title:", app.title)
"""


@pytest.fixture
def work():
    """A directory with the sockets of both servers."""
    postgres = min(Path("/usr/lib/postgresql").glob("*/bin"))
    with tempfile.TemporaryDirectory() as directory:
        shutil.chown(directory, "postgres")
        owner = {"user": "postgres", "cwd": directory}
        subprocess.run([postgres / "initdb", "--no-sync", "-E", "UTF8", "-A", "trust", "pg"], check=True, **owner)
        work = Path(directory)
        storage = f"<filestorage>\npath {work}/Data.fs\nblob-dir {work}/zeo-blobs\n</filestorage>\n"
        (work / "zeo.conf").write_text(f"<zeo>\naddress {work}/zeo\n</zeo>\n{storage}")
        servers = [
            subprocess.Popen([postgres / "postgres", "-D", "pg", "-h", "", "-k", work], **owner),
            subprocess.Popen([PROGRAMS / "python", "-m", "ZEO.runzeo", "-C", work / "zeo.conf"], env=variables(work)),
        ]
        try:
            wait_until("Postgres answers", lambda: subprocess.call([postgres / "pg_isready", "-qh", work]) == 0)
            yield work
        finally:
            for server in servers:
                server.terminate()
                server.wait()


def variables(work):
    return {
        "PATH": os.environ["PATH"],
        "PYTHONPATH": next(Path("/opt/tercet-zeo/lib").glob("python*/site-packages")),
        "CLIENT_HOME": work,
        "ZEO_ADDRESS": work / "zeo",
        "RELSTORAGE_DSN": f"host={work} user=postgres",
    }


def backend(work, *command, **settings):
    words, environment = ["./docker-entrypoint.sh", *command], variables(work) | settings
    return subprocess.check_output(words, cwd=FILES / "backend", env=environment, text=True, timeout=300)


def convert(work, settings):
    backend(work, "bin/python", "-c", FILL)
    recipe = (lab.EXAMPLES / "zeo/zodbconvert.conf").read_text()
    (work / "zodbconvert.conf").write_text(recipe.replace("/tmp/", f"{work}/"))
    backend(work, PROGRAMS / "zodbconvert", work / "zodbconvert.conf", **settings)


def blobs(work):
    with closing(psycopg2.connect(variables(work)["RELSTORAGE_DSN"])) as database:
        cursor = database.cursor()
        cursor.execute("SELECT lo_get(chunk) FROM blob_chunk")
        return sorted(bytes(content) for (content,) in cursor)


# The recipe of Tercet 0.3 kept no history.
@pytest.mark.parametrize("settings", [{}, {"RELSTORAGE_KEEP_HISTORY": "false"}], ids=["default", "history-free"])
def test_conversion_and_pack(work, settings):
    """Zope starts on the converted database, and the pack job finds its schema without the backend's settings."""
    convert(work, settings)
    (work / "script.py").write_text(READ_AND_SAVE)
    check("title: kept" in backend(work, "run", work / "script.py", **settings), "Zope reads the blob, and saves")
    for days, expected in ("7", [b"garbage", b"kept"]), ("0", [b"kept"]):
        backend(work, "bin/python", lab.EXAMPLES / "plone/scripts/pack_site.py", days)
        check(blobs(work) == expected, f"a pack that keeps {days} days leaves {expected}")
