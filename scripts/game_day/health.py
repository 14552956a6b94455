"""Decides from Kafka and its clients whether a lab is healthy, and restores it after a fault."""

import shutil
import time
from itertools import pairwise

from host_lab import wire
from host_lab.cluster import PARTITIONS, TOPIC, Cluster
from host_lab.records import Acknowledgement, acknowledgements
from host_lab.support import complete_lines, wait_for_kafka

# Each partition gets a record at least every 1.2 s, so a longer pause than this is an outage.
LONGEST_NORMAL_PAUSE = 3.0
# Five seconds of the producer's records.
HIGHEST_NORMAL_LAG = 250
FULL_DISK = 0.85


def _recent_writes(lab: Cluster) -> list[Acknowledgement]:
    start = time.time() - LONGEST_NORMAL_PAUSE
    return [each for each in acknowledgements(lab.client_log("producer"), 64_000) if each.at > start]


def takes_writes(lab: Cluster) -> bool:
    return len({each.partition for each in _recent_writes(lab)}) == PARTITIONS


def _client_symptom(lab: Cluster) -> str | None:
    recent = _recent_writes(lab)
    if len({each.partition for each in recent}) < PARTITIONS:
        return "the producer cannot write to every partition"
    read = [int(line) for line in complete_lines(lab.client_log("consumer"), 200) if line.isdigit()]
    if not read or int(recent[-1].value) - min(read) > HIGHEST_NORMAL_LAG:
        return "the consumer is behind"
    return None


def _broker_symptom(lab: Cluster, broker: int) -> str | None:
    if wire.has_throttle(lab.broker_address(broker), broker):
        return f"broker {broker} is throttled"
    if any(usage.used > FULL_DISK * usage.total for usage in map(shutil.disk_usage, lab.disks(broker))):
        return f"a disk of broker {broker} is full"
    return None


def symptom(lab: Cluster) -> str | None:
    """Returns the first thing that is wrong. Displaced leaders do not count, because every restart leaves some."""
    if found := lab.problem():
        return found
    for broker in lab.brokers:
        try:
            if found := _broker_symptom(lab, broker):
                return found
        except OSError as error:
            return f"broker {broker} does not answer: {error}"
    return _client_symptom(lab)


def displaced_leaders(cluster: wire.Metadata) -> list[wire.Partition]:
    return [partition for partition in cluster.partitions if partition.leader != partition.replicas[0]]


def write_pauses(lab: Cluster, start: float, end: float) -> list[list[tuple[float, float]]]:
    """Returns for each of the producer's partitions when its outages began and ended."""
    times: dict[int, list[float]] = {partition: [] for partition in range(PARTITIONS)}
    for moment, partition, _, _ in acknowledgements(lab.client_log("producer")):
        if start < moment < end:
            times[partition].append(moment)
    gaps = (pairwise([start, *sorted(each), end]) for each in times.values())
    return [[(earlier, later) for earlier, later in each if later - earlier > LONGEST_NORMAL_PAUSE] for each in gaps]


def topics(cluster: wire.Metadata) -> set[str]:
    """Returns the topics, except those of Kafka and of Selfheal's canary."""
    return {each.topic for each in cluster.partitions if not each.topic.startswith("__") and "canary" not in each.topic}


def restore(lab: Cluster) -> None:
    """Removes the topics of a fault, and waits until the lab is healthy and has its preferred leaders."""

    def is_restored() -> bool:
        for view in lab.views():
            if left := topics(view) - {TOPIC}:
                wire.delete_topics(view, left)
                return False
            if displaced_leaders(view):
                wire.elect_preferred_leaders(view)
                return False
        return symptom(lab) is None

    wait_for_kafka("the lab is restored", is_restored)
