"""Runs the suites that are written in Python. As a program, it runs one and writes the result as JSON."""

import json
import os
import sys
import time
import unittest
from dataclasses import dataclass
from pathlib import Path

from . import plan
from .jobs import Finding, Job, Result

PACKAGES = ["deploy_tests", "host_tests", "page_tests", "test_runner"]


@dataclass
class PythonJob(Job):
    # One suite, or a class or test of it.
    suites: list[str]

    def command(self, log: Path) -> list[str]:
        # Each suite has its own network, in which it can use the shipped ports and reaches no other machine.
        isolate = ["unshare", "--net"] + ([] if os.getuid() == 0 else ["--map-current-user", "--keep-caps"])
        # Debian's Python has the YAML module.
        script = 'ip link set lo up && cd scripts && exec /usr/bin/python3 -B -m test_runner.python_tests "$@"'
        return [*isolate, "sh", "-c", script, "sh", self.name, str(log.with_suffix(".json").resolve())]

    def read(self, log: Path) -> Result:
        if not log.with_suffix(".json").exists():
            return Result(log)
        report = json.loads(log.with_suffix(".json").read_text())
        result = Result(log, report["passed"], self.findings(report["failed"]), self.findings(report["skipped"]))
        if self.name in all_suites():
            result.seconds[self.name] = report["seconds"]
        return result

    def findings(self, texts: dict[str, str]) -> list[Finding]:
        # A subtest's id ends with its parameters, and a failure outside a test has an id of another form.
        return [
            Finding(test, test.split()[0] if owns(test) else self.name, text.splitlines()[-8:])
            for test, text in texts.items()
        ]


def owns(name: str) -> bool:
    return name.split(".")[0] in PACKAGES


def all_suites() -> list[str]:
    return sorted(f"{each}.{path.stem}" for each in PACKAGES for path in (plan.SCRIPTS / each).glob("test_*.py"))


def jobs(names: list[str], omitted: list[str]) -> list[Job]:
    suites = all_suites()
    found: list[str] = []
    for name in names or PACKAGES:
        if name in PACKAGES:
            found += [suite for suite in suites if plan.is_within(suite, name)]
        elif any(plan.is_within(name, suite) for suite in suites):
            found.append(name)
        else:
            raise plan.UnknownName(f"there is no suite '{name}'; the Python suites are {', '.join(suites)}")
    found = [name for name in dict.fromkeys(found) if not any(plan.is_within(name, suite) for suite in omitted)]
    for name in names:
        if not any(plan.is_within(each, name) for each in found):
            raise plan.OnlyLongTests(name)
    return [PythonJob([name]) for name in found]


class CountingResult(unittest.TextTestResult):
    passed = 0

    def addSuccess(self, test: unittest.TestCase) -> None:
        super().addSuccess(test)
        self.passed += 1


def main(name: str, path: str) -> int:
    runner = unittest.TextTestRunner(verbosity=2, resultclass=CountingResult)
    start = time.monotonic()
    result = runner.run(unittest.defaultTestLoader.loadTestsFromName(name))
    assert isinstance(result, CountingResult)
    failed = {test.id(): text for test, text in result.failures + result.errors}
    skipped = {test.id(): reason for test, reason in result.skipped}
    report = {"passed": result.passed, "failed": failed, "skipped": skipped, "seconds": time.monotonic() - start}
    Path(path).write_text(json.dumps(report))
    return 0 if result.wasSuccessful() else 1


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
