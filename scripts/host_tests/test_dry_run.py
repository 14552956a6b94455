"""Compares the prediction of a dry run with the result on a host with systemd and sudo."""

from .support import HostCase

RESTART = "/usr/bin/systemctl restart web"
PASSWORD = "sudo needs a password"


class DryRunTests(HostCase):
    def compare(self, unit: str, obstacle: str | None) -> None:
        self.configure({"systemctl": unit, "sudo": True})
        self.do("restart", status=1 if obstacle else 0)
        prediction = " ".join(self.selfheal("run", "--dry-run", "--expressions", "job.yaml").split())
        self.assertIn(obstacle or "would end as succeeded", prediction)

    def test_a_missing_unit(self) -> None:
        self.host.set_sudoers("selfheal ALL=(ALL) NOPASSWD: ALL")
        self.compare("wbe", "systemd has no unit 'wbe'")

    def test_a_unit_that_an_earlier_step_may_install(self) -> None:
        self.host.set_sudoers("selfheal ALL=(ALL) NOPASSWD: ALL")
        self.configure({"systemctl": "new", "sudo": True})
        install = {"run": {"targets": "web", "command": ["true"], "effect": "changes"}}
        self.run_steps(install, {"run": {"targets": "web", "service": "web", "do": "start"}}, status=1)
        prediction = " ".join(self.selfheal("run", "--dry-run", "--expressions", "job.yaml").split())
        self.assertIn("no unit 'new', unless an earlier step installs it", prediction)
        self.assertNotIn("no outcome is predicted", prediction)

    def test_rules_with_and_without_a_password(self) -> None:
        self.host.add_unit("web", "[Service]\nExecStart=/bin/sleep infinity\n")
        for rules, obstacle in (
            (["NOPASSWD: /usr/bin/true", RESTART], PASSWORD),
            (["ALL", "NOPASSWD: /usr/bin/systemctl start web"], PASSWORD),
            ([f"NOPASSWD: {RESTART}", "ALL"], PASSWORD),
            (["ALL", "NOPASSWD: /bin/systemctl * web"], None),
            (["ALL, (nobody) NOPASSWD: ALL"], PASSWORD),
            (["NOPASSWD: ALL", "/usr/bin/true"], None),
        ):
            with self.subTest(rules):
                self.host.set_sudoers(*(f"selfheal ALL=(ALL) {rule}" for rule in rules))
                self.compare("web", obstacle)
