"""Runs programs and waits for conditions. Every wait ends when the script is interrupted."""

import os
import signal
import subprocess
import threading
import time
from collections.abc import Callable
from pathlib import Path

# Seconds after which a program is killed.
PROGRAM_LIMIT = 360

interrupted = threading.Event()


class Failure(Exception):
    """A part of the lab or of an injection did not work."""


def pause(seconds: float) -> None:
    if interrupted.wait(seconds):
        raise Failure("the script was interrupted")


def wait_until(description: str, condition: Callable[[], object], seconds: float = 120) -> None:
    end = time.monotonic() + seconds
    delay = 0.05
    while not condition():
        if time.monotonic() > end:
            raise Failure(f"waited {seconds:.0f} s until {description}")
        pause(delay)
        delay = min(1, delay * 1.3)


def wait_for_kafka(description: str, condition: Callable[[], object], seconds: float = 120) -> None:
    """Waits like wait_until, and also while a broker refuses the condition's requests."""

    def holds() -> object:
        try:
            return condition()
        except OSError:
            return False

    wait_until(description, holds, seconds)


def attempt(*words: str | Path) -> subprocess.CompletedProcess[str]:
    try:
        return subprocess.run(
            words, stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace", timeout=PROGRAM_LIMIT
        )
    except subprocess.TimeoutExpired as error:
        raise Failure(str(error)) from error


def run(*words: str | Path) -> str:
    """Runs a program that must succeed, and returns its output."""
    result = attempt(*words)
    if result.returncode != 0:
        raise Failure(f"'{' '.join(map(str, words))}' failed: {(result.stdout + result.stderr).strip()[-2000:]}")
    return result.stdout


def complete_lines(path: Path, last_bytes: int | None = None) -> list[str]:
    """Returns the lines of a file that another process appends to, or the lines in its last bytes."""
    if not path.exists():
        return []
    with path.open("rb") as file:
        start = max(0, path.stat().st_size - last_bytes) if last_bytes else 0
        file.seek(start)
        return file.read().decode(errors="replace").split("\n")[1 if start else 0 : -1]


def prepare_process() -> None:
    """Makes signals end the waits, and hides the caller's proxies and settings from the lab's programs."""
    for name in list(os.environ):
        if name.lower().endswith("_proxy") or name.startswith(("SELFHEAL_", "KAFKA_")):
            del os.environ[name]
    os.environ["NO_COLOR"] = "1"
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda *_: interrupted.set())


def properties(values: dict[str, object]) -> str:
    return "".join(f"{key}={value}\n" for key, value in values.items())
