"""Checks the Compose file, the workflows and the Ansible role."""

import json
import os
from pathlib import Path

from .support import DEPLOY, SELFHEAL, Case, documents, example, run, tool

CONFIGURATION = """
cluster: { nodes: [{ name: web1, host: 127.0.0.1, port: 80, roles: [web] }] }
ssh: { user: selfheal, identity_file: id_ed25519, known_hosts: known_hosts }
services: { web: { systemctl: nginx } }
notifications: { channels: { oncall: { kind: console } } }
"""


class FileTests(Case):
    def with_program(self) -> dict[str, str]:
        (self.directory / "bin").mkdir()
        (self.directory / "bin/selfheal").symlink_to(SELFHEAL)
        return {"PATH": f"{self.directory}/bin:{os.environ['PATH']}"}

    def test_compose_mounts_configurations_that_their_programs_accept(self) -> None:
        words = ["--file", str(DEPLOY / "compose/compose.yaml"), "config", "--format", "json"]
        environment = {"ENGINE_SOCKET": str(self.write("engine.sock", ""))}
        services = json.loads(run(tool("docker-compose"), *words, env=environment))["services"]
        for service in services.values():
            self.assertLessEqual({port["host_ip"] for port in service.get("ports", [])}, {"127.0.0.1"})
            for volume in service.get("volumes", []):
                if volume["type"] == "bind":
                    target = Path(f"{self.directory}{volume['target']}")
                    target.parent.mkdir(parents=True, exist_ok=True)
                    target.symlink_to(Path(volume["source"]).resolve(strict=True))
        build = services["selfheal"]["build"]
        self.assertEqual(Path(build["context"], build["dockerfile"]).resolve(), DEPLOY / "Containerfile")
        configuration = self.directory / "etc/selfheal/selfheal.yaml"
        run(SELFHEAL, "config", "check", "--strict", "--config", configuration)
        cluster = documents(configuration.read_text())[0]["cluster"]
        for node in cluster["zookeeper_nodes"] + cluster["kafka_brokers"]:
            self.assertIn(node["host"], services)
        for broker in (services[node["host"]] for node in cluster["kafka_brokers"]):
            port, variables = broker["ports"][0], broker["environment"]
            self.assertIn(f"HOST://0.0.0.0:{port['target']}", variables["KAFKA_LISTENERS"])
            self.assertIn(f"HOST://127.0.0.1:{port['published']}", variables["KAFKA_ADVERTISED_LISTENERS"])
        self.assertIn(
            "rules found", run("promtool", "check", "config", self.directory / "etc/prometheus/prometheus.yml")
        )

    def test_actionlint_accepts_the_workflows(self) -> None:
        run(tool("actionlint"), *sorted((DEPLOY / "github").glob("*.yml")))

    def test_the_users_workflow_passes_a_shipped_runbook_and_finds_a_violation(self) -> None:
        environment = self.with_program()
        self.write("selfheal.yaml", CONFIGURATION)
        run(SELFHEAL, "library", "copy", "restart_http_service", cwd=self.directory)
        self.write("runbooks/restart_http_service.verify", "--param=node=web1\n--crashes=0\n")
        steps = documents((DEPLOY / "github/runbooks.yml").read_text())[0]["jobs"]["runbooks"]["steps"]
        scripts = {step.get("name"): step.get("run") for step in steps}
        for name in ("Check", "Test", "Verify"):
            run("bash", "-e", "-c", scripts[name], cwd=self.directory, env=environment)
        silent = {"runbook": "fail_silently", "steps": [{"id": "fail", "finish": {"outcome": "escalated"}}]}
        self.write("runbooks/fail_silently.yaml", silent)
        output = run("bash", "-e", "-c", scripts["Verify"], cwd=self.directory, env=environment, status=1)
        self.assertIn("without a notification", output)

    def test_the_users_workflow_needs_neither_runbooks_nor_tests_and_fails_an_outage(self) -> None:
        environment = self.with_program()
        self.write("selfheal.yaml", CONFIGURATION)
        steps = documents((DEPLOY / "github/runbooks.yml").read_text())[0]["jobs"]["runbooks"]["steps"]
        scripts = {step.get("name"): step.get("run") for step in steps}
        for name in ("Test", "Verify"):
            run("bash", "-e", "-c", scripts[name], cwd=self.directory, env=environment)
        clean = {"run": {"targets": "web", "command": ["apt-get", "clean"], "effect": "changes"}}
        self.write("runbooks/job.yaml", {"runbook": "job", "targets": {"web": {"role": "web"}}, "steps": [clean]})
        for name in ("Check", "Test", "Verify"):
            run("bash", "-e", "-c", scripts[name], cwd=self.directory, env=environment)
        drain = {"run": {"targets": "web", "command": ["drain"], "effect": "changes", "drains": "target"}}
        roll = {"runbook": "roll", "targets": {"web": {"role": "web"}}, "report_to": ["oncall"], "steps": [drain]}
        self.write("runbooks/roll.yml", roll)
        run("bash", "-e", "-c", scripts["Test"], cwd=self.directory, env=environment)
        output = run("bash", "-e", "-c", scripts["Verify"], cwd=self.directory, env=environment, status=1)
        self.assertIn("with a node drained", output)
        self.assertIn("all nodes of a role", output)

    def test_the_users_workflow_checks_runbooks_against_discovered_brokers(self) -> None:
        environment = self.with_program()
        self.write("selfheal.yaml", example("integrations/kubernetes.md", "selfheal.yaml"))
        for name in ("restart_pod", "rolling_restart_kafka"):
            run(SELFHEAL, "library", "copy", name, cwd=self.directory)
        steps = documents((DEPLOY / "github/runbooks.yml").read_text())[0]["jobs"]["runbooks"]["steps"]
        check = next(step["run"] for step in steps if step.get("name") == "Check")
        run("bash", "-e", "-c", check, cwd=self.directory, env=environment)
        runbook = self.directory / "runbooks/restart_pod.yaml"
        runbook.write_text(runbook.read_text().replace("role: kafka_broker", "role: kafka_brokr"))
        self.assertIn("kafka_brokr", run("bash", "-e", "-c", check, cwd=self.directory, env=environment, status=1))

    def test_the_role_writes_a_valid_configuration_and_keeps_it_after_an_invalid_one(self) -> None:
        environment = self.with_program() | {
            "ANSIBLE_ROLES_PATH": str(DEPLOY / "ansible/roles"),
            "ANSIBLE_PIPELINING": "1",
            "ANSIBLE_HOME": str(self.directory),
            "ANSIBLE_REMOTE_TEMP": str(self.directory),
        }
        run("ansible-playbook", "--syntax-check", "--inventory=selfheal,", DEPLOY / "ansible/site.yml", env=environment)

        etc, password = self.directory / "etc", "a \"b\" $c `d` \\e 'f'"
        etc.mkdir()
        variables = documents(example("production/deploy.md", "group_vars/selfheal.yml"))[0] | {
            "selfheal_directory": str(etc),
            "selfheal_user": str(os.geteuid()),
            "selfheal_environment": {"SLACK_URL": "https://127.0.0.1:1/hook", "PASSWORD": password},
            "selfheal_files": {},
        }
        runbook = self.write(
            "runbooks/start_broker.yaml", (DEPLOY / "compose/selfheal/start_broker.yaml").read_text()
        )
        # The other tasks change the whole machine. The play fails before the handlers, which would restart the service.
        configure = {"import_role": {"name": "selfheal", "tasks_from": "configure"}}
        invalid = {"set_fact": {"selfheal_config": {"monitoring": {"intervall": "5s"}}}}
        valid = {"set_fact": {"selfheal_config": variables.pop("selfheal_config")}}
        play = {"hosts": "localhost", "gather_facts": False, "tasks": [valid, configure, invalid, configure]}
        words = [str(self.write("play.yml", [play])), f"--extra-vars=@{self.write('variables.json', variables)}"]
        output = run("ansible-playbook", *words, status=2, env=environment)

        self.assertIn("intervall", output)
        self.assertNotIn("`d`", output)
        self.assertEqual(sorted(os.listdir(etc)), ["environment", "runbooks", "selfheal.yaml"])
        self.assertEqual(documents(self.read("etc/selfheal.yaml"))[0]["store"], {"folder": "/var/lib/selfheal"})
        self.assertEqual(self.read("etc/runbooks/start_broker.yaml"), runbook.read_text())
        self.assertEqual((etc / "environment").stat().st_mode & 0o777, 0o600)
        self.assertEqual(run("sh", "-c", '. ./environment; printf %s "$PASSWORD"', cwd=etc), password)
