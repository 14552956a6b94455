"""Tests the progress line, the choice of tests, and the lists of targets and scripts."""

import contextlib
import os
import pty
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

from . import changes, plan, python_tests

REPOSITORY = Path(__file__).resolve().parents[2]
PROGRESS = [f"{REPOSITORY}/scripts/progress", "Building", "sh", "-c"]


class ProgressTests(unittest.TestCase):
    def setUp(self) -> None:
        self.log = Path(self.enterContext(tempfile.TemporaryDirectory()), "new directory", "log")
        self.environment = os.environ | {"PROGRESS_LOG": str(self.log), "TERM": "xterm"}

    def stage(self, script: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([*PROGRESS, script], env=self.environment, capture_output=True, text=True)

    def test_a_success_leaves_its_output_in_the_log(self) -> None:
        ended = self.stage("echo one; echo two >&2")
        self.assertRegex(ended.stdout + ended.stderr, r"\ABuilding \.\.\.\nBuilding: done in \w+\n\Z")
        self.assertEqual((ended.returncode, self.log.read_text()), (0, "== Building\none\ntwo\n"))

    def test_a_failure_prints_the_end_of_its_own_output(self) -> None:
        for count, first in [(100, 61), (2, 1)]:
            ended = self.stage(f"seq {count}; exit 7")
            *end, summary = ended.stderr.splitlines()
            self.assertEqual((ended.returncode, end), (7, [str(number) for number in range(first, count + 1)]))
            self.assertIn(str(self.log), summary)

    def test_an_early_error_is_printed_too(self) -> None:
        self.assertIn("A.swift:1: error: planted", self.stage("echo A.swift:1: error: planted; seq 99; exit 1").stderr)

    def test_the_current_step_is_shown_with_and_without_a_terminal(self) -> None:
        script = 'echo "[3/9] Compiling"; while [ -e "$PROGRESS_LOG" ]; do sleep 0.1; done'
        for channel in [pty.openpty, os.pipe]:
            reader, writer = channel()
            with subprocess.Popen([*PROGRESS, script], env=self.environment, stdout=writer):
                os.close(writer)
                shown = b""
                while b"step 3 of 9" not in shown and (chunk := os.read(reader, 1_000)):
                    shown += chunk
                self.log.unlink()
            os.close(reader)
            self.assertIn(b"step 3 of 9", shown)
            self.assertEqual(b"\r" in shown, channel is pty.openpty)


class EditLoopTests(unittest.TestCase):
    def test_only_the_changed_modules_are_tested(self) -> None:
        def write(path: str) -> None:
            Path(path).parent.mkdir(parents=True, exist_ok=True)
            Path(path).write_text(path)

        with tempfile.TemporaryDirectory() as directory, contextlib.chdir(directory):
            write("Sources/Core/RunPlan/A.swift")
            write("Sources/Core/RunCore/Steps/A.swift")
            without_git = changes.select(changes.changed_files())
            self.assertEqual(without_git.targets, ["RunCoreTests", "RunPlanTests", "TidyTests"])
            script = "git init -q && git add . && git -c user.name=test -c user.email=test@example.com commit -qm all"
            subprocess.run(["sh", "-c", script], check=True)
            self.assertEqual(changes.select(changes.changed_files()), changes.Selection(["TidyTests"], []))
            Path("Sources/Core/RunCore/Steps/A.swift").write_text("edited")
            for path in ["README.md", "Tests/MonitoringTests/A.swift", "Sources/Adapters/Probes/LiveProbes/A.swift"]:
                write(path)
            expected = changes.Selection(["MonitoringTests", "RunCoreTests", "TidyTests"], ["LiveProbes"])
            self.assertEqual(changes.select(changes.changed_files()), expected)


class PlanTests(unittest.TestCase):
    def test_only_short_suites_share_a_job(self) -> None:
        seconds = {"T.A": 1.0, "T.B": 200.0, "T.C": 40.0, "T.D": 30.0, "StoreTests.AppendTests": 2.0}
        self.assertEqual(plan.pack(seconds), [["T.B"], ["T.C", "T.A"], ["T.D"], ["StoreTests.AppendTests"]])

    def test_a_name_whose_suites_are_all_omitted_is_refused(self) -> None:
        with self.assertRaises(plan.OnlyLongTests):
            python_tests.jobs(["deploy_tests.test_chart"], omitted=["deploy_tests.test_chart"])

    def test_the_long_python_suites_exist(self) -> None:
        self.assertLessEqual(set(filter(python_tests.owns, plan.long_tests())), set(python_tests.all_suites()))


class IndexTests(unittest.TestCase):
    def test_the_help_lists_every_target(self) -> None:
        shown = subprocess.check_output(["make", "help", "SELFHEAL="], cwd=REPOSITORY, text=True)
        rules = re.findall(r"^([a-z-]+):", (REPOSITORY / "Makefile").read_text(), re.MULTILINE)
        self.assertCountEqual(re.findall(r"^  make (\S+)", shown, re.MULTILINE), set(rules))

    def test_the_readme_lists_every_script(self) -> None:
        listed = re.findall(r"`(\w[\w.-]*)/?`", (REPOSITORY / "scripts/README.md").read_text())
        present = {path.name for path in (REPOSITORY / "scripts").glob("[a-z]*")}
        self.assertEqual(set(listed), present)
