"""Injects the faults of the random histories. Each one removes its cause before it returns."""

import random
import signal
import threading
import time
from collections.abc import Callable

from .instances import Instance
from .lab import Lab
from .sandbox import partition, poll

# In seconds. The runbook's limits are longer than twice the largest.
CLOCK_JUMPS = (-3600, -90, -5, 5, 90, 3600)
# A daemon that another fault restarts keeps its wrong time, which delays the timers of runs by that much.
SMALL_CLOCK_JUMPS = (-15, -5, 5, 15)

_delay_lock = threading.Lock()


class Fault:
    """One fault with its own random choices."""

    def __init__(self, lab: Lab, kind: str, dice: random.Random, is_alone: bool) -> None:
        self.lab = lab
        self.kind = kind
        self.dice = dice
        self.is_alone = is_alone
        self.description = kind

    def inject(self, delay: float = 0) -> None:
        time.sleep(delay)
        KINDS[self.kind](self)
        self.lab.note(f"ended: {self.description}")

    def begin(self, description: str) -> None:
        self.description = description
        self.lab.note(f"fault: {description}")

    def victim(self) -> tuple[Instance, str]:
        """Chooses an instance, usually the leader, and returns it with its role and name."""
        leader = self.lab.leader()
        chosen = self.dice.choice([leader] * 6 + self.lab.instances)
        return chosen, f"{'leader' if chosen is leader else 'follower'} {chosen.name}"

    def last(self, shortest: float = 1.2, longest: float = 2) -> None:
        """Waits for a random number of leases."""
        time.sleep(self.dice.uniform(shortest, longest) * self.lab.settings.lease_seconds)


def kill(fault: Fault) -> None:
    instance, name = fault.victim()
    fault.begin(f"kill {name}")
    instance.stop()
    fault.last(shortest=0)
    instance.start()


def pause(fault: Fault) -> None:
    instance, name = fault.victim()
    fault.begin(f"pause {name}")
    instance.send_signal(signal.SIGSTOP)
    fault.last()
    instance.send_signal(signal.SIGCONT)


def late_request(fault: Fault) -> None:
    """Delays a command of the leader on its host, and pauses the leader until its successor has run one there."""
    lab = fault.lab
    host = fault.dice.choice(lab.hosts)
    with _delay_lock:
        leader, term = lab.leader(), lab.elections()[-1][0]
        fault.begin(f"delay a command of leader {leader.name} on {host.machine.name}")
        with host.delaying(leader.machine) as waiting:
            poll(waiting.read_text, 2 * lab.settings.lease_seconds)
            leader.send_signal(signal.SIGSTOP)
            poll(lambda: any(command.term > term for command in host.ledger()), 4 * lab.settings.lease_seconds)
        fault.last(0.1, 0.2)
        leader.send_signal(signal.SIGCONT)


def one_way_partition(fault: Fault) -> None:
    lab = fault.lab
    instance, name = fault.victim()
    groups = {
        "PostgreSQL": lab.database.machines,
        "the hosts": [host.machine for host in lab.hosts],
        "its peers": [peer.machine for peer in lab.instances if peer is not instance],
    }
    if lab.settings.backend == "etcd":
        groups["etcd"] = [lab.etcd.machine]
    chosen = fault.dice.sample(sorted(groups), fault.dice.randint(1, len(groups)))
    sides = [(name, [instance.machine]), (" and ".join(chosen), [m for group in chosen for m in groups[group]])]
    fault.dice.shuffle(sides)
    fault.begin(f"drop packets from {sides[0][0]} to {sides[1][0]}")
    with partition(sides[0][1], sides[1][1]):
        fault.last()


def clock_jump(fault: Fault) -> None:
    instance, name = fault.victim()
    offset = fault.dice.choice(CLOCK_JUMPS if fault.is_alone else SMALL_CLOCK_JUMPS)
    fault.begin(f"move the clock of {name} by {offset:+} s")
    instance.machine.set_clock(offset)
    fault.last()
    instance.machine.set_clock(0)


def database_clock_jump(fault: Fault) -> None:
    offset = fault.dice.choice(CLOCK_JUMPS)
    with fault.lab.database.lock:
        machine = fault.lab.database.primary.machine
        fault.begin(f"move the clock of PostgreSQL by {offset:+} s")
        machine.set_clock(offset)
        fault.last()
        machine.set_clock(0)


def store_outage(fault: Fault) -> None:
    lab = fault.lab
    if lab.settings.backend == "etcd" and fault.dice.random() < 0.5:
        with lab.etcd.lock:
            fault.begin("crash etcd")
            lab.etcd.crash()
            fault.last()
            lab.etcd.start()
        return
    with lab.database.lock:
        fault.begin("crash PostgreSQL")
        lab.database.primary.crash()
        fault.last(shortest=0)
        lab.database.primary.start()
        lab.database.primary.wait_for_standby()


def promotion(fault: Fault) -> None:
    """Promotes the synchronous standby, which has every confirmed commit."""
    database = fault.lab.database
    with database.lock:
        if fault.dice.random() < 0.5:
            fault.begin("crash PostgreSQL and promote its standby")
            database.primary.crash()
        else:
            fault.begin("promote the standby while the primary runs")
        database.promote()
        fault.last(0, 1)
        database.restore_standby()


def lossy_promotion(fault: Fault) -> None:
    """Promotes an asynchronous standby that lacks the primary's last commits."""
    database = fault.lab.database
    with database.lock:
        database.make_asynchronous()
        fault.begin("promote a standby that lacks commits")
        with partition([database.primary.machine], [database.standby.machine]):
            fault.last(0.5, 1.5)
            database.primary.crash()
            database.promote()
        database.restore_standby()


KINDS: dict[str, Callable[[Fault], None]] = {
    "kill": kill,
    "pause": pause,
    "late-request": late_request,
    "partition": one_way_partition,
    "clock": clock_jump,
    "database-clock": database_clock_jump,
    "outage": store_outage,
    "promotion": promotion,
    "lossy-promotion": lossy_promotion,
}
