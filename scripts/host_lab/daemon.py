"""Runs Selfheal's daemon, and reads its notifications and runs."""

import json
import signal
import subprocess
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import Any

from .support import Failure, attempt, complete_lines, run, wait_until


@dataclass
class Notice:
    at: float
    severity: str
    runbook: str
    text: str


@dataclass
class Run:
    id: str
    runbook: str
    began: float
    outcome: str | None


@dataclass
class Delay:
    began: float
    ended: float | None
    reason: str


class Daemon:
    def __init__(self, binary: Path, configuration: Path, *options: str) -> None:
        self._binary = binary
        self._configuration = configuration
        self.log = configuration.with_name("daemon.log")
        self._runs: list[Run] = []
        self._run_events = 0
        self._is_stopped = False
        with self.log.open("wb") as log:
            words = [str(binary), "serve", "--config", str(configuration), "--format", "json", *options]
            self._process = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def stop(self) -> None:
        self._is_stopped = True
        self._process.terminate()
        try:
            self._process.wait(30)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()

    def reload(self) -> None:
        self._process.send_signal(signal.SIGHUP)

    def command(self, *words: str) -> str:
        return run(self._binary, *words, "--config", self._configuration)

    def attempt(self, *words: str) -> subprocess.CompletedProcess[str]:
        return attempt(self._binary, *words, "--config", self._configuration)

    def status(self) -> dict[str, Any]:
        return dict(json.loads(self.attempt("status", "--format", "json").stdout or "{}"))

    def _events(self, *names: str) -> int:
        lines = complete_lines(self.log)
        if self._process.poll() is not None and not self._is_stopped:
            raise Failure(f"the daemon exited: {' '.join(lines[-12:])}")
        return sum(json.loads(line).get("event") in names for line in lines if line.startswith("{"))

    def await_monitoring(self) -> None:
        def knows_every_node() -> bool:
            clusters = self.status().get("nodes", [])
            return bool(clusters) and not any(cluster["unknown"] for cluster in clusters)

        wait_until("the daemon has probed every node", lambda: self._events("decision") and knows_every_node())

    def delays(self) -> list[Delay]:
        """Returns the periods in which the daemon delayed or refused a runbook's start, each with its first reason."""
        delays: list[Delay] = []
        current: dict[str, Delay] = {}
        entries = (json.loads(line) for line in complete_lines(self.log) if line.startswith("{"))
        for entry in (each for each in entries if each.get("event") == "decision"):
            runbook, at = entry.get("runbook", ""), entry["at"] / 1000
            if entry["kind"] not in ("held", "refused"):
                if delay := current.pop(runbook, None):
                    delay.ended = at
            elif runbook not in current:
                current[runbook] = Delay(at, None, entry["message"])
                delays.append(current[runbook])
        return delays

    def notices(self) -> list[Notice]:
        entries = map(json.loads, complete_lines(self._configuration.with_name("notices.jsonl")))
        return [
            Notice(
                datetime.fromisoformat(entry["at"].replace("Z", "+00:00")).timestamp(),
                entry["severity"],
                entry["runbook"],
                f"{entry['title']}\n{entry['message']}",
            )
            for entry in entries
        ]

    def runs(self) -> list[Run]:
        """Returns all runs, oldest first. The store is read only when the log shows a change."""
        events = self._events("run_began", "run_ended", "run_stopped", "run_withdrawn")
        if events != self._run_events:
            entries = json.loads(self.command("runs", "--format", "json"))
            self._runs = [
                Run(each["run"], each["runbook"], each["created_at"] / 1000, each["outcome"]) for each in entries
            ]
            self._runs.sort(key=lambda each: each.began)
            self._run_events = events
        return self._runs
