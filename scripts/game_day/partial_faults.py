"""The faults in which a server still runs, or in which a start is not the whole answer."""

import re
import time
from pathlib import Path

from host_lab.setup import DATA, REPLICATION_PORT
from host_lab.support import Failure, wait_for_kafka

from . import health
from .extras import ExtraBroker
from .fault import STARTS, Fault, TwoStepFault
from .faults import BrokerExitsAtStart
from .pager import Question

# ── The network ──


class SickLeader(Fault):
    """One-way partition: a leader drops its followers."""

    name = "sick-leader"
    runbooks = ("restart_service",)

    def inject(self) -> None:
        self.cause = rf"{self.host}\b[^\n]*(sick.leader|followers)|(sick.leader)[^\n]*{self.host}\b"
        self.needs_approval[self.host] = time.time()
        self.lab.site.hosts[self.host].block(REPLICATION_PORT)

    def needs_manual_repair(self) -> bool:
        """Before Kafka 4, only the last in-sync replica can lead again, so its restart cannot get around the fault."""
        is_restarted = any(each.began >= self.began and each.outcome == "succeeded" for each in self.daemon.runs())
        return is_restarted and self.lab.distribution.version < "4"

    def repair(self) -> None:
        self.lab.site.hosts[self.host].unblock()

    def clean_up(self) -> None:
        self.repair()


class ClientsCutOff(Fault):
    """Clients cannot reach one broker."""

    name = "clients-cut-off"

    def inject(self) -> None:
        self.cause = rf"{self.host}\b[^\n]*client|client[^\n]*{self.host}\b"
        self.broken = set()
        self.lab.site.hosts[self.host].block(self.lab.setup.client_port)

    def repair(self) -> None:
        self.lab.site.hosts[self.host].unblock()


# ── Processes ──


class CrashLoop(BrokerExitsAtStart):
    """Crash loop under `Restart=always`."""

    name = "crash-loop"
    POLICY = "/etc/systemd/system/kafka.service.d/always.conf"

    def prepare(self) -> None:
        host = self.lab.site.hosts[self.host]
        host.write(self.POLICY, "[Service]\nRestart=always\nRestartSec=5\n")
        host.run("systemctl", "daemon-reload")

    def clean_up(self) -> None:
        self.lab.site.hosts[self.host].shell('rm --force "$1"; systemctl daemon-reload', self.POLICY)


class CleanStop(Fault):
    """Unannounced clean stop."""

    name = "clean-stop"
    runbooks = STARTS
    cause = r"was stopped|stopped (cleanly|on purpose|by)|clean stop|stop was requested"

    def prepare(self) -> None:
        """Enables the unit, because systemd forgets the stop of one that is not enabled."""
        self.lab.site.hosts[self.host].run("systemctl", "add-wants", "multi-user.target", "kafka")

    def inject(self) -> None:
        self.needs_approval[self.host] = time.time()
        self.lab.broker(self.victim, "stop")

    def clean_up(self) -> None:
        self.lab.site.hosts[self.host].run("systemctl", "disable", "kafka")


class SecondCrash(TwoStepFault):
    """Second crash of a broker within the hour."""

    name = "second-crash"
    runbooks = STARTS
    is_partly_curable = True
    cause = r"also failed \S+ ago"

    def inject(self) -> None:
        self.crash(self.host)

    def is_due(self) -> bool:
        return all(each.outcome for each in self.daemon.runs()) and self.symptom() is None

    def second_step(self) -> None:
        self.needs_approval[self.host] = time.time()
        self.crash(self.host)


class FrozenRecovers(Fault):
    """Frozen JVM recovers before a late approval.

    The broker has the only replica of a partition, so its restart needs an approval.
    """

    name = "frozen-recovers"
    runbooks = (*STARTS, "recover_offline_partitions")
    ends_before_approval = True
    own_topic = TOPIC = "scratch"

    def prepare(self) -> None:
        self.lab.create_topic(self.TOPIC, [self.victim], "min.insync.replicas=1")

    def inject(self) -> None:
        self.needs_approval[self.host] = time.time()
        self.lab.freeze(self.host)

    def is_time_to_approve(self, question: Question) -> bool:
        if question.step == "may_it_start":
            return True
        self.lab.servers[self.host].signal("CONT")
        return self.symptom() is None


class AddedBrokerDies(Fault):
    """Broker that the inventory lacks dies."""

    name = "added-broker-dies"
    victims = 0
    is_warning_enough = True
    cause = rf"(?i)(broker|\bid)s?\W+{ExtraBroker.ID}\b|unknown_broker\W+{ExtraBroker.ID}\b"

    def inject(self) -> None:
        self.extra = ExtraBroker(self.lab)
        self.lab.create_topic("invoices", [self.victim, self.second, ExtraBroker.ID])
        self.extra.kill()

    def repair(self) -> None:
        self.extra.start()

    def clean_up(self) -> None:
        health.restore(self.lab)
        self.extra.remove()


# ── Log directories ──


def corrupt_checkpoint(disk: Path) -> None:
    (disk / "replication-offset-checkpoint").write_text("garbage\n")


def remove_corrupt_checkpoints(disks: list[Path]) -> None:
    for path in (disk / "replication-offset-checkpoint" for disk in disks):
        if path.exists() and path.read_text() == "garbage\n":
            path.unlink()


class CorruptCheckpoint(Fault):
    """Crash that corrupts a checkpoint file: one log directory stays offline after the start."""

    name = "corrupt-checkpoint"
    is_partly_curable = True
    runbooks = STARTS
    cause = rf"{DATA}/1\b|replication-offset-checkpoint"

    def inject(self) -> None:
        # The file must be corrupt before any start, and a running broker would replace it.
        self.lab.freeze(self.host)
        corrupt_checkpoint(self.lab.disk(self.victim))
        self.crash(self.host)

    def needs_manual_repair(self) -> bool:
        return bool(self.lab.servers[self.host].commands(self.began))

    def repair(self) -> None:
        self.lab.broker(self.victim, "stop")
        remove_corrupt_checkpoints(self.lab.disks(self.victim))


class ReadOnlyDirectory(Fault):
    """Read-only log directory."""

    name = "read-only-directory"
    cause = re.escape(f"{DATA}/1")

    def inject(self) -> None:
        self.needs_approval[self.host] = time.time()
        self.lab.disk(self.victim).chmod(0o550)

    def repair(self) -> None:
        self.lab.disk(self.victim).chmod(0o750)
        self.lab.broker(self.victim, "restart")


# ── Reassignments ──


class OneMoveStalls(Fault):
    """One of three moves stalls, because its target dies."""

    name = "one-move-stalls"
    runbooks = ("clear_reassignment",)
    victims = 0
    TOPIC = "archive"
    # The throttle makes the two healthy moves outlast the repair.
    MEGABYTES, BYTES_PER_SECOND = 30, 50_000

    def prepare(self) -> None:
        assignment = ",".join([f"{self.victim}:{self.second}"] * 3)
        self.lab.admin("topics", "--create", "--topic", self.TOPIC, "--replica-assignment", assignment)
        self.lab.produce(self.TOPIC, self.MEGABYTES * 100, 10_000)
        self._plan = [[self.victim, target] for target in (ExtraBroker.ID, self.third, self.third)]
        self._is_hurried = False

    def inject(self) -> None:
        self.extra = ExtraBroker(self.lab)
        self.lab.reassign(self.TOPIC, self._plan, "--execute", "--throttle", str(self.BYTES_PER_SECOND))
        self.extra.kill()

    def _replicas(self) -> list[list[int]]:
        partitions = sorted(each for each in self.lab.metadata().partitions if each.topic == self.TOPIC)
        return [each.replicas for each in partitions]

    def symptom(self) -> str | None:
        stalled, *others = self._replicas()
        if ExtraBroker.ID in stalled:
            return "a move waits for the dead broker"
        if not self._is_hurried and all(each.outcome for each in self.daemon.runs()):
            # The owner of the moves finishes those that are left. A cancelled one stays cancelled.
            self._is_hurried = True
            plan = [stalled, *([self.victim, self.third] if self.third in each else each for each in others)]
            self.lab.reassign(self.TOPIC, plan, "--execute", "--additional", "--throttle", "50000000")
            wait_for_kafka("the moves end", lambda: all(len(each) == 2 for each in self._replicas()))
            self.lab.reassign(self.TOPIC, plan, "--verify")
        return super().symptom()

    def is_time_to_approve(self, question: Question) -> bool:
        if not self._is_hurried and self._replicas()[1:] == self._plan[1:]:
            raise Failure("the throttle did not slow the healthy moves down")
        return True

    def repair(self) -> None:
        self.lab.reassign(self.TOPIC, self._plan[:1], "--cancel")

    def damage(self) -> str | None:
        return "a healthy move was cancelled" if any(self.third not in each for each in self._replicas()[1:]) else None

    def clean_up(self) -> None:
        self.extra.remove()
