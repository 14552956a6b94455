// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunPlan
import RunVocabulary
import ShellSyntax

/// The restarted nodes that a step's success shows to be back.
package enum ReturnEvidence: Sendable {
    /// The step's target, or all nodes if the step is local.
    case target
    case all
}

extension PlanState {
    /// The evidence that the step gives whatever its probes report, or `nil` if it gives none.
    package var returnEvidence: ReturnEvidence? {
        switch self.action {
        case .approve, .confirm: return .all
        case .wait(let wait): return [.kafka, .zookeeper].contains(wait.probe.descriptor) ? .all : nil
        default: break
        }
        guard let acting = self.action.acting else {
            return nil
        }
        let isCheck = acting.verify == nil ? acting.effect == .reads && !self.onlyPassesTime : acting.effect != .stops
        return isCheck ? .target : nil
    }

    private static let indifferentPrograms: Set<String> = [
        "sleep", "echo", "printf", "true", "date", "logger", "journalctl", "dmesg", "uptime", "tail", "head",
        "hostname", "set", "uname", "df", "du", "free", "id", "whoami",
    ]

    /// Whether its command succeeds while the node's service is down.
    private var onlyPassesTime: Bool {
        guard case .run(let run) = self.action else {
            return false
        }
        let calls: [ShellCall]
        switch run.command {
        case .script(let text, _) where ShellInterpreter(of: text) != nil: calls = ShellScript(text).calls
        case .service, .script: return false
        case .command(let words): calls = ShellCall(arguments: words.map(\.text)).withNested
        }
        return calls.filter { $0.shellProgram == nil }.compactMap(\.program).allSatisfy(
            Self.indifferentPrograms.contains
        )
    }
}
