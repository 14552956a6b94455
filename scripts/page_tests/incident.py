"""A story whose messages, commands and output are shown in the manual."""

import contextlib
import json
import os
import pty
import re
import select
import shlex
import subprocess
import time
from collections.abc import Iterator

from deploy_tests.support import SELFHEAL, TIME_LIMIT

from . import manual
from .story import TRANSCRIPTS, Story


class Incident(Story):
    """The blocks of `test_crash` are named `crash.page`, `crash.status` and so on."""

    def setUp(self) -> None:
        super().setUp()
        self.name = self.id().rpartition(".test_")[2]
        self.aliases = manual.Aliases()
        self.shown: set[str] = set()
        self.environment |= {"NO_COLOR": "1", "TERM": "dumb", "TZ": "UTC"}

    @contextlib.contextmanager
    def on_call(self) -> Iterator[None]:
        """Starts the daemon. Afterwards, checks that the incident has produced all of its blocks."""
        # A page does not wait for the diagnosis, so its text would depend on the load.
        self.write("selfheal.yaml", json.loads(self.read("selfheal.yaml")) | {"diagnosis": {"automatic": False}})
        try:
            self.serve()
            self.observe(2)
            yield
        finally:
            TRANSCRIPTS.mkdir(parents=True, exist_ok=True)
            (TRANSCRIPTS / f"manual_{self.name}.txt").write_text(self.phone.transcript())
        self.assertEqual({name for name, _ in manual.blocks() if name.startswith(f"{self.name}.")}, self.shown)

    def show(self, block: str, text: str) -> None:
        name, text = f"{self.name}.{block}", self.aliases.apply(text)
        self.shown.add(name)
        if manual.IS_RECORDING and not manual.shows(name, text):
            manual.record(name, text)
        self.expect(name, manual.shows(name, text), f"{text}\nis not in the manual; SELFHEAL_RECORD=1 writes it.")

    def sms(self, pattern: str) -> str:
        """Waits for the first SMS that matches."""
        return self.wait(
            f"an SMS matches '{pattern}'",
            lambda: [each.text for each in self.phone.received("sms") if re.search(pattern, each.text)],
        )[0]

    def show_sms(self, block: str, pattern: str = "") -> None:
        self.show(block, self.sms(pattern))

    def show_command(self, block: str, command: str, lines: str = "") -> None:
        """Types a command, and shows the lines of its output that match."""
        self.show(block, self.session(command, lines))

    def show_state(self, block: str, command: str, lines: str = "") -> None:
        """Repeats a command that only reads until it matches, because a probe can time out on a busy machine."""
        if manual.IS_RECORDING:
            self.observe(3)
        end = time.monotonic() + (0 if manual.IS_RECORDING else TIME_LIMIT / 4)
        while True:
            text = self.session(command, lines)
            if manual.shows(f"{self.name}.{block}", self.aliases.apply(text)) or time.monotonic() >= end:
                return self.show(block, text)
            self.observe(2)

    def session(self, command: str, lines: str = "") -> str:
        """Types a command at a terminal, and answers each of its questions with yes."""
        terminal, device = pty.openpty()
        self.addCleanup(os.close, terminal)
        # A vote asks for confirmation only at its controlling terminal.
        words = ["setsid", "--ctty", str(SELFHEAL), *shlex.split(command)]
        process = subprocess.Popen(
            words, cwd=self.directory, env=self.environment, stdin=device, stdout=device, stderr=device
        )
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        os.close(device)
        output = b""
        # Reading fails when the program has ended.
        with contextlib.suppress(OSError):
            while True:
                self.assertTrue(select.select([terminal], [], [], TIME_LIMIT)[0], output.decode())
                output += os.read(terminal, 1 << 16)
                if re.search(rb"\[y[\w/]+\]:? \Z", output):
                    os.write(terminal, b"yes\n")
        text = re.sub(r"\r|\x1b\[K", "", output.decode())
        self.narrate(f"$ selfheal {command}", text)
        # This line appears only if the machine is busy.
        text = re.sub(r"(?m)^the engine, process \d+, has not responded yet; .*\n", "", text)
        return f"$ selfheal {command}\n{manual.excerpt(text, lines)}"

    def wait_for_runs(self, count: int) -> None:
        self.wait(f"{count} runs have ended", lambda: len(self.events("run_ended")) >= count)

    def latest_run(self) -> str:
        return str(json.loads(self.selfheal("runs", "--format=json"))[0]["run"])
