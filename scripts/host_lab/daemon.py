"""Runs Selfheal's daemon, reads its notifications, and approves every question in them."""

import json
import re
import subprocess
import threading
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path

from .access import APPROVERS
from .support import Failure, attempt, complete_lines, run, wait_until


@dataclass
class Notice:
    at: float
    severity: str
    text: str


@dataclass
class Question:
    run: str
    step: str
    text: str
    approved_by: list[str] = field(default_factory=list)
    refusal: str | None = None


@dataclass
class Run:
    id: str
    runbook: str
    began: float
    outcome: str | None


class Daemon:
    def __init__(self, binary: Path, configuration: Path, *options: str) -> None:
        self._binary = binary
        self._configuration = configuration
        self.log = configuration.with_name("daemon.log")
        self._questions: dict[str, Question] = {}
        self._runs: list[Run] = []
        self._run_events = 0
        self._stopping = threading.Event()
        with self.log.open("wb") as log:
            words = [str(binary), "serve", "--config", str(configuration), "--format", "json", *options]
            self._process = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self._approver = threading.Thread(target=self._approve_until_stopped)

    def start_approving(self) -> None:
        self._approver.start()

    def stop(self) -> None:
        self._stopping.set()
        if self._approver.is_alive():
            self._approver.join()
        self._process.terminate()
        try:
            self._process.wait(30)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()

    def command(self, *words: str) -> str:
        return run(self._binary, *words, "--config", self._configuration)

    def _events(self, *names: str) -> int:
        lines = complete_lines(self.log)
        if self._process.poll() is not None and not self._stopping.is_set():
            raise Failure(f"the daemon exited: {' '.join(lines[-12:])}")
        return sum(json.loads(line).get("event") in names for line in lines if line.startswith("{"))

    def await_monitoring(self) -> None:
        def knows_every_node() -> bool:
            answer = attempt(self._binary, "status", "--format", "json", "--config", self._configuration).stdout
            clusters = json.loads(answer or "{}").get("nodes")
            return bool(clusters) and not any(cluster["unknown"] for cluster in clusters)

        wait_until("the daemon has probed every node", lambda: self._events("decision") and knows_every_node())

    def notices(self) -> list[Notice]:
        entries = map(json.loads, complete_lines(self._configuration.with_name("notices.jsonl")))
        return [
            Notice(
                datetime.fromisoformat(entry["at"].replace("Z", "+00:00")).timestamp(),
                entry["severity"],
                f"{entry['title']}\n{entry['message']}",
            )
            for entry in entries
        ]

    def questions(self) -> list[Question]:
        return list(self._questions.values())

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

    def _approve_until_stopped(self) -> None:
        delay = 0.5
        while not self._stopping.wait(delay):
            for notice in self.notices():
                if found := re.search(r"selfheal approve (\S+) (\S+) --digest (\w+)", notice.text):
                    self._questions.setdefault(found[0], Question(found[1], found[2], notice.text))
            ended = {each.id for each in self._runs if each.outcome}
            waiting = {words: q for words, q in self._questions.items() if not q.approved_by and q.run not in ended}
            for words, question in waiting.items():
                self._vote(words.split()[1:], question)
            # A start approval is refused for a time, for example while another run holds a lock.
            delay = 0.5 if all(question.approved_by for question in waiting.values()) else 5

    def _vote(self, words: list[str], question: Question) -> None:
        """Votes as each approver. Votes without the right role, or after the gate has closed, are refused."""
        for person in APPROVERS:
            result = attempt(self._binary, *words, "--as", person, "--config", self._configuration)
            if result.returncode == 0:
                question.approved_by.append(person)
            elif not question.approved_by:
                question.refusal = result.stderr.strip()
        if question.approved_by:
            question.refusal = None
