"""Assembles the lab: three daemons, their store, two hosts and the nodes that they probe."""

import getpass
import json
import secrets
import signal
import time
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path

from .hosts import SITE, SSH_PORT, Command, Fleet, Host
from .instances import HTTP_PORT, Instance, Json
from .sandbox import run, uptime, wait_until
from .servers import Database, Etcd

APPROVERS = ("ada", "bob")


@dataclass(frozen=True)
class Settings:
    """The parts of the daemons' configuration that stories and benchmarks vary."""

    # 'postgres' or 'etcd' for the lease, or 'sqlite' for one daemon without a shared store.
    backend: str = "postgres"
    lease_seconds: int = 2
    weights: Sequence[int] = (100, 100, 100)
    nodes: int = 6
    interval_seconds: int = 2
    runbooks: Sequence[str] = ("approved_heal",)
    # The section disaster_recovery.failover. With it, the last instance is a standby.
    failover: Json = field(default_factory=dict)


class Lab:
    def __init__(self, directory: Path, binary: Path, has_own_clocks: bool = False) -> None:
        self.directory = directory
        self.settings = Settings()
        self.alert_token = secrets.token_hex(16)
        self._token_file = directory / "alert_token"
        self._token_file.touch(mode=0o600)
        self._token_file.write_text(self.alert_token)
        self.tokens: dict[str, str] = {}
        run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", directory / "user_key")
        (directory / "keys").mkdir(mode=0o700)
        self.notices = directory / "notices"
        self.notices.touch()
        self.fleet = Fleet()
        self.hosts = [Host(name, directory, directory / "user_key") for name in ("web1", "web2")]
        self.database = Database(directory, has_own_clocks)
        self.etcd = Etcd(directory)
        self._all_instances = [Instance(name, directory, binary, has_own_clocks) for name in "abc"]
        self.instances = self._all_instances

    def note(self, text: str) -> None:
        """Adds a line to the lab's own log."""
        with (self.directory / "timeline").open("a") as file:
            file.write(f"{uptime():.2f} {time.time_ns() // 1_000_000} {text}\n")

    def start(self, settings: Settings) -> None:
        """Starts or restarts all daemons with these settings, and waits until they are ready."""
        for instance in self.instances:
            instance.stop(signal.SIGTERM)
        self.settings = settings
        self.instances = self._all_instances[: len(settings.weights)]
        if settings.backend == "etcd":
            self.etcd.start()
        for instance in self.instances:
            instance.configuration.write_text(json.dumps(self._configuration(instance), indent=1))
            instance.start()
        self.wait_until_whole()

    def wait_until_whole(self) -> None:
        """Waits until every daemon is ready, and all agree that they are alive and have a leader."""
        for instance in self.instances:
            wait_until(f"{instance.name} is ready", instance.is_ready)
        if self.settings.backend != "sqlite":
            wait_until("all instances are alive and have a leader", self._is_whole)

    def _is_whole(self) -> bool:
        status = self.status()
        alive = {instance["id"] for instance in status["instances"] if instance["alive"]}
        return status.get("leader") in alive and alive >= {instance.name for instance in self.instances}

    def status(self) -> Json:
        # The exit status is 1 while there is no leader.
        status: Json = json.loads(self.instances[-1].cli("cluster", "status", "--format", "json", statuses=(0, 1)))
        return status

    def sign_in(self) -> None:
        """Creates the approvers' API tokens."""
        for person in APPROVERS:
            self.tokens[person] = self.leader().cli("token", "create", "--for", person, "--label", "lab").strip()

    def elections(self) -> list[tuple[int, Instance]]:
        """Returns the term and the winner of each election in the logs, oldest first."""
        found: list[tuple[int, Instance]] = []
        for instance in self._all_instances:
            found += [(event["term"], instance) for event in instance.events("leader_elected")]
        return sorted(found, key=lambda election: election[0])

    def leader(self) -> Instance:
        """Returns the winner of the newest election."""
        return wait_until("a leader is elected", self.elections)[-1][1]

    def sender(self, command: Command) -> Instance:
        return next(instance for instance in self._all_instances if instance.machine.address == command.sender)

    def ledger(self) -> list[Command]:
        return sorted((command for host in self.hosts for command in host.ledger()), key=lambda c: c.began)

    def api(self, instance: Instance, path: str, body: object = None, person: str = APPROVERS[0]) -> Json | None:
        answer = instance.request(f"/api/v1{path}", self.tokens[person], body)
        return None if answer is None else json.loads(answer)

    def is_frozen(self, instance: Instance) -> bool | None:
        answer = instance.request("/api/v1/freezes", self.tokens[APPROVERS[0]])
        return None if answer is None else bool(json.loads(answer))

    def _configuration(self, instance: Instance) -> Json:
        settings = self.settings
        hosts = [
            {"name": host.machine.name, "host": host.machine.address, "roles": ["web"], "monitors": []}
            | {"ssh": {"host_key": host.public_key}}
            for host in self.hosts
        ]
        fleet = [
            {"name": f"n{n}", "host": Fleet.address(n), "roles": ["fleet"], "ssh": hosts[0]["ssh"]}
            for n in range(settings.nodes)
        ]
        configuration: Json = {
            "cluster": {"name": "shop", "nodes": hosts + fleet},
            "store": {"folder": "store"},
            "ssh": {"user": getpass.getuser(), "port": SSH_PORT, "identity_file": f"{self.directory}/user_key"},
            "people": [{"name": name, "roles": ["sre"]} for name in APPROVERS],
            "http": {
                "listen": f"0.0.0.0:{HTTP_PORT}",
                "alertmanager": {"token": f"${{file:{self._token_file}}}"},
                # The lab's machines reach only each other.
                "allow_plain_http": True,
                "allow_anonymous": ["metrics"],
            },
            "security": {
                "audit": {"key_directory": f"{self.directory}/keys"},
                "rbac": {"permissions": {"sre": ["*:*"]}},
            },
            "notifications": {"channels": {"oncall": {"kind": "file", "path": str(self.notices)}}},
            "monitoring": {"interval": f"{settings.interval_seconds}s", "monitors": [{"tcp": {"port": Fleet.PORT}}]},
            # No limit may delay a run, and no clock jump may expire an alert.
            "watch": {
                "runbooks": [f"{SITE}/{name}.yaml" for name in settings.runbooks],
                "channels": ["oncall"],
                "concurrent_runs": 100,
                "cooldown": "0s",
                "alert_expiry": "12h",
                "limit": {"runs": 1000, "within": "1s"},
                "brake": {"ask_after": 1000, "refuse_after": 1000},
            },
        }
        if settings.backend == "sqlite":
            configuration["store"]["folder"] = "sqlite"
        else:
            configuration["store"]["postgres"] = self.database.url
            configuration["high_availability"] = self._high_availability(instance)
        if settings.failover:
            configuration["disaster_recovery"] = {"failover": settings.failover}
        return configuration

    def _high_availability(self, instance: Instance) -> Json:
        settings = self.settings
        nodes: list[Json] = [
            {"id": peer.name, "host": peer.machine.address, "port": HTTP_PORT, "weight": weight}
            for peer, weight in zip(self.instances, settings.weights, strict=True)
        ]
        nodes[-1]["standby"] = bool(settings.failover)
        endpoints = {"endpoints": [self.etcd.endpoint]} if settings.backend == "etcd" else {}
        return {
            "instance": instance.name,
            "lease": f"{settings.lease_seconds}s",
            "cluster": {"nodes": nodes},
            "coordination": {"backend": settings.backend, **endpoints},
            "load_balancing": {"health_check_interval": 1},
        }
