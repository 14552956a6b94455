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
                    help: split.contains(where: self.isOperator)
                        ? "write it as a 'script:'"
                        : "write each argument separately: [\(split.joined(separator: ", "))]"
                )
            ]
        }
        if let variable = words.first(where: { self.isVariable($0.text) }), !self.takesOperators(words[...]) {
            return [
                .advice(
                    Diagnostic.Code(407),
                    "'\(first.text)' receives '\(variable.text)' literally, because no shell expands variables here",
                    at: variable.span,
                    help: "write ${{ … }} for a runbook value, or use 'script:'"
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
        guard let index = words.indices.dropFirst().first(where: { self.isOperator(words[$0].text) }),
            !self.takesOperators(words[..<index])
        else {
            return []
        }
        return [
            .advice(
                Diagnostic.Code(407),
                "'\(first.text)' receives '\(words[index].text)' as an argument, because no shell interprets "
                    + "the command",
                at: words[index].span,
                help: "use 'script:', or write [sh, -c, \"…\"]"
            )
        ]
    }

    /// Programs that take file arguments and do not expand patterns themselves.
    private static let takesFiles: Set<String> = [
        "cat", "chgrp", "chmod", "chown", "cp", "du", "gunzip", "gzip", "head", "ls", "mv", "rm", "stat", "tail",
        "touch",
        "truncate", "wc", "xz", "zstd",
    ]

    private static let operators: Set<String> = ["|", "||", "&&", ">", ">>", "<", "2>&1", "2>/dev/null", ">/dev/null"]

    /// `$NAME` or `${NAME}`.
    private static func isVariable(_ word: String) -> Bool {
        guard word.utf8.first == UInt8(ascii: "$") else {
            return false
        }
        let name = word.dropFirst().drop { $0 == "{" }.prefix { $0 != "}" }
        return !name.isEmpty && name.allSatisfy { $0.isASCII && ($0.isUppercase || $0.isNumber || $0 == "_") }
    }

    /// Whether a word is a shell operator.
    ///
    /// The first character rules out most words.
    private static func isOperator(_ word: String) -> Bool {
        switch word.utf8.first {
        case UInt8(ascii: "|"), UInt8(ascii: "&"), UInt8(ascii: ">"), UInt8(ascii: "<"), UInt8(ascii: "2"):
            self.operators.contains(word)
        default: false
        }
    }

    /// Programs for which such a word can be a valid argument.
    private static let readers: Set<String> = [
        "expr", "test", "[", "printf", "echo", "grep", "egrep", "awk", "sed", "jq", "tr", "find", "logger",
    ]

    /// Whether the preceding words expect an operator as an argument, as in `test 1 ">" 0` or `cut -d "|"`.
    private static func takesOperators(_ words: ArraySlice<TemplateSyntax>) -> Bool {
        let isValue = words.last.map { $0.text.utf8.count == 2 && $0.text.hasPrefix("-") } ?? false
        return isValue || words.contains { self.readers.contains(KnownCommand.program($0.text)) }
    }
}
