// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunVocabulary
import RunbookLanguage
import RunbookSource
import ShellSyntax

/// Warns about a copy of a path that the previous change has deleted.
enum LateBackupRules {
    static func check(_ region: RuleRegion) -> [Diagnostic] {
        let changes = region.acts.filter(\.effect.isMutating)
        return zip(changes, changes.dropFirst()).compactMap { deletion, copy in
            guard let last = deletion.commands.last, case let deleted = self.paths(deletedBy: last), !deleted.isEmpty,
                let first = copy.commands.first(where: { $0.program != "set" }),
                let path = self.paths(copiedBy: first).first(where: { path in
                    deleted.contains { path == $0 || path.hasPrefix($0 + "/") }
                }),
                deletion.step.when == nil, deletion.nodes?.text == copy.nodes?.text,
                deletion.syntax.environment.map(\.value.text) == copy.syntax.environment.map(\.value.text)
                    || !path.replacing("${{", with: "").contains("$"),
                // Any other step between them may create the path again, or wait for that.
                region.acts.count(where: { (deletion.index..<copy.index).contains($0.index) })
                    == copy.index - deletion.index,
                region.successPath(from: deletion.index).contains(copy.index)
            else {
                return nil
            }
            return .advice(
                Diagnostic.Code(420),
                "'\(copy.step.name.value)' copies \(path) only after '\(deletion.step.name.value)' has deleted it",
                at: copy.step.name.span,
                notes: [Diagnostic.Note(message: "it is deleted here", span: last.span)],
                help: "move this step above that one"
            )
        }
    }

    private static func paths(deletedBy command: RuleRegion.Command) -> [String] {
        let words = command.bare.dropFirst().lazy.map(\.text)
        switch command.program {
        case "rm": return words.filter { $0.hasPrefix("/") }
        case "userdel" where words.contains { ["-r", "-rf", "-fr", "--remove"].contains($0) },
            "deluser" where words.contains("--remove-home"):
            return words.first { !$0.hasPrefix("-") }.map { ["/home/\($0)"] } ?? []
        default: return []
        }
    }

    private static func paths(copiedBy command: RuleRegion.Command) -> [String] {
        let words = command.bare.dropFirst().map(\.text)
        // The value of a long option is no source.
        guard let mode = words.first, !words.contains(where: { $0.hasPrefix("--") && !$0.contains("=") }) else {
            return []
        }
        switch command.program {
        case "tar" where mode.contains("c") && mode.hasSuffix("f"): return Array(words.dropFirst(2))
        case "cp" where !words.contains { $0.hasPrefix("-") && $0.contains("t") }, "rsync":
            return words.filter { !$0.hasPrefix("-") }.dropLast()
        default: return []
        }
    }
}
