"""Steps with 'uses' on a host, in a real container and on the engine's machine. The tools record their calls."""

import json
import os

from deploy_tests.support import SELFHEAL, run
from host_lab.host import IMAGE

from .support import HostCase

TOOL = """#!/bin/sh
{ printf '%s' "$(id -u) ${JMX_PORT-}${PASSWORD-}"; printf '<%s>' "$@"; cat /dev/stdin; echo; } >>"${0%/*}/calls"
"""
LIST = {"uses": ["kafka-topics"], "timeout": "1m"}
PROBE = LIST | {"probe": {"targets": "web", "ssh": {"command": ["kafka-topics", "--list"]}}}
CHANGE = LIST | {
    "run": {"targets": "web", "command": ["kafka-topics", "a 'b'", "/dev/stdin"], "stdin": "plan", "effect": "changes"}
}
CONTAINER = {"kafka": {"podman": "kafka", "sudo": True}}


class KafkaToolTests(HostCase):
    def configure_broker(self, **sections: object) -> None:
        broker = {"name": "web1", "host": "web1", "id": 1, "port": 9094, "roles": ["web"]}
        cluster = {"name": "test", "kafka_brokers": [broker | {"labels": {"log_dirs": "/data/1, /data/2"}}]}
        self.write("selfheal.yaml", {"cluster": cluster} | sections)

    def calls(self, user: int, server: str) -> str:
        start = f"{user} <--bootstrap-server><{server}>"
        return f"{start}<--list>\n{start}<a 'b'></dev/stdin>plan\n"

    def test_a_missing_tool_is_named_and_then_found_without_its_suffix(self) -> None:
        self.configure_broker(ssh=self.site.ssh_settings())
        self.assertIn("kafka-topics or kafka-topics.sh in /opt/kafka/bin", self.run_steps(CHANGE, status=1))
        self.host.write("/opt/kafka/bin/kafka-topics", TOOL, 0o755)
        self.host.write("/opt/kafka/bin/calls", "", 0o666)
        self.run_steps(PROBE, CHANGE)
        login = int(self.host.run("id", "-u", "selfheal"))
        self.assertEqual(self.host.path("/opt/kafka/bin/calls").read_text(), self.calls(login, "localhost:9092"))

    def test_a_broker_without_ssh_gets_local_tools_that_inherit_no_secret(self) -> None:
        self.write("kafka-topics.sh", TOOL).chmod(0o755)
        self.configure_broker(settings={"kafka_bin": str(self.directory), "password": "${PASSWORD}"})
        self.write("job.yaml", {"runbook": "job", "targets": {"web": {"role": "web"}}, "steps": [PROBE, CHANGE]})

        def selfheal(*words: str) -> str:
            return run(SELFHEAL, *words, "job.yaml", cwd=self.directory, env={"PASSWORD": "open sesame"})

        selfheal("run")
        self.assertEqual(self.read("calls"), self.calls(os.getuid(), "web1:9094"))
        for preview in (selfheal("plan"), selfheal("run", "--dry-run", "--expressions")):
            self.assertEqual(preview.count("this machine for web1"), 2, preview)

    def test_a_step_with_files_never_runs_locally(self) -> None:
        self.configure_broker()
        step = CHANGE | {"uses": ["kafka-topics", "files"]}
        self.assertIn("SSH access is not configured", self.run_steps(step, status=2))

    def test_tools_and_paths_of_a_running_and_a_stopped_container(self) -> None:
        self.host.import_image()
        self.host.set_sudoers("selfheal ALL=(root) NOPASSWD: /usr/bin/sh")
        for name in ("kafka-topics", "kafka-storage.sh"):
            self.host.write(f"/srv/bin/{name}", TOOL, 0o755)
        self.host.write("/srv/bin/calls", "", 0o666)
        for directory in ("outer/1", "inner disk"):
            self.host.write(f"/srv/{directory}/meta.properties", "node.id=1\n", 0o600)
        volumes = ("--volume=/srv/bin:/opt/kafka/bin", "--volume=/srv/outer:/data", "--volume=/srv/inner disk:/data/2")
        options = ("--detach", "--name=kafka", "--user=1234", "--env=JMX_PORT=9999")
        self.host.run("podman", "run", *options, *volumes, IMAGE, "sleep", "3600")
        self.host.run("podman", "exec", "kafka", "sh", "-c", "printf generated >/tmp/server.properties")
        self.configure_broker(ssh=self.site.ssh_settings(), services=CONTAINER)
        self.run_steps(PROBE, CHANGE)
        self.assertEqual(self.selfheal("plan", "job.yaml").count("in the podman container kafka"), 2)

        self.host.run("podman", "stop", "--time=0", "kafka")
        storage = json.loads(self.selfheal("probe", "kafka_storage", "web1", "--format=json", "--timeout=1m"))
        self.assertIs(storage[0].get("has_data"), True, storage)
        script = "read_file /tmp/server.properties | run_tool kafka-storage /dev/stdin; host_paths /data/1,/database"
        step = {"uses": ["kafka-storage"], "run": {"targets": "web", "script": script, "effect": "changes"}}
        self.assertIn("/database is not on a volume", self.run_steps(step, status=1))
        calls = self.calls(1234, "localhost:9092") + "1234 </dev/stdin>generated\n"
        self.assertEqual(self.host.path("/srv/bin/calls").read_text(), calls)
        self.assertEqual(self.host.run("podman", "ps", "--all", "--format={{.Names}} {{.Exited}}"), "kafka true\n")
