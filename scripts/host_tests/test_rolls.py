"""A roll does not go past a machine on which a node has not come back."""

import json
import re

from deploy_tests.support import Process, wait_until

from .fleet import FleetCase


class Rolls(FleetCase):
    def setUp(self) -> None:
        super().setUp()
        self.boot(2)
        self.add_role("keeper")
        self.reboots: list[str] = []

    def roll(self, *steps: object) -> Process:
        self.configure(settings={"reboot_command": "sudo -n systemctl reboot"})
        self.write_job({"for_each": {"in": "keepers", "as": "node"}, "steps": steps})
        return self.begin()

    def roll_reboots(self) -> Process:
        return self.roll({"call": {"runbook": "builtin:reboot_host", "with": {"node": "node"}}})

    def follow(self, job: Process, until: str | None = None) -> None:
        """Completes the hosts' reboots until the run prints a pattern or ends."""

        def poll() -> bool:
            self.reboots += [host.name for host in self.hosts if host.complete_reboot()]
            return job.poll() is not None or (until is not None and bool(re.search(until, self.read("run.log"))))

        wait_until(until or "the run ends", poll)

    def test_reboots_stop_at_a_unit_that_is_not_enabled(self) -> None:
        job = self.roll_reboots()
        self.follow(job, until="keeper1 must be back first")
        self.assertEqual((self.reboots, job.poll()), (["host1"], None), self.output())
        self.selfheal("cancel", json.loads(self.selfheal("runs", "--format=json"))[0]["run"])
        self.follow(job)
        self.assertEqual((self.reboots, self.serving("keeper")), (["host1"], [False, True]))
        self.assertNotEqual(job.returncode, 0)

    def test_reboots_reach_every_host_whose_unit_is_enabled(self) -> None:
        for host in self.hosts:
            host.run("systemctl", "enable", "keeper")
        job = self.roll_reboots()
        self.follow(job)
        self.assertEqual((self.reboots, job.returncode), (["host1", "host2"], 0), self.output())
        self.assertEqual(self.serving("keeper"), [True, True])

    def test_a_roll_waits_for_the_unit_that_requires_its_own(self) -> None:
        self.add_role("broker", "Requires=keeper.service", "After=keeper.service")
        before = self.processes("keeper")
        job = self.roll(*({"run": {"targets": "node", "service": "keeper", "do": verb}} for verb in ("stop", "start")))
        self.follow(job, until="broker1.* must be back first")
        self.assertEqual((self.serving("broker"), job.poll()), ([False, True], None), self.output())
        self.assertEqual(self.processes("keeper")[1], before[1])

        self.hosts[0].run("systemctl", "start", "broker")
        self.wait_for(job, "run.log", "the roll goes on", lambda: self.processes("keeper")[1] not in ("", before[1]))
        self.assertEqual((self.serving("broker"), job.poll()), ([True, False], None), self.output())
        self.hosts[1].run("systemctl", "start", "broker")
        self.follow(job)
        self.assertEqual(job.returncode, 0, self.output())
