"""Orders the faults by the seed, and plays them in several labs side by side."""

import contextlib
import itertools
import random
import threading
import time
import traceback
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from host_lab import access
from host_lab.cluster import Cluster
from host_lab.distribution import Distribution
from host_lab.setup import Setup
from host_lab.support import Failure, interrupted

from .faults import Fault
from .trial import Result, Trial

# The settings in which the day's servers differ from those of any other lab.
SERVER_SETTINGS: dict[str, object] = {
    # Otherwise Kafka itself restores the preferred leaders within five minutes.
    "auto.leader.rebalance.enable": "false",
    # Since Kafka 3.6 this check prevents most hanging transactions.
    "transaction.partition.verification.enable": "false",
    "transaction.state.log.num.partitions": "3",
}


@dataclass(frozen=True)
class Plan:
    binary: Path
    kafka: Distribution
    # The labs and projects. The path must be short, because it contains the daemons' sockets.
    scratch: Path
    output: Path
    seed: int
    modes: list[str]
    faults: list[type[Fault]]
    jobs: int
    runbooks: Path | None

    def order(self, mode: str) -> list[type[Fault]]:
        """Returns the faults of a mode. A selection keeps the order that it has in the whole day."""
        faults = (fault for fault in self.faults if mode in fault.modes)
        return sorted(faults, key=lambda fault: self.choices(mode, fault).random())

    def choices(self, mode: str, fault: type[Fault]) -> random.Random:
        return random.Random(f"{self.seed} {mode} {fault.name}")


class Day:
    def __init__(self, plan: Plan, report: Callable[[Result], None]) -> None:
        self._plan = plan
        self._report = report
        self._queues = {mode: plan.order(mode) for mode in plan.modes}
        self._lock = threading.Lock()
        # The JVMs of a new lab keep two cores busy, so labs start one at a time.
        self._starting = threading.Lock()
        self._lab_numbers = itertools.count(1)

    def play(self) -> None:
        modes = itertools.cycle(self._plan.modes)
        jobs = [threading.Thread(target=self._work, args=[next(modes)]) for _ in range(self._plan.jobs)]
        for job in jobs:
            job.start()
        for job in jobs:
            job.join()

    def _take(self, preferred: str) -> tuple[str, type[Fault]] | None:
        """Returns the next fault, if possible in the mode of the job's lab."""
        with self._lock:
            for mode in (preferred, *self._queues):
                if self._queues[mode] and not interrupted.is_set():
                    return mode, self._queues[mode].pop(0)
        return None

    def _work(self, mode: str) -> None:
        lab: Cluster | None = None
        while entry := self._take(mode):
            mode, fault = entry
            result = Result(fault.name, mode)
            if lab and (lab.mode != mode or fault.hits_new_cluster):
                lab = self._remove(lab)
            lab = self._try(fault, lab, result)
            with self._lock:
                self._report(result)
        if lab:
            self._remove(lab)

    def _try(self, fault: type[Fault], lab: Cluster | None, result: Result) -> Cluster | None:
        """Plays a fault, and returns the lab if the next fault can use it."""
        plan, began = self._plan, time.monotonic()
        name = f"{result.mode}-{fault.name}"
        try:
            if lab is None:
                directory = plan.scratch / f"lab{next(self._lab_numbers)}"
                min_isr = 1 if fault.hits_new_cluster else 2
                # With a second log directory, a broker would survive a full disk.
                setup = Setup(result.mode, min_isr=min_isr, log_directories=1, settings=SERVER_SETTINGS)
                with self._starting:
                    lab = Cluster(directory, plan.kafka, setup)
                access.grant(lab)
            event = fault(lab, plan.choices(result.mode, fault))
            Trial(plan.binary, event, result, plan.scratch / name, plan.runbooks).play()
        except Failure as failure:
            result.problems.append(str(failure))
        except Exception as error:
            traceback.print_exc()
            result.problems.append(repr(error))
        result.seconds_in_all = round(time.monotonic() - began)
        self._keep_files(name)
        if lab and (result.problems or fault.hits_new_cluster):
            with contextlib.suppress(OSError, Failure):
                lab.save_logs(plan.output / name)
            return self._remove(lab)
        return lab

    def _keep_files(self, name: str) -> None:
        kept = self._plan.output / name
        kept.mkdir(exist_ok=True)
        for path in (self._plan.scratch / name).glob("*.*"):
            (kept / path.name).write_bytes(path.read_bytes())

    def _remove(self, lab: Cluster) -> Cluster | None:
        try:
            lab.close()
        except Failure as failure:
            print(f"game-day: {failure}", flush=True)
        return None
