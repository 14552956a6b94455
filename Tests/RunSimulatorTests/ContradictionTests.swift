// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunSimulator
import RunbookSource
import Testing

/// Tests scenarios that describe an impossible cluster.
@Suite struct ContradictionTests {
    private func messages(_ text: String) -> [String] {
        SimulationFixture.read(SourceFile(path: "scenario.yaml", text: text)).diagnostics.map {
            "\($0.code) \($0.span.start.line): \($0.message)"
        }
    }

    @Test func `lost data with a position is a contradiction`() {
        let text = """
            scenario: lost
            cluster:
              zookeeper:
                zk1: { data: lost, zxid: 12 }
                zk2: { data: lost, epoch: 2 }
                zk3: { data: stale, zxid: 12 }
            """
        #expect(
            self.messages(text) == [
                "RB0700 4: the scenario contradicts itself: 'zk1' has lost its data, so it cannot have 'zxid'",
                "RB0700 5: the scenario contradicts itself: 'zk2' has lost its data, so it cannot have 'epoch'",
            ]
        )
    }

    @Test func `an ensemble needs a voter`() {
        let text = """
            scenario: observers
            cluster: { zookeeper: { zk1: { observer: true }, zk2: { observer: true } } }
            """
        #expect(
            self.messages(text) == [
                "RB0700 2: the scenario contradicts itself: every ZooKeeper member is an observer, so there are no voters"
            ]
        )
    }

    @Test func `opposite events cannot happen at the same time`() {
        let text = """
            scenario: both
            cluster: { brokers: 3 }
            timeline:
              - { at: 60s, kill: [kafka1, kafka2] }
              - { at: 1m, start: kafka2 }
              - { at: 1m, cut: kafka3 }
              - { at: 1m, hang: kafka1 }
              - { at: 2m, heal: kafka3 }
            """
        #expect(
            self.messages(text) == [
                "RB0700 5: the scenario contradicts itself: 'kill' and 'start' both happen to 'kafka2' at 1m"
            ]
        )
    }

    @Test func `an event after the end of the simulation is reported`() {
        let text = """
            scenario: late
            cluster: { brokers: 3 }
            timeline: [{ at: 11m, kill: kafka1 }]
            until: 10m
            """
        #expect(
            self.messages(text) == ["RB0701 3: this would happen at 11m, but the simulation stops at 10m"]
        )
    }

    @Test func `watch together with a start time is reported as ineffective`() {
        let text = """
            scenario: by_hand
            cluster: { brokers: 3 }
            watch: {}
            start: { at: 1m }
            """
        #expect(self.messages(text) == ["RB0702 3: 'watch' has no effect, because 'start' sets when the run starts"])
    }
}
