"""Creates the project with 'selfheal init --kafka', and adds the site's values in files beside it."""

import json
import re
from pathlib import Path

from host_lab import access
from host_lab.cluster import Cluster
from host_lab.support import Failure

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


def _monitors_with_lag_threshold(generated: str) -> str:
    """Returns init's monitors with another threshold. A later layer can only replace the whole list."""
    section = re.search(r"^monitoring:.*\n(?:[ #].*\n|\n)+", generated, re.MULTILINE)
    text, count = re.subn(r"lag_seconds > \d+", f"lag_seconds > {LAG_SECONDS}", section[0] if section else "")
    if count != 1:
        raise Failure("the monitors that 'selfheal init --kafka' wrote have no threshold for 'lag_seconds'")
    return text


def create(binary: Path, lab: Cluster, directory: Path, connect: str | None, runbooks: Path | None) -> Path:
    """Returns the configuration file. The files in 'runbooks' replace the built-in runbooks of the same names."""
    options = ["--connect", connect] if connect else []
    access.init(binary, lab, directory, *options)
    generated = (directory / "kafka.yaml").read_text()
    (directory / "lag.yaml").write_text(_monitors_with_lag_threshold(generated))

    defaults = {name: dict(values) for name, values in SHORTENED.items() if f"builtin:{name}" in generated}
    watch: dict[str, object] = {}
    if runbooks:
        watched = re.findall(r"builtin:(\w+)", generated.partition("manual:")[0])
        copies = {name: runbooks / f"{name}.yaml" for name in watched}
        watch["runbooks"] = [str(path) if path.exists() else f"builtin:{name}" for name, path in copies.items()]
    site = access.SCRIPTED | {
        "include": ["selfheal.yaml", "lag.yaml"],
        "cluster": {"nodes": [access.CONSUMER]},
        "defaults": defaults,
        "watch": watch,
    }
    path = directory / "site.yaml"
    path.write_text(json.dumps(site, indent=2))
    return path
