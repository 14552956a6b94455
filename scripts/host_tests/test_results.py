"""A service verb is done when real systemd shows the service in that state."""

import json

from deploy_tests.support import wait_until

from .test_systemd import SLEEP, UnitCase

CLOSED_PORT = 9

# Its stop only asks the daemon to exit, which first runs the script /run/NAME.delay.
INIT_SCRIPT = """#!/bin/sh
file=/run/${0##*/}
case $1 in
start)
    "$0" status && exec touch "$file.found"
    rm -f "$file.pid"
    setsid "$0" daemon </dev/null >/dev/null 2>&1 &
    until [ -s "$file.pid" ]; do sleep 0.05; done ;;
daemon)
    trap 'kill $!; . "$file.delay"; exit' TERM
    sleep infinity &
    echo $$ >"$file.pid"
    wait ;;
stop) kill "$(cat "$file.pid")" || true ;;
status) [ -s "$file.pid" ] && [ -d "/proc/$(cat "$file.pid")" ] || exit 3 ;;
esac
"""


class InitScripts(UnitCase):
    def setUp(self) -> None:
        super().setUp()
        self.name = self._testMethodName
        self.script = f"/etc/init.d/{self.name}"
        self.host.write(self.script, INIT_SCRIPT, 0o755)
        self.host.shell('echo sleep 2 >"/run/$1.delay"; systemctl daemon-reload; systemctl start "$1"', self.name)
        self.addCleanup(self.host.attempt, "systemctl", "kill", "--signal=KILL", self.name)
        self.configure({"systemctl": self.name, "sudo": True})
        self.grant()

    def monitor_as_down(self) -> None:
        self.configure({"systemctl": self.name, "sudo": True}, port=CLOSED_PORT)

    def replace_script(self, text: str) -> None:
        self.systemctl("kill", "--signal=KILL")
        self.systemctl("stop")
        self.host.write(self.script, f"#!/bin/sh\n{text}\n", 0o755)
        self.systemctl("start")

    def is_alive(self) -> bool:
        return self.host.attempt(self.script, "status").returncode == 0

    def test_a_dead_daemon_is_not_running_and_is_started(self) -> None:
        self.systemctl("kill", "--signal=KILL")
        self.reach("SubState", "exited")
        self.assertIs(self.probe()["running"], False)
        self.do("start")
        self.assertIn("not verified", self.ending())
        self.assertFalse(self.is_alive())
        self.monitor_as_down()
        self.do("status", status=1)
        self.do("start")
        self.assertTrue(self.is_alive())

    def test_a_script_without_a_daemon_is_not_restarted(self) -> None:
        self.replace_script('echo "$1" >>/run/firewall')
        self.do("start")
        self.assertIn("not verified because its unit has no process", self.ending())
        self.do("status")
        # The monitor of a node says nothing about its other services.
        self.monitor_as_down()
        site = json.loads(self.read("selfheal.yaml"))
        site["services"] = {"firewall": site["services"]["web"], "web": {"systemctl": "web"}}
        self.write("selfheal.yaml", site)
        self.run_steps({"run": {"targets": "web", "service": "firewall", "do": "start"}})
        self.assertEqual(self.host.run("cat", "/run/firewall").split(), ["start"])

    def test_a_helper_may_outlive_the_daemon(self) -> None:
        launch = "setsid sleep infinity >/dev/null 2>&1 &"
        start = f"{launch} {launch} echo $! >/run/main"
        self.replace_script(f"case $1 in start) {start} ;; stop) kill $(cat /run/main) ;; esac")
        old = self.host.run("cat", "/run/main")
        self.do("restart", timeout="15s")
        self.assertNotEqual(self.host.run("cat", "/run/main"), old)

    def test_a_stop_waits_for_the_daemon(self) -> None:
        self.do("stop")
        self.assertFalse(self.is_alive())

    def test_a_stop_command_waits_for_its_status_command(self) -> None:
        self.host.set_sudoers(f"selfheal ALL=(root) NOPASSWD: {self.script}")
        self.configure({"stop": [self.script, "stop"], "status": [self.script, "status"], "sudo": True})
        self.do("stop")
        self.assertFalse(self.is_alive())

    def test_pgrep_does_not_find_its_own_caller(self) -> None:
        self.host.set_sudoers(f"selfheal ALL=(root) NOPASSWD: {self.script}")
        self.configure({"stop": ["sudo", "-n", self.script, "stop"], "status": ["pgrep", "-f", self.name]})
        self.do("stop")
        self.assertNotIn("not verified", self.ending())
        self.assertFalse(self.is_alive())

    def test_a_restart_that_finds_the_dying_daemon_fails(self) -> None:
        self.host.shell('echo "until [ -e $1.found ]; do sleep 0.05; done" >"$1.delay"', f"/run/{self.name}")
        self.monitor_as_down()
        self.assertIn("has no process", self.do("restart", status=1))
        self.assertFalse(self.is_alive())


class Units(UnitCase):
    def test_a_unit_that_exits_at_once_fails_its_start(self) -> None:
        self.unit("ExecStart=/bin/true")
        self.grant()
        self.assertIn("after the start, the service 'web' is not running", self.do("start", status=1))
        self.unit("ExecStart=/bin/sh -c 'echo ERROR no such setting; exit 1'")
        self.assertIn("crashed (exit status 1)", self.do("restart", status=1))

    def test_a_oneshot_unit_runs_as_often_as_systemd_starts_it(self) -> None:
        lines = ["Type=oneshot", "ExecStart=/bin/sh -c 'echo ran >>/run/oneshot'"]
        self.unit(*lines)
        self.grant()
        self.do("start")
        self.unit(*lines, "RemainAfterExit=yes")
        self.systemctl("start")
        self.do("start")
        self.assertNotIn("not verified", self.ending())
        self.assertEqual(self.host.run("cat", "/run/oneshot").split(), ["ran", "ran"])

    def test_a_unit_that_remains_after_exit_runs_only_with_a_process(self) -> None:
        self.unit("RemainAfterExit=yes", "ExecStart=/bin/sh -c 'sleep infinity &'")
        self.grant()
        self.do("start")
        self.assertNotIn("not verified", self.ending())
        self.systemctl("kill", "--signal=KILL")
        wait_until("it is not running", lambda: self.probe()["running"] is False)
        self.configure({"systemctl": self.name, "sudo": True}, port=CLOSED_PORT)
        self.do("start")
        self.assertIs(self.probe()["running"], True)

    def test_a_skipped_oneshot_unit_has_not_completed(self) -> None:
        self.unit("Type=oneshot", "ExecStart=/bin/true", "[Unit]", "ConditionPathExists=/run/condition")
        self.grant()
        self.do("start")
        self.assertIn("may have skipped it", self.ending())
        # systemd remembers the result only while another unit refers to this one.
        self.host.add_unit("referrer", f"[Unit]\nWants={self.name}.service\n[Service]\n{SLEEP}\n")
        self.host.run("systemctl", "start", "referrer")
        self.assertIn("unmet condition check (ConditionPathExists=/run/condition)", self.do("start", status=1))
        self.host.run("touch", "/run/condition")
        self.do("start")
        self.assertNotIn("not verified", self.ending())

    def test_a_changed_unit_file_is_used_or_reported(self) -> None:
        def setting() -> bool:
            return "SETTING=new" in self.host.run("cat", f"/proc/{self.show('MainPID')}/environ")

        self.unit(SLEEP)
        self.grant()
        self.systemctl("start")
        self.host.write(f"/etc/systemd/system/{self.name}.service", f"[Service]\n{SLEEP}\nEnvironment=SETTING=new\n")
        self.do("restart")
        self.assertFalse(setting())
        self.assertIn("is not in use without 'systemctl daemon-reload': web1", self.ending())
        self.host.set_sudoers("selfheal ALL=(root) NOPASSWD: /usr/bin/systemctl")
        self.do("restart")
        self.assertNotIn("daemon-reload", self.ending())
        self.assertTrue(setting())

    def test_a_stop_that_ends_in_a_kill_is_reported(self) -> None:
        self.unit(SLEEP, "KillSignal=SIGCONT", "TimeoutStopSec=500ms")
        self.grant()
        self.systemctl("start")
        for verb in ("restart", "stop"):
            self.do(verb)
            self.assertIn("ended in a kill: web1", self.ending())
        self.assertEqual(self.show("ExecMainStatus"), "9")

    def test_a_socket_that_outlives_the_stop_is_reported(self) -> None:
        self.host.write(f"/etc/systemd/system/{self._testMethodName}.socket", "[Socket]\nListenStream=/run/test.sock\n")
        self.unit(SLEEP)
        self.grant()
        self.systemctl("start", f"{self.name}.socket")
        self.do("stop")
        self.assertIn("starts 'web' again: web1", self.ending())

    def test_a_state_that_cannot_be_read_is_not_verified(self) -> None:
        self.configure({"start": ["true"]})
        self.do("start")
        self.assertIn("'web' is not verified without a working 'status' command: web1", self.ending())
