"""Creates the project with 'selfheal init --kafka', and adds the site's values and shortened waits beside it."""

import json
import re
from pathlib import Path

from host_lab import access
from host_lab.cluster import TOPIC, Cluster
from host_lab.setup import COMMAND_CONFIG
from host_lab.support import run

from .timers import SHORTENED, Timers

# Only cooldowns, the windows of rate limits, the hour, and waits of five minutes or more are shortened, for all faults
# alike. docs/kafka-fault-tests.md repeats these values.
HOUR = f"{SHORTENED.hour}s"
COOLDOWN = "30s"
WATCH: dict[str, object] = {
    "cooldown": COOLDOWN,
    "brake": {"within": HOUR},
    "flap": {"within": HOUR},
    "limit": {"within": HOUR},
    "touch": {"together": {"within": HOUR}},
    "page_after": f"{SHORTENED.page_after}s",
}
WAITS: dict[str, dict[str, object]] = {
    "under_replicated_partitions": {"lagging_for": "1m"},
    "consumer_lag": {"lagging_for": "30s"},
    "restore_preferred_leaders": {"displaced_for": "90s"},
    "clear_reassignment": {"stalled_for": "30s", "throttled_for": "45s"},
    "abort_hanging_transaction": {"hanging_for": "10s"},
}
CONSUMERS_MONITOR = {
    "name": "consumers",
    "roles": ["kafka_broker"],
    "kafka": {"ask": ["lag"]},
    "interval": "30s",
    "timeout": "20s",
    "symptoms": {"lagging_group": "result.lag_seconds > 60 ? result.lag_group : ''"},
}
# A site that lets Selfheal propose to delete records.
DELETABLE: dict[str, dict[str, object]] = {"broker_disk_full": {"topic": TOPIC, "keep": "1m"}}


def _copy_runbooks(binary: Path, names: list[str], directory: Path, replacements: Path | None) -> None:
    """Copies the runbooks with their tests, and shortens the cooldowns and rate limits of their triggers."""
    for name in names:
        run(binary, "library", "copy", name, "--folder", directory)
    for path in replacements.glob("*.yaml") if replacements else ():
        (directory / path.name).write_text(path.read_text())
    for path in (directory / f"{name}.yaml" for name in names):
        text = re.sub(r"^( +cooldown: )\w+", rf"\g<1>{COOLDOWN}", path.read_text(), flags=re.MULTILINE)
        path.write_text(re.sub(r"^( +limit: \d+ per )\w+", rf"\g<1>{HOUR}", text, flags=re.MULTILINE))


def create(
    binary: Path, lab: Cluster, directory: Path, connect: str | None, runbooks: Path | None, timers: Timers
) -> Path:
    """Returns the configuration file. Projects in the same parent directory share their store."""
    access.init(binary, lab, directory, *(["--connect", connect] if connect else []))
    written = (directory / "kafka.yaml").read_text()
    watched = re.findall(r"builtin:(\w+)", written.partition("manual:")[0])
    watch: dict[str, object] = {"unattended_repairs": True}
    site, defaults = dict(access.SCRIPTED), DELETABLE
    if timers == SHORTENED:
        _copy_runbooks(binary, watched, directory / "runbooks", runbooks)
        watch |= WATCH | {"runbooks": [f"runbooks/{name}.yaml" for name in watched]}
        monitors = re.findall(r"monitors: \[(.*)\]", written)[0].split(", ")
        site["monitoring"], defaults = {"monitors": [*monitors, CONSUMERS_MONITOR]}, WAITS | DELETABLE
    brokers = [{"name": f"kafka{broker}", "ports": {"clients": lab.setup.client_port}} for broker in lab.brokers]
    site |= {
        "include": ["selfheal.yaml"],
        "store": {"folder": str(directory.parent / "store")},
        "cluster": {"kafka_brokers": brokers, "nodes": [access.CONSUMER]},
        "defaults": {name: values for name, values in defaults.items() if name in watched},
        "watch": watch,
    }
    if lab.setup.is_secure:
        site["settings"] = {"command_config": COMMAND_CONFIG}
    path = directory / "site.yaml"
    path.write_text(json.dumps(site, indent=2))
    return path
