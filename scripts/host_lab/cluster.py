"""A Kafka cluster on the hosts of its own site, with a producer and a consumer. It does not use Selfheal."""

import contextlib
import gzip
import json
import shlex
import shutil
import socket
import time
from collections import Counter
from functools import cached_property
from pathlib import Path

from . import installation, records, wire
from .certificates import Authority
from .distribution import BIN, LOGS, Distribution
from .services import Service
from .setup import (
    BROKER_USER,
    KEYSTORE,
    PASSWORD,
    REPLICATION_KEYSTORE,
    SCRAM,
    SERVER_CONFIG,
    TRUSTSTORE,
    ZOOKEEPER_PORT,
    Setup,
    scram_client,
)
from .site import Site
from .support import Failure, complete_lines, pause, properties, wait_for_kafka, wait_until

TOPIC = "orders"
PARTITIONS = 6
GROUP = "billing"
CLIENT_HOST = "client1"
CLIENT_USER = "shop"
HEAL_SECONDS = 300
# A broker exits as long as ZooKeeper has the session of its killed process.
MOST_STARTS = 12


def _password_options(user: str, password: str) -> list[str]:
    return ["--alter", "--entity-type=users", f"--entity-name={user}", "--add-config", f"{SCRAM}=[password={password}]"]


class Cluster:
    def __init__(self, directory: Path, distribution: Distribution, setup: Setup) -> None:
        self.distribution = distribution
        self.setup = setup
        self.mode = setup.mode
        self.brokers = tuple(range(1, setup.brokers + 1))
        self.bootstrap = ",".join(f"kafka{broker}:{wire.PORT}" for broker in self.brokers)
        if setup.mode not in distribution.modes:
            raise Failure(f"Kafka {distribution.version} has no mode {setup.mode}; use {distribution.modes[0]}")
        if unknown := set(setup.restarting) - {*setup.voters, *map(self.broker_address, self.brokers)}:
            raise Failure(f"there is no server {min(unknown)} to restart; name one such as kafka1")
        # The servers by host, and the clients by unit.
        self.servers: dict[str, Service] = {}
        self.clients: dict[str, Service] = {}
        self.site = Site(directory)
        try:
            self._start_servers()
            self._start_clients()
            distribution.archive_classes(self.site.hosts.values(), self.site.hosts[CLIENT_HOST])
        except BaseException:
            self.close()
            raise

    def close(self) -> None:
        self.site.close()

    def _start_servers(self) -> None:
        site, setup = self.site, self.setup
        for name, number in setup.voters.items():
            if self.mode == "zookeeper":
                self.servers[name] = installation.zookeeper(site, setup, name, number)
            elif self.mode == "kraft":
                self.servers[name] = installation.kafka(site, self.distribution, setup, name, number, is_broker=False)
        for broker in self.brokers:
            self.servers[f"kafka{broker}"] = self.install_broker(broker)
        if setup.is_secure and self.mode == "zookeeper":
            # The brokers' own user must exist before they start.
            for name in setup.voters:
                self.servers[name].start()
            words = ["--zookeeper", f"zk1:{ZOOKEEPER_PORT}", *_password_options(BROKER_USER, PASSWORD)]
            wait_until("ZooKeeper serves", lambda: self.leads("zk1") is not None)
            self.servers["kafka1"].run_beside(f"{BIN}/kafka-configs.sh", *words)
        self.heal()

    def install_broker(self, broker: int) -> Service:
        name = f"kafka{broker}"
        service = installation.kafka(self.site, self.distribution, self.setup, name, broker, is_broker=True)
        if self.setup.is_secure:
            service.path(TRUSTSTORE).write_text(self.authority.certificate.read_text())
            for path in (KEYSTORE, REPLICATION_KEYSTORE):
                service.path(path).write_text(self.authority.issue(name))
        return service

    def _start_clients(self) -> None:
        config, consumer_config = "/etc/producer.properties", "/etc/consumer.properties"
        bootstrap = self.bootstrap.replace(f":{wire.PORT}", f":{self.setup.client_port}")
        # The keys spread the records over all partitions.
        writing = ["--acks", "-1", "--throughput", "50", "--repeating-keys", "60", "--producer.config", config]
        reading = ["--group", GROUP, "--from-beginning", "--consumer.config", consumer_config]
        for unit, tool, options in (
            ("producer", "verifiable-producer", writing),
            ("consumer", "console-consumer", reading),
        ):
            words = [f"{BIN}/kafka-{tool}.sh", "--bootstrap-server", bootstrap, "--topic", TOPIC, *options]
            self.clients[unit] = installation.client(self.site, self.distribution, CLIENT_HOST, unit, *words)
        # Short timeouts, so that a pause in the writes is the cluster's and not the producer's own backlog.
        timeouts = properties({"request.timeout.ms": 5000, "delivery.timeout.ms": 6000, "linger.ms": 100})
        host, login = self.site.hosts[CLIENT_HOST], ""
        if self.setup.is_secure:
            login = properties(scram_client(CLIENT_USER, PASSWORD))
            host.write(TRUSTSTORE, self.authority.certificate.read_text())
            self.set_password(CLIENT_USER, PASSWORD)
            self.allow(CLIENT_USER, "--producer", "--consumer", "--topic", TOPIC, "--group", GROUP)
        host.write(config, timeouts + login)
        host.write(consumer_config, login)
        self.admin("topics", "--create", "--topic", TOPIC, "--partitions", str(PARTITIONS))
        self.heal()
        wait_until("the consumer reads", lambda: any(map(str.isdigit, complete_lines(self.client_log("consumer")))))

    # ── Hosts ──

    def broker_address(self, broker: int) -> str:
        return f"kafka{broker}"

    def disks(self, broker: int) -> list[Path]:
        return [self.servers[f"kafka{broker}"].path(path) for path in self.setup.log_paths]

    def disk(self, broker: int) -> Path:
        return self.disks(broker)[0]

    def server_config(self, broker: int) -> Path:
        return self.servers[f"kafka{broker}"].path(SERVER_CONFIG)

    def client_log(self, unit: str) -> Path:
        return self.clients[unit].path(f"{LOGS}/{unit}.out")

    def commands(self, service: str, since: float) -> list[str]:
        """Returns the login's starts, stops and restarts of a service in their order, such as 'kafka2 start'."""
        servers = (each for each in self.servers.values() if each.name == service)
        found = ((at, f"{each.host.name} {verb}") for each in servers for at, verb in each.commands(since))
        return [text for _, text in sorted(found)]

    def save_logs(self, directory: Path) -> None:
        directory.mkdir(parents=True, exist_ok=True)
        for name, host in self.site.hosts.items():
            journal = host.attempt("journalctl", "--all").stdout.encode()
            (directory / f"{name}.journal.gz").write_bytes(gzip.compress(journal, 1))

    # ── Credentials of a secure cluster ──

    @cached_property
    def authority(self) -> Authority:
        return Authority(self.site.directory / "authority")

    def set_password(self, user: str, password: str) -> None:
        self.admin("configs", *_password_options(user, password))

    def allow(self, user: str, *words: str) -> None:
        self.admin("acls", "--add", "--allow-principal", f"User:{user}", *words)

    def replace_certificates(self, expiry: float | None = None) -> None:
        """Gives the running brokers new certificates, except for replication."""
        # A broker reads the file again when its path is set.
        paths = ",".join(f"listener.name.{name}.ssl.keystore.location={KEYSTORE}" for name in ("sasl", "admin"))
        for broker in self.brokers:
            name = self.broker_address(broker)
            self.servers[name].path(KEYSTORE).write_text(self.authority.issue(name, expiry))
            self.admin("configs", "--alter", "--broker", str(broker), "--add-config", paths)

    # ── Faults ──

    def broker(self, broker: int, verb: str) -> None:
        self.servers[f"kafka{broker}"].control(verb)

    def freeze(self, *hosts: str) -> None:
        for host in hosts:
            self.servers[host].signal("STOP")

    def kill(self, *hosts: str) -> None:
        # Frozen servers cannot react to each other's death.
        self.freeze(*hosts)
        for host in hosts:
            self.servers[host].kill()

    def kill_brokers(self, *brokers: int) -> None:
        self.kill(*(f"kafka{broker}" for broker in brokers))

    def wrap_start(self, broker: int, commands: str | None) -> None:
        """Makes a broker's unit run shell commands before it runs the command "$@". None ends that."""
        host = self.site.hosts[f"kafka{broker}"]
        override = "/etc/systemd/system/kafka.service.d/once.conf"
        if commands is None:
            host.shell('rm --force "$1"; systemctl daemon-reload', override)
            return
        host.write("/opt/once", f'#!/bin/sh\n{commands}\nexec "$@"\n', 0o755)
        host.write(override, f"[Service]\nExecStart=\nExecStart=/opt/once {shlex.join(installation.SERVER_COMMAND)}\n")
        host.run("systemctl", "daemon-reload")

    def restart_after(self, broker: int, commands: str) -> None:
        """Restarts a broker's unit, and wraps this one start."""
        self.wrap_start(broker, commands)
        self.broker(broker, "restart")
        self.wrap_start(broker, None)

    def fill(self, file: Path) -> None:
        """Appends to a file in a log directory until that disk is full."""
        if not file.parent.is_mount():
            raise Failure(f"{file.parent} is not a disk of the lab")
        with file.open("ab", buffering=0) as stream, contextlib.suppress(OSError):
            while True:
                stream.write(bytes(1 << 16))

    def empty_disk(self, broker: int) -> None:
        for path in (path for disk in self.disks(broker) for path in disk.iterdir()):
            shutil.rmtree(path) if path.is_dir() else path.unlink()

    def heal(self) -> None:
        """Reconnects, resumes and starts everything, and waits until the cluster is healthy."""
        for host in self.site.hosts.values():
            host.connect()
        for server in self.servers.values():
            server.signal("CONT")
        end = time.monotonic() + HEAL_SECONDS
        starts: Counter[Service] = Counter()
        while problem := self.problem():
            if time.monotonic() > end:
                raise Failure(f"the lab is not healthy after {HEAL_SECONDS} s: {problem}")
            for service in (*self.servers.values(), *self.clients.values()):
                if service.process():
                    continue
                starts[service] += 1
                if starts[service] > MOST_STARTS:
                    log = service.host.run("journalctl", "--lines=30", "--output=cat")
                    raise Failure(f"{service.name} on {service.host.name} keeps exiting:\n{log}")
                service.start()
            pause(2)

    # ── Health ──

    def leads(self, voter: str) -> bool | None:
        """Returns whether a voter says that it leads, or None if it does not serve."""
        try:
            if self.mode != "zookeeper":
                return wire.leads_quorum(voter)
            with socket.create_connection((voter, ZOOKEEPER_PORT), wire.TIMEOUT_SECONDS) as connection:
                connection.sendall(b"srvr")
                answer = connection.makefile("rb").read()
            return b"Mode: leader" in answer if b"Mode: " in answer else None
        except OSError:
            return None

    def voters(self) -> tuple[str, list[str]]:
        """Returns the hosts of the quorum's leader and of its followers."""
        leaders = [name for name in self.setup.voters if self.leads(name)]
        if len(leaders) != 1:
            raise Failure(f"the quorum has {len(leaders)} leaders")
        return leaders[0], [name for name in self.setup.voters if name not in leaders]

    def problem(self) -> str | None:
        """Returns the first thing that is wrong with the brokers, the quorum or the processes."""
        for broker in self.brokers:
            try:
                view = wire.metadata(self.broker_address(broker))
            except OSError as error:
                return f"broker {broker} does not answer: {error}"
            if missing := set(self.brokers) - set(view.brokers):
                return f"the cluster does not list broker {min(missing)}"
            for partition in view.partitions:
                if partition.leader < 0:
                    return f"{partition} is offline"
                if set(partition.in_sync) != set(partition.replicas):
                    return f"{partition} has replicas that are not in sync"
        answers = {name: self.leads(name) for name in self.setup.voters}
        if silent := [name for name, answer in answers.items() if answer is None]:
            return f"{silent[0]} does not serve"
        if not any(answers.values()):
            return "the quorum has no leader"
        return next((f"the {name} is not running" for name, each in self.clients.items() if not each.process()), None)

    def audit(self, since: float) -> records.Audit:
        """Reads the producer's topic back. A partition without a leader is a failure, and does not count as lost."""
        end, written = time.time(), records.acknowledgements(self.client_log("producer"))
        stored: dict[int, dict[int, bytes]] = {}

        def read() -> bool:
            view = self.metadata()
            stored.update({each.number: wire.read(view, each) for each in view.partitions if each.topic == TOPIC})
            return len(stored) == PARTITIONS

        wait_for_kafka(f"'{TOPIC}' can be read", read)
        return records.audit(written, stored, since, end)

    # ── Kafka ──

    def tool(self, name: str, *words: str) -> str:
        """Runs kafka-NAME.sh on the clients' host, which costs a JVM."""
        return self.clients["producer"].run_beside(f"{BIN}/kafka-{name}.sh", *words)

    def admin(self, name: str, *words: str) -> str:
        return self.tool(name, "--bootstrap-server", self.bootstrap, *words)

    def metadata(self) -> wire.Metadata:
        """Returns the view of the first broker that answers."""
        for broker in self.brokers[:-1]:
            try:
                return wire.metadata(self.broker_address(broker))
            except OSError:
                continue
        return wire.metadata(self.broker_address(self.brokers[-1]))

    def views(self) -> list[wire.Metadata]:
        """Returns the view of each broker. They learn of a change at different times."""
        return [wire.metadata(self.broker_address(broker)) for broker in self.brokers]

    def create_topic(self, name: str, replicas: list[int], *settings: str) -> None:
        """Creates a topic with one partition."""
        options = [word for setting in settings for word in ("--config", setting)]
        assignment = ":".join(map(str, replicas))
        self.admin("topics", "--create", "--topic", name, "--replica-assignment", assignment, *options)
        wait_for_kafka(f"'{name}' has a leader", lambda: all(wire.end_offset(view, name) == 0 for view in self.views()))

    def produce(self, topic: str, count: int, size: int) -> None:
        words = ["--topic", topic, "--num-records", str(count), "--record-size", str(size), "--throughput", "-1"]
        self.tool("producer-perf-test", *words, "--producer-props", f"bootstrap.servers={self.bootstrap}", "acks=all")

    def write(self, topic: str, count: int, size: int) -> None:
        """Writes to a topic with one partition, and checks that all records have arrived."""
        end = wire.end_offset(self.metadata(), topic) + count
        self.produce(topic, count, size)
        wait_for_kafka(f"'{topic}' has {end} records", lambda: wire.end_offset(self.metadata(), topic) == end, 10)

    def reassign(self, topic: str, replicas: list[list[int]], *words: str) -> str:
        """Runs the reassignment tool with a plan that has the replicas of each partition."""
        plan = "/var/tmp/reassignment.json"
        moves = [{"topic": topic, "partition": number, "replicas": each} for number, each in enumerate(replicas)]
        self.site.hosts[CLIENT_HOST].write(plan, json.dumps({"partitions": moves}))
        return self.admin("reassign-partitions", "--reassignment-json-file", plan, *words)
