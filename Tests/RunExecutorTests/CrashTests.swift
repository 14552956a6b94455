// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunExecutor
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing

/// Crashes the engine at every record and resumes with another.
@Suite struct CrashTests {
    enum Kind: CaseIterable, Sendable {
        /// The record is durable, but none of its effects were performed.
        case afterRecord
        /// The unflushed records are lost.
        case tornBatch
        /// All effects of the previous record were performed, but none of their results were persisted.
        case beforeRecord

        func fault(_ record: Int) -> MemoryJournal.Fault {
            switch self {
            case .afterRecord: .crashAfter(record: record)
            case .tornBatch: .tear(record: record)
            case .beforeRecord: .refuse(record: record)
            }
        }
    }

    /// Returns what happened on the hosts, without effect IDs.
    ///
    /// An attempt that a crash prevented has a different ID the second time.
    private func deeds(_ hosts: FakeHosts) -> [String] {
        hosts.ledger.map(\.description).sorted()
    }

    private func fresh() -> FakeHosts {
        let hosts = FakeHosts()
        hosts.end("change n2", with: [.exited(status: 1)])
        return hosts
    }

    // No crash causes an action to be repeated, lost or misreported. The test crashes the engine at each record in
    // three ways, resumes, and compares the ledger and outcome with an undisturbed run.
    @Test(arguments: Kind.allCases)
    func `every action runs once wherever the engine crashes`(kind: Kind) async throws {
        let binding = try PlanFixture.binding(Sample.everything)
        let whole = EngineIncarnation(binding, hosts: self.fresh())
        let outcome = try await whole.run()
        let deeds = self.deeds(whole.hosts)
        for record in 1...whole.journal.events.count {
            let first = EngineIncarnation(binding, hosts: self.fresh(), fault: kind.fault(record))
            await #expect(throws: MemoryJournal.Failure.self) {
                try await first.run()
            }
            let second = EngineIncarnation(binding, hosts: first.hosts, history: first.journal.events)
            #expect(try await second.run() == outcome, "\(kind) at record \(record)")
            #expect(self.deeds(first.hosts) == deeds, "\(kind) at record \(record)")
            #expect(Set(first.hosts.ledger.map(\.effect)).count == deeds.count, "\(kind) at record \(record)")
            self.expectTruth(second.journal.events, first.hosts)
        }
    }

    // The same holds when the resuming engine is killed too.
    @Test func `every action runs once when two engines crash`() async throws {
        let binding = try PlanFixture.binding(Sample.everything)
        let whole = EngineIncarnation(binding, hosts: self.fresh())
        let outcome = try await whole.run()
        let deeds = self.deeds(whole.hosts)
        let count = whole.journal.events.count
        for first in stride(from: 1, through: count, by: 2) {
            for distance in stride(from: 1, through: count, by: 3) {
                let one = EngineIncarnation(binding, hosts: self.fresh(), fault: .crashAfter(record: first))
                _ = try? await one.run()
                let history = one.journal.events
                let kind: MemoryJournal.Fault =
                    distance % 2 == 0
                    ? .crashAfter(record: history.count + distance) : .refuse(record: history.count + distance)
                let two = EngineIncarnation(binding, hosts: one.hosts, history: history, fault: kind)
                _ = try? await two.run()
                let three = EngineIncarnation(binding, hosts: one.hosts, history: two.journal.events)
                #expect(try await three.run() == outcome, "\(first), \(distance)")
                #expect(self.deeds(one.hosts) == deeds, "\(first), \(distance)")
                self.expectTruth(three.journal.events, one.hosts)
            }
        }
    }

    /// Checks that the journal's completed commands match the ledger exactly.
    private func expectTruth(
        _ events: [RunEvent],
        _ hosts: FakeHosts,
        sourceLocation: SourceLocation = #_sourceLocation
    ) {
        var done: Set<EffectID> = []
        for case .ended(let effect, let report, _) in events {
            if case .exited = report.ending {
                done.insert(effect)
            }
        }
        #expect(done == Set(hosts.ledger.map(\.effect)), sourceLocation: sourceLocation)
    }

    @Test func `a command that was never sent is resent without using a retry`() async throws {
        let text = Sample.oneCommand()
        let binding = try PlanFixture.binding(text, nodes: 1)
        let first = EngineIncarnation(binding, fault: .crashAfter(record: 2))
        _ = try? await first.run()
        #expect(first.hosts.ledger.isEmpty)
        let second = EngineIncarnation(binding, hosts: first.hosts, history: first.journal.events)
        #expect(try await second.run() == .succeeded)
        #expect(first.hosts.ledger.count == 1)
        #expect(first.hosts.inquiries.count == 1)
    }

    @Test func `a command that still runs is waited for, and not sent again`() async throws {
        let binding = try PlanFixture.binding(Sample.oneCommand(), nodes: 1)
        let first = EngineIncarnation(binding, fault: .refuse(record: 3))
        first.hosts.hold("act")
        let running = Task { try await first.run() }
        await first.hosts.waitForLedger(1)
        first.hosts.release("act")
        _ = try? await running.value
        let second = EngineIncarnation(binding, hosts: first.hosts, history: first.journal.events)
        #expect(try await second.run() == .succeeded)
        #expect(first.hosts.ledger.count == 1)
    }
}
