"""A lab of 'selfheal lab up --kafka', and the changes that faults make to its hosts."""

import json
import os
import shlex
import shutil
import signal
import tarfile
import threading
from pathlib import Path
from typing import Any, NamedTuple

from . import wire
from .support import Failure, attempt, run, wait_for_kafka, write_script

BROKERS = (1, 2, 3)
TOPIC = "orders"
GROUP = "billing"
DISK_MEBIBYTES = 128

# The settings in which the day's servers differ from those of any other lab.
SERVER_SETTINGS = {
    # Otherwise Kafka itself restores the preferred leaders within five minutes.
    "auto.leader.rebalance.enable": "false",
    # Since Kafka 3.6 this check prevents most hanging transactions.
    "transaction.partition.verification.enable": "false",
    "transaction.state.log.num.partitions": "3",
}

# The JVMs of a new lab keep two cores busy, so labs start one at a time.
_starting = threading.Lock()


class Audit(NamedTuple):
    acknowledged: int
    lost: int
    seconds_without_writes: int


def link_distribution(home: Path, view: Path) -> None:
    """Makes a view of a Kafka distribution whose servers start with SERVER_SETTINGS, and obey Lab.on_next_start."""
    (view / "bin").mkdir(parents=True)
    for name in ("libs", "config"):
        (view / name).symlink_to(home / name)
    start = "kafka-server-start.sh"
    for script in (home / "bin").glob("*.sh"):
        if script.name != start:
            (view / "bin" / script.name).symlink_to(script)
    overrides = " ".join(f"--override {key}={value}" for key, value in SERVER_SETTINGS.items())
    once = 'if [ -e "$1.once" ]; then mv "$1.once" "$1.used"; . "$1.used"; fi'
    write_script(view / "bin" / start, f'{once}\nexec {shlex.quote(str(home / "bin" / start))} "$@" {overrides}')


class Lab:
    def __init__(self, binary: Path, kafka: Path, directory: Path, mode: str, *, min_isr: int, has_disks: bool) -> None:
        self.binary = binary
        self.kafka = kafka
        self.directory = directory
        self.mode = mode
        options = ["--kafka", str(kafka), "--mode", mode, "--min-isr", str(min_isr)]
        with _starting:
            self.command("up", *options, *(["--disk-size", str(DISK_MEBIBYTES)] if has_disks else []))
        self._network = json.loads((directory / "lab.json").read_text())["network"]
        self.has_disks = has_disks
        self.bootstrap = ",".join(f"{self.broker_address(broker)}:{wire.PORT}" for broker in BROKERS)

    # ── The lab's own commands ──

    def command(self, *words: str) -> str:
        return run(self.binary, "lab", *words, "--folder", self.directory)

    def _report(self, *words: str) -> dict[str, Any]:
        """Returns the JSON of a command whose exit status is 1 for bad news."""
        result = attempt(self.binary, "lab", *words, "--format", "json", "--folder", self.directory)
        if not result.stdout.startswith("{"):
            raise Failure(f"'lab {words[0]}' failed: {result.stderr.strip()}")
        return dict(json.loads(result.stdout))

    def status(self) -> dict[str, Any]:
        return self._report("status")

    def audit(self, since: float) -> Audit:
        return Audit(**self._report("records", "--since", str(int(since))))

    def save_logs(self, path: Path) -> None:
        with tarfile.open(path, "w:gz", compresslevel=1) as archive:
            for each in [self.directory / "ledger", *self.directory.glob("hosts/*/log")]:
                archive.add(each, str(each.relative_to(self.directory)))

    # ── Hosts ──

    def address(self, last_byte: int) -> str:
        return f"127.0.{self._network}.{last_byte}"

    def broker_address(self, broker: int) -> str:
        return self.address(10 + broker)

    def host(self, name: str) -> Path:
        return self.directory / "hosts" / name

    def disk(self, broker: int) -> Path:
        return self.host(f"kafka{broker}") / "data/1"

    def server_config(self, broker: int) -> Path:
        return self.host(f"kafka{broker}") / "etc/server.properties"

    def client_log(self, name: str) -> Path:
        return self.host("client1") / f"log/{name}.log"

    def add_host(self, name: str, service: str, *words: str | Path) -> Path:
        """Adds a host without sshd, whose service runs a program. 'lab down' stops it with the others."""
        home = self.host(name)
        for part in ("etc", "home", "log", "run", "services"):
            (home / part).mkdir(parents=True)
        environment = shlex.quote(str(self.directory / "kafka.env"))
        body = f'[ "$1" = run ] || exit 0\n. {environment}\nunset EXTRA_ARGS\nexec {shlex.join(map(str, words))}'
        write_script(home / "services" / service, body)
        return home

    def service(self, host: str, name: str, verb: str) -> None:
        run("env", f"SELFHEAL_LAB_HOST={host}", self.directory / "bin/service", name, verb)

    def broker(self, broker: int, verb: str) -> None:
        self.service(f"kafka{broker}", "kafka", verb)

    def kill(self, host: str, service: str) -> None:
        """Kills a service of an added host. 'lab break' kills the others."""
        os.kill(int((self.host(host) / f"run/{service}.pid").read_text().split()[0]), signal.SIGKILL)

    def break_hosts(self, how: str, *hosts: str) -> None:
        self.command("break", how, *(word for host in hosts for word in ("--member", host)))

    def kill_brokers(self, *brokers: int) -> None:
        self.break_hosts("broker", *(f"kafka{broker}" for broker in brokers))

    def on_next_start(self, broker: int, commands: str) -> None:
        """Runs shell commands once, before the broker's JVM starts with the arguments "$@"."""
        Path(f"{self.server_config(broker)}.once").write_text(f"{commands}\n")

    def empty_disk(self, broker: int) -> None:
        for path in self.disk(broker).iterdir():
            shutil.rmtree(path) if path.is_dir() else path.unlink()

    def voters(self) -> tuple[str, list[str]]:
        """Returns the hosts of the quorum's leader and of its followers."""
        status = self.status()
        voters = status["members"] if self.mode == "zookeeper" else status["kafka"]["controllers"]
        leaders = [voter["name"] for voter in voters if voter["says"] == "leader"]
        if len(leaders) != 1:
            raise Failure(f"the quorum has no single leader: {status['sentence']}")
        return leaders[0], [voter["name"] for voter in voters if voter["name"] not in leaders]

    # ── Kafka ──

    def tool(self, name: str, *words: str | Path) -> str:
        """Runs kafka-NAME.sh, which costs a JVM."""
        return run(self.directory / "bin/kafka", name, *words)

    def admin(self, name: str, *words: str | Path) -> str:
        return self.tool(name, "--bootstrap-server", self.bootstrap, *words)

    def metadata(self) -> wire.Metadata:
        """Returns the view of the first broker that answers."""
        for broker in BROKERS[:-1]:
            try:
                return wire.metadata(self.broker_address(broker))
            except OSError:
                continue
        return wire.metadata(self.broker_address(BROKERS[-1]))

    def views(self) -> list[wire.Metadata]:
        """Returns the view of each broker. They learn of a change at different times."""
        return [wire.metadata(self.broker_address(broker)) for broker in BROKERS]

    def create_topic(self, name: str, replicas: list[int], *settings: str) -> None:
        """Creates a topic with one partition."""
        options = [word for setting in settings for word in ("--config", setting)]
        assignment = ":".join(map(str, replicas))
        self.admin("topics", "--create", "--topic", name, "--replica-assignment", assignment, *options)
        wait_for_kafka(f"'{name}' has a leader", lambda: all(wire.end_offset(view, name) == 0 for view in self.views()))

    def write(self, topic: str, records: int, size: int) -> None:
        words = ["--topic", topic, "--num-records", str(records), "--record-size", str(size), "--throughput", "-1"]
        end = wire.end_offset(self.metadata(), topic) + records
        self.tool("producer-perf-test", *words, "--producer-props", f"bootstrap.servers={self.bootstrap}", "acks=all")
        wait_for_kafka(f"'{topic}' has {end} records", lambda: wire.end_offset(self.metadata(), topic) == end, 10)

    def reassign(self, topic: str, replicas: list[int], *words: str) -> str:
        plan = self.directory / "reassignment.json"
        plan.write_text(json.dumps({"partitions": [{"topic": topic, "partition": 0, "replicas": replicas}]}))
        return self.admin("reassign-partitions", "--reassignment-json-file", plan, *words)
