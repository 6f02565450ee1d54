# mypy: ignore-errors
"""The lab with the Plone example."""

import os
from dataclasses import dataclass

import lab
import stack
import walkthrough
from labs import Flavour


@dataclass
class Plone(Flavour):
    needs = ("site",)
    tolerance: str = lab.SHORTEST_TOLERANCE

    def create(self, resources):
        os.environ["TERCET_LAB_TOLERANCE"] = self.tolerance
        warnings = stack.start()
        assert not warnings, f"the quickstart's deploy warns: {warnings}"
        walkthrough.wait_until_served()
