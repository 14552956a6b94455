"""Reads pages and approval requests from the daemon's notifications."""

import re
from dataclasses import dataclass, field

from host_lab.daemon import Notice

APPROVE = re.compile(r"selfheal approve (\S+) (\S+) --digest (\w+)")


@dataclass
class Question:
    run: str
    step: str
    digest: str
    runbook: str
    text: str
    # approved, denied, or withdrawn before the operator's vote
    answer: str | None = None
    answered_at: float | None = None
    approved_by: list[str] = field(default_factory=list)
    refusal: str | None = None


def question(notice: Notice) -> Question | None:
    found = APPROVE.search(notice.text)
    return Question(found[1], found[2], found[3], notice.runbook, notice.text) if found else None


def pages(notices: list[Notice]) -> list[Notice]:
    """Returns the notifications that wake the operator."""
    return [each for each in notices if each.severity == "critical" or question(each)]
