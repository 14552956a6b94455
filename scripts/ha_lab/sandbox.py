"""Creates the lab's namespaces, its machines and the network between them."""

import glob
import itertools
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import TypeVar

Value = TypeVar("Value")
Process = subprocess.Popen[bytes]

# The seconds after which a wait fails.
TIME_LIMIT = float(os.environ.get("LIMIT", "90"))
# The range of all machines. The harness is their router, and no partition applies to it.
SUBNET = "10.77.0.0/16"


class Failure(Exception):
    """A broken guarantee, or a part of the lab that did not work."""


def require(condition: object, message: str) -> None:
    if not condition:
        raise Failure(message)


def poll(probe: Callable[[], Value | None], seconds: float) -> Value | None:
    """Returns the first true result of the probe, or None after this time."""
    end = time.monotonic() + seconds
    while not (value := probe()):
        if time.monotonic() > end:
            return None
        time.sleep(0.05)
    return value


def wait_until(description: str, probe: Callable[[], Value | None], seconds: float = TIME_LIMIT) -> Value:
    value = poll(probe, seconds)
    if value is None:
        raise Failure(f"timed out waiting until {description}")
    return value


def uptime() -> float:
    """Returns the clock of the ledger and the receipts, which no clock jump affects."""
    return float(Path("/proc/uptime").read_text().split()[0])


def run(*words: str | Path, statuses: Sequence[int] = (0,)) -> str:
    """Runs a program that must exit with one of these statuses, and returns its output."""
    result = subprocess.run(words, capture_output=True, text=True, timeout=TIME_LIMIT, check=False)
    require(result.returncode in statuses, f"'{' '.join(map(str, words))}' failed: {result.stderr}{result.stdout}")
    return result.stdout


def run_in_sandbox(words: Sequence[str]) -> int:
    """Runs a command as process 1 of new namespaces. The kernel kills all its descendants when it or we exit."""
    as_user = [] if os.geteuid() == 0 else ["--map-current-user", "--keep-caps"]
    namespaces = ["--net", "--ipc", "--pid", "--fork", "--kill-child", "--mount-proc"]
    return subprocess.call(["setpriv", "--pdeathsig", "KILL", "unshare", *as_user, *namespaces, *words])


def enter_sandbox() -> None:
    """Sets up the new namespaces, and returns in a child of process 1, which stays behind to reap orphans."""
    if os.getpid() != 1:
        sys.exit("--inside is for the script's own use")
    # A test runner may start us with signals blocked, and the servers would inherit that.
    signal.pthread_sigmask(signal.SIG_SETMASK, [])
    if child := os.fork():
        signal.signal(signal.SIGINT, signal.SIG_IGN)
        while (ended := os.wait())[0] != child:
            pass
        os._exit(0 if ended[1] == 0 else 1)
    # PostgreSQL and libfaketime leave files there when they are killed.
    run("mount", "-t", "tmpfs", "lab", "/dev/shm")
    run("ip", "link", "set", "lo", "up")
    Path("/proc/sys/net/ipv4/ip_forward").write_text("1")


class Machine:
    """A network namespace with one address, a directory, a log and a clock."""

    _numbers = itertools.count(1)

    def __init__(self, name: str, lab: Path) -> None:
        subnet = f"10.77.{next(self._numbers)}"
        self.name = name
        self.address = f"{subnet}.2"
        self.directory = lab / name
        self.directory.mkdir()
        self.log = self.directory / "log"
        self.log.touch()
        self.set_clock(0)
        holder = subprocess.Popen(["unshare", "--net", "sleep", "infinity"])
        wait_until(f"{name} has a network", lambda: Path(f"/proc/{holder.pid}/comm").read_text() == "sleep\n")
        self._enter = ["nsenter", f"--net=/proc/{holder.pid}/ns/net"]
        link = f"to-{name}"
        run("ip", "link", "add", link, "type", "veth", "peer", "name", "eth0", "netns", str(holder.pid))
        run("ip", "address", "add", f"{subnet}.1/24", "dev", link)
        run("ip", "link", "set", link, "up")
        setup = f"ip link set lo up; ip address add {self.address}/24 dev eth0; ip link set eth0 up"
        run(*self._enter, "sh", "-ec", f"{setup}; ip route add default via {subnet}.1")

    def command(self, *words: str | Path) -> list[str]:
        """Returns the words that run a program on this machine."""
        return [*self._enter, *map(str, words)]

    def spawn(self, *words: str | Path, environment: Mapping[str, str] | None = None) -> Process:
        with self.log.open("ab") as log:
            return subprocess.Popen(
                self.command(*words),
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                cwd=self.directory,
                env={**os.environ, **(environment or {})},
                start_new_session=True,
            )

    def with_own_clock(self) -> list[str]:
        """Returns the words before a program whose wall clock follows set_clock within a second."""
        libraries = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        require(libraries, "libfaketime is not installed; run 'scripts/packages ha'")
        return [
            "env",
            f"LD_PRELOAD={libraries[0]}",
            f"FAKETIME_TIMESTAMP_FILE={self.directory}/clock",
            "FAKETIME_CACHE_DURATION=1",
            "FAKETIME_DONT_FAKE_MONOTONIC=1",
            "NO_FAKE_STAT=1",
            # The first process that loads libfaketime gets a new variable, after which Swift cannot find its arguments.
            *("sh", "-c", 'exec "$@"', "sh"),
        ]

    def set_clock(self, offset_seconds: int) -> None:
        staged = self.directory / f"clock.{time.monotonic_ns()}"
        staged.write_text(f"{offset_seconds:+}\n")
        staged.chmod(0o644)
        staged.replace(self.directory / "clock")


_tables = itertools.count()


@contextmanager
def partition(sources: Sequence[Machine], destinations: Sequence[Machine]) -> Iterator[None]:
    """Drops all packets from the sources to the destinations, but not those in the other direction."""
    table = f"ip cut{next(_tables)}"
    senders, receivers = (", ".join(machine.address for machine in side) for side in (sources, destinations))
    chain = f"add chain {table} routed {{ type filter hook forward priority 0; }}"
    rule = f"add rule {table} routed ip saddr {{ {senders} }} ip daddr {{ {receivers} }} drop"
    run("nft", f"add table {table}; {chain}; {rule}")
    try:
        yield
    finally:
        run("nft", f"delete table {table}")
