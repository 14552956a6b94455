// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KeyTables
import RunVocabulary
import RunbookSource
import RunbookYAML

/// Parses the nested forms: groups, the branches of `if` and `ensure`, and routes.
extension RunbookParser {
    /// The most branches, groups and routes with steps that may lie around a step.
    static let nestingLimit = 10

    func layOut(_ blocks: [Block], _ defaults: Block.Defaults? = nil) -> [StepSyntax] {
        StepLayout.steps(of: blocks, defaults, names: self.sink.runbook?.names)
    }

    /// Whether an element of a step list has `steps` and nothing that is or resembles a verb.
    static func isGroup(_ node: YAMLNode) -> Bool {
        guard node["steps"] != nil, let pairs = node.mapping else {
            return false
        }
        return !pairs.contains { pair in
            Self.verbs.contains(pair.key.text)
                || !KeyTable.step.contains(pair.key.text)
                    && DidYouMean.suggestion(for: pair.key.text, among: ["for_each"]) != nil
        }
    }

    func group(_ node: YAMLNode) -> Block? {
        guard var reader = MappingReader(node, what: "a group of steps", keys: .group, sink: self.sink) else {
            return nil
        }
        defer { reader.finish() }
        for pair in reader.claim(["id", "when"]) {
            self.sink.report(.notForGroup(pair.key.text, at: pair.key.span))
        }
        let help = "name the phase with 'title', or add 'for_each' to repeat the steps"
        let title = reader.plain(reader.requiredText("title", because: help), "title")?.value ?? ""
        let blocks = reader.pair("steps").map { self.nested($0, of: "the group") } ?? []
        return .group(title: title, blocks, self.defaults(&reader, of: StepNames.slug(title) ?? "group"))
    }

    /// Reads the routes of a group, or of the runbook if there is no `owner`.
    func defaults(_ reader: inout MappingReader, of owner: String?) -> Block.Defaults {
        let noContinuing =
            "the steps of the \(owner == nil ? "runbook" : "group") would be skipped, and the run could succeed"
        return Block.Defaults(
            ifFailed: reader.pair("if_failed").flatMap {
                self.route($0, of: owner, reader, cannotContinue: owner == nil ? noContinuing : nil)
            },
            ifUnknown: reader.pair("if_unknown").flatMap {
                self.route($0, of: owner, reader, cannotContinue: noContinuing)
            }
        )
    }

    /// Reads the keys beside `if` or `ensure`.
    func readBranches(of step: inout Block.Step, isGuard: Bool, _ reader: inout MappingReader) {
        let owner = step.name.value
        if !isGuard {
            _ = reader.require("then", because: "list the steps that run if the condition is true")
            step.then = reader.pair("then").map { self.nested($0, of: "'then'") } ?? []
            step.otherwise = reader.pair("else").map { self.nested($0, of: "'else'") } ?? []
        } else if let pair = reader.pair("else"), let kind = pair.value.scalar.flatMap({ Self.routeWords[$0.text] }) {
            if case .proceed = kind {
                self.sink.report(
                    .cannotContinue("else", because: "the guard would have no effect", at: pair.value.span)
                )
            } else {
                step.ifFalse = Block.Route(key: pair.key.span, kind: kind)
            }
        } else if let pair = reader.pair("else") {
            step.otherwise = self.escalation(pair, of: owner, reader)
        }
        step.failsIfFalse =
            isGuard && step.ifFalse == nil && self.sink.runbook?.isInEnding != true
            && reader.pair("else").map { $0.value.scalar != nil } ?? true
        step.ifUnknown = reader.pair("if_unknown").flatMap {
            self.route($0, of: owner, reader, cannotContinue: isGuard ? "the guard would pass without evidence" : nil)
        }
    }

    /// Reads a route that does not ask an operator.
    ///
    /// `cannotContinue` is the reason that `continue` is refused here, if it is.
    func route(
        _ pair: YAMLPair,
        of owner: String?,
        _ reader: MappingReader,
        cannotContinue: String? = nil
    ) -> Block.Route? {
        let key = pair.key
        switch pair.value.kind {
        case .sequence:
            var steps = self.nested(pair, of: "'\(key.text)'")
            // The run escalates after these lists.
            guard cannotContinue == nil, key.text != "if_unknown" else {
                return Block.Route(key: key.span, kind: .steps(steps))
            }
            let ending = steps.markEndings(readsContinue: self.sink.runbook?.names.isWritten("continue") != true)
            return Block.Route(
                key: key.span,
                kind: .steps(steps),
                continues: ending.continues,
                failsAfterwards: !ending.areAllStated && self.sink.runbook?.isInEnding != true
            )
        case .mapping: return Block.Route(key: key.span, kind: .steps(self.escalation(pair, of: owner, reader)))
        case .scalar: break
        }
        guard let text = reader.text(pair.value, key.text) else {
            return nil
        }
        // A step of the same name takes precedence, as it did before these words had a meaning.
        guard let kind = Self.routeWords[text.value], self.sink.runbook?.names.isWritten(text.value) != true else {
            return Block.Route(key: key.span, kind: .jump(text))
        }
        if case .proceed = kind, let reason = cannotContinue {
            self.sink.report(.cannotContinue(key.text, because: reason, at: text.span))
            return nil
        }
        return Block.Route(key: key.span, kind: kind, continues: text.value == "continue")
    }

    private static var routeWords: [String: Block.Route.Kind] {
        ["escalate": .escalate, "fail": .fail, "continue": .proceed]
    }

    /// Reads a message, or `{ escalate: MESSAGE, severity: … }`, as a list with one `finish`.
    private func escalation(_ pair: YAMLPair, of owner: String?, _ outer: MappingReader) -> [Block] {
        var (message, severity): (TemplateSyntax?, Spanned<Severity>?)
        if pair.value.scalar != nil {
            message = outer.template(pair.value, pair.key.text)
        } else {
            let help = "write the reason for the escalation as text; to run steps instead, use 'if' and 'then'"
            guard
                var reader = MappingReader(
                    pair.value,
                    what: "'\(pair.key.text)'",
                    keys: .escalation,
                    sink: self.sink,
                    help: help
                )
            else {
                return []
            }
            let node = reader.require("escalate", because: "write the reason: escalate: \"…\"")
            (message, severity) = (node.flatMap { reader.template($0, "escalate") }, reader.word("severity"))
            reader.finish()
        }
        let wanted = (owner.map { "\($0.prefix(48))_" } ?? "") + pair.key.text
        let name = self.sink.runbook?.names.unique(wanted) ?? wanted
        return [.step(.escalation(named: name, at: pair.key.span, message: message, severity: severity))]
    }

    private func nested(_ pair: YAMLPair, of what: String) -> [Block] {
        guard let memory = self.sink.runbook, memory.depth < Self.nestingLimit else {
            self.sink.report(.nestedTooDeeply(limit: Self.nestingLimit, at: pair.key.span))
            return []
        }
        memory.depth += 1
        defer { memory.depth -= 1 }
        return self.blocks(pair.value, of: what, under: pair.key.text)
    }
}

extension Diagnostic {
    fileprivate static func nestedTooDeeply(limit: Int, at span: SourceSpan) -> Self {
        Self(
            code: Code(137),
            severity: .error,
            message: "these steps are nested more than \(limit) levels deep",
            span: span,
            help: "end the run early with 'ensure' or 'finish', or move some of the steps to a runbook that you 'call'"
        )
    }

    fileprivate static func notForGroup(_ key: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(138),
            severity: .error,
            message: "a group of steps cannot have '\(key)'",
            span: span,
            help: key == "id"
                ? "a group has only a 'title'; to refer to it, give its first step an 'id'"
                : "put its steps under '- if: CONDITION' and 'then:'"
        )
    }

    fileprivate static func cannotContinue(_ key: String, because reason: String, at span: SourceSpan) -> Self {
        Self(
            code: Code(139),
            severity: .error,
            message: "'\(key)' cannot be 'continue' here, because \(reason)",
            span: span,
            help: "write '\(key): escalate', or list the steps that should run instead"
        )
    }
}
