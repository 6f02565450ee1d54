"""Three Debian 13 machines with only sshd, and a workstation with the client. `empty.sh` sets them up."""

import shlex

from checks import check
from machines import Machine, Machines


class EmptyMachines(Machines):
    """The workstation reaches them as a.example.org and so on, and has the packages in /root/packages."""

    def __init__(self, work):
        super().__init__(work)
        self.workstation = Machine(self, "w", "10.202.0.10")

    def command(self, line, **options):
        """Runs a shell command in the workstation's /root, and returns both outputs."""
        return self.workstation.shell(f"cd /root; exec 2>&1; {line}", **{"seconds": 900} | options)

    def tercet(self, *words, **options):
        return self.workstation.run("tercet", *words, **options)

    def add(self, destination, *words, **options):
        return self.command(shlex.join(["tercet", "machine", "add", destination, *words]), **options)

    def check_refused(self, text, destination, *words):
        """The command ends with 1 and one line of error."""
        line = shlex.join(["tercet", "machine", "add", destination, *words])
        errors = self.command(f"{line} >/dev/null", exit_codes=(1,)).splitlines()
        check(len(errors) == 1 and text in errors[0], f"one message says '{text}': {errors}")

    def version(self, machine):
        """Empty without the package."""
        return machine.run("dpkg-query", "--show", "--showformat=${Version}", "tercetd", exit_codes=(0, 1))
