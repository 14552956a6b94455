"""Mocks of Slack, PagerDuty, an SMS gateway and a mail server, which write one transcript."""

import email
import email.policy
import json
import socketserver
import textwrap
import threading
import time
import unittest
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from deploy_tests.mock import Mock, Reply, Request

CHANNELS = ["slack", "pagerduty", "sms", "mail"]


@dataclass(frozen=True)
class Message:
    channel: str
    recipient: str
    kind: str
    text: str
    is_after_recovery: bool

    @property
    def shown(self) -> str:
        """The text on a phone, which shows only the summary of an alert."""
        return self.text.partition("-- details --")[0]


class Phone(Mock):
    def __init__(self, case: unittest.TestCase) -> None:
        super().__init__(case)
        self.messages: list[Message] = []
        self.open_alerts: set[str] = set()
        # It is evaluated when a message arrives, so that a slow test cannot misplace the recovery.
        self.recovery: Callable[[], bool] = lambda: False
        self.has_recovered = False
        self.entries: list[str] = []
        self.began = time.monotonic()
        self.lock = threading.RLock()
        self.mail_port = self.serve_mail(case)

    def channels(self) -> dict[str, object]:
        """Returns the configuration's `notifications.channels`."""
        secret = "${MOCK_SECRET}"
        app = {"token": secret, "signing_secret": secret, "channel": "#ops"}
        addresses = {"from": "selfheal@example.com", "to": "oncall@example.com"}
        return {
            "slack": {"kind": "slack", "url": f"{self.url}/slack", **app},
            "pagerduty": {"kind": "pagerduty", "url": f"{self.url}/pagerduty", "routing_key": secret},
            "sms": {"kind": "sms", "url": f"{self.url}/sms", "to": "+15550100"},
            "mail": {"kind": "smtp", "server": f"smtp://127.0.0.1:{self.mail_port}", **addresses},
        }

    def received(self, channel: str, kind: str | None = None) -> list[Message]:
        return [each for each in self.messages if each.channel == channel and kind in (None, each.kind)]

    def alerts(self) -> list[Message]:
        return self.received("pagerduty", "new alert")

    def sms_before_recovery(self) -> list[Message]:
        return [each for each in self.received("sms") if not each.is_after_recovery]

    def transcript(self) -> str:
        counts = ", ".join(f"{channel} {len(self.received(channel))}" for channel in CHANNELS)
        summary = (
            f"Messages: {len(self.messages)} ({counts}). Alerts: {len(self.alerts())}. "
            f"SMS before the recovery: {len(self.sms_before_recovery())}."
        )
        return "\n\n".join([summary, *self.entries]) + "\n"

    def note(self, heading: str, text: str = "") -> None:
        self.entries.append(
            f"{time.monotonic() - self.began:5.1f}s {heading}\n{textwrap.indent(text, ' ' * 9)}".rstrip()
        )

    def check_recovery(self) -> bool:
        with self.lock:
            if not self.has_recovered and self.recovery():
                self.has_recovered = True
                self.note("=== Recovery")
            return self.has_recovered

    def receive(self, channel: str, recipient: str, kind: str, text: str) -> None:
        with self.lock:
            self.messages.append(Message(channel, recipient, kind, text, self.check_recovery()))
            self.note(f"{channel.upper()} {recipient}: {kind}", text)

    def answer(self, request: Request) -> Reply:
        body = json.loads(request.body or "{}")
        match request.path:
            case "/sms" if body:
                self.receive("sms", body["to"], "message", body["text"])
            case "/pagerduty" if body:
                self.receive_event(body)
                return Reply(202, {"status": "success"})
            case "/slack/chat.postMessage" | "/slack/chat.update":
                stamp = body.get("ts", f"{len(self.received('slack')) + 1}.0")
                kind = f"edit of {stamp}" if "ts" in body else f"post {stamp}"
                kind += f" in thread {body['thread_ts']}" if "thread_ts" in body else ""
                self.receive("slack", body["channel"], kind, "\n".join(map(block_text, body["blocks"])))
                return Reply(200, {"ok": True, "channel": body["channel"], "ts": stamp})
        return Reply(200, {"ok": True})

    def receive_event(self, event: dict[str, Any]) -> None:
        key = event["dedup_key"]
        if event["event_action"] == "resolve":
            self.open_alerts.discard(key)
            self.receive("pagerduty", key, "resolved", "")
            return
        # A key that was resolved opens a new alert.
        kind = "addition to the open alert" if key in self.open_alerts else "new alert"
        self.open_alerts.add(key)
        payload = event["payload"]
        details = payload["custom_details"]
        lines = [f"({payload['severity']}) {payload['summary']}", "-- details --", details["message"]]
        self.receive("pagerduty", key, kind, "\n".join([*lines, *details["facts"], event.get("client_url", "")]))

    def receive_mail(self, data: bytes) -> None:
        mail: Any = email.message_from_bytes(data, policy=email.policy.default)
        body = mail.get_body(["plain"]).get_content().replace("\r", "")
        self.receive("mail", str(mail["To"]), "message", f"Subject: {mail['Subject']}\n{body}")

    def serve_mail(self, case: unittest.TestCase) -> int:
        phone = self

        class Handler(socketserver.StreamRequestHandler):
            def handle(self) -> None:
                self.wfile.write(b"220 ready\r\n")
                data: bytes | None = None
                for line in self.rfile:
                    if data is None:
                        self.wfile.write({b"DATA": b"354", b"QUIT": b"221"}.get(line.strip(), b"250") + b" ok\r\n")
                        data = b"" if line == b"DATA\r\n" else None
                    elif line == b".\r\n":
                        phone.receive_mail(data)
                        self.wfile.write(b"250 ok\r\n")
                        data = None
                    else:
                        data += line.removeprefix(b".")

        server = socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler)
        threading.Thread(target=server.serve_forever).start()
        case.addCleanup(server.server_close)
        case.addCleanup(server.shutdown)
        return server.server_address[1]


def block_text(block: dict[str, Any]) -> str:
    """Returns the visible text of a Slack block."""
    if "elements" in block:
        return " ".join(map(block_text, block["elements"]))
    text = block["text"] if isinstance(block["text"], str) else block_text(block["text"])
    return f"[ {text} ]" if block["type"] == "button" else text
