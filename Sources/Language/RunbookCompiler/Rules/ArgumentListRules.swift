// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunbookLanguage
import RunbookSource
import ShellSyntax

/// Lint rules for argument lists and other values that were written as if a shell would parse them.
enum ArgumentListRules {
    static func check(_ act: RuleRegion.Action) -> [Diagnostic] {
        let run = act.syntax
        var found: [Diagnostic] = []
        if case .command(let words)? = run.command {
            found = self.writtenForShell(words) + self.splitAtComma(words)
        } else if case .script(let script)? = run.command {
            found = script.arguments.flatMap { self.unexpanded($0, in: "args") } + self.splitAtComma(script.arguments)
        }
        found += self.unexpanded(run.directory, in: "directory") + self.unexpanded(run.file?.path, in: "path")
        return found + run.environment.flatMap { self.unexpanded($0.value, in: $0.name.value) }
    }

    static func check(_ regions: [RuleRegion]) -> [Diagnostic] {
        let commands = regions.flatMap(\.probing).flatMap(\.probedCommands).filter {
            $0.first?.text.hasPrefix("#!") != true
        }
        let found = commands.flatMap { self.writtenForShell($0) + self.splitAtComma($0) }
        return found + regions.flatMap(\.requests).flatMap { self.unexpanded(in: $0.syntax) }
    }

    private static func literalText(of value: TemplateSyntax) -> String {
        let parts = (value.cel?.parts ?? []).map { if case .literal(let text) = $0 { text } else { "…" } }
        return parts.joined()
    }

    /// Judges only a value's first word, because a longer text may be a program that a shell gets later.
    private static func unexpanded(_ value: TemplateSyntax?, in key: String) -> [Diagnostic] {
        guard let value, ShellHabit.mayOccur(in: value.text) else {
            return []
        }
        var entries = self.literalText(of: value).prefix { !$0.isWhitespace }
            .split(separator: ":", omittingEmptySubsequences: false)
        // The host puts its own search path in the place of this entry.
        if key == "PATH", let own = entries.firstIndex(where: { $0 == "$PATH" || $0 == "${PATH}" }) {
            entries.remove(at: own)
        }
        guard let habit = ShellHabit.expansion(in: entries.joined(separator: ":")) else {
            return []
        }
        let help =
            "write the whole value, with ${{ … }} for a runbook value; only a 'script' can read the host's variables"
        return [
            .waivableError(Diagnostic.Code(407), "'\(key)' is used \(habit.consequence)", at: value.span, help: help)
        ]
    }

    private static func unexpanded(in request: RequestSyntax) -> [Diagnostic] {
        let values = request.headers.map(\.value) + (request.url.map { [$0] } ?? [])
        return values.filter { ShellHabit.hasEnvironmentVariable(self.literalText(of: $0)) }.map { value in
            .waivableError(
                Diagnostic.Code(407),
                "the request sends this text \(ShellHabit.variable.consequence)",
                at: value.span,
                help: "declare a parameter, with 'type: secret' for a token, and write ${{ parameters.NAME }}"
            )
        }
    }

    /// Warns about an option's value that YAML splits, as in `[mount, -o, remount,rw, /]`.
    private static func splitAtComma(_ words: [TemplateSyntax]) -> [Diagnostic] {
        func isAttached(_ index: Int) -> Bool {
            words[index].span.start.offset == words[index - 1].span.end.offset + 1
        }
        func continuesValue(_ index: Int) -> Bool {
            isAttached(index) && !words[index].text.hasPrefix("-")
                && words[(index - 1)...index].allSatisfy { $0.span.utf8Range.count == $0.text.utf8.count }
        }
        for index in words.indices.dropFirst().dropLast() where continuesValue(index + 1) && !isAttached(index) {
            let word = words[index].text
            guard word.hasPrefix("-") ? word.contains("=") : words[index - 1].text.hasPrefix("-") else {
                continue
            }
            let parts = [word] + words.indices.dropFirst(index + 1).prefix(while: continuesValue).map { words[$0].text }
            let whole = parts.joined(separator: ",")
            return [
                .advice(
                    Diagnostic.Code(407),
                    "YAML splits '\(whole)' into \(parts.count) arguments",
                    at: words[index].span,
                    help: "write \"\(whole)\" in quotes for one argument, or put a space after each comma"
                )
            ]
        }
        return []
    }

    /// Reports shell syntax in an argument list.
    ///
    /// The words are passed verbatim, so spaces do not split them and '|' is not a pipe.
    private static func writtenForShell(_ words: [TemplateSyntax]) -> [Diagnostic] {
        guard let first = words.first else {
            return []
        }
        if first.text.utf8.contains(UInt8(ascii: " ")), first.cel?.soleLiteral != nil {
            let split = first.text.split(separator: " ").map(String.init)
            return [
                .waivableError(
                    Diagnostic.Code(407),
                    "'\(first.text)' is treated as the name of a single program",
                    at: first.span,
                    help: split.contains(where: ShellHabit.isOperator)
                        ? "write it as a 'script:'"
                        : "write each argument separately: [\(split.joined(separator: ", "))]"
                )
            ]
        }
        if self.takesFiles.contains(ShellCall.program(first.text)),
            let pattern = words.dropFirst().first(where: { $0.text.holds("*") && self.literalText(of: $0).holds("*") })
        {
            return [
                .waivableError(
                    Diagnostic.Code(407),
                    "'\(first.text)' receives '\(pattern.text)' literally, because no shell expands wildcards here",
                    at: pattern.span,
                    help: "use 'script:', or list the files"
                )
            ]
        }
        for index in words.indices where ShellHabit.mayOccur(in: words[index].text) {
            if let habit = ShellHabit.find(in: self.literalText(of: words[index]), after: words[..<index].map(\.text)) {
                let receiver = index == 0 ? "the host" : "'\(first.text)'"
                return [
                    .waivableError(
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
