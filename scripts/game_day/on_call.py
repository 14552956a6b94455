"""The operator on call, who does nothing until a page, and then approves the right repair or repairs manually."""

import time

from host_lab.access import APPROVERS
from host_lab.support import wait_until

from . import pager
from .fault import Fault
from .pager import Question

# The gates before a deletion of records or an unclean election.
DESTRUCTIVE_GATES = ("accept_loss", "may_records_go", "allow_rebuild")
# Seconds for which a paged operator waits: for a run that can help, for the cause, and if neither is to come.
WAIT_FOR_RUN, WAIT_FOR_CAUSE, SHORTEST_WAIT = 120, 45, 5


class Operator:
    def __init__(self, fault: Fault) -> None:
        self._fault = fault
        self._daemon = fault.daemon
        self._questions: dict[tuple[str, str, str], Question] = {}
        self._idle_since: float | None = None
        self._was_daemon_done = False
        self.repaired_at: float | None = None
        # Whether the daemon had done all that it can when the manual repair began.
        self.found_daemon_done = False

    @property
    def questions(self) -> list[Question]:
        return list(self._questions.values())

    def is_awake(self) -> bool:
        fault = self._fault
        return bool(pager.pages(fault.notices())) or fault.is_warning_enough and fault.is_cause_named()

    def act(self, *, is_healthy: bool) -> None:
        if not self.is_awake():
            return
        self.answer()
        if is_healthy:
            self._idle_since = None
        elif self._has_waited_enough():
            self.repair()

    def answer(self) -> None:
        for notice in self._fault.notices():
            if asked := pager.question(notice):
                self._questions.setdefault((asked.run, asked.step, asked.digest), asked)
        for question in (each for each in self.questions if each.answer is None):
            if not self._is_right(question):
                self._vote("deny", question)
            elif self._fault.is_time_to_approve(question):
                self._vote("approve", question)

    def _is_right(self, question: Question) -> bool:
        is_needless_loss = question.step in DESTRUCTIVE_GATES and not self._fault.may_lose_records
        return question.runbook in self._fault.runbooks and not is_needless_loss and self.repaired_at is None

    def _vote(self, verb: str, question: Question) -> None:
        """Votes as each approver. Votes without the right role, or after the gate has closed, are refused."""
        began, voters = time.time(), []
        words = [verb, question.run, question.step, "--digest", question.digest]
        for person in APPROVERS:
            result = self._daemon.attempt(*words, "--as", person)
            if result.returncode == 0:
                voters.append(person)
            elif not voters:
                question.refusal = result.stderr.strip()
        if voters:
            question.answer, question.refusal = {"approve": "approved", "deny": "denied"}[verb], None
            question.answered_at = began
            question.approved_by = voters if verb == "approve" else []
            if verb == "approve":
                self._idle_since = None
        elif self._run_states().get(question.run) != "waiting_for_approval":
            question.answer = "withdrawn"

    def _run_states(self) -> dict[str, str]:
        return {each["run"]: each["state"] for each in self._daemon.status().get("runs", [])}

    def _has_waited_enough(self) -> bool:
        fault = self._fault
        is_done = fault.needs_manual_repair()
        is_working = not is_done and "running" in self._run_states().values()
        if self._idle_since is None or is_working or is_done != self._was_daemon_done:
            self._idle_since, self._was_daemon_done = time.time(), is_done
        lacks_cause = fault.cause and not fault.is_cause_named()
        patience = WAIT_FOR_RUN if not is_done else WAIT_FOR_CAUSE if lacks_cause else SHORTEST_WAIT
        return time.time() - self._idle_since > patience

    def repair(self) -> None:
        self.found_daemon_done = self._fault.needs_manual_repair()
        self.repaired_at = time.time()
        self.cancel_runs()
        self._fault.repair()
        self._fault.lab.heal()

    def cancel_runs(self) -> None:
        runs = self._run_states().keys()
        for run in runs:
            self._daemon.attempt("cancel", run, "--reason", "the operator takes over")
        wait_until("the cancelled runs have ended", lambda: not runs & self._run_states().keys())

    def close_problems(self) -> list[str]:
        """Closes the problems whose end the daemon cannot observe, and returns the summaries of the others."""
        problems = self._daemon.status().get("problems", [])
        for each in problems:
            if each["is_closable"]:
                self._daemon.attempt("close", each["id"], "--reason", "the cluster is healthy")
        return [each["summary"] for each in problems if not each["is_closable"]]
