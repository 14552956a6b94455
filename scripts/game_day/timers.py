"""The daemon's timers that the script depends on, in seconds."""

from typing import NamedTuple


class Timers(NamedTuple):
    # The window in which a second failure of a node needs an approval.
    hour: int
    page_after: int
    report_after: int = 60

    @property
    def time_limit(self) -> int:
        """The time after the injection at which the script repairs a fault, with or without a page."""
        return self.page_after + 300


DEFAULT = Timers(hour=3600, page_after=600)
# 'page_after' stays above two minutes, so that it cannot be what pages an outage of writes in time.
SHORTENED = Timers(hour=180, page_after=180)
