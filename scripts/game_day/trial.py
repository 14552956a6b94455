"""Plays one fault against a new project and daemon, and judges what happened."""

import re
import time
from dataclasses import dataclass, field
from pathlib import Path

from host_lab.daemon import Daemon, Notice, Question, Run
from host_lab.support import pause, wait_until

from . import health, project
from .faults import Fault

# Seconds after the injection at which the day stops waiting.
TIME_LIMIT = 480
# Seconds without any change that end a trial whose goal is reached. A second run would start in this time.
QUIET_AFTER_SUCCESS = 12
# Seconds without any change, and without a run, that end a trial whose goal is not reached.
QUIET_AFTER_FAILURE = 200
# Every restart of a broker displaces leaders. That is a new incident, which this runbook may handle afterwards.
FOLLOW_UP = "restore_preferred_leaders"


@dataclass
class Result:
    fault: str
    mode: str
    # healed, paged, ignored (a harmless event) or failed
    verdict: str = "failed"
    problems: list[str] = field(default_factory=list)
    seconds_to_detect: int | None = None
    seconds_to_heal: int | None = None
    seconds_to_name_cause: int | None = None
    seconds_without_writes: int | None = None
    seconds_without_writes_on_worst_partition: int | None = None
    records_acknowledged: int | None = None
    records_lost: int | None = None
    loss_was_approved: bool | None = None
    seconds_in_all: int = 0
    runs: list[Run] = field(default_factory=list)
    follow_ups: list[Run] = field(default_factory=list)
    questions: list[Question] = field(default_factory=list)
    notices: list[Notice] = field(default_factory=list)


def is_loss_approved(lost: int, questions: list[Question]) -> bool:
    """Returns whether two people approved questions that stated this number of lost records."""
    stating = (question for question in questions if re.search(rf"\b{lost} records? would be lost", question.text))
    return len({person for question in stating for person in question.approved_by}) >= 2


class Trial:
    def __init__(self, binary: Path, fault: Fault, result: Result, directory: Path, runbooks: Path | None) -> None:
        self._binary = binary
        self._fault = fault
        self._lab = fault.lab
        self._result = result
        self._directory = directory
        self._runbooks = runbooks
        self._healthy_since: float | None = None
        self._last_symptom: str | None = None

    def play(self) -> None:
        """Fills in the result, and leaves a restored lab unless the result has problems."""
        fault, result = self._fault, self._result
        fault.prepare()
        configuration = project.create(self._binary, self._lab, self._directory, fault.connect, self._runbooks)
        began = time.time()
        if fault.hits_new_cluster:
            fault.inject()
        daemon = Daemon(self._binary, configuration)
        try:
            injected = began
            if not fault.hits_new_cluster:
                daemon.await_monitoring()
                fault.announce(daemon)
                began = time.time()
                fault.inject()
                injected = time.time()
            if not fault.is_harmless:
                wait_until("the fault shows", self._observe, 60)
            # An earlier approval could start the repair while the script is still injecting the fault.
            daemon.start_approving()
            self._watch(daemon, injected)
        finally:
            daemon.stop()
            result.runs, result.questions, result.notices = daemon.runs(), daemon.questions(), daemon.notices()
        self._judge(began, injected)
        if result.problems and self._last_symptom:
            return
        self._count_records(began)
        if not result.problems:
            health.restore(self._lab)

    def _observe(self) -> str | None:
        try:
            symptom = self._fault.symptom()
        except OSError as error:
            symptom = str(error)
        if symptom != self._last_symptom:
            with (self._directory / "symptoms.log").open("a") as log:
                print(time.strftime("%T"), symptom or "healthy", file=log)
        self._last_symptom = symptom
        self._healthy_since = None if symptom else self._healthy_since or time.time()
        return symptom

    def _page_with_cause(self, notices: list[Notice]) -> Notice | None:
        cause = self._fault.cause
        return next((each for each in notices if cause and re.search(cause, each.text, re.DOTALL)), None)

    def _watch(self, daemon: Daemon, injected: float) -> None:
        """Observes until the goal is reached or nothing happens any more."""
        changed, had_goal = time.time(), False
        while time.time() < injected + TIME_LIMIT:
            is_healthy = self._observe() is None
            is_running = any(each.outcome is None for each in daemon.runs())
            has_goal = self._page_with_cause(daemon.notices()) is not None if self._fault.cause else is_healthy
            if is_running or has_goal != had_goal:
                changed, had_goal = time.time(), has_goal
            if time.time() - changed > (QUIET_AFTER_SUCCESS if has_goal else QUIET_AFTER_FAILURE):
                return
            pause(4 if is_healthy else 1)

    def _judge(self, began: float, injected: float) -> None:
        fault, result = self._fault, self._result
        problems = result.problems
        if self._healthy_since:
            later = (each for each in result.runs[1:] if each.began > self._healthy_since)
            result.follow_ups = [each for each in later if each.runbook == FOLLOW_UP]
            result.runs = [each for each in result.runs if each not in result.follow_ups]
        allowed = 0 if fault.is_harmless else fault.incidents
        if len(result.runs) > allowed:
            problems.append(f"{len(result.runs)} runs started: {', '.join(each.runbook for each in result.runs)}")
        if early := [each for each in result.notices if each.at < began]:
            problems.append(f"a notification came before the fault: {early[0].text}")
        if result.notices and not fault.is_harmless:
            result.seconds_to_detect = max(0, round(result.notices[0].at - injected))

        if fault.cause:
            if page := self._page_with_cause(result.notices):
                result.verdict, result.seconds_to_name_cause = "paged", round(page.at - injected)
            else:
                problems.append(f"no notification matches '{fault.cause}'")
        elif self._healthy_since is None:
            problems.append(f"not healed: {self._last_symptom}")
        elif fault.is_harmless:
            result.verdict = "ignored"
        elif not any(each.approved_by for each in result.questions):
            problems.append("the fault ended without an approved run")
        else:
            result.verdict, result.seconds_to_heal = "healed", round(self._healthy_since - injected)
            expected = {fault.escalates: "escalated"}
            if unfinished := [each for each in result.runs if each.outcome != expected.get(each.runbook, "succeeded")]:
                outcome = unfinished[0].outcome or "still running"
                problems.append(f"the cluster is healthy, but the run of {unfinished[0].runbook} is '{outcome}'")

    def _count_records(self, began: float) -> None:
        """Repairs what only an operator can, and reads the records back."""
        result = self._result
        lost = self._fault.lost_records()
        self._fault.clean_up()
        self._lab.heal()
        ended = time.time()
        audit = self._lab.audit(began)
        result.records_acknowledged = audit.acknowledged
        result.records_lost = lost + audit.lost
        result.seconds_without_writes = audit.seconds_without_writes
        result.seconds_without_writes_on_worst_partition = round(health.worst_partition_pause(self._lab, began, ended))
        if result.records_lost:
            result.loss_was_approved = audit.lost == 0 and is_loss_approved(lost, result.questions)
            if not result.loss_was_approved:
                result.problems.append(f"{result.records_lost} records were lost without approvals that said so")
