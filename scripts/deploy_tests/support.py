"""Finds and runs programs, and gives each test a directory."""

import json
import os
import pwd
import shutil
import subprocess
import tempfile
import time
import unittest
import urllib.request
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any, TypeVar

import yaml  # type: ignore

Value = TypeVar("Value")
Process = subprocess.Popen[bytes]

ROOT = Path(__file__).resolve().parents[2]
DEPLOY = ROOT / "deploy"
SELFHEAL = ROOT / os.environ.get("SELFHEAL", ".build/debug/selfheal")
# The seconds after which a program or a wait fails.
TIME_LIMIT = int(os.environ.get("LIMIT", "120"))
# The suites reach only their own servers.
ENVIRONMENT = {
    name: value
    for name, value in os.environ.items()
    if not name.startswith("SELFHEAL_") and not name.lower().endswith("_proxy")
} | {"LC_ALL": "C.UTF-8"}


def tool(name: str, package: str = "") -> str:
    """Returns the path of a program from conda-forge, or skips the test."""
    path = shutil.which(name) or shutil.which(f"{ROOT}/.build/{package or name}/bin/{name}")
    if path is None:
        reason = f"{name} is not installed; 'scripts/packages test' installs it with micromamba"
        raise AssertionError(reason) if os.environ.get("CI") else unittest.SkipTest(reason)
    return str(path)


def run(*words: str | Path, status: int = 0, cwd: Path = ROOT, env: Mapping[str, str] = {}) -> str:
    """Runs a program that must exit with this status. Returns its output, and after a failure its errors too."""
    result = subprocess.run(
        words, cwd=cwd, env=ENVIRONMENT | dict(env), capture_output=True, text=True, timeout=TIME_LIMIT, check=False
    )
    if result.returncode != status:
        raise AssertionError(f"{words} exited with {result.returncode}:\n{result.stdout}{result.stderr}")
    return result.stdout + (result.stderr if status else "")


def wait_until(description: str, probe: Callable[[], Value | None]) -> Value:
    end = time.monotonic() + TIME_LIMIT
    while not (value := probe()):
        if time.monotonic() > end:
            raise AssertionError(f"timed out waiting until {description}")
        time.sleep(0.1)
    return value


def get(url: str) -> str | None:
    """Returns the body of a successful response, or None."""
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=10) as response:
            return str(response.read().decode())
    except OSError:
        return None


def documents(text: str) -> list[dict[str, Any]]:
    return [document for document in yaml.safe_load_all(text) if document]


def example(page: str, name: str) -> str:
    """Returns the YAML block of a page in docs/ that begins with this comment."""
    return (ROOT / "docs" / page).read_text().split(f"```yaml\n# {name}\n")[1].split("```")[0]


class Case(unittest.TestCase):
    """A test with a directory, whose processes are stopped when it ends."""

    def setUp(self) -> None:
        self.directory = Path(tempfile.mkdtemp(prefix="selfheal-deploy-"))
        self.directory.chmod(0o755)
        self.addCleanup(shutil.rmtree, self.directory)

    def write(self, name: str, content: object) -> Path:
        """Writes a text, or another value as JSON."""
        path = self.directory / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(content if isinstance(content, str) else json.dumps(content))
        return path

    def start(self, log: str, *words: str | Path, env: Mapping[str, str] = ENVIRONMENT) -> Process:
        with (self.directory / log).open("w") as file:
            process = subprocess.Popen(words, cwd=self.directory, env=env, stdout=file, stderr=file)
        self.addCleanup(process.wait)
        self.addCleanup(process.terminate)
        return process

    def read(self, name: str) -> str:
        path = self.directory / name
        return path.read_text() if path.exists() else ""

    def wait_for(self, process: Process, log: str, description: str, probe: Callable[[], Value | None]) -> Value:
        """Waits for a condition, and fails with the log if the process ends first."""

        def poll() -> Value | None:
            self.assertIsNone(process.poll(), self.read(log))
            return probe()

        return wait_until(description, poll)


class RunbookCase(Case):
    """A test that runs a shipped runbook with 'selfheal run'."""

    runbook = ""

    def configure(self, **sections: object) -> None:
        user = pwd.getpwuid(os.geteuid()).pw_name
        brokers = [{"name": f"kafka{n}", "host": f"127.0.0.{n}"} for n in (1, 2, 3)]
        defaults = {
            "cluster": {"name": "test", "kafka_brokers": brokers},
            "people": [{"name": "tester", "unix_user": user, "roles": ["sre"]}],
            "security": {"requester_may_approve": True},
            "notifications": {"channels": {"oncall": {"kind": "file", "path": "notices.jsonl"}}},
        }
        self.write("selfheal.yaml", defaults | sections)

    def selfheal(self, *words: str) -> str:
        return run(SELFHEAL, *words, cwd=self.directory)

    def runs(self) -> list[dict[str, Any]]:
        """Returns the runs, newest first."""
        return list(json.loads(self.selfheal("runs", "--format", "json")))

    def begin(self, *parameters: str) -> Process:
        text = (ROOT / f"runbooks/{self.runbook}.yaml").read_text()
        self.write("runbook.yaml", text.replace("every: 5s", "every: 50ms"))
        words = [f"--param={parameter}" for parameter in parameters]
        return self.start("run.log", SELFHEAL, "run", "runbook.yaml", *words, env=ENVIRONMENT | {"TOKEN": "t0ken-1"})

    def end(self, process: Process, outcome: str, *texts: str) -> None:
        """Checks the run's outcome, and that its notifications have these texts."""
        process.wait(TIME_LIMIT)
        log = self.read("run.log")
        self.assertEqual([each["outcome"] for each in self.runs()[:1]], [outcome], log)
        self.assertNotIn("warning[", log)
        notices = "\n".join(json.loads(line)["message"] for line in self.read("notices.jsonl").splitlines())
        for text in texts:
            self.assertIn(text, notices)

    def verify(self, *options: str) -> None:
        run(SELFHEAL, "verify", f"runbooks/{self.runbook}.yaml", *options)
