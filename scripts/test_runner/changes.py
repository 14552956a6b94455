"""Selects the tests of the changed modules."""

import subprocess
from dataclasses import dataclass
from pathlib import Path

from . import plan

# These check the repository as a whole, so they apply to every change.
ALWAYS = "TidyTests"
# The quick tests of the parts that have no target of their own name.
TESTED_BY = {
    "Escalations": "SelfhealConfigurationTests",
    "KafkaSurvey": "InventoryImportTests",
    "KeyTables": "SchemaTests",
    "RunActions": "RunCoreTests",
    "RunReports": "RunCoreTests",
    "SecretMasking": "RunExecutorTests",
    "WatchSettings": "MonitoringTests",
    "runbooks": "RunbookTestingTests",
}


@dataclass(frozen=True)
class Selection:
    targets: list[str]
    # The changed parts that have no quick tests.
    untested: list[str]

    @property
    def text(self) -> str:
        lines = [f"Testing {', '.join(self.targets)}."]
        if self.untested:
            lines.append(f"Changed, but without quick tests: {', '.join(self.untested)}. See CONTRIBUTING.md.")
        return "\n".join(lines)


def git(*arguments: str) -> str:
    return subprocess.run(["git", *arguments], capture_output=True, text=True).stdout


def changed_files() -> list[Path]:
    """Returns the files that differ from origin's default branch, or without one from the last commit."""
    if not git("rev-parse", "--verify", "--quiet", "HEAD"):
        # The changes are unknown outside a git checkout, so every source counts.
        return [*Path("Sources").rglob("*.swift"), *Path("Tests").rglob("*.swift")]
    base = git("merge-base", "HEAD", "origin/HEAD").strip() or "HEAD"
    names = git("diff", "-z", "--name-only", "--no-renames", base)
    names += git("ls-files", "-z", "--others", "--exclude-standard")
    return [Path(name) for name in names.split("\0") if name]


def select(files: list[Path]) -> Selection:
    targets = {ALWAYS}
    untested: set[str] = set()
    for file in files:
        match file.parent.parts:
            case ("Sources", "Adapters", "Commands" | "Probes", name, *_) | ("Sources", _, name, *_):
                target = f"{name}Tests"
            case ("Tests", "Support", name, *_) | ("console" | "runbooks" | "scripts" as name, *_):
                target = f"{name}Tests"
            case ("Tests", "Transcripts", name, *_) | ("Tests", name, *_):
                target = name
            case _:
                continue
        target = TESTED_BY.get(name, target)
        if target in plan.QUICK_TARGETS:
            targets.add(target)
        else:
            untested.add(name)
    return Selection(sorted(targets), sorted(untested))
