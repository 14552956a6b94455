"""The result of one fault. Each attempt has a file of its own, and the newest counts."""

import json
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any

# The lab or the injection failed, so the result says nothing about Selfheal.
NOT_PLAYED = "not played"


@dataclass
class Result:
    fault: str
    mode: str
    part: int | None
    # UTC, as are all times in the file.
    began: str
    kafka: str
    # The modification time of the binary.
    binary: str = ""
    # The directory with the logs. Results with the same lab had the same store.
    lab: str = ""
    # alone, with approval, paged, warned, silent, ignored (a harmless event), baseline, or NOT_PLAYED
    verdict: str = NOT_PLAYED
    # The violations of the goals.
    records_lost_without_approval: int = 0
    wrong_changes: list[str] = field(default_factory=list)
    unpaged_outages: list[str] = field(default_factory=list)
    # Anything else that was wrong.
    problems: list[str] = field(default_factory=list)
    # The delays and the work for the operator that earlier faults of the same hour have caused.
    costs: list[str] = field(default_factory=list)
    # For each crash, until the host saw a command to start its server. None if it saw none.
    seconds_to_start: list[int | None] = field(default_factory=list)
    seconds_to_page: int | None = None
    seconds_to_heal: int | None = None
    seconds_without_writes: int | None = None
    seconds_without_writes_on_worst_partition: int | None = None
    records_acknowledged: int = 0
    records_lost: int = 0
    approvals: int = 0
    seconds_in_all: int = 0
    timeline: list[str] = field(default_factory=list)
    runs: list[dict[str, Any]] = field(default_factory=list)
    questions: list[dict[str, Any]] = field(default_factory=list)
    notices: list[dict[str, Any]] = field(default_factory=list)

    @property
    def complaints(self) -> list[str]:
        lost = self.records_lost_without_approval
        loss = [f"{lost} records were lost without approvals that said so"] if lost else []
        return [*loss, *self.wrong_changes, *self.unpaged_outages, *self.problems]

    def save(self, output: Path) -> None:
        directory = output / self.mode / (f"part-{self.part}" if self.part else "others")
        directory.mkdir(parents=True, exist_ok=True)
        # The other night's process may read the directory at any time.
        draft = directory / f"{self.fault}.{self.began.replace(':', '')}.draft"
        draft.write_text(json.dumps(asdict(self), indent=2) + "\n")
        draft.replace(draft.with_suffix(".json"))


def attempts(output: Path) -> dict[tuple[str, str], list[Result]]:
    """Returns the results that were played, by mode and fault, oldest first."""
    found: dict[tuple[str, str], list[Result]] = {}
    paths = (*output.glob("*/part-*/*.json"), *output.glob("*/others/*.json"))
    for each in sorted((Result(**json.loads(path.read_text())) for path in paths), key=lambda each: each.began):
        if each.verdict != NOT_PLAYED:
            found.setdefault((each.mode, each.fault), []).append(each)
    return found
