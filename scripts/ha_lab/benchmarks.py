"""Measures the time of a takeover and the cost of shared probes."""

import math
import random
import time
from collections.abc import Sequence
from dataclasses import replace

from .lab import Lab, Settings
from .sandbox import require, uptime
from .stories import begin_heal, wait_for_step, wait_for_success

DEFAULT_LEASE = 10


def percentile(values: Sequence[float], percent: int) -> float:
    return sorted(values)[math.ceil(len(values) * percent / 100) - 1]


def takeover(lab: Lab, settings: Settings, kills: int) -> None:
    """Kills the leader during a command, and measures until the run's next command begins on the host."""
    lab.start(replace(settings, lease_seconds=DEFAULT_LEASE, runbooks=["heal"]))
    lab.sign_in()
    seconds = []
    for number in range(kills):
        # This spreads the kills over the time between two renewals.
        time.sleep(random.uniform(0, DEFAULT_LEASE / 3))
        leader = lab.leader()
        incident = begin_heal(lab, f"kill{number}", through=leader)
        killed = uptime()
        leader.stop()
        seconds.append(wait_for_step(lab, incident, "enable").began - killed)
        lab.note(f"takeover after {seconds[-1]:.2f} s")
        wait_for_success(lab, incident)
        leader.start()
        lab.wait_until_whole()
    print("| Lease in | Kills | Minimum (s) | p50 (s) | p99 (s) |\n|---|---|---|---|---|")
    figures = (min(seconds), percentile(seconds, 50), percentile(seconds, 99))
    print(f"| {settings.backend} | {kills} | {' | '.join(f'{figure:.1f}' for figure in figures)} |")
    require(figures[-1] <= 2 * DEFAULT_LEASE, "p99 is more than twice the lease")


def probe_rate(lab: Lab, settings: Settings, nodes: int, interval: int) -> None:
    """Counts the probes that arrive at the nodes, and the CPU time that each daemon spends on them."""
    duration = max(20, 3 * interval)
    print(f"{nodes} nodes, probed every {interval} s: at most {nodes // interval} probes/s\n")
    print("| Instances | Ready (s) | Probes/s | CPU s per 1,000: leader | all | Memory (MB): leader | follower |")
    print("|---|---|---|---|---|---|---|")
    for count in [1] if settings.backend == "sqlite" else [1, 2, 3]:
        began = time.monotonic()
        lab.start(replace(settings, lease_seconds=DEFAULT_LEASE, weights=[100] * count, nodes=nodes,
                          interval_seconds=interval, runbooks=["node_down"]))
        ready = time.monotonic() - began
        time.sleep(max(5, interval))
        leader, elections = lab.instances[0] if count == 1 else lab.leader(), lab.elections()
        before = {instance: instance.usage()[0] for instance in lab.instances}
        lab.fleet.take_probes()
        time.sleep(duration)
        probes = lab.fleet.take_probes().total()
        require(lab.elections() == elections, "the leader lost its lease during the measurement")
        cpu = {instance: (instance.usage()[0] - before[instance]) * 1000 / probes for instance in lab.instances}
        followers = [f"{instance.usage()[1]:.0f}" for instance in lab.instances if instance is not leader]
        print(
            f"| {count} | {ready:.0f} | {probes / duration:.0f} | {cpu[leader]:.3f} | {sum(cpu.values()):.3f} "
            f"| {leader.usage()[1]:.0f} | {followers[0] if followers else ''} |"
        )
