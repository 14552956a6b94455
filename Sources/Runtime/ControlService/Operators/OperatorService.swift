// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import ControlAPI
import Monitoring
import RunActions
package import RunCore
import RunPlan
package import RunVocabulary
package import SelfhealConfiguration
package import SelfhealEngine
import SystemIO

/// Authorizes operators' requests to a run, and reports their results.
///
/// The same rules apply in the engine, which gets the peer's user from the kernel, and in a command that opens an idle
/// store.
package struct OperatorService: Sendable {
    /// Cancels the pages of a run for a person and a reason, and returns whether there were any.
    ///
    /// If the last argument is set, it refuses a person to whom none of the pages is addressed.
    package typealias Acknowledge = @Sendable (RunID, PersonName, String, _ onlyIfPaged: Bool) async throws -> Bool

    /// Returns the approvals at a run's open gates whose voters have been removed since.
    package typealias Withdrawn = @Sendable (RunMachine) async throws -> WithdrawnApprovals

    private let configuration: SelfhealConfiguration
    private let withdrawn: Withdrawn
    private let acknowledge: Acknowledge

    package init(
        configuration: SelfhealConfiguration,
        acknowledge: @escaping Acknowledge,
        withdrawn: @escaping Withdrawn
    ) {
        self.withdrawn = withdrawn
        self.acknowledge = acknowledge
        self.configuration = configuration
    }

    /// Acts on a run.
    ///
    /// - Throws: ``ControlFailure`` for a refusal, and other errors if the run cannot be read or written.
    package func perform(
        _ request: OperatorRequest,
        as principal: Principal,
        on run: any ReachableRun
    ) async throws -> ControlResult {
        if !principal.may(request.action, on: Permission.everything) {
            let binding = try await run.machine().binding
            let clusters = self.configuration.clusterNames(of: binding)
            if case .vote(_, _, let decision, _, _, _, _) = request, !decision.isAboutApproval {
                try principal.requirePermission(toAnswer: binding, inEach: clusters)
            } else if case .vote(_, _, .granted, _, _, nil, _) = request, principal.name == binding.requestedBy,
                !binding.requesterMayApprove, !principal.may(.approve, on: binding.plan.runbook, inEach: clusters)
            {
                // The permission would not let the requester approve.
                throw ControlFailure(
                    .forbidden,
                    "\(principal.name) requested this run, so another person must approve it"
                )
            } else {
                try principal.require(request.action, on: binding.plan.runbook, inEach: clusters)
            }
        }
        switch request {
        case .question(_, let step):
            if !self.configuration.allowsSpeakingForOthers {
                try principal.requireOperator()
            }
            let machine = try await run.machine()
            return try GateChoice(step: step, digest: nil).gate(in: machine, of: run.id).question(in: machine.binding)
        case .vote(_, let step, let decision, let digest, let comment, let other, let inputs):
            let (name, roles) = try self.voter(principal, casting: decision, speakingFor: other)
            let cast = Cast(
                name: name,
                roles: roles,
                decision: decision,
                comment: comment,
                inputs: inputs,
                isRemote: principal.isRemote
            )
            let choice = GateChoice(
                step: step,
                digest: digest,
                awaited: decision.isAboutApproval ? "approval" : "an answer"
            )
            return try await self.vote(cast, at: choice, of: run)
        case .cancel(_, let because):
            try principal.requireOperator()
            return try await self.cancel(run, by: principal.name, because: because)
        case .undo(_, let because):
            try principal.requireOperator()
            return try await run.undo(by: principal.name, because: because)
        case .pause(_, let because):
            try principal.requireOperator()
            return try await run.pause(by: principal.name, because: because)
        case .resume(_, let skips, let since):
            try principal.requireOperator()
            return try await run.resume(as: principal, skipping: skips, pausedSince: since, in: self.configuration)
        case .previewRetry: throw ControlFailure.noDaemon
        case .acknowledge(_, let because):
            try principal.requireOperator()
            let machine = try await run.machine()
            let caller = Person(name: principal.name, roles: principal.roles)
            let clusters = self.configuration.clusterNames(of: machine.binding)
            let isResponsible =
                principal.may(.cancel, on: machine.binding.plan.runbook, inEach: clusters)
                || machine.openGates.contains { $0.gate.from.contains(where: caller.fits) }
            let wasPaging = try await self.acknowledge(run.id, principal.name, because, !isResponsible)
            return .acknowledged(run.id, wasPaging: wasPaging)
        case .settle(_, let step, let target, let happened, let because):
            try principal.requireListed()
            let settlement = Settlement(
                target: target.map { NodeName($0) },
                happened: happened,
                by: principal.name,
                because: because
            )
            return try await self.settle(settlement, at: StepKey(step), of: run)
        }
    }

    private func voter(
        _ principal: Principal,
        casting decision: OperatorRequest.VoteDecision,
        speakingFor other: String?
    ) throws(ControlFailure) -> (name: PersonName, roles: [String]) {
        guard let other else {
            try decision.isAboutApproval ? principal.requireListed() : principal.requireOperator()
            return (principal.name, principal.roles)
        }
        guard self.configuration.allowsSpeakingForOthers, !principal.isRemote else {
            throw ControlFailure(
                .forbidden,
                "acting as another person needs 'security.speak_for_others', which is meant only for the lab"
            )
        }
        guard let person = self.configuration.people.first(where: { $0.name.text == other }) else {
            let known = self.configuration.people.map(\.name.text).sorted().joined(separator: ", ")
            throw ControlFailure(.notFound, "unknown person '\(other)'; available: \(known)")
        }
        return (person.name, person.roles)
    }

    private struct Cast: Sendable {
        let name: PersonName
        let roles: [String]
        let decision: OperatorRequest.VoteDecision
        let comment: String
        let inputs: [String: String]
        let isRemote: Bool
    }

    private func vote(_ cast: Cast, at choice: GateChoice, of run: any ReachableRun) async throws -> ControlResult {
        let machine = try await run.machine()
        var open = try choice.gate(in: machine, of: run.id)
        let gate = open.gate
        let withdrawn = try await self.withdrawn(machine)
        let voided = self.configuration.ineligibleApprovers(of: open, in: machine.binding, withdrawn: withdrawn)
        open.void(voided)
        // Not journaled: in a journal, a vote that matches no gate is an error.
        guard choice.digest.map(gate.hasDigest) ?? true else {
            throw ControlFailure(
                .conflict,
                "the vote of \(cast.name) does not count: \(VoteRefusal.otherDigest.rawValue); "
                    + "'selfheal show \(run.id)' prints the current question"
            )
        }
        guard let decision = gate.answers.first(where: { $0.rawValue == cast.decision.rawValue }) else {
            throw ControlFailure(
                .conflict,
                "'\(gate.shownName)' of run \(run.id) is waiting for \(gate.awaited). "
                    + gate.commands(in: run.id).joined(separator: ". ")
            )
        }
        let step = gate.step
        var draft = Vote(
            person: cast.name,
            roles: cast.roles,
            decision: decision,
            digest: gate.digest,
            comment: cast.comment,
            inputs: decision.takesInputs ? try open.inputs(from: cast.inputs) : [:]
        )
        draft.voided = voided
        let vote = draft
        // Remote callers must not be able to lengthen a journal at will.
        if cast.isRemote, let refusal = open.refusal(of: vote) {
            throw ControlFailure(.conflict, "the vote of \(vote.person) does not count: \(refusal.rawValue)")
        }
        let forecast = try Self.notes(of: machine) { .voted(step, vote, at: $0) }
        if machine.awaitsStartApproval, forecast.contains(where: { $0.lets(step) }),
            let obstacle = try await run.prepareToBegin()
        {
            throw ControlFailure(
                .conflict,
                "run \(run.id) cannot start yet: \(obstacle). Approve it again when that is resolved"
            )
        }
        guard try await run.submit({ .voted(step, vote, at: $0) }) else {
            throw ControlFailure(.conflict, "run \(run.id) has ended")
        }
        for note in forecast {
            switch note {
            case .ignored(.vote(_, let person, let refusal)):
                throw ControlFailure(.conflict, "the vote of \(person) does not count: \(refusal.rawValue)")
            case .voteCounted where !decision.isAboutApproval:
                return .answered(gate: gate.shownName, text: decision.text(by: cast.name.text))
            case .voteCounted(_, let vote, let have, let needed):
                return .approved(by: vote.person, gate: gate.shownName, approvals: have, needed: needed)
            case .left(step, _, let reason) where decision != .denied:
                throw ControlFailure(.conflict, "too late: \(reason ?? "the approval request is closed")")
            default: continue
            }
        }
        return .denied(by: cast.name, gate: gate.shownName)
    }

    private func cancel(
        _ run: any ReachableRun,
        by name: PersonName,
        because: String
    ) async throws -> ControlResult {
        let machine = try await run.machine()
        if let outcome = machine.outcome {
            throw ControlFailure(.conflict, "run \(run.id) has ended: \(outcome.rawValue)")
        }
        let inFlight = machine.inFlight.map { "\($0.summary) on \($0.target?.text ?? "this machine")" }
        guard try await run.submit({ .cancelRequested(by: name, because: because, at: $0) }) else {
            throw ControlFailure(.conflict, "run \(run.id) has ended")
        }
        return .cancelling(run.id, commands: inFlight)
    }

    private func settle(
        _ settlement: Settlement,
        at step: StepKey,
        of run: any ReachableRun
    ) async throws -> ControlResult {
        let machine = try await run.machine()
        let known = machine.outcome == nil ? machine.doubts : machine.leftInDoubt
        let doubts = known.filter { $0.step == step }
        guard !doubts.isEmpty else {
            let all = known.map { "'\($0.step)'" }.joined(separator: ", ")
            let hint = all.isEmpty ? "the run has no command in doubt" : "in doubt: \(all)"
            throw ControlFailure(.conflict, "'\(step)' of run \(run.id) is not in doubt: \(hint)")
        }
        if settlement.target == nil, doubts.count > 1 {
            let targets = doubts.compactMap { $0.target?.text }.joined(separator: ", ")
            throw ControlFailure(.conflict, "several targets are in doubt: name one of \(targets) with --target")
        }
        if let target = settlement.target, !doubts.contains(where: { $0.target == target }) {
            throw ControlFailure(.conflict, "'\(target)' is not in doubt at '\(step)'")
        }
        guard try await run.submit({ .settled(step, settlement, at: $0) }) else {
            throw ControlFailure(.conflict, "run \(run.id) has ended")
        }
        return .settled(step: step, happened: settlement.happened)
    }

    /// Returns the notes that an event would produce now, without changing the run.
    private static func notes(
        of machine: RunMachine,
        _ event: (Instant) -> RunEvent
    ) throws -> [RunNote] {
        var copy = machine
        let effects = try copy.handle(event(SystemWallClock().now))
        return effects.compactMap { effect in
            if case .note(let note) = effect { note } else { nil }
        }
    }
}

extension SelfhealConfiguration {
    /// Returns the people who approved a gate and have since been removed, or have lost its role or the permission to approve.
    func ineligibleApprovers(
        of open: ApprovalGate,
        in binding: RunBinding,
        withdrawn: WithdrawnApprovals
    ) -> [PersonName] {
        open.grantedBy.filter { name in
            guard let person = self.people.first(where: { $0.name == name }),
                open.gate.from.contains(where: person.fits), withdrawn[open.gate.step]?.contains(name) != true
            else {
                return true
            }
            // The permissions of a person were not checked if another user voted in their name.
            guard !self.allowsSpeakingForOthers, let granted = self.permissions(of: person.roles) else {
                return false
            }
            return !self.clusterNames(of: binding).allSatisfy { cluster in
                granted.contains { $0.allows(.approve, on: binding.plan.runbook, in: .cluster(cluster)) }
            }
        }
    }
}

extension OperatorRequest {
    fileprivate var action: Permission.Action {
        switch self {
        case .question: .read
        case .vote, .acknowledge: .approve
        case .cancel, .undo: .cancel
        case .pause, .resume: .pause
        case .previewRetry: .read
        case .settle: .settle
        }
    }
}

extension RunNote {
    /// Whether this note reports the step's success.
    fileprivate func lets(_ step: StepKey) -> Bool {
        if case .left(step, .succeeded, _) = self { true } else { false }
    }
}
