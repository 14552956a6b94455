"""The means of one case: it runs Selfheal against a healthy cluster, and checks what the hosts saw."""

import json
import re
import signal
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from host_lab import access, records, wire
from host_lab.cluster import Cluster
from host_lab.support import Failure, attempt, complete_lines, pause, wait_for_kafka, wait_until

# Seconds after which a run is cancelled, and seconds that it then has to end.
RUN_LIMIT, CANCEL_LIMIT = 900, 120


def expect(what: str, actual: object, expected: object) -> None:
    if actual != expected:
        raise Failure(f"{what}: {actual!r}, expected {expected!r}")


class Case:
    def __init__(self, binary: Path, lab: Cluster, directory: Path, runbooks: Path) -> None:
        self.binary = binary
        self.lab = lab
        self.directory = directory
        self.runbooks = runbooks
        self.configuration = directory / "selfheal.yaml"
        # The last run.
        self.runbook = self.outcome = "-"
        self._began = time.time()
        self._runs = 0

    def configure(self) -> None:
        access.grant(self.lab)
        self.directory.mkdir()
        self.configuration.write_text(json.dumps(access.configuration(self.lab), indent=2))

    def selfheal(self, *words: str) -> subprocess.CompletedProcess[str]:
        result = attempt(self.binary, *words, "--config", self.configuration)
        with (self.directory / "commands.log").open("a") as log:
            print("$ selfheal", *words, f"\n{result.stdout}{result.stderr}", file=log)
        return result

    def report(self, *words: str) -> Any:  # noqa: ANN401
        """Returns the JSON of a command whose exit status may be bad news."""
        result = self.selfheal(*words, "--format", "json")
        if not result.stdout.startswith(("{", "[")):
            raise Failure(f"'selfheal {words[0]}' failed: {result.stderr.strip()}")
        return json.loads(result.stdout)

    def facts(self, node: str, *options: str) -> dict[str, Any]:
        """Returns the facts of the Kafka probe, without the unknown ones."""
        (found,) = self.report("probe", "kafka", node, "--ask", "metadata", "--ask", "replication", *options)
        return {name: value for name, value in found.items() if not (isinstance(value, dict) and "unknown" in value)}

    def run(self, runbook: str, outcome: str, *parameters: str, meanwhile: Callable[[], None] = lambda: None) -> None:
        """Runs a built-in runbook or its copy, and approves every gate. It calls 'meanwhile' once a second."""
        self.runbook, self.outcome, self._began = runbook.removeprefix("builtin:"), "none", time.time()
        self._runs += 1
        source = runbook if runbook.startswith("builtin:") else f"{self.runbooks}/{runbook}.yaml"
        words = [str(self.binary), "run", source, f"--config={self.configuration}"]
        words += [f"--param={each}" for each in parameters]
        progress = self.directory / f"run{self._runs}.log"
        approved: set[tuple[str, str]] = set()
        with progress.open("w") as log:
            process = subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=log, text=True)
        try:
            while process.poll() is None and time.time() < self._began + RUN_LIMIT:
                text = "\n".join(complete_lines(progress)).replace("'", "")
                for gate in set(re.findall(r"selfheal approve (\d\S+) (\S+)", text)) - approved:
                    approved.add(gate)
                    # Further votes are refused where one is enough.
                    for person in access.APPROVERS:
                        self.selfheal("approve", *gate, "--as", person)
                meanwhile()
                pause(1)
        finally:
            process.send_signal(signal.SIGINT)
            try:
                self.outcome = process.communicate(timeout=CANCEL_LIMIT)[0].partition(" ")[2].strip() or "none"
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()
        expect("the outcome", self.outcome, outcome)

    def commands(self, service: str = "kafka") -> list[str]:
        """Returns the starts, stops and restarts since the last run began."""
        return self.lab.commands(service, self._began)

    def expect_commands(self, *expected: str) -> None:
        expect("the brokers' commands", self.commands(), list(expected))

    def expect_one_restart_each(self) -> None:
        expect("the brokers' commands", sorted(self.commands()), [f"kafka{n} restart" for n in self.lab.brokers])

    def await_writes(self, count: int = 100, seconds: float = 20) -> None:
        log = self.lab.client_log("producer")
        goal = len(records.acknowledgements(log)) + count
        wait_until(f"{count} writes are acknowledged", lambda: len(records.acknowledgements(log)) >= goal, seconds)

    def lagging(self) -> list[wire.Partition]:
        return [each for each in self.lab.metadata().partitions if len(each.in_sync) < len(each.replicas)]

    def await_under_replication(self) -> None:
        wait_for_kafka("partitions are under-replicated", self.lagging)

    def break_quorum(self, how: Callable[[str, str], None]) -> None:
        """Kills or freezes all voters but the first."""
        survivor, second, third = self.lab.setup.voters
        how(second, third)
        wait_until("the quorum is lost", lambda: not self.lab.leads(survivor))
