"""A certificate authority with an intermediate, from which tests buy certificates."""

import subprocess
import time
from collections import namedtuple

# Texts in PEM. The chain is the leaf and the intermediate.
Bought = namedtuple("Bought", "leaf chain key")
CONFIGURATION = """
[ca]
default_ca = vendor
[vendor]
database = index
new_certs_dir = .
rand_serial = yes
default_md = sha256
copy_extensions = copy
unique_subject = no
policy = names
[names]
commonName = supplied
"""
ELLIPTIC = "ec -pkeyopt ec_paramgen_curve:P-256"


class Vendor:
    def __init__(self, directory):
        self.directory = directory
        directory.mkdir()
        (directory / "index").touch()
        (directory / "ca.cnf").write_text(CONFIGURATION)
        authority = f"req -x509 -newkey {ELLIPTIC} -nodes -days 400 -addext keyUsage=keyCertSign"
        self.openssl(f"{authority} -subj /CN=Root -out root -keyout root.key")
        self.openssl(f"{authority} -subj /CN=Intermediate -CA root -CAkey root.key -out middle -keyout middle.key")
        self.root = self.read("root")

    def openssl(self, words):
        subprocess.run(["openssl", *words.split()], cwd=self.directory, check=True, capture_output=True)

    def read(self, name):
        return (self.directory / name).read_text()

    def sell(self, host, days=(-1, 90), key=ELLIPTIC):
        """`days` are the beginning and the end of its validity, from now."""
        start, end = (time.strftime("%y%m%d%H%M%SZ", time.gmtime(time.time() + each * 86400)) for each in days)
        self.openssl(f"req -newkey {key} -nodes -subj /CN=site -addext subjectAltName=DNS:{host} -out csr -keyout key")
        signer = "ca -batch -notext -config ca.cnf -cert middle -keyfile middle.key"
        self.openssl(f"{signer} -startdate {start} -enddate {end} -in csr -out leaf")
        return Bought(self.read("leaf"), self.read("leaf") + self.read("middle"), self.read("key"))
