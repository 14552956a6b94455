"""One incident opens one alert, and an operator's own action pages no one.

The transcripts are written to the directory in SELFHEAL_PAGES, by default `pages` in the build directory.
"""

import json
import socket
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from deploy_tests.support import ROOT, SELFHEAL, TIME_LIMIT, documents, run
from test_runner.plan import default_jobs

from .phone import CHANNELS
from .shop import NODES, PASSWORD, Shop
from .story import REPORT_AFTER, Story

CLOCK = ROOT / "Tests/CompatibilityTests/Fixtures/clock.c"
RESTART = "restart_http_service"
AUTOMATIC = {RESTART: "automatic"}
COMMAND = r"selfheal (show|status|why|diagnose|retry)\b"
QUESTION = rf"Start '{RESTART}'\?"
# A question does not wait for the node's log, so its trigger must leave a busy machine some seconds to read it.
TIME_TO_READ_LOG = 5


class Stories(Story):
    def crash(self, shop: Shop, node: str) -> None:
        self.narrate(f"nginx is killed on {node}")
        shop.control(node, "stop")
        self.phone.recovery = lambda: shop.release(node) is not None

    def expect_in_page(self, error: str) -> None:
        for channel, pages in (("alert", self.phone.alerts()), ("SMS", self.phone.sms_before_recovery())):
            shown = pages[0].shown if pages else ""
            self.expect(f"the {channel} has the first error", error in shown, shown)

    def test_crash_healed_alone(self) -> None:
        shop = Shop(self)
        self.configure(shop.configuration(), [RESTART], autonomy=AUTOMATIC)
        with self.play(pages=0):
            self.crash(shop, "web2")
            self.wait_for_end(RESTART, "succeeded")

    def test_denied_drill(self) -> None:
        self.configure(Shop(self).configuration(), [RESTART], ["drill"], report_after="5m")
        with self.play(pages=0):
            self.follow("run", "drill")
            self.vote("deny", "drill")
            self.wait_for_end("drill", "failed", "escalated", "cancelled")

    def test_hold_with_restarts(self) -> None:
        shop = Shop(self)
        self.configure(shop.configuration(), [RESTART], report_after="10s")
        with self.play(pages=0):
            self.type("maintenance", "start", "web2", "--for", "1h", "--reason", "tuning")
            # Without the hold, this would be a crash loop and flapping.
            for verb in ["stop", "start"] * 4:
                self.narrate(f"Ada {verb}s nginx on web2")
                shop.control("web2", verb)
                self.wait_for_health("web2", is_up=verb == "start")
            self.type("maintenance", "end", "web2")
            self.observe(10)
        self.assertEqual(self.runs(RESTART), [])

    def test_approved_restart(self) -> None:
        shop = Shop(self)
        self.configure(shop.configuration(), [RESTART])
        with self.play(pages=1):
            self.crash(shop, "web2")
            self.wait_for_page()
            self.vote("approve", RESTART)
            self.wait_for_end(RESTART, "succeeded")

    def test_lost_quorum(self) -> None:
        runbook, lab = "zookeeper_quorum_loss", f"--folder={self.directory}/lab"
        self.addCleanup(self.selfheal, "lab", "down", lab)
        self.selfheal("lab", "up", lab)
        (site,) = documents(self.read("lab/selfheal.yaml"))
        self.configure(site, [runbook])
        with self.play(pages=1):
            self.narrate("zk2 and zk3 are killed")
            self.selfheal("lab", "break", "quorum", "--member=zk2", "--member=zk3", lab)
            self.wait_for_page()
            # The outage passes its own deadline while the request is open.
            self.observe(REPORT_AFTER)
            self.phone.recovery = lambda: any(leads(node["host"]) for node in site["cluster"]["zookeeper_nodes"])
            self.vote("approve", runbook)
            self.wait_for_end(runbook, "succeeded")

    def test_job_fails_ten_times(self) -> None:
        self.configure(Shop(self).configuration(), ["export"])
        error = f"export: too many connections to postgres://shop:{PASSWORD}@db/orders (password={PASSWORD})\n"
        cause = self.write("web1/export-error", error)
        self.phone.recovery = (self.directory / "web1/exported").exists
        period = 300
        origin = int(time.time()) // period * period + period

        def set_clock(seconds: int) -> None:
            library = self.environment["LD_PRELOAD"] = f"{self.directory}/clock.so"
            run("gcc", "-shared", "-fPIC", f"-DOFFSET={origin + seconds - int(time.time())}", "-o", library, CLOCK)

        # A running daemon would report a jump of its clock, so a new one starts at each due time.
        def run_job(number: int, outcome: str) -> None:
            self.wait_for_delivery()
            self.daemon.terminate()
            self.daemon.wait(TIME_LIMIT)
            set_clock(number * period)
            self.serve()
            self.wait("the job ends", lambda: self.events("run_ended"))
            self.wait_for_end("export", outcome)
            self.observe(2)

        set_clock(90)
        with self.play(pages=1):
            run_job(1, "failed")
            self.wait_for_page()
            self.acknowledge()
            for number in range(2, 11):
                run_job(number, "failed")
            self.narrate("Ada repairs the database")
            cause.unlink()
            run_job(11, "succeeded")
        self.expect_in_page("too many connections")
        self.assertEqual([each["outcome"] for each in self.runs("export")], ["succeeded"] + ["failed"] * 10)

    def test_failed_deployment(self) -> None:
        shop = Shop(self)
        shop.set_listen_options("web2", f"password={PASSWORD}")
        # A manual run's question pages after this time, and a vote can take half a minute on a busy machine.
        report_after = 3 * REPORT_AFTER
        self.configure(shop.configuration(), [RESTART], ["deploy"], report_after=f"{report_after}s")
        with self.play(pages=1):
            self.follow("run", "deploy", "--param", "release=2")
            failed = self.vote("approve", "deploy")
            self.wait_for_end("deploy", "escalated")
            self.phone.recovery = lambda: shop.release("web2") is not None
            self.wait_for_question(RESTART)
            self.wait_for_page()
            self.acknowledge()
            self.observe(report_after)
            repeats = [message.shown for message in self.phone.received("pagerduty") if "has been for" in message.shown]
            self.expect("the outage does not repeat the run's failure", not repeats, "\n".join(repeats))
            self.narrate("Ada corrects the configuration of web2")
            shop.set_listen_options("web2", "")
            self.follow("retry", failed, "--yes")
            self.vote("approve", "deploy")
            self.wait_for_end("deploy", "succeeded")
        self.expect_in_page("invalid parameter")
        self.assertEqual([shop.release(node) for node in NODES], ["2", "2", "2"])

    def test_requested_rollback(self) -> None:
        shop = Shop(self)
        self.configure(shop.configuration(), [RESTART], ["canary"])
        with self.play(pages=0):
            self.follow("run", "canary")
            self.wait("the release is observed", lambda: "Observe the release" in self.read("run.log"))
            self.assertEqual(shop.release("web1"), "2")
            self.type("cancel", self.runs("canary")[0]["run"], "--undo")
            self.wait_for_end("canary", "cancelled")
            self.observe(REPORT_AFTER)
        self.assertEqual(shop.release("web1"), "1")

    def test_intended_stop(self) -> None:
        shop = Shop(self)
        self.configure(shop.configuration(), [RESTART], ["retire"], autonomy=AUTOMATIC, page_after=f"{REPORT_AFTER}s")
        with self.play(pages=0, leaves_node_down=True):
            self.follow("run", "retire")
            self.wait_for_end("retire", "succeeded")
            self.wait_for_health("web3", is_up=False)
            self.observe(REPORT_AFTER + 5)
        self.assertIsNone(shop.release("web3"), "web3 was started without an approval")

    def test_stop_that_a_script_does_not_end(self) -> None:
        shop = Shop(self)
        self.configure(shop.configuration(), [RESTART], ["upgrade"])
        with self.play(pages=1):
            self.follow("run", "upgrade")
            self.wait_for_end("upgrade", "succeeded")
            self.phone.recovery = lambda: shop.release("web3") is not None
            self.wait_for_page()
            self.vote("approve", RESTART)
            self.wait_for_end(RESTART, "succeeded")
        self.expect_in_page("web3 is down")

    def test_failed_repair(self) -> None:
        shop = Shop(self)
        # The run reports its error only to the chat, so the pager depends on the daemon's page.
        self.runbook_channels = ["slack"]
        self.configure(shop.configuration(), [RESTART], autonomy=AUTOMATIC)
        with self.play(pages=1):
            cause = self.write("web2/start-error", "cannot load certificate shop.pem\n")
            self.crash(shop, "web2")
            self.wait_for_end(RESTART, "failed")
            self.wait_for_page()
            # A recovery in the first seconds would be attributed to the run, which would then need a follow-up.
            self.wait("the daemon has checked the repair", lambda: "has not cleared" in self.status("text"))
            self.wait_for_delivery()
            latest = self.phone.received("pagerduty")[-1].shown
            self.expect("the pager's latest message has the cause", "cannot load certificate" in latest, latest)
            self.narrate("$ selfheal status", self.status("text"))
            self.narrate("Ada replaces the certificate, and starts nginx on web2")
            cause.unlink()
            shop.control("web2", "start")
        self.check_first_messages("cannot load certificate", COMMAND)

    def test_second_crash(self) -> None:
        shop = Shop(self)
        self.trigger_delay = TIME_TO_READ_LOG
        self.configure(shop.configuration(), [RESTART], autonomy=AUTOMATIC)
        with self.play(pages=1):
            self.narrate("nginx is killed on web2")
            shop.control("web2", "stop")
            self.wait_for_end(RESTART, "succeeded")
            self.wait("the problem is closed", lambda: not self.problems())
            self.wait_for_delivery()
            earlier = len(self.phone.messages)
            self.write("web2/error.log", "[emerg] out of memory\n")
            self.crash(shop, "web2")
            self.wait_for_page()
            self.vote("approve", RESTART)
            self.wait_for_end(RESTART, "succeeded")
        self.check_first_messages("out of memory", QUESTION, skipping=earlier)
        self.expect_in_page("back after a repair")

    def test_mass_failure(self) -> None:
        nodes = [f"web{number}" for number in range(1, 13)]
        shop, failing = Shop(self, nodes), nodes[:9]
        self.trigger_delay = TIME_TO_READ_LOG
        self.configure(shop.configuration(), [RESTART])
        with self.play(pages=1):
            # The first wave exceeds the panic threshold, so that there is one question however late the others come.
            for wave in (failing[:5], failing[5:7], failing[7:]):
                self.narrate(f"nginx is killed on {', '.join(wave)}")
                for node in wave:
                    self.write(f"{node}/error.log", "[emerg] out of memory\n")
                shop.kill(wave)
                self.wait_for_health(wave[-1], is_up=False)
            # The triggers of the last nodes fire too.
            self.observe(TIME_TO_READ_LOG)
            self.wait_for_page()
            self.narrate("$ selfheal status", self.status("text"))
            self.narrate("Ada starts nginx on these nodes")
            self.phone.recovery = lambda: all(map(shop.release, failing))
            # One by one, the starts can take so long that the daemon rightly asks again about the last nodes.
            with ThreadPoolExecutor(len(failing)) as pool:
                list(pool.map(lambda node: shop.control(node, "start"), failing))
        self.check_first_messages("out of memory", QUESTION)

    def test_daemon_cannot_start(self) -> None:
        self.configure(Shop(self).configuration(), [RESTART])
        with self.play(pages=1):
            self.narrate("The daemon is stopped, and its configuration gets a misspelled key")
            self.daemon.terminate()
            self.daemon.wait(TIME_LIMIT)
            configuration = json.loads(self.read("selfheal.yaml"))
            self.write("selfheal.yaml", configuration | {"monitoring": {"intervall": "1s"}})
            for _ in range(3):
                self.narrate("The service manager starts the daemon")
                daemon = self.start("daemon.log", SELFHEAL, "serve", env=self.environment)
                self.assertNotEqual(daemon.wait(TIME_LIMIT), 0, self.read("daemon.log"))
            counts = {channel: len(self.phone.received(channel)) for channel in CHANNELS}
            self.expect("three starts send one message", set(counts.values()) == {1}, counts)
            self.narrate("Ada corrects the file, and the service manager starts the daemon")
            self.write("selfheal.yaml", configuration)
            self.phone.recovery = lambda: True
            self.serve()
        self.check_first_messages("cannot start.*intervall", "For details: (selfheal|journalctl) ")


def leads(member: str) -> bool:
    try:
        with socket.create_connection((member, 2181), timeout=2) as connection, connection.makefile() as answer:
            connection.sendall(b"srvr")
            return "Mode: leader" in answer.read()
    except OSError:
        return False


class ConcurrentSuite(unittest.TestSuite):
    """Runs several stories at once, because they mostly wait; more would keep their daemons from probing on time.

    The mass failure comes afterwards. Beside the others, its daemon gets too little CPU time for its twelve nodes, and
    rightly warns that its probe results are old.
    """

    def run(self, result: unittest.TestResult, debug: bool = False) -> unittest.TestResult:
        stories = [test for test in self if isinstance(test, Story)]
        last = [test for test in stories if test.id().endswith(".test_mass_failure")]
        with ThreadPoolExecutor(default_jobs()) as pool:
            for future in [pool.submit(test.run, result) for test in stories if test not in last]:
                future.result()
        for test in last:
            test.run(result)
        return result


def load_tests(loader: unittest.TestLoader, tests: unittest.TestSuite, pattern: str | None) -> unittest.TestSuite:
    return ConcurrentSuite(loader.loadTestsFromTestCase(Stories))
