"""The built-in repair_service under a daemon, against real units."""

import json
from typing import Any

from deploy_tests.support import SELFHEAL, run, wait_until
from host_lab.host import Host

from .fleet import PORTS, FleetCase

ROLE = "keeper"


class RepairCase(FleetCase):
    """A stateless role whose repairs the site allows."""

    timers: dict[str, object] = {
        "monitoring": {"interval": "2s", "timeout": "1500ms"},
        "defaults": {"repair_service": {"settle_time": "5s"}},
    }

    def watch(self, count: int) -> None:
        self.boot(count)
        self.add_role(ROLE)
        for host in self.hosts:
            host.write("/opt/index.html", "ok")
        monitor = {"http": {"port": "main", "path": "/"}}
        watch = {"runbooks": ["builtin:repair_service"], "unattended_repairs": True, "channels": ["oncall"]}
        self.configure(
            roles={ROLE: {"service": ROLE, "stateless": True, "monitor": monitor}},
            people=[{"name": "ada", "unix_user": "root", "roles": ["sre"]}],
            watch=watch | {"ask": {"from": ["role:sre"]}},
            **self.timers,
        )
        self.start("serve.log", SELFHEAL, "serve")
        wait_until("the daemon has probed every node", lambda: "repair_service: quiet" in self.read("serve.log"))

    def signal(self, host: Host, name: str) -> None:
        host.run("systemctl", "kill", f"--signal={name}", ROLE)

    def runs(self) -> list[dict[str, Any]]:
        """Returns the runs, oldest first."""
        return list(reversed(json.loads(run(SELFHEAL, "runs", "--format=json", cwd=self.directory))))

    def await_outcomes(self, *outcomes: str) -> None:
        wait_until(f"the runs end as {outcomes}", lambda: tuple(r.get("outcome") for r in self.runs()) == outcomes)

    def await_question(self) -> str:
        """Returns the run that waits for an approval."""
        wait_until("a run asks", lambda: any(each["state"] == "waiting_for_approval" for each in self.runs()))
        return str(self.runs()[-1]["run"])

    def delay_start(self, host: Host, seconds: int) -> None:
        """Restarts the unit with a process that takes this long to listen."""
        start = f"/bin/sh -c 'sleep {seconds}; exec busybox httpd -f -h /opt -p {PORTS[ROLE]}'"
        host.add_unit(ROLE, f"[Service]\nExecStart={start}\n")
        host.run("systemctl", "restart", ROLE)


class Repairs(RepairCase):
    def test_a_crashed_pair_is_started_alone_and_a_second_crash_asks(self) -> None:
        self.watch(2)
        for host in self.hosts:
            self.signal(host, "KILL")
        self.await_outcomes("succeeded", "succeeded")
        self.assertEqual(self.serving(ROLE), [True, True])
        self.signal(self.hosts[0], "KILL")
        question = self.await_question()
        self.assertEqual(self.serving(ROLE), [False, True])
        self.assertIn(f"selfheal approve {question}", self.selfheal("status", status=1))
        self.selfheal("approve", question)
        self.await_outcomes("succeeded", "succeeded", "succeeded")
        self.assertEqual(self.serving(ROLE), [True, True])

    def test_a_hung_process_is_restarted_and_a_young_one_is_not(self) -> None:
        self.watch(3)
        self.delay_start(self.hosts[2], 20)
        before = self.processes(ROLE)
        wait_until("the young process serves", lambda: all(self.serving(ROLE)))
        self.signal(self.hosts[0], "STOP")
        self.await_outcomes("succeeded")
        changed = [old != new for old, new in zip(before, self.processes(ROLE), strict=True)]
        self.assertEqual(changed, [True, False, False])
