// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunVocabulary

/// The result of a request that succeeded.
package enum ControlResult: Hashable, Sendable {
    /// The question of an open gate, with the digest that a vote quotes.
    case question(
        run: RunID,
        gate: String,
        message: String,
        digest: String,
        inputs: [QuestionInput] = [],
        awaited: String = "approval"
    )
    case approved(by: PersonName, gate: String, approvals: Int, needed: Int)
    case denied(by: PersonName, gate: String)
    /// The answer at a manual step or after a failure, such as `ada chose to retry`.
    case answered(gate: String, text: String)
    /// The run is being cancelled, and these commands are being stopped.
    case cancelling(RunID, commands: [String])
    case acknowledged(RunID, wasPaging: Bool)
    case settled(step: StepKey, happened: Bool)
    /// `runs` describes the runs that the freeze will pause.
    case frozen(cluster: String?, runs: [String])
    /// `remaining` describes the freezes that still apply, and `runs` the runs that continue.
    case unfrozen(previousState: String, remaining: [String], runs: [String])
    /// The run is paused, and these commands run to their end.
    case paused(RunID, commands: [String])
    /// The run continues, unless there is something that it still waits for.
    case continued(RunID, waitingFor: String?)
    /// The run is being cancelled, and then these steps are undone.
    case undoing(RunID, steps: [String])
    /// The run cannot be rolled back, and is being cancelled.
    case cancellingWithoutUndo(RunID, obstacle: String)
    /// The run can be neither rolled back nor safely cancelled, and is paused.
    case pausedWithoutUndo(RunID, obstacle: String)
    /// A caller on the engine's machine also gets the order that starts the retry.
    case retry(RetryPreview, order: ManualRunOrder?)
    case explanation(String)
    case status(StatusReport)
    case holds([HoldEntry])
    /// Describes the maintenance that has started or ended.
    case maintenance(String)
    case closed(problem: String, summary: String)
    /// A new token or sign-in link, which is shown only this once.
    case credential(Secret<String>, note: String)
    case tokens([TokenEntry])
    case revoked(id: String)

    private static func list(_ items: [String], under heading: String) -> String {
        items.isEmpty ? "" : "\n\(heading)" + items.map { "\n  \($0)" }.joined()
    }

    /// The result as a message for the operator.
    package var text: String {
        switch self {
        case .question(let run, let gate, let message, _, _, let awaited):
            "Run \(run) is waiting for \(awaited) at '\(gate)':\n\(message)"
        case .approved(let person, let gate, let approvals, let needed):
            "\(person) approved '\(gate)': \(approvals) of \(needed)"
        case .denied(let person, let gate): "\(person) denied '\(gate)'"
        case .answered(let gate, let text): "'\(gate)': \(text)"
        case .cancelling(let run, []): "run \(run) is being cancelled; no command is running"
        case .cancelling(let run, let commands):
            "run \(run) is being cancelled; stopping: \(commands.joined(separator: ", "))"
        case .acknowledged(let run, true): "acknowledged: the remaining pages of run \(run) are cancelled"
        case .acknowledged(let run, false): "run \(run) has no pending pages"
        case .settled(let step, let happened):
            "'\(step)' is settled: the command \(happened ? "happened" : "did not happen")"
        case .frozen(let cluster, let runs):
            "frozen: triggers and commands that change \(cluster.map { "cluster \($0)" } ?? "anything") are blocked until "
                + "'selfheal unfreeze\(cluster.map { " --cluster \($0)" } ?? "")'"
                + Self.list(runs, under: "These runs pause at their next change:")
        case .unfrozen(let previousState, let remaining, let runs):
            "freeze lifted; it was \(previousState)\(remaining.map { "; still \($0)" }.joined())"
                + Self.list(runs, under: "These runs continue:")
        case .paused(let run, let commands):
            "run \(run) is paused; to continue: selfheal resume \(run)"
                + Self.list(commands, under: "These commands run to their end:")
        case .continued(let run, nil): "run \(run) continues"
        case .continued(let run, let obstacle?): "run \(run) continues \(obstacle)"
        case .undoing(let run, let steps):
            "run \(run) is being cancelled with an undo. For the result on each node: selfheal show \(run)"
                + Self.list(steps, under: "These completed steps are to be undone, in this order:")
                + "\nA step that is running now is stopped. If it has sent a command, its undo can run too."
        case .cancellingWithoutUndo(let run, let obstacle):
            "run \(run) is being cancelled without a rollback: \(obstacle). Its cleanups and 'finally' still run."
        case .pausedWithoutUndo(let run, let obstacle):
            "run \(run) is paused, because it cannot be rolled back: \(obstacle). Running commands run to their end.\n"
                + "To cancel it anyway: selfheal cancel \(run)\nTo continue: selfheal resume \(run)"
        case .retry(let preview, _): preview.lines.joined(separator: "\n")
        case .explanation(let text), .maintenance(let text): text
        case .holds(let holds):
            holds.isEmpty ? "no node is held, and no runbook is silenced" : holds.map(\.text).joined(separator: "\n")
        case .status(let report): (report.problems.count + report.omittedProblems).counted("open problem")
        case .closed(let problem, let summary): "problem \(problem) is closed: \(summary)"
        case .credential(_, let note): note
        case .tokens(let tokens): tokens.count.counted("token")
        case .revoked(let id): "revoked \(id)"
        }
    }
}

/// A value that an approver must give.
package struct QuestionInput: Hashable, Sendable, Codable {
    package var name: String
    /// Describes the valid values, such as `a whole number`.
    package var expectation: String
    /// The choices of an enum.
    package var values: [String]
    package var defaultText: String?
    /// The value of the earlier approvals, which later ones must repeat.
    package var agreedText: String?

    package init(name: String, expectation: String, values: [String], defaultText: String?, agreedText: String?) {
        self.name = name
        self.expectation = expectation
        self.values = values
        self.defaultText = defaultText
        self.agreedText = agreedText
    }
}
