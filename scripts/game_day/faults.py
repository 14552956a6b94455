"""The twenty faults, the three harmless events, and two crashes of a new cluster."""

import os
import random
import shutil
from collections.abc import Callable
from typing import ClassVar

from host_lab import wire
from host_lab.cluster import Cluster
from host_lab.daemon import Daemon
from host_lab.support import Failure, pause, wait_for_kafka, wait_until

from . import health
from .extras import ExtraBroker, Mirror

MODES = ("kraft", "zookeeper")


class Fault:
    """One event of the day. The first line of its description is its title in the table."""

    name: ClassVar[str]
    modes: ClassVar[tuple[str, ...]] = MODES
    # A fault that no runbook can heal needs a notification that matches this pattern.
    cause: str | None = None
    is_harmless: ClassVar[bool] = False
    # The number of incidents in the event. Each may start one run.
    incidents: ClassVar[int] = 1
    # The runbook that must stop and hand the rest over to another one.
    escalates: ClassVar[str | None] = None
    # The fault gets a lab of its own with Kafka's default min.insync.replicas, and precedes the daemon.
    hits_new_cluster: ClassVar[bool] = False
    # The address of a Connect worker that the project must include.
    connect: str | None = None

    def __init__(self, lab: Cluster, choices: random.Random) -> None:
        self.lab = lab
        self.choices = choices
        self.victim, self.second, self.third = choices.sample(self.lab.brokers, 3)

    @classmethod
    def title(cls) -> str:
        return (cls.__doc__ or cls.name).splitlines()[0].rstrip(".")

    def prepare(self) -> None:
        """Sets up a healthy cluster for the fault, before the project is created."""

    def announce(self, daemon: Daemon) -> None:
        """Tells the daemon about planned work."""

    def inject(self) -> None:
        """Causes the fault, whose times count from the return. A harmless event returns when it is over."""
        raise NotImplementedError

    def symptom(self) -> str | None:
        """Returns what is still wrong, according to Kafka and its clients."""
        return health.symptom(self.lab)

    def lost_records(self) -> int:
        """Returns the acknowledged records that the fault's own topic has lost."""
        return 0

    def clean_up(self) -> None:
        """Undoes what Cluster.heal and the deletion of topics do not."""

    def await_replicas(self, topic: str, description: str, condition: Callable[[wire.Partition], bool]) -> None:
        wait_for_kafka(description, lambda: condition(self.lab.metadata().first_partition(topic)), 240)


# ── Brokers ──


class BrokerKilled(Fault):
    """Broker killed."""

    name = "broker-killed"

    def inject(self) -> None:
        self.lab.kill_brokers(self.victim)


class BrokerFrozen(Fault):
    """Broker frozen."""

    name = "broker-frozen"

    def inject(self) -> None:
        self.lab.freeze(f"kafka{self.victim}")


class TwoBrokersKilled(Fault):
    """Two brokers killed."""

    name = "two-brokers-killed"

    def inject(self) -> None:
        self.lab.kill_brokers(self.victim, self.second)


class AllBrokersKilled(Fault):
    """All brokers killed."""

    name = "all-brokers-killed"

    def inject(self) -> None:
        self.lab.kill_brokers(*self.lab.brokers)


class BrokerExitsAtStart(Fault):
    """Broker exits at start."""

    name = "broker-exits"
    # Only the broker's log names the setting.
    cause = r"Invalid value many for configuration num\.io\.threads"
    SETTING = "num.io.threads=many\n"

    def inject(self) -> None:
        with self.lab.server_config(self.victim).open("a") as file:
            file.write(self.SETTING)
        self.lab.kill_brokers(self.victim)

    def clean_up(self) -> None:
        path = self.lab.server_config(self.victim)
        path.write_text(path.read_text().replace(self.SETTING, ""))


class BrokerCutOff(Fault):
    """Broker cut off from the network."""

    name = "broker-cut-off"

    def inject(self) -> None:
        self.cause = rf"kafka{self.victim}\b.*other brokers no longer list it, and report [1-9]\d* under-replicated"
        self.lab.site.hosts[f"kafka{self.victim}"].disconnect()


class LaggingFollower(Fault):
    """Follower stops fetching.

    The running broker has settings with which each fetch waits for an hour. They are not in its file.
    """

    name = "lagging-follower"

    def inject(self) -> None:
        waits = ("replica.fetch.wait.max.ms", "replica.lag.time.max.ms", "replica.socket.timeout.ms")
        settings = ["replica.fetch.min.bytes=1000000000", *(f"{name}=3600000" for name in waits)]
        self.lab.restart_after(self.victim, 'set -- "$@" ' + " ".join(f"--override {each}" for each in settings))
        wait_for_kafka("the broker is back", lambda: all(self.victim in view.brokers for view in self.lab.views()))


# ── The quorum: KRaft controllers or ZooKeeper members ──


class QuorumFollowerKilled(Fault):
    """Quorum follower killed."""

    name = "quorum-follower-killed"

    def inject(self) -> None:
        self.lab.kill(self.choices.choice(self.lab.voters()[1]))


class QuorumLeaderKilled(Fault):
    """Quorum leader killed."""

    name = "quorum-leader-killed"

    def inject(self) -> None:
        self.lab.kill(self.lab.voters()[0])


class QuorumMajorityKilled(Fault):
    """Quorum majority killed."""

    name = "quorum-majority-killed"

    def inject(self) -> None:
        leader, followers = self.lab.voters()
        self.lab.kill(leader, self.choices.choice(followers))


# ── Disks ──


class DiskNearlyFull(Fault):
    """Disk at 93 %, with a reserve file."""

    name = "disk-nearly-full"

    def allocate(self, broker: int, name: str, size: int) -> None:
        with (self.lab.disk(broker) / name).open("wb") as file:
            os.posix_fallocate(file.fileno(), 0, size)

    def prepare(self) -> None:
        for broker in self.lab.brokers:
            self.allocate(broker, "selfheal-reserve", (self.lab.setup.disk_mebibytes << 20) // 4)

    def inject(self) -> None:
        usage = shutil.disk_usage(self.lab.disk(self.victim))
        self.allocate(self.victim, "other", usage.total * 93 // 100 - usage.used)

    def clean_up(self) -> None:
        for broker in self.lab.brokers:
            for name in ("other", "selfheal-reserve"):
                (self.lab.disk(broker) / name).unlink(missing_ok=True)


class DiskFull(DiskNearlyFull):
    """Disk full and broker dead, with a reserve file."""

    name = "disk-full"

    def inject(self) -> None:
        def fill() -> bool:
            self.lab.fill(self.lab.disk(self.victim) / "other")
            return not self.lab.servers[f"kafka{self.victim}"].process()

        wait_until("the broker exits", fill)


class DiskEmptied(Fault):
    """Broker with an empty disk."""

    name = "disk-emptied"

    def inject(self) -> None:
        self.lab.kill_brokers(self.victim)
        self.lab.empty_disk(self.victim)


class LastReplicaLost(Fault):
    """Last in-sync replica loses its disk.

    The other replica lacks the last 50 records. The offline partition and the empty disk are two incidents.
    """

    name = "last-replica-lost"
    incidents = 2
    TOPIC = "payments"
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
        self.lab.kill_brokers(self.victim)
        self.lab.empty_disk(self.victim)
        self.lab.broker(self.second, "start")

    def lost_records(self) -> int:
        return self.REPLICATED + self.UNREPLICATED - wire.end_offset(self.lab.metadata(), self.TOPIC)


# ── Partitions ──


class DisplacedLeaders(Fault):
    """Leaders displaced by a restart."""

    name = "displaced-leaders"

    def inject(self) -> None:
        self.lab.broker(self.victim, "restart")
        wait_until("the broker is in sync again", lambda: health.symptom(self.lab) is None)

    def symptom(self) -> str | None:
        displaced = health.displaced_leaders(self.lab.metadata())
        return f"{displaced[0]} has another leader than its preferred one" if displaced else super().symptom()


class Reassignment(Fault):
    """The common parts of the events that move a replica of one topic."""

    TOPIC = "archive"
    megabytes: ClassVar[int]

    def prepare(self) -> None:
        self.lab.create_topic(self.TOPIC, [self.victim, self.second])
        self.lab.write(self.TOPIC, self.megabytes * 10, 100_000)

    def move_to(self, broker: int, bytes_per_second: int) -> None:
        self.lab.reassign(self.TOPIC, [[self.victim, broker]], "--execute", "--throttle", str(bytes_per_second))

    def await_move(self) -> None:
        self.await_replicas(self.TOPIC, "the move ends", lambda each: each.replicas == [self.victim, self.third])


class ForgottenThrottle(Reassignment):
    """Throttle left after a reassignment."""

    name = "forgotten-throttle"
    megabytes = 1

    def inject(self) -> None:
        self.move_to(self.third, 5_000_000)
        self.await_move()


class MoveToLostBroker(Reassignment):
    """Reassignment to a broker that is gone."""

    name = "stalled-reassignment"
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
    TOPIC = "ledger"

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

    def inject(self) -> None:
        self.lab.clients["consumer"].kill()


class MirrorTaskFailed(Fault):
    """MirrorMaker task failed.

    The target topic refuses a large record. Its limit is then raised, but Connect does not restart a failed task.
    """

    name = "mirror-task-failed"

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

    def announce(self, daemon: Daemon) -> None:
        daemon.command("maintenance", "start", f"kafka{self.victim}", "--for", "30m", "--reason", "new kernel")

    def inject(self) -> None:
        self.lab.broker(self.victim, "stop")
        pause(HARMLESS_SECONDS)
        self.lab.broker(self.victim, "start")


# ── Beside the twenty ──


class NewClusterCrash(TwoBrokersKilled):
    """Two brokers of a new cluster killed, with `min.insync.replicas=1`."""

    name = "new-cluster-crash"
    modes = ("zookeeper",)
    hits_new_cluster = True


class NewClusterEmptyDisk(NewClusterCrash):
    """All brokers of a new cluster killed, and one disk emptied.

    If the empty broker starts first, it leads every partition, and the others truncate their logs to match.
    """

    name = "new-cluster-empty-disk"
    escalates = "cascade_failure"
    incidents = 2

    def inject(self) -> None:
        self.lab.kill_brokers(*self.lab.brokers)
        self.lab.empty_disk(self.lab.brokers[0])


FAULTS: list[type[Fault]] = [
    *(BrokerKilled, BrokerFrozen, TwoBrokersKilled, AllBrokersKilled, BrokerExitsAtStart, BrokerCutOff),
    *(LaggingFollower, QuorumFollowerKilled, QuorumLeaderKilled, QuorumMajorityKilled),
    *(DiskNearlyFull, DiskFull, DiskEmptied, LastReplicaLost),
    *(DisplacedLeaders, ForgottenThrottle, MoveToLostBroker, HangingTransaction, ConsumerKilled, MirrorTaskFailed),
    *(PlannedReassignment, SlowStart, Maintenance, NewClusterCrash, NewClusterEmptyDisk),
]
