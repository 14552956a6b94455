"""Builds, lists and runs the Swift tests, and reads Swift Testing's JSON events."""

import difflib
import json
import os
import re
import subprocess
import tempfile
from collections import defaultdict
from dataclasses import dataclass
from functools import cache, cached_property
from pathlib import Path
from typing import Any

from . import plan
from .jobs import Finding, Job, Result, last_lines
from .times import Times

BINARY = f"{plan.BUILD}/debug/selfhealPackageTests.xctest"
# These hold pointers into C libraries. Freed memory is overwritten at once, so that a use after free always crashes.
WRAPPERS = {"SSHClientTests", "CurlTransferTests", "NotificationsTests", "ProbesTests", "StoreTests", "AdapterTests"}
STRICT_MALLOC = "GLIBC_TUNABLES=glibc.malloc.perturb=165:glibc.malloc.tcache_count=0"


@dataclass(frozen=True, eq=False)
class Test:
    # TARGET.SUITE/FUNCTION/FILE:LINE:COLUMN
    id: str
    title: str
    # PATH:LINE
    place: str

    @cached_property
    def suite(self) -> str:
        """The innermost suite, or the target for a test outside a suite."""
        if (outermost := self.id.split("/")[0]) in plan.UNDIVIDED_SUITES:
            return outermost
        match = re.match(r"\w+\.(\w+/)+", self.id)
        return match[0].removesuffix("/") if match else target_of(self.id)

    @cached_property
    def names(self) -> set[str]:
        """The names that select it: its target, suites, file and place, and its suite followed by its title."""
        # A nested suite can be named without the suite around it.
        ids = [self.id, re.sub(r"\.\w+/(?=\w+/)", ".", self.id, count=1)]
        paths = [*ids, self.place.split(":")[0]]
        groups = {path[: cut.start()] for path in paths for cut in re.finditer(r"[./]|$", path)}
        return groups | {re.sub(r"/(?!\w+/).*", "/", each, count=1) + self.title for each in ids} | {self.place}

    def is_among(self, names: list[str]) -> bool:
        return not self.names.isdisjoint(names)


@dataclass
class SwiftJob(Job):
    suites: list[str]
    tests: list[Test]
    # The other tests within these suites.
    excluded: list[Test]

    def command(self, log: Path) -> list[str]:
        # A crash must not wait for a debugger.
        settings = ["SWIFT_BACKTRACE=enable=no", "SELFHEAL_INTEGRATION=1"]
        settings += [STRICT_MALLOC] if target_of(self.name) in WRAPPERS else []
        selection = ["--filter", f"^({alternatives(self.suites)})[./]"]
        if self.excluded:
            places = alternatives([test.id.split("/")[-1] for test in self.excluded])
            selection += ["--skip", f"^({alternatives(self.suites)})[./].*/({places})$"]
        return ["env", *settings, *invocation(log.with_suffix(".jsonl")), "--no-parallel", *selection]

    def read(self, log: Path) -> Result:
        messages: dict[str, dict[str, list[str]]] = defaultdict(lambda: defaultdict(list))
        events = records(log.with_suffix(".jsonl"), "event")
        for event in events:
            issue = event.get("issue", {})
            if issue.get("isKnown") or not issue.get("isFailure", True):
                continue
            lines = messages[event["kind"]][event.get("testID", self.suites[0])]
            lines += [place_of(issue)] if "sourceLocation" in issue else []
            lines += [line for message in event["messages"] for line in message["text"].splitlines()]
        issues = messages["issueRecorded"]
        skips = messages["testCaseCancelled"] | messages["testCancelled"] | messages["testSkipped"]

        result = Result(log, seconds=self.elapsed(events))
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

    def elapsed(self, events: list[dict[str, Any]]) -> dict[str, float]:
        """Returns the seconds from the first event to the last of each suite that ran whole."""
        suite_of = {suite: suite for suite in self.suites} | {test.id: test.suite for test in self.tests}
        partial = {test.suite for test in self.excluded}
        instants: dict[str, list[float]] = defaultdict(list)
        for event in events:
            if suite := suite_of.get(event.get("testID", "")):
                instants[suite].append(event["instant"]["absolute"])
        return {suite: max(each) - min(each) for suite, each in instants.items() if suite not in partial}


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


@cache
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


def jobs(names: list[str], omitted: list[str], times: Times) -> list[Job]:
    """Returns the jobs of the named tests, or without names of all, except those that `omitted` names."""
    built = listed()
    if missing := set(targets_of(names)) - {target_of(test.id) for test in built}:
        raise plan.UnknownName(f"the last build lacks {', '.join(sorted(missing))}; leave out --no-build")
    names = [enclosing(name, built) for name in names]
    wanted = [test for test in built if not test.is_among(omitted)]
    for name in names:
        if not any(test.is_among([name]) for test in built):
            raise plan.UnknownName(f"'{name}' selects no test; name a suite, a file, or a line of a test")
        if not any(test.is_among([name]) for test in wanted):
            raise plan.OnlyLongTests(name)
    selected = {test for test in wanted if not names or test.is_among(names)}
    found: list[Job] = []
    groups: dict[str, list[Test]] = defaultdict(list)
    for test in built:
        groups[plan.group_of(target_of(test.suite))].append(test)
    for _, tests in sorted(groups.items()):
        for suites in plan.pack({test.suite: times.of(test.suite) for test in tests if test in selected}):
            own = [test for test in tests if test in selected and test.suite in suites]
            found.append(SwiftJob(suites, own, [test for test in tests if test.is_among(suites) and test not in own]))
    return found


def check_long_tests(names: list[str]) -> None:
    """Refuses a list with a name that selects nothing, or that leaves `make test` no test of some target."""
    built = listed()
    for name in names:
        if not any(test.is_among([name]) for test in built):
            raise plan.UnknownName(f"'{name}' selects no test; correct it in scripts/long-tests.txt")
    tested = {target_of(test.suite) for test in built if not test.is_among(names)}
    if untested := {target_of(test.suite) for test in built} - tested:
        raise plan.UnknownName(f"scripts/long-tests.txt lists every test of {min(untested)}; leave out a short one")


def alternatives(texts: list[str]) -> str:
    return "|".join(map(re.escape, texts))
