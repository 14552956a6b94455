"""One lab with one store, and the daemon that watches it through all faults."""

import contextlib
import shutil
import tempfile
import time
from pathlib import Path

from host_lab import access
from host_lab.cluster import Cluster
from host_lab.daemon import Daemon
from host_lab.distribution import Distribution
from host_lab.setup import Setup
from host_lab.support import Failure

from . import project
from .timers import Timers

# The settings in which the night's servers differ from those of any other lab.
SERVER_SETTINGS: dict[str, object] = {
    # Otherwise Kafka itself restores the preferred leaders within five minutes.
    "auto.leader.rebalance.enable": "false",
    # Since Kafka 3.6 this check prevents most hanging transactions.
    "transaction.partition.verification.enable": "false",
    "transaction.state.log.num.partitions": "3",
}


def timestamp(moment: float) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(moment))


class Stage:
    def __init__(self, kafka: Distribution, mode: str, output: Path, *, min_isr: int, is_secure: bool) -> None:
        self.logs = output / mode / f"lab-{timestamp(time.time()).replace(':', '')}"
        # The path must be short, because it contains the daemon's socket.
        self._scratch = Path(tempfile.mkdtemp(prefix="night-"))
        self._daemon: Daemon | None = None
        self._projects: list[Path] = []
        # The modification time of the daemon's binary, and the Connect worker in its project.
        self.binary = ""
        self.connect: str | None = None
        # The time of each host's last crash or repair.
        self.disturbed: dict[str, float] = {}
        self.judged_until = time.time()
        self.records_lost = 0
        setup = Setup(mode, min_isr=min_isr, is_secure=is_secure, has_admin_listener=True, settings=SERVER_SETTINGS)
        with contextlib.ExitStack() as stack:
            stack.callback(shutil.rmtree, self._scratch)
            self.lab = stack.enter_context(contextlib.closing(Cluster(self._scratch / "lab", kafka, setup)))
            access.grant(self.lab)
            self._cleanup = stack.pop_all()

    def daemon(self) -> Daemon:
        if self._daemon is None:
            raise Failure("the daemon is not running")
        return self._daemon

    def install(self, binary: Path, connect: str | None, runbooks: Path | None, timers: Timers) -> None:
        """Stops the daemon, and writes a new project for the same store."""
        self._stop()
        self.binary, self.connect = timestamp(binary.stat().st_mtime), connect
        # A build during a part must not change the program.
        shutil.copy(binary, self._scratch / "selfheal")
        directory = self._scratch / f"project-{len(self._projects) + 1}"
        self._projects.append(directory)
        project.create(self._scratch / "selfheal", self.lab, directory, connect, runbooks, timers)

    def start(self) -> None:
        self._daemon = Daemon(self._scratch / "selfheal", self._projects[-1] / "site.yaml")

    def _stop(self) -> None:
        if self._daemon:
            self._daemon.stop()
        self._daemon = None

    def keep_logs(self) -> None:
        for directory in filter(Path.exists, self._projects):
            shutil.copytree(directory, self.logs / directory.name, dirs_exist_ok=True)

    def close(self) -> None:
        with self._cleanup:
            self._stop()
            self.keep_logs()
            self.lab.save_logs(self.logs)
