"""Plays faults one after the other on one stage, and returns the cluster to health between them."""

import time
import traceback
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from host_lab.distribution import Distribution
from host_lab.support import Failure, interrupted, pause

from . import health, judge, schedule
from .fault import Fault
from .on_call import Operator
from .result import Result
from .stage import Stage, timestamp
from .timers import SHORTENED, Timers
from .trial import Trial

# Seconds in which the daemon must close its problems after the cluster is healthy. A crash loop takes half the hour.
CLOSING_SECONDS = SHORTENED.hour // 2 + 30
# Seconds in which every monitor of a new daemon sees the healthy cluster.
WARM_UP_SECONDS = 20


@dataclass(frozen=True)
class Plan:
    binary: Path
    kafka: Distribution
    mode: str
    output: Path
    faults: list[type[Fault]]
    runbooks: Path | None
    is_secure: bool
    timers: Timers
    # The faults come at the minutes of schedule.HOUR, without waiting for the daemon's limits.
    is_hour: bool


class Night:
    def __init__(self, plan: Plan) -> None:
        self._plan = plan
        self._stage: Stage | None = None
        self._part: int | None = None
        self._first_injection: float | None = None

    def play(self) -> Iterator[Result]:
        plan = self._plan
        try:
            for kind in plan.faults:
                began = time.time()
                part = None if plan.is_hour else schedule.part_of(plan.mode, kind)
                result = Result(kind.name, plan.mode, part, timestamp(began), plan.kafka.version)
                self._try(kind, result)
                result.seconds_in_all = round(time.time() - began)
                yield result
                # A new store has no cooldowns, so the hour cannot continue in a new lab.
                if interrupted.is_set() or plan.is_hour and self._stage is None:
                    return
        finally:
            self._close()

    def _try(self, kind: type[Fault], result: Result) -> None:
        """Plays a fault. If the lab cannot be used afterwards, the next fault gets a new lab and store."""
        plan = self._plan
        try:
            if kind.hits_new_cluster:
                self._close()
            if self._stage is None:
                min_isr = 1 if kind.hits_new_cluster else 2
                self._stage = Stage(plan.kafka, plan.mode, plan.output, min_isr=min_isr, is_secure=plan.is_secure)
            result.lab = self._stage.logs.name
            self._play(self._stage, kind, result)
            self._stage.keep_logs()
            if not kind.hits_new_cluster:
                return
        except Failure as failure:
            result.problems.append(f"the lab failed: {failure}")
        except Exception as error:
            traceback.print_exc()
            result.problems.append(f"the script failed: {error!r}")
        self._close()

    def _play(self, stage: Stage, kind: type[Fault], result: Result) -> None:
        brokers = sorted(stage.lab.brokers, key=lambda broker: stage.disturbed.get(f"kafka{broker}", 0))
        fault = kind(stage.lab, brokers, stage.daemon)
        plan = self._plan
        is_rested = not plan.is_hour or self._first_injection is None
        self._inject(stage, fault, result.part)
        self._first_injection = self._first_injection or fault.began
        if plan.is_hour and fault.began > self._first_injection + plan.timers.hour:
            result.problems.append("the earlier faults took so long that this one came after the hour")
        result.binary = stage.binary
        operator = Operator(fault)
        trial = Trial(fault, operator, time.time())
        trial.play(plan.timers.time_limit + fault.extra_seconds)
        verdict = judge.Judge(fault, operator, trial.course, stage.judged_until, plan.timers)
        stage.records_lost = verdict.fill_in(result, stage.records_lost, is_rested=is_rested)
        stage.judged_until = verdict.ended
        # The hour of a host counts from its last crash or repair.
        stage.disturbed |= {host: fault.began for host in fault.broken} | dict(fault.crashes)
        for command in judge.commands(stage.lab, fault.began):
            stage.disturbed[command.host] = max(command.at, stage.disturbed.get(command.host, 0))
        fault.clean_up()
        health.restore(stage.lab)
        end = time.time() + CLOSING_SECONDS
        while (problems := operator.close_problems()) and time.time() < end:
            pause(2)
        result.problems += [f"a problem stayed open after the cluster was healthy: {each}" for each in problems]
        operator.cancel_runs()

    def _inject(self, stage: Stage, fault: Fault, part: int | None) -> None:
        plan = self._plan
        if fault.hits_new_cluster:
            stage.install(plan.binary, None, plan.runbooks, plan.timers)
            fault.began = time.time()
            fault.inject()
            return stage.start()
        # A new binary takes over the store at the beginning of a part.
        is_upgrade = (part is None or part != self._part) and stage.binary != timestamp(plan.binary.stat().st_mtime)
        self._part = part
        if is_upgrade or not stage.binary or stage.connect:
            self._restart(stage, None)
        if plan.is_hour:
            pause(max(0, (self._first_injection or 0) + schedule.HOUR[type(fault)] * 60 - time.time()))
        elif fault.is_curable or fault.is_partly_curable:
            # A second crash within the hour goes to a person, and only one fault is meant to test that.
            last = max((stage.disturbed.get(host, 0) for host in fault.hosts()), default=0)
            pause(max(0, last + plan.timers.hour - time.time()))
        fault.prepare()
        if fault.connect:
            self._restart(stage, fault.connect)
        fault.began = time.time()
        fault.inject()

    def _restart(self, stage: Stage, connect: str | None) -> None:
        stage.install(self._plan.binary, connect, self._plan.runbooks, self._plan.timers)
        stage.start()
        stage.daemon().await_monitoring()
        pause(WARM_UP_SECONDS)

    def _close(self) -> None:
        stage, self._stage = self._stage, None
        try:
            if stage:
                stage.close()
        except Failure as failure:
            print(f"game-day: {failure}", flush=True)
