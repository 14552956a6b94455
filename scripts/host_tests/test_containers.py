"""The container driver, against Podman."""

from deploy_tests.support import wait_until
from host_lab.host import IMAGE

from .support import HostCase


class Containers(HostCase):
    def is_running(self) -> bool:
        return self.host.run("podman", "inspect", "--format={{.State.Running}}", "web").strip() == "true"

    def test_a_kill_is_a_crash_and_a_stop_is_not(self) -> None:
        self.configure({"podman": "web", "sudo": True})
        self.host.set_sudoers(self.probe("--arg=rights=true")["sudoers"])
        self.assertEqual(self.probe()["state"], "missing")
        self.host.import_image()
        # As the first process of its container, `sleep` ignores SIGTERM, so every stop ends with a kill.
        script = "echo ERROR last words; exec sleep 86400"
        self.host.run("podman", "run", "--detach", "--stop-timeout=0", "--name=web", IMAGE, "sh", "-c", script)
        facts = self.probe("--arg=rights=true")
        self.assertEqual((facts["state"], facts["controllable"], "uptime" in facts), ("running", True, True))

        self.host.run("podman", "stop", "web")
        facts = self.probe()
        self.assertIs(facts["running"], False)
        # Podman records only some stops.
        was_recorded = self.host.run("podman", "events", "--stream=false", "--filter=event=stop")
        self.assertEqual(facts.get("state"), "stopped" if was_recorded else None)
        self.do("start")
        self.assertTrue(self.is_running())
        self.do("status")

        self.host.run("podman", "kill", "web")
        wait_until("the container exits", lambda: not self.is_running())
        facts = self.probe()
        self.assertEqual(facts["state"], "crashed")
        self.assertIn("ERROR last words", facts["cause"])
        self.do("status", status=1)
        self.do("restart")
        self.assertTrue(self.is_running())
