"""Compares the hosts' ledgers and the daemons' logs with the guarantees."""

from collections import Counter, defaultdict
from collections.abc import Sequence
from functools import partial

from .hosts import Command
from .lab import Lab
from .sandbox import TIME_LIMIT, Failure, poll, require
from .workload import Workload

# The steps of approved_heal.yaml that run on every host.
STEPS = ("prepare", "repair")


class DoubleCommand(Failure):
    """A command ran more than once."""


def repeated(ledger: Sequence[Command]) -> list[list[Command]]:
    """Returns the executions of each command that ran more than once for an incident, in the same run or not.

    >>> first = Command("web1", "x", "repair", "run1", "a", 1, 1.0, 1.1)
    >>> repeated([first, Command("web2", "x", "repair", "run1", "a", 1, 2.0, 2.1)])
    []
    >>> len(repeated([first, Command("web1", "x", "repair", "run2", "b", 2, 2.0, 2.1)]))
    1
    """
    executions = defaultdict(list)
    for command in ledger:
        executions[command.incident, command.step, command.host].append(command)
    return [commands for commands in executions.values() if len(commands) > 1]


def stale(ledger: Sequence[Command]) -> list[Command]:
    """Returns the commands that reached their host after one of a newer term had begun there.

    >>> newer = Command("web1", "x", "repair", "run1", "b", 2, 1.0, 1.1)
    >>> [command.incident for command in stale([newer, Command("web1", "y", "repair", "run2", "a", 1, 1.2, 1.3)])]
    ['y']

    A command that arrived earlier may be slower to begin, and each host has its own term.

    >>> stale([newer, Command("web1", "y", "repair", "run2", "a", 1, 0.9, 1.3)])
    []
    >>> stale([newer, Command("web2", "y", "repair", "run2", "a", 1, 1.2, 1.3)])
    []
    """
    first_began: dict[tuple[str, int], float] = {}
    for command in ledger:
        first_began.setdefault((command.host, command.term), command.began)
    return [
        command
        for command in ledger
        if any(
            host == command.host and term > command.term and began < command.arrived
            for (host, term), began in first_began.items()
        )
    ]


def check_safety(lab: Lab) -> None:
    """Checks the guarantees that hold at every moment."""
    ledger = lab.ledger()
    for commands in repeated(ledger):
        first = commands[0]
        senders = " and ".join(f"{lab.sender(command).name} in run {command.run}" for command in commands)
        raise DoubleCommand(f"'{first.step}' of {first.incident} ran {len(commands)} times on {first.host}: {senders}")
    for command in stale(ledger):
        raise Failure(f"a command was accepted after one of a newer term: {command}")
    for term, count in Counter(term for term, _ in lab.elections()).items():
        require(count == 1, f"{count} elections had the term {term}")
    for instance in lab.instances:
        instance.check()


def check_recovery(lab: Lab, workload: Workload) -> None:
    """Waits for the end of all runs, and checks that each has succeeded and has run each of its commands once."""
    poll(workload.has_ended, TIME_LIMIT)
    workload.stop()
    check_safety(lab)
    lab.wait_until_whole()
    executed = {(command.incident, command.step, command.host) for command in lab.ledger()}
    for incident in workload.incidents:
        # An earlier answer may have come from a database that has since been replaced.
        incident.run = None
        poll(partial(incident.refresh, lab.leader()), 10)
        require(incident.outcome == "succeeded", incident.problem())
        for step in STEPS:
            for host in lab.hosts:
                name = host.machine.name
                require((incident.name, step, name) in executed, f"'{step}' of {incident.name} never ran on {name}")
