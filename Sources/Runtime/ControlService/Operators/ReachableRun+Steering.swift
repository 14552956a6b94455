// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ControlAPI
import RunActions
import RunCore
import RunPlan
import RunVocabulary
import SelfhealConfiguration
import SelfhealEngine
import SystemIO

/// Pauses, continues and rolls back a run; a request that does not apply is refused before anything is journaled.
extension ReachableRun {
    /// The number of characters of a reason that are kept, because reminders repeat it.
    private static var reasonLimit: Int { 1_000 }

    func pause(by person: PersonName, because reason: String) async throws -> ControlResult {
        let machine = try await self.unendedMachine()
        if let pause = machine.pause?.pauses.first(where: { $0.cause == .request }) {
            throw ControlFailure(.conflict, "run \(self.id) is already paused: \(pause.text)")
        }
        let pause = Pause(.request, by: person, reason: reason.prefix(Self.reasonLimit).printable)
        try await self.require { .pauseRequested(pause, at: $0) }
        let running = (try? await self.machine())?.inFlight ?? machine.inFlight
        return .paused(self.id, commands: running.map { "\($0.summary) on \($0.target?.text ?? "this machine")" })
    }

    func resume(
        as principal: Principal,
        skipping: Bool,
        pausedSince since: Int64?,
        in configuration: SelfhealConfiguration
    ) async throws -> ControlResult {
        var machine = try await self.unendedMachine()
        // A restored run can be continued before it has reached the command at which it would pause.
        let isRestored = try await self.awaitsResume() && !skipping
        if isRestored, machine.pause == nil {
            try await self.require { .continued(Continuation(.resume, by: principal.name), at: $0) }
            return .continued(self.id, waitingFor: nil)
        }
        let awaited = machine.acceptableNodes
        if skipping, since == nil, !awaited.isEmpty {
            let clusters = configuration.clusterNames(of: machine.binding)
            try principal.require(.start, on: machine.binding.plan.runbook, inEach: clusters)
            try await self.require { .continued(Continuation(.accept, by: principal.name), at: $0) }
            return .continued(self.id, waitingFor: "without waiting for \(awaited.abbreviatedList)")
        }
        guard let report = machine.pause else {
            var state = machine.awaitedAnswer.map { "; it \($0.text.printableLines)" } ?? ""
            state += awaited.isEmpty ? "" : "; it waits for \(awaited.abbreviatedList), and --skip ends that wait"
            throw ControlFailure(.conflict, "run \(self.id) is not paused\(state)")
        }
        guard !report.isOnlyFrozen || isRestored else {
            throw ControlFailure(
                .conflict,
                "run \(self.id) is paused by a freeze, and continues after 'selfheal unfreeze': \(report.text)"
            )
        }
        guard since == nil || since == report.since.milliseconds else {
            throw ControlFailure(.conflict, "run \(self.id) has continued and paused again since: \(report.text)")
        }
        guard !skipping || report.offersSkip else {
            throw ControlFailure(
                .conflict,
                "run \(self.id) does not ask about a command that may be skipped: \(report.text)"
            )
        }
        if report.pauses.contains(where: \.isQuestion) {
            // The answer changes what the run sends.
            try principal.require(
                .start,
                on: machine.binding.plan.runbook,
                inEach: configuration.clusterNames(of: machine.binding)
            )
        }
        let continuation = Continuation(skipping ? .skip : .resume, by: principal.name)
        let effects = try machine.handle(.continued(continuation, at: SystemWallClock().now))
        try await self.require { .continued(continuation, at: $0) }
        guard !effects.contains(.note(.unpaused)) else {
            let isHeld = report.pauses.contains { $0.cause == .hold }
            return .continued(self.id, waitingFor: isHeld ? "unless the hold is still active" : nil)
        }
        let obstacle =
            machine.pause == nil
            ? "once its expired approval is given again; see 'selfheal show \(self.id)'" : "after 'selfheal unfreeze'"
        return .continued(self.id, waitingFor: obstacle)
    }

    func undo(by person: PersonName, because reason: String) async throws -> ControlResult {
        let machine = try await self.machine()
        switch machine.undoResponse {
        case .rollBack:
            try await self.require { .undoRequested(by: person, because: reason, at: $0) }
            return .undoing(self.id, steps: machine.stepsToUndo.map { machine.name(ofPlace: $0.text) })
        case .cancel(let obstacle):
            try await self.require { .cancelRequested(by: person, because: reason, at: $0) }
            return .cancellingWithoutUndo(self.id, obstacle: obstacle)
        case .pause(let obstacle):
            if machine.pause?.pauses.contains(where: { $0.cause == .request }) != true {
                let note = "it cannot be rolled back: \(obstacle)"
                _ = try await self.pause(by: person, because: reason.isEmpty ? note : "\(reason); \(note)")
            }
            return .pausedWithoutUndo(self.id, obstacle: obstacle)
        case .refuse(let obstacle):
            throw ControlFailure(.conflict, "run \(self.id) cannot be cancelled with an undo: \(obstacle)")
        }
    }

    private func unendedMachine() async throws -> RunMachine {
        let machine = try await self.machine()
        if let outcome = machine.outcome {
            let retry = outcome.isEarly ? "; to continue it: selfheal retry \(self.id)" : ""
            throw ControlFailure(.conflict, "run \(self.id) has ended: \(outcome.rawValue)\(retry)")
        }
        return machine
    }

    private func require(_ event: @escaping @Sendable (Instant) -> RunEvent) async throws {
        guard try await self.submit(event) else {
            throw ControlFailure(.conflict, "run \(self.id) has ended")
        }
    }
}
