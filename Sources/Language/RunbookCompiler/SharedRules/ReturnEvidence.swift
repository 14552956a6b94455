// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunPlan
import RunVocabulary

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
        "hostname",
        "uname", "df", "du", "free", "id", "whoami",
    ]

    /// Whether its command succeeds while the node's service is down.
    private var onlyPassesTime: Bool {
        guard case .run(let run) = self.action else {
            return false
        }
        let commands: [[ShellWord]]
        switch run.command {
        case .service: return false
        case .script(let text, _): commands = ShellScanner.commands(in: text)
        case .command(let words) where words.count > 2 && words[0].text.hasSuffix("sh") && words[1].text == "-c":
            commands = ShellScanner.commands(in: words[2].text)
        case .command(let words): commands = [words.map { ShellWord(text: $0.text, range: 0..<0) }]
        }
        return commands.compactMap { KnownCommand.withoutPrefix($0).first }.allSatisfy {
            Self.indifferentPrograms.contains(KnownCommand.program($0.text))
        }
    }
}
