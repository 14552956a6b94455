"""Compares the records that the cluster acknowledged with those that it still has."""

import json
from itertools import pairwise
from pathlib import Path
from typing import NamedTuple

from .support import complete_lines

SHORTEST_PAUSE = 1.0


class Acknowledgement(NamedTuple):
    at: float
    partition: int
    offset: int
    value: str


class Audit(NamedTuple):
    acknowledged: int
    lost: int
    seconds_without_writes: int


def acknowledgements(producer_log: Path, last_bytes: int | None = None) -> list[Acknowledgement]:
    lines = complete_lines(producer_log, last_bytes)
    events = (json.loads(line) for line in lines if line.startswith("{") and "producer_send_success" in line)
    return [Acknowledgement(e["timestamp"] / 1000, e["partition"], e["offset"], e["value"]) for e in events]


def audit(written: list[Acknowledgement], stored: dict[int, dict[int, bytes]], start: float, end: float) -> Audit:
    """The start limits the count and the pauses, but a lost record counts whenever it was written."""
    times = sorted(each.at for each in written if each.at >= start)
    pauses = (later - earlier for earlier, later in pairwise([start, *times, end]))
    # A truncated log reuses offsets, so the value must match too.
    lost = sum(stored.get(each.partition, {}).get(each.offset) != each.value.encode() for each in written)
    return Audit(len(times), lost, round(sum(pause for pause in pauses if pause > SHORTEST_PAUSE)))
