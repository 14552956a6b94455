// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunbookLanguage
import RunbookSource

/// Lint rules for argument lists that were written as if a shell would parse them.
enum ArgumentListRules {
    static func check(_ act: RuleRegion.Action) -> [Diagnostic] {
        if case .command(let words)? = act.syntax.command { self.writtenForShell(words) } else { [] }
    }

    static func check(_ regions: [RuleRegion]) -> [Diagnostic] {
        regions.flatMap(\.probing).flatMap(\.probedCommands).filter { $0.first?.text.hasPrefix("#!") != true }.flatMap(
            self.writtenForShell
        )
    }

    /// Warns about shell syntax in an argument list.
    ///
    /// The words are passed verbatim, so spaces do not split them and '|' is not a pipe.
    private static func writtenForShell(_ words: [TemplateSyntax]) -> [Diagnostic] {
        guard let first = words.first else {
            return []
        }
        if first.text.utf8.contains(UInt8(ascii: " ")), first.cel?.soleLiteral != nil {
            let split = first.text.split(separator: " ").map(String.init)
            return [
                .advice(
                    Diagnostic.Code(407),
                    "'\(first.text)' is treated as the name of a single program",
                    at: first.span,
                    help: split.contains(where: ShellHabit.isOperator)
                        ? "write it as a 'script:'"
                        : "write each argument separately: [\(split.joined(separator: ", "))]"
                )
            ]
        }
        if self.takesFiles.contains(KnownCommand.program(first.text)),
            let pattern = words.dropFirst().first(where: { $0.text.utf8.contains(UInt8(ascii: "*")) })
        {
            return [
                .advice(
                    Diagnostic.Code(407),
                    "'\(first.text)' receives '\(pattern.text)' literally, because no shell expands wildcards here",
                    at: pattern.span,
                    help: "use 'script:', or list the files"
                )
            ]
        }
        for index in words.indices where ShellHabit.mayOccur(in: words[index].text) {
            let parts = (words[index].cel?.parts ?? []).map { if case .literal(let text) = $0 { text } else { "…" } }
            if let habit = ShellHabit.find(in: parts.joined(), after: words[..<index].map(\.text)) {
                let receiver = index == 0 ? "the host" : "'\(first.text)'"
                return [
                    .advice(
                        Diagnostic.Code(407),
                        "\(receiver) receives '\(words[index].text)' \(habit.consequence)",
                        at: words[index].span,
                        help: habit.help
                    )
                ]
            }
        }
        return []
    }

    /// Programs that take file arguments and do not expand patterns themselves.
    private static let takesFiles: Set<String> = [
        "cat", "chgrp", "chmod", "chown", "cp", "du", "gunzip", "gzip", "head", "ls", "mv", "rm", "stat", "tail",
        "touch",
        "truncate", "wc", "xz", "zstd",
    ]
}
