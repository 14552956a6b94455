"""A small Kafka client. It lets a test judge the cluster every second, without a JVM and without Selfheal's probe."""

import socket
import struct
import time
from collections.abc import Callable, Iterator
from typing import NamedTuple, TypeVar

Item = TypeVar("Item")

PORT = 9092
CONTROLLER_PORT = 9093
FETCH_BYTES = 1 << 20
TIMEOUT_SECONDS = 5


class KafkaError(OSError):
    """A broker refused a request, or closed the connection."""


class Partition(NamedTuple):
    topic: str
    number: int
    leader: int
    replicas: list[int]
    in_sync: list[int]

    def __str__(self) -> str:
        return f"{self.topic}-{self.number}"


class Metadata(NamedTuple):
    brokers: dict[int, str]
    controller: int
    partitions: list[Partition]
    cluster_id: str

    def first_partition(self, topic: str) -> Partition:
        for partition in self.partitions:
            if (partition.topic, partition.number) == (topic, 0):
                return partition
        raise KafkaError(f"there is no topic '{topic}'")

    def leader_address(self, topic: str) -> str:
        partition = self.first_partition(topic)
        if partition.leader not in self.brokers:
            raise KafkaError(f"{partition} has no leader")
        return self.brokers[partition.leader]


class Answer:
    def __init__(self, data: bytes) -> None:
        self._data = data
        self._position = 0

    def take(self, count: int) -> bytes:
        self._position += count
        return self._data[self._position - count : self._position]

    def number(self, size: int = 4) -> int:
        return int.from_bytes(self.take(size), "big", signed=True)

    def remaining(self) -> int:
        return len(self._data) - self._position

    def varint(self) -> int:
        value = shift = 0
        while (byte := self.take(1)[0]) & 0x80:
            value, shift = value | (byte & 0x7F) << shift, shift + 7
        value |= byte << shift
        return value >> 1 ^ -(value & 1)

    def text(self) -> str:
        return self.take(max(0, self.number(2))).decode()

    def array(self, read: Callable[[], Item]) -> list[Item]:
        return [read() for _ in range(self.number())]

    def check(self) -> None:
        code = self.number(2)
        if code != 0:
            raise KafkaError(f"Kafka's error {code}")

    def enter_only_partition(self) -> None:
        """Skips to the fields of the one partition of the one topic in an answer, and checks its error code."""
        self.number(), self.text(), self.number(), self.number()
        self.check()


def _text(value: str) -> bytes:
    return struct.pack(">h", len(value.encode())) + value.encode()


def _first_partition_of(topic: str) -> bytes:
    return struct.pack(">i", 1) + _text(topic) + struct.pack(">ii", 1, 0)


def _ask(address: str, api: int, version: int, body: bytes, port: int = PORT) -> Answer:
    request = struct.pack(">hhi", api, version, 1) + _text("host-lab") + body
    with socket.create_connection((address, port), TIMEOUT_SECONDS) as connection, connection.makefile("rb") as stream:
        connection.sendall(struct.pack(">i", len(request)) + request)
        size = int.from_bytes(stream.read(4), "big")
        data = stream.read(size)
    if size == 0 or len(data) < size:
        raise KafkaError(f"{address} closed the connection")
    return Answer(data[4:])


def metadata(address: str) -> Metadata:
    answer = _ask(address, 3, 4, struct.pack(">i?", -1, False))

    def broker() -> tuple[int, str]:
        number, host, _port, _rack = answer.number(), answer.text(), answer.number(), answer.text()
        return number, host

    def partition(name: str) -> Partition:
        _error, number, leader = answer.number(2), answer.number(), answer.number()
        return Partition(name, number, leader, answer.array(answer.number), answer.array(answer.number))

    def topic() -> list[Partition]:
        _error, name, _is_internal = answer.number(2), answer.text(), answer.number(1)
        return answer.array(lambda: partition(name))

    _throttle, brokers, cluster, controller = answer.number(), answer.array(broker), answer.text(), answer.number()
    partitions = [each for partitions in answer.array(topic) for each in partitions]
    return Metadata(dict(brokers), controller, partitions, cluster)


def end_offset(cluster: Metadata, topic: str, *, committed: bool = False) -> int:
    """Returns the high watermark of a topic's first partition, or its last stable offset."""
    body = struct.pack(">i?", -1, committed) + _first_partition_of(topic) + struct.pack(">q", -1)
    answer = _ask(cluster.leader_address(topic), 2, 2, body)
    _throttle = answer.number()
    answer.enter_only_partition()
    _timestamp = answer.number(8)
    return answer.number(8)


def _records(batch: Answer, base: int) -> Iterator[tuple[int, bytes]]:
    # The header has 45 bytes between the batch's length and its number of records.
    batch.take(45)
    for _ in range(batch.number()):
        record = Answer(batch.take(batch.varint()))
        _attributes, _time, delta = record.take(1), record.varint(), record.varint()
        _key = record.take(max(0, record.varint()))
        yield base + delta, record.take(max(0, record.varint()))


def read(cluster: Metadata, partition: Partition) -> dict[int, bytes]:
    """Returns the values of a partition by offset. Its records must be uncompressed, and start at offset 0."""
    if partition.leader not in cluster.brokers:
        raise KafkaError(f"{partition} has no leader")
    values: dict[int, bytes] = {}
    while True:
        start = max(values, default=-1) + 1
        body = struct.pack(">iiiibi", -1, 0, 0, FETCH_BYTES, 0, 1) + _text(partition.topic)
        body += struct.pack(">iiqi", 1, partition.number, start, FETCH_BYTES)
        answer = _ask(cluster.brokers[partition.leader], 1, 4, body)
        _throttle = answer.number()
        answer.enter_only_partition()
        end, _stable = answer.number(8), answer.number(8)
        _aborted, _size = answer.take(16 * max(0, answer.number())), answer.number()
        # The last batch of an answer may be cut off.
        while answer.remaining() >= 12:
            base, size = answer.number(8), answer.number()
            if size > answer.remaining():
                break
            values.update(_records(Answer(answer.take(size)), base))
        if max(values, default=-1) + 1 >= end:
            return values
        if max(values, default=-1) < start:
            raise KafkaError(f"{partition} returned no record at offset {start}")


def leads_quorum(address: str) -> bool:
    """Returns whether a KRaft controller says that it is the leader."""
    # DescribeQuorum has compact lengths, and each zero after a structure is its empty list of tags.
    partition = b"\2\x13__cluster_metadata\2" + bytes(4)
    expected = bytes(3) + partition + bytes(2)
    return _ask(address, 55, 0, b"\0" + partition + bytes(3), CONTROLLER_PORT).take(len(expected)) == expected


def has_throttle(address: str, broker: int) -> bool:
    """Returns whether a broker has a replication throttle of its own."""
    names = b"".join(_text(f"{side}.replication.throttled.rate") for side in ("leader", "follower"))
    body = struct.pack(">ib", 1, 4) + _text(str(broker)) + struct.pack(">i", 2) + names + b"\0"
    answer = _ask(address, 32, 1, body)
    _throttle, _resources = answer.number(), answer.number()
    answer.check()
    _message, _type, _name = answer.text(), answer.number(1), answer.text()
    return answer.number() > 0


def _controller_address(cluster: Metadata) -> str:
    if cluster.controller not in cluster.brokers:
        raise KafkaError("there is no controller")
    return cluster.brokers[cluster.controller]


def elect_preferred_leaders(cluster: Metadata) -> None:
    """Requests the elections. Only the metadata shows their results."""
    _ask(_controller_address(cluster), 43, 1, struct.pack(">bii", 0, -1, 3000))


def delete_topics(cluster: Metadata, topics: set[str]) -> None:
    """Requests the deletions. Only the metadata shows their results."""
    body = struct.pack(">i", len(topics)) + b"".join(map(_text, topics)) + struct.pack(">i", 3000)
    _ask(_controller_address(cluster), 20, 1, body)


def _crc32c(data: bytes) -> int:
    value = 0xFFFFFFFF
    for byte in data:
        value ^= byte
        for _ in range(8):
            value = value >> 1 ^ (0x82F63B78 if value & 1 else 0)
    return value ^ 0xFFFFFFFF


def write_outside_transaction(cluster: Metadata, topic: str, transactional_id: str) -> None:
    """Writes a transactional record without adding its partition to a transaction, so that no marker ever follows."""
    leader = cluster.leader_address(topic)
    answer = _ask(leader, 10, 1, _text(transactional_id) + b"\1")
    _throttle = answer.number()
    answer.check()
    _message, _node, coordinator = answer.text(), answer.number(), answer.text()

    answer = _ask(coordinator, 22, 0, _text(transactional_id) + struct.pack(">i", 60_000))
    _throttle = answer.number()
    answer.check()
    producer, epoch = answer.number(8), answer.number(2)

    # Length 7, attributes, both deltas, no key, the value "x", no headers. The numbers are zigzag varints.
    record = b"\x0e\0\0\0\x01\x02x\0"
    now, is_transactional = int(time.time() * 1000), 0x10
    checked = struct.pack(">hiqqqhii", is_transactional, 0, now, now, producer, epoch, 0, 1) + record
    batch = struct.pack(">qiibI", 0, len(checked) + 9, -1, 2, _crc32c(checked)) + checked
    body = _text(transactional_id) + struct.pack(">hi", -1, 3000) + _first_partition_of(topic)
    _ask(leader, 0, 3, body + struct.pack(">i", len(batch)) + batch).enter_only_partition()
