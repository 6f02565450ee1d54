"""The lab with the Plone example."""

from dataclasses import dataclass

import stack
import walkthrough
from labs import Flavour


@dataclass
class Plone(Flavour):
    needs = ("site",)

    def create(self, resources):
        stack.start()
        walkthrough.wait_until_served()
