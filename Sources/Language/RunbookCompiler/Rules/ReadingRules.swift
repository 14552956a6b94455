// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import RunbookLanguage
import RunbookSource

/// Warns about an everyday change in a step that declares `reads`, which a dry run may send.
///
/// These commands are not in ``KnownCommand``, because its effects are part of the plan and of its digest.
enum ReadingRules {
    private static let fileChangers: Set<String> = ["rm", "unlink", "rmdir", "truncate", "mv", "chmod", "chown"]
    private static let sessionFunctions = ["pg_terminate_backend(", "pg_cancel_backend(", "pg_promote("]

    static func check(_ act: RuleRegion.Action) -> [Diagnostic] {
        // RB0402 reports a command whose effect is known.
        guard let declared = act.syntax.effect, declared.value == .reads,
            let (command, change) = act.commands.lazy.compactMap({ command in
                self.change(by: command).map { (command, $0) }
            }).first,
            act.commands.allSatisfy({ $0.known == nil })
        else {
            return []
        }
        if case .script(let script)? = act.syntax.command, ShellScript(script.text).shell == nil {
            return []
        }
        return [
            .advice(
                Diagnostic.Code(486),
                "\(change), but the step declares the effect 'reads'",
                at: declared.span,
                notes: [Diagnostic.Note(message: "the command is here", span: command.span)],
                help: "write effect: changes; 'run --dry-run --run-reads' executes a step that reads"
            )
        ]
    }

    private static func change(by command: RuleRegion.Command) -> String? {
        guard let program = command.program else {
            return nil
        }
        let words = command.bare.dropFirst().lazy.map(\.text)
        switch program {
        case _ where self.fileChangers.contains(program):
            let operands = words.prefix { !KnownCommand.isRedirection($0) }
            return operands.first(where: self.isLasting).map { "'\(program)' changes \($0)" }
        case "journalctl" where words.contains { $0.hasPrefix("--vacuum-") }: return "'journalctl' deletes logs"
        case "psql":
            let function = self.sessionFunctions.first { name in words.contains { $0.contains(name) } }
            return function.map { "'\($0.dropLast())' changes the server" }
        default: return nil
        }
    }

    /// Whether a word is an absolute path outside the places where a read keeps its own temporary files.
    private static func isLasting(_ word: String) -> Bool {
        word.hasPrefix("/") && !["/tmp", "/dev/", "/run/", ".tmp", ".lock", "scratch"].contains { word.contains($0) }
    }
}
