// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import ShellSyntax

/// Finds the paths of a change in which a value leaves a segment empty, as in `releases/${{ name }}`.
///
/// It renders each text with a mark in the place of every empty value, and looks at the characters around the marks. An
/// empty string literal is the author's own text, and gets no mark.
struct EmptySegments {
    private static let mark = "\0"
    /// The word that stands for an unknown value, which is refused elsewhere.
    private static let unknown = "unknown"
    /// The characters before and after a path or one of its segments, in an argument or a script.
    private static let starts = Array("/=:,' \t\n(<>".utf8)
    private static let ends = Array("/:,' \t\n);&|*".utf8)
    /// The most variables to follow from a value to its source.
    private static let variableLimit = 4

    let context: RunContext
    let extra: NamedValues
    let isKnown: (CELExpression) -> Bool

    /// Returns the reason that the action is refused, or `nil`.
    func refusal(of action: RunAction) -> String? {
        var (words, script): ([Template], String?) = (action.scriptArguments, nil)
        var environment = action.environment ?? []
        switch action.command {
        case .service: break
        case .command(let all): words = all
        case .script(let text, let variables):
            // The script of a `file` step takes an empty variable for a key that was left out.
            script = action.file == nil ? text : nil
            environment += variables
        }
        let templates = words + environment.map(\.value) + [action.directory].compactMap { $0 }
        guard templates.contains(where: { $0.cel.soleLiteral == nil }) else {
            return nil
        }
        let marked = templates.map { self.marked($0) }
        guard marked.joined().contains(where: { $0.utf8.contains(0) }) else {
            return nil
        }
        if let index = marked.firstIndex(where: { $0.contains(where: Self.hasEmptySegment) }) {
            return Self.reason(about: templates[index].text)
        }
        var arguments = Array(marked.prefix(words.count).joined())
        var variables = Array(zip(environment.map(\.name), marked.dropFirst(words.count).map { $0.joined() }))
        if script != nil {
            arguments.insert("", at: 0)
        } else if let index = ShellCall(arguments: arguments).shellProgram?.index {
            script = arguments[index]
            arguments.removeFirst(index + 1)
        }
        guard let script, ShellInterpreter(of: script) != nil else {
            return nil
        }
        let calls = ShellScript(script).calls
        variables += arguments.enumerated().map { (String($0), $1) }
        for (name, value) in variables where value.utf8.contains(0) && !calls.contains(where: { $0.handles(name) }) {
            let words = calls.lazy.flatMap { $0.written + $0.redirections.map(\.target) }
            if words.contains(where: { Self.hasEmptySegment(in: Self.expanding(name, to: value, in: $0)) }) {
                return "'$\(name)' is empty, and leaves a segment of a path in the script empty"
            }
        }
        return nil
    }

    /// Returns the reason that a loop or a call is refused for a path that it passes to its steps, or `nil`.
    func refusal(ofPassing expression: CELExpression) -> String? {
        guard expression.text.utf8.contains(UInt8(ascii: "/")), self.isKnown(expression) else {
            return nil
        }
        let isList = if case .list = self.context.evaluate(expression, with: self.extra) { true } else { false }
        let texts = isList ? self.markedElements(of: expression) : [self.marked(expression, depth: 0)]
        return texts.contains(where: Self.hasEmptySegment) ? Self.reason(about: expression.text) : nil
    }

    // MARK: Texts

    private static func reason(about path: String) -> String {
        "an empty value leaves a segment of the path '\(String(path.prefix(200)).printable)' empty"
    }

    private static func hasEmptySegment(in text: String) -> Bool {
        let pieces = text.utf8.split(separator: 0, omittingEmptySubsequences: false)
        let slash = UInt8(ascii: "/")
        return pieces.indices.dropFirst().contains { index in
            let before = pieces[..<index].last { !$0.isEmpty }?.last
            let after = pieces[index...].first { !$0.isEmpty }?.first
            return (before == slash || after == slash) && before.map { Self.starts.contains($0) } != false
                && after.map { Self.ends.contains($0) } != false
        }
    }

    /// Returns a word with a value in the place of `$NAME` and `${NAME}`.
    private static func expanding(_ name: String, to value: String, in word: ShellWord) -> String {
        word.parts.map { part in
            switch part {
            case .text(let text, _): text
            case .variable(name, _): value
            case .variable, .computed, .output: Self.unknown
            }
        }.joined()
    }

    // MARK: Marks

    /// Returns the marked text of a template, or that of each element of `${{ ...list }}`.
    private func marked(_ template: Template) -> [String] {
        if let list = template.cel.spreadList {
            return self.markedElements(of: list)
        }
        var text = ""
        for part in template.cel.parts {
            switch part {
            case .literal(let literal): text += literal
            case .expression(let interpolation):
                let expression = interpolation.expression
                text += self.isKnown(expression) ? self.marked(expression, depth: 0) : Self.unknown
            }
        }
        return [text]
    }

    private func markedElements(of list: CELExpression) -> [String] {
        guard self.isKnown(list) else {
            return [Self.unknown]
        }
        guard case .macro(let macro) = list.root.kind, macro.name == .map, macro.predicate == nil, let body = macro.body
        else {
            return self.markedElements(of: list.root, depth: 0, self.evaluator(of: list))
        }
        let variables = CELActivation(self.context.variables(of: list, with: self.extra))
        var inspector = CELInspector(list, variables, hostFunctions: self.context.pinned.functions)
        var texts: [String] = []
        inspector.eachElement(of: macro) { inspector, _ in
            texts.append(self.marked(body, depth: 0) { inspector.value(of: $0) ?? .undecided })
        }
        return texts
    }

    private func markedElements(of list: CELNode, depth: Int, _ evaluate: (CELNode) -> CELValue) -> [String] {
        guard case .list(let elements) = evaluate(list) else {
            return [Self.unknown]
        }
        switch list.kind {
        case .list(let nodes) where nodes.count == elements.count:
            return nodes.map { self.marked($0, depth: depth, evaluate) }
        case .binary(.add, let left, let right):
            return [left, right].flatMap { self.markedElements(of: $0, depth: depth, evaluate) }
        default: return elements.map { Self.marked($0) }
        }
    }

    private func evaluator(of expression: CELExpression) -> (CELNode) -> CELValue {
        { self.context.evaluate($0 === expression.root ? expression : expression.part($0), with: self.extra) }
    }

    private func marked(_ expression: CELExpression, depth: Int) -> String {
        self.marked(expression.root, depth: depth, self.evaluator(of: expression))
    }

    private func marked(_ node: CELNode, depth: Int, _ evaluate: (CELNode) -> CELValue) -> String {
        let value = evaluate(node)
        guard case .string(let text) = value else {
            return Self.marked(value)
        }
        switch node.kind {
        case .literal: return text
        case .binary(.add, let left, let right):
            return self.marked(left, depth: depth, evaluate) + self.marked(right, depth: depth, evaluate)
        case .conditional(let condition, let yes, let no):
            return self.marked(evaluate(condition) == .bool(true) ? yes : no, depth: depth, evaluate)
        case .call(let call) where call.name == "join":
            let separator = call.arguments.first.map { evaluate($0).text } ?? ""
            let parts = call.receiver.map { self.markedElements(of: $0, depth: depth, evaluate) } ?? []
            return parts.isEmpty ? Self.marked(value) : parts.joined(separator: separator)
        case .call(let call) where call.name == "format":
            let pieces = call.receiver.map { evaluate($0).text }?.split(
                separator: "%s",
                omittingEmptySubsequences: false
            )
            let values = call.arguments.flatMap { self.markedElements(of: $0, depth: depth, evaluate) }
            guard let pieces, pieces.count == values.count + 1 else {
                return Self.marked(value)
            }
            return zip(pieces, values + [""]).map { String($0) + $1 }.joined()
        case .global(let name) where depth < Self.variableLimit && text.utf8.contains(UInt8(ascii: "/")):
            let source = self.context.expressions(assignedTo: name).first { self.context.evaluate($0) == value }
            return source.map { self.marked($0, depth: depth + 1) } ?? text
        default: return Self.marked(value)
        }
    }

    private static func marked(_ value: CELValue) -> String {
        guard value.uncertainty == nil else {
            return Self.unknown
        }
        let text = value.droppingLastNewline.text
        return text.isEmpty ? Self.mark : text
    }
}

extension ShellCall {
    /// Whether it assigns or tests the variable, so that the script deals with an empty value itself.
    fileprivate func handles(_ name: String) -> Bool {
        let declares = ["export", "local", "readonly"].contains(self.program)
        let assignments = declares ? self.written[...] : self.written.prefix { $0.assignedName != nil }
        let isTest = ["[", "[[", "test"].contains(self.program)
        let isTested = zip(self.written, self.written.dropFirst()).contains { option, word in
            isTest && ["-n", "-z"].contains(option.text) && ["$\(name)", "${\(name)}"].contains(word.text)
        }
        return isTested || assignments.contains { $0.assignedName == name }
            || self.written.flatMap(\.parts).contains { part in
                if case .computed(let text) = part {
                    text.hasPrefix("${\(name):?") || text.hasPrefix("${\(name):=")
                } else {
                    false
                }
            }
    }
}
