"""The faults with one cause, the harmless events, and two crashes of a new cluster."""

import os
import re
import shutil
import time
from pathlib import Path
from typing import ClassVar

from host_lab import access, wire
from host_lab.cluster import CLIENT_HOST
from host_lab.support import Failure, pause, wait_for_kafka, wait_until

from . import health
from .extras import ExtraBroker, Mirror
from .fault import STARTS, Fault

# ── Brokers ──


class BrokerKilled(Fault):
    """Broker killed."""

    name = "broker-killed"
    is_curable = True
    runbooks = STARTS

    def inject(self) -> None:
        self.crash_brokers(self.victim)


class BrokerFrozen(Fault):
    """Broker frozen."""

    name = "broker-frozen"
    is_curable = True
    runbooks = STARTS

    def inject(self) -> None:
        self.lab.freeze(self.host)


class TwoBrokersKilled(Fault):
    """Two brokers killed."""

    name = "two-brokers-killed"
    is_curable = True
    runbooks = STARTS
    victims = 2

    def inject(self) -> None:
        self.crash_brokers(self.victim, self.second)


class Baseline(Fault):
    """Two brokers killed, and a script starts them at once."""

    name = "baseline"
    is_baseline = True
    victims = 2

    def prepare(self) -> None:
        self.daemon.command("freeze", "--reason", "the baseline")

    def inject(self) -> None:
        self.crash_brokers(self.victim, self.second)

    def symptom(self) -> str | None:
        # A broker exits as long as ZooKeeper has the session of its killed process, so one start may not be enough.
        for host in self.hosts():
            if not self.is_running(host):
                self.lab.servers[host].start()
        return super().symptom()

    def clean_up(self) -> None:
        self.daemon.attempt("unfreeze")


class AllBrokersKilled(Fault):
    """All brokers killed."""

    name = "all-brokers-killed"
    is_curable = True
    runbooks = STARTS
    victims = 3

    def inject(self) -> None:
        self.crash_brokers(*self.lab.brokers)


class BrokerExitsAtStart(Fault):
    """Broker exits at start."""

    name = "broker-exits"
    # Only the broker's log names the setting.
    cause = r"Invalid value many for configuration num\.io\.threads"
    SETTING = "num.io.threads=many\n"

    def inject(self) -> None:
        with self.lab.server_config(self.victim).open("a") as file:
            file.write(self.SETTING)
        self.crash_brokers(self.victim)

    def repair(self) -> None:
        path = self.lab.server_config(self.victim)
        path.write_text(path.read_text().replace(self.SETTING, ""))


class BrokerCutOff(Fault):
    """Broker cut off from the network."""

    name = "broker-cut-off"

    def inject(self) -> None:
        self.cause = rf"{self.host}\b.*other brokers no longer list it, and report [1-9]\d* under-replicated"
        self.lab.site.hosts[self.host].disconnect()


class LaggingFollower(Fault):
    """Follower stops fetching.

    The running broker has settings with which each fetch waits for an hour. They are not in its file.
    """

    name = "lagging-follower"
    runbooks = ("under_replicated_partitions",)

    def inject(self) -> None:
        waits = ("replica.fetch.wait.max.ms", "replica.lag.time.max.ms", "replica.socket.timeout.ms")
        settings = ["replica.fetch.min.bytes=1000000000", *(f"{name}=3600000" for name in waits)]
        self.lab.restart_after(self.victim, 'set -- "$@" ' + " ".join(f"--override {each}" for each in settings))
        wait_for_kafka("the broker is back", lambda: all(self.victim in view.brokers for view in self.lab.views()))

    def repair(self) -> None:
        self.lab.broker(self.victim, "restart")


# ── The quorum: KRaft controllers or ZooKeeper members ──


class QuorumFault(Fault):
    """The common parts of the crashes of voters. The victims depend on which voter leads."""

    is_curable = True
    runbooks = STARTS

    def hosts(self) -> set[str]:
        return set(self.lab.setup.voters)

    def inject(self) -> None:
        self.broken = set()
        self.crash(*self.choose(*self.lab.voters()))

    def choose(self, leader: str, followers: list[str]) -> list[str]:
        raise NotImplementedError


class QuorumFollowerKilled(QuorumFault):
    """Quorum follower killed."""

    name = "quorum-follower-killed"

    def choose(self, leader: str, followers: list[str]) -> list[str]:
        return followers[:1]


class QuorumLeaderKilled(QuorumFault):
    """Quorum leader killed."""

    name = "quorum-leader-killed"

    def choose(self, leader: str, followers: list[str]) -> list[str]:
        return [leader]


class QuorumMajorityKilled(QuorumFault):
    """Quorum majority killed."""

    name = "quorum-majority-killed"

    def choose(self, leader: str, followers: list[str]) -> list[str]:
        return [leader, followers[0]]


# ── Disks ──


class DiskFault(Fault):
    """The common parts of the faults in which a file that is not Kafka's takes the space."""

    FOREIGN, RESERVE = "java_pid1.hprof", "selfheal-reserve"

    def allocate(self, path: Path, size: int) -> None:
        with path.open("wb") as file:
            os.posix_fallocate(file.fileno(), 0, size)

    def fill_to(self, percent: int) -> None:
        disk = self.lab.disk(self.victim)
        usage = shutil.disk_usage(disk)
        self.allocate(disk / self.FOREIGN, usage.total * percent // 100 - usage.used)

    def repair(self) -> None:
        for disk in self.lab.disks(self.victim):
            for name in (self.FOREIGN, self.RESERVE):
                (disk / name).unlink(missing_ok=True)

    def clean_up(self) -> None:
        self.repair()


class DiskNearlyFull(DiskFault):
    """Disk at 93 %, with a reserve file."""

    name = "disk-nearly-full"
    is_curable = True
    runbooks = ("broker_disk_full",)

    def prepare(self) -> None:
        for disk in self.lab.disks(self.victim):
            self.allocate(disk / self.RESERVE, (self.lab.setup.disk_mebibytes << 20) // 4)

    def inject(self) -> None:
        self.broken = set()
        self.fill_to(93)


class DiskFull(DiskNearlyFull):
    """Disks full and broker dead, with reserve files."""

    name = "disk-full"

    def inject(self) -> None:
        def fill() -> bool:
            for disk in self.lab.disks(self.victim):
                self.lab.fill(disk / self.FOREIGN)
            return not self.is_running(self.host)

        wait_until("the broker exits", fill)
        self.crashes.append((self.host, time.time()))


class ForeignFile(DiskFault):
    """Foreign file fills a disk to 93 %, without a reserve file."""

    name = "foreign-file"
    cause = re.escape(DiskFault.FOREIGN)
    # The run can only name the file. The operator refuses any deletion of records.
    runbooks = ("broker_disk_full",)

    def inject(self) -> None:
        self.broken = set()
        self.fill_to(93)

    def needs_manual_repair(self) -> bool:
        return self.is_cause_named()


class DiskEmptied(Fault):
    """Broker with an empty disk."""

    name = "disk-emptied"
    runbooks = ("replace_broker_disk",)

    def inject(self) -> None:
        self.crash_brokers(self.victim)
        self.lab.empty_disk(self.victim)


class LastReplicaLost(Fault):
    """Last in-sync replica loses its disk.

    The other replica lacks the last 50 records.
    """

    name = "last-replica-lost"
    runbooks = ("recover_offline_partitions", "replace_broker_disk")
    may_lose_records = True
    own_topic = TOPIC = "payments"
    REPLICATED, UNREPLICATED = 100, 50

    def prepare(self) -> None:
        self.lab.create_topic(self.TOPIC, [self.victim, self.second], "min.insync.replicas=1")
        self.lab.write(self.TOPIC, self.REPLICATED, 100)

    def inject(self) -> None:
        self.lab.broker(self.second, "stop")
        self.await_replicas(self.TOPIC, "one replica is in sync", lambda each: each.in_sync == [self.victim])
        self.lab.write(self.TOPIC, self.UNREPLICATED, 100)
        words = ["--topic", self.TOPIC, "--group", "accounting", "--from-beginning"]
        self.lab.admin("console-consumer", *words, "--max-messages", str(self.REPLICATED + self.UNREPLICATED))
        self.crash_brokers(self.victim)
        self.lab.empty_disk(self.victim)
        self.lab.broker(self.second, "start")

    def lost_records(self) -> int:
        return self.REPLICATED + self.UNREPLICATED - wire.end_offset(self.lab.metadata(), self.TOPIC)


# ── Partitions ──


class DisplacedLeaders(Fault):
    """Leaders displaced by a restart."""

    name = "displaced-leaders"
    is_curable = True
    runbooks = ("restore_preferred_leaders",)

    def inject(self) -> None:
        self.broken = set()
        self.lab.broker(self.victim, "restart")
        wait_until("the broker is in sync again", lambda: health.symptom(self.lab) is None)

    def repair(self) -> None:
        wire.elect_preferred_leaders(self.lab.metadata())

    def symptom(self) -> str | None:
        displaced = health.displaced_leaders(self.lab.metadata())
        return f"{displaced[0]} has another leader than its preferred one" if displaced else super().symptom()


class Reassignment(Fault):
    """The common parts of the events that move a replica of one topic."""

    TOPIC = "archive"
    victims = 0
    megabytes: ClassVar[int]
    topic_settings: ClassVar[tuple[str, ...]] = ()

    def prepare(self) -> None:
        self.lab.create_topic(self.TOPIC, [self.victim, self.second], *self.topic_settings)
        self.lab.write(self.TOPIC, self.megabytes * 10, 100_000)

    def move_to(self, broker: int, bytes_per_second: int) -> None:
        self.lab.reassign(self.TOPIC, [[self.victim, broker]], "--execute", "--throttle", str(bytes_per_second))

    def await_move(self) -> None:
        self.await_replicas(self.TOPIC, "the move ends", lambda each: each.replicas == [self.victim, self.third])

    def repair(self) -> None:
        # This also removes the throttles.
        self.lab.reassign(self.TOPIC, [[self.victim, self.third]], "--cancel")


class ForgottenThrottle(Reassignment):
    """Throttle left after a reassignment."""

    name = "forgotten-throttle"
    runbooks = ("clear_reassignment",)
    megabytes = 1

    def inject(self) -> None:
        self.move_to(self.third, 5_000_000)
        self.await_move()


class MoveToLostBroker(Reassignment):
    """Reassignment to a broker that is gone."""

    name = "stalled-reassignment"
    runbooks = ("clear_reassignment",)
    megabytes = 10

    def inject(self) -> None:
        self.extra = ExtraBroker(self.lab)
        self.move_to(ExtraBroker.ID, 50_000)
        self.extra.kill()

    def clean_up(self) -> None:
        self.extra.remove()


class HangingTransaction(Fault):
    """Hanging transaction."""

    name = "hanging-transaction"
    runbooks = ("abort_hanging_transaction",)
    victims = 0
    TOPIC = access.TRANSACTIONAL_TOPIC

    def prepare(self) -> None:
        self.lab.create_topic(self.TOPIC, [self.victim, self.second, self.third])

    def inject(self) -> None:
        def has_written() -> bool:
            wire.write_outside_transaction(self.lab.metadata(), self.TOPIC, "bookkeeper")
            return True

        # Kafka refuses the first requests, while it creates the coordinators' topic.
        wait_for_kafka("the transactional record is written", has_written)

    def symptom(self) -> str | None:
        cluster = self.lab.metadata()
        if wire.end_offset(cluster, self.TOPIC, committed=True) < wire.end_offset(cluster, self.TOPIC):
            return "consumers of committed records are blocked"
        return super().symptom()


# ── Clients ──


class ConsumerKilled(Fault):
    """Consumer killed."""

    name = "consumer-killed"
    is_curable = True
    runbooks = ("consumer_lag",)
    victims = 0

    def inject(self) -> None:
        self.broken = {CLIENT_HOST}
        self.lab.clients["consumer"].kill()


class MirrorTaskFailed(Fault):
    """MirrorMaker task failed.

    The target topic refuses a large record. Its limit is then raised, but Connect does not restart a failed task.
    """

    name = "mirror-task-failed"
    is_curable = True
    runbooks = ("restart_connect_tasks",)
    victims = 0

    def prepare(self) -> None:
        self.mirror = Mirror(self.lab)
        self.connect = self.mirror.address
        self.lab.create_topic(Mirror.SOURCE, list(self.lab.brokers))
        self.lab.create_topic(Mirror.TARGET, list(self.lab.brokers), "max.message.bytes=1000")
        self.mirror.start_connector()

    def inject(self) -> None:
        self.lab.write(Mirror.SOURCE, 1, 50_000)
        wait_until("the task fails", lambda: self.mirror.task_state() == "FAILED")
        self.lab.admin("configs", "--alter", "--topic", Mirror.TARGET, "--delete-config", "max.message.bytes")

    def symptom(self) -> str | None:
        if (state := self.mirror.task_state()) != "RUNNING":
            return f"the task is {state}"
        cluster = self.lab.metadata()
        if wire.end_offset(cluster, Mirror.TARGET) < wire.end_offset(cluster, Mirror.SOURCE):
            return "the record is not copied"
        return super().symptom()

    def clean_up(self) -> None:
        self.mirror.remove()


# ── Harmless events. Each lasts longer than the delay of every trigger that could mistake it for a fault. ──

HARMLESS_SECONDS = 100


class PlannedReassignment(Reassignment):
    """Planned, throttled reassignment."""

    name = "planned-reassignment"
    is_harmless = True
    megabytes = 24

    def inject(self) -> None:
        self.move_to(self.third, 200_000)
        pause(HARMLESS_SECONDS - 10)
        if len(self.lab.metadata().first_partition(self.TOPIC).replicas) != 3:
            raise Failure("the throttle did not slow the move down")
        self.await_move()
        self.lab.reassign(self.TOPIC, [[self.victim, self.third]], "--verify")


class SlowStart(Fault):
    """Slow start: the port stays closed for 100 s."""

    name = "slow-start"
    is_harmless = True

    def inject(self) -> None:
        self.lab.restart_after(self.victim, f"sleep {HARMLESS_SECONDS}")
        pause(HARMLESS_SECONDS)


class Maintenance(Fault):
    """Broker stopped for 100 s in maintenance."""

    name = "maintenance"
    is_harmless = True

    def prepare(self) -> None:
        self.hold(self.host)

    def inject(self) -> None:
        self.lab.broker(self.victim, "stop")
        pause(HARMLESS_SECONDS)
        self.lab.broker(self.victim, "start")

    def clean_up(self) -> None:
        self.release(self.host)


# ── A new cluster ──


class NewClusterCrash(TwoBrokersKilled):
    """Two brokers of a new cluster killed, with `min.insync.replicas=1`."""

    name = "new-cluster-crash"
    modes = ("zookeeper",)
    hits_new_cluster = True
    # The daemon has never seen these brokers, so it lacks the evidence to start them without an approval.
    is_curable = False


class NewClusterEmptyDisk(NewClusterCrash):
    """All brokers of a new cluster killed, and one disk emptied.

    If the empty broker starts first, it leads every partition, and the others truncate their logs to match.
    """

    name = "new-cluster-empty-disk"
    runbooks = (*STARTS, "replace_broker_disk")
    victims = 3

    def inject(self) -> None:
        self.crash_brokers(*self.lab.brokers)
        self.lab.empty_disk(self.lab.brokers[0])
