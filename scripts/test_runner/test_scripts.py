"""Tests scripts/test and scripts/build on a small Swift package, with the real toolchain."""

import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from .jobs import Job, Result, run_all

REPOSITORY = Path(__file__).resolve().parents[2]
MANIFEST = """// swift-tools-version: 6.2
import PackageDescription
let strict: [SwiftSetting] = []
let package = Package(name: "selfheal", targets: [
    .target(name: "Low"),
    .target(name: "Middle", dependencies: [.target(name: "Low")]),
    .testTarget(name: "SampleTests", dependencies: [.target(name: "Middle")]),
])
"""
FILES = {
    "Sources/Low/Inner.swift": "struct Inner { var first = 1 }",
    "Sources/Low/Holder.swift": "package struct Holder { var inner: Inner }",
    "Sources/Middle/Outer.swift": "internal import Low\npackage struct Outer { var holder: Holder }",
    "scripts/long-tests.txt": "SampleTests.Mixed/a wrong sum",
    "Tests/SampleTests/Sample.swift": """import Middle; import Testing
        struct Mixed {
            @Test func `a wrong sum`() { #expect(1 + 1 == 3) }
            @Test func size() { print("size", MemoryLayout<Outer>.size) }
        }
        struct Crashing {
            @Test func crash() { fatalError("planted") }
            @Test func later() {}
        }
        @Suite(.disabled("no server")) struct Disabled { @Test func any() {} }
        struct Cancelled { @Test(arguments: [1, 2]) func any(n: Int) throws { if n == 2 { try Test.cancel("no") } } }
        struct Allowed { @Test(.disabled()) func `the limit of the process is really raised`() {} }
    """,
}


class ScriptTests(unittest.TestCase):
    root: Path

    @classmethod
    def setUpClass(cls) -> None:
        cls.root = Path(tempfile.mkdtemp(prefix="selfheal-runner-"))
        cls.addClassCleanup(shutil.rmtree, cls.root)
        shutil.copytree(REPOSITORY / "scripts", cls.root / "scripts")
        manifest = (REPOSITORY / "Package.swift").read_text()
        build_rules = manifest[manifest.index("let directImports") :]
        for name, text in (FILES | {"Package.swift": MANIFEST + build_rules}).items():
            (cls.root / name).parent.mkdir(parents=True, exist_ok=True)
            (cls.root / name).write_text(text)
        cls.script(0, "SampleTests.Allowed")

    @classmethod
    def script(cls, status: int, *arguments: str, ci: str = "") -> str:
        command = [f"{cls.root}/scripts/test", *arguments]
        environment = os.environ | {"CI": ci, "SELFHEAL_BUILD": ".build"}
        ended = subprocess.run(command, env=environment, capture_output=True, text=True)
        assert ended.returncode == status, ended.stdout + ended.stderr
        return ended.stdout + ended.stderr

    def test_the_printed_command_repeats_only_the_failed_test(self) -> None:
        output = self.script(1, "--no-build", "SampleTests.Mixed")
        self.assertIn("Failed: a wrong sum", output)
        self.assertIn("1 passed, 1 failed", output)
        selector = output.split("Repeat: scripts/test ")[1].split()[0]
        self.assertIn("0 passed, 1 failed", self.script(1, "--no-build", selector))
        self.assertNotIn("size", (self.root / ".build/tests/SampleTests.Mixed.log").read_text())

    def test_a_long_test_runs_only_if_it_is_asked_for(self) -> None:
        self.assertIn("✔ 1 passed", self.script(0, "--no-build", "--quick", "SampleTests.Mixed"))
        self.assertIn("1 passed, 1 failed", self.script(1, "--no-build", "SampleTests.Mixed"))

    def test_a_wrong_list_of_long_tests_is_refused(self) -> None:
        path = self.root / "scripts/long-tests.txt"
        self.addCleanup(path.write_text, path.read_text())
        for line, complaint in {"SampleTests.Gone": "selects no test", "SampleTests": "lists every test"}.items():
            path.write_text(line)
            self.assertIn(complaint, self.script(2, "--no-build", "--long"))

    def test_the_suites_start_longest_first_and_their_times_are_written(self) -> None:
        (self.root / "scripts/test-times.txt").write_text("70 SampleTests.Allowed\n90 SampleTests.Disabled\n5 Other\n")
        output = self.script(0, "--no-build", "--jobs", "1", "SampleTests.Allowed", "SampleTests.Disabled")
        self.assertRegex(output, r"\[1/2\] ✔ SampleTests.Disabled.*\n\[2/2\] ✔ SampleTests.Allowed")
        self.assertIn("\n5 Other\n", written := (self.root / ".build/tests/test-times.txt").read_text())
        self.assertNotIn("90 SampleTests.Disabled", written)

    def test_a_later_line_selects_the_test_above_it(self) -> None:
        self.assertIn("✔ 1 passed", self.script(0, "--no-build", "./Tests/SampleTests/Sample.swift:5"))

    def test_a_crash_names_its_test_and_counts_the_rest(self) -> None:
        output = self.script(1, "--no-build", "SampleTests.Crashing")
        for text in ["Sample.swift:7", "planted", "1 failed, 1 not run"]:
            self.assertIn(text, output)

    def test_only_a_listed_skip_passes_under_ci(self) -> None:
        self.assertIn("no server", self.script(0, "--no-build", "SampleTests.Disabled"))
        for suite, status in {"Disabled": 1, "Cancelled": 1, "Allowed": 0}.items():
            self.assertIn("1 skipped", self.script(status, "--no-build", f"SampleTests.{suite}", ci="true"))

    def test_a_name_without_tests_is_refused(self) -> None:
        self.assertIn("'SampleTests'", self.script(2, "SimpleTests"))
        for name in ["SampleTests.Mix", "Tests/SampleTests/Sample.swift:1", "deploy_tests.none"]:
            self.assertIn(name, self.script(2, "--no-build", name))

    def test_a_grown_struct_reaches_modules_that_do_not_import_it(self) -> None:
        (self.root / "Sources/Low/Inner.swift").write_text("struct Inner { var first = 1, second = 2 }")
        self.script(0, "Tests/SampleTests/Sample.swift:4")
        self.assertIn("size 16", (self.root / ".build/tests/SampleTests.Mixed.log").read_text())

    def test_a_hung_job_is_killed_and_fails(self) -> None:
        class Hung(Job):
            suites = ["hung"]

            def command(self, log: Path) -> list[str]:
                return ["sleep", "infinity"]

            def read(self, log: Path) -> Result:
                return Result(log, passed=1)

        [result] = run_all([Hung()], 1, self.root, time_limit=0)
        self.assertEqual([failure.selector for failure in result.failed], ["hung"])
