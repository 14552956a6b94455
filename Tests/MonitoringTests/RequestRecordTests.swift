// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing

/// Tests when an approval still covers a request after another run of its runbook.
@Suite struct RequestRecordTests {
    private static let read = "- { run: { local: true, command: [version], effect: reads } }"
    private static let probe = "- { id: look, probe: { tcp: { port: 80 }, targets: all } }"

    /// Returns the record of a run whose one change takes 20 seconds; all times are in seconds.
    private static func request(
        at start: Int64,
        delay: Int64 = 0,
        approvedAt vote: Int64,
        by person: PersonName = "mia",
        lock: String? = nil,
        first: [String] = []
    ) throws -> RequestRecord {
        let plan = try PlanFixture.plan(
            """
            runbook: export
            \(first.contains(self.probe) ? "targets: { all: { role: node } }" : "")
            \(lock.map { "locks: [\($0)]" } ?? "")
            steps:
            \(first.joined(separator: "\n"))
            - { id: ask, approve: { message: Go?, from: [role:sre], channels: [chat], timeout: 1h, on_timeout: refused } }
            - { run: { local: true, command: [export], effect: changes } }
            """
        )
        let inventory = MonitorFixture.inventory(nodes: 1)
        let binding = RunBinding(run: "run-1", plan: plan, parameters: [:], inventory: inventory, requestedBy: "sam")
        var machine = RunMachine(binding: binding)
        var events: [RunEvent] = [.started(at: Instant(milliseconds: (start + delay) * 1_000))]
        var next = 0
        while next < events.count {
            let now = events[next].moment
            for effect in try machine.handle(events[next]) {
                switch effect {
                case .openGate(let gate):
                    let ballot = Vote(
                        person: person,
                        roles: ["sre"],
                        decision: .granted,
                        digest: gate.digest,
                        comment: ""
                    )
                    events.append(.voted(gate.step, ballot, at: Instant(milliseconds: vote * 1_000)))
                case .act(let act):
                    let end = act.effectClass.isMutating ? now + .seconds(20) : now
                    events += [
                        .began(act.effect, at: now), .ended(act.effect, CommandReport(.exited(status: 0)), at: end),
                    ]
                case .probe(let id, _):
                    events.append(
                        .probed(id, reports: [ProbeReport(target: "n1", facts: ["answered": .bool(true)])], at: now)
                    )
                default: break
                }
            }
            next += 1
        }
        try #require(machine.outcome == .succeeded)
        return try RequestRecord(of: .stored(events, of: binding), requestedAt: Instant(milliseconds: start * 1_000))
    }

    @Test func `an older request follows a newer one only if its approver has put it there`() throws {
        let newer = try Self.request(at: 10, approvedAt: 30)
        #expect(try Self.request(at: 0, approvedAt: 35).staysApproved(after: newer))
        #expect(try !Self.request(at: 0, approvedAt: 35, by: "raj").staysApproved(after: newer))
        #expect(try !Self.request(at: 0, approvedAt: 60).staysApproved(after: newer))
        #expect(try !Self.request(at: 0, approvedAt: 25).staysApproved(after: newer))
    }

    @Test func `a newer request follows an older one, unless that has overtaken it`() throws {
        let older = try Self.request(at: 0, approvedAt: 30)
        #expect(try Self.request(at: 10, approvedAt: 600, by: "raj").staysApproved(after: older))
        #expect(try !Self.request(at: 10, approvedAt: 25).staysApproved(after: older))
    }

    @Test func `a request that begins late is still the older one`() throws {
        let newer = try Self.request(at: 10, approvedAt: 30)
        #expect(try !Self.request(at: 9, delay: 2, approvedAt: 60).staysApproved(after: newer))
    }

    @Test func `different locks need no order`() throws {
        let newer = try Self.request(at: 10, approvedAt: 30, lock: "a")
        #expect(try Self.request(at: 0, approvedAt: 60, by: "raj", lock: "b").staysApproved(after: newer))
        #expect(try !Self.request(at: 0, approvedAt: 60, by: "raj", lock: "a").staysApproved(after: newer))
    }

    @Test func `an earlier reading asks again, unless only a guard uses it`() throws {
        let older = try Self.request(at: 0, approvedAt: 30)
        let isOpen = "steps.look.results.all(r, r.answered)"
        let cases = [
            ([Self.read], false), ([Self.probe, "- ensure: \"\(isOpen)\""], true),
            ([Self.probe, "- { when: \"!\(isOpen)\", pause: 1s }"], false),
        ]
        for (steps, stays) in cases {
            #expect(
                try Self.request(at: 10, approvedAt: 35, first: steps).staysApproved(after: older) == stays,
                "\(steps)"
            )
        }
        #expect(try Self.request(at: 55, approvedAt: 60, first: [Self.read]).staysApproved(after: older))
    }
}
