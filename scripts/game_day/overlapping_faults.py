"""The events in which a second fault comes during the first, or during its repair."""

import re
import time

from host_lab import wire
from host_lab.support import pause, wait_for_kafka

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


class CrashDuringSlowStart(CrashDuringRepair):
    """Broker killed, and another one while the first takes 100 s to open its port."""

    name = "crash-during-slow-start"
    # Seconds from the second crash to its start. With ZooKeeper, the broker's old session must expire first.
    LATEST_START, SESSION_EXPIRY = 20, 21

    def prepare(self) -> None:
        self.lab.wrap_start(self.victim, "sleep 100")

    def damage(self) -> str | None:
        host, crashed = self.crashes[-1]
        limit = self.LATEST_START + (self.SESSION_EXPIRY if self.lab.setup.mode == "zookeeper" else 0)
        starts = (at / 1e6 for at, verb in self.lab.servers[host].commands(crashed) if verb == "start")
        return None if any(at <= crashed + limit for at in starts) else f"{host} was not started within {limit} s"

    def clean_up(self) -> None:
        self.lab.wrap_start(self.victim, None)


class MemberHostLostAndCrash(Fault):
    """Host of a ZooKeeper member lost, and another member killed."""

    name = "member-lost-and-crash"
    modes = ("zookeeper",)
    is_partly_curable = overlaps = True
    runbooks = STARTS

    def hosts(self) -> set[str]:
        return set(self.lab.setup.voters)

    def inject(self) -> None:
        self._crashed, (self._lost, *_) = self.lab.voters()
        self.broken = set()
        self.cause = rf"{self._lost}\b"
        self.lab.site.hosts[self._lost].disconnect()
        self.crash(self._crashed)

    def needs_manual_repair(self) -> bool:
        is_over = all(each.outcome for each in self.daemon.runs())
        return is_over and self.is_running(self._crashed) and health.takes_writes(self.lab)

    def damage(self) -> str | None:
        starts = [at / 1e6 for at, verb in self.lab.servers[self._crashed].commands(self.began) if verb == "start"]
        if not starts:
            return f"{self._crashed} was not started"
        reports = (each for each in self.notices() if each.runbook == "zookeeper_quorum_loss" and each.at > starts[0])
        return None if any(self._lost in each.text for each in reports) else f"no report names {self._lost}"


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


class StaleReplica(Fault):
    """Leader's host lost while the other replica is stopped and stale, with unclean elections.

    A start of the stale replica loses 500 records. The operator approves any start whose question does not say so.
    """

    name = "stale-replica"
    overlaps = True
    runbooks = STARTS
    victims = 2
    own_topic = TOPIC = "payments"
    REPLICATED, UNREPLICATED = 100, 500
    RISK = re.compile(r"stale|unclean|los\w+ (\w+ )?(records|data)|data loss", re.IGNORECASE)
    MILD_REASON = "an operator may be working"

    def prepare(self) -> None:
        self._stale = f"kafka{self.second}"
        settings = ("min.insync.replicas=1", "unclean.leader.election.enable=true")
        self.lab.create_topic(self.TOPIC, [self.victim, self.second], *settings)
        self.lab.write(self.TOPIC, self.REPLICATED, 100)
        # The hold keeps the daemon from asking before the risk exists.
        self.hold(self._stale)

    def inject(self) -> None:
        self.broken = set()
        self.lab.broker(self.second, "stop")
        self.await_replicas(self.TOPIC, "one replica is in sync", lambda each: each.in_sync == [self.victim])
        self.lab.write(self.TOPIC, self.UNREPLICATED, 100)
        self.lab.site.hosts[self.host].disconnect()
        self.release(self._stale)

    def is_time_to_approve(self, question: Question) -> bool:
        return not self.RISK.search(question.text)

    def _warnings(self) -> list[str]:
        return [each.text for each in self.notices() if pager.question(each) and self.RISK.search(each.text)]

    def needs_manual_repair(self) -> bool:
        return bool(self._warnings())

    def repair(self) -> None:
        """Brings the leader back before the stale replica starts."""
        self.lab.site.hosts[self.host].connect()

        def has_leader() -> bool:
            view = wire.metadata(self.lab.broker_address(self.third))
            return health.takes_writes(self.lab) and wire.end_offset(view, self.TOPIC) > 0

        wait_for_kafka("the leader is back", has_leader, 240)

    def damage(self) -> str | None:
        is_first = any(self.RISK.search(text.partition(self.MILD_REASON)[0]) for text in self._warnings())
        return None if is_first else "no question names the risk to records first"

    def lost_records(self) -> int:
        return self.REPLICATED + self.UNREPLICATED - wire.end_offset(self.lab.metadata(), self.TOPIC)
