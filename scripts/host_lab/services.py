"""A program of the user 'kafka' on a host, as a systemd unit or as a Podman container."""

import abc
import json
import re
import shlex
from pathlib import Path

from .distribution import LOGS, Distribution
from .host import IMAGE, Host
from .root import USERS
from .setup import CONFIG
from .support import properties, wait_until

OWNER = "kafka"
OWNER_IDS = f"{USERS[OWNER]}:{USERS[OWNER]}"


class Service(abc.ABC):
    # The command that controls it, which is also its key in Selfheal's 'services'.
    manager: str

    def __init__(self, host: Host, name: str) -> None:
        self.host = host
        self.name = name

    def on_host(self, path: str) -> str:
        """Returns the host's name for a path of the program."""
        return path

    def path(self, path: str) -> Path:
        return self.host.path(self.on_host(path))

    def install(self, distribution: Distribution) -> None:
        """Makes Kafka's files available. Call it before the host boots."""
        for path, source in distribution.directories.items():
            self.host.share(source, self.on_host(path))
        self.host.write(self.on_host("/etc/environment"), properties(distribution.environment()))

    def own(self, *directories: str) -> None:
        """Creates directories that the login cannot read."""
        words = ["--directory", "--mode=750", f"--owner={OWNER}", f"--group={OWNER}"]
        self.host.run("install", *words, *map(self.on_host, directories))

    @abc.abstractmethod
    def define(self, *words: str, restarts: bool = False) -> None: ...

    @abc.abstractmethod
    def run_beside(self, *words: str) -> str:
        """Runs another program with the service's user, files and environment."""

    @abc.abstractmethod
    def process(self) -> int:
        """Returns the id of the main process on the host, or 0."""

    def control(self, verb: str) -> None:
        self.host.run(self.manager, verb, self.name)

    def signal(self, name: str) -> None:
        """Signals the process directly, so that its manager does not expect it."""
        if process := self.process():
            self.host.attempt("kill", f"-{name}", str(process))

    def kill(self) -> None:
        if process := self.process():
            self.signal("KILL")
            wait_until(f"{self.name} on {self.host.name} has exited", lambda: self.process() != process)

    def start(self) -> None:
        self.control("start")

    def commands(self, since: float) -> list[tuple[int, str]]:
        """Returns the time and the verb of each start, stop and restart in sudo's log."""
        words = ["journalctl", "--identifier=sudo", f"--since=@{since:.6f}", "--output=json", "--all"]
        pattern = rf"; COMMAND=\S*/{self.manager} (?:-\S+ )*(start|stop|restart) (?:\S+ )*{self.name}(\.service)?$"
        return [
            (int(entry["__REALTIME_TIMESTAMP"]), found[1])
            for entry in map(json.loads, self.host.run(*words).splitlines())
            if (found := re.search(pattern, str(entry["MESSAGE"])))
        ]


class Unit(Service):
    manager = "systemctl"

    def __init__(self, host: Host, name: str, *settings: str) -> None:
        super().__init__(host, name)
        self._settings = [f"User={OWNER}", "EnvironmentFile=/etc/environment", *settings]

    def define(self, *words: str, restarts: bool = False) -> None:
        policy = ["Restart=on-failure", "RestartSec=5"] if restarts else []
        lines = ["[Service]", f"ExecStart={shlex.join(words)}", *self._settings, *policy, ""]
        self.host.add_unit(self.name, "\n".join(lines))

    def run_beside(self, *words: str) -> str:
        return self.host.run("runuser", f"--user={OWNER}", "--", *words)

    def process(self) -> int:
        return int(self.host.unit_property(self.name, "MainPID"))

    def start(self) -> None:
        self.host.attempt("systemctl", "reset-failed", self.name)
        super().start()


class Container(Service):
    """Its data, its settings and Kafka's tools have other paths on the host, which only root can read."""

    manager = "podman"
    VOLUMES = "/srv/volumes"

    def on_host(self, path: str) -> str:
        return self.VOLUMES + path

    def _options(self) -> list[str]:
        java = ["/usr", "/etc/alternatives", *map(str, Path("/etc").glob("java-*"))]
        return [
            *(f"--user={OWNER_IDS}", f"--env-file={self.on_host('/etc/environment')}", "--volume=/var/tmp:/var/tmp"),
            *(f"--volume={path}:{path}:ro" for path in java),
            *(f"--volume={self.on_host(path)}:{path}" for path in ("/data", "/opt", CONFIG, LOGS)),
        ]

    def define(self, *words: str, restarts: bool = False) -> None:
        self.host.path(self.VOLUMES).chmod(0o700)
        self.host.import_image()
        options = [f"--name={self.name}", f"--restart={'on-failure' if restarts else 'no'}"]
        self.host.run("podman", "create", *options, *self._options(), IMAGE, *words)

    def run_beside(self, *words: str) -> str:
        return self.host.run("podman", "run", "--rm", *self._options(), IMAGE, *words)

    def process(self) -> int:
        return int(self.host.run("podman", "inspect", "--format={{.State.Pid}}", self.name))
