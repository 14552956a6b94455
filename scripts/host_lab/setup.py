"""The shape of a lab's Kafka cluster, and the settings of its servers."""

import base64
from dataclasses import dataclass, field

from .support import properties
from .wire import CONTROLLER_PORT, PORT

MODES = ("zookeeper", "kraft", "combined")
REPLICATION_PORT, SASL_PORT, ADMIN_PORT, ZOOKEEPER_PORT = 9091, 9094, 9095, 2181
# The paths as a server sees them. None is a default of Selfheal.
DATA = "/data/kafka"
METADATA = f"{DATA}/metadata"
CONFIG = "/etc/kafka"
SERVER_CONFIG = f"{CONFIG}/server.properties"
COMMAND_CONFIG = f"{CONFIG}/admin.properties"
ZOOKEEPER_DATA = "/data/zookeeper"

PASSWORD = "lab-password"
LOGIN_MODULE = "org.apache.kafka.common.security.plain.PlainLoginModule required"
SASL_CLIENT: dict[str, object] = {
    "security.protocol": "SASL_PLAINTEXT",
    "sasl.mechanism": "PLAIN",
    "sasl.jaas.config": f'{LOGIN_MODULE} username="selfheal" password="{PASSWORD}";',
}

SCRAM = "SCRAM-SHA-512"
BROKER_USER = "broker"
TRUSTSTORE, KEYSTORE, REPLICATION_KEYSTORE = (f"{CONFIG}/{name}.pem" for name in ("ca", "keystore", "replication"))
TRUST: dict[str, object] = {"ssl.truststore.type": "PEM", "ssl.truststore.location": TRUSTSTORE}


def _scram_login(user: str, password: str) -> str:
    return f'org.apache.kafka.common.security.scram.ScramLoginModule required username="{user}" password="{password}";'


def scram_client(user: str, password: str) -> dict[str, object]:
    login = _scram_login(user, password)
    return TRUST | {"security.protocol": "SASL_SSL", "sasl.mechanism": SCRAM, "sasl.jaas.config": login}


def kafka_uuid(name: str) -> str:
    return base64.urlsafe_b64encode(name.encode().ljust(16, b".")).decode().rstrip("=")


CLUSTER_ID = kafka_uuid("lab")


@dataclass(frozen=True)
class Setup:
    mode: str
    brokers: int = 3
    min_isr: int = 2
    log_directories: int = 2
    disk_mebibytes: int = 128
    # A third listener. Its user 'selfheal' may do everything, and its user 'guest' has no ACLs.
    has_sasl: bool = False
    # In place of has_sasl: SCRAM over TLS with ACLs for replication, the third listener and the admin listener. The
    # clients use the third. The quorum stays plain, and so does PORT, on which the script administers and judges.
    is_secure: bool = False
    # A further listener, so that Selfheal need not share one with the clients.
    has_admin_listener: bool = False
    in_containers: bool = False
    # The hosts on which systemd or Podman restarts a server that has failed.
    restarting: tuple[str, ...] = ()
    settings: dict[str, object] = field(default_factory=dict)

    @property
    def voters(self) -> dict[str, int]:
        """The id of each ZooKeeper member or controller, by host."""
        prefix, base = {"zookeeper": ("zk", 0), "kraft": ("controller", 100), "combined": ("kafka", 0)}[self.mode]
        return {f"{prefix}{number}": base + number for number in (1, 2, 3)}

    @property
    def client_port(self) -> int:
        return SASL_PORT if self.is_secure else PORT

    @property
    def log_paths(self) -> list[str]:
        return [f"{DATA}/{number + 1}" for number in range(self.log_directories)]

    def zookeeper_properties(self) -> str:
        return properties(
            {
                "tickTime": 2000,
                "initLimit": 10,
                "syncLimit": 5,
                "dataDir": ZOOKEEPER_DATA,
                "clientPort": ZOOKEEPER_PORT,
                "4lw.commands.whitelist": "srvr,mntr,ruok,conf,isro,stat",
                "admin.enableServer": "false",
                **{f"server.{number}": f"{name}:2888:3888" for name, number in self.voters.items()},
            }
        )

    def server_properties(self, host: str, number: int, *, is_broker: bool, is_dynamic: bool) -> str:
        """Timeouts keep Kafka's defaults, because the runbooks depend on them. Only retention is checked more often."""
        ports = {"REPLICATION": REPLICATION_PORT, "CLIENT": PORT} if is_broker else {}
        ports |= {"SASL": SASL_PORT} if is_broker and (self.has_sasl or self.is_secure) else {}
        ports |= {"ADMIN": ADMIN_PORT} if is_broker and self.has_admin_listener else {}
        advertised = ",".join(f"{name}://{host}:{port}" for name, port in ports.items())
        ports |= {"CONTROLLER": CONTROLLER_PORT} if host in self.voters else {}
        inner, sasl = ("SASL_SSL", "SASL_SSL") if self.is_secure else ("PLAINTEXT", "SASL_PLAINTEXT")
        protocols = f"REPLICATION:{inner},CLIENT:PLAINTEXT,CONTROLLER:PLAINTEXT,ADMIN:{inner},SASL:{sasl}"
        values: dict[str, object] = {
            "listeners": ",".join(f"{name}://{host}:{port}" for name, port in ports.items()),
            "listener.security.protocol.map": protocols,
            "log.dirs": ",".join(self.log_paths) if is_broker else METADATA,
            "min.insync.replicas": self.min_isr,
            "default.replication.factor": 3,
            "num.network.threads": 2,
        }
        if self.mode == "zookeeper":
            members = ",".join(f"{name}:{ZOOKEEPER_PORT}" for name in self.voters)
            values |= {"broker.id": number, "zookeeper.connect": members}
        else:
            roles = ["broker"] * is_broker + ["controller"] * (host in self.voters)
            values |= {"node.id": number, "process.roles": ",".join(roles)} | self._quorum(is_dynamic)
        if is_broker:
            values |= {
                "advertised.listeners": advertised,
                "inter.broker.listener.name": "REPLICATION",
                "auto.create.topics.enable": "false",
                "offsets.topic.num.partitions": 3,
                "group.initial.rebalance.delay.ms": 0,
                "log.cleaner.dedupe.buffer.size": 2 << 20,
                "log.retention.check.interval.ms": 5000,
                "log.segment.delete.delay.ms": 1000,
            }
        security = self._scram() if self.is_secure else self._plain_login() if self.has_sasl else {}
        return properties(values | security | self.settings)

    def _quorum(self, is_dynamic: bool) -> dict[str, object]:
        voters = (("" if is_dynamic else f"{n}@") + f"{name}:{CONTROLLER_PORT}" for name, n in self.voters.items())
        return {
            f"controller.quorum.{'bootstrap.servers' if is_dynamic else 'voters'}": ",".join(voters),
            "controller.listener.names": "CONTROLLER",
            "metadata.log.dir": METADATA,
        }

    def _scram(self) -> dict[str, object]:
        logins = (f"listener.name.{name}.{SCRAM.lower()}.sasl.jaas.config" for name in ("replication", "sasl", "admin"))
        return {
            **self._authorizer(BROKER_USER),
            **TRUST,
            **dict.fromkeys(logins, _scram_login(BROKER_USER, PASSWORD)),
            "sasl.enabled.mechanisms": SCRAM,
            "sasl.mechanism.inter.broker.protocol": SCRAM,
            "ssl.keystore.type": "PEM",
            "ssl.keystore.location": KEYSTORE,
            "listener.name.replication.ssl.keystore.location": REPLICATION_KEYSTORE,
        }

    def _plain_login(self) -> dict[str, object]:
        users = f'user_selfheal="{PASSWORD}" user_guest="{PASSWORD}"'
        return {
            "sasl.enabled.mechanisms": "PLAIN",
            "listener.name.sasl.plain.sasl.jaas.config": f"{LOGIN_MODULE} {users};",
            **self._authorizer("selfheal"),
        }

    def _authorizer(self, super_user: str) -> dict[str, object]:
        kraft = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
        return {
            "authorizer.class.name": "kafka.security.authorizer.AclAuthorizer" if self.mode == "zookeeper" else kraft,
            "super.users": f"User:ANONYMOUS;User:{super_user}",
        }

    def format_arguments(self, host: str, *, is_dynamic: bool) -> list[str]:
        words = ["format", f"--cluster-id={CLUSTER_ID}", f"--config={SERVER_CONFIG}"]
        if self.is_secure:
            words.append(f"--add-scram={SCRAM}=[name={BROKER_USER},password={PASSWORD}]")
        if not is_dynamic:
            return words
        voters = ",".join(f"{n}@{name}:{CONTROLLER_PORT}:{kafka_uuid(name)}" for name, n in self.voters.items())
        return [*words, f"--initial-controllers={voters}" if host in self.voters else "--no-initial-controllers"]
