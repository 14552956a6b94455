"""Holds, guard rails and 'doctor' count the units that systemd takes down with another."""

from deploy_tests.support import TIME_LIMIT, wait_until

from .fleet import FleetCase

RESTART = {"run": {"targets": "keepers", "service": "keeper", "do": "restart"}}
QUORUM = {"broker": {"service": "broker", "quorum": True, "monitor": {"tcp": {"port": "main"}}}}


class Dependents(FleetCase):
    def setUp(self) -> None:
        super().setUp()
        self.boot(1)
        self.add_role("keeper")
        self.hosts[0].add_unit("between", "[Unit]\nPartOf=keeper.service\n[Service]\nExecStart=/bin/sleep infinity\n")
        self.add_role("broker", "Requires=between.service")
        self.before = self.processes("broker")
        self.write_job(RESTART)

    def test_a_held_dependent_pauses_the_run_until_its_release(self) -> None:
        self.configure()
        self.selfheal("maintenance", "start", "broker1", "--for=1h", "--reason=heap dump")
        job = self.begin()
        self.wait_for(job, "run.log", "the run pauses", lambda: "on to broker1" in self.output())
        self.assertEqual(self.processes("broker"), self.before)
        self.selfheal("maintenance", "end", "broker1")
        self.assertEqual(job.wait(TIME_LIMIT), 0, self.output())
        wait_until("the broker is restarted", lambda: self.processes("broker") != self.before)
        self.assertEqual(self.output().count("paused:"), 1, self.output())

    def test_a_start_that_conflicts_with_a_held_node_counts_as_its_stop(self) -> None:
        host = self.hosts[0]
        host.run("systemctl", "stop", "keeper")
        # The broker no longer depends on the keeper, so only the conflict can stop it.
        self.nodes.pop()
        self.add_role("broker", "Conflicts=keeper.service")
        before = self.processes("broker")
        self.configure()
        self.write_job({"run": {"targets": "keepers", "service": "keeper", "do": "start"}})

        def states() -> list[str]:
            return [host.unit_property(unit, "ActiveState") for unit in ("keeper", "broker")]

        self.selfheal("maintenance", "start", "broker1", "--for=1h", "--reason=heap dump")
        job = self.begin()
        self.wait_for(job, "run.log", "the run pauses", lambda: "on to broker1" in self.output())
        self.assertEqual(states(), ["inactive", "active"])
        self.assertEqual(self.processes("broker"), before)
        self.selfheal("maintenance", "end", "broker1")
        self.assertEqual(job.wait(TIME_LIMIT), 0, self.output())
        self.assertEqual(states(), ["active", "inactive"])
        self.assertEqual(self.output().count("paused:"), 1, self.output())

        host.run("systemctl", "start", "broker")
        self.assertEqual(states(), ["inactive", "active"])
        self.assertNotIn("paused:", self.selfheal("run", "job.yaml"))
        self.assertEqual(states(), ["active", "inactive"])

    def test_a_restart_counts_the_conflicts_of_the_units_that_it_pulls_in(self) -> None:
        host, sleep = self.hosts[0], "[Service]\nExecStart=/bin/sleep infinity\n"
        self.nodes.pop()
        host.add_unit("helper", f"[Unit]\nConflicts=broker.service\n{sleep}")
        host.add_unit("between", f"[Unit]\nPartOf=keeper.service\nWants=helper.service\n{sleep}")
        self.add_role("broker")
        before = self.processes("broker")
        self.nodes += [{"name": f"broker{n}", "host": "operator", "port": n, "roles": ["broker"]} for n in (2, 3)]
        self.configure(roles=QUORUM)
        for command in ("start between", "restart between", "restart keeper"):
            script = f"sudo -n systemctl {command}"
            self.write_job({"run": {"targets": "keepers", "script": script, "effect": "changes"}})
            self.assertIn("without broker1", self.selfheal("run", "job.yaml", status=1))
        self.assertEqual(self.processes("broker"), before)
        host.run("systemctl", "restart", "keeper")
        wait_until("systemd stops the broker", lambda: host.unit_property("broker", "ActiveState") == "inactive")

    def test_the_quorum_of_a_dependent_refuses_the_run_and_its_dry_run(self) -> None:
        # Two more voters, which are down.
        self.nodes += [{"name": f"broker{n}", "host": "operator", "port": n, "roles": ["broker"]} for n in (2, 3)]
        self.configure(roles=QUORUM)
        self.hosts[0].shell("ln -s keeper.service /etc/systemd/system/nickname.service; systemctl daemon-reload")
        action = {"targets": "keepers", "effect": "changes", "env": {"UNIT": "keeper"}}
        units = ("between", "nickname", '"$UNIT"', '"$(echo keeper)"')
        for step in (RESTART, *({"run": action | {"script": f"sudo -n systemctl stop {unit}"}} for unit in units)):
            self.write_job(step)
            self.assertIn("without broker1", self.selfheal("run", "job.yaml", "--dry-run", "--expressions"))
            self.assertIn("without broker1", self.selfheal("run", "job.yaml", status=1))
        self.assertEqual(self.processes("broker"), self.before)

    def test_doctor_names_a_running_dependent(self) -> None:
        self.configure()
        self.assertRegex(self.selfheal("doctor"), "also takes down 'broker'.* broker1 depends on keeper1")
        self.hosts[0].run("systemctl", "stop", "broker")
        self.assertNotIn("also takes down", self.selfheal("doctor"))
