"""Gives Selfheal access to a lab's cluster: the login's rights, and a configuration."""

from pathlib import Path

from . import wire
from .cluster import CLIENT_HOST, GROUP, Cluster
from .distribution import BIN
from .root import LOGIN
from .services import OWNER
from .setup import (
    ADMIN_PORT,
    COMMAND_CONFIG,
    METADATA,
    PASSWORD,
    SASL_PORT,
    SCRAM,
    SERVER_CONFIG,
    ZOOKEEPER_DATA,
    scram_client,
)
from .support import properties, run

# The default of the runbooks that take backups.
BACKUPS = "/var/backups/selfheal"
# The owner of the data has no home directory.
BECOME = {"user": OWNER, "receipts": f"/var/lib/selfheal-{OWNER}"}
# In the order in which they vote.
APPROVERS = {"lin": ["sre"], "dana": ["kafka_owner"], "ada": ["sre", "kafka_owner"]}
CONSUMER = {"name": CLIENT_HOST, "host": CLIENT_HOST, "roles": ["consumer"], "labels": {"group": GROUP}}
# The settings with which a script reads the notifications and casts the votes.
SCRIPTED: dict[str, object] = {
    "people": [{"name": name, "roles": roles} for name, roles in APPROVERS.items()],
    "security": {"speak_for_others": True},
    "notifications": {"channels": {"oncall": {"kind": "file", "path": "notices.jsonl"}}},
    "store": {"folder": "store"},
}
KAFKA_USER = "selfheal"
TRANSACTIONAL_TOPIC = "ledger"
# Selfheal's ACLs in a secure cluster. Add only those that the manual lists, so that a gap in the manual shows.
ACLS = (
    # docs/kafka/kafka.md
    "--operation Describe --operation DescribeConfigs --topic * --cluster",
    "--operation Describe --group * --transactional-id *",
    f"--operation Read --topic {TRANSACTIONAL_TOPIC}",
    "--operation Alter --operation ClusterAction --cluster",
    "--operation AlterConfigs --topic * --cluster",
    # docs/language/probe.md
    "--operation Write --operation Read --operation Create --topic selfheal-canary",
)


def password_file(cluster: Cluster) -> Path:
    return cluster.site.directory / "password"


def store_password(cluster: Cluster, password: str) -> None:
    """Writes Selfheal's SCRAM password for the daemon, and for the tools on the brokers."""
    password_file(cluster).touch(0o600)
    password_file(cluster).write_text(password)
    for name in map(cluster.broker_address, cluster.brokers):
        cluster.servers[name].path(COMMAND_CONFIG).write_text(properties(scram_client(KAFKA_USER, password)))


def grant(cluster: Cluster) -> None:
    """Lets the login control the services, read the journal, and act as the owner of the data."""
    as_root = "ALL" if cluster.setup.in_containers else "/usr/bin/systemctl"
    for host in cluster.site.hosts.values():
        host.set_sudoers(f"{LOGIN} ALL=(root) NOPASSWD: {as_root}", f"{LOGIN} ALL=({OWNER}) NOPASSWD: ALL")
        host.run("usermod", "--append", "--groups=systemd-journal", LOGIN)
        host.run("install", "--directory", "--mode=700", f"--owner={OWNER}", BACKUPS, BECOME["receipts"])
    if cluster.setup.is_secure:
        cluster.set_password(KAFKA_USER, PASSWORD)
        store_password(cluster, PASSWORD)
        for acl in ACLS:
            cluster.allow(KAFKA_USER, *acl.split())


def init(binary: Path, cluster: Cluster, directory: Path, *options: str) -> str:
    """Writes a project with 'selfheal init --kafka', and returns the command's output."""
    site = cluster.site
    login = ["--ssh-user", LOGIN, "--ssh-key", str(site.identity), "--known-hosts", str(site.known_hosts)]
    port = ADMIN_PORT if cluster.setup.has_admin_listener else cluster.setup.client_port
    if cluster.setup.is_secure:
        login += ["--ca-file", str(cluster.authority.certificate), "--sasl", SCRAM, "--user", KAFKA_USER]
        login += ["--password-file", str(password_file(cluster))]
    return run(binary, "init", directory, "--kafka", f"{cluster.broker_address(1)}:{port}", *login, *options)


def _nodes(cluster: Cluster, port: int) -> dict[str, object]:
    setup = cluster.setup

    def node(name: str, number: int, **values: object) -> dict[str, object]:
        return {"name": name, "host": name, "id": number, **values}

    labels = {"log_dirs": ",".join(setup.log_paths)} | ({} if setup.mode == "zookeeper" else {"metadata_dir": METADATA})
    brokers = [node(f"kafka{n}", n, port=port, labels=labels) for n in cluster.brokers]
    lists: dict[str, object] = {"kafka_brokers": brokers, "nodes": [CONSUMER]}
    if setup.mode == "zookeeper":
        lists["zookeeper_nodes"] = [node(*each, data_dir=ZOOKEEPER_DATA) for each in setup.voters.items()]
    elif setup.mode == "kraft":
        lists["kraft_controllers"] = [node(*each, port=wire.CONTROLLER_PORT) for each in setup.voters.items()]
    else:
        for broker in brokers[: len(setup.voters)]:
            broker["controller_port"] = wire.CONTROLLER_PORT
    return lists


def configuration(cluster: Cluster) -> dict[str, object]:
    """Returns a configuration for manual runs, with the rights of grant(). It uses SASL if the cluster has it."""
    setup = cluster.setup
    port = SASL_PORT if setup.has_sasl else wire.PORT
    bootstrap = cluster.bootstrap.replace(f":{wire.PORT}", f":{port}")
    settings = {"kafka_bin": BIN, "server_config": SERVER_CONFIG, "bootstrap": bootstrap}
    services = (*cluster.servers.values(), cluster.clients["consumer"])
    become: dict[str, object] = {} if setup.in_containers else {"become": BECOME}
    identity: dict[str, object] = {"name": "lab", "id": cluster.metadata().cluster_id}
    sections = SCRIPTED | {
        "cluster": identity | _nodes(cluster, port),
        "ssh": cluster.site.ssh_settings() | become,
        "services": {each.name.replace("-", "_"): {each.manager: each.name, "sudo": True} for each in services},
        "monitoring": {"interval": "2s", "timeout": "1500ms"},
        "watch": {"channels": ["oncall"], "ask": {"from": ["role:sre"]}},
        "settings": settings,
        "defaults": {"kraft_quorum_loss": {"metadata_folder": METADATA}},
    }
    if setup.has_sasl:
        password = password_file(cluster)
        password.touch(0o600)
        password.write_text(PASSWORD)
        settings["command_config"] = COMMAND_CONFIG
        login = {"mechanism": "PLAIN", "user": "selfheal", "password": f"${{file:{password}}}"}
        sections["kafka"] = {"sasl": login | {"allow_unencrypted": True}, "controllers": {}}
    return sections
