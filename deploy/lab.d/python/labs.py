# mypy: ignore-errors
"""The flavours of lab that tests ask for, and the life of the one lab that a run has at a time."""

import os
from contextlib import ExitStack
from dataclasses import dataclass
from unittest.mock import patch

import lab


@dataclass
class Flavour:
    """A kind of lab. Tests with equal flavours share one. This base class leaves `deploy/lab up` to the test."""

    # The sets of conda_forge.py that it needs.
    needs = ()

    def variants(self, options):
        """The flavours to run the test on, by name, given the command line's options."""
        return {"": self}

    def create(self, resources):
        """Starts the lab. `resources` is an ExitStack that is closed after the lab is down."""

    def begin(self, created, resources):
        """Runs before each test, with the result of `create`, and returns the value of the fixture `running_lab`.

        `resources` is closed after the test.
        """
        return created

    def end(self, value):
        """Runs after each test that passed, with the result of `begin`. A failure here fails the test."""


class Labs:
    """Owns the lab named by TERCET_LAB_NAME from the first `provide` on."""

    def __init__(self):
        self.flavour = None
        self.created = None
        self.is_reusable = False
        self.resources = ExitStack()

    def can_reuse(self, flavour):
        return self.is_reusable and flavour == self.flavour

    def provide(self, flavour):
        """Returns what the flavour's `create` returned. The caller sets `is_reusable` again if the lab still is."""
        can_reuse = self.can_reuse(flavour)
        self.is_reusable = False
        if not can_reuse:
            self.take_down()
            self.flavour = flavour
            # Files of a lab that no longer runs.
            lab.run("down")
            # Labs take settings from the environment, and tests enter the zones' networks.
            self.resources.enter_context(patch.dict(os.environ))
            self.resources.enter_context(lab.restoring_network())
            self.created = flavour.create(self.resources)
        return self.created

    def take_down(self):
        with self.resources:
            if self.flavour is not None:
                lab.run("down")
                self.flavour = None
