// Selfheal
// SPDX-License-Identifier: Apache-2.0

import AuditLog
import RunActions
import RunCore
import RunPlan
import RunStorage
import RunVocabulary

/// Describes runs for the audit log.
///
/// The machine's actions hold only references to secrets, and commands' output is left out.
extension AuditEvent {
    init(creating run: RunSummary, of binding: RunBinding, cause: String?) {
        self.init(
            .runCreated,
            at: Instant(milliseconds: run.createdAt),
            by: run.requestedBy,
            run: run.id,
            [
                "runbook": run.runbook, "cluster": binding.inventory.clusterName, "plan": run.planDigest,
                "parameters": run.parameters, "cause": cause, "retry_of": binding.retry?.run.text,
            ]
        )
    }

    /// Returns the records of a journal event and its effects; `actions` has the actions that begin in the same batch.
    static func all(
        of event: RunEvent,
        causing effects: [RunEffect],
        actions: [EffectID: Action],
        in run: RunID
    ) -> [AuditEvent] {
        let own = self.of(event, causing: effects, actions: actions, in: run.text)
        return (own.map { [$0] } ?? []) + effects.compactMap { self.of($0, at: event.moment, in: run.text) }
    }

    private static func of(
        _ event: RunEvent,
        causing effects: [RunEffect],
        actions: [EffectID: Action],
        in run: String
    ) -> AuditEvent? {
        switch event {
        case .began(let effect, let at):
            return actions[effect].map { AuditEvent(beginning: $0, at: at, in: run) }
        case .ended(let effect, let report, let at):
            return AuditEvent(.commandEnded, at: at, run: run, ["id": effect.text, "result": report.ending.auditText])
        case .voted(let step, let vote, let at):
            let inputs = vote.inputs.sorted { $0.key < $1.key }.map { JSONMember($0.key, .string($0.value)) }
            return AuditEvent(
                vote.decision.isAboutApproval ? .approvalVote : .questionAnswered,
                at: at,
                by: vote.person.text,
                run: run,
                [
                    "step": step.text, "decision": vote.decision.rawValue, "digest": vote.digest,
                    "roles": vote.roles.joined(separator: ", "), "comment": vote.comment,
                    "inputs": inputs.isEmpty ? nil : JSON.object(inputs).text,
                    "voided": vote.voided.isEmpty ? nil : vote.voided.map(\.text).joined(separator: ", "),
                    "ignored": self.reasonForIgnoring(in: effects),
                ]
            )
        case .cancelRequested(let person, let reason, let at):
            return AuditEvent(
                .runCancelled,
                at: at,
                by: person.text,
                run: run,
                ["reason": reason, "ignored": self.reasonForIgnoring(in: effects)]
            )
        case .undoRequested(let person, let reason, let at):
            let ignored = self.reasonForIgnoring(in: effects)
            return AuditEvent(
                .runCancelled,
                at: at,
                by: person.text,
                run: run,
                ["reason": reason, "undo": "true", "ignored": ignored]
            )
        case .continued(let continuation, let at):
            return AuditEvent(
                .runContinued,
                at: at,
                by: continuation.by.text,
                run: run,
                ["answer": continuation.kind.rawValue]
            )
        case .settled(let step, let settlement, let at):
            return AuditEvent(
                .commandSettled,
                at: at,
                by: settlement.by.text,
                run: run,
                [
                    "step": step.text, "target": settlement.target?.text, "happened": "\(settlement.happened)",
                    "reason": settlement.because,
                ]
            )
        case .refused(let reason, let at): return AuditEvent(.runRefused, at: at, run: run, ["reason": reason])
        case .started, .resumed, .observed, .probed, .notified, .clockReached, .triggerCleared, .forecasted,
            .pauseRequested, .abandoned:
            return nil
        }
    }

    private static func of(_ effect: RunEffect, at: Instant, in run: String) -> AuditEvent? {
        switch effect {
        case .openGate(let gate):
            AuditEvent(
                gate.kind == .approval ? .approvalRequested : .questionAsked,
                at: at,
                run: run,
                ["step": gate.step.text, "message": gate.message, "needed": "\(gate.needed)", "digest": gate.digest]
            )
        case .note(.paused(let report)) where report.occasion == .began:
            report.pauses.last.map {
                AuditEvent(
                    .runPaused,
                    at: at,
                    by: $0.by?.text,
                    run: run,
                    ["cause": $0.cause.rawValue, "reason": $0.reason]
                )
            }
        case .finish(let outcome, let reason):
            AuditEvent(.runEnded, at: at, run: run, ["outcome": outcome.rawValue, "reason": reason])
        default: nil
        }
    }

    private static func reasonForIgnoring(in effects: [RunEffect]) -> String? {
        for case .note(.ignored(let ignored)) in effects {
            guard case .vote(_, _, let refusal) = ignored else {
                return "the run was not waiting for it"
            }
            return refusal.rawValue
        }
        return nil
    }

    private init(beginning action: Action, at: Instant, in run: String) {
        let details = AuditedCommand(action).details
        self.init(
            .commandBegan,
            at: at,
            run: run,
            [
                "id": action.effect.text, "step": details["step"], "target": details["target"],
                "command": details["command"], "environment": details["environment"], "headers": details["headers"],
                "input": details["input"], "become": details["become"], "directory": details["directory"],
                "script_file": details["script_file"],
            ]
        )
    }
}

extension CommandReport.Ending {
    fileprivate var auditText: String {
        switch self {
        case .exited(let status): "status \(status)"
        case .signalled(let name): "signal \(name)"
        case .timedOut: "timed out"
        case .stopped: "stopped"
        case .notSent(let reason): "not sent: \(reason)"
        case .inDoubt(let reason, _): "in doubt: \(reason)"
        }
    }
}
