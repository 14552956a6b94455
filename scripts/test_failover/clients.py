"""Drives Clients.java, and keeps the events that it logs."""

import itertools
import json
import subprocess
import threading
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from ha_lab.sandbox import require, run, wait_until

from .servers import ETCD, HERE, JVM_OPTIONS, Datacenter, Network, Site

BY_NAME, BY_PATTERN = GROUPS = ("by-name", "by-pattern")
# The applications' topics, with any number of MirrorMaker's prefixes.
TOPICS = r"(.*\.)?(orders|payments)"


class Event(NamedTuple):
    seconds: float
    words: list[str]


class Record(NamedTuple):
    topic: str
    partition: int
    offset: int
    id: str


def compile_clients(kafka: Path) -> None:
    options = [f"-J{option}" for option in JVM_OPTIONS]
    run("javac", *options, "-proc:none", "-cp", f"{kafka}/libs/*", "-d", "classes", HERE / "Clients.java")


class Jvm:
    def __init__(self, name: str, kafka: Path, enter: Sequence[str] = ()) -> None:
        logging = f"-Dlog4j.configuration=file:{kafka}/config/tools-log4j.properties"
        words = [*enter, "java", *JVM_OPTIONS, logging, "-cp", f"classes:{kafka}/libs/*", "Clients"]
        with open(f"{name}.errors", "w") as errors:
            pipe = subprocess.PIPE
            self._process = subprocess.Popen(words, stdin=pipe, stdout=pipe, stderr=errors, text=True)
        self._events: dict[str, list[Event]] = {}
        self._numbers = itertools.count(1)
        threading.Thread(target=self._read, args=[name], daemon=True).start()

    def _read(self, name: str) -> None:
        with open(f"{name}.log", "w", buffering=1) as log:
            for line in self._process.stdout or []:
                log.write(line)
                time, kind, *words = line.split()
                self._events.setdefault(kind, []).append(Event(int(time) / 1000, words))

    def events(self, kind: str, *first_words: str) -> list[Event]:
        return [event for event in self._events.get(kind, []) if tuple(event.words[: len(first_words)]) == first_words]

    def execute(self, *words: object) -> str:
        """Runs a command to its end, and returns its number."""
        number = str(next(self._numbers))
        command = " ".join(map(str, words))
        print(f"{number} {command}\n", end="", file=self._process.stdin, flush=True)
        outcome = wait_until(f"'{command}' ends", lambda: self.events("done", number))[0].words[1:]
        require(outcome == ["ok"], f"'{command}' failed: {' '.join(outcome)}")
        return number


class Auditor(Jvm):
    """Reads the brokers from the router, which the fence lets pass."""

    def records(self, datacenter: Datacenter, topics: str = TOPICS) -> list[Record]:
        rows = (event.words for event in self.events("result", self.execute("dump", datacenter.servers, topics)))
        return [Record(topic, int(partition), int(offset), key) for _, topic, partition, offset, key in rows]

    def has_members(self, datacenter: Datacenter) -> bool:
        return bool(self.events("result", self.execute("members", datacenter.servers, ",".join(GROUPS))))


class InnerProducer(Jvm):
    """A producer on its own host inside a datacenter. Its packets pass neither the router nor the datacenter's link."""

    def __init__(self, datacenter: Datacenter) -> None:
        network = Network("inner", datacenter.subnet.removesuffix("0") + "1", [1], behind=datacenter.network)
        super().__init__("inner", datacenter.kafka, network.enter)
        self.execute("produce-impatiently", "inner", datacenter.name, datacenter.stale_servers, "orders", 100)

    def times(self, kind: str, since: float = 0) -> list[float]:
        return [event.seconds for event in self.events(kind) if event.seconds > since]

    def pause(self) -> None:
        self.execute("pause")
        wait_until("the inner producer pauses", lambda: self.events("paused"))


class Applications(Jvm):
    """Two consumer groups and up to two producers that follow the coordinator's keys, and producers that do not."""

    def __init__(self, site: Site, *, has_transactions: bool) -> None:
        super().__init__("applications", site.kafka, site.applications.enter)
        self.producers = ["orders", "payments"] if has_transactions else ["orders"]

    def start(self, datacenter: Datacenter) -> None:
        # A new group begins at the end of its topics, so the producers wait until both groups have committed.
        self._move("consumers", datacenter.name, datacenter.client_servers)
        self.drain()
        self._move("producers", datacenter.name, datacenter.client_servers)
        self.start_stale_producer(datacenter)
        threading.Thread(target=self._follow_keys, daemon=True).start()

    def start_stale_producer(self, datacenter: Datacenter) -> None:
        """Starts a producer that ignores the coordinator, so that only the fence stops it."""
        self.execute("produce", f"stale-{datacenter.name}", datacenter.name, datacenter.stale_servers, "orders", 250)

    def _move(self, clients: str, cluster: str, servers: str) -> None:
        if clients == "consumers":
            self.execute("consume", BY_NAME, cluster, servers, "names", ",".join(self.producers))
            self.execute("consume", BY_PATTERN, cluster, servers, "pattern", TOPICS)
        else:
            self.execute("produce", "orders", cluster, servers, "orders", 50)
            if "payments" in self.producers:
                self.execute("transact", "payments", cluster, servers, "payments")

    def _follow_keys(self) -> None:
        words = ["etcdctl", "--endpoints", ETCD, "watch", "--prefix", "selfheal/failover/"]
        watch = subprocess.Popen(words, stdout=subprocess.PIPE, text=True)
        current = {"consumers": "east", "producers": "east"}
        for key, value in itertools.pairwise(watch.stdout or []):
            clients = key.strip().removeprefix("selfheal/failover/")
            if clients in current and (target := json.loads(value))["datacenter"] != current[clients]:
                current[clients] = target["datacenter"]
                self._move(clients, target["datacenter"], target["bootstrap_servers"])

    def pause(self, active: Datacenter) -> None:
        """Pauses all producers, and waits for the last writes to the active cluster."""
        before = {name: len(self.events("paused", name)) for name in [*self.producers, f"stale-{active.name}"]}
        self.execute("pause")
        wait_until("the producers pause", lambda: all(len(self.events("paused", n)) > before[n] for n in before))

    def drain(self) -> None:
        number = self.execute("drain")
        wait_until("both groups have read all", lambda: all(self.events("drained", group, number) for group in GROUPS))

    def writes(self, producer: str, datacenter: Datacenter, since: float) -> list[float]:
        """Returns the times at which the cluster acknowledged the producer's records."""
        return [time for time, _ in self.events("acknowledged", producer, datacenter.name) if time > since]

    def ids(self, kind: str, *first_words: str) -> list[str]:
        return [event.words[-1] for event in self.events(kind, *first_words)]
