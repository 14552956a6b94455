"""Writes the summary that ends a run."""

import shlex
from collections import defaultdict

from . import plan
from .jobs import Result, counts

# The summary names every failed test, but shows only this much of the first ones' output.
DETAILED_FAILURES = 10
DETAIL_LINES = 10
DETAIL_WIDTH = 300


def allowed_skips() -> list[str]:
    return plan.listed_in("allowed-skips.txt")


def summary(results: list[Result], allowed: list[str], is_ci: bool) -> tuple[str, bool]:
    """Returns the text, and whether the run has passed."""
    lines = [""]
    skipped: dict[tuple[str, bool], list[str]] = defaultdict(list)
    for skip in (skip for result in results for skip in result.skipped):
        skipped[" ".join(skip.details), is_ci and skip.title not in allowed].append(skip.selector)
    for (reason, is_failure), tests in skipped.items():
        files = ", ".join(sorted({test.split(":")[0] for test in tests}))
        where = tests[0] if len(tests) == 1 else f"{len(tests)} tests in {files}"
        lines += [f"Skipped{', which fails under CI' if is_failure else ''}: {where}", f"    {reason}"]

    setting = "" if plan.BUILD == ".build" else f"SELFHEAL_BUILD={shlex.quote(plan.BUILD)} "
    failures = [(failure, result.log) for result in results for failure in result.failed]
    for index, (failure, log) in enumerate(failures):
        lines.append(f"Failed: {failure.title}")
        if index < DETAILED_FAILURES:
            lines += [f"    {line[:DETAIL_WIDTH]}" for line in failure.details[:DETAIL_LINES]]
            if len(failure.details) > DETAIL_LINES:
                lines.append(f"    … and {len(failure.details) - DETAIL_LINES} more lines")
            lines.append(f"  Output: {log}")
        lines.append(f"  Repeat: {setting}scripts/test {shlex.join(failure.selector.split())}")

    has_passed = not failures and not any(is_failure for _, is_failure in skipped)
    lines.append(f"{'✔' if has_passed else '✘'} {counts(results)}")
    return "\n".join(lines), has_passed
