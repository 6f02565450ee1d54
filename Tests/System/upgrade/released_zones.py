"""A lab without a site, which a release has started."""

from dataclasses import dataclass

import lab
from labs import Flavour
from release import RELEASES, using


@dataclass
class ReleasedZones(Flavour):
    commit: str

    def create(self, resources):
        release = RELEASES[self.commit]
        release.provide()
        with using(release.programs):
            lab.run("up")
        for zone in lab.DATA_ZONES:
            lab.run("exec", zone, str(lab.EXAMPLES / "shop/build-image"))
