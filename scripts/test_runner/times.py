"""Reads and writes the recorded times of the suites."""

from pathlib import Path

from . import plan

FILE = "test-times.txt"
HEADER = """\
# The elapsed seconds of each suite under `make test LONG=1`, on two 2 GHz cores. The longest suites start first.
# Every run writes this list with its own times into its directory `tests`. To record them, copy that file here.
"""
# A suite that is new, or shorter than this, has no line.
SHORTEST_SECONDS = 1.0


class Times:
    def __init__(self, seconds: dict[str, float]) -> None:
        self.seconds = seconds

    @classmethod
    def recorded(cls) -> "Times":
        rows = (line.split(maxsplit=1) for line in plan.listed_in(FILE))
        return cls({suite: float(seconds) for seconds, suite in rows})

    def of(self, suite: str) -> float:
        return self.seconds.get(suite, SHORTEST_SECONDS / 2)

    def write(self, directory: Path) -> None:
        rows = sorted((-round(time), suite) for suite, time in self.seconds.items() if time >= SHORTEST_SECONDS)
        (directory / FILE).write_text(HEADER + "".join(f"{-time} {suite}\n" for time, suite in rows))
