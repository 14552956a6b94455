"""Creates the project with 'selfheal init --kafka', and adds the site's values in files beside it."""

import getpass
import json
import re
from pathlib import Path

from . import wire
from .lab import BROKERS, GROUP, Lab
from .support import Failure, run

# Everything that the day shortens, for all faults alike. docs/kafka/incidents.md repeats these values.
SHORTENED: dict[str, dict[str, object]] = {
    "restart_service": {"settle_time": "5s"},
    "cascade_failure": {"settle_time": "5s", "inter_recovery_delay": "5s"},
    "zookeeper_quorum_loss": {"settle_time": "5s"},
    "kraft_quorum_loss": {"settle_time": "5s"},
    "under_replicated_partitions": {"lagging_for": "45s", "patience": "10s"},
    "consumer_lag": {"lagging_for": "20s", "window": "10s"},
    "recover_offline_partitions": {"offline_for": "30s"},
    "restore_preferred_leaders": {"displaced_for": "1m"},
    "clear_reassignment": {"stalled_for": "30s", "throttled_for": "45s", "window": "10s"},
    "abort_hanging_transaction": {"hanging_for": "10s"},
    "restart_connect_tasks": {"failed_for": "20s", "settle_time": "5s"},
}
# The lag above which the monitor 'consumers' reports a group.
LAG_SECONDS = 30

# In the order in which they vote.
APPROVERS = {"lin": ["sre"], "dana": ["kafka_owner"], "ada": ["sre", "kafka_owner"]}


def _monitors_with_lag_threshold(generated: str) -> str:
    """Returns init's monitors with another threshold. A later layer can only replace the whole list."""
    section = re.search(r"^monitoring:.*\n(?:[ #].*\n|\n)+", generated, re.MULTILINE)
    text, count = re.subn(r"lag_seconds > \d+", f"lag_seconds > {LAG_SECONDS}", section[0] if section else "")
    if count != 1:
        raise Failure("the monitors that 'selfheal init --kafka' wrote have no threshold for 'lag_seconds'")
    return text


def create(lab: Lab, directory: Path, connect: str | None, runbooks: Path | None) -> Path:
    """Returns the configuration file. The files in 'runbooks' replace the built-in runbooks of the same names."""
    options = ["--connect", connect] if connect else []
    run(lab.binary, "init", "--kafka", f"{lab.broker_address(1)}:{wire.PORT}", *options, directory)
    generated = (directory / "kafka.yaml").read_text()
    (directory / "lag.yaml").write_text(_monitors_with_lag_threshold(generated))

    def service(name: str, **others: None) -> dict[str, object]:
        verbs = ("start", "stop", "restart", "status", "logs")
        commands: dict[str, object] = {verb: [str(lab.directory / "bin/service"), name, verb] for verb in verbs}
        return commands | others

    is_kraft = lab.mode == "kraft"
    servers = ("kafka", "kafka_controller" if is_kraft else "zookeeper")
    defaults = {name: dict(values) for name, values in SHORTENED.items() if f"builtin:{name}" in generated}
    quorum_loss = defaults[f"{lab.mode}_quorum_loss"]
    quorum_loss["backup_folder"] = str(directory / "backups")
    if is_kraft:
        # A login to a lab host starts in the directory of that host.
        quorum_loss["metadata_folder"] = "metadata"
    consumer = {"name": "client1", "host": lab.address(31), "roles": ["consumer"], "labels": {"group": GROUP}}
    watch: dict[str, object] = {}
    if runbooks:
        watched = re.findall(r"builtin:(\w+)", generated.partition("manual:")[0])
        copies = {name: runbooks / f"{name}.yaml" for name in watched}
        watch["runbooks"] = [str(path) if path.exists() else f"builtin:{name}" for name, path in copies.items()]
    site = {
        "include": ["selfheal.yaml", "lag.yaml"],
        "ssh": {
            "user": getpass.getuser(),
            "port": 2222,
            "identity_file": str(lab.directory / "id_ed25519"),
            "known_hosts": str(lab.directory / "known_hosts"),
        },
        "cluster": {
            "kafka_brokers": {f"kafka{n}": {"labels": {"server_config": str(lab.server_config(n))}} for n in BROKERS},
            "nodes": [consumer],
        },
        "services": {
            **{name: service(name, systemctl=None) for name in servers},
            "consumer": service("consumer"),
        },
        "people": [{"name": name, "roles": roles} for name, roles in APPROVERS.items()],
        "security": {"speak_for_others": True},
        "notifications": {"channels": {"oncall": {"kind": "file", "path": "notices.jsonl"}}},
        "store": {"folder": "store"},
        "settings": {"kafka_bin": str(lab.kafka / "bin")},
        "defaults": defaults,
        "watch": watch,
    }
    path = directory / "site.yaml"
    path.write_text(json.dumps(site, indent=2))
    return path
