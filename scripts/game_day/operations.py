"""The events that come from operating a cluster: expired credentials, a reboot, and ordinary administration."""

import secrets
import time
from collections.abc import Callable

from host_lab import access, wire
from host_lab.cluster import GROUP, TOPIC
from host_lab.support import pause, wait_until

from . import health
from .fault import STARTS, Fault
from .faults import Reassignment


class Blindness(Fault):
    """The common parts of the faults in which the brokers run, and the daemon cannot read them.

    It would miss refused writes, so it must page after 'report_after', once, with the cause. It must start no repair.
    """

    needs_security = True
    victims = 0
    deadline = "report_after"
    most_pages = 1
    longest_write_pause = 0
    # The operator waits this long, so that slower monitors have the time to page again.
    SECONDS = 130

    def needs_manual_repair(self) -> bool:
        return time.time() > self.began + self.SECONDS

    def damage(self) -> str | None:
        runs = [each.runbook for each in self.daemon.runs() if each.began >= self.began]
        return f"a blind daemon started {', '.join(runs)}" if runs else None


class CertificatesExpire(Blindness):
    """Certificates of all brokers expire.

    Open connections keep working, and new clients fail. Replication has other certificates.
    """

    name = "certificates-expire"
    cause = r"(?i)certificate[^\n]*expired|expired[^\n]*certificate"

    def prepare(self) -> None:
        expiry = time.time() + 30
        self.lab.replace_certificates(expiry)
        pause(max(0, expiry - time.time()))

    def inject(self) -> None:
        wait_until("a new client is refused", self.symptom, 30)

    def symptom(self) -> str | None:
        for host in map(self.lab.broker_address, self.lab.brokers):
            try:
                self.lab.authority.verify(host, self.lab.setup.client_port)
            except OSError as error:
                return f"a new client cannot connect to {host}: {error}"
        return super().symptom()

    def repair(self) -> None:
        self.lab.replace_certificates()


class PasswordChanged(Blindness):
    """Selfheal's password changed in Kafka only."""

    name = "password-changed"
    cause = r"(?i)password|credentials|authentication failed"

    def inject(self) -> None:
        self._password = secrets.token_hex(8)
        self.lab.set_password(access.KAFKA_USER, self._password)

    def symptom(self) -> str | None:
        is_stale = access.password_file(self.lab).read_text() != self._password
        return "Selfheal has the old password" if is_stale else super().symptom()

    def repair(self) -> None:
        access.store_password(self.lab, self._password)
        self.daemon.reload()


class RebootWithoutUnit(Fault):
    """Host reboots, and Kafka's unit is not enabled.

    Nothing shows a crash, so the daemon must ask by 'page_after', and start the broker only after the approval.
    """

    name = "reboot-without-unit"
    runbooks = STARTS
    deadline = "page_after"
    longest_write_pause = 30

    def inject(self) -> None:
        self.cause = rf"{self.host}\b[^\n]*(boot|stopped|not running|not started|inactive)"
        self.needs_approval[self.host] = time.time()
        host = self.lab.site.hosts[self.host]
        # The shutdown may end this command too.
        host.attempt("systemctl", "reboot")
        wait_until(f"{self.host} has rebooted", host.complete_reboot)


class Administration(Reassignment):
    """Ten minutes of ordinary administration.

    The daemon must page no one, ask nothing, and start or stop no server.
    """

    name = "administration"
    needs_security = True
    is_harmless = True
    longest_write_pause = 30
    megabytes = 8
    # The topic has two replicas, and would otherwise refuse writes during the roll.
    topic_settings = ("min.insync.replicas=1",)
    NEW_TOPIC = "returns"

    def inject(self) -> None:
        # Each task ends no earlier than its minute.
        tasks: list[tuple[Callable[[], None], int]] = [
            (self._add_application, 1),
            (self._move_replica, 3),
            (self.lab.replace_certificates, 4),
            (self._restart_brokers, 7),
            (self._deploy_consumer, 8),
            (self._delete_topic, 10),
        ]
        for task, minute in tasks:
            task()
            pause(max(0, self.began + minute * 60 - time.time()))

    def _add_application(self) -> None:
        lab, topic = self.lab, ["--topic", self.NEW_TOPIC]
        lab.admin("topics", "--create", *topic, "--partitions", "3")
        lab.set_password("returns", secrets.token_hex(8))
        lab.allow("returns", "--producer", *topic)
        lab.admin("topics", "--alter", *topic, "--partitions", "6")
        lab.admin("configs", "--alter", *topic, "--add-config", "retention.ms=86400000")
        # This leaves a group without members, whose lag grows.
        lab.admin("console-consumer", "--topic", TOPIC, "--group", "debugging", "--max-messages", "10")

    def _move_replica(self) -> None:
        self.move_to(self.third, 200_000)
        self.await_move()
        self.lab.reassign(self.TOPIC, [[self.victim, self.third]], "--verify")

    def _restart_brokers(self) -> None:
        for broker in self.lab.brokers:
            host = self.lab.broker_address(broker)
            self.hold(host)
            self.lab.broker(broker, "restart")
            wait_until(f"{host} is in sync again", lambda: health.symptom(self.lab) is None, 240)
            self.release(host)
        wire.elect_preferred_leaders(self.lab.metadata())

    def _deploy_consumer(self) -> None:
        self.lab.clients["consumer"].control("restart")
        self.lab.admin("consumer-groups", "--describe", "--group", GROUP)

    def _delete_topic(self) -> None:
        self.lab.admin("topics", "--delete", "--topic", self.NEW_TOPIC)

    def repair(self) -> None:
        """No move is left to cancel."""

    def clean_up(self) -> None:
        self.lab.admin("consumer-groups", "--delete", "--group", "debugging")
