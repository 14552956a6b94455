"""Builds, lists and runs the Swift tests, and reads Swift Testing's JSON events."""

import difflib
import json
import os
import re
import subprocess
import tempfile
from collections import defaultdict
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from . import plan
from .jobs import Finding, Job, Result, last_lines

BINARY = f"{plan.BUILD}/debug/selfhealPackageTests.xctest"
# These hold pointers into C libraries. Freed memory is overwritten at once, so that a use after free always crashes.
WRAPPERS = {"SSHClientTests", "CurlTransferTests", "NotificationsTests", "ProbesTests", "StoreTests", "AdapterTests"}
STRICT_MALLOC = "GLIBC_TUNABLES=glibc.malloc.perturb=165:glibc.malloc.tcache_count=0"


@dataclass(frozen=True)
class Test:
    # TARGET.SUITE/FUNCTION/FILE:LINE:COLUMN
    id: str
    title: str
    # PATH:LINE
    place: str

    def is_selected_by(self, name: str) -> bool:
        # A nested suite can be named without the suite around it.
        nested = re.sub(r"\.\w+/", ".", self.id, count=1)
        names = (self.id, nested, self.place, self.place.split(":")[0])
        return any(plan.is_within(each, name) for each in names)


@dataclass
class SwiftJob(Job):
    name: str
    tests: list[Test]
    # The options that select exactly these tests.
    selection: list[str]

    def command(self, log: Path) -> list[str]:
        # A crash must not wait for a debugger.
        settings = ["SWIFT_BACKTRACE=enable=no", "SELFHEAL_INTEGRATION=1"]
        settings += [STRICT_MALLOC] if target_of(self.name) in WRAPPERS else []
        return ["env", *settings, *invocation(log.with_suffix(".jsonl")), "--no-parallel", *self.selection]

    def read(self, log: Path) -> Result:
        messages: dict[str, dict[str, list[str]]] = defaultdict(lambda: defaultdict(list))
        for event in records(log.with_suffix(".jsonl"), "event"):
            issue = event.get("issue", {})
            if issue.get("isKnown") or not issue.get("isFailure", True):
                continue
            lines = messages[event["kind"]][event.get("testID", self.name)]
            lines += [place_of(issue)] if "sourceLocation" in issue else []
            lines += [line for message in event["messages"] for line in message["text"].splitlines()]
        issues = messages["issueRecorded"]
        skips = messages["testCaseCancelled"] | messages["testCancelled"] | messages["testSkipped"]

        result = Result(log)
        for test in self.tests:
            skip = min((skip for skip in skips if plan.is_within(test.id, skip)), key=len, default=None)
            has_ended = test.id in messages["testEnded"]
            if test.id in issues:
                result.failed.append(Finding(test.title, test.place, issues.pop(test.id)))
            elif skip is not None:
                result.skipped.append(Finding(test.title, test.place, skips[skip][:1]))
            elif has_ended:
                result.passed += 1
            elif test.id in messages["testStarted"]:
                result.failed.append(Finding(f"{test.title} (began and did not end)", test.place, last_lines(log)))
            else:
                result.not_run += 1
        # The remaining issues belong to suites, such as one whose lab did not start.
        result.failed += [Finding(suite, suite, lines) for suite, lines in issues.items()]
        return result


def invocation(events: Path) -> list[str]:
    stream = ["--event-stream-version", "6.3", "--event-stream-output-path", str(events)]
    return [BINARY, "--testing-library", "swift-testing", *stream]


def records(path: Path, kind: str) -> list[dict[str, Any]]:
    # After a crash the last line may be incomplete.
    lines = path.read_bytes().split(b"\n")[:-1] if path.exists() else []
    return [record["payload"] for record in map(json.loads, lines) if record["kind"] == kind]


def place_of(record: dict[str, Any]) -> str:
    location = record["sourceLocation"]
    return f"{os.path.relpath(location['filePath'])}:{location['line']}"


def target_of(name: str) -> str:
    return re.split(r"[./]", name.removeprefix("Tests/"))[0]


def targets_of(names: list[str]) -> list[str]:
    known = [path.name for path in Path("Tests").glob("*Tests")]
    targets = sorted({target_of(name) for name in names})
    for target in targets:
        if target not in known:
            similar = difflib.get_close_matches(target, known, n=1, cutoff=0)[0]
            raise plan.UnknownName(f"Tests has no target '{target}'; the most similar one is '{similar}'")
    return targets


def build(names: list[str]) -> None:
    """Builds the named tests' targets, or without names everything."""
    targets = targets_of(names)
    environment = os.environ | ({"SELFHEAL_TESTS": " ".join(targets)} if targets else {})
    options = ["--product", "selfhealPackageTests"] if targets else ["--build-tests"]
    subprocess.run(["scripts/build", *options], env=environment, check=True)


def listed() -> list[Test]:
    if not Path(BINARY).exists():
        raise plan.UnknownName("the tests are not built; leave out --no-build")
    with tempfile.NamedTemporaryFile() as file:
        subprocess.run([*invocation(Path(file.name)), "--list-tests"], stdout=subprocess.DEVNULL, check=True)
        tests = [test for test in records(Path(file.name), "test") if test["kind"] == "function"]
    return [Test(test["id"], test.get("displayName", test["name"]), place_of(test)) for test in tests]


def enclosing(name: str, tests: list[Test]) -> str:
    """Turns PATH:LINE into the place of the last test that begins at or before that line."""
    path, _, line = name.partition(":")
    if not line.isdecimal():
        return name
    starts = [int(test.place.split(":")[1]) for test in tests if test.place.startswith(f"{path}:")]
    return f"{path}:{max((start for start in starts if start <= int(line)), default=line)}"


def jobs(names: list[str], is_quick: bool) -> list[Job]:
    built = listed()
    if missing := set(targets_of(names)) - {target_of(test.id) for test in built}:
        raise plan.UnknownName(f"the last build lacks {', '.join(sorted(missing))}; leave out --no-build")
    names = [enclosing(name, built) for name in names]
    groups: dict[str, list[Test]] = defaultdict(list)
    for test in built:
        if not (is_quick and plan.job_of(test.id) in plan.LONG_JOBS):
            groups[plan.job_of(test.id)].append(test)
    for name in names:
        if not any(test.is_selected_by(name) for tests in groups.values() for test in tests):
            raise plan.UnknownName(f"'{name}' selects no test; name a suite, a file, or a line of a test")
    found: list[Job] = []
    for job, tests in sorted(groups.items()):
        selected = [test for test in tests if not names or any(map(test.is_selected_by, names))]
        if selected:
            found.append(SwiftJob(job, selected, whole(job) if selected == tests else only(job, selected)))
    return found


def whole(job: str) -> list[str]:
    inner = [other for other in plan.LONG_JOBS if other != job and plan.is_within(other, job)]
    return ["--filter", f"^{re.escape(job)}[./]"] + (["--skip", f"^({alternatives(inner)})(/|$)"] if inner else [])


def only(job: str, tests: list[Test]) -> list[str]:
    return ["--filter", f"^{re.escape(job)}[./].*/({alternatives([test.id.split('/')[-1] for test in tests])})$"]


def alternatives(texts: list[str]) -> str:
    return "|".join(map(re.escape, texts))
