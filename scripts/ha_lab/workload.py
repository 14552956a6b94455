"""Sends alerts and votes through random instances, as Alertmanager and approvers behind a load balancer do."""

import random
import threading
from concurrent.futures import Future, ThreadPoolExecutor
from datetime import datetime, timezone

from .instances import Instance, Json
from .lab import APPROVERS, Lab

# The seconds between two requests of one client.
PAUSE = 0.2
# The most incidents that are in progress at once.
MAX_INCIDENTS = 64


class Incident:
    """One alert, and the votes for its run.

    A request is repeated until it is accepted, and never afterwards. The run therefore succeeds only if the daemons
    have kept everything that they accepted.
    """

    def __init__(self, lab: Lab, name: str, alert: str = "NeedsApproval") -> None:
        self.lab = lab
        self.name = name
        self.is_accepted = False
        self.votes: set[str] = set()
        self.run: Json | None = None
        began = datetime.now(timezone.utc).isoformat()
        self._alert = {"status": "firing", "labels": {"alertname": alert, "incident": name}, "startsAt": began}

    def send(self, instance: Instance) -> bool:
        if not self.is_accepted and instance.request("/alertmanager", self.lab.alert_token, {"alerts": [self._alert]}):
            self.is_accepted = True
            self.lab.note(f"{instance.name} accepted the alert {self.name}")
        return self.is_accepted

    def refresh(self, instance: Instance) -> Json | None:
        """Reads the run, whose id is known once its first command is in a ledger."""
        run_id = next((command.run for command in self.lab.ledger() if command.incident == self.name), None)
        if run_id and (run := self.lab.api(instance, f"/runs/{run_id}")):
            self.run = run
            return run
        return None

    def vote(self, instance: Instance, person: str, run: Json) -> None:
        for gate in run["gates"]:
            if person not in self.votes and person not in gate["approved_by"]:
                path = f"/runs/{run['summary']['run']}/approve"
                if self.lab.api(instance, path, {"digest": gate["digest"]}, person) is not None:
                    self.votes.add(person)
                    self.lab.note(f"{instance.name} accepted the vote of {person} for {self.name}")

    @property
    def outcome(self) -> str | None:
        return self.run["summary"].get("outcome") if self.run else None

    def forget(self) -> None:
        """Makes the clients send everything again, as they must after the database has lost commits."""
        self.is_accepted, self.votes, self.run = False, set(), None

    def problem(self) -> str:
        """Describes why the run has not succeeded."""
        if not self.is_accepted:
            return f"no instance accepts the alert {self.name}"
        if not self.run:
            return f"the alert {self.name} was accepted, but has no run that has sent a command"
        summary = self.run["summary"]
        for gate in self.run["gates"]:
            if lost := self.votes - set(gate["approved_by"]):
                return f"the accepted votes of {sorted(lost)} are missing from the run {summary['run']}"
        latest = " / ".join(line["text"] for line in self.run["timeline"][-4:])
        return f"the run {summary['run']} of {self.name} is {self.outcome or summary['state']}: {latest}"


class Workload:
    """Drives incidents in the background until their runs have ended."""

    def __init__(self, lab: Lab, dice: random.Random) -> None:
        self.lab = lab
        self.incidents: list[Incident] = []
        self._dice = dice
        self._clients: list[Future[None]] = []
        self._pool = ThreadPoolExecutor(MAX_INCIDENTS)
        self._stopped = threading.Event()

    def add(self, name: str, delay: float = 0) -> None:
        self.incidents.append(Incident(self.lab, name))
        self._start(self.incidents[-1], delay)

    def repeat(self) -> None:
        """Sends all alerts and votes again."""
        self.stop()
        self._stopped.clear()
        for incident in self.incidents:
            incident.forget()
            self._start(incident, 0)

    def has_ended(self) -> bool:
        return all(client.done() for client in self._clients)

    def stop(self) -> None:
        self._stopped.set()
        for client in self._clients:
            client.result()

    def _start(self, incident: Incident, delay: float) -> None:
        self._clients.append(self._pool.submit(self._drive, incident, delay, random.Random(self._dice.random())))

    def _drive(self, incident: Incident, delay: float, dice: random.Random) -> None:
        self._stopped.wait(delay)
        while not incident.outcome and not self._stopped.is_set():
            instances = self.lab.instances
            if incident.send(dice.choice(instances)) and (run := incident.refresh(dice.choice(instances))):
                incident.vote(dice.choice(instances), dice.choice(APPROVERS), run)
            self._stopped.wait(PAUSE)
