"""Divides the tests into jobs, and orders the jobs."""

import os

BUILD = os.environ.get("SELFHEAL_BUILD", ".build")

# The targets of `scripts/test --quick`. They need no server, no root and no BoringSSL.
QUICK_TARGETS = """
    CELExpressionsTests CronCalendarTests DoctorTests InventoryImportTests JMXWireTests KafkaAssessmentTests
    LanguageServerTests
    MonitoringTests OutboxTests RunCoreTests RunExecutorTests RunPlanTests RunReplayTests RunSimulatorTests
    RunVerifierTests RunVocabularyTests RunbookCompilerTests RunbookEditorTests RunbookLanguageTests RunbookSourceTests
    RunbookTestingTests RunbookYAMLTests SchemaTests SelfhealConfigurationTests TestSupportTests TidyTests
""".split()

# The long targets and suites. Each is a job of its own, they start in this order, and `make check` omits them.
# A job that takes minutes belongs near the top, or the run ends with idle cores.
LONG_JOBS = """
    StoreTests.AppendTests
    IntegrationTests.IntegrationTests
    IntegrationTests
    WebTests
    FailoverTests
    RunVerifierTests.FailoverProofTests
    RunVerifierTests.MutantTests
    KubernetesTests
    StoreTests
    IntegrationTests.IntegrationTests/KafkaLabTests
    CompatibilityTests
    LabClusterTests
    RunbookTestingTests.ShippedTests
    AdapterTests
    IntegrationTests.IntegrationTests/DemoTests
    CommandReceiptsTests
    RunVerifierTests.ReductionTests
    IntegrationTests.IntegrationTests/AutomaticRecoveryTests
    SchemaTests.MutationTests
    DaemonSimulationTests
    ExternalSourcesTests
    IntegrationTests.IntegrationTests/HostsLostTests
    SSHClientTests
    RunVerifierTests.GeneratedMutantTests
    IntegrationTests.IntegrationTests/TortureTests
    deploy_tests.test_cruise_control
    deploy_tests.test_awx
    EngineSimulationTests
    host_tests.test_systemd
    host_tests.test_results
    page_tests.test_stories
    page_tests.test_manual
    DiagnosisTests
    BackupTests
    ProbeZooKeeperTests
    ObservabilityTests
    SelfhealDaemonTests
    RunSimulatorTests.SimulationTests
    RunSimulatorTests.IdleFastForwardTests
    RunSimulatorTests.DataLossTests
    RunbookTestingTests.IncidentTests
    RunCoreTests.RetrySearchTests
    RunCoreTests.ReplayTests
    RunExecutorTests.OutputTests
    SchemaTests.ConfigurationMutationTests
    RunVerifierTests.KafkaOutageProofTests
    RunVerifierTests.KafkaRecoveryProofTests
    RunVerifierTests.ParallelSearchTests
    RunVerifierTests.SimulatorAgreementTests
    RunVerifierTests.SpinAgreementTests
    RunVerifierTests.PackedStepTests
""".split()

# No other job runs beside these. PostgreSQL needs much of a core to store the largest record within a write's limit.
EXCLUSIVE_JOBS = {"StoreTests.AppendTests"}


class UnknownName(Exception):
    """A name on the command line selects no test."""


def default_jobs() -> int:
    """Returns the number of jobs at a time. Tests with servers wait more than half of their time."""
    return min(2 * len(os.sched_getaffinity(0)) + 1, 12)


def is_within(name: str, group: str) -> bool:
    return name == group or name.startswith((f"{group}.", f"{group}/"))


def job_of(test: str) -> str:
    """Returns the innermost long job that contains a test, or else its target."""
    return max((job for job in LONG_JOBS if is_within(test, job)), key=len, default=test.split(".")[0])


def rank(job: str) -> int:
    return LONG_JOBS.index(job) if job in LONG_JOBS else len(LONG_JOBS)
