"""Plays one fault, with the operator on call, and records what the clients, the hosts and the pager show."""

import time
from dataclasses import dataclass, field

from host_lab import wire
from host_lab.support import pause, wait_until

from .fault import Fault, TwoStepFault
from .on_call import Operator

# Seconds for which the cluster must be healthy, without a run, before the fault is over.
QUIET = 5


@dataclass
class Course:
    """The observations of one trial."""

    injected: float = 0
    # The times at which the cluster's symptom changed. None is a healthy cluster.
    symptoms: list[tuple[float, str | None]] = field(default_factory=list)
    # The outages of the fault's own topic.
    outages: list[tuple[float, float]] = field(default_factory=list)
    second_step: float | None = None
    has_timed_out: bool = False

    def was_healthy(self, moment: float) -> bool:
        earlier = [symptom for at, symptom in self.symptoms if at <= moment]
        return bool(earlier) and earlier[-1] is None

    @property
    def healthy_since(self) -> float | None:
        return self.symptoms[-1][0] if self.symptoms and self.symptoms[-1][1] is None else None


class Trial:
    def __init__(self, fault: Fault, operator: Operator, injected: float) -> None:
        self._fault = fault
        self._operator = operator
        self._is_topic_offline = False
        self.course = Course(injected)

    def play(self, time_limit: int) -> None:
        """Observes an injected fault until the cluster is healthy and the daemon is idle."""
        fault, course, operator = self._fault, self.course, self._operator
        if not fault.is_harmless:
            wait_until("the fault shows", self._observe, 90)
        while time.time() < (course.second_step or course.injected) + time_limit:
            is_complete = self._continue_fault()
            operator.act(is_healthy=self._observe() is None)
            is_idle = all(each.outcome for each in fault.daemon.runs())
            if is_complete and is_idle and time.time() > (course.healthy_since or time.time()) + QUIET:
                return
            pause(2)
        course.has_timed_out = True
        if self._observe():
            operator.repair()
            wait_until("the cluster is healthy", lambda: self._observe() is None)
        operator.cancel_runs()

    def _continue_fault(self) -> bool:
        """Takes the fault's second step when it is due, and returns whether no step is left."""
        fault, course = self._fault, self.course
        if not isinstance(fault, TwoStepFault) or course.second_step or self._operator.repaired_at:
            return True
        if fault.is_due():
            course.second_step = time.time()
            course.symptoms.append((course.second_step, "the fault's second step"))
            fault.second_step()
        return False

    def _observe(self) -> str | None:
        try:
            symptom = self._fault.symptom()
        except OSError as error:
            symptom = str(error)
        symptoms = self.course.symptoms
        if not symptoms or symptoms[-1][1] != symptom:
            symptoms.append((time.time(), symptom))
        if self._fault.own_topic:
            self._observe_topic(self._fault.own_topic)
        return symptom

    def _observe_topic(self, topic: str) -> None:
        outages, began = self.course.outages, time.time()
        if self._is_topic_offline:
            outages[-1] = (outages[-1][0], began)
        try:
            wire.end_offset(self._fault.lab.metadata(), topic)
            self._is_topic_offline = False
        except OSError:
            if not self._is_topic_offline:
                # The first outage is the fault's, and was noticed late.
                outages.append((began if outages else self.course.injected, time.time()))
            self._is_topic_offline = True
