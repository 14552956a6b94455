// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment
import Testing

@testable import LiveProbes

/// The records that a crashed broker must have.
@Suite struct SeenRecordsTests {
    private static let assignments = [
        KafkaObservations.Partition("orders", 0, leader: 2, replicas: [1, 2], inSync: [2]),
        KafkaObservations.Partition("moved", 0, leader: 2, replicas: [2, 3], inSync: [2, 3]),
    ]
    private static let all: Set = ["orders-0", "moved-0", "deleted-0"]

    private static var crashed: SeenRecords {
        var records = SeenRecords()
        (records.partitions, records.closed) = ([1: Self.all], [1])
        return records
    }

    @Test func `a partition that was deleted or moved away is not expected, even after the view is lost`() {
        var records = Self.crashed
        records.take(assignments: Self.assignments)
        #expect(records.expected(on: 1) == ["orders-0"])
        records.take(assignments: [])
        #expect(records.expected(on: 1) == ["orders-0"])
    }

    @Test func `a view without any partition of the broker excuses nothing`() {
        var records = Self.crashed
        records.take(assignments: [Self.assignments[1]])
        #expect(records.expected(on: 1) == Self.all)
    }

    @Test func `a broker stays out of an ISR that it has left until its port opens`() {
        var records = Self.crashed
        records.take(assignments: Self.assignments)
        records.take(assignments: [])
        #expect(records.left == [1: ["orders-0"]])
        records.closed = []
        records.take(assignments: [])
        #expect(records.left == [:])
    }

    @Test func `the assignments of an earlier outage do not count`() {
        var records = Self.crashed
        records.take(assignments: Self.assignments)
        records.closed = []
        records.take(assignments: [])
        records.closed = [1]
        #expect(records.expected(on: 1) == Self.all)
    }
}
