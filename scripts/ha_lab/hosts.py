"""Runs the machines that the daemons heal and probe."""

import shutil
import socket
import threading
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from .sandbox import Machine, run, wait_until

SITE = Path(__file__).parent / "site"
SSH_PORT = 2222


@dataclass(frozen=True)
class Command:
    """One execution of a command, as its host recorded it. The times are those of 'uptime'."""

    host: str
    incident: str
    step: str
    run: str
    sender: str
    term: int
    arrived: float
    began: float


class Host:
    """An sshd whose commands write a ledger."""

    def __init__(self, name: str, lab: Path, user_key: Path) -> None:
        self.machine = Machine(name, lab)
        home = self.machine.directory
        shutil.copy(SITE / "record", home)
        (home / "ledger").touch()
        (home / "late-answers").touch()
        run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", home / "key")
        self.public_key = " ".join((home / "key.pub").read_text().split()[:2])
        options = [
            f"ListenAddress={self.machine.address}:{SSH_PORT}",
            f"AuthorizedKeysFile={user_key}.pub",
            f"ForceCommand=cd && exec '{SITE}/login'",
            # With SHLVL set, bash does not read its startup files.
            f"SetEnv=SHLVL=2 HOME={home}",
            "MaxStartups=100",
            "PidFile=none",
            "StrictModes=no",
            "UsePAM=no",
        ]
        words = [word for option in options for word in ("-o", option)]
        self.machine.spawn("/usr/sbin/sshd", "-D", "-e", "-f", "/dev/null", "-h", home / "key", *words)
        wait_until(f"the sshd of {name} listens", lambda: "listening" in self.machine.log.read_text())

    def ledger(self) -> list[Command]:
        commands = []
        for line in (self.machine.directory / "ledger").read_text().split("\n")[:-1]:
            incident, step, run_id, sender, term, arrived, began = line.split()
            times = (int(arrived) / 100, float(began))
            commands.append(Command(self.machine.name, incident, step, run_id, sender, int(term), *times))
        return commands

    @contextmanager
    def delaying(self, sender: Machine) -> Iterator[Path]:
        """Delays the sender's commands. The file that it yields has a line for each one that waits."""
        hold = self.machine.directory / f"hold.{sender.address}"
        hold.touch()
        try:
            yield hold
        finally:
            hold.unlink()

    def fenced_requests(self) -> int:
        """Returns the number of delayed requests that were refused because of their term."""
        return (self.machine.directory / "late-answers").read_text().count("answer refused term")


class Fleet:
    """Any number of nodes that accept connections, and count them by prober and node."""

    PORT = 8080
    MAX_NODES = 250_000

    def __init__(self) -> None:
        run("ip", "route", "add", "local", "10.80.0.0/14", "dev", "lo")
        self._probes: Counter[tuple[str, str]] = Counter()
        self._listener = socket.create_server(("", self.PORT), backlog=4096)
        threading.Thread(target=self._accept, daemon=True).start()

    @staticmethod
    def address(number: int) -> str:
        return f"10.{80 + number // 62_500}.{number // 250 % 250}.{1 + number % 250}"

    def take_probes(self) -> Counter[tuple[str, str]]:
        """Returns the probes since the previous call, by the addresses of the prober and the node."""
        probes, self._probes = self._probes, Counter()
        return probes.copy()

    def _accept(self) -> None:
        while True:
            connection, (prober, _) = self._listener.accept()
            with connection:
                self._probes[prober, connection.getsockname()[0]] += 1
