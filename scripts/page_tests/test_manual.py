"""The incidents of the README and of the manual. SELFHEAL_RECORD=1 writes their output into the pages."""

import json
import re
import unittest

from . import lab_outage, manual, readme_site
from .incident import Incident
from .shop import NODES, Shop
from .test_stories import AUTOMATIC, RESTART, ConcurrentSuite

REPAIR = f"run {RESTART} --param node=web2 --quiet"
ENDING = r"^T\+\S+ +(left|done|undone|not tried|not undone|the run ends|to continue)"


class Incidents(Incident):
    def test_readme(self) -> None:
        shop = readme_site.install(self)
        self.write("upgrade_nginx.yaml", manual.example("runbook: upgrade_nginx"))
        with self.on_call():
            shop.control("web2", "stop")
            self.show_sms("page")
            run = self.latest_run()
            # The README's login needs sudo, which is left out if the tests run as root.
            dry_run = self.session("run start_web.yaml --dry-run")
            self.show("dry_run", dry_run.replace(": systemctl", ": sudo -n systemctl"))
            self.assertIsNone(shop.release("web2"))
            self.session(f"approve {run}")
            self.show_sms("end", "^Resolved")
            self.show_command("verify", "verify upgrade_nginx.yaml", "^! |line (8|10) |help:")
        self.assertEqual(shop.release("web2"), "1")

    def test_crash(self) -> None:
        shop = Shop(self)
        self.configure(shop.configuration(), [RESTART], report_after="5m")
        with self.on_call():
            shop.control("web2", "stop")
            self.show_sms("page")
            run = self.latest_run()
            self.show_state("status", "status")
            self.show_command("login", "login-link")
            self.show_command("approve", f"approve {run}")
            self.wait_for_runs(1)
            self.show_sms("end", "^Resolved")
            self.show_command("runs", "runs --node web2 --since 12h")
            summary = "^(requested|trigger|outcome)|approved by|on web2: done|the run ends"
            self.show_command("show", f"show {run}", summary)
            outages = r"^- 1 outage|Time to|^## O|None|Began|web2 is|^(\| --- ){7}\|$"
            self.show_state("report", "report --since 12h", outages)

    def test_failed_repair(self) -> None:
        shop = Shop(self)
        self.configure(shop.configuration(), [RESTART], autonomy=AUTOMATIC, report_after="5m")
        with self.on_call():
            cause = self.write("web2/start-error", "cannot load certificate shop.pem\n")
            shop.control("web2", "stop")
            self.show_sms("page")
            self.wait_for_runs(1)
            self.show_state("status", "status")
            self.show_command("ack", "ack " + re.findall(r"selfheal ack ([\w-]+)", self.phone.transcript())[0])
            # The other causes depend on this machine, such as its load.
            self.show_state("diagnose", "diagnose web2", "^web2|refuses connections|service's log")
            cause.unlink()
            self.show_command("repair", REPAIR)
            # The next sentence names either the recovery or the run.
            self.show("end", "".join(self.sms("^Resolved").partition("needs an operator")[:2]) + " …")

    def test_breaker(self) -> None:
        shop = Shop(self)
        brake = {"ask_after": 1, "refuse_after": 1}
        self.configure(shop.configuration(), [RESTART], autonomy=AUTOMATIC, report_after="5m", brake=brake)
        with self.on_call():
            shop.control("web2", "stop")
            self.wait_for_runs(1)
            self.wait("the problem is closed", lambda: not self.problems())
            shop.control("web2", "stop")
            self.show_sms("page")
            self.show_state("why", "why web2")
            self.show_command("repair", REPAIR)
        self.assertEqual(shop.release("web2"), "1")

    def test_hold(self) -> None:
        shop = Shop(self)
        self.configure(shop.configuration(), [RESTART], report_after="5m")
        with self.on_call():
            shop.control("web2", "stop")
            self.sms("^Approve or deny")
            self.show_command("start", 'maintenance start web2 --for 2h --reason "new disk"', "started")
            self.wait_for_runs(1)
            self.show_state("status", "status")
            shop.control("web2", "start")
            self.wait_for_health("web2", is_up=True)
            self.show_command("end", "maintenance end web2")
            self.show_command("freeze", 'freeze --reason "network change"')
            self.show_command("unfreeze", "unfreeze")

    def test_retry(self) -> None:
        shop = Shop(self)
        self.configure(shop.configuration(), [RESTART], ["release"], autonomy={RESTART: "observe"}, report_after="5m")
        with self.on_call():
            cause = self.write("web2/start-error", "cannot load certificate shop.pem\n")
            self.session("run release")
            run = self.latest_run()
            self.show_sms("page")
            self.show_command("show", f"show {run}", ENDING)
            cause.unlink()
            # The plan is printed again after the answer.
            session = self.session(f"retry {run} --quiet")
            self.show("retry", re.sub(r"(?s)( yes\n).*(Start the retry)", r"\1…\n\2", session))
        self.assertEqual([shop.release(node) for node in NODES], ["2", "2", "2"])

    def test_rollback(self) -> None:
        shop = Shop(self)
        self.configure(shop.configuration(), [RESTART], ["migrate"], autonomy={RESTART: "observe"}, report_after="5m")
        with self.on_call():
            self.write("web2/checkout-error", "checkout: status 500\n")
            self.session("run migrate")
            self.show_sms("page")
            self.show_command("show", f"show {self.latest_run()}", f"✓ Undo: Install|{ENDING}")
            self.show_state("status", "status")
            problem = re.findall(r"selfheal close (\w+)", self.status("text"))[0]
            self.show_command("close", f'close {problem} --reason "version 1 reads the migrated orders"')
            self.show_sms("end", "^Resolved")
        self.assertEqual([shop.release(node) for node in NODES], ["1", "1", "1"])

    def test_quorum(self) -> None:
        shop = Shop(self)
        # The web servers stand in for the voters of a database.
        site = json.loads(re.sub(r'"web(\d?)"', r'"db\1"', json.dumps(shop.configuration())))
        self.write("bin/dbctl", '#!/bin/sh\nexec webctl "$@"\n').chmod(0o755)
        self.configure(site | {"roles": {"db": {"quorum": True}}}, [], report_after="5s")
        restart = "exec --node db3 --effect restarts -- dbctl restart"
        with self.on_call():
            shop.control("web2", "stop")
            self.show_sms("page")
            self.show_command("refused", restart, "restart on db3: not sent|the run ends")
            self.show_command("start", "exec --node db2 --effect starts -- dbctl start", "on db2: done|the run ends")
            self.show_sms("end", "^Resolved.*db2 is down")

    def test_zookeeper(self) -> None:
        lab_outage.begin(self)
        session = self.session(f"run builtin:{lab_outage.RUNBOOK} --dry-run")
        # The members have the same records, but the former leader may have logged one more.
        self.show("dry_run", session.replace("(zk3, zk2,", "(zk2, zk3,"))


def load_tests(loader: unittest.TestLoader, tests: unittest.TestSuite, pattern: str | None) -> unittest.TestSuite:
    return ConcurrentSuite(loader.loadTestsFromTestCase(Incidents))
