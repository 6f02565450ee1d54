"""Packs the database of RELSTORAGE_DSN, whether it keeps a history or not.

Any backend image runs it: python pack_site.py DAYS
"""

# These imports exist in the image only.
# mypy: disable-error-code="import-not-found, import-untyped"

import argparse
import os
import sys
import tempfile
from contextlib import closing
from pathlib import Path

import psycopg2
from relstorage import zodbpack

# Blobs are in the database; their directory is only a cache.
CONFIGURATION = """
<relstorage>
  keep-history {keeps_history}
  create-schema false
  shared-blob-dir false
  blob-dir {directory}/blobs
  <postgresql>
    dsn $(RELSTORAGE_DSN)
  </postgresql>
</relstorage>
"""


def keeps_history() -> bool:
    with closing(psycopg2.connect(os.environ["RELSTORAGE_DSN"])) as database:
        cursor = database.cursor()
        cursor.execute("SELECT attname FROM pg_attribute WHERE attrelid = to_regclass('object_state')")
        columns = [name for (name,) in cursor]
    if not columns:
        sys.exit("the database has no tables of RelStorage; check RELSTORAGE_DSN")
    return "prev_tid" in columns


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("days", help="revisions and unreferenced objects of this many days are kept")
    days = parser.parse_args().days
    with tempfile.TemporaryDirectory() as directory:
        file = Path(directory, "zodbpack.conf")
        file.write_text(CONFIGURATION.format(keeps_history=keeps_history(), directory=directory))
        zodbpack.main(["zodbpack", f"--days={days}", str(file)])
