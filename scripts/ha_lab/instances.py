"""Runs one Selfheal daemon, and talks to it as its users do."""

import http.client
import json
import os
import signal
import threading
from pathlib import Path
from typing import Any

from .sandbox import TIME_LIMIT, Machine, Process, require, run

Json = dict[str, Any]

HTTP_PORT = 9480
# The seconds after which a client gives up and tries another instance.
REQUEST_TIMEOUT = 2


class Instance:
    """A daemon on its own machine."""

    def __init__(self, name: str, lab: Path, binary: Path, has_own_clock: bool) -> None:
        self.name = name
        self.machine = Machine(name, lab)
        self.binary = binary
        self.configuration = self.machine.directory / "selfheal.yaml"
        self.environment: dict[str, str] = {}
        self._clock = self.machine.with_own_clock() if has_own_clock else []
        self._process: Process | None = None
        self._lock = threading.Lock()
        self._log_lock = threading.Lock()
        self._events: list[Json] = []
        self._log_offset = 0

    def start(self) -> None:
        """Starts the daemon unless it is running."""
        with self._lock:
            if not self._process:
                words = [str(self.binary), "serve", "--config", str(self.configuration), "--format", "json"]
                self._process = self.machine.spawn(*self._clock, *words, environment=self.environment)

    def stop(self, number: signal.Signals = signal.SIGKILL) -> None:
        with self._lock:
            self.check()
            if self._process:
                process, self._process = self._process, None
                process.send_signal(number)
                process.wait(TIME_LIMIT)

    def send_signal(self, number: signal.Signals) -> None:
        if process := self._process:
            process.send_signal(number)

    @property
    def is_started(self) -> bool:
        return self._process is not None

    def check(self) -> None:
        """Fails if the daemon has exited although the lab did not stop it."""
        process = self._process
        if process and (status := process.poll()) is not None:
            require(self._process is not process, f"{self.name} exited with status {status}; see {self.machine.log}")

    def events(self, name: str) -> list[Json]:
        """Returns the log's events with this name, from all of the daemon's starts."""
        with self._log_lock, self.machine.log.open("rb") as log:
            log.seek(self._log_offset)
            for line in log:
                if not line.endswith(b"\n"):
                    break
                self._log_offset += len(line)
                try:
                    self._events.append(json.loads(line) if line.startswith(b"{") else {})
                except ValueError:
                    pass  # A kill has cut this line.
            return [event for event in self._events if event.get("event") == name]

    def cli(self, *words: str, statuses: tuple[int, ...] = (0,)) -> str:
        """Runs a command of selfheal on the daemon's machine."""
        return run(*self.machine.command(self.binary, *words, "--config", self.configuration), statuses=statuses)

    def request(self, path: str, token: str = "", body: object = None) -> str | None:
        """Sends a GET, or a POST if there is a body. Returns the answer if it reports success."""
        connection = http.client.HTTPConnection(self.machine.address, HTTP_PORT, timeout=REQUEST_TIMEOUT)
        headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
        try:
            if body is None:
                connection.request("GET", path, headers=headers)
            else:
                connection.request("POST", path, json.dumps(body), headers)
            response = connection.getresponse()
            text = response.read().decode()
            return text if 200 <= response.status < 300 else None
        except (OSError, http.client.HTTPException):
            return None
        finally:
            connection.close()

    def is_ready(self) -> bool:
        self.check()
        return self.request("/ready") is not None

    def usage(self) -> tuple[float, float]:
        """Returns the daemon's CPU time in seconds and its resident memory in MB."""
        assert self._process
        fields = Path(f"/proc/{self._process.pid}/stat").read_text().rpartition(") ")[2].split()
        ticks, pages = int(fields[11]) + int(fields[12]), int(fields[21])
        return ticks / os.sysconf("SC_CLK_TCK"), pages * os.sysconf("SC_PAGE_SIZE") / 1e6
