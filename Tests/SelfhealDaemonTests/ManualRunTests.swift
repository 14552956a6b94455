// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import ControlService
import Foundation
import RunCore
import RunPlan
import RunStorage
import RunTestSupport
import RunVocabulary
import SelfhealConfiguration
import SelfhealDaemon
import SelfhealEngine
import ServerFixtures
import SocketAPI
import Testing

/// Tests manual runs that are submitted to a daemon over its socket.
@Suite struct ManualRunTests {
    private static let slow = """
        runbook: slow
        parameters:
          event: { type: string, default: none }
          size: { type: enum, values: [small, large], default: small }
        steps:
          - id: allow
            approve: { message: May we?, from: [role:sre], needed: 1, timeout: 15m, on_timeout: refused }
        """

    private func ask(
        _ service: Service,
        _ text: String,
        _ parameters: [String: Fact],
        isAnyway: Bool = false
    ) async throws -> [RunProgress] {
        let order = ManualRunOrder(
            plan: try PlanFixture.plan(text),
            parameters: parameters,
            secrets: nil,
            source: text,
            isAnyway: isAnyway
        )
        let line = OperatorClient(configuration: service.engine.configuration)
        var update: [RunProgress] = []
        let isThere = try await line.follow(.carryOut(order)) { item in
            update.append(item)
            // Detach from a run that waits for approval.
            guard case .happened(let kind, _, _) = item, text == Self.slow else {
                return true
            }
            return kind != "run.started"
        }
        #expect(isThere)
        return update
    }

    private func refusal(_ update: [RunProgress]) -> ControlFailure? {
        update.compactMap { if case .refused(let refusal) = $0 { refusal } else { nil } }.first
    }

    @Test func `a manual run is executed, can be followed, and is known to the monitor`() async throws {
        let directory = try Service.directory()
        let service = try await Service(directory)
        let runbook = try Service.runbook(directory)
        let update = try await self.ask(service, runbook.source, ["event": .string("by hand")])
        guard case .began(let binding, nil)? = update.first, case .ended(.succeeded, nil)? = update.last else {
            Issue.record("it did not go well: \(update)")
            return
        }
        var machine = RunMachine(binding: binding)
        for case .happened(let kind, let at, let body) in update {
            _ = try machine.handle(try RunEvent(EventRecord(kind: kind, at: at, body: Array(body.utf8))))
        }
        #expect(machine.outcome == .succeeded)
        #expect(Service.ledger(directory) == ["by hand"])
        let line = OperatorClient(configuration: service.engine.configuration)
        let why = try await line.send(.why(runbook: "write_down"))
        #expect(why.text.contains("requested run \(binding.run)"), "\(why)")
        try await service.stop()
    }

    @Test func `after a restart, a manual run's cooldown still applies only to its own parameters`() async throws {
        let directory = try Service.directory()
        let triggers = "- { webhook: told, parameters: { event: event_id }, cooldown: 1h }"
        let first = try await Service(directory, triggers: triggers)
        _ = try await self.ask(first, Service.runbook(directory, triggers: triggers).source, ["event": .string("a")])
        try await first.stop()
        let second = try await Service(directory, triggers: triggers)
        for event in ["a", "b"] {
            let headers = ["Authorization": "Bearer \(Service.token)"]
            _ = try await RawClient.post(
                port: second.port,
                "/webhooks/told",
                #"{"event_id":"\#(event)"}"#,
                headers: headers
            )
        }
        _ = try await Service.wait("ran for b") { Service.ledger(directory).contains("b") ? true : nil }
        try await second.stop()
        #expect(Service.ledger(directory) == ["a", "b"])
        try FileManager.default.removeItem(atPath: directory)
    }

    @Test func `an invalid request is refused with the reason, and nothing is stored`() async throws {
        let directory = try Service.directory()
        let service = try await Service(directory, people: true)
        let required = Self.slow.replacing(", default: none", with: "")
        let missing = try await self.ask(service, required, ["size": .string("small")])
        #expect(self.refusal(missing)?.text == "'event' is required; expected text")
        let wrong = try await self.ask(service, Self.slow, ["event": .string("x"), "size": .string("huge")])
        #expect(self.refusal(wrong)?.text == "'size' is required; expected one of small, large")
        let steps = Self.slow.replacingOccurrences(of: "role:sre", with: "role:nobody")
        let unfit = try await self.ask(service, steps, ["event": .string("x"), "size": .string("small")])
        #expect(self.refusal(unfit)?.kind == .invalid)
        #expect(try await service.engine.unfinished().isEmpty)
        try await service.stop()
    }

    @Test func `a second run of a runbook is refused, and a run outlives its follower`() async throws {
        let directory = try Service.directory()
        let service = try await Service(directory, people: true)
        let parameters: [String: Fact] = ["event": .string("x"), "size": .string("small")]
        let first = try await self.ask(service, Self.slow, parameters)
        guard case .began(let binding, _)? = first.first else {
            Issue.record("it did not begin: \(first)")
            return
        }
        let second = try await self.ask(service, Self.slow, parameters)
        // The command to approve follows once the first run has reached its gate.
        #expect(self.refusal(second)?.text.hasPrefix("'slow' is still running: \(binding.run)") == true)
        let third = try await self.ask(service, Self.slow, parameters, isAnyway: true)
        #expect(self.refusal(third) == nil)
        let line = OperatorClient(configuration: service.engine.configuration)
        for run in try await service.engine.unfinished() {
            #expect(try await line.send(.cancel(run: run.id, because: "the test is over")).isDone)
        }
        try await service.stop()
    }

    @Test func `an engine without a daemon accepts no runs`() async throws {
        let directory = try Service.directory()
        let engine = try Engine.open(try Service.configuration(directory))
        let control = try ControlService(engine)
        let line = OperatorClient(configuration: engine.configuration)
        let plan = try PlanFixture.plan(Self.slow)
        let order = ManualRunOrder(plan: plan, parameters: [:], secrets: nil, source: "", isAnyway: false)
        var update: [RunProgress] = []
        let isThere = try await line.follow(.carryOut(order)) { item in
            update.append(item)
            return true
        }
        #expect(isThere)
        #expect(self.refusal(update)?.kind == .noDaemon)
        await control.close()
        let isStillThere = try await line.follow(.carryOut(order)) { _ in true }
        #expect(!isStillThere)
    }
}
