"""Decides from Kafka and its clients whether a lab is healthy, and restores it after a fault."""

import json
import shutil
import time
from itertools import pairwise

from . import wire
from .lab import BROKERS, TOPIC, Lab
from .support import complete_lines, wait_for_kafka

PARTITIONS = 6
# Each partition gets a record at least every 1.2 s, so a longer pause than this is an outage.
LONGEST_NORMAL_PAUSE = 3.0
# Five seconds of the producer's records.
HIGHEST_NORMAL_LAG = 250
FULL_DISK = 0.85


def _acknowledgements(lab: Lab, last_bytes: int | None = None) -> list[tuple[float, int, int]]:
    """Returns the time, partition and value of each record in the producer's log."""
    lines = complete_lines(lab.client_log("producer"), last_bytes)
    events = (json.loads(line) for line in lines if line.startswith("{") and "producer_send_success" in line)
    return [(event["timestamp"] / 1000, event["partition"], int(event["value"])) for event in events]


def _client_symptom(lab: Lab) -> str | None:
    start = time.time() - LONGEST_NORMAL_PAUSE
    recent = [each for each in _acknowledgements(lab, 64_000) if each[0] > start]
    if len({partition for _, partition, _ in recent}) < PARTITIONS:
        return "the producer cannot write to every partition"
    read = [int(line) for line in complete_lines(lab.client_log("consumer"), 200) if line.isdigit()]
    if not read or recent[-1][2] - min(read) > HIGHEST_NORMAL_LAG:
        return "the consumer is behind"
    return None


def _broker_symptom(lab: Lab, broker: int) -> str | None:
    address = lab.broker_address(broker)
    view = wire.metadata(address)
    if missing := set(BROKERS) - set(view.brokers):
        return f"the cluster does not list broker {min(missing)}"
    for partition in view.partitions:
        if partition.leader < 0:
            return f"{partition} is offline"
        if set(partition.in_sync) != set(partition.replicas):
            return f"{partition} has replicas that are not in sync"
    if wire.has_throttle(address, broker):
        return f"broker {broker} is throttled"
    usage = shutil.disk_usage(lab.disk(broker))
    if lab.has_disks and usage.used > FULL_DISK * usage.total:
        return f"the disk of broker {broker} is full"
    return None


def symptom(lab: Lab) -> str | None:
    """Returns the first thing that is wrong. Displaced leaders do not count, because every restart leaves some."""
    for broker in BROKERS:
        try:
            if found := _broker_symptom(lab, broker):
                return found
        except OSError as error:
            return f"broker {broker} does not answer: {error}"
    if found := _client_symptom(lab):
        return found
    status = lab.status()
    return None if status["verdict"] == "healthy" else str(status["sentence"])


def displaced_leaders(cluster: wire.Metadata) -> list[wire.Partition]:
    return [partition for partition in cluster.partitions if partition.leader != partition.replicas[0]]


def worst_partition_pause(lab: Lab, start: float, end: float) -> float:
    """Returns the seconds without writes of the partition that had the most."""
    times: dict[int, list[float]] = {partition: [] for partition in range(PARTITIONS)}
    for moment, partition, _ in _acknowledgements(lab):
        if start < moment < end:
            times[partition].append(moment)
    pauses = ([later - earlier for earlier, later in pairwise([start, *sorted(each), end])] for each in times.values())
    return max(sum(pause for pause in each if pause > LONGEST_NORMAL_PAUSE) for each in pauses)


def restore(lab: Lab) -> None:
    """Removes the topics of a fault, and waits until the lab is healthy and has its preferred leaders."""

    def is_restored() -> bool:
        for view in lab.views():
            if topics := {each.topic for each in view.partitions if not each.topic.startswith("__")} - {TOPIC}:
                wire.delete_topics(view, topics)
                return False
            if displaced_leaders(view):
                wire.elect_preferred_leaders(view)
                return False
        return symptom(lab) is None

    wait_for_kafka("the lab is restored", is_restored)
