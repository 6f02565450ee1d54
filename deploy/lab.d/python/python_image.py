"""An image for applications in Python. Its containers get Python by mounting the machine's /usr."""

import tarfile
from collections.abc import Iterable
from pathlib import Path

import lab


def build(name: str, files: Iterable[Path], zones: Iterable[str]) -> None:
    """The files are in the image's root directory."""
    image = lab.DIRECTORY / "python-image.tar"
    with tarfile.open(image, "w") as archive:
        for file in files:
            archive.add(file, file.name)
        for directory in "bin", "lib", "lib64":
            link = tarfile.TarInfo(directory)
            link.type, link.linkname = tarfile.SYMTYPE, f"usr/{directory}"
            archive.addfile(link)
    for zone in zones:
        lab.docker(zone, "import", str(image), name)
