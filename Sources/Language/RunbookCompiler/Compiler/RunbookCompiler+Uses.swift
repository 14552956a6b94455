// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunbookLanguage
import RunbookSource
import RunbookYAML

/// Compiles a step's `uses`.
extension RunbookCompiler {
    mutating func uses(of step: StepSyntax, _ action: PlanAction) -> [String]? {
        guard let first = step.uses.first else {
            return nil
        }
        let entries = step.uses.map(\.value)
        for entry in step.uses where entry.value != KafkaTools.filesEntry && !KafkaTools.isName(entry.value) {
            let help = "write 'files', or a tool's name without its directory and '.sh', such as kafka-topics"
            self.report(.badValue("uses", "'\(entry.value.prefix(60))'", at: entry.span, help: help))
        }
        if !action.canUse(entries) {
            let help =
                "it needs targets, and a 'script' without '#!', or a command that begins with [sh, -c] or with a listed tool"
            self.report(.keyWithoutEffect("uses", verb: step.verb.word, at: first.span, help: help))
        }
        self.usesKafkaTools = self.usesKafkaTools || entries.contains(where: KafkaTools.isName)
        return entries
    }

    /// Adds the tools' settings, except those that the runbook declares itself.
    func addToolSettings(to plan: inout Plan) {
        guard self.usesKafkaTools else {
            return
        }
        let own = plan.settings ?? []
        plan.settings = KafkaTools.settings.filter { implied in !own.contains { $0.name == implied.name } } + own
    }
}

extension PlanAction {
    /// Whether the engine can put its shell functions before the command.
    fileprivate func canUse(_ entries: [String]) -> Bool {
        func isSupported(_ command: [Template]) -> Bool {
            let words = command.map(\.text)
            return words.count > 2 && words.starts(with: ["sh", "-c"]) || words.first.map(entries.contains) == true
        }
        switch self {
        case .run(let action) where action.targets != nil && action.file == nil:
            return switch action.command {
            case .command(let words): isSupported(words)
            case .script(let text, _): !text.hasPrefix("#!")
            case .service: false
            }
        case .probe, .wait: return if case .ssh(let words, _)? = self.probe { isSupported(words) } else { false }
        default: return false
        }
    }
}
