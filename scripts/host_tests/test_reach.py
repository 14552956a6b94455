"""A run asks its hosts and the current inventory which nodes a command would reach."""

import json

from deploy_tests.support import SELFHEAL, TIME_LIMIT

from .fleet import FleetCase

QUORUM = {"keeper": {"service": "keeper", "quorum": True, "monitor": {"tcp": {"port": "main"}}}}


def job(script: str) -> object:
    return {"run": {"targets": "[keepers[0]]", "script": script, "effect": "changes"}}


class Reach(FleetCase):
    def setUp(self) -> None:
        super().setUp()
        self.boot(1)
        self.add_role("keeper")
        # Two more nodes, which are down.
        self.nodes += [{"name": f"keeper{n}", "host": "operator", "port": n, "roles": ["keeper"]} for n in (2, 3)]

    def assert_refused(self, script: str) -> None:
        self.write_job(job(script))
        self.assertIn("without keeper1", self.selfheal("run", "job.yaml", "--dry-run", "--expressions"), script)
        self.assertIn("without keeper1", self.selfheal("run", "job.yaml", status=1), script)

    def test_the_alias_of_a_unit_takes_its_node_down(self) -> None:
        self.hosts[0].shell("ln -s keeper.service /etc/systemd/system/nickname.service; systemctl daemon-reload")
        self.configure(roles=QUORUM)
        self.assert_refused("sudo -n systemctl stop nickname")
        self.assertEqual(self.serving("keeper"), [True])

    def test_a_deletion_through_a_link_is_a_wipe(self) -> None:
        self.hosts[0].shell(
            "mkdir -p /srv/disk/data /srv/disk/logs; cd /srv; touch disk/data/x disk/logs/x; "
            "ln -s disk app; ln -s disk link; ln -s ../data disk/logs/data; chown -R selfheal disk"
        )
        self.nodes[0]["data_dir"] = "/srv/app/data"
        self.configure(roles=QUORUM)
        for path in ("/srv/link/data/*", "/srv/disk", "/srv/l*/d*", "/srv/app/logs/*/"):
            self.assert_refused(f"rm -rf {path}")
        self.write_job(job("find /srv/link/logs -mtime +7 -delete; rm -rf /srv/link/logs/* /srv/link/*.gz /no/such"))
        self.selfheal("run", "job.yaml")
        self.assertEqual(self.hosts[0].run("find", "/srv/disk", "-type", "f").split(), ["/srv/disk/data/x"])

    def test_a_run_asks_about_a_removed_node_but_not_about_a_renamed_one(self) -> None:
        node = self.nodes[0]
        self.write_job({"id": "rest", "pause": "5s"}, job("echo one >>/tmp/sent"), job("echo two >>/tmp/sent"))
        for is_renamed in (False, True):
            self.nodes = [node, *self.nodes[-2:]]
            self.configure()
            first = self.begin()
            self.wait_for(first, "run.log", "the run rests", lambda: "rest" in self.output().lower())
            first.kill()
            first.wait()
            self.nodes[:1] = [node | {"name": "renamed"}] if is_renamed else []
            self.configure()
            second = self.start("resume.log", SELFHEAL, "resume")
            if not is_renamed:
                self.wait_for(second, "resume.log", "the run asks", lambda: "no longer has" in self.read("resume.log"))
                self.hosts[0].run("test", "!", "-e", "/tmp/sent")
                self.selfheal("resume", json.loads(self.selfheal("runs", "--format=json"))[0]["run"])
            self.assertEqual(second.wait(TIME_LIMIT), 0, self.read("resume.log"))
            (self.directory / "run.log").unlink()
        self.assertEqual(self.hosts[0].run("cat", "/tmp/sent").split(), ["one", "two"] * 2)
