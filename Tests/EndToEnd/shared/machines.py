"""The machines of Tests/EndToEnd/Machines/net with one wall clock, and the manual that operates them."""

import mmap
import os
import time
from pathlib import Path

from harness import blocks, page, sections, shell

HOME = Path(os.environ["MACHINES"])
DAY = 86400


def set_up_steps():
    """Returns the headings of the single steps in MACHINES.md that set up a cluster, its servers and its monitoring."""
    steps = list(sections(page("MACHINES")))
    steps = steps[steps.index("Make certificates") : steps.index("Enable the timers") + 1]
    return [heading for heading in steps if blocks("MACHINES", heading)]


class Machines:
    def __init__(self):
        self.day = 0
        offset = HOME / "clock"
        offset.write_bytes(bytes(8))
        with offset.open("r+b") as file:
            self.offset = memoryview(mmap.mmap(file.fileno(), 0)).cast("q")
        self.environment = os.environ | {"LD_PRELOAD": str(HOME / "clock.so"), "CLOCK_OFFSET": str(offset)}

    def advance(self, days):
        """Steps the wall clock of every process but this one."""
        self.day += days
        self.offset[0] = self.day * DAY

    def now(self):
        return time.time() + self.day * DAY

    def shell(self, script):
        """Runs commands on the administrator's machine, and returns their output."""
        try:
            return shell(script, env=self.environment).stdout
        except AssertionError as error:
            raise AssertionError(f"day {self.day}: {error}") from None

    def manual(self, name, heading):
        """Runs the commands under a heading. Later commands see what they export."""
        script = blocks(name, heading)[0] + "printf '\\0%s' \"${QUARTET_INDEX_KEYS:-}\""
        # The export asks for approval, which needs a terminal.
        script = script.replace("quartet rules export\n", "quartet rules export --yes\n")
        output, _, exported = self.shell(script).rpartition("\0")
        if exported:
            self.environment["QUARTET_INDEX_KEYS"] = exported
        return output
