"""A new user's first day: the unedited project of 'init --kafka', and only the rights that 'doctor' asks for."""

import re

from host_lab import access
from host_lab.daemon import Daemon
from host_lab.support import Failure, wait_until

from .case import Case, expect

# Some checks are possible only with the rights that an earlier round asked for.
DOCTOR_ROUNDS = 4
HEAL_SECONDS = 400


def _has_canary_topic(case: Case) -> bool:
    return any(each.topic == "selfheal-canary" for each in case.lab.metadata().partitions)


def _follow_doctor(case: Case) -> None:
    rules: dict[str, list[str]] = {}
    for _ in range(DOCTOR_ROUNDS):
        advice = [each for each in case.report("doctor")["hosts"] if each["sudoers"] or each["commands"]]
        if not advice:
            break
        for each in advice:
            host = case.lab.site.hosts[each["node"]]
            rules.setdefault(host.name, []).extend(each["sudoers"])
            host.set_sudoers(*rules[host.name])
            for command in each["commands"]:
                host.shell(command)
    else:
        raise Failure(f"doctor still asks for changes in round {DOCTOR_ROUNDS}")
    expect("the servers for which doctor printed no rule", set(case.lab.servers) - set(rules), set())
    expect("the exit status of doctor", case.selfheal("doctor").returncode, 0)


def _heal_killed_brokers(case: Case, daemon: Daemon) -> None:
    lab = case.lab

    def approvals() -> list[str]:
        return re.findall(r"selfheal (approve \S+ \S+ --digest \w+)", daemon.log.read_text())

    for host in lab.setup.restarting:
        lab.kill(host)
        wait_until(f"the manager of {host} has restarted it", lambda: lab.problem() is None, HEAL_SECONDS)
    lab.kill("kafka3")
    wait_until("the daemon asks for an approval", approvals, HEAL_SECONDS)
    daemon.command(*approvals()[0].split())
    wait_until("the run ends", lambda: any(each.outcome for each in daemon.runs()), HEAL_SECONDS)
    expect("the runs", [(each.runbook, each.outcome) for each in daemon.runs()], [("restart_service", "succeeded")])
    case.expect_commands("kafka3 start")
    wait_until("the cluster is healthy", lambda: lab.problem() is None, 10)


def first_day(case: Case) -> None:
    lab = case.lab
    output = access.init(case.binary, lab, case.directory)
    (case.directory / "init.log").write_text(output)
    expect("the canary is on", "[kafka_cluster, kafka_canary]" in (case.directory / "kafka.yaml").read_text(), True)
    expect("init has created the canary's topic", _has_canary_topic(case), False)
    _follow_doctor(case)
    daemon = Daemon(case.binary, case.configuration)
    try:
        daemon.await_monitoring()
        wait_until("the canary has its topic", lambda: _has_canary_topic(case), 60)
        _heal_killed_brokers(case, daemon)
        before = {name: server.process() for name, server in lab.servers.items()}
        case.run("builtin:rolling_restart_kafka", "succeeded", "between=1s")
        case.expect_one_restart_each()
        renewed = [name for name, server in lab.servers.items() if server.process() not in (0, before[name])]
        expect("the servers with a new process", renewed, [f"kafka{broker}" for broker in lab.brokers])
        case.await_writes()
    finally:
        daemon.stop()
