"""Runs the named stories, each of which checks one promise of docs/production/high-availability.md."""

import doctest
import os
import random
import signal
import time
from collections import Counter
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from pathlib import Path

from . import checker
from .checker import DoubleCommand, check_recovery, check_safety
from .histories import run_history
from .hosts import Command, Fleet
from .instances import Instance
from .lab import Lab, Settings
from .sandbox import Failure, partition, poll, require, uptime, wait_until
from .workload import Incident, Workload


def wait_for_step(lab: Lab, incident: Incident, step: str) -> Command:
    def began() -> Command | None:
        return next((c for c in lab.ledger() if (c.incident, c.step) == (incident.name, step)), None)

    return wait_until(f"'{step}' of {incident.name} begins", began)


def has_ended(lab: Lab, incident: Incident) -> bool:
    return bool(incident.refresh(lab.leader()) and incident.outcome)


def wait_for_success(lab: Lab, incident: Incident) -> None:
    wait_until(f"the run of {incident.name} ends", partial(has_ended, lab, incident))
    require(incident.outcome == "succeeded", incident.problem())
    check_safety(lab)


def begin_heal(lab: Lab, name: str, through: Instance) -> Incident:
    """Starts heal.yaml, and returns while its step 'restart' is running."""
    incident = Incident(lab, name, alert="WebServerStuck")
    wait_until("the alert is accepted", lambda: incident.send(through))
    wait_for_step(lab, incident, "restart")
    return incident


def wait_for_successor(lab: Lab, leader: Instance) -> Instance:
    wait_until(f"another instance takes over from {leader.name}", lambda: lab.leader() is not leader)
    return lab.leader()


def demo(lab: Lab, settings: Settings) -> None:
    lab.start(replace(settings, lease_seconds=10, runbooks=["heal"]))
    lab.sign_in()
    term, leader = lab.elections()[-1]
    follower = next(instance for instance in lab.instances if instance is not leader)
    print(f"Daemons a, b and c share one PostgreSQL. {leader.name} is the leader in term {term}, with a 10 s lease.")
    incident = begin_heal(lab, "web1-stuck", through=follower)
    print(f"An alert arrives at {follower.name}. The leader runs the heal: drain, restart and enable web1.")
    leader.stop()
    killed = uptime()
    print(f"kill -9 {leader.name}, while 'restart' is running on web1.")
    successor = wait_for_successor(lab, leader)
    print(f"After {uptime() - killed:.1f} s the lease has expired, and {successor.name} is the leader.")
    wait_for_success(lab, incident)
    print(f"{successor.name} reads the run's journal from PostgreSQL, and the receipt of 'restart' from web1.")
    print("The receipt has the command's result, so the run continues with 'enable' and succeeds.")
    print("The ledger of web1 shows that each command ran once:")
    for command in lab.ledger():
        sender = lab.sender(command).name
        print(f"  {command.began - killed:+5.1f} s  {command.step:8} from {sender} in term {command.term}")


def no_fencing(lab: Lab, settings: Settings) -> None:
    """The negative control: the checker must find a double command when a debug build switches fencing off."""
    require(doctest.testmod(checker).failed == 0, "the checker's own examples fail")
    for instance in lab.instances:
        instance.environment = {"SELFHEAL_TEST_NO_FENCING": "1"}
    lab.start(settings)
    lab.sign_in()
    try:
        for number in range(3):
            run_history(lab, f"h{number}", ["late-request"], random.Random(number))
    except DoubleCommand as found:
        print(f"without fencing, {found}")
    else:
        raise Failure("no double command was found without fencing; this story needs a debug build")


def rolling_upgrade(lab: Lab, settings: Settings) -> None:
    """Restarts each instance in turn, the leader first. A step-down must be faster than the lease."""
    lease = 20
    lab.start(replace(settings, lease_seconds=lease))
    lab.sign_in()
    workload = Workload(lab, random.Random(1))
    remaining = list(lab.instances)
    try:
        while remaining:
            instance = lab.leader() if lab.leader() in remaining else remaining[0]
            remaining.remove(instance)
            for number in range(3):
                workload.add(f"{instance.name}-{number}", delay=number)
            wait_for_step(lab, workload.incidents[-3], "prepare")
            if instance is lab.leader():
                began = time.monotonic()
                instance.cli("cluster", "step-down")
                successor = wait_for_successor(lab, instance)
                seconds = time.monotonic() - began
                print(f"{instance.name} steps down, and {successor.name} is the leader after {seconds:.1f} s")
                require(seconds < lease * 2 / 3, "the successor waited for the lease to expire")
            instance.stop(signal.SIGTERM)
            instance.binary = Path(os.environ.get("SELFHEAL_NEXT", instance.binary)).resolve()
            instance.start()
            lab.wait_until_whole()
            print(f"{instance.name} has been restarted")
        check_recovery(lab, workload)
    finally:
        workload.stop()
    print(f"{len(workload.incidents)} runs succeeded, and each of their {len(lab.ledger())} commands ran once")


def cron(lab: Lab, settings: Settings) -> None:
    """A schedule fires once if the leader dies just after a due time, and once if there is no leader at that time."""
    lab.start(replace(settings, runbooks=["every_minute"]))
    lab.sign_in()
    wait_until("the schedule fires", lab.ledger, seconds=120)
    first_due = time.time() // 60 * 60
    for moment in ("just after the first due time", "just before the second due time"):
        leader = lab.leader()
        leader.stop()
        print(f"{leader.name} is killed {moment}, and {wait_for_successor(lab, leader).name} takes over")
        leader.start()
        time.sleep(max(0, first_due + 59.5 - time.time()))
    time.sleep(max(0, first_due + 80 - time.time()))
    runs = wait_until("the runs are listed", lambda: lab.api(lab.leader(), "/runs"))["runs"]
    minutes = sorted(int(run["created_at"] / 1000 - first_due) // 60 for run in runs)
    require(minutes == [0, 1], f"runs began in the minutes {minutes}, and not once in each of two minutes")
    require(all(run.get("outcome") == "succeeded" for run in runs), f"a run has not succeeded: {runs}")
    require(len(lab.ledger()) == 2, f"two runs executed {len(lab.ledger())} commands")
    print("each due time started one run")


def store_outage(lab: Lab, settings: Settings) -> None:
    """Without the store no command is sent and an operator is paged. The run continues when the store is back."""
    lab.start(replace(settings, runbooks=["heal"]))
    lab.sign_in()
    incident = begin_heal(lab, "outage", through=lab.leader())
    notices = lab.notices.read_text()
    with partition([instance.machine for instance in lab.instances], lab.database.machines):
        page = wait_until("an operator is paged", lambda: lab.notices.read_text().removeprefix(notices))
        print(f"paged: {page.splitlines()[0]}")
        refused = Incident(lab, "refused", alert="WebServerStuck")
        require(not any(map(refused.send, lab.instances)), "an alert was accepted without the store")
        require(not poll(lambda: lab.ledger()[2:], 3 * settings.lease_seconds), "a command was sent without the store")
    wait_for_success(lab, incident)
    print("no command was sent during the outage, and the run succeeded afterwards")


def standby(lab: Lab, settings: Settings) -> None:
    """A standby takes over only after its site is the last one, and as 'disaster_recovery.failover' says."""
    detection = {"health_check_failures": 5, "consecutive_failures": 3, "timeout_seconds": 30}
    for is_automatic in (False, True):
        automation = {"auto_failover": is_automatic, "notification_channels": ["oncall"]}
        recovery = {"auto_recovery": is_automatic, "recovery_delay_minutes": 0}
        section = {"detection": detection, "automation": automation, "recovery": recovery}
        lab.start(replace(settings, runbooks=["heal"], failover=section))
        lab.sign_in()
        remote, first = lab.instances[-1], lab.leader()
        require(first is not remote, "the standby is the leader although the primary site is up")
        first.stop()
        second = wait_for_successor(lab, first)
        require(second is not remote, "the standby took over although the primary site has an instance")
        incident = begin_heal(lab, f"site-{'automatic' if is_automatic else 'confirmed'}", through=remote)
        notices = lab.notices.read_text()
        second.stop()
        lab.database.primary.crash()
        lab.database.promote()
        lab.database.restore_standby()
        print(f"the primary site is lost during a heal, and its database is promoted (auto_failover: {is_automatic})")
        if not is_automatic:
            confirm_takeover(lab, remote, notices)
        require(wait_for_successor(lab, second) is remote, "the standby did not take over")
        wait_until("the interrupted run ends", partial(has_ended, lab, incident))
        wait_until("healing resumes", partial(is_healing, lab, remote))
        wait_for_success(lab, begin_heal(lab, f"after-{incident.name}", through=remote))
        print(f"{remote.name} has taken over; the interrupted run has {incident.outcome}, and a new one has succeeded")
        first.start()
        second.start()
        lab.wait_until_whole()
        remote.cli("cluster", "step-down")
        print(f"the primary site is back, and {wait_for_successor(lab, remote).name} leads after a step-down")


def is_healing(lab: Lab, instance: Instance) -> bool:
    return lab.is_frozen(instance) is False


def confirm_takeover(lab: Lab, remote: Instance, earlier_notices: str) -> None:
    wait_until("the standby asks", lambda: "cluster take-over" in lab.notices.read_text().removeprefix(earlier_notices))
    require(not poll(lambda: lab.leader() is remote, 3 * lab.settings.lease_seconds), "the standby did not wait")
    remote.cli("cluster", "take-over", remote.name)
    wait_until("the standby is the leader, and frozen", lambda: lab.is_frozen(remote))
    require(not poll(lambda: lab.ledger()[2:], 2), "a command was sent during the freeze")
    remote.cli("unfreeze")
    print("an operator is notified, confirms the takeover, and lifts the freeze")


def probes(lab: Lab, settings: Settings) -> None:
    """Instances share the probes by weight. The nodes of a dead one are probed again within two intervals."""
    interval, count = 5, 300
    lab.start(replace(settings, weights=(100, 100, 200), nodes=count, interval_seconds=interval))
    names = {instance.machine.address: instance.name for instance in lab.instances}

    def owners(seconds: float) -> dict[str, str]:
        lab.fleet.take_probes()
        time.sleep(seconds)
        found = {node: names[prober] for prober, node in lab.fleet.take_probes()}
        missed = {Fleet.address(number) for number in range(count)} - set(found)
        require(not missed, f"{len(missed)} of {count} nodes were not probed within {seconds} s")
        return found

    for role in ("follower", "leader"):
        time.sleep(interval)
        before = owners(1.5 * interval)
        shares = Counter(before.values())
        print(f"nodes of each instance: {dict(sorted(shares.items()))}")
        require(shares["c"] > max(shares["a"], shares["b"]) and len(shares) == 3, "the weights have no effect")
        victim = next(each for each in lab.instances if (each is lab.leader()) == (role == "leader"))
        victim.stop()
        after = owners(2 * interval)
        print(f"{role} {victim.name} is killed, and its {shares[victim.name]} nodes are probed within two intervals")
        if role == "follower":
            moved = [node for node, owner in before.items() if owner not in (victim.name, after[node])]
            require(not moved, f"{len(moved)} nodes of the other instances have moved")
        victim.start()
        lab.wait_until_whole()


STORIES: dict[str, Callable[[Lab, Settings], None]] = {
    "demo": demo,
    "no-fencing": no_fencing,
    "rolling-upgrade": rolling_upgrade,
    "cron": cron,
    "store-outage": store_outage,
    "standby": standby,
    "probes": probes,
}
