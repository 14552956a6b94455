"""Says which tests are long, and divides the suites into jobs by their recorded times."""

import os
from collections.abc import Iterable
from pathlib import Path

BUILD = os.environ.get("SELFHEAL_BUILD", ".build")
SCRIPTS = Path(__file__).resolve().parent.parent

# The targets of `scripts/test --quick`. They need no server, no root and no BoringSSL.
QUICK_TARGETS = """
    CELExpressionsTests CronCalendarTests DoctorTests InventoryImportTests JMXWireTests KafkaAssessmentTests
    LanguageServerTests
    MonitoringTests OutboxTests RunCoreTests RunExecutorTests RunPlanTests RunReplayTests RunSimulatorTests
    RunVerifierTests RunVocabularyTests RunbookCompilerTests RunbookEditorTests RunbookLanguageTests RunbookSourceTests
    RunbookTestingTests RunbookYAMLTests SchemaTests SelfhealConfigurationTests ShellSyntaxTests TestSupportTests
    TidyTests
""".split()

# No other job runs beside these. PostgreSQL needs much of a core to store the largest record within a write's limit.
EXCLUSIVE_SUITES = {"StoreTests.AppendTests"}
# These search in virtual time. They yield the cores to the other tests, whose servers have real timeouts.
SEARCH_TARGETS = ["DaemonSimulationTests", "RunVerifierTests", "RunbookTestingTests"]
# The suites inside each of these share a server that is slow to start, so they count as one suite.
UNDIVIDED_SUITES = {"KubernetesTests.OnKubernetes"}
# Short suites share a process and its servers, up to this many seconds.
SHARED_JOB_SECONDS = 60


class UnknownName(Exception):
    """A name selects no test."""


class OnlyLongTests(UnknownName):
    def __init__(self, name: str) -> None:
        super().__init__(f"'{name}' selects only long tests; leave out --quick and --changed")


def default_jobs() -> int:
    """Returns the number of jobs at a time. Tests with servers wait more than half of their time."""
    return min(2 * len(os.sched_getaffinity(0)) + 1, 12)


def listed_in(file: str) -> list[str]:
    """Returns the lines of a list in the directory `scripts`, without its comments."""
    return [line for line in (SCRIPTS / file).read_text().splitlines() if line and not line.startswith("#")]


def long_tests() -> list[str]:
    return listed_in("long-tests.txt")


def is_within(name: str, group: str) -> bool:
    return name == group or name.startswith((f"{group}.", f"{group}/"))


def group_of(target: str) -> str:
    """Returns the name of the targets that may share a process. The quick ones start no server, so they all may."""
    return "quick" if target in QUICK_TARGETS else target


def pack(seconds: dict[str, float]) -> list[list[str]]:
    """Divides the suites of one group into jobs. The first suite of each job is its longest."""
    jobs: list[list[str]] = []
    for suite in sorted(seconds, key=lambda suite: (-seconds[suite], suite)):
        for job in jobs:
            if not is_exclusive([*job, suite]) and sum(seconds[each] for each in [*job, suite]) <= SHARED_JOB_SECONDS:
                job.append(suite)
                break
        else:
            jobs.append([suite])
    return jobs


def is_exclusive(suites: Iterable[str]) -> bool:
    return not EXCLUSIVE_SUITES.isdisjoint(suites)


def is_search(suites: Iterable[str]) -> bool:
    return all(any(is_within(suite, target) for target in SEARCH_TARGETS) for suite in suites)
