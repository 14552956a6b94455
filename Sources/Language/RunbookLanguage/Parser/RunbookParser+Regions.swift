// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import KeyTables
import RunVocabulary
import RunbookSource
import RunbookYAML

/// Verbs and keys that hold other steps: `parallel`, `call`, `undo`, `cleanup`, `on_failure`.
extension RunbookParser {
    func parallel(_ reader: inout MappingReader) -> ParallelSyntax {
        let join = reader.text("join").flatMap(self.join)
        let help = "name the branches, each with a list of steps: 'branches: { north: [...], south: [...] }'"
        guard reader.require("branches", because: help) != nil else {
            return ParallelSyntax(branches: [], join: join)
        }
        let pairs = reader.named("branches", "a mapping of names to lists of steps") ?? []
        let branches = pairs.map { name, node in
            self.checkName(name, what: "branch")
            let steps = self.steps(node, of: "branch '\(name.value)'", under: name.value)
            return ParallelSyntax.Branch(name: name, steps: steps)
        }
        return ParallelSyntax(branches: branches, join: join)
    }

    /// `all`, `any` or a number.
    private func join(_ text: Spanned<String>) -> Spanned<ParallelSyntax.Join>? {
        switch text.value {
        case "all": return Spanned(.all, at: text.span)
        case "any": return Spanned(.any, at: text.span)
        default:
            guard let number = Int(text.value), number > 0 else {
                self.sink.report(.badJoin(text.value, at: text.span))
                return nil
            }
            return Spanned(.number(number), at: text.span)
        }
    }

    func call(_ reader: inout MappingReader) -> CallSyntax {
        let help = "give its name or file: 'runbook: restart_brokers' or 'runbook: ./restart_brokers.yaml'"
        let hook = reader.text("hook")
        let runbook = hook == nil ? reader.requiredText("runbook", because: help) : reader.text("runbook")
        if let runbook, hook != nil {
            self.sink.report(
                .badValue("runbook", "used together with 'hook'", at: runbook.span, help: "remove one of them")
            )
        }
        let hooks = self.textPairs(reader.named("hooks", "a mapping of hooks to runbooks"), reader)
        let pairs = reader.named("with", "a mapping of the runbook's parameters to expressions") ?? []
        return CallSyntax(runbook: runbook, arguments: self.arguments(pairs, reader), hook: hook, hooks: hooks)
    }

    func arguments(
        _ pairs: [(name: Spanned<String>, value: YAMLNode)],
        _ reader: MappingReader
    ) -> [CallSyntax.Argument] {
        pairs.map { name, node in CallSyntax.Argument(name: name, value: self.argument(node, name.value, reader)) }
    }

    /// An expression; a duration may be written as such.
    private func argument(_ node: YAMLNode, _ name: String, _ reader: MappingReader) -> ExpressionSyntax? {
        guard let scalar = node.scalar, let length = Milliseconds(text: scalar.text) else {
            return reader.expression(node, name)
        }
        return ExpressionSyntax(scalar: scalar, cel: CELExpression.parse("duration('\(length.count)ms')").0)
    }

    /// Parses a step's undo, which is an action without its own name.
    func undo(_ node: YAMLNode, of name: Spanned<String>?) -> StepSyntax? {
        let what = name.map { "the undo of '\($0.value)'" } ?? "'undo'"
        let help = "give the reverse action: 'undo: { run: { service: kafka, do: start } }'"
        let reader = MappingReader(node, what: what, keys: .undo, sink: self.sink, help: help)
        return self.action(node, reader, among: KeyTable.undoVerbs, of: name)
    }

    /// Parses a step's cleanup, which is an action without its own name.
    func cleanup(_ node: YAMLNode, of name: Spanned<String>?) -> StepSyntax? {
        let what = name.map { "the cleanup of '\($0.value)'" } ?? "'cleanup'"
        let help = "give one action: 'cleanup: { run: { command: [lbctl, undrain], effect: changes } }'"
        let reader = MappingReader(node, what: what, keys: .cleanup, sink: self.sink, help: help)
        return self.action(node, reader, among: KeyTable.cleanupVerbs, of: name)
    }

    private func action(
        _ node: YAMLNode,
        _ reader: MappingReader?,
        among verbs: [Key],
        of name: Spanned<String>?
    ) -> StepSyntax? {
        guard var reader else {
            return nil
        }
        let verb = self.verb(&reader, among: verbs.map(\.name))
        let keys = self.commonKeys(from: &reader)
        reader.finish(reportingUnknownKeys: verb != nil)
        return StepSyntax(
            name: name ?? Spanned("", at: node.span),
            span: node.span,
            verb: verb,
            keys: keys,
            own: StepSyntax.OwnKeys()
        )
    }

    func onFailure(_ node: YAMLNode) -> FailureSyntax? {
        if node.scalar?.text == "undo" {
            return FailureSyntax(undoes: true, undoKey: node.span, steps: nil)
        }
        guard case .mapping = node.kind else {
            return FailureSyntax(undoes: false, steps: self.steps(node, of: "'on_failure'", under: "on_failure"))
        }
        guard var reader = MappingReader(node, what: "'on_failure'", keys: .onFailure, sink: self.sink) else {
            return nil
        }
        defer { reader.finish() }
        let undoes = reader.flag("undo")
        let steps = reader.take("steps").map { self.steps($0, of: "'on_failure'", under: "steps") }
        if !undoes, steps == nil {
            _ = reader.require("steps", because: "list the steps to run when the run fails")
        }
        return FailureSyntax(undoes: undoes, undoKey: undoes ? reader.keySpan("undo") : nil, steps: steps)
    }
}
