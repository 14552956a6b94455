"""The container driver, against Podman."""

from deploy_tests.support import wait_until
from host_lab.host import IMAGE

from .support import HostCase


class Containers(HostCase):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.host.import_image()

    def is_running(self) -> bool:
        return self.host.run("podman", "inspect", "--format={{.State.Running}}", "web").strip() == "true"

    def test_a_restart_outlives_the_timeout(self) -> None:
        self.configure({"podman": "web", "sudo": True})
        self.host.set_sudoers("selfheal ALL=(root) NOPASSWD: /usr/bin/podman")
        self.host.run("podman", "run", "--detach", "--stop-timeout=3600", "--name=slow", IMAGE, "sleep", "86400")

        def inspect(field: str) -> str:
            return self.host.run("podman", "inspect", f"--format={{{{.State.{field}}}}}", "slow").strip()

        first = inspect("Pid")
        self.do_until_doubt("restart", ["sudo", "-n", "podman", "restart", "slow"])
        wait_until("the stop begins", lambda: inspect("Status") == "stopping")
        self.host.run("kill", "-KILL", first)
        wait_until("a new process runs", lambda: inspect("Status") == "running" and inspect("Pid") != first)

    def test_a_stop_gets_the_longer_of_the_step_s_time_and_its_own(self) -> None:
        self.configure({"podman": "tidy", "sudo": True})
        self.host.set_sudoers("selfheal ALL=(root) NOPASSWD: /usr/bin/podman")
        script = "trap 'sleep 1; echo clean; exit' TERM; echo ready; sleep 86400 & wait"

        def create(seconds: int) -> None:
            words = ["--replace", f"--stop-timeout={seconds}", "--name=tidy", IMAGE, "sh", "-c", script]
            self.host.run("podman", "run", "--detach", *words)
            wait_until("it handles SIGTERM", lambda: "ready" in self.host.run("podman", "logs", "tidy"))

        for own, command in ((3600, "podman stop tidy"), (0, "podman stop -t 240 tidy")):
            create(own)
            self.assertNotIn("kill", self.do("stop"))
            self.assertIn("clean", self.host.run("podman", "logs", "tidy"))
            self.host.run("journalctl", "--sync")
            self.assertIn(command, self.host.run("journalctl", "--identifier=sudo"))

        allowed = "/usr/bin/podman restart tidy, /usr/bin/podman container inspect *"
        self.host.set_sudoers(f"selfheal ALL=(root) NOPASSWD: {allowed}")
        create(0)
        self.do("restart")
        self.assertNotIn("clean", self.host.run("podman", "logs", "tidy"))
        self.assertIn("ended in a kill: web1", self.ending())

    def test_a_kill_is_a_crash_and_a_stop_is_not(self) -> None:
        self.configure({"podman": "web", "sudo": True})
        self.host.set_sudoers(self.probe("--arg=rights=true")["sudoers"])
        self.assertEqual(self.probe()["state"], "missing")
        # As the first process of its container, `sleep` ignores SIGTERM, so every stop ends with a kill.
        script = "echo ERROR last words; exec sleep 86400"
        self.host.run("podman", "run", "--detach", "--stop-timeout=0", "--name=web", IMAGE, "sh", "-c", script)
        facts = self.probe("--arg=rights=true")
        self.assertEqual((facts["state"], facts["controllable"], "uptime" in facts), ("running", True, True))

        self.assertEqual(self.probe("--arg=unit=web.service")["state"], "running")
        self.assertEqual(self.probe("--arg=unit=other.service")["state"], "missing")

        self.host.run("podman", "stop", "web")
        facts = self.probe()
        self.assertIs(facts["running"], False)
        # Podman records only some stops.
        filters = ["--filter=event=stop", "--filter=container=web"]
        was_recorded = self.host.run("podman", "events", "--stream=false", *filters)
        self.assertEqual(facts.get("state"), "stopped" if was_recorded else None)
        self.do("start")
        self.assertTrue(self.is_running())
        self.do("status")

        self.host.run("podman", "kill", "web")
        wait_until("the container exits", lambda: not self.is_running())
        facts = self.probe()
        self.assertEqual(facts["state"], "crashed")
        # An earlier error in its log does not explain a kill.
        self.assertEqual(facts["cause"], "the service 'web' crashed (exit status 137)")
        self.do("status", status=1)
        self.do("restart")
        self.assertTrue(self.is_running())
