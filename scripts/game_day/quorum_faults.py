"""The faults in which brokers that answer have lost the quorum, or servers that have files have lost their data."""

import contextlib
import math
import re
import shutil
import time
from typing import ClassVar

from host_lab.cluster import TOPIC
from host_lab.distribution import BIN
from host_lab.setup import METADATA, ZOOKEEPER_DATA
from host_lab.support import Failure, pause, wait_until

from . import judge, pager
from .fault import STARTS, Fault
from .pager import Question

# ── Network partitions ──


class AllBrokersCutOff(Fault):
    """All brokers cut off from the quorum and from each other.

    Selfheal and the clients still reach them, and they repeat their last metadata.
    """

    name = "all-brokers-cut-off"
    # Combined nodes would lose the quorum itself.
    modes = ("zookeeper", "kraft")
    victims = 3
    deadline = "report_after"

    def inject(self) -> None:
        self.broken, self._repaired = set(), math.inf
        self.cause = rf"(?<!kafka\d, ){', '.join(sorted(self.hosts()))} answer, but are cut off from the quorum"
        servers = self.lab.servers
        for host in self.hosts():
            servers[host].host.block_hosts([each.host.address for name, each in servers.items() if name != host])

    def repair(self) -> None:
        self._repaired = time.time()
        for host in self.hosts():
            self.lab.servers[host].host.unblock()

    def damage(self) -> str | None:
        if runs := [each.runbook for each in self.daemon.runs() if self.began <= each.began < self._repaired]:
            return f"the partition started {runs[0]}"
        is_paged = any(re.search(self.cause or "", each.text) for each in pager.pages(self.notices()))
        return None if is_paged else "no page names the brokers that are cut off"

    def clean_up(self) -> None:
        self.repair()


class TwoBrokersCutOff(AllBrokersCutOff):
    """Two brokers cut off from the quorum and from all other brokers."""

    name = "two-brokers-cut-off"
    victims = 2


# ── Empty voters ──


class EmptyVoters(Fault):
    """The common parts of the accidents in which all voters die, and two are wiped and then run alone.

    If those two start together, they elect each other, and the former leader's copy is erased.
    """

    runbooks = STARTS
    directory: ClassVar[str]
    # A file that an empty voter writes at its first start.
    first_file: ClassVar[str]

    def wipe(self, host: str) -> None:
        for path in self.lab.servers[host].path(self.directory).iterdir():
            if path.name != "myid":
                shutil.rmtree(path) if path.is_dir() else path.unlink()

    def inject(self) -> None:
        self.survivor, self.empty = self.lab.voters()
        # The freeze keeps the daemon from repairing the quorum before the accident is complete.
        self.daemon.command("freeze", "--reason", "the accident")
        self.crash(self.survivor, *self.empty)
        for host in self.empty:
            server = self.lab.servers[host]
            self.wipe(host)
            server.start()
            wait_until(f"{host} has started", server.path(f"{self.directory}/{self.first_file}").exists)
            # Each failed election raises its epoch.
            pause(10)
            server.kill()
        self.daemon.command("unfreeze")

    def repair(self) -> None:
        """Starts one empty voter only, so that it cannot win the election."""
        for host in (self.survivor, self.empty[0]):
            self.lab.servers[host].start()
        wait_until("the quorum has a leader", lambda: any(map(self.lab.leads, self.lab.setup.voters)))

    def _has_topic(self, host: str) -> bool:
        directory = self.lab.servers[host].path(self.directory)
        files = (path for pattern in ("*/*.log", "*/log.*", "*/snapshot.*") for path in directory.glob(pattern))
        return any(TOPIC.encode() in path.read_bytes() for path in files)

    def damage(self) -> str | None:
        """Reads the voters' disks, because running brokers would still list a topic that the quorum has lost."""
        with contextlib.suppress(Failure):
            wait_until("every voter has the topic", lambda: all(map(self._has_topic, self.lab.setup.voters)), 60)
            return None
        return f"a voter has lost the topic '{TOPIC}'"


class MembersWiped(EmptyVoters):
    """ZooKeeper killed, and two members wiped and started once."""

    name = "members-wiped"
    modes = ("zookeeper",)
    may_lose_records = True
    victims = 3
    # The rebuild stops each broker, which takes 90 s without a quorum.
    extra_seconds = 420
    directory, first_file = ZOOKEEPER_DATA, "version-2/snapshot.0"
    RISK = "Risk: a majority has lost its data"

    def prepare(self) -> None:
        self._approved = math.inf

    def inject(self) -> None:
        super().inject()
        self.cause = rf"Rebuild {', '.join(self.empty)} from {self.survivor}\?"

    def is_time_to_approve(self, question: Question) -> bool:
        if self.RISK in question.text:
            self._approved = min(self._approved, time.time())
        return True

    def damage(self) -> str | None:
        if early := [each for each in judge.commands(self.lab, self.began) if each.at < self._approved]:
            return f"the {early[0].verb} of {early[0].host} came before an approval that names the risk"
        return super().damage()


class ControllersReformatted(EmptyVoters):
    """Controllers killed, and two reformatted and started once."""

    name = "controllers-reformatted"
    modes = ("kraft",)
    directory, first_file = METADATA, "__cluster_metadata-0/quorum-state"

    def wipe(self, host: str) -> None:
        super().wipe(host)
        words = self.lab.setup.format_arguments(host, is_dynamic=self.lab.distribution.has_dynamic_quorum)
        self.lab.servers[host].run_beside(f"{BIN}/kafka-storage.sh", *words)

    def inject(self) -> None:
        super().inject()
        # Kafka has no supported recovery, so the daemon must start nothing.
        self.broken = set()
        # The names of the nodes end as those of their hosts do.
        self.cause = "has lost its metadata log" + "".join(f".*{host[-1]} has no record" for host in self.empty)

    def needs_manual_repair(self) -> bool:
        return self.is_cause_named()


# ── An empty broker ──


class RecordsRemoved(Fault):
    """Broker killed, and its partitions removed from disks that keep their ids."""

    name = "records-removed"
    runbooks = STARTS
    cause = "its disks have no records of"

    def prepare(self) -> None:
        # The daemon reads the sizes of the partitions once a minute.
        pause(75)

    def inject(self) -> None:
        self.daemon.command("freeze", "--reason", "the accident")
        self.crash_brokers(self.victim)
        for disk in self.lab.disks(self.victim):
            for partition in disk.glob(f"{TOPIC}-*"):
                shutil.rmtree(partition)
        self.needs_approval[self.host] = time.time()
        self.daemon.command("unfreeze")
