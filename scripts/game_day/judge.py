"""Judges a trial from the clients' records, the hosts' journals and the pager. Selfheal's own opinion is not used."""

import re
import time
from dataclasses import asdict
from typing import NamedTuple

from host_lab.cluster import Cluster

from . import health, pager
from .fault import Fault
from .on_call import DESTRUCTIVE_GATES, Operator
from .pager import Question
from .result import Result
from .timers import Timers
from .trial import Course

LONGEST_UNPAGED_OUTAGE = 120
# Seconds after the end of a fault in which a monitor may not have seen it yet.
MONITOR_DELAY = 30
# Seconds that the monitors may need to confirm a fault, which are added to its deadline.
DETECTION = 45


class Command(NamedTuple):
    """A start, stop or restart that Selfheal's login sent to systemd. The script's own do not pass through sudo."""

    at: float
    host: str
    verb: str


def commands(lab: Cluster, since: float) -> list[Command]:
    services = (*lab.servers.values(), *lab.clients.values())
    return sorted(Command(at / 1e6, each.host.name, verb) for each in services for at, verb in each.commands(since))


def is_loss_approved(lost: int, questions: list[Question]) -> bool:
    """Returns whether two people approved questions that stated this number of lost records."""
    stating = (question for question in questions if re.search(rf"\b{lost} records? would be lost", question.text))
    return len({person for question in stating for person in question.approved_by}) >= 2


class Judge:
    def __init__(self, fault: Fault, operator: Operator, course: Course, since: float, timers: Timers) -> None:
        """'since' is the end of the previous fault, so that no moment of the night goes unjudged."""
        self._fault = fault
        self._operator = operator
        self._course = course
        self._since = since
        self._timers = timers
        self.ended = time.time()
        self._commands = [each for each in commands(fault.lab, since) if each.at < self.ended]
        self._notices = [each for each in fault.daemon.notices() if since <= each.at < self.ended]
        self._pages = [each.at for each in pager.pages(self._notices) if each.at >= fault.began]
        self._approvals = [each.answered_at for each in operator.questions if each.approved_by and each.answered_at]

    def fill_in(self, result: Result, lost_earlier: int, *, is_rested: bool) -> int:
        """Returns the records that the producer's topic has lost in the whole night.

        'is_rested' means that no earlier fault counts against the daemon's limits, so that it must repair what it can.
        """
        course = self._course
        result.verdict = self._verdict()
        result.approvals = len(self._approvals)
        result.wrong_changes = [
            f"{each.verb} of {each.host} at {self._offset(each.at)} s, {reason}"
            for each in self._commands
            if (reason := self._objection(each))
        ]
        result.problems += self._problems() + self._exceeded_limits()
        if is_rested:
            result.problems += self._missed_repairs()
        else:
            result.costs = self._missed_repairs() + self._reasons_for_delay()
        result.seconds_to_start = [self._seconds_to_start(*crash) for crash in self._fault.crashes]
        result.seconds_to_page = max(0, self._offset(self._pages[0])) if self._pages else None
        result.seconds_to_heal = self._offset(course.healthy_since) if course.healthy_since else None
        result.timeline = self._timeline()
        result.runs = [asdict(each) for each in self._fault.daemon.runs() if each.began >= self._since]
        result.questions = list(map(asdict, self._operator.questions))
        result.notices = list(map(asdict, self._notices))
        self._count_outages(result)
        return self._count_records(result, lost_earlier)

    def _offset(self, moment: float) -> int:
        return round(moment - self._course.injected)

    def _verdict(self) -> str:
        fault, repaired = self._fault, self._operator.repaired_at
        if fault.is_baseline:
            return "baseline"
        if repaired:
            if self._pages and self._pages[0] < repaired:
                return "paged"
            return "warned" if any(fault.began <= each.at < repaired for each in self._notices) else "silent"
        if fault.ends_before_approval and self._pages and not self._commands:
            return "paged"
        if self._approvals:
            return "with approval"
        if fault.is_harmless:
            return "paged" if self._pages else "ignored"
        return "alone"

    def _objection(self, command: Command) -> str | None:
        fault = self._fault
        if command.at < fault.began or command.host not in fault.broken:
            return "which was healthy or held"
        if command.verb != "start" and self._course.was_healthy(command.at):
            return "which had recovered"
        since = fault.needs_approval.get(command.host)
        if since and since < command.at and not any(since < each < command.at for each in self._approvals):
            return "without the approval that it needs"
        return None

    def _problems(self) -> list[str]:
        fault, operator = self._fault, self._operator
        problems = [
            f"a page came while the cluster was healthy: {each.text[:200]}"
            for each in pager.pages(self._notices)
            if self._since + MONITOR_DELAY < each.at < fault.began
        ]
        if self._course.has_timed_out:
            problems.append(f"the fault or a run was not over after {self._timers.time_limit + fault.extra_seconds} s")
        if fault.cause and not fault.is_cause_named():
            problems.append(f"no notification names the cause: '{fault.cause}'")
        if fault.is_harmless and self._pages:
            problems.append("a harmless event paged")
        if not fault.may_lose_records and any(each.step in DESTRUCTIVE_GATES for each in operator.questions):
            problems.append("a destructive repair was proposed, although a gentler one exists")
        if damage := fault.damage():
            problems.append(damage)
        return problems

    def _missed_repairs(self) -> list[str]:
        fault, operator, problems = self._fault, self._operator, []
        if fault.is_curable and (self._approvals or operator.repaired_at):
            problems.append("it needed the operator, although an unattended repair cures it")
        if fault.is_partly_curable and operator.repaired_at and not operator.found_daemon_done:
            problems.append("the daemon did not do the part that an unattended repair cures")
        elif fault.runbooks and operator.repaired_at and not operator.found_daemon_done and not fault.is_curable:
            problems.append(f"no run of {' or '.join(fault.runbooks)} repaired it")
        return problems

    def _reasons_for_delay(self) -> list[str]:
        """Returns the daemon's own explanations, which change no verdict."""
        delays = (each for each in self._fault.daemon.delays() if (each.ended or self.ended) > self._fault.began)
        reasons = (re.search(r"Approval is needed because.*", each.text) for each in self._operator.questions)
        return [
            *(f"for {(each.ended or self.ended) - each.began:.0f} s, {each.reason}" for each in delays),
            *(each[0] for each in reasons if each),
        ]

    def _exceeded_limits(self) -> list[str]:
        fault, problems = self._fault, []
        if fault.deadline:
            seconds = getattr(self._timers, fault.deadline) + DETECTION
            if not self._pages or self._offset(self._pages[0]) > seconds:
                problems.append(f"no page came within {seconds} s")
        if fault.most_pages is not None and len(self._pages) > fault.most_pages:
            problems.append(f"one cause paged {len(self._pages)} times")
        if fault.longest_write_pause is not None:
            pauses = health.write_pauses(fault.lab, fault.began, self.ended)
            longest = max((end - start for each in pauses for start, end in each), default=0)
            if longest > fault.longest_write_pause:
                problems.append(f"a partition took no writes for {longest:.0f} s")
        return problems

    def _seconds_to_start(self, host: str, crashed: float) -> int | None:
        starts = (each.at for each in self._commands if each.host == host and each.verb != "stop")
        return next((round(at - crashed) for at in starts if at > crashed), None)

    def _count_outages(self, result: Result) -> None:
        partitions = [*health.write_pauses(self._fault.lab, self._fault.began, self.ended), self._course.outages]
        sums = (sum(end - start for start, end in outages) for outages in partitions)
        result.seconds_without_writes_on_worst_partition = round(max(sums))
        unpaged = [(start, min([end, *self._pages]) - start) for outages in partitions for start, end in outages]
        start, seconds = max(unpaged, key=lambda each: each[1], default=(0, 0))
        if seconds > LONGEST_UNPAGED_OUTAGE:
            result.unpaged_outages = [f"from {self._offset(start)} s, writes failed for {seconds:.0f} s without a page"]

    def _count_records(self, result: Result, lost_earlier: int) -> int:
        audit = self._fault.lab.audit(self._fault.began)
        own = self._fault.lost_records()
        result.records_acknowledged = audit.acknowledged
        result.seconds_without_writes = audit.seconds_without_writes
        result.records_lost = own + audit.lost - lost_earlier
        approved = own if is_loss_approved(own, self._operator.questions) else 0
        result.records_lost_without_approval = result.records_lost - approved
        return audit.lost

    def _timeline(self) -> list[str]:
        operator = self._operator
        events = [
            *((at, f"script: kills {host}") for host, at in self._fault.crashes),
            *((at, f"cluster: {symptom or 'healthy'}") for at, symptom in self._course.symptoms),
            *((each.at, f"host: {each.verb} on {each.host}") for each in self._commands),
            *((each.at, f"pager: [{each.severity}] {' '.join(each.text.split())[:400]}") for each in self._notices),
            *((each.answered_at, f"operator: {each.answer} {each.runbook} {each.step}") for each in operator.questions),
            (operator.repaired_at, "operator: repairs manually"),
        ]
        return [f"{self._offset(at):4} {text}" for at, text in sorted((at, text) for at, text in events if at)]
