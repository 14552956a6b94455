"""Writes the results as a Markdown table and as JSON."""

import json
from collections import Counter
from dataclasses import asdict
from pathlib import Path

from .faults import FAULTS, MODES
from .project import LAG_SECONDS, SHORTENED
from .trial import Result

MODE_NAMES = {"kraft": "KRaft", "zookeeper": "ZooKeeper"}
COLUMNS = ("Fault", "Mode", "Runbook", "Result", "Detect", "Heal", "No writes", "Worst partition", "Lost")


def _cells(title: str, result: Result) -> list[str]:
    verdict = result.verdict
    if result.seconds_to_name_cause is not None:
        verdict += f" after {result.seconds_to_name_cause} s"
    if result.problems and result.verdict != "failed":
        verdict += ", with a problem"
    numbers = [
        result.seconds_to_detect,
        result.seconds_to_heal,
        result.seconds_without_writes,
        result.seconds_without_writes_on_worst_partition,
        result.records_lost,
    ]
    figures = ["-" if number is None else str(number) for number in numbers]
    if result.records_lost:
        figures[-1] += ", approved" if result.loss_was_approved else ", not approved"
    runbooks = ", ".join(f"`{each.runbook}`" for each in result.runs) or "none"
    return [title, MODE_NAMES[result.mode], runbooks, verdict, *figures]


def progress(result: Result) -> str:
    cells = _cells(result.fault, result)
    figures = ", ".join(f"{name.lower()} {value}" for name, value in zip(COLUMNS[4:], cells[4:], strict=True))
    line = f"{result.mode} {result.fault}: {cells[3]} ({cells[2]}); {figures}; took {result.seconds_in_all} s"
    return "\n    ".join([line, *result.problems])


def _total(mode: str, results: list[Result]) -> str:
    kinds = {fault.name: fault for fault in FAULTS}
    counted = [each for each in results if each.mode == mode and not kinds[each.fault].hits_new_cluster]
    faults = Counter(each.verdict for each in counted if not kinds[each.fault].is_harmless)
    harmless = [each for each in counted if kinds[each.fault].is_harmless]
    ignored = sum(each.verdict == "ignored" and not each.runs for each in harmless)
    unapproved = sum(each.records_lost or 0 for each in results if each.mode == mode and not each.loss_was_approved)
    others = f", {faults['failed']} failed" if faults["failed"] else ""
    return (
        f"- {MODE_NAMES[mode]}: of {faults.total()} faults, {faults['healed']} healed, {faults['paged']} paged with "
        f"the right cause{others}. {ignored} of {len(harmless)} harmless events started nothing. "
        f"{unapproved} records were lost without an approval that said so."
    )


def markdown(results: list[Result]) -> str:
    found = {(each.fault, each.mode): each for each in results}
    rows = [list(COLUMNS), ["---"] * 4 + ["--:"] * 5]
    rows += [_cells(f.title(), found[f.name, mode]) for f in FAULTS for mode in MODES if (f.name, mode) in found]
    lines = [f"| {' | '.join(row)} |" for row in rows]
    lines += ["", *(_total(mode, results) for mode in MODES if any(each.mode == mode for each in results))]
    if problems := [f"- {each.mode} {each.fault}: {problem}" for each in results for problem in each.problems]:
        lines += ["", "Problems:", "", *(" ".join(problem.split()) for problem in problems)]
    return "\n".join(lines) + "\n"


def write(directory: Path, seed: int, results: list[Result]) -> None:
    (directory / "results.md").write_text(markdown(results))
    shortened = {"defaults": SHORTENED, "lag_seconds": LAG_SECONDS}
    document = {"seed": seed, "shortened": shortened, "results": [asdict(each) for each in results]}
    (directory / "results.json").write_text(json.dumps(document, indent=2) + "\n")
