"""Runs the daemon of a story, acts as its operators, and checks the notifications."""

import contextlib
import itertools
import json
import os
import pwd
import re
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from deploy_tests.support import ENVIRONMENT, ROOT, SELFHEAL, TIME_LIMIT, Case, Process, Value, get, run
from test_runner.plan import BUILD

from . import command_line, printed
from .phone import CHANNELS, Phone
from .shop import PASSWORD, SITE

TRANSCRIPTS = ROOT / os.environ.get("SELFHEAL_PAGES", f"{BUILD}/pages")
# In seconds, and so in rounds of probes.
REPORT_AFTER = 20
PORTS = itertools.count(9480)
LEAD = "+15550199"
LEVELS = [{"channels": ["pagerduty", "sms"]}, {"after": "6h", "to": "role:lead"}]


class Story(Case):
    """Ada starts runs and is on call. Lin answers the approval requests."""

    def setUp(self) -> None:
        super().setUp()
        self.phone = Phone(self)
        self.environment = ENVIRONMENT | {"MOCK_SECRET": "0123456789abcdef" * 2}
        self.port = next(PORTS)
        self.step_ids = {"may_it_start", "report_to"}
        self.acknowledged: set[str] = set()
        # These replace the runbooks' own channels and the seconds that their triggers wait.
        self.runbook_channels = CHANNELS
        self.trigger_delay = 2

    def copy_runbook(self, name: str) -> str:
        """Copies a runbook of the site or a built-in one, with the story's channels and shorter delays."""
        file = f"{name}.yaml"
        text = (SITE / file if (SITE / file).exists() else ROOT / "runbooks" / file).read_text()
        text = text.replace("[oncall]", json.dumps(self.runbook_channels))
        text = text.replace("notifies: oncall", "notifies: slack").replace("for: 30s", f"for: {self.trigger_delay}s")
        self.write(file, text.replace("default: 30s", "default: 1s"))
        self.step_ids.update(re.findall(r"\bid: (\w+)", text))
        return file

    def configure(
        self, site: dict[str, object], watched: Sequence[str], manual: Sequence[str] = (), **watch: object
    ) -> None:
        sections: dict[str, object] = {
            "people": [
                {"name": "ada", "unix_user": pwd.getpwuid(os.geteuid()).pw_name, "roles": ["sre"]},
                {"name": "lin", "roles": ["sre"]},
                {"name": "max", "roles": ["lead"], "phone": LEAD},
            ],
            "security": {"speak_for_others": True},
            "http": {
                "listen": f"127.0.0.1:{self.port}",
                "url": "https://selfheal.example",
                "allow_anonymous": ["metrics"],
            },
            "monitoring": {"interval": "1s"},
            "notifications": {
                "channels": self.phone.channels(),
                "escalation": {"policies": {"sre": {"levels": LEVELS}}},
            },
            "watch": {
                "runbooks": [self.copy_runbook(name) for name in watched],
                "manual": [self.copy_runbook(name) for name in manual],
                "channels": CHANNELS,
                "ask": {"from": "role:sre"},
                "report_after": f"{REPORT_AFTER}s",
            }
            | watch,
        }
        self.write("selfheal.yaml", site | sections)

    def serve(self) -> None:
        self.daemon = self.start("daemon.log", SELFHEAL, "serve", "--format=json", env=self.environment)
        self.wait("the daemon listens", lambda: self.events("listening"))

    def events(self, name: str) -> list[dict[str, Any]]:
        lines = [json.loads(line) for line in self.read("daemon.log").split("\n")[:-1] if line.startswith("{")]
        return [line for line in lines if line["event"] == name]

    def selfheal(self, *words: str) -> str:
        return run(SELFHEAL, *words, cwd=self.directory, env=self.environment)

    def status(self, form: str) -> str:
        # The exit status only says whether an operator is needed.
        self.start("status.log", SELFHEAL, "status", "--all", "--format", form, env=self.environment).wait(TIME_LIMIT)
        return self.read("status.log")

    def problems(self) -> list[dict[str, Any]]:
        return list(json.loads(self.status("json"))["problems"])

    def runs(self, runbook: str) -> list[dict[str, Any]]:
        """Returns the runs of a runbook, newest first."""
        return list(json.loads(self.selfheal("runs", "--runbook", runbook, "--format=json")))

    def narrate(self, event: str, text: str = "") -> None:
        self.phone.note(f"=== {event}", text)

    def type(self, *words: str) -> None:
        self.narrate(f"$ selfheal {' '.join(words)}")
        self.selfheal(*words)

    def follow(self, *words: str) -> Process:
        self.narrate(f"$ selfheal {' '.join(words)}")
        return self.start(f"{words[0]}.log", SELFHEAL, *words, env=self.environment)

    def wait(self, description: str, probe: Callable[[], Value | None]) -> Value:
        """Waits for a condition, and polls less often if the probe is slow."""

        def paced() -> Value | None:
            began = time.monotonic()
            if not (value := probe()):
                time.sleep(min(5 * (time.monotonic() - began), 1))
            return value

        return self.wait_for(self.daemon, "daemon.log", description, paced)

    def rounds(self) -> int:
        """Returns the number of times that the daemon has probed each node."""
        metrics = get(f"http://127.0.0.1:{self.port}/metrics") or ""
        probes = re.findall(r"^kafka_healing_health_checks_total.* (\d+)$", metrics, re.MULTILINE)
        return sum(map(int, probes)) // max(metrics.count("\nkafka_healing_node_health_status"), 1)

    def observe(self, rounds: int, until: Callable[[], object] = lambda: False) -> None:
        """Waits for rounds of probes, in which the daemon could notify. It is no failure if `until` stays false."""
        last = self.wait("the daemon probes", self.rounds) + rounds
        self.wait(f"the daemon has probed {rounds} times", lambda: until() or self.rounds() >= last)

    def wait_for_health(self, node: str, is_up: bool) -> None:
        line = rf'kafka_healing_node_health_status.*"{node}".* {int(is_up)}\n'
        url = f"http://127.0.0.1:{self.port}/metrics"
        self.wait(f"{node} is {'up' if is_up else 'down'}", lambda: re.search(line, get(url) or ""))

    def wait_for_delivery(self) -> None:
        def is_delivered() -> bool:
            # The pages of the second level stay in the queue.
            return all(
                row["recipients"] == [LEAD] for row in json.loads(self.selfheal("notify", "queue", "--format=json"))
            )

        self.wait("the notifications are delivered", is_delivered)

    def wait_for_question(self, runbook: str) -> str:
        """Returns the run that waits for an approval."""
        waiting = self.wait(
            f"{runbook} asks", lambda: [each for each in self.runs(runbook) if each["state"] == "waiting_for_approval"]
        )
        return str(waiting[0]["run"])

    def wait_for_end(self, runbook: str, *outcomes: str) -> None:
        (outcome,) = self.wait(
            f"{runbook} ends", lambda: [r["outcome"] for r in self.runs(runbook)[:1] if r["outcome"]]
        )
        self.narrate(f"The run of {runbook} has ended: {outcome}")
        self.assertIn(outcome, outcomes, self.read("retry.log") or self.read("run.log"))

    def vote(self, verb: str, runbook: str) -> str:
        """Answers a request as soon as it is in Slack, and returns its run."""
        run_id = self.wait_for_question(runbook)

        def is_asked() -> bool:
            return any(run_id in each.text and "[ Deny ]" in each.text for each in self.phone.received("slack"))

        self.observe(REPORT_AFTER, until=is_asked)
        self.expect("the approver is asked in Slack", is_asked(), run_id)
        self.observe(2)
        self.type(verb, run_id, "--as", "lin")
        return run_id

    def wait_for_page(self) -> None:
        self.observe(REPORT_AFTER + 10, until=lambda: self.phone.open_alerts and self.phone.received("sms"))

    def acknowledge(self) -> None:
        """Types each `ack` that a message or the status offers."""
        self.wait_for_delivery()
        self.narrate("$ selfheal status", self.status("text"))
        for subject in dict.fromkeys(re.findall(r"selfheal ack ([\w-]+)", self.phone.transcript())):
            if subject not in self.acknowledged:
                self.acknowledged.add(subject)
                # It may be refused, because an earlier one can cover the same pages.
                self.follow("ack", subject).wait(TIME_LIMIT)
                self.narrate(self.read("ack.log").strip())

    def expect(self, rule: str, holds: object, found: object) -> None:
        """Records a failure, and lets the story continue."""
        with self.subTest(rule):
            self.assertTrue(holds, f"{found}\nSee {TRANSCRIPTS}.")

    @contextlib.contextmanager
    def play(self, pages: int, leaves_node_down: bool = False) -> Iterator[None]:
        """Starts the daemon. After the story, writes its transcript and checks it."""

        def problems_left() -> list[str]:
            return [p["summary"] for p in self.problems() if not leaves_node_down or p["state"] == "needs_operator"]

        try:
            self.serve()
            self.observe(2)
            yield
            self.phone.check_recovery()
            self.observe(REPORT_AFTER, until=lambda: not problems_left() and not self.phone.open_alerts)
            self.observe(5)
            self.wait_for_delivery()
            self.narrate("The end: $ selfheal status", self.status("text"))
        finally:
            TRANSCRIPTS.mkdir(parents=True, exist_ok=True)
            (TRANSCRIPTS / f"{self.id().rpartition('.test_')[2]}.txt").write_text(self.phone.transcript())
        left = problems_left()
        self.expect("no problem is left", not left, left)
        self.check_pages(pages)
        self.check_texts()

    def check_pages(self, pages: int) -> None:
        phone = self.phone
        alerts, sms = len(phone.alerts()), len(phone.sms_before_recovery())
        self.expect("alerts", alerts == pages, f"{alerts} instead of {pages}")
        self.expect("SMS before the recovery", sms == pages, f"{sms} instead of {pages}")
        self.expect("every alert is resolved", not phone.open_alerts, phone.open_alerts)
        if pages:
            latest = {each.recipient: each for each in phone.messages if each.channel != "pagerduty"}
            waiting = [recipient for recipient, message in latest.items() if not message.is_after_recovery]
            self.expect("each recipient of the page gets its end", not waiting, waiting)

    def check_first_messages(self, cause: str, next_step: str, skipping: int = 0) -> None:
        """Checks each channel's first message against two patterns. `skipping` counts those of an earlier incident."""
        messages = [each for each in self.phone.messages[skipping:] if not each.kind.startswith("edit")]
        for channel in CHANNELS:
            shown = next((each.shown for each in messages if each.channel == channel), "")
            self.expect(f"the first message on {channel} has the cause", re.search(cause, shown), shown)
            self.expect(f"the first message on {channel} has the next step", re.search(next_step, shown), shown)

    def check_texts(self) -> None:
        text = "\n".join(each.text for each in self.phone.messages)
        leaks = {each.channel for each in self.phone.messages if PASSWORD in each.text}
        self.expect("passwords are masked", PASSWORD not in self.phone.transcript(), leaks or "status")
        prose = re.sub(r"https://selfheal\.example[^\s|]*", "", text)
        for command in sorted(printed.commands(text), key=lambda each: -len(each.text)):
            prose = prose.replace(command.text, "")
        # An id that is an ordinary word counts only where it is used as a name.
        ids = [rf"\b{n}\b" if "_" in n else rf"['(]{n}[')]|^ *{n}:|\b[Ss]tep:? {n}\b" for n in self.step_ids]
        internals = set(re.findall("|".join([*ids, r"\[\d*\]"]), prose, re.MULTILINE))
        self.expect("no step id or empty list", not internals, sorted(internals))
        errors = {error for each in printed.commands(self.phone.transcript()) if (error := command_line.error(each))}
        self.expect("every command parses", not errors, errors)
