"""A cluster of nginx servers behind one sshd."""

import itertools
import os
import pwd
import shutil
import signal
from collections.abc import Sequence
from functools import partial
from pathlib import Path

from deploy_tests.support import Case, get, run, wait_until

SITE = Path(__file__).parent / "site"
NODES = ["web1", "web2", "web3"]
PASSWORD = "hunter2hunter2"
# The stories run at the same time, so each shop has its own loopback addresses.
SUBNETS = itertools.count(1)


class Shop:
    def __init__(self, case: Case, nodes: Sequence[str] = NODES) -> None:
        """Starts the nodes. There can be 16, because sshd listens on no more addresses."""
        self.case = case
        subnet = next(SUBNETS)
        self.addresses = {node: f"127.1.{subnet}.{number}" for number, node in enumerate(nodes, 1)}
        shutil.copytree(SITE / "bin", case.directory / "bin")
        for node in nodes:
            self.set_listen_options(node, "")
            self.control(node, "install", "1")
            case.addCleanup(self.control, node, "stop")
            self.control(node, "start")
        self.start_sshd()

    def start_sshd(self) -> None:
        case, directory = self.case, self.case.directory
        for name in ("id", "host_key"):
            run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", directory / name)
        case.write("known_hosts", "".join(f"[{a}]:2222 {case.read('host_key.pub')}" for a in self.addresses.values()))
        settings = [f"ListenAddress {address}:2222" for address in self.addresses.values()]
        settings += [f"HostKey {directory}/host_key", f"AuthorizedKeysFile {directory}/id.pub"]
        settings += ["PidFile none", "StrictModes no", "UsePAM no", "PermitUserRC no", "PasswordAuthentication no"]
        for node, address in self.addresses.items():
            settings += [f"Match LocalAddress {address}"]
            settings += [f"SetEnv HOME={directory / node} PATH={directory}/bin:/usr/bin:/bin"]
        if os.getuid() == 0:
            os.makedirs("/run/sshd", exist_ok=True)
        sshd = case.start("sshd.log", "/usr/sbin/sshd", "-De", "-f", case.write("sshd_config", "\n".join(settings)))
        count = len(self.addresses)
        case.wait_for(sshd, "sshd.log", "sshd listens", lambda: case.read("sshd.log").count("listening") == count)

    def configuration(self) -> dict[str, object]:
        nodes = [{"name": node, "host": host, "port": 8080, "roles": ["web"]} for node, host in self.addresses.items()]
        user = pwd.getpwuid(os.geteuid()).pw_name
        return {
            "cluster": {"name": "shop", "nodes": nodes},
            "ssh": {"user": user, "port": 2222, "identity_file": "id", "known_hosts": "known_hosts"},
            "services": {"web": {verb: ["webctl", verb] for verb in ("start", "stop", "restart", "status", "logs")}},
        }

    def set_listen_options(self, node: str, options: str) -> None:
        self.case.write(f"{node}/listen.conf", f"listen {self.addresses[node]}:8080 {options};\n")

    def control(self, node: str, *words: str) -> None:
        run(SITE / "bin/webctl", *words, env={"HOME": str(self.case.directory / node)})

    def kill(self, nodes: Sequence[str]) -> None:
        """Kills several servers at the same moment. On a busy machine, each `webctl stop` takes seconds."""
        processes = [int(wait_until(f"{node} has a pid", partial(self.case.read, f"{node}/pid"))) for node in nodes]
        for process in processes:
            os.kill(process, signal.SIGKILL)

    def release(self, node: str) -> str | None:
        """Returns the release that a node serves, or None if it is down."""
        return get(f"http://{self.addresses[node]}:8080/health")
