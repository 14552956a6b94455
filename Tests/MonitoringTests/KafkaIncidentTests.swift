// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import ProblemTracking
import RunPlan
import RunVocabulary
import Testing
import WatchSettings

/// The triggers of the built-in Kafka runbooks together: each incident starts one of them.
@Suite struct KafkaIncidentTests {
    struct Incident: CustomTestStringConvertible {
        let testDescription: String
        let runbook: String?
        let down: [String]
        /// The symptoms of each broker; `*` stands for all that run.
        let symptoms: [String: [String]]
        let minutes: Int64

        init(
            _ name: String,
            _ runbook: String?,
            down: [String] = [],
            _ symptoms: [String: [String]] = [:],
            minutes: Int64 = 13
        ) {
            (self.testDescription, self.runbook, self.down, self.symptoms, self.minutes) = (
                name, runbook, down, symptoms, minutes
            )
        }
    }

    private static let fallout = ["offline_partitions", "lagging_group"]
    private static let incidents = [
        Incident("a controller is down", "restart_service", down: ["c1"]),
        Incident("a broker is down", "restart_service", down: ["b1"], ["b1": ["unregistered"], "*": fallout]),
        Incident("a broker hangs", "restart_service", ["b1": ["unregistered"], "b2": fallout]),
        Incident("two of five brokers are down", "cascade_failure", down: ["b1", "b2"], ["*": fallout]),
        Incident("the quorum and a broker are down", "kraft_quorum_loss", down: ["c1", "c2", "b1"]),
        Incident("the quorum and two brokers are down", "kraft_quorum_loss", down: ["c1", "c2", "b1", "b2"]),
        Incident(
            "a full disk stopped a broker",
            "broker_disk_full",
            down: ["b1"],
            ["b1": ["disk_full"], "*": fallout]
        ),
        Incident(
            "a full directory is offline",
            "broker_disk_full",
            ["b1": ["disk_full", "offline_directory"], "*": fallout]
        ),
        Incident("a disk is empty", "replace_broker_disk", down: ["b1"], ["b1": ["empty_disk", "unregistered"]]),
        Incident(
            "the last replica's disk is empty",
            "recover_offline_partitions",
            down: ["b1"],
            ["b1": ["empty_disk"], "*": fallout]
        ),
        Incident(
            "a follower lags",
            "under_replicated_partitions",
            ["b1": ["lagging_follower", "displaced_leaders", "lagging_group"]]
        ),
        Incident(
            "a throttled follower lags",
            "clear_reassignment",
            ["b1": ["lagging_follower", "throttled"]],
            minutes: 7
        ),
        Incident("a throttle is forgotten", "clear_reassignment", ["*": ["throttled"]], minutes: 32),
        Incident("a move is stuck", "clear_reassignment", ["*": ["reassigning", "stalled_reassignment", "throttled"]]),
        Incident("leaders are displaced", "restore_preferred_leaders", ["b1": ["displaced_leaders"]]),
        Incident("a transaction hangs", "abort_hanging_transaction", ["b1": ["hanging_transaction", "lagging_group"]]),
        Incident("a group lags", "consumer_lag", ["b1": ["lagging_group"]]),
        Incident(
            "a leader has dropped its followers",
            "restart_service",
            ["b1": ["sick_leader"], "b2": ["lagging_follower"]]
        ),
        Incident("a planned move", nil, ["*": ["reassigning", "throttled"]], minutes: 32),
        Incident("a slow start", nil, down: ["b1"], ["b1": ["starting", "unregistered"], "*": fallout], minutes: 25),
    ]

    @Test(arguments: incidents)
    func `an incident starts its own runbook and no other`(_ incident: Incident) throws {
        var site = try KafkaSite(down: incident.down)
        site.show(down: incident.down, incident.symptoms)
        var fixture = site.fixture
        fixture.wait(.minutes(incident.minutes))
        #expect(fixture.launches.map(\.plan.runbook) == [incident.runbook].compactMap { $0 })
        // An outage may page, but in the alert of its run.
        let incidents = fixture.notices.map(\.incident) + fixture.launches.map(\.incident)
        #expect(Set(incidents).count <= 1, "\(fixture.notified)")
    }

    @Test func `a lagging group without hosts is diagnosed without a question or a page`() throws {
        var site = try KafkaSite { $0.repairsUnattended = true }
        site.show(["b1": ["lagging_group"]])
        site.fixture.wait(.minutes(7))
        #expect(site.fixture.launches.map(\.plan.hasEntryGate) == [false])
        site.fixture.end(1, .escalated, lastPage: "the group is behind")
        site.fixture.wait(.minutes(30))
        #expect(!site.fixture.notices.contains { $0.severity == .critical }, "\(site.fixture.notified)")
    }

    @Test func `two crashes within a minute are one incident, also if a trigger sees the first before the monitor`()
        throws
    {
        var site = try KafkaSite(every: .seconds(3)) { ($0.repairsUnattended, $0.downAfter) = (true, 3) }
        site.fixture.wait(.seconds(30))
        site.show(down: ["c1"], as: .crashed)
        site.fixture.wait(.seconds(35))
        site.show(down: ["c1", "c2"], as: .crashed)
        site.fixture.wait(.minutes(3))
        let pages = site.fixture.notices.filter { $0.severity == .critical }
        #expect(Set(pages.map(\.incident)).count == 1, "\(site.fixture.notified)")
    }

    @Test(arguments: [false, true])
    func `brokers that crash together share the incident of their trigger`(isUnattended: Bool) throws {
        var site = try KafkaSite(every: .seconds(3)) { ($0.repairsUnattended, $0.downAfter) = (isUnattended, 3) }
        site.fixture.wait(.seconds(30))
        site.show(down: ["b1", "b2", "b3"], as: .crashed)
        site.fixture.wait(.minutes(13))
        #expect(site.fixture.launches.map(\.plan.runbook) == ["cascade_failure"])
        #expect(site.fixture.notices.contains { $0.severity == .critical })
        let incidents = site.fixture.notices.map(\.incident) + site.fixture.launches.map(\.incident)
        #expect(Set(incidents).count == 1, "\(site.fixture.notified)")
    }

    @Test(arguments: [ServiceState.crashed, .stopped])
    func `only crashed ZooKeeper members need no time to rule out an election`(state: ServiceState) throws {
        var site = try KafkaSite(every: .seconds(3), hasZooKeeper: true) { $0.downAfter = 1 }
        site.fixture.wait(.seconds(30))
        site.show(down: ["c1", "c2"], as: state)
        site.fixture.wait(.seconds(20))
        #expect(site.fixture.launches.count == (state == .crashed ? 1 : 0))
        site.fixture.wait(.minutes(2))
        #expect(site.fixture.launches.map(\.plan.runbook) == ["zookeeper_quorum_loss"])

        // The same loss within the cooldown asks as soon.
        site.show()
        site.fixture.end(1, .succeeded)
        site.fixture.wait(.minutes(5))
        site.show(down: ["c1", "c2"], as: state)
        site.fixture.wait(state == .crashed ? .seconds(20) : .minutes(1))
        #expect(site.fixture.launches.count == 2, "\(site.fixture.notified)")
    }

    @Test func `the question about a running broker states its finding once`() throws {
        var site = try KafkaSite { $0.repairsUnattended = true }
        site.show(["b1": ["sick_leader"], "b2": ["lagging_follower"]])
        site.fixture.wait(.minutes(5))
        guard case .approve(let gate)? = site.fixture.launches.first?.plan[Plan.main].states[0].action else {
            Issue.record("the run has no entry gate")
            return
        }
        let text = gate.message.text
        #expect(text.ranges(of: "b1 has dropped its followers").count <= 1 && text.contains("b1"), "\(text)")
        #expect(!text.contains("reports repair"), "\(text)")
    }
}
