"""Runs the queries of the dashboards and alert rules on a Prometheus that scrapes a real daemon."""

import json
import re
import socket
from typing import Any
from urllib.parse import urlencode

from .support import DEPLOY, ROOT, SELFHEAL, RunbookCase, documents, get, run, wait_until

RULES = DEPLOY / "prometheus/alerts.yml"
ALERTS = {rule["alert"]: rule["expr"] for rule in documents(RULES.read_text())[0]["groups"][0]["rules"]}
RUNBOOKS = {
    "heal": """
targets: { web: { role: web } }
triggers: [{ condition: "web.exists(n, n.health == 'down')" }]
locks: [web]
steps:
  - { id: start, run: { local: true, command: [touch, DIRECTORY/started], effect: starts } }
  - { id: serves, wait: { targets: web, tcp: { port: main }, until: result.open, every: 100ms }, timeout: 1m }
""",
    "ask": """
steps:
  - id: ask
    approve: { message: Continue, from: [role:sre], timeout: 1h, on_timeout: refused, channels: [broken] }
""",
    # The test closes this request's connection without a response.
    "doubt": """
steps:
  - { id: send, request: { method: POST, url: "http://127.0.0.1:8002/", effect: changes } }
""",
    "fail": """
steps:
  - { id: accepted, request: { method: GET, url: "http://127.0.0.1:9480/health", effect: changes } }
  - { id: fail, run: { local: true, command: ["false"], effect: changes } }
""",
}


def query(expression: str, **options: str) -> list[dict[str, Any]]:
    """Returns the series that have a number."""
    answer = get("http://127.0.0.1:9090/api/v1/query?" + urlencode({"query": expression} | options))
    return [series for series in json.loads(answer)["data"]["result"] if series["value"][1] != "NaN"] if answer else []


def panel_queries() -> list[str]:
    panels = [panel for path in (DEPLOY / "grafana").glob("*.json") for panel in json.loads(path.read_text())["panels"]]
    expressions = [target["expr"] for panel in panels for target in panel["targets"]]
    return [text.replace("$job", "selfheal").replace("$__rate_interval", "1m") for text in expressions]


class MonitoringTests(RunbookCase):
    def test_every_alert_has_a_passing_unit_test_and_is_documented(self) -> None:
        tests = DEPLOY / "prometheus/alerts.test.yml"
        run("promtool", "test", "rules", tests)
        self.assertEqual(set(re.findall(r"alertname: (\w+)", tests.read_text())), set(ALERTS))
        for name in ALERTS:
            self.assertIn(f"`{name}`", (ROOT / "docs/production/observability.md").read_text())

    def test_every_query_returns_data_after_a_heal(self) -> None:
        self.start_servers()
        self.heal()
        self.cause_problems()
        selectors = re.findall(r"\b(?:up|selfheal_\w+|kafka_healing_\w+)\b(?:\{.*?\})?", " ".join(ALERTS.values()))
        raised = ["HighRecoveryFailureRate", "SelfhealRunFailed", "SelfhealApprovalPending", "SelfhealRunInDoubt"]
        raised += ["SelfhealNotificationsFailing", "SelfhealFrozen"]
        # A request that succeeds counts like a command.
        requests = 'kafka_healing_recovery_success_total{action_type="changes"} == 1'
        empty = {*panel_queries(), *selectors, *(ALERTS[name] for name in raised), requests}
        self.assertGreater(len(empty), 30)

        def have_data() -> bool:
            empty.difference_update([expression for expression in empty if query(expression)])
            return not empty

        try:
            wait_until("every query has data", have_data)
        except AssertionError:
            self.fail("these queries return no data:\n" + "\n".join(sorted(empty)))
        # On a busy machine a scrape or a probe can time out, which rightly meets the condition of an alert.
        healthy = "timestamp(up) and up == 1 and on () kafka_healing_node_health_status == 1"
        moment = wait_until("a scrape finds the node up", lambda: query(healthy))[0]["value"][1]
        self.assertTrue(query(ALERTS["SelfhealFrozen"], time=moment))
        self.assertEqual([name for name in ALERTS if name not in raised and query(ALERTS[name], time=moment)], [])

    def start_servers(self) -> None:
        for name, text in RUNBOOKS.items():
            self.write(f"{name}.yaml", f"runbook: {name}" + text.replace("DIRECTORY", str(self.directory)))
        self.configure(
            cluster={"nodes": [{"name": "web1", "host": "127.0.0.1", "port": 8001, "roles": ["web"]}]},
            monitoring={"interval": "1s", "timeout": "900ms"},
            notifications={
                "channels": {
                    "oncall": {"kind": "file", "path": "notices.jsonl"},
                    "broken": {"kind": "webhook", "url": "http://127.0.0.1:1/"},
                }
            },
            watch={
                "runbooks": ["heal.yaml"],
                "manual": ["ask.yaml", "doubt.yaml", "fail.yaml"],
                "channels": ["oncall"],
                "ask": {"from": ["role:sre"], "timeout": "1h"},
            },
            http={"listen": "127.0.0.1:9480"},
        )
        self.daemon = self.start("daemon.log", SELFHEAL, "serve")
        job = {"job_name": "selfheal", "scrape_interval": "500ms", "static_configs": [{"targets": ["127.0.0.1:9480"]}]}
        self.write("prometheus.yml", {"scrape_configs": [job]})
        words = ["--config.file=prometheus.yml", "--storage.tsdb.path=data", "--web.listen-address=127.0.0.1:9090"]
        self.start("prometheus.log", "prometheus", *words)
        # Without a sample of 0, increase() would miss the first event.
        self.wait_for(self.daemon, "daemon.log", "Prometheus has scraped", lambda: query("selfheal_runs_total == 0"))

    def heal(self) -> None:
        asked = self.wait_for(
            self.daemon,
            "daemon.log",
            "the heal asks",
            lambda: re.search(r"approve (\S+) may_it_start", self.read("notices.jsonl")),
        )
        self.selfheal("approve", asked[1], "may_it_start")
        wait_until("the heal starts the service", (self.directory / "started").exists)
        self.addCleanup(socket.create_server(("127.0.0.1", 8001), backlog=4096).close)
        wait_until("the node is up", lambda: query("kafka_healing_node_health_status == 1"))
        wait_until("the heal succeeds", lambda: query('selfheal_runs_total{runbook="heal", outcome="succeeded"} == 1'))

    def cause_problems(self) -> None:
        self.start("ask.log", SELFHEAL, "run", "ask.yaml")
        run(SELFHEAL, "run", "fail.yaml", status=1, cwd=self.directory)
        with socket.create_server(("127.0.0.1", 8002)) as server:
            server.settimeout(60)
            self.start("doubt.log", SELFHEAL, "run", "doubt.yaml")
            with server.accept()[0] as connection:
                connection.recv(4096)
        wait_until(
            "the manual runs wait",
            lambda: {"waiting_for_approval", "in_doubt"} <= {each["state"] for each in self.runs()},
        )
        self.selfheal("freeze", "--reason", "a test")
