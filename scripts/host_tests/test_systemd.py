"""The systemd driver, against real units."""

from deploy_tests.support import wait_until

from .support import HostCase

SLEEP = "ExecStart=/bin/sleep infinity"
FAIL = "ExecStart=/bin/sh -c '[ -e /run/%N.fixed ] || { echo ERROR no such setting; exit 1; }; exec sleep infinity'"
SERVER = """class Server {
    public static void main(String[] words) throws Exception {
        new java.io.File("/run/jvm.ready").createNewFile();
        Thread.currentThread().join();
    }
}
"""


class UnitCase(HostCase):
    def unit(self, *lines: str, limit: int = 0) -> None:
        """Adds a unit of this test, as the service 'web' with sudo."""
        self.name = self._testMethodName
        limits = f"StartLimitBurst={limit}\nStartLimitIntervalSec=1d"
        self.host.add_unit(self.name, "\n".join(["[Unit]", limits, "[Service]", *lines, ""]))
        self.addCleanup(self.host.attempt, "systemctl", "kill", "--signal=KILL", self.name)
        self.configure({"systemctl": self.name, "sudo": True})

    def systemctl(self, *words: str) -> None:
        self.host.run("systemctl", *words, self.name)

    def show(self, name: str) -> str:
        return self.host.unit_property(self.name, name)

    def program(self) -> str:
        return self.host.attempt("cat", f"/proc/{self.show('MainPID')}/comm").stdout

    def reach(self, name: str, value: str) -> None:
        wait_until(f"{name} is {value}", lambda: self.show(name) == value)

    def grant(self) -> None:
        """Installs the sudoers line that the probe asks for."""
        facts = self.probe("--arg=rights=true")
        self.assertIs(facts["controllable"], False)
        self.host.set_sudoers(facts["sudoers"])


class States(UnitCase):
    def test_a_stopped_jvm_has_not_crashed(self) -> None:
        self.host.write("/opt/Server.java", SERVER)
        self.unit("ExecStart=/usr/bin/java -XX:TieredStopAtLevel=1 /opt/Server.java")
        self.systemctl("start")
        wait_until("the JVM runs", lambda: self.host.attempt("test", "-e", "/run/jvm.ready").returncode == 0)
        running = self.probe()
        self.assertEqual((running["state"], running["restarts"], "uptime" in running), ("running", 0, True))
        self.systemctl("stop")
        self.assertEqual((self.show("ActiveState"), self.show("ExecMainStatus")), ("failed", "143"))
        self.assertEqual(self.probe()["state"], "stopped")
        self.systemctl("start")
        self.systemctl("kill", "--signal=KILL")
        self.reach("ActiveState", "failed")
        crashed = self.probe()
        self.assertEqual(crashed["state"], "crashed")
        self.assertIn("signal 9", crashed["cause"])

    def test_a_kill_during_a_stop_is_no_crash(self) -> None:
        self.unit(SLEEP, "KillSignal=SIGCONT", "TimeoutStopSec=infinity")
        self.systemctl("start")
        self.systemctl("stop", "--no-block")
        self.reach("ActiveState", "deactivating")
        self.assertEqual(self.probe()["state"], "stopping")
        self.systemctl("kill", "--signal=KILL")
        self.reach("ActiveState", "failed")
        self.assertEqual(self.probe()["state"], "stopped")

    def test_the_timeout_of_a_stop_is_no_crash(self) -> None:
        self.unit(SLEEP, "KillSignal=SIGCONT", "TimeoutStopSec=50ms")
        self.systemctl("start")
        self.systemctl("stop")
        self.assertEqual((self.show("Result"), self.probe()["state"]), ("timeout", "stopped"))

    def test_a_crash_loop_has_its_own_state(self) -> None:
        # On a busy machine, the journal may otherwise read the error only after the next start.
        self.unit(FAIL.replace("exit 1", "journalctl --sync; exit 1"), "Restart=on-failure")
        self.systemctl("start")
        wait_until("three restarts", lambda: int(self.show("NRestarts")) >= 3)
        wait_until("the probe comes between two processes", lambda: str(self.probe()["state"]) == "crash_loop")
        self.host.run("touch", f"/run/{self.name}.fixed")
        wait_until("a process stays", lambda: "sleep" in self.program())
        self.host.set_sudoers("selfheal ALL=(root) NOPASSWD: /usr/bin/journalctl")
        self.host.run("journalctl", "--sync")
        running = self.probe()
        self.assertEqual((running["state"], running["cause"]), ("running", ""))
        self.assertIn("its log ends: ERROR no such setting", running["last_exit"])
        self.systemctl("stop")
        self.assertEqual(self.probe()["state"], "stopped")

    def test_only_a_stop_counts_as_a_request(self) -> None:
        self.unit("Type=notify", SLEEP, "TimeoutStartSec=50ms")
        self.assertIn("no stop request was seen", self.probe()["cause"])
        self.host.attempt("systemctl", "start", self.name)
        self.assertEqual(self.show("Result"), "timeout")
        self.assertIn("no stop request was seen", self.probe()["cause"])
        # systemd forgets a stopped unit that is not enabled.
        self.unit(SLEEP, "[Install]", "WantedBy=multi-user.target")
        self.systemctl("enable", "--now")
        self.systemctl("stop")
        self.assertIn("'web' is stopped;", self.probe()["cause"])

    def test_the_start_limit_follows_the_restart_policy(self) -> None:
        for ending, state, *policy in (
            ("kill -KILL $$$$", "start_limit", "Restart=on-abnormal"),
            ("exit 1", "crashed", "Restart=on-abnormal"),
            ("exit 9", "start_limit", "Restart=on-failure", "RestartPreventExitStatus=6 SIGKILL"),
            ("exit 6", "crashed", "Restart=on-failure", "RestartPreventExitStatus=6 SIGKILL"),
            ("kill -KILL $$$$", "crashed", "Restart=on-failure", "RestartPreventExitStatus=6 SIGKILL"),
            ("exit 3", "start_limit", "RestartForceExitStatus=3"),
        ):
            with self.subTest(ending=ending, policy=policy):
                self.unit(f"ExecStart=/bin/sh -c '{ending}'", "RestartSec=0", *policy, limit=2)
                self.host.attempt("systemctl", "reset-failed", self.name)
                self.systemctl("start")
                wait_until("systemd gives up", lambda: (self.show("ActiveState"), self.show("Job")) == ("failed", ""))
                self.assertEqual(self.probe()["state"], state)

    def test_a_frozen_unit_is_stopped(self) -> None:
        self.unit(SLEEP)
        self.systemctl("start")
        self.systemctl("freeze")
        frozen = self.probe()
        self.systemctl("thaw")
        self.assertEqual((frozen["state"], frozen["running"], self.probe()["state"]), ("stopped", False, "running"))
        self.assertIn("systemctl thaw", frozen["cause"])

    def test_a_unit_is_missing(self) -> None:
        self.configure({"systemctl": "nothing"})
        self.assertEqual(self.probe()["state"], "missing")

    def test_a_status_command_overrides_the_driver(self) -> None:
        self.configure({"systemctl": "nothing", "status": ["true"]})
        self.assertEqual(self.probe()["state"], "running")


class Commands(UnitCase):
    def test_the_printed_sudoers_line_allows_every_verb(self) -> None:
        self.unit(SLEEP, "ExecReload=/bin/touch /run/reloaded")
        self.assertIn("not sent: sudo: a password is required", self.do("restart", status=1))
        self.grant()
        facts = self.probe("--arg=rights=true")
        self.assertEqual((facts["controllable"], facts["sudoers"], self.show("ActiveState")), (True, "", "inactive"))
        self.do("start")
        first = self.show("MainPID")
        self.do("reload")
        self.host.run("test", "-e", "/run/reloaded")
        self.assertEqual(self.show("MainPID"), first)
        self.do("restart")
        self.assertNotIn(self.show("MainPID"), (first, "0"))
        self.do("stop")
        self.assertEqual(self.show("ActiveState"), "inactive")

    def test_a_rule_that_needs_a_password_does_not_pass(self) -> None:
        self.unit(SLEEP)
        self.host.set_sudoers("selfheal ALL=(ALL) ALL", "selfheal ALL=(root) NOPASSWD: /usr/bin/true")
        self.assertIsNot(self.probe("--arg=rights=true").get("controllable"), True)

    def test_sudo_gets_its_password(self) -> None:
        self.unit(SLEEP)
        self.host.set_password("correct horse")
        self.host.set_sudoers("selfheal ALL=(ALL) ALL")
        password = self.write("password", "correct horse")
        password.chmod(0o600)
        self.configure({"systemctl": self.name, "sudo": True}, become={"password": f"${{file:{password}}}"})
        self.assertIs(self.probe("--arg=rights=true")["controllable"], True)
        self.do("start")
        self.assertEqual(self.show("ActiveState"), "active")

    def test_sudo_is_used_only_if_the_configuration_allows_it(self) -> None:
        self.unit(SLEEP)
        self.host.set_sudoers("selfheal ALL=(root) NOPASSWD: /bin/sh")
        self.configure({"systemctl": self.name})
        self.assertIn("'sudo: true'", self.do("start", status=1))
        self.assertIsNot(self.probe("--arg=rights=true").get("controllable"), True)
        self.configure({"systemctl": self.name, "sudo": False}, become="root")
        self.do("start", status=1)
        self.assertEqual(self.show("ActiveState"), "inactive")
        self.configure({"systemctl": self.name}, become="root")
        self.do("start")
        self.assertEqual(self.show("ActiveState"), "active")
        self.host.set_sudoers("selfheal ALL=(root) NOPASSWD: /usr/bin/true")
        self.assertIn("not sent", self.do("stop", status=1))
        self.assertEqual(self.show("ActiveState"), "active")

    def test_a_unit_at_its_start_limit_is_started(self) -> None:
        self.unit(FAIL, "Restart=on-failure", limit=2)
        self.grant()
        self.systemctl("start")
        self.reach("ActiveState", "failed")
        self.host.run("touch", f"/run/{self.name}.fixed")
        self.assertNotEqual(self.host.attempt("systemctl", "start", self.name).returncode, 0)
        self.assertEqual(self.probe()["state"], "start_limit")
        self.do("start")
        self.assertEqual(self.show("ActiveState"), "active")

    def test_a_failed_start_quotes_the_log(self) -> None:
        self.unit("Type=notify", "ExecStart=/bin/sh -c 'echo ERROR no such setting; journalctl --sync; exit 1'")
        self.grant()
        self.assertIn("ERROR no such setting", self.do("start", status=1))

    def test_a_job_that_outlives_the_timeout_is_in_doubt(self) -> None:
        self.unit("Type=notify", SLEEP, "TimeoutStartSec=infinity")
        self.grant()
        self.systemctl("start", "--no-block")
        self.do_until_doubt("start")
        self.assertNotEqual(self.show("Job"), "")
        self.assertEqual(self.probe()["state"], "starting")
