// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunExecutor
import RunPorts
import RunTestSupport
import RunVocabulary
import Testing

@Suite struct JournalContractTests {
    @Test func `the began record is durable before the command reaches the host`() async throws {
        let life = EngineIncarnation(try PlanFixture.binding(Sample.everything))
        life.hosts.end("change n2", with: [.exited(status: 1)])
        #expect(try await life.run() == .succeeded)
        #expect(life.hosts.complaints.isEmpty)
        #expect(life.journal.complaints.isEmpty)
        let commands: Int = 3 + 4 + 1
        #expect(life.hosts.ledger.count == commands)
    }

    @Test func `the end of one command and the beginning of the next share one append`() async throws {
        let life = EngineIncarnation(try PlanFixture.binding(Sample.everything))
        _ = try await life.run()
        let shared = life.journal.batches.contains { batch in
            batch.indices.dropLast().contains { index in
                guard case .probed = batch[index], case .began = batch[index + 1] else { return false }
                return true
            }
        }
        let first = try #require(life.journal.batches.first)
        #expect(shared)
        #expect(first.count == 2, "'started' and the first 'began' are one append: \(first)")
    }

    @Test func `effects run in the machine's order, after the flush`() async throws {
        let life = EngineIncarnation(try PlanFixture.binding(Sample.everything))
        _ = try await life.run()
        let began = life.journal.events.compactMap { if case .began(let id, _) = $0 { id } else { nil } }
        #expect(Set(life.hosts.ledger.map(\.effect)) == Set(began))
        #expect(life.journal.status?.state == .ended)
        #expect(life.journal.status?.outcome == .succeeded)
    }

    @Test func `the results of concurrent commands share one append, before later records`() async throws {
        let later = "  - { id: tell, notify: { channels: [oncall], severity: info, message: done } }"
        let runbook = Sample.oneCommand("effect: changes, batch: { size: 3 }", step: later)
        let life = EngineIncarnation(try PlanFixture.binding(runbook, nodes: 3), clock: ManualClock())
        #expect(try await life.run() == .succeeded)
        let ends = life.journal.batches.map { $0.count { if case .ended = $0 { true } else { false } } }
        #expect(ends.filter { $0 > 0 } == [3], "\(life.journal.batches)")
        #expect(life.hosts.complaints.isEmpty && life.journal.complaints.isEmpty)
    }

    @Test func `a batched result is flushed when its window ends`() async throws {
        let clock = ManualClock()
        let life = EngineIncarnation(try PlanFixture.binding(Sample.pair(), nodes: 2), clock: clock)
        life.hosts.hold("change n2")
        async let outcome = life.run()
        let end = await clock.nextAlarm()
        #expect(end == clock.now + Milliseconds(50))
        #expect(!life.journal.holds { if case .ended = $0 { true } else { false } })
        clock.set(end)
        await life.witness.wait { if case .note(.targetEnded(_, "n1", .succeeded, _)) = $0 { true } else { false } }
        life.hosts.release("change n2")
        #expect(try await outcome == .succeeded)
    }

    // A snapshot shows nothing that a crash could lose. One command's end waits for a batch that never fills, and
    // taking a snapshot makes it durable.
    @Test func `a snapshot first flushes batched records`() async throws {
        let life = EngineIncarnation(try PlanFixture.binding(Sample.pair(), nodes: 2), clock: ManualClock())
        life.hosts.hold("change n2")
        async let outcome = life.run()
        await life.hosts.waitForLedger(2)
        while !life.journal.holds({ if case .ended = $0 { true } else { false } }) {
            let machine = try #require(await life.driver.handle.snapshot())
            let isNotified = life.journal.holds { if case .ended = $0 { true } else { false } }
            #expect(machine.inFlight.count == 2 || isNotified)
        }
        life.hosts.release("change n2")
        #expect(try await outcome == .succeeded)
    }

    // If this end were batched, it would not be reported until the other command ends, which here waits for it.
    @Test(.timeLimit(.minutes(5)))
    func `a result that cannot be recovered is flushed without batching`() async throws {
        let life = EngineIncarnation(
            try PlanFixture.binding(Sample.pair(", repeat: never"), nodes: 2),
            clock: ManualClock()
        )
        life.hosts.hold("change n2")
        async let outcome = life.run()
        await life.witness.wait { if case .note(.targetEnded(_, "n1", .succeeded, _)) = $0 { true } else { false } }
        #expect(life.journal.events.contains { if case .ended = $0 { true } else { false } })
        life.hosts.release("change n2")
        #expect(try await outcome == .succeeded)
    }

    // No effect is performed for a record that could not be written. The test rejects each record of a run in turn and
    // checks the ledger.
    @Test func `a journal write failure stops the run before any further effect`() async throws {
        let binding = try PlanFixture.binding(Sample.everything)
        let whole = EngineIncarnation(binding)
        _ = try await whole.run()
        for record in 1...whole.journal.events.count {
            let life = EngineIncarnation(binding, fault: .refuse(record: record))
            await #expect(throws: MemoryJournal.Failure.self) {
                try await life.run()
            }
            #expect(life.journal.complaints.isEmpty, "after a failure at record \(record)")
            #expect(life.hosts.complaints.isEmpty, "after a failure at record \(record)")
            let began = life.journal.events.compactMap { if case .began(let id, _) = $0 { id } else { nil } }
            #expect(Set(life.hosts.ledger.map(\.effect)).isSubset(of: Set(began)))
            #expect(await life.submit { .cancelRequested(by: "me", because: "", at: $0) } == false)
        }
    }

    @Test func `a run that has ended does nothing when it is driven again`() async throws {
        let binding = try PlanFixture.binding(Sample.everything)
        let first = EngineIncarnation(binding)
        _ = try await first.run()
        let second = EngineIncarnation(binding, hosts: first.hosts, history: first.journal.events)
        let before = first.hosts.ledger
        #expect(try await second.run() == .succeeded)
        #expect(second.journal.batches.isEmpty)
        #expect(first.hosts.ledger == before)
    }

    @Test func `an invalid record sequence stops the run and is named`() async throws {
        let binding = try PlanFixture.binding(Sample.everything)
        let start = Instant(milliseconds: 1)
        let life = EngineIncarnation(binding, history: [.started(at: start), .resumed(at: start), .started(at: start)])
        let error = await #expect(throws: ReplayError.self) {
            try await life.run()
        }
        #expect(error?.message == "record 3 of run run-1: the run was started twice")
        #expect(life.hosts.ledger.isEmpty)
        #expect(life.journal.batches.isEmpty)
    }
}
