"""A failover and a failback, and the checks on what the clients and the brokers saw."""

import itertools
import re
import time
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Literal

from ha_lab.sandbox import Value, require, run, wait_until

from .clients import BY_NAME, BY_PATTERN, GROUPS, Applications, Auditor, Record, compile_clients
from .daemon import Daemon, Question
from .servers import Datacenter, Site, coordinator_key


@dataclass(frozen=True)
class Case:
    is_identity: bool
    uses_connect: bool
    # After 'partition', the applications still reach east, and write to it until it is fenced.
    outage: Literal["kill", "cut", "partition", "hang", "none"]
    has_transactions: bool = False
    stops_west_broker: bool = False
    fails_task: bool = False
    rolls_back_first: bool = False
    tolerated_loss: int = 0
    gate: str = "ask_cto"
    # The brokers have ACLs, and a second listener for the producers that ignore the coordinator.
    is_secured: bool = False
    # Selfheal and the applications log in with SCRAM over TLS.
    uses_tls: bool = False
    brokers: int = 1
    stale_after: str = "60s"
    detection_seconds: int = 5
    # Without it, the router has the only fence. It needs a single broker, because a cluster's brokers share a firewall.
    fences_brokers: bool = False


APPROVERS = {"ask_cto": "cleo", "ask_on_call": "ada"}


def wait_slowly(description: str, probe: Callable[[], Value | None]) -> Value:
    """Waits with a probe that is too expensive to repeat many times a second."""

    def paced() -> Value | None:
        if not (value := probe()):
            time.sleep(1.5)
        return value

    return wait_until(description, paced)


def ids(records: list[Record]) -> set[str]:
    return {record.id for record in records}


def sample(found: set[str]) -> str:
    return f"{len(found)} records, such as {', '.join(sorted(found)[:3])}"


class RoundTrip:
    def __init__(self, case: Case, binary: Path, kafka: Path) -> None:
        self.case = case
        self.binary = binary
        self.figures: dict[str, object] = {}
        self.has_failed = False
        west_brokers = 2 if case.stops_west_broker else case.brokers
        self.site = Site(
            kafka,
            uses_connect=case.uses_connect,
            is_identity=case.is_identity,
            is_secured=case.is_secured,
            uses_tls=case.uses_tls,
            brokers=(case.brokers, west_brokers),
        )
        self.east, self.west = self.site.datacenters
        # The records of east that had no copy on west when the failover ended.
        self.left_behind: set[str] = set()
        # The records that only a lost disk had.
        self.destroyed: set[str] = set()
        self.known_missing = 0

    def say(self, text: str) -> None:
        print(time.strftime("%T"), text)

    def check(self, condition: object, message: str) -> None:
        """Fails the case, but lets it continue."""
        if not condition:
            self.has_failed = True
            self.say(f"FAILED: {message}")

    def run(self) -> None:
        self.set_up()
        if self.case.stops_west_broker:
            self.stop_west_broker()
        if self.case.fails_task:
            self.fail_task()
        self.isolate_east()
        if self.case.rolls_back_first:
            self.roll_back()
        self.fail_over()
        self.repair()
        self.audit_failover()
        self.fail_back()
        self.audit_failback()
        self.check_passive_writes(expected=False)

    def set_up(self) -> None:
        self.site.start()
        compile_clients(self.site.kafka)
        self.auditor = Auditor("auditor", self.site.kafka)
        self.applications = Applications(self.site, has_transactions=self.case.has_transactions)
        for topic in [*self.applications.producers, "idle"]:
            self.auditor.execute("create", self.east.servers, topic, 2)
        if self.case.is_secured:
            self.auditor.execute("grant", self.east.servers, "orders")
        self.applications.start(self.east)
        self.site.start_mirror()
        settings: dict[str, object] = {"tolerated_loss": self.case.tolerated_loss, "pattern_groups": BY_PATTERN}
        settings["mirror_stale_after"] = self.case.stale_after
        if self.case.rolls_back_first:
            settings["fence_within"] = "1s"
        self.site.write_configuration(
            settings, threshold=self.case.detection_seconds, fences_brokers=self.case.fences_brokers
        )
        wait_slowly("both groups have checkpoints", self.has_checkpoints)
        self.daemon = Daemon(self.binary)
        # The daemon needs a few measurements of the primary to know its rate of writes.
        self.await_writes(self.east, 200, time.time())
        if self.case.is_secured:
            # MirrorMaker does not copy the right to write.
            self.daemon.await_notice("at risk.*west lacks: Write for User:shop on the topic orders")
            self.auditor.execute("grant", self.west.servers, "orders")
        wait_slowly("Selfheal reports that the pair is ready", self.is_ready)
        self.say("east is mirrored to west, and the applications use east")

    def has_checkpoints(self) -> bool:
        keys = " ".join(ids(self.auditor.records(self.west, "east.checkpoints.internal")))
        return all(group in keys for group in GROUPS)

    def is_ready(self) -> bool:
        status = self.daemon.status()
        # With the default policy, the cases leave it to the failover to create the producers' topics.
        problems = [text for text in status.get("problems", []) if self.case.is_identity or "creates them" not in text]
        return status.get("missing_records") is not None and not status["obstacles"] and not problems

    def await_writes(self, datacenter: Datacenter, count: int, since: float) -> float:
        """Waits until the cluster has acknowledged this many orders, and returns the time of the first one."""
        writes = self.applications.writes
        wait_until(f"{datacenter.name} accepts orders", lambda: len(writes("orders", datacenter, since)) >= count)
        for name in self.applications.producers[1:]:
            wait_until(f"{datacenter.name} accepts {name}", lambda: writes(name, datacenter, since))  # noqa: B023
        return writes("orders", datacenter, since)[0]

    def stop_west_broker(self) -> None:
        self.west.brokers.pop(2).terminate()
        self.daemon.await_notice("at risk.*only 1 of 2 brokers")
        self.say("west2 is stopped")

    def fail_task(self) -> None:
        self.applications.execute("oversize", "east", self.east.servers, "orders")
        self.await_writes(self.east, 2 * self.case.tolerated_loss, time.time())
        self.daemon.await_notice("at risk.*Failed tasks")
        self.say("the mirror's task has failed")

    def isolate_east(self) -> None:
        if self.case.outage == "kill":
            self.east.kill_broker(1)
        else:
            self.east.cut_off(except_applications=self.case.outage == "partition")
        self.say(f"east is lost: {self.case.outage}")
        self.daemon.vote("approve", self.daemon.question("may_it_start"), "ada")

    def approve_loss(self) -> tuple[Question, float]:
        question = self.daemon.question(self.case.gate)
        self.check(not coordinator_key("lock") and not is_fenced(self.east), "the run acted before the approval")
        self.check(self.site.mirror_runs(self.west), "the mirror was stopped before the approval")
        if self.case.rolls_back_first:
            # The loss outgrows the approved one, which leads to a second question.
            self.await_writes(self.east, 100, time.time())
        self.say(f"{question.step} is approved")
        return question, self.daemon.vote("approve", question, APPROVERS[question.step])

    def await_outcome(self, question: Question) -> str:
        return wait_slowly(f"run {question.run} ends", lambda: self.daemon.outcome(question.run))

    def roll_back(self) -> None:
        """Denies the second question while east is still unreachable, and starts another failover."""
        self.approve_loss()
        question = self.daemon.question("ask_cto_again")
        self.check(is_fenced(self.east), "east is not fenced at the second question")
        refused = self.daemon.vote("deny", question, "cleo")
        self.check(self.await_outcome(question) != "succeeded", "the refused failover succeeded")
        self.figures["s for the rollback"] = round(time.time() - refused)
        states = self.west.connector_states()
        self.check(set(states) == {"RUNNING"}, f"after the rollback, the connectors are {states}")
        require(not coordinator_key("lock"), "the rollback kept the lock")
        self.await_writes(self.east, 20, refused)
        self.say("the failover is rolled back, and east accepts writes")
        self.daemon.start("multi_dc_failover")

    def fail_over(self) -> None:
        question, approved = self.approve_loss()
        self.check_names_groups(question)
        if self.case.rolls_back_first:
            question = self.daemon.question("ask_cto_again")
            self.daemon.vote("approve", question, "cleo")
        known = re.search(r"([\d,]+) records? (?:is|are) known to be missing", question.text)
        estimate = re.search(r"An estimated ([\d,]+) more", question.text)
        self.check(known, f"the question gave no loss: {question.text}")
        self.known_missing = int(known[1].replace(",", "")) if known else 0
        self.figures["approved at"] = question.step
        self.figures["shown: known + estimated"] = f"{self.known_missing} + {estimate[1] if estimate else 'unknown'}"
        self.figures["s from approval to first write"] = round(self.await_writes(self.west, 1, approved) - approved, 1)
        self.applications.start_stale_producer(self.west)
        self.await_success(question, self.west)
        self.check(not self.site.mirror_runs(self.west), "the mirror into west still runs")

    def check_names_groups(self, question: Question) -> None:
        """Checks that the approver hears of the group that will miss its backlog, and of no other."""
        named = [group for group in GROUPS if group in question.text]
        expected = [] if self.case.is_identity else [BY_NAME]
        self.check(named == expected, f"{question.step} names the groups {named}, and not {expected}")

    def await_success(self, question: Question, active: Datacenter) -> None:
        outcome = self.await_outcome(question)
        require(outcome == "succeeded", f"the run ended as {outcome}: {self.daemon.notices()[-1]}")
        self.check(f'"{active.name}"' in coordinator_key("active"), f"{active.name} is not recorded as active")
        self.check(not coordinator_key("lock"), "the lock is still held")
        self.say(f"{active.name} is active")

    def repair(self) -> None:
        """Brings east back. From then on, only the fence keeps its stale producer out."""
        if self.case.outage == "kill":
            self.east.start_broker(1)
        if self.case.stops_west_broker:
            self.west.start_broker(2)
        self.east.reconnect()
        for datacenter in self.site.datacenters:
            datacenter.await_brokers()
        self.await_writes(self.west, 100, time.time())

    def settle(self, active: Datacenter) -> list[Record]:
        """Pauses the producers, lets the groups catch up, and returns the records of the cluster."""
        self.applications.pause(active)
        self.applications.drain()
        return self.auditor.records(active)

    def check_skipped(self, phase: str, records: list[Record]) -> None:
        """Checks that each group has read every record of the active cluster that its subscription covers."""
        counts = []
        for group in GROUPS:
            skipped = ids(records) - self.left_behind - set(self.applications.ids("read", group))
            counts.append(len(skipped))
            if group == BY_NAME:
                skipped &= ids([record for record in records if "." not in record.topic])
            self.check(not skipped, f"after the {phase}, {group} has skipped {sample(skipped)}")
        self.figures[f"{phase}: skipped by name / pattern"] = " / ".join(map(str, counts))
        reads = (self.applications.ids("read", group) for group in GROUPS)
        duplicates = " / ".join(str(len(read) - len(set(read))) for read in reads)
        self.figures[f"{phase}: duplicates so far"] = duplicates

    def audit_failover(self) -> None:
        on_west = self.settle(self.west)
        on_east = self.auditor.records(self.east)
        self.left_behind = ids(on_east) - ids(on_west)
        lost = set(self.applications.ids("acknowledged")) - ids(on_west)
        self.figures["lost"] = len(lost)
        self.check(lost <= self.left_behind, f"neither cluster has {sample(lost - self.left_behind)}")
        self.check(self.known_missing <= len(self.left_behind), "more records were called missing than are")
        if self.case.gate == "ask_on_call":
            self.check(len(lost) <= self.case.tolerated_loss, "on_call approved a loss above tolerated_loss")
        if self.case.fails_task:
            self.check(self.known_missing > self.case.tolerated_loss, "the failed task's backlog was not shown")
        self.check_skipped("failover", on_west)
        self.check_uncopied(on_east)
        self.applications.execute("resume")
        self.await_writes(self.west, 100, time.time())

    def check_uncopied(self, on_source: list[Record]) -> None:
        """Checks that the ranges that Selfheal reports hold exactly the records without a copy."""
        ranges = self.daemon.status()["uncopied"]
        reported = {
            record.id
            for record, each in itertools.product(on_source, ranges)
            if (record.topic, record.partition) == (each["topic"], each["partition"])
            and each["first"] <= record.offset <= each["last"]
        }
        self.figures["never copied: reported / real"] = f"{len(reported)} / {len(self.left_behind)}"
        self.check(reported >= self.left_behind, f"the report omits {sample(self.left_behind - reported)}")
        self.check(reported <= self.left_behind, f"the report includes copied {sample(reported - self.left_behind)}")

    def fail_back(self) -> None:
        if self.east.cluster_id.startswith("east"):
            wait_slowly("the groups' sessions on east have expired", lambda: not self.auditor.has_members(self.east))
        self.daemon.start("multi_dc_failback", "--param", "share_pause=1s")
        self.daemon.vote("approve", self.daemon.question("may_we_begin"), "ada", "vera")
        question = self.daemon.question("may_producers_stop")
        self.check_names_groups(question)
        approved = self.daemon.vote("approve", question, "ada", "vera")
        self.say("the failback is approved")
        self.figures["failback: s to first write"] = round(self.await_writes(self.east, 1, approved) - approved, 1)
        self.await_success(question, self.east)
        self.check(is_fenced(self.west), "west is not fenced")
        self.await_writes(self.east, 100, approved)

    def audit_failback(self) -> None:
        on_east = self.settle(self.east)
        lost = set(self.applications.ids("acknowledged")) - ids(on_east)
        self.figures["failback: lost"] = len(lost)
        self.check(lost <= self.destroyed, f"east lacks {sample(lost - self.destroyed)}")
        self.check_skipped("failback", on_east)

        acknowledgements = sorted(self.applications.events("acknowledged"))
        writers = [name for name, _ in itertools.groupby(event.words[1] for event in acknowledgements)]
        self.check(writers == ["east", "west", "east"], f"writes were accepted in turn by {writers[:8]}")
        for group in GROUPS:
            aborted = set(self.applications.ids("aborted")) & set(self.applications.ids("read", group))
            self.check(not aborted, f"{group} has read aborted {sample(aborted)}")
        self.check_mirror(ids(on_east) - self.left_behind)

    def check_passive_writes(self, *, expected: bool) -> None:
        notices = [text for text in self.daemon.notices() if "Clients write to" in text]
        self.check(bool(notices) == expected, f"the pages about writes to the passive cluster are {notices}")

    def check_mirror(self, expected: set[str]) -> None:
        """Checks that west is protected again, and that no record travels in a loop."""
        wait_slowly("west has the new records", lambda: expected <= ids(self.auditor.records(self.west)))
        self.check(not self.site.mirror_runs(self.east), "the mirror into east still runs")
        before = [self.auditor.records(datacenter) for datacenter in self.site.datacenters]
        beats = len(self.auditor.records(self.west, "heartbeats")) + 5
        wait_slowly("five more heartbeats", lambda: len(self.auditor.records(self.west, "heartbeats")) >= beats)
        for datacenter, earlier in zip(self.site.datacenters, before, strict=True):
            records = self.auditor.records(datacenter)
            self.check(len(records) == len(earlier), f"the topics of {datacenter.name} grow without producers")
            own = Counter(record.id for record in records if record.id.startswith(f"{datacenter.name}/"))
            returned = {record_id for record_id, count in own.items() if count > 1}
            self.check(not returned, f"the mirror brought {sample(returned)} back to {datacenter.name}")


def is_fenced(datacenter: Datacenter) -> bool:
    return f"selfheal_fence_{datacenter.name}" in run("nft", "list", "tables")
