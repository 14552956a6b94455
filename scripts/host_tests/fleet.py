"""Gives each test its own hosts, whose nodes are units that listen on a port."""

import socket
import unittest

from deploy_tests.support import SELFHEAL, Case, Process, run, wait_until
from host_lab.host import Host
from host_lab.site import Site, obstacle

PORTS = {"keeper": 8001, "broker": 8002}


class FleetCase(Case):
    """The node of a role on hostN is ROLEN, and its unit and its service have the name of the role."""

    def boot(self, count: int) -> None:
        if reason := obstacle():
            raise unittest.SkipTest(reason)
        self.site = Site(self.directory / "site")
        self.addCleanup(self.site.close)
        self.hosts = self.site.boot(*(f"host{n + 1}" for n in range(count)))
        self.nodes: list[dict[str, object]] = []
        for host in self.hosts:
            host.set_sudoers("selfheal ALL=(root) NOPASSWD: /usr/bin/systemctl")

    def add_role(self, role: str, *dependencies: str) -> None:
        """Starts the role's unit on every host, without enabling it."""
        start = f"ExecStart=/usr/bin/busybox httpd -f -h /opt -p {PORTS[role]}"
        lines = ["[Unit]", *dependencies, "[Service]", start, "[Install]", "WantedBy=multi-user.target", ""]
        for number, host in enumerate(self.hosts, 1):
            host.add_unit(role, "\n".join(lines))
            host.run("systemctl", "start", role)
            self.nodes.append({"name": f"{role}{number}", "host": host.name, "port": PORTS[role], "roles": [role]})
        wait_until(f"every {role} serves", lambda: all(self.serving(role)))

    def configure(self, **sections: object) -> None:
        site: dict[str, object] = {
            "cluster": {"name": "test", "nodes": self.nodes},
            "ssh": self.site.ssh_settings(),
            "services": {role: {"systemctl": role, "sudo": True} for role in PORTS},
            "notifications": {"channels": {"oncall": {"kind": "file", "path": "notices.jsonl"}}},
        }
        self.write("selfheal.yaml", site | sections)

    def write_job(self, *steps: object) -> None:
        self.write("job.yaml", {"runbook": "job", "targets": {"keepers": {"role": "keeper"}}, "steps": steps})

    def selfheal(self, *words: str, status: int = 0) -> str:
        return " ".join(run(SELFHEAL, *words, status=status, cwd=self.directory).split())

    def begin(self) -> Process:
        return self.start("run.log", SELFHEAL, "run", "job.yaml")

    def output(self) -> str:
        return " ".join(self.read("run.log").split())

    def serving(self, role: str) -> list[bool]:
        def serves(host: Host) -> bool:
            with socket.socket() as connection:
                return connection.connect_ex((host.address, PORTS[role])) == 0

        return [serves(host) for host in self.hosts]

    def processes(self, role: str) -> list[str]:
        return [host.unit_property(role, "InvocationID") for host in self.hosts]
