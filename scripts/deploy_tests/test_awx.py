"""Runs the runbook awx_job against a stand-in for AWX."""

import json
import signal

from .mock import Mock, Reply, Request
from .support import RunbookCase, wait_until


class AWX(Mock):
    """Has template 7, which launches job 42. Like AWX, it ignores a limit that the template does not prompt for."""

    prompts = True
    prompts_at_launch = True
    loses_reply = False
    hosts = ("kafka1", "kafka2", "kafka3")
    groups: tuple[str, ...] = ("brokers",)
    # The status of the job at each poll. The last one stays.
    statuses: tuple[str, ...] = ("pending", "running", "successful")
    polls = 0
    limits: tuple[str, ...] = ()
    is_cancelled = False

    def answer(self, request: Request) -> Reply | None:
        if request.headers.get("authorization") != "Bearer t0ken-1":
            return Reply(401, {"detail": "Authentication credentials were not provided."})
        status = "canceled" if self.is_cancelled else self.statuses[min(self.polls, len(self.statuses) - 1)]
        has_results = self.polls > len(self.statuses) + 1
        match request.method, request.path.removeprefix("/api/v2"):
            case "GET", "/job_templates/7/launch/":
                defaults = {"job_slice_count": 1, "inventory": {"name": "site", "id": 3}}
                return Reply(200, {"ask_limit_on_launch": self.prompts, "defaults": defaults})
            case "GET", "/inventories/3/groups/":
                return Reply(200, {"count": len(set(self.groups) & set(request.query["name__in"].split(",")))})
            case "POST", "/job_templates/7/launch/":
                return self.launch(request)
            case "GET", "/jobs/42/":
                self.polls += 1
                return Reply(200, {"id": 42, "status": status, "event_processing_finished": has_results})
            case "GET", "/jobs/42/job_host_summaries/":
                hosts = [host for host in self.hosts if has_results and host in self.limits[0].split(",")]
                counts = {"ok": 2, "changed": 1, "dark": 0, "failures": int(status == "failed")}
                return Reply(200, {"count": len(hosts), "results": [{"host_name": host} | counts for host in hosts]})
            case "POST", "/jobs/42/cancel/":
                self.is_cancelled = status in ("pending", "running")
                return Reply(202 if self.is_cancelled else 405)
        return Reply(404, {"detail": "Not found."})

    def launch(self, request: Request) -> Reply | None:
        if request.headers.get("content-type") != "application/json":
            return Reply(415)
        asked = json.loads(request.body)
        limit = asked["limit"] if self.prompts and self.prompts_at_launch else ""
        self.limits += (limit,)
        job = {"job": 42, "id": 42, "limit": limit, "ignored_fields": {} if limit else asked}
        return None if self.loses_reply else Reply(201, job)


class AWXTests(RunbookCase):
    runbook = "awx_job"

    def setUp(self) -> None:
        super().setUp()
        self.awx = AWX(self)
        self.configure(
            settings={"awx_api": f"{self.awx.url}/api/v2"}, endpoints=[{"url": self.awx.url, "token": "${TOKEN}"}]
        )

    def test_a_job_is_limited_and_followed(self) -> None:
        process = self.begin("template=7", "nodes=kafka1,kafka3")
        self.end(process, "succeeded", "job 42 succeeded", "kafka3: ok=2 changed=1 unreachable=0 failed=0")
        self.assertEqual((self.awx.limits, self.awx.is_cancelled), (("kafka1,kafka3",), False))

    def test_a_failed_job_fails_the_run(self) -> None:
        self.awx.statuses = ("running", "failed")
        self.end(self.begin("template=7", "nodes=kafka1"), "failed", "kafka1: ok=2 changed=1 unreachable=0 failed=1")

    def test_a_successful_job_that_missed_a_host_fails_the_run(self) -> None:
        self.awx.hosts = ("kafka1", "kafka2", "other")
        self.end(self.begin("template=7", "nodes=kafka1,kafka3"), "failed", "Hosts with a result: 1")

    def test_a_template_that_would_ignore_the_limit_is_refused(self) -> None:
        self.awx.prompts = False
        self.end(self.begin("template=7", "nodes=kafka1"), "escalated", "would ignore the limit")
        self.assertEqual(self.awx.limits, ())

    def test_a_name_that_is_a_group_is_refused(self) -> None:
        self.awx.groups = ("kafka3",)
        self.end(self.begin("template=7", "nodes=kafka1,kafka3"), "escalated", "could run on the whole group")
        self.assertEqual(self.awx.limits, ())

    def test_a_job_whose_limit_was_ignored_is_cancelled(self) -> None:
        self.awx.prompts_at_launch = False
        self.end(self.begin("template=7", "nodes=kafka1"), "escalated", "is being cancelled")
        self.assertEqual((self.awx.is_cancelled, self.awx.polls), (True, 0))

    def test_a_launch_without_a_reply_is_not_repeated(self) -> None:
        self.awx.loses_reply = True
        self.end(self.begin("template=7", "nodes=kafka1"), "escalated", "may have been launched")
        self.assertEqual(self.awx.limits, ("kafka1",))

    def test_cancelling_the_run_cancels_the_job(self) -> None:
        self.awx.statuses = ("pending", "running")
        process = self.begin("template=7", "nodes=kafka1")
        wait_until("the run follows the job", lambda: self.awx.polls)
        process.send_signal(signal.SIGINT)
        self.end(process, "cancelled", "is being cancelled")
        self.assertTrue(self.awx.is_cancelled)

    def test_verify_proves_every_property(self) -> None:
        self.verify("--param=template=7", "--param=nodes=kafka1", "--crashes=0")
