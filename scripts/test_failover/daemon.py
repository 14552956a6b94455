"""Runs Selfheal's daemon, and acts as its operators and approvers."""

import json
import re
import shlex
import time
from datetime import datetime
from pathlib import Path
from typing import Any, NamedTuple

from ha_lab.sandbox import Failure, run, wait_until

from .servers import spawn


class Question(NamedTuple):
    run: str
    step: str
    text: str


class Page(NamedTuple):
    time: datetime
    severity: str
    message: str


class Daemon:
    def __init__(self, binary: Path) -> None:
        self._binary = binary
        self._answered: set[tuple[str, str]] = set()
        spawn(Path("daemon.log"), binary, "serve")

    def notices(self) -> list[str]:
        return Path("notices").read_text().splitlines()

    def pages(self) -> list[Page]:
        return [
            Page(datetime.fromisoformat(each["at"].removesuffix("Z")), each["severity"], each["message"])
            for each in map(json.loads, self.notices())
        ]

    def await_page(self, words: str) -> Page:
        return wait_until(f"a page says '{words}'", lambda: next((p for p in self.pages() if words in p.message), None))

    def follow(self, page: Page) -> str:
        """Runs the command that ends a line of the page, as it is written there, and returns its output."""
        found = re.search(r": selfheal (.+)$", page.message, re.MULTILINE)
        if not found:
            raise Failure(f"the page offers no command: {page.message}")
        return run(self._binary, *shlex.split(found[1]))

    def overview(self) -> str:
        text = run(self._binary, "status", statuses=(0, 1))
        with open("overview.log", "a") as log:
            print(time.strftime("%T"), text, file=log)
        return text

    def await_notice(self, pattern: str) -> None:
        wait_until(f"a notice matches '{pattern}'", lambda: any(re.search(pattern, text) for text in self.notices()))

    def status(self) -> dict[str, Any]:
        text = run(self._binary, "failover", "status", "--format", "json", statuses=(0, 1))
        with open("status.log", "a") as log:
            print(time.strftime("%T"), text, file=log)
        return dict(json.loads(text or "{}"))

    def start(self, runbook: str, *words: str) -> None:
        spawn(Path(f"{runbook}.log"), self._binary, "run", f"builtin:{runbook}", *words)

    def outcome(self, run_id: str) -> str | None:
        """Returns the outcome of a run that has ended."""
        runs = json.loads(run(self._binary, "runs", "--format", "json"))
        return next((each.get("outcome") for each in runs if each["run"] == run_id), None)

    def _open_question(self) -> Question | None:
        for notice in self.notices():
            found = re.search(r"selfheal approve ([\w-]+) ([\w./]+\w)", notice)
            if found and (found[1], found[2]) not in self._answered:
                return Question(found[1], found[2], notice)
        return None

    def question(self, step: str) -> Question:
        """Waits for the next question, which must be that of this step."""
        question = wait_until(f"{step} asks for approval", self._open_question)
        if question.step != step:
            raise Failure(f"expected the question of {step}, but got: {question.text}")
        self._answered.add((question.run, question.step))
        return question

    def vote(self, verb: str, question: Question, *people: str) -> float:
        """Approves or denies, and returns the time at which the last vote began."""
        for person in people:
            began = time.time()
            run(self._binary, verb, question.run, question.step, "--as", person)
        return began
