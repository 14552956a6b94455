"""The interface of a fault: its declarations, its injection, and its repair by the operator."""

import re
import time
from collections.abc import Callable
from typing import ClassVar, Literal

from host_lab import wire
from host_lab.cluster import Cluster
from host_lab.daemon import Daemon, Notice
from host_lab.setup import MODES
from host_lab.support import wait_for_kafka

from . import health
from .pager import Question

# The runbooks that start or restart servers.
STARTS: tuple[str, ...] = ("restart_service", "cascade_failure", "kraft_quorum_loss", "zookeeper_quorum_loss")


class Fault:
    """One event of the night. The first line of its description is its title in the table."""

    name: ClassVar[str]
    modes: ClassVar[tuple[str, ...]] = MODES
    # Starting crashed nodes, restarting hung ones or failed tasks, electing preferred leaders and deleting reserve
    # files cure all of it. These are the repairs that 'watch.unattended_repairs' allows.
    is_curable: ClassVar[bool] = False
    # Those repairs cure a part of it. The daemon must do that part before the operator does the rest.
    is_partly_curable: ClassVar[bool] = False
    # A second fault comes during the first, or during its repair.
    overlaps: ClassVar[bool] = False
    is_harmless: ClassVar[bool] = False
    is_baseline: ClassVar[bool] = False
    # It is over before the operator's approval, which must then change nothing.
    ends_before_approval: ClassVar[bool] = False
    # It refuses no writes and needs no quick repair, so the operator also acts on a warning that names the cause.
    is_warning_enough: ClassVar[bool] = False
    # The runbooks that are a right repair. The operator approves their requests, and denies all others.
    runbooks: ClassVar[tuple[str, ...]] = ()
    may_lose_records: ClassVar[bool] = False
    # The number of brokers that it harms: 'victim', 'second' and 'third'.
    victims: ClassVar[int] = 1
    # A topic of its own, whose outage counts like one of the producer's topic.
    own_topic: ClassVar[str | None] = None
    # It gets a lab of its own with Kafka's default min.insync.replicas, and precedes the daemon.
    hits_new_cluster: ClassVar[bool] = False
    needs_security: ClassVar[bool] = False
    # The timer by which it must page, the most pages, and the seconds for which a partition may refuse writes at once.
    deadline: ClassVar[Literal["report_after", "page_after"] | None] = None
    most_pages: ClassVar[int | None] = None
    longest_write_pause: ClassVar[int | None] = None
    # The seconds by which its repair may exceed the time limit of a fault.
    extra_seconds: ClassVar[int] = 0
    # A notification must match this pattern.
    cause: str | None = None
    # The address of a Connect worker that the project must include.
    connect: str | None = None

    def __init__(self, lab: Cluster, brokers: list[int], daemon: Callable[[], Daemon]) -> None:
        self.lab = lab
        self._daemon = daemon
        self.victim, self.second, self.third = self._brokers = brokers
        self.host = f"kafka{self.victim}"
        self.began = time.time()
        # The hosts whose servers the daemon may start, stop or restart. All others are healthy or held.
        self.broken = set() if self.is_harmless else self.hosts()
        # The hosts that the daemon may change only after an approval, and since when.
        self.needs_approval: dict[str, float] = {}
        self.crashes: list[tuple[str, float]] = []

    @classmethod
    def title(cls) -> str:
        return (cls.__doc__ or cls.name).splitlines()[0].rstrip(".")

    def hosts(self) -> set[str]:
        """Returns the hosts that it may harm."""
        return {f"kafka{broker}" for broker in self._brokers[: self.victims]}

    # ── The course of the fault ──

    def prepare(self) -> None:
        """Sets up the healthy cluster for the fault."""

    def inject(self) -> None:
        """Causes the fault, whose times count from the return. A harmless event returns when it is over."""
        raise NotImplementedError

    def symptom(self) -> str | None:
        """Returns what is still wrong, according to Kafka and its clients."""
        return health.symptom(self.lab)

    def is_time_to_approve(self, question: Question) -> bool:
        """Returns whether the operator approves a right repair now. It is asked again until it says so."""
        return True

    def needs_manual_repair(self) -> bool:
        """Returns whether the daemon has done all that it can, so that a paged operator need not wait for it."""
        return not self.runbooks

    def repair(self) -> None:
        """Does the operator's manual repair. Cluster.heal follows, which reconnects and starts everything."""

    def damage(self) -> str | None:
        """Returns the harm that the repair has done, other than lost records."""
        return None

    def lost_records(self) -> int:
        """Returns the acknowledged records that the fault's own topic has lost."""
        return 0

    def clean_up(self) -> None:
        """Undoes what remains after the repair, except topics."""

    # ── For subclasses ──

    @property
    def daemon(self) -> Daemon:
        return self._daemon()

    def notices(self) -> list[Notice]:
        return [each for each in self.daemon.notices() if each.at >= self.began]

    def is_cause_named(self) -> bool:
        return any(self.cause and re.search(self.cause, each.text, re.DOTALL) for each in self.notices())

    def crash(self, *hosts: str) -> None:
        self.broken.update(hosts)
        self.crashes += [(host, time.time()) for host in hosts]
        self.lab.kill(*hosts)

    def crash_brokers(self, *brokers: int) -> None:
        self.crash(*(f"kafka{broker}" for broker in brokers))

    def is_running(self, host: str) -> bool:
        return self.lab.servers[host].process() != 0

    def hold(self, host: str) -> None:
        self.daemon.command("maintenance", "start", host, "--for", "30m", "--reason", "new kernel")

    def release(self, host: str) -> None:
        self.daemon.attempt("maintenance", "end", host)

    def await_replicas(self, topic: str, description: str, condition: Callable[[wire.Partition], bool]) -> None:
        wait_for_kafka(description, lambda: condition(self.lab.metadata().first_partition(topic)), 240)


class TwoStepFault(Fault):
    """A fault whose second step depends on what the daemon does about the first."""

    def is_due(self) -> bool:
        raise NotImplementedError

    def second_step(self) -> None:
        raise NotImplementedError
