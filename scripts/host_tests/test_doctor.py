"""Tests 'doctor' and 'init --kafka' against a host with systemd and sudo."""

import json
import socket
from typing import Any

from deploy_tests.support import SELFHEAL, run

from .support import HostCase

TOOLS = ("topics", "configs", "storage", "reassign-partitions", "metadata-quorum")


class DoctorTests(HostCase):
    def doctor(self, status: int) -> dict[str, Any]:
        return dict(json.JSONDecoder().raw_decode(self.selfheal("doctor", "--format=json", status=status))[0])

    def assert_findings(self, report: dict[str, Any], grade: str, *expected: str) -> None:
        found = [each["says"] for each in report["findings"] if each["grade"] == grade and each["subject"][-1] == "1"]
        self.assertEqual(len(found), len(expected), found)
        for text, part in zip(found, expected, strict=True):
            self.assertIn(part, text)

    def start_broker(self) -> None:
        """Starts a unit whose process looks like Kafka's JVM, and a stand-in that answers at the host's address."""
        data, metadata = self.directory / "data", "version=1\nnode.id=1\ncluster.id=test\n"
        self.write("data/meta.properties", metadata)
        self.host.shell('install -d -m 750 -o kafka "$1"; printf %s "$2" >"$1/meta.properties"', str(data), metadata)
        self.host.write("/etc/broker.properties", "node.id=1\n")
        self.host.write("/opt/java", "#!/bin/sh\nsleep infinity\n", 0o755)
        for tool in TOOLS:
            self.host.write(f"/opt/dist/bin/kafka-{tool}", '#!/bin/sh\necho "$0 $*" >>/tmp/calls\n', 0o755)
        jar = f"/opt/dist/bin/../libs/{self.directory.name}.jar"
        command = f"/opt/java -cp {jar} kafka.Kafka /etc/broker.properties"
        self.host.add_unit("broker", f"[Service]\nType=exec\nUser=kafka\nExecStart={command}\n")
        self.host.run("systemctl", "start", "broker")
        address = self.host.address
        (self.directory / "hall").mkdir()
        broker = self.start(
            "broker.log",
            *("nsenter", "--net", f"--target={run('pgrep', '--oldest', '--full', jar).strip()}"),
            *(SELFHEAL, "lab", "stand-in", f"--listen={address}:9092", "--id=1", "--cluster=test", "--hall=hall"),
            *(f"--broker=1={address}:9092", f"--voter=1={address}:9093", f"--log-dir={data}"),
        )

        def listens() -> bool:
            with socket.socket() as connection:
                return connection.connect_ex((address, 9092)) == 0

        self.wait_for(broker, "broker.log", "the broker listens", listens)

    def test_a_missing_manual_runbook_is_a_finding(self) -> None:
        self.configure("systemctl")
        self.write("selfheal.yaml", json.loads(self.read("selfheal.yaml")) | {"watch": {"manual": ["typo.yaml"]}})
        wrong = [each["says"] for each in self.doctor(status=1)["findings"] if each["grade"] == "wrong"]
        self.assertIn("typo.yaml", " ".join(wrong))

    def test_init_and_the_printed_fixes_make_the_runbooks_work(self) -> None:
        self.start_broker()
        process = self.host.unit_property("broker", "MainPID")
        key = self.site.ssh_settings()["identity_file"]
        init = ("init", "--kafka=web1:9092", "--ssh-user=selfheal", f"--ssh-key={key}")
        self.assertIn("SHA256:", self.selfheal(*init, status=1))
        self.assertEqual(self.read("selfheal.yaml") + self.read("known_hosts"), "")
        self.selfheal(*init, "--pin-new-keys")
        site = self.read("selfheal.yaml")
        self.assertIn("kafka: { systemctl: broker, sudo: true }\n", site)
        self.assertEqual(self.host.run("journalctl", "--quiet", "--identifier=sudo"), "")
        # The stand-in knows no transactions.
        own = "{ name: own, kafka: { ask: [metadata] }, symptoms: { hanging_transaction: 'false' } }"
        self.write("kafka.yaml", self.read("kafka.yaml").replace("[kafka_cluster]", f"[kafka_cluster, {own}]"))
        # Two runbooks call every check, and take less time than all.
        watched = "watch:\n  runbooks: [builtin:replace_broker_disk]\n  manual: [builtin:drain_broker]\n"
        site = site.replace("watch:\n", watched)
        self.write("selfheal.yaml", site)

        report = self.doctor(status=1)
        self.assert_findings(report, "wrong", "'kafka' cannot be controlled", "cannot become 'kafka'")
        self.assert_findings(report, "unknown", "Kafka's tools")
        text = self.selfheal("doctor", status=1)
        self.host.set_sudoers(text.split("sudoers.d/selfheal':\n")[1].split("\n\n")[0])
        (command,) = self.doctor(status=1)["hosts"][0]["commands"]
        self.host.shell(command)
        self.assertEqual([each["grade"] for each in self.doctor(status=0)["runbooks"]], ["fine", "fine"])
        self.selfheal("exec", "--node=kafka1", "--effect=changes", "--", "sh", "-c", 'mkdir "$BECOME_STATE_DIR"')
        self.assertTrue(self.host.path("/var/lib/selfheal-kafka/.state").is_dir())

        self.host.run("chmod", "550", str(self.directory / "data"))
        for old, new in (("/opt/dist", "/opt/none"), ("/etc/broker", "/etc/none"), (": broker,", ": none,")):
            site = site.replace(old, new)
        self.write("selfheal.yaml", site)
        report = self.doctor(status=1)
        self.assert_findings(report, "wrong", "was not found", "mode 550", "/opt/none/bin", "/etc/none.properties")
        self.assertEqual(self.host.unit_property("broker", "MainPID"), process)
        self.assertEqual({line.split()[-1] for line in self.host.run("cat", "/tmp/calls").splitlines()}, {"--list"})

    def test_needs_come_from_the_steps_that_can_run(self) -> None:
        def command(program: str) -> dict[str, object]:
            return {"run": {"targets": "parameters.node", "command": [program], "effect": "reads"}}

        parameters = {"node": {"type": "node", "role": "web"}}
        self.write("inner.yaml", {"runbook": "inner", "parameters": parameters, "steps": [command("called")]})
        steps = [
            command("skipped") | {"when": "settings.fast"},
            {"if": "settings.fast", "then": [command("not-taken")], "else": [command("taken")]},
            {"call": {"runbook": "inner", "with": {"node": "parameters.node"}}},
            {"file": {"targets": "parameters.node", "path": "/etc/motd", "content": "text"}},
            command("later"),
        ]
        settings = {"fast": {"type": "bool", "default": False}}
        self.write("job.yaml", {"runbook": "job", "parameters": parameters, "settings": settings, "steps": steps})
        self.configure("systemctl")
        self.write("selfheal.yaml", json.loads(self.read("selfheal.yaml")) | {"watch": {"manual": ["job.yaml"]}})
        self.selfheal("check", "job.yaml")
        report = self.doctor(status=1)
        self.assert_findings(report, "wrong", "'called'", "'taken'", "cannot write /etc/motd")
        self.assert_findings(report, "unknown", "'later', unless an earlier step")
        self.assertEqual(report["runbooks"], [{"runbook": "job", "grade": "wrong"}])

    def test_zookeeper_mode_needs_no_tool_or_file_of_kraft(self) -> None:
        cluster = {
            "kafka_brokers": [{"name": "kafka1", "host": "web1", "id": 1}],
            "zookeeper_nodes": [{"name": "zk", "host": "web1", "id": 1}],
        }
        site = {"cluster": cluster, "ssh": self.site.ssh_settings(), "services": {"kafka": "systemctl"}}
        self.write("selfheal.yaml", site | {"watch": {"manual": ["builtin:replace_broker_disk"]}})
        self.assert_findings(self.doctor(status=1), "wrong", "the service 'kafka' was not found")
