"""The cases that run one runbook manually. Each starts with a healthy cluster, which the driver heals afterwards."""

import re
import shutil
import time

from host_lab import wire
from host_lab.cluster import GROUP, TOPIC
from host_lab.daemon import Daemon
from host_lab.setup import METADATA
from host_lab.support import pause, wait_for_kafka, wait_until

from .case import Case, expect

RECORD_BYTES = 100_000
RESERVE, OTHER_FILE = "selfheal-reserve", "other"

# ── Restarts ──


def restart_killed(case: Case) -> None:
    """The run starts at once, while the killed broker's session is still alive. One start must be enough."""
    case.lab.kill_brokers(3)
    case.run("restart_service", "succeeded", "node=kafka3", "settle_time=2s")
    case.expect_commands("kafka3 start")


def restart_without_leader(case: Case) -> None:
    """All three controllers' ports are open, and there is no leader. A broker that restarted now would stay down."""
    case.break_quorum(case.lab.freeze)
    case.run("restart_service", "escalated", "node=kafka1")
    case.expect_commands()
    case.await_writes()


def rolling(case: Case) -> None:
    case.run("rolling_restart_kafka", "succeeded", "between=1s")
    case.expect_one_restart_each()


def rolling_controllers(case: Case) -> None:
    leader, followers = case.lab.voters()
    case.run("rolling_restart_controllers", "succeeded", "between=1s")
    case.expect_commands()
    restarts = case.commands("kafka-controller")
    expected = [f"{name} restart" for name in (*followers, leader)]
    expect("the controllers' commands", sorted(restarts[:-1]) + restarts[-1:], expected)


# ── cascade_failure ──


def _recover(case: Case, *brokers: int) -> None:
    case.lab.kill_brokers(*brokers)
    case.run("cascade_failure", "succeeded", "settle_time=2s", "inter_recovery_delay=2s")
    case.expect_commands(*(f"kafka{broker} start" for broker in brokers))


def cascade(case: Case) -> None:
    _recover(case, 2, 3)


def cascade_all(case: Case) -> None:
    _recover(case, 1, 2, 3)


def min_isr_3(case: Case) -> None:
    """Every restart would block writes, so the roll refuses. A cascade is still recovered."""
    case.lab.admin("configs", "--alter", "--topic", TOPIC, "--add-config", "min.insync.replicas=3")
    case.run("rolling_restart_kafka", "escalated", "between=1s")
    case.expect_commands()
    cascade(case)
    case.lab.admin("configs", "--alter", "--topic", TOPIC, "--delete-config", "min.insync.replicas")


# ── under_replicated_partitions ──


def under_replicated(case: Case) -> None:
    case.lab.kill_brokers(3)
    case.await_under_replication()
    case.run("under_replicated_partitions", "succeeded", "patience=4s")
    case.expect_commands("kafka3 start")


def lagging_follower(case: Case) -> None:
    """Broker 2 serves, but its fetching of one partition is throttled."""
    lab, setting, is_throttled = case.lab, "follower.replication.throttled", True

    def lift_throttle_after_restart() -> None:
        nonlocal is_throttled
        if is_throttled and case.commands():
            is_throttled = False
            lab.admin("configs", "--alter", "--topic", "slow", "--delete-config", f"{setting}.replicas")

    lab.create_topic("slow", [1, 2], f"{setting}.replicas=0:2")
    lab.admin("configs", "--alter", "--broker", "2", "--add-config", f"{setting}.rate=1000")
    lab.broker(2, "stop")
    lab.write("slow", 200, RECORD_BYTES)
    lab.broker(2, "start")
    wait_for_kafka("only one partition lags", lambda: [each.topic for each in case.lagging()] == ["slow"])
    case.run("under_replicated_partitions", "succeeded", "patience=4s", meanwhile=lift_throttle_after_restart)
    case.expect_commands("kafka2 restart")
    lab.admin("topics", "--delete", "--topic", "slow")


# ── The probe ──


def probe_without_quorum(case: Case) -> None:
    """Without a ZooKeeper quorum, each request for a topic's settings blocks one of a broker's eight handler threads.

    Neither a run, nor a monitor, nor repeated probes may stop the writes.
    """
    case.lab.broker(3, "stop")
    # If ZooKeeper fails before the controller has handled this, probes never reach the topic settings.
    settled = {"alive_brokers": 2, "reassigning": 0}
    wait_until("the controller has settled", lambda: settled.items() <= case.facts("kafka1").items())
    case.await_writes()
    case.break_quorum(case.lab.kill)
    case.run("under_replicated_partitions", "escalated")
    case.expect_commands()
    monitors = "monitoring.monitors=[{ kafka: { ask: [metadata, replication] }, roles: [kafka_broker] }]"
    daemon = Daemon(case.binary, case.configuration, f"{case.runbooks}/cascade_failure.yaml", "--set", monitors)
    try:
        end = time.monotonic() + 30
        while time.monotonic() < end:
            case.selfheal("probe", "kafka", "kafka1", "kafka2", "--ask", "replication")
            pause(1)
        expect("the daemon's runs", daemon.runs(), [])
    finally:
        daemon.stop()
    wait_for_kafka("both running brokers answer", lambda: wire.metadata("kafka1") and wire.metadata("kafka2"), 0)
    case.await_writes()


def user_without_acls(case: Case) -> None:
    """Kafka hides the topics from a user without ACLs. The count must be unknown, not zero."""
    case.lab.broker(3, "stop")
    case.await_under_replication()
    known, unknown = case.facts("kafka1"), case.facts("kafka1", "--set", "kafka.sasl.user=guest")
    expect("the user with ACLs sees under-replicated partitions", bool(known.get("under_replicated")), True)
    expect("the user without ACLs got an answer", unknown.get("answered"), True)
    expect("the count for the user without ACLs", unknown.get("under_replicated"), None)


# ── consumer_lag ──


def consumer_lag(case: Case) -> None:
    consumer = case.lab.clients["consumer"]
    consumer.control("stop")
    case.await_writes(700, 60)
    case.run("consumer_lag", "succeeded", f"group={GROUP}", "most=500")
    expect("the consumer runs", consumer.process() > 0, True)


# ── Disks ──


def _expect_first_record(case: Case, topic: str) -> None:
    answer = case.lab.admin("get-offsets", "--topic", topic, "--time", "earliest")
    expect("the earliest offset", answer.strip(), f"{topic}:0:0")


def _fill_until_exit(case: Case, name: str) -> None:
    case.lab.fill(case.lab.disk(3) / name)
    wait_until("kafka3 exits", lambda: not case.lab.servers["kafka3"].process())


def disk_retention(case: Case) -> None:
    """The broker runs with its disk at 92 %. A shorter retention frees room, and the topic gets its own one back."""
    lab, retention = case.lab, "retention.ms=86400000"
    lab.create_topic("bulk", [1, 2, 3], "segment.bytes=1048576", retention)
    lab.write("bulk", 200, RECORD_BYTES)
    usage = shutil.disk_usage(lab.disk(3))
    (lab.disk(3) / OTHER_FILE).write_bytes(bytes(usage.total * 92 // 100 - usage.used))
    case.run("broker_disk_full", "escalated", "topic=bulk", "keep=1h")
    _expect_first_record(case, "bulk")
    case.run("broker_disk_full", "succeeded", "topic=bulk", "keep=5s")
    case.expect_commands()
    expect("the retention is back", f" {retention} " in lab.admin("configs", "--describe", "--topic", "bulk"), True)


def disk_broker_retention(case: Case) -> None:
    """The full broker has a retention of its own. The topic must not keep that as its setting."""
    lab, setting = case.lab, "log.retention.ms"
    lab.admin("configs", "--alter", "--broker", "3", "--add-config", f"{setting}=172800000")
    lab.create_topic("plain", [1, 2, 3], "segment.bytes=1048576")
    lab.write("plain", 200, RECORD_BYTES)
    usage = shutil.disk_usage(lab.disk(3))
    (lab.disk(3) / OTHER_FILE).write_bytes(bytes(usage.total * 92 // 100 - usage.used))
    case.run("broker_disk_full", "succeeded", "topic=plain", "keep=1ms")
    expect("the topic has a retention", "retention.ms" in lab.admin("configs", "--describe", "--topic", "plain"), False)
    lab.admin("configs", "--alter", "--broker", "3", "--delete-config", setting)


def disk_dead_broker(case: Case) -> None:
    """The broker has exited. Retention cannot free its disk, so no record may be deleted."""
    case.lab.create_topic("kept", [1, 2, 3], "segment.bytes=1048576")
    case.lab.write("kept", 40, RECORD_BYTES)
    _fill_until_exit(case, OTHER_FILE)
    case.run("broker_disk_full", "escalated", "topic=kept", "keep=5s")
    case.expect_commands()
    (case.lab.disk(3) / OTHER_FILE).unlink()
    case.lab.heal()
    _expect_first_record(case, "kept")


def disk_reserve(case: Case) -> None:
    _fill_until_exit(case, RESERVE)
    case.run("broker_disk_full", "succeeded")
    case.expect_commands("kafka3 start")


def disk_offline_directory(case: Case) -> None:
    """The broker has two log directories and keeps running. Only a restart brings the full one back."""
    case.lab.fill(case.lab.disk(3) / RESERVE)
    case.await_under_replication()
    case.run("broker_disk_full", "succeeded")
    case.expect_commands("kafka3 restart")


def disk_last_copy(case: Case) -> None:
    """The directory of the last in-sync replica fails briefly. A restart keeps 50 records that an election loses."""
    lab = case.lab
    lab.create_topic("pay", [3, 2])
    lab.write("pay", 10, RECORD_BYTES)
    lab.broker(2, "stop")
    lab.write("pay", 50, RECORD_BYTES)
    (file,) = (disk / OTHER_FILE for disk in lab.disks(3) if (disk / "pay-0").exists())
    lab.fill(file)
    wait_for_kafka("the partition is offline", lambda: lab.metadata().first_partition("pay").leader < 0)
    file.unlink()
    lab.broker(2, "start")
    wait_until("kafka2 has caught up", lambda: case.facts("kafka2").get("lagging_replicas") == 0)
    case.run("recover_offline_partitions", "succeeded")
    case.expect_commands("kafka3 restart")
    expect("the records of the topic", wire.end_offset(lab.metadata(), "pay"), 60)


# ── Reassignments ──


def drain(case: Case) -> None:
    """Brokers 1 and 2 share a rack, as do 3 and 4. Broker 4 has the most replicas, but alone keeps 'pairs' in both."""
    lab = case.lab

    def assignment() -> dict[str, list[int]]:
        return {str(each): each.replicas for each in lab.metadata().partitions}

    for broker in lab.brokers:
        with lab.server_config(broker).open("a") as file:
            print(f"broker.rack=rack{(broker + 1) // 2}", file=file)
        lab.broker(broker, "restart")
        lab.heal()
    lab.admin("topics", "--create", "--topic", "pairs", "--replica-assignment", "1:3,3:2" + ",1:4,2:4,4:1,4:2" * 2)
    lab.produce("pairs", 50, RECORD_BYTES)
    before = assignment()
    case.run("drain_broker", "succeeded", "node=kafka3", "throttle=2000000")
    case.expect_commands()
    after = assignment()
    expect("the replicas of 'pairs'", [after["pairs-0"], after["pairs-1"]], [[1, 4], [4, 2]])
    for name, replicas in before.items():
        replaced = [old for old, new in zip(replicas, after[name], strict=True) if old != new]
        expect(f"the replaced replicas of {name}", replaced, [3] if 3 in replicas else [])
    expect("the throttled brokers", [n for n in lab.brokers if wire.has_throttle(lab.broker_address(n), n)], [])


def stalled_move(case: Case) -> None:
    """Three partitions are being moved, and the target of one is gone."""
    lab, plan = case.lab, [[1, 3], [1, 3], [1, 4]]
    lab.admin("topics", "--create", "--topic", "moved", "--replica-assignment", "1:2,1:2,1:2")
    lab.produce("moved", 300, RECORD_BYTES)
    lab.reassign("moved", plan, "--execute", "--throttle", "20000")
    lab.broker(4, "stop")
    case.run("clear_reassignment", "succeeded")
    remaining = re.findall(r"^moved-\d", lab.admin("reassign-partitions", "--list"), re.MULTILINE)
    lab.reassign("moved", plan, "--cancel", "--preserve-throttles")
    expect("the remaining moves", remaining, ["moved-0", "moved-1"])


# ── Quorum loss ──


def kraft_quorum(case: Case) -> None:
    """The survivor rewrites quorum-state at every election round. The padding makes its copy outlast a round."""
    survivor = case.lab.servers[min(case.lab.setup.voters)]
    padding = survivor.path(f"{METADATA}/__cluster_metadata-0/padding")
    padding.write_bytes(bytes(200 << 20))
    case.break_quorum(case.lab.kill)
    case.run("kraft_quorum_loss", "succeeded", "settle_time=2s")
    padding.unlink()


def controllers_cut(case: Case) -> None:
    """No controller reaches another. From Kafka 4.0 the followers keep naming their last leader."""
    lab, rule = case.lab, ("ipproto", "tcp", "dport", str(wire.CONTROLLER_PORT), "blackhole")
    hosts = [lab.servers[name].host for name in lab.setup.voters]
    for host in hosts:
        host.run("ip", "rule", "add", *rule)
    try:
        wait_until("the leader has resigned", lambda: all(lab.leads(name) is False for name in lab.setup.voters))
        found = case.report("probe", "kafka", "role:kraft_controller", "--ask", "quorum")
        expect("the controllers serve", [each.get("serving") for each in found], [False] * len(hosts))
        case.run("kraft_quorum_loss", "escalated")
        case.expect_commands()
    finally:
        for host in hosts:
            host.run("ip", "rule", "delete", *rule)


def voter_with_new_disk(case: Case) -> None:
    """A combined node loses all of its directories. Afterwards the quorum must survive the loss of another voter."""
    lab = case.lab
    lab.kill_brokers(3)
    lab.empty_disk(3)
    for path in lab.servers["kafka3"].path(METADATA).iterdir():
        shutil.rmtree(path) if path.is_dir() else path.unlink()
    wait_until("the others have a leader", lambda: lab.leads("kafka1") or lab.leads("kafka2"))
    case.await_under_replication()
    case.run("replace_broker_disk", "succeeded", "node=kafka3")
    case.expect_commands("kafka3 start")
    lab.kill_brokers(2)
    wait_for_kafka("the controllers have fenced kafka2", lambda: 2 not in lab.metadata().brokers)


def zookeeper_quorum(case: Case) -> None:
    case.break_quorum(case.lab.kill)
    case.run("zookeeper_quorum_loss", "succeeded", "settle_time=2s")
    case.expect_commands()
