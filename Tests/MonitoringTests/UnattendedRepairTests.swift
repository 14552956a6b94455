// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import ProblemTracking
import RunPlan
import RunVocabulary
import Testing
import WatchSettings

/// The triggers of the built-in Kafka runbooks under `watch.unattended_repairs`.
@Suite struct UnattendedRepairTests {
    private static func site(_ change: (inout MonitorSettings) -> Void = { _ in }) throws -> KafkaSite {
        var site = try KafkaSite(every: .seconds(3)) {
            $0.repairsUnattended = true
            change(&$0)
        }
        site.fixture.wait(.seconds(30))
        return site
    }

    /// The text of the approval before the last run, or `nil` if it needed none.
    private static func question(_ site: KafkaSite) throws -> String? {
        let launch = try #require(site.fixture.launches.last)
        #expect((launch.onEvidence == .unattendedRepairs) != launch.plan.hasEntryGate)
        return launch.plan.hasEntryGate ? site.fixture.decided.last { $0.kind == .started }?.reason : nil
    }

    @Test(arguments: [
        (["b1"], "restart_service"), (["c1"], "restart_service"), (["b1", "b2", "b3", "b4", "b5"], "cascade_failure"),
        (["c1", "c2"], "kraft_quorum_loss"),
    ])
    func `crashed nodes are started within seconds, however many they are`(nodes: [String], runbook: String) throws {
        var site = try Self.site()
        site.show(down: nodes, as: .crashed)
        site.fixture.wait(.seconds(9))
        #expect(site.fixture.launches.map(\.plan.runbook) == [runbook] && site.fixture.notices.isEmpty)
        #expect(try Self.question(site) == nil)
    }

    @Test(
        arguments: [["b1"], ["b1", "b2"]],
        [(ServiceState?.some(.stopped), "stopped on request"), (nil, "does not say")]
    )
    func `a stop, or what may be one, asks after the usual wait`(nodes: [String], cause: (ServiceState?, String)) throws
    {
        var site = try Self.site { $0.autonomy = ["restart_service": .everywhere(.automatic)] }
        site.show(down: nodes, as: cause.0)
        site.fixture.wait(.seconds(55))
        #expect(site.fixture.launches.isEmpty)
        site.fixture.wait(.seconds(40))
        #expect(try Self.question(site)?.contains(cause.1) == true)
    }

    @Test(arguments: [true, false])
    func `a crash needs an approval without the setting, or if the site has chosen approvals`(isChosen: Bool) throws {
        var site = try Self.site {
            $0.repairsUnattended = isChosen
            $0.autonomy = isChosen ? ["restart_service": .byCluster(["c": .approve])] : [:]
        }
        site.show(down: ["b1"], as: .crashed)
        site.fixture.wait(.seconds(9))
        #expect(try Self.question(site)?.contains("autonomy: approve") == true)
    }

    @Test(arguments: [(["b1", "b2"], ["b1"]), (["b1"], ["b1", "b2"])], [20, 70] as [Int64])
    func `a second crash within the hour asks, whichever runbook repaired the first`(
        crashes: ([String], [String]),
        minutes: Int64
    ) throws {
        var site = try Self.site()
        site.show(down: crashes.0, as: .crashed)
        site.fixture.wait(.seconds(20))
        site.show()
        site.fixture.wait(.seconds(40))
        site.fixture.end(1, hasActed: true)
        site.fixture.wait(.minutes(minutes))
        site.show(down: crashes.1, as: .crashed)
        site.fixture.wait(.seconds(9))
        #expect(site.fixture.launches.count == 2)
        #expect(try Self.question(site)?.contains("b1 also failed") == (minutes < 60 ? true : nil))
    }

    @Test func `a repair that starts before the node is seen down is the attempt on its outage`() throws {
        var site = try Self.site()
        site.show(down: ["b1"], as: .crashed)
        site.fixture.wait(.seconds(9))
        try #require(site.fixture.launches.count == 1 && site.fixture.machine.health(of: "b1") == .up)
        site.show(down: ["b1"], ["b1": ["starting"]])
        site.fixture.wait(.minutes(9))
        #expect(
            site.fixture.notified == [] && site.fixture.machine.openProblems.map(\.state) == [.running],
            "\(site.fixture.machine.openProblems)"
        )
        site.fixture.wait(.minutes(2))
        #expect(site.fixture.notices.map(\.incident) == site.fixture.launches.map(\.incident))
        #expect(site.fixture.notified.first?.contains("run run-1 of 'restart_service' is in progress") == true)
    }

    @Test func `an automatic start checks the evidence too, and keeps the gates`() throws {
        var site = try Self.site {
            $0.repairsUnattended = false
            $0.autonomy = ["restart_service": .everywhere(.automatic)]
        }
        site.show(down: ["b1"], as: .crashed)
        site.fixture.wait(.seconds(9))
        #expect(site.fixture.launches.map(\.onEvidence) == [.automatic])
    }

    @Test func `a node that a run has failed to bring back is not started alone again`() throws {
        var site = try Self.site()
        site.show(down: ["b1", "b2"], as: .crashed)
        site.fixture.wait(.seconds(40))
        site.show(down: ["b1"], as: .crashed)
        site.fixture.wait(.seconds(40))
        site.fixture.end(1, .escalated, hasActed: true)
        site.fixture.wait(.seconds(20))
        #expect(try Self.question(site)?.contains("b1 was already failing") == true)
    }

    @Test func `a held node starts nothing, and does not keep a crashed one down`() throws {
        var site = try Self.site()
        let now = site.fixture.now
        site.fixture.send(
            .holdsChanged(
                [Hold(nodes: ["b1"], by: "ada", reason: "fsck", since: now, until: now + .minutes(60))],
                at: now
            )
        )
        site.show(down: ["b1"], as: .crashed)
        site.fixture.wait(.minutes(3))
        #expect(site.fixture.launches.isEmpty)
        site.show(down: ["b1", "b2"], as: .crashed)
        site.fixture.wait(.seconds(9))
        #expect(try Self.question(site) == nil)
    }

    @Test(arguments: [true, false])
    func `a crash that is still reported after another run's repair starts a run only if it lasts`(lasts: Bool) throws {
        var site = try Self.site()
        let (run, began) = (RunID("manual"), site.fixture.now)
        site.fixture.send(
            .asked(run, runbook: "other", by: "ada", isAnyway: false, locks: ["cluster"], parameters: [:], at: began)
        )
        site.show(down: ["c1"], as: .crashed)
        site.fixture.answer(["serving": .bool(true), "answered": .bool(true)], from: "c1")
        site.fixture.wait(.seconds(9))
        site.fixture.send(.runChanged(run, "c1", at: site.fixture.now))
        site.fixture.send(.runEnded(run, .succeeded, at: site.fixture.now))
        site.fixture.wait(.seconds(4))
        #expect(site.fixture.launches.isEmpty)
        if !lasts { site.show() }
        site.fixture.wait(.seconds(20))
        #expect(site.fixture.launches.map(\.plan.runbook) == (lasts ? ["restart_service"] : []))
    }

    @Test func `a repair that cannot leave a held node out says why`() throws {
        var site = try Self.site()
        let now = site.fixture.now
        let hold = Hold(nodes: ["b1"], by: "ada", reason: "fsck", since: now, until: now + .minutes(60))
        site.fixture.send(.holdsChanged([hold], at: now))
        site.show(down: ["b1", "b2", "b3"], as: .stopped)
        site.fixture.wait(.minutes(3))
        #expect(site.fixture.launches.isEmpty)
        let reason = site.fixture.decision(on: "cascade_failure")?.reason ?? ""
        #expect(reason.contains("b1 is held by ada") && reason.contains("without that node, because b2 "), "\(reason)")
    }

    @Test func `the status and the page of a node that nothing repairs have its finding`() throws {
        var site = try Self.site()
        site.show(down: ["b1"], as: .stopping)
        site.fixture.wait(.minutes(2))
        #expect(site.fixture.machine.openProblems.map(\.summary) == ["b1 is stopping"])
        #expect(site.fixture.notices.first?.message.contains("Cause: b1 is stopping") == true)
    }
}
