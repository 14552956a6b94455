"""The cases of each mode, and their clusters. Neighbours with the same setup share one cluster."""

from collections.abc import Callable
from dataclasses import replace
from typing import NamedTuple

from host_lab.setup import Setup

from . import cases, tools
from .case import Case
from .first_day import first_day


class Entry(NamedTuple):
    setup: Setup
    play: Callable[[Case], None]

    @property
    def name(self) -> str:
        return self.play.__name__.replace("_", "-")

    @property
    def mode(self) -> str:
        return "containers" if self.setup.in_containers else self.setup.mode


def _on(setup: Setup, *plays: Callable[[Case], None]) -> list[Entry]:
    return [Entry(setup, play) for play in plays]


ZOOKEEPER = Setup("zookeeper", log_directories=1)
KRAFT = Setup("kraft", min_isr=1, has_sasl=True)
COMBINED = Setup("combined")
CONTAINERS = Setup("combined", in_containers=True, restarting=("kafka1",))

# first_day must be the first case on its cluster, because the others grant the login its rights.
ENTRIES = [
    *_on(Setup("zookeeper", restarting=("kafka1",)), first_day),
    *_on(ZOOKEEPER, cases.restart_killed, cases.rolling, cases.cascade, cases.under_replicated),
    *_on(ZOOKEEPER, cases.probe_without_quorum, cases.disk_retention, cases.disk_dead_broker, cases.disk_reserve),
    *_on(ZOOKEEPER, cases.disk_broker_retention, tools.leaders_without_ssh, cases.zookeeper_quorum),
    *_on(replace(ZOOKEEPER, brokers=4), cases.drain),
    *_on(Setup("kraft", restarting=("kafka1",)), first_day),
    *_on(KRAFT, cases.restart_killed, cases.restart_without_leader, cases.rolling, cases.cascade),
    *_on(KRAFT, cases.lagging_follower, cases.consumer_lag, cases.user_without_acls, cases.disk_offline_directory),
    *_on(KRAFT, cases.disk_last_copy, cases.kraft_quorum, cases.rolling_controllers),
    *_on(KRAFT, tools.leaders, tools.leaders_without_ssh),
    *_on(replace(KRAFT, brokers=4), cases.drain, cases.stalled_move),
    *_on(replace(COMBINED, restarting=("kafka1",)), first_day),
    *_on(COMBINED, cases.restart_killed, cases.rolling, cases.cascade, cases.cascade_all, cases.min_isr_3),
    *_on(COMBINED, cases.kraft_quorum, cases.controllers_cut, cases.voter_with_new_disk),
    *_on(CONTAINERS, first_day, cases.consumer_lag, cases.disk_offline_directory, cases.voter_with_new_disk),
    *_on(CONTAINERS, tools.leaders, cases.kraft_quorum),
]
