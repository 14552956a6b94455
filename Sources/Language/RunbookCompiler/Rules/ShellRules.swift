// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunVocabulary
import RunbookLanguage
import RunbookSource
import ShellSyntax

/// Lint rules for the traps of the shell: ignored errors, and values that become code.
enum ShellRules {
    /// `isRead` says whether an expression reads the step's results, and so may judge its output.
    static func check(_ act: RuleRegion.Action, parameters: [ParameterSyntax], isRead: Bool) -> [Diagnostic] {
        let shell = StepShell(act.syntax)
        // The other rules would misread the rest of the script.
        if let unreadable = self.unreadable(shell, act.commands) {
            return [unreadable]
        }
        var found: [Diagnostic] = []
        if case .command(let words)? = act.syntax.command {
            found = self.values(in: words, parameters)
        }
        guard let shell else {
            return found
                + self.failingKill(
                    at: act.commands.first.flatMap { $0.known?.endsSessions == true ? $0.span : nil },
                    in: act
                )
        }
        found += found.isEmpty ? self.ignoredErrors(in: shell, of: act, isRead: isRead) : []
        // Outside an inline script, all findings have the same line.
        found += shell.emptiedInputs.prefix(shell.isInline ? .max : 1).map { file, range in
            .waivableError(
                Diagnostic.Code(495),
                "the shell empties \(file) before the command reads it",
                at: shell.span(range),
                help: "write to another file and rename it, or edit in place, as 'sed -i' does"
            )
        }
        return found + self.failingKill(at: shell.firstFailingKill.map(shell.span), in: act)
    }

    static func check(_ regions: [RuleRegion], parameters: [ParameterSyntax]) -> [Diagnostic] {
        regions.flatMap(\.probing).flatMap(\.probedCommands).flatMap { words -> [Diagnostic] in
            self.unreadable(nil, RunSyntax.commands(in: words)).map { [$0] } ?? self.values(in: words, parameters)
        }
    }

    private static func failingKill(at span: SourceSpan?, in act: RuleRegion.Action) -> [Diagnostic] {
        guard let span, act.syntax.expected.isEmpty, act.step.routes.isEmpty, act.step.when == nil else {
            return []
        }
        return [
            .advice(
                Diagnostic.Code(496),
                "if there is no process to end, this command exits with status 1, and the step fails",
                at: span,
                help: "write expect_status: [0, 1] for a command, or '|| [ $? -eq 1 ]' after it in a script"
            )
        ]
    }

    // MARK: Ignored errors

    private static func ignoredErrors(in shell: StepShell, of act: RuleRegion.Action, isRead: Bool) -> [Diagnostic] {
        let code = Diagnostic.Code(472)
        let pipefail = "begin the script with '#!/bin/bash' and 'set -euo pipefail'"
        let isChange = act.effect.isMutating || act.commands.contains { $0.known != nil }
        let pipes = isChange ? shell.uncheckedPipes : []
        if let first = pipes.first {
            let message =
                "if an earlier command of this pipe fails, its incomplete output is kept and the script goes on"
            let help = "\(pipefail), or write to a file first"
            return shell.isInline
                ? pipes.map { .waivableError(code, message, at: shell.span($0), help: help) }
                : [.advice(code, message, at: shell.span(first), help: help)]
        }
        var found: [Diagnostic] = []
        if act.effect.isMutating, let range = shell.firstUncheckedCommand {
            let message = "if this command fails, the script goes on, and the step can still succeed"
            let help =
                "begin the script with 'set -eu', and write '|| true' after each command that may fail; 'set +e' says that all may"
            found.append(.advice(code, message, at: shell.span(range), help: help))
        }
        if !isRead, let range = shell.firstUncheckedValidator {
            let message = "the pipe hides the exit status of this check, so the step succeeds even if the check fails"
            let (span, help) = (shell.span(range), "remove the pipe, or \(pipefail)")
            found.append(
                shell.isInline
                    ? .waivableError(code, message, at: span, help: help) : .advice(code, message, at: span, help: help)
            )
        }
        return found
    }

    // MARK: Syntax

    private static func unreadable(_ shell: StepShell?, _ commands: [RuleRegion.Command]) -> Diagnostic? {
        if let shell, case .unclosedQuote(let offset)? = shell.script.problem {
            return .waivableError(
                Diagnostic.Code(485),
                "this quote is never closed, so the shell stops with a syntax error",
                at: shell.span(offset..<offset + 1),
                help: "close it, or look for a missing quote above it; write an apostrophe inside double quotes"
            )
        }
        return commands.first(where: \.call.isUnread).map {
            .waivableError(
                Diagnostic.Code(485),
                "this is nested more than \(ShellScript.depthLimit) levels deep, so the effect of its commands is unknown",
                at: $0.span,
                help: "move the inner commands into a function"
            )
        }
    }

    // MARK: Values

    /// Reports the first value that a command passes to a shell as code, with `-c` or through `ssh`.
    private static func values(in words: [TemplateSyntax], _ parameters: [ParameterSyntax]) -> [Diagnostic] {
        guard words.contains(where: { $0.text.holds("${{") }) else {
            return []
        }
        if let remote = ShellCall(arguments: words.map(\.text)).remoteCommand {
            let help = "'ssh' joins its arguments; make the host a target of the step, or pass the value in 'stdin'"
            return self.values(inProgram: Array(words[remote.indices]), parameters, help: help)
        }
        let help = "pass it in 'env' and write \"$NAME\", or as an argument: [sh, -c, 'touch \"$1\"', sh, \"${{ … }}\"]"
        return StepShell.program(in: words).map { self.values(inProgram: [$0.program], parameters, help: help) } ?? []
    }

    /// Reports the first value whose type allows spaces or quotes.
    private static func values(
        inProgram words: [TemplateSyntax],
        _ parameters: [ParameterSyntax],
        help: String
    ) -> [Diagnostic] {
        let plain = parameters.filter { [.int, .bool, .duration, .choice].contains($0.kind?.value) }
        let names = Set(plain.map { "parameters.\($0.name.value)" } + ["run.id"])
        // A program that is one value is meant to be code.
        for word in words where words.count > 1 || word.cel?.soleExpression?.root.joinsValueToText != false {
            let value = word.cel?.interpolations.first { !names.contains($0.expression.text.filter { $0 != " " }) }
            if let value {
                let message = "the shell parses this value, so a space splits it and a ';' runs a command"
                return [.waivableError(Diagnostic.Code(473), message, at: word.span(of: value.range), help: help)]
            }
        }
        return []
    }
}

extension CELNode {
    /// Whether it puts a value into a written text, as in `'rm ' + name`.
    fileprivate var joinsValueToText: Bool {
        switch self.kind {
        case .conditional(_, let yes, let no): return yes.joinsValueToText || no.joinsValueToText
        case .binary(.add, _, _): return self.hasLeaf(isLiteral: true) && self.hasLeaf(isLiteral: false)
        case .call(let call) where call.name == "format" || call.name == "join": return self.hasLeaf(isLiteral: false)
        default: return false
        }
    }

    private func hasLeaf(isLiteral: Bool) -> Bool {
        switch self.kind {
        case .literal: isLiteral
        case .global, .local: !isLiteral
        case .conditional(_, let yes, let no): yes.hasLeaf(isLiteral: isLiteral) || no.hasLeaf(isLiteral: isLiteral)
        default: self.children.contains { $0.hasLeaf(isLiteral: isLiteral) }
        }
    }
}
