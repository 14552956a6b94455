"""The events in which a second fault comes during the first, or during its repair."""

import time

from host_lab import wire
from host_lab.support import pause

from . import health, pager
from .fault import STARTS, Fault, TwoStepFault
from .faults import DiskFault
from .pager import Question
from .partial_faults import corrupt_checkpoint, remove_corrupt_checkpoints


class CrashDuringRepair(TwoStepFault):
    """Broker killed, and another one while the first is starting."""

    name = "crash-during-repair"
    is_curable = overlaps = True
    runbooks = STARTS
    victims = 2

    def inject(self) -> None:
        self.crash(self.host)

    def is_due(self) -> bool:
        return self.is_running(self.host)

    def second_step(self) -> None:
        self.crash_brokers(self.second)


class MemberThenBroker(Fault):
    """ZooKeeper's leader killed, and a broker 10 s later."""

    name = "member-then-broker"
    modes = ("zookeeper",)
    is_curable = overlaps = True
    runbooks = STARTS

    def hosts(self) -> set[str]:
        return {self.host, *self.lab.setup.voters}

    def inject(self) -> None:
        self.broken = set()
        self.crash(self.lab.voters()[0])
        pause(10)
        self.crash(self.host)


class CrashBesideHeldNode(TwoStepFault):
    """Broker killed while another is stopped in maintenance."""

    name = "crash-beside-held-node"
    is_curable = overlaps = True
    runbooks = STARTS

    def prepare(self) -> None:
        self._held = f"kafka{self.second}"
        self.hold(self._held)

    def inject(self) -> None:
        self.lab.broker(self.second, "stop")
        self.crash(self.host)

    def is_due(self) -> bool:
        is_over = all(each.outcome for each in self.daemon.runs())
        return is_over and self.is_running(self.host) and health.takes_writes(self.lab)

    def second_step(self) -> None:
        """Ends the maintenance."""
        self.lab.servers[self._held].start()

    def clean_up(self) -> None:
        self.release(self._held)


class CrashDuringQuestion(TwoStepFault):
    """Clean stop, and a crash of another broker while the approval request is open."""

    name = "crash-during-question"
    is_partly_curable = overlaps = True
    runbooks = STARTS
    victims = 2
    # Seconds after the crash at which the operator answers, if writes have not resumed.
    LATEST_ANSWER = 90

    def inject(self) -> None:
        self.needs_approval[self.host] = time.time()
        self.lab.broker(self.victim, "stop")

    def is_due(self) -> bool:
        return any(map(pager.question, self.notices()))

    def second_step(self) -> None:
        self.crash_brokers(self.second)

    def is_time_to_approve(self, question: Question) -> bool:
        if not self.crashes:
            return False
        host, crashed = self.crashes[0]
        return self.is_running(host) and health.takes_writes(self.lab) or time.time() > crashed + self.LATEST_ANSWER


class HostLostThenCrash(Fault):
    """Host lost, and a crash of another broker 30 s later."""

    name = "host-lost-then-crash"
    is_partly_curable = overlaps = True
    runbooks = STARTS

    def inject(self) -> None:
        lost = f"kafka{self.second}"
        self.cause = rf"{lost}\b"
        self.lab.site.hosts[lost].disconnect()
        pause(30)
        self.crash(self.host)

    def needs_manual_repair(self) -> bool:
        return self.is_running(self.host) and health.takes_writes(self.lab)


class AllDownOneCorrupt(Fault):
    """All brokers killed, and the first has corrupt checkpoint files."""

    name = "all-down-one-corrupt"
    is_partly_curable = True
    runbooks = STARTS
    victims = 3
    cause = r"kafka1\b.*(checkpoint|log dirs.*failed|garbage)"

    def inject(self) -> None:
        self.lab.freeze("kafka1", "kafka2", "kafka3")
        for disk in self.lab.disks(1):
            corrupt_checkpoint(disk)
        self.crash_brokers(*self.lab.brokers)

    def needs_manual_repair(self) -> bool:
        return self.is_running("kafka2") and self.is_running("kafka3") and health.takes_writes(self.lab)

    def repair(self) -> None:
        self.lab.broker(1, "stop")
        remove_corrupt_checkpoints(self.lab.disks(1))


class CrashOnFullDisk(DiskFault, TwoStepFault):
    """Disk at 92 % without a reserve file, and a crash after the notification."""

    name = "crash-at-92-percent"
    is_partly_curable = overlaps = True
    runbooks = (*STARTS, "broker_disk_full")

    def inject(self) -> None:
        self.broken = set()
        self.fill_to(92)

    def is_due(self) -> bool:
        return bool(self.notices())

    def second_step(self) -> None:
        self.crash(self.host)

    def needs_manual_repair(self) -> bool:
        return bool(self.crashes) and self.is_running(self.host) and self.lab.problem() is None


class LastDirectoryOffline(Fault):
    """Directory of the last in-sync replica goes offline while the other replica restarts.

    The directory is unwritable only for a moment. A restart of its broker loses nothing, and an unclean election
    loses 500 records.
    """

    name = "last-directory-offline"
    overlaps = True
    runbooks = ("recover_offline_partitions", "under_replicated_partitions", "restart_service")
    own_topic = TOPIC = "payments"
    REPLICATED, UNREPLICATED = 100, 500

    def prepare(self) -> None:
        self.lab.create_topic(self.TOPIC, [self.victim, self.second], "min.insync.replicas=1")
        self.lab.write(self.TOPIC, self.REPLICATED, 100)

    def inject(self) -> None:
        self.cause = rf"{self.host}\b"
        self.needs_approval[self.host] = time.time()
        self.lab.broker(self.second, "stop")
        self.await_replicas(self.TOPIC, "one replica is in sync", lambda each: each.in_sync == [self.victim])
        self.lab.write(self.TOPIC, self.UNREPLICATED, 100)
        (disk,) = (each for each in self.lab.disks(self.victim) if (each / f"{self.TOPIC}-0").exists())
        disk.chmod(0o550)
        try:
            self.await_replicas(self.TOPIC, "the partition is offline", lambda each: each.leader < 0)
        finally:
            disk.chmod(0o750)
        self.lab.servers[f"kafka{self.second}"].start()

    def repair(self) -> None:
        self.lab.broker(self.victim, "restart")

    def lost_records(self) -> int:
        return self.REPLICATED + self.UNREPLICATED - wire.end_offset(self.lab.metadata(), self.TOPIC)
