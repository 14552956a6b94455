"""Runs the runbook cruise_control_rebalance against a stand-in for Cruise Control."""

import re
import socket
from urllib.parse import urlencode

from .mock import Mock, Reply, Request
from .support import Process, RunbookCase

PROPOSAL = "11111111-1111-4111-8111-111111111111"
REBALANCE = "22222222-2222-4222-8222-222222222222"


class CruiseControl(Mock):
    """Answers slow requests with 202, and treats a rebalance without 'dryrun=false' as a dry run."""

    executor = "NO_TASK_IN_PROGRESS"
    loses_reply = False
    # The status of the task at each poll, or '' after a restart. The last one stays.
    statuses: tuple[str, ...] = ("Active", "Completed", "InExecution", "InExecution", "Completed")
    polls = 0
    proposals = 0
    rebalances: tuple[dict[str, str], ...] = ()
    is_stopped = False

    def answer(self, request: Request) -> Reply | None:
        if request.query.get("json") != "true":
            return Reply(200, "plain text")
        match request.method, request.path.removeprefix("/kafkacruisecontrol"):
            case "GET", "/state":
                return Reply(200, {"ExecutorState": {"state": self.executor}, "version": 1})
            case "GET", "/proposals" if request.headers.get("user-task-id") == PROPOSAL:
                summary = {"numReplicaMovements": 12, "dataToMoveMB": 3400, "numLeaderMovements": 5}
                return Reply(200, {"summary": summary}, {"User-Task-ID": PROPOSAL})
            case "GET", "/proposals":
                self.proposals += 1
                return Reply(202, {"progress": []}, {"User-Task-ID": PROPOSAL})
            case "POST", "/rebalance":
                self.rebalances += (request.query,) if request.query.get("dryrun") == "false" else ()
                return None if self.loses_reply else Reply(202, {"progress": []}, {"User-Task-ID": REBALANCE})
            case "GET", "/user_tasks":
                status = self.statuses[min(self.polls, len(self.statuses) - 1)]
                self.polls += 1
                tasks = [({"reason": "another user"}, "Completed"), *((query, status) for query in self.rebalances)]
                url = "POST /kafkacruisecontrol/rebalance?"
                listed = [{"RequestURL": url + urlencode(query), "Status": state} for query, state in tasks if state]
                return Reply(200, {"userTasks": listed, "version": 1})
            case "POST", "/stop_proposal_execution":
                self.is_stopped = True
                return Reply(200, {"message": "Proposal execution stopped."})
        return Reply(404)


class CruiseControlTests(RunbookCase):
    runbook = "cruise_control_rebalance"

    def setUp(self) -> None:
        super().setUp()
        self.server = CruiseControl(self)
        self.addCleanup(socket.create_server(("0.0.0.0", 9092)).close)
        self.configure(settings={"cruise_control_api": f"{self.server.url}/kafkacruisecontrol"})

    def approved(self, *parameters: str) -> Process:
        process = self.begin(*parameters)
        asked = self.wait_for(
            process, "run.log", "the run asks", lambda: re.search(r"approve (\S+) may_i", self.read("run.log"))
        )
        self.assertEqual(self.server.rebalances, ())
        self.selfheal("approve", asked[1], "may_i")
        return process

    def test_a_rebalance_is_approved_throttled_and_followed_to_its_end(self) -> None:
        self.end(self.approved("throttle=1000"), "succeeded", "move 12 replicas (3400 MB) and 5 leaders", "is complete")
        self.assertEqual([query["replication_throttle"] for query in self.server.rebalances], ["1000"])
        self.assertGreaterEqual(self.server.polls, len(self.server.statuses))
        self.assertEqual((self.server.proposals, self.server.is_stopped), (1, False))

    def test_a_busy_executor_is_left_alone(self) -> None:
        self.server.executor = "LEADER_MOVEMENT_TASK_IN_PROGRESS"
        self.end(self.begin(), "escalated", "executing another task")

    def test_a_task_with_an_error_fails_the_run(self) -> None:
        self.server.statuses = ("InExecution", "CompletedWithError")
        self.end(self.approved(), "failed", "may be partly done")

    def test_a_forgotten_task_has_an_unknown_result(self) -> None:
        self.server.statuses = ("InExecution", "")
        self.end(self.approved(), "escalated", "does not list its task")
        self.assertEqual((len(self.server.rebalances), self.server.is_stopped), (1, False))

    def test_a_request_without_a_reply_is_followed_and_not_repeated(self) -> None:
        self.server.loses_reply = True
        self.end(self.approved(), "succeeded", "is complete")
        self.assertEqual(len(self.server.rebalances), 1)

    def test_a_task_that_takes_too_long_is_stopped(self) -> None:
        self.server.statuses = ("InExecution",)
        self.end(self.approved("timeout=300ms"), "failed", "is being stopped")
        self.assertTrue(self.server.is_stopped)

    def test_verify_proves_every_property(self) -> None:
        self.verify()
