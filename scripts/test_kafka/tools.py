"""The cases that run Kafka's tools in each of their places."""

import json

from host_lab.distribution import HOME
from host_lab.setup import COMMAND_CONFIG
from host_lab.support import wait_for_kafka

from .case import Case, expect


def _restore_leader(case: Case, topic: str) -> None:
    lab = case.lab
    lab.create_topic(topic, [1, 2])
    lab.reassign(topic, [[2, 1]], "--execute")
    wait_for_kafka("kafka2 is preferred", lambda: all(v.first_partition(topic).replicas[0] == 2 for v in lab.views()))
    case.run("restore_preferred_leaders", "succeeded")
    expect("the leader", lab.views()[1].first_partition(topic).leader, 2)
    expect("a deprecated option", "deprecated" in (case.directory / "run1.log").read_text(), False)


def leaders(case: Case) -> None:
    _restore_leader(case, "led")


def leaders_without_ssh(case: Case) -> None:
    """As for a managed cluster, the configuration has only the brokers' addresses."""
    sections = json.loads(case.configuration.read_text())
    del sections["ssh"], sections["services"], sections["cluster"]["nodes"]
    host = case.lab.site.hosts["kafka1"]
    properties = host.path(COMMAND_CONFIG) if case.lab.setup.has_sasl else "/dev/null"
    sections["settings"] = {"kafka_bin": f"{host.path(HOME)}/bin", "command_config": str(properties)}
    case.configuration.write_text(json.dumps(sections))
    _restore_leader(case, "managed")
