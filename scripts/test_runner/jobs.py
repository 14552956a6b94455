"""Runs a limited number of test processes at a time, and shows the progress."""

import contextlib
import os
import re
import signal
import subprocess
import time
from abc import ABC, abstractmethod
from dataclasses import dataclass, field
from pathlib import Path

from . import plan
from .times import Times

# The seconds after which a job counts as hung. The searches of `make torture` take longer.
TIME_LIMIT = 4 * 3600 if os.environ.get("SELFHEAL_TORTURE") else 3600
# The seconds of silence after which the running jobs are named.
PROGRESS_INTERVAL = 60
# A search gets about a sixth of the CPU time of another job that competes with it.
SEARCH_NICENESS = 8


@dataclass
class Finding:
    """A test that failed or was skipped."""

    title: str
    # The arguments of scripts/test that select it, separated by spaces.
    selector: str
    details: list[str] = field(default_factory=list)


@dataclass
class Result:
    log: Path
    passed: int = 0
    failed: list[Finding] = field(default_factory=list)
    skipped: list[Finding] = field(default_factory=list)
    not_run: int = 0
    # The elapsed seconds of each suite that ran whole.
    seconds: dict[str, float] = field(default_factory=dict)


class Job(ABC):
    """One process, which runs its tests one at a time."""

    # The longest suite is the first.
    suites: list[str]

    @property
    def name(self) -> str:
        return self.suites[0] if len(self.suites) == 1 else f"{self.suites[0]} and {len(self.suites) - 1} more"

    @abstractmethod
    def command(self, log: Path) -> list[str]: ...

    @abstractmethod
    def read(self, log: Path) -> Result: ...


class RunningJob:
    def __init__(self, job: Job, logs: Path) -> None:
        self.job = job
        self.log = logs / f"{job.suites[0].replace('/', '.')}.log"
        self.start = time.monotonic()
        with self.log.open("ab") as output:
            self.process = subprocess.Popen(
                job.command(self.log), stdin=subprocess.DEVNULL, stdout=output, stderr=output, start_new_session=True
            )
        if plan.is_search(job.suites):
            self.lower_priority()

    def lower_priority(self) -> None:
        # Linux may share the cores among sessions first, and then only the session's own value counts.
        with contextlib.suppress(OSError):
            os.setpriority(os.PRIO_PGRP, self.process.pid, SEARCH_NICENESS)
            Path(f"/proc/{self.process.pid}/autogroup").write_text(str(SEARCH_NICENESS))

    @property
    def seconds(self) -> float:
        return time.monotonic() - self.start

    def kill(self) -> None:
        """Ends the process, and the servers that it has left in its process group."""
        with contextlib.suppress(ProcessLookupError, PermissionError):
            os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()

    def finish(self) -> Result:
        status = self.process.poll()
        self.kill()
        if status != 0:
            ending = f"was killed after {self.seconds:.0f} s" if status is None else f"ended with status {status}"
            with self.log.open("a") as output:
                print(f"The process {ending}.", file=output)
        result = self.job.read(self.log)
        # A job passes only if its exit status and its report both say so.
        if not result.failed and (status != 0 or result.not_run or not (result.passed or result.skipped)):
            selector = " ".join(self.job.suites)
            result.failed.append(Finding(f"{self.job.name} did not complete", selector, last_lines(self.log)))
        return result


def last_lines(log: Path) -> list[str]:
    """Returns the end of a log, without the stack frames that follow a crash's message."""
    return [line for line in log.read_text(errors="replace").splitlines() if not re.match(r"\d+ +\S+ +0x", line)][-6:]


def longest_first(jobs: list[Job], times: Times) -> list[Job]:
    """Orders the jobs so that the cores are busy to the end. An exclusive job is first, where it waits for no other."""
    return sorted(jobs, key=lambda job: (not plan.is_exclusive(job.suites), -sum(map(times.of, job.suites))))


def fit_together(jobs: list[Job], width: int) -> bool:
    return len(jobs) <= (1 if any(plan.is_exclusive(job.suites) for job in jobs) else width)


def run_all(jobs: list[Job], width: int, logs: Path, time_limit: float = TIME_LIMIT) -> list[Result]:
    waiting, last_line = list(jobs), time.monotonic()
    running: list[RunningJob] = []
    results: list[Result] = []
    print(f"Running the tests, at most {width} at a time. Their output is in {logs}.", flush=True)
    try:
        while waiting or running:
            while waiting and fit_together([waiting[0], *(each.job for each in running)], width):
                running.append(RunningJob(waiting.pop(0), logs))
            time.sleep(0.1)
            for ended in [each for each in running if each.process.poll() is not None or each.seconds > time_limit]:
                running.remove(ended)
                results.append(ended.finish())
                mark = "✘" if results[-1].failed else "✔"
                outcome = f"{ended.job.name}: {counts(results[-1:])} ({ended.seconds:.0f} s)"
                print(f"[{len(results)}/{len(jobs)}] {mark} {outcome}", flush=True)
                last_line = time.monotonic()
            if time.monotonic() - last_line > PROGRESS_INTERVAL:
                print(f"Still running: {'; '.join(each.job.name for each in running)}", flush=True)
                last_line = time.monotonic()
    finally:
        for each in running:
            each.kill()
    return results


def counts(results: list[Result]) -> str:
    others = {
        "failed": sum(len(result.failed) for result in results),
        "skipped": sum(len(result.skipped) for result in results),
        "not run": sum(result.not_run for result in results),
    }
    passed = sum(result.passed for result in results)
    return ", ".join([f"{passed} passed"] + [f"{count} {word}" for word, count in others.items() if count])
