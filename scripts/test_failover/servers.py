"""Builds the site of examples/mirrormaker: two datacenters with real Kafka and MirrorMaker, and a router between them.

The harness, Selfheal, etcd and the witnesses run on the router. Each datacenter and the applications have their
own network namespace, so the fence and a cut link act on forwarded packets.
"""

import getpass
import json
import os
import re
import shlex
import shutil
import signal
import subprocess
import urllib.request
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from ha_lab.sandbox import Process, require, run, wait_until

HERE = Path(__file__).resolve().parent
EXAMPLES = HERE.parents[1] / "examples/mirrormaker"
ETCD = "http://10.3.0.5:2379"
APPLICATIONS = "10.4.0.1"
CONNECTORS = ("source", "checkpoint", "heartbeat")
# Short-lived JVMs use the least CPU time without the optimizing compiler.
JVM_OPTIONS = ["-Xms32m", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData"]
# Each SASL login makes a reverse lookup. No DNS server is in reach, so that would block a broker's thread for 10 s.
JVM_OPTIONS.append("-Djdk.net.hosts.file=/etc/hosts")
# The second listener's user needs an ACL; all others are anonymous.
SECURITY = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
    "sasl.enabled.mechanisms": "PLAIN",
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
    "listener.name.sasl_plaintext.plain.sasl.jaas.config": (
        'org.apache.kafka.common.security.plain.PlainLoginModule required user_shop="shop";'
    ),
}
SCRAM = "SCRAM-SHA-512"
# A second listener for Selfheal and the applications. Each user's password is its name.
ENCRYPTION = {
    "sasl.enabled.mechanisms": SCRAM,
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT",
    "listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config": (
        "org.apache.kafka.common.security.scram.ScramLoginModule required;"
    ),
    "ssl.keystore.type": "PEM",
    "ssl.keystore.location": "keystore.pem",
}


def spawn(log: Path, *words: str | Path) -> Process:
    with log.open("ab") as output:
        return subprocess.Popen(words, stdin=subprocess.DEVNULL, stdout=output, stderr=output)


def replace(text: str, pattern: str, replacement: str) -> str:
    """Changes a shipped file, and fails if the file no longer has the expected line."""
    changed, count = re.subn(pattern, replacement, text, flags=re.MULTILINE)
    require(count, f"a file in {EXAMPLES} has no match for {pattern}")
    return changed


class Network:
    """A network namespace behind the router, or behind another network. Its connections start from the first host."""

    def __init__(self, name: str, subnet: str, hosts: Sequence[int], behind: "Network | None" = None) -> None:
        holder = subprocess.Popen(["unshare", "--net", "sleep", "infinity"])
        wait_until(f"{name} has a network", lambda: Path(f"/proc/{holder.pid}/comm").read_text() == "sleep\n")
        self.enter = ["nsenter", f"--net=/proc/{holder.pid}/ns/net"]
        gateway = behind.enter if behind else []
        run(*gateway, "ip", "link", "add", name, "type", "veth", "peer", "name", "eth0", "netns", str(holder.pid))
        run(*gateway, "ip", "address", "add", f"{subnet}.254/24", "dev", name)
        run(*gateway, "ip", "link", "set", name, "up")
        if not behind:
            run("ip", "route", "replace", f"{subnet}.0/24", "dev", name, "src", "10.3.0.1")
        commands = [f"address add {subnet}.{host}/24 dev eth0" for host in hosts]
        for command in [*commands, "link set lo up", "link set eth0 up", f"route add default via {subnet}.254"]:
            run(*self.enter, "ip", *command.split())


class Datacenter:
    """A Kafka cluster, whose first broker is also its controller, and the host of the mirror into it."""

    def __init__(self, name: str, subnet: str, brokers: int, kafka: Path, *, is_secured: bool, uses_tls: bool) -> None:
        self.uses_tls = uses_tls
        self.name = name
        self.is_secured = is_secured
        self.cluster_id = name.ljust(22, "A")
        self.subnet = subnet
        self.kafka = kafka
        self.ids = range(1, brokers + 1)
        self.servers = ",".join(f"{subnet}.{number}:9092" for number in self.ids)
        self.client_servers = self.servers.replace(":9092", ":9095") if uses_tls else self.servers
        # Selfheal's configuration does not name the second listener.
        self.stale_servers = self.servers.replace(":9092", ":9094") if is_secured else self.client_servers
        self.flow = "east-to-west" if name == "west" else "west-to-east"
        self.network = Network(name, subnet, [9, *self.ids])
        self.directory = Path(name).resolve()
        self.directory.mkdir()
        self.brokers: dict[int, Process] = {}
        self.environment = [
            f"LOG_DIR={self.directory}/logs",
            f"KAFKA_HEAP_OPTS={' '.join(JVM_OPTIONS[:2])}",
            f"KAFKA_JVM_PERFORMANCE_OPTS={' '.join(JVM_OPTIONS[2:])}",
            "KAFKA_JMX_OPTS=-Dcom.sun.management.jmxremote.host=127.0.0.1",
            *(f"{key}={value}" for key, value in os.environ.items() if key == "JAVA_HOME"),
        ]

    def tool(self, name: str, *words: str | Path) -> list[str | Path]:
        return [*self.network.enter, "env", *self.environment, self.kafka / f"bin/{name}.sh", *words]

    def start_broker(self, number: int) -> None:
        path = self.directory / f"broker{number}.properties"
        if not path.exists():
            controller = f"{self.subnet}.1:9093"
            listener = f"PLAINTEXT://{self.subnet}.{number}:9092"
            listener += f",SASL_PLAINTEXT://{self.subnet}.{number}:9094" if self.is_secured else ""
            listener += f",SASL_SSL://{self.subnet}.{number}:9095" if self.uses_tls else ""
            settings = {
                "node.id": number,
                "process.roles": "broker,controller" if number == 1 else "broker",
                "listeners": f"{listener},CONTROLLER://{controller}" if number == 1 else listener,
                "controller.listener.names": "CONTROLLER",
                "controller.quorum.voters": f"1@{controller}",
                "log.dirs": self.directory / f"data{number}",
                "auto.create.topics.enable": "false",
                "default.replication.factor": len(self.ids),
                "offsets.topic.replication.factor": len(self.ids),
                "offsets.topic.num.partitions": 2,
                "transaction.state.log.replication.factor": len(self.ids),
                "transaction.state.log.min.isr": 1,
                "transaction.state.log.num.partitions": 1,
                "log.cleaner.dedupe.buffer.size": 4 << 20,
                **(SECURITY if self.is_secured else {}),
                **(ENCRYPTION if self.uses_tls else {}),
            }
            path.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
            users = ["selfheal", "shop"] if self.uses_tls and number == 1 else []
            logins = [f"--add-scram={SCRAM}=[name={user},password={user}]" for user in users]
            run(*self.tool("kafka-storage", "format", "--cluster-id", self.cluster_id, "--config", path, *logins))
        log = path.with_suffix(".log")
        log.write_text("")
        self.brokers[number] = spawn(log, *self.tool("kafka-server-start", path))

    def await_brokers(self) -> None:
        logs = [self.directory / f"broker{number}.log" for number in self.brokers]
        wait_until(f"{self.name} serves", lambda: all("Kafka Server started" in log.read_text() for log in logs))

    def kill_broker(self, number: int) -> None:
        broker = self.brokers.pop(number)
        broker.kill()
        broker.wait()

    def lose_disks(self) -> None:
        """Makes the next start format a new cluster."""
        self.cluster_id = f"new{self.name}".ljust(22, "A")
        for number in self.ids:
            shutil.rmtree(self.directory / f"data{number}")
            (self.directory / f"broker{number}.properties").unlink()

    def cut_off(self, *, except_applications: bool) -> None:
        """Drops the packets of the datacenter's link in both directions."""
        commands = ["add table ip cut"]
        for hook, link, peer in (("input", "iifname", "saddr"), ("output", "oifname", "daddr")):
            exception = f"ip {peer} != {APPLICATIONS}" if except_applications else ""
            commands.append(f"add chain ip cut {hook} {{ type filter hook {hook} priority 0; }}")
            commands.append(f"add rule ip cut {hook} {link} eth0 {exception} drop")
        run(*self.network.enter, "nft", "; ".join(commands))

    def lose_mirror_host(self) -> None:
        """Kills the dedicated mirror, and drops the logins to its host until 'reconnect'."""
        os.kill(int((self.directory / "mirror_maker.pid").read_text()), signal.SIGKILL)
        (self.directory / "mirror_maker.pid").unlink()
        chain = "add chain ip cut input { type filter hook input priority 0; }"
        run(*self.network.enter, "nft", f"add table ip cut; {chain}; add rule ip cut input tcp dport 22 drop")

    def reconnect(self) -> None:
        run(*self.network.enter, "nft", "add table ip cut; delete table ip cut")

    def systemctl(self, verb: str) -> bool:
        words = ["env", f"HOME={self.directory}", str(HERE / "systemctl"), verb, "mirror_maker"]
        return subprocess.call([*self.network.enter, *words]) == 0

    def connect(self, path: str, body: str | None = None, method: str | None = None) -> Any:  # noqa: ANN401
        """Returns the answer of Connect's REST API, or None if the request fails."""
        url = f"http://{self.subnet}.9:8083/{path}"
        data = None if body is None else body.encode()
        request = urllib.request.Request(url, data, {"Content-Type": "application/json"}, method=method)
        try:
            with urllib.request.urlopen(request, timeout=30) as answer:
                return json.loads(answer.read() or "true")
        except OSError:
            return None

    def connector_states(self) -> list[str]:
        answers = (self.connect(f"connectors/{self.flow}-{name}/status") for name in CONNECTORS)
        return [answer["connector"]["state"] if answer else "UNKNOWN" for answer in answers]


class Site:
    """All servers of a case. The files are the shipped ones, with fewer brokers and the chosen policy."""

    def __init__(
        self,
        kafka: Path,
        *,
        uses_connect: bool,
        is_identity: bool,
        is_secured: bool,
        uses_tls: bool,
        brokers: tuple[int, int],
    ) -> None:
        self.kafka = kafka
        self.uses_connect = uses_connect
        self.is_identity = is_identity
        self._workers: dict[str, Process] = {}
        for host in (1, 2, 3, 5):
            run("ip", "address", "add", f"10.3.0.{host}/32", "dev", "lo")
        self.east = Datacenter("east", "10.1.0", brokers[0], kafka, is_secured=is_secured, uses_tls=uses_tls)
        self.west = Datacenter("west", "10.2.0", brokers[1], kafka, is_secured=is_secured, uses_tls=uses_tls)
        self.datacenters = (self.east, self.west)
        self.applications = Network("applications", "10.4.0", [1])

    def _create_certificate(self) -> None:
        names = ",".join(f"IP:{each.subnet}.{number}" for each in self.datacenters for number in each.ids)
        key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", "key.pem"]
        subject = ["-subj", "/CN=kafka", "-addext", f"subjectAltName={names}"]
        run("openssl", "req", "-x509", *key, *subject, "-out", "certificate.pem")
        Path("keystore.pem").write_text(Path("key.pem").read_text() + Path("certificate.pem").read_text())

    def start(self) -> None:
        if self.east.uses_tls:
            self._create_certificate()
        for datacenter in self.datacenters:
            for number in datacenter.ids:
                datacenter.start_broker(number)
        listeners = ["--listen-client-urls", ETCD, "--advertise-client-urls", ETCD]
        spawn(Path("etcd.log"), "etcd", "--data-dir", "etcd", *listeners, "--listen-peer-urls", "http://127.0.0.1:2380")
        self._start_sshds()
        for datacenter in self.datacenters:
            datacenter.await_brokers()

    def _start_sshds(self) -> None:
        for key in ("host_key", "user_key"):
            run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key)
        Path("known_hosts").write_text(f"10.* {Path('host_key.pub').read_text()}")
        lab = Path.cwd()
        hosts = {each.directory: each.network.enter for each in self.datacenters}
        hosts[lab] = []
        hosts[lab / "client"] = self.applications.enter
        (lab / "client").mkdir()
        for home, enter in hosts.items():
            options = [
                *("PidFile=none", "StrictModes=no", "UsePAM=no", f"AuthorizedKeysFile={lab}/user_key.pub"),
                f"SetEnv SHLVL=2 HOME={home} PATH={HERE}:{os.environ['PATH']}",
            ]
            words = ["/usr/sbin/sshd", "-D", "-e", "-f", "/dev/null", "-h", f"{lab}/host_key"]
            spawn(home / "sshd.log", *enter, *words, *(f"-o{option}" for option in options))

    def _shipped(self, name: str) -> str:
        text = (EXAMPLES / name).read_text()
        for datacenter in self.datacenters:
            text = re.sub(rf"({datacenter.subnet}\.\d:9092,?){{3}}", datacenter.servers, text)
        return text

    def start_mirror(self) -> None:
        """Sets up both mirror hosts as docs/kafka/mirroring.md describes, and starts the mirror into west."""
        if self.uses_connect:
            for datacenter in self.datacenters:
                self._start_worker(datacenter)
            for datacenter in self.datacenters:
                self._create_connectors(datacenter)
        else:
            for datacenter in self.datacenters:
                self._install_service(datacenter)
            require(self.west.systemctl("start"), "the mirror did not start")

    def _install_service(self, host: Datacenter) -> None:
        text = self._shipped(f"dedicated/{host.flow}.properties")
        if not self.is_identity:
            text = replace(text, "^(replication.policy.class)", r"#\1")
        topics = ["checkpoints.topic", "heartbeats.topic", "offset-syncs.topic"]
        topics += ["config.storage", "offset.storage", "status.storage"]
        text = replace(text, "^replication.factor = 3", f"replication.factor = {len(host.ids)}")
        text += "".join(f"{topic}.replication.factor = {len(host.ids)}\n" for topic in topics)
        (host.directory / "mirror.properties").write_text(text)
        unit = replace(self._shipped("dedicated/mirror_maker.service"), "/opt/kafka", str(self.kafka))
        (host.directory / "mirror_maker.service").write_text(replace(unit, "/etc/kafka", str(host.directory)))
        (host.directory / "environment").write_text(f"export {shlex.join(host.environment)}\n")

    def _start_worker(self, host: Datacenter) -> None:
        text = self._shipped(f"connect/{host.name}-worker.properties")
        for topic in ("config", "offset", "status"):
            text += f"{topic}.storage.replication.factor = {len(host.ids)}\n"
        path = host.directory / "worker.properties"
        path.write_text(text)
        self._workers[host.name] = spawn(host.directory / "mirror.log", *host.tool("connect-distributed", path))

    def rebuild_connect(self, host: Datacenter) -> None:
        """Replaces a worker whose cluster has lost the connectors."""
        self._workers[host.name].kill()
        self._workers[host.name].wait()
        self._start_worker(host)
        self._create_connectors(host)

    def _create_connectors(self, host: Datacenter) -> None:
        wait_until(f"Connect serves in {host.name}", lambda: host.connect("connectors") is not None)
        for name in CONNECTORS:
            text = self._shipped(f"connect/{host.flow}/{name}.json")
            if not self.is_identity:
                text = text.replace("IdentityReplicationPolicy", "DefaultReplicationPolicy")
            connector = json.loads(text)
            for prefix in ("", "checkpoints.topic.", "heartbeats.topic.", "offset-syncs.topic."):
                connector["config"][f"{prefix}replication.factor"] = str(len(host.ids))
            require(host.connect("connectors", json.dumps(connector)), f"Connect refused {connector['name']}")

    def mirror_runs(self, host: Datacenter) -> bool:
        if self.uses_connect:
            return host.connector_states() != ["STOPPED"] * len(CONNECTORS)
        return host.systemctl("is-active")

    def write_configuration(self, settings: dict[str, object], *, threshold: int, fences_brokers: bool) -> None:
        """Writes selfheal.yaml with further settings, short intervals, and votes that one user may cast for all."""
        text = self._shipped("selfheal.yaml")
        for datacenter in self.datacenters:
            text = replace(text, rf"^.*name: {datacenter.name}[{len(datacenter.ids) + 1}-3],.*\n", "")
        if self.uses_connect:
            text = replace(text, "#labels:", "labels:")
        if not self.is_identity:
            text = replace(text, "mirror_policy:", "#mirror_policy:")
        if not self.east.is_secured:
            text = replace(text, r"^.*roles: \[test_client\].*\n", "")
        lab = Path.cwd()
        if self.east.uses_tls:
            text = replace(text, ", id: ", ", port: 9095, id: ")
            sasl = f'mechanism: {SCRAM}, user: selfheal, password: "${{file:{lab}/password}}"'
            Path("password").touch(0o600)
            Path("password").write_text("selfheal")
            text += f"kafka: {{ tls: {{ ca_file: {lab}/certificate.pem }}, sasl: {{ {sasl} }} }}\n"
        (lab / "rules").mkdir()
        lines = "".join(f"  {key}: {value}\n" for key, value in settings.items())
        text = replace(text, "^settings:\n", f"settings:\n  fence_directory: {lab}/rules\n{lines}")
        text = replace(text, "detection_threshold: 300", f"detection_threshold: {threshold}")
        text = replace(text, "fence_brokers: true", f"fence_brokers: {json.dumps(fences_brokers)}")
        login = f"user: {getpass.getuser()}, identity_file: {lab}/user_key, known_hosts: {lab}/known_hosts"
        text = replace(text, "^ssh: .*", f"ssh: {{ {login} }}")
        text = replace(text, "kind: console", "kind: file, path: notices")
        text = replace(text, "^watch: {", "watch: { report_after: 5s,")
        text += "security: { speak_for_others: true }\nmonitoring: { interval: 3s, timeout: 2s }\n"
        Path("selfheal.yaml").write_text(text)
        Path("notices").touch()


def coordinator_key(name: str) -> str:
    return run("etcdctl", "--endpoints", ETCD, "get", "--print-value-only", f"selfheal/failover/{name}").strip()
