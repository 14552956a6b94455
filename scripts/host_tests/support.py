"""Gives a suite one host, and runs Selfheal against it."""

import json
import tempfile
import unittest
from pathlib import Path
from typing import Any

from deploy_tests.support import SELFHEAL, Case, run
from host_lab.host import Host
from host_lab.site import Site, obstacle


class HostCase(Case):
    """A test of the node web1, whose host the suite's tests share."""

    site: Site
    host: Host

    @classmethod
    def setUpClass(cls) -> None:
        if reason := obstacle():
            raise unittest.SkipTest(reason)
        parent = Path(tempfile.mkdtemp(prefix="selfheal-hosts-"))
        cls.addClassCleanup(parent.rmdir)
        cls.site = Site(parent / "site")
        cls.addClassCleanup(cls.site.close)
        (cls.host,) = cls.site.boot("web1")

    def setUp(self) -> None:
        super().setUp()
        self.host.set_sudoers()

    def configure(self, service: object, port: int | None = None, **ssh: object) -> None:
        """Writes a configuration in which this is the service 'web'; with a port, the node has a monitor."""
        node: dict[str, object] = {"name": "web1", "host": "web1", "roles": ["web"]}
        cluster = {"name": "test", "nodes": [node | {"port": port} if port else node]}
        access = self.site.ssh_settings() | ssh
        self.write("selfheal.yaml", {"cluster": cluster, "ssh": access, "services": {"web": service}})

    def selfheal(self, *words: str, status: int = 0) -> str:
        return run(SELFHEAL, *words, status=status, cwd=self.directory)

    def probe(self, *words: str) -> dict[str, Any]:
        """Returns the result of the probe 'service'."""
        text = self.selfheal("probe", "service", "web1", "--format=json", "--timeout=1m", *words)
        return dict(json.loads(text)[0])

    def run_steps(self, *steps: object, status: int = 0) -> str:
        """Runs a runbook with these steps, and returns its output on one line."""
        self.write("job.yaml", {"runbook": "job", "targets": {"web": {"role": "web"}}, "steps": steps})
        return " ".join(self.selfheal("run", "job.yaml", status=status).split())

    def do(self, verb: str, status: int = 0, **keys: object) -> str:
        return self.run_steps({"run": {"targets": "web", "service": "web", "do": verb}} | keys, status=status)

    def ending(self) -> str:
        """Returns the end of the last run's timeline, which is replayed from its journal."""
        run_id = json.loads(self.selfheal("runs", "--format=json"))[0]["run"]
        return " ".join(self.selfheal("show", run_id).split()).rpartition("succeeded")[2]

    def do_until_doubt(self, verb: str, command: list[str] | None = None) -> None:
        """Sends a command that does not end, and fails unless its timeout leaves it in doubt."""
        action: dict[str, object] = {"targets": "web"}
        action.update({"command": command, "effect": f"{verb}s"} if command else {"service": "web", "do": verb})
        self.run_steps(
            {"run": action, "timeout": "3s", "if_in_doubt": "doubt"},
            {"finish": {"outcome": "failed"}},
            {"id": "doubt", "finish": {"outcome": "not_needed"}},
        )
