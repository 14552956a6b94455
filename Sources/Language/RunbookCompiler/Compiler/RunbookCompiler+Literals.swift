// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import RunbookLanguage
import RunbookSource

/// Warns about strings that are valid but almost certainly unintended.
extension RunbookCompiler {
    /// Warns about comparisons with an impossible value, such as `r.mode == 'laeder'`.
    ///
    /// `span` maps the expression's text ranges to source positions.
    mutating func checkWords(_ cel: CELExpression, _ scope: TypeScope, _ span: (Range<Int>) -> SourceSpan) {
        // Most expressions contain no string comparison.
        let text = cel.text
        guard text.holds("=") || text.holds(" in "), text.holds("'") || text.holds("\"") else {
            return
        }
        var comparisons = WordComparisons(cel, scope, self.syntax, self.environment.steps)
        for strange in comparisons.strange() {
            self.report(.strangeWord(strange.word, for: strange.field, among: strange.known, at: span(strange.range)))
        }
    }

    /// Warns about `{{ run.id }}` and `${ run.id }`, which are not interpolated.
    mutating func checkBraces(_ syntax: TemplateSyntax) {
        guard syntax.text.utf8.contains(UInt8(ascii: "{")) else {
            return
        }
        let bytes = Array(syntax.text.utf8)
        var position = 0
        while let open = bytes[position...].firstIndex(of: UInt8(ascii: "{")) {
            let isDoubled = bytes.dropFirst(open + 1).first == UInt8(ascii: "{")
            let hasDollar = open > 0 && bytes[open - 1] == UInt8(ascii: "$")
            position = open + (isDoubled ? 2 : 1)
            // Doubled braces with a dollar are a real expression, and a single brace without one is plain text.
            guard isDoubled != hasDollar, let close = bytes[position...].firstIndex(of: UInt8(ascii: "}")) else {
                continue
            }
            let inside = String(decoding: bytes[position..<close], as: UTF8.self)
            let expression = inside.split(separator: " ").joined(separator: " ")
            let root = expression.prefix { $0 != "." }
            guard root.count < expression.count, TypeEnvironment.reservedNames.contains(String(root)) else {
                continue
            }
            let range = (hasDollar ? open - 1 : open)..<min(close + (isDoubled ? 2 : 1), bytes.count)
            self.report(.notInterpolated(expression, at: syntax.span(of: range)))
            return
        }
    }
}

/// Finds the comparisons of a field with a string literal.
private struct WordComparisons {
    struct Strange {
        let field: String
        let word: String
        /// The range of the string, without its quotes.
        let range: Range<Int>
        let known: [String]
    }

    /// A variable of a macro, or of `cel.bind`.
    private struct Local {
        let name: String
        let source: CELNode?
        /// Whether it ranges over the elements of the source.
        let isElement: Bool
    }

    private let expression: CELExpression
    private let scope: TypeScope
    private let syntax: RunbookSyntax
    private let steps: StepTypes
    private var locals: [Local] = []
    private var found: [Strange] = []

    init(_ expression: CELExpression, _ scope: TypeScope, _ syntax: RunbookSyntax, _ steps: StepTypes) {
        self.steps = steps
        self.expression = expression
        self.scope = scope
        self.syntax = syntax
    }

    mutating func strange() -> [Strange] {
        self.visit(self.expression.root)
        return self.found
    }

    private mutating func visit(_ node: CELNode) {
        switch node.kind {
        case .binary(.equal, let left, let right), .binary(.notEqual, let left, let right):
            self.compare(left, with: right)
            self.compare(right, with: left)
        case .binary(.contained, let field, let list):
            if case .list(let words) = list.kind {
                for word in words {
                    self.compare(field, with: word)
                }
            }
        case .macro(let macro):
            self.visit(macro.target)
            let isElement = macro.second == nil
            self.locals.append(Local(name: macro.variable, source: isElement ? macro.target : nil, isElement: true))
            self.locals += macro.second.map { [Local(name: $0.name, source: nil, isElement: true)] } ?? []
            for part in [macro.predicate, macro.body].compactMap({ $0 }) {
                self.visit(part)
            }
            self.locals.removeLast(isElement ? 1 : 2)
            return
        case .bind(let binding):
            self.visit(binding.value)
            self.locals.append(Local(name: binding.name, source: binding.value, isElement: false))
            self.visit(binding.body)
            self.locals.removeLast()
            return
        default: break
        }
        for child in node.children {
            self.visit(child)
        }
    }

    private mutating func compare(_ field: CELNode, with word: CELNode) {
        guard case .literal(.string(let text)) = word.kind, !text.isEmpty, case .select(let selection) = field.kind,
            let known = self.words(of: selection, besides: text)
        else {
            return
        }
        // If escapes change the length, highlight the whole literal.
        let isPlain = word.range.count == text.utf8.count + 2
        let range = isPlain ? word.range.lowerBound + 1..<word.range.upperBound - 1 : word.range
        self.found.append(Strange(field: selection.field, word: text, range: range, known: known))
    }

    /// Returns a field's possible values, or `nil` if they include `text` or are unrestricted.
    private func words(of selection: CELSelection, besides text: String) -> [String]? {
        if case .global(let root) = selection.operand.kind, root == "parameters" || root == "settings" {
            let all = root == "settings" ? self.syntax.settings : self.syntax.parameters
            let values = all.first { $0.name.value == selection.field && $0.kind?.value == .choice }?.values
            return values.flatMap { values in values.contains { $0.value == text } ? nil : values.map(\.value) }
        }
        if case .select(let group) = selection.operand.kind, ["outputs", "inputs"].contains(group.field),
            case .select(let step) = group.operand.kind, case .global("steps") = step.operand.kind
        {
            let declared = self.steps.step(named: step.field)?.declaredValues.first { $0.name.value == selection.field }
            let returned = self.steps.callOutputs[step.field]?.first { $0.name.value == selection.field }
            let values = (declared?.values ?? returned?.values)?.map(\.value) ?? []
            return values.isEmpty || values.contains(text) ? nil : values
        }
        guard let records = ResultTypes.words[selection.field], !records.values.allSatisfy({ $0.contains(text) }),
            case .record(let record) = self.type(of: selection.operand), let known = records[record.name]
        else {
            return nil
        }
        let words = known + (self.isCall(selection.operand) ? Self.callOnlyOutcomes : [])
        return words.contains(text) ? nil : words
    }

    /// The outcomes that only a called runbook can have.
    private static let callOnlyOutcomes = [RunOutcome.notNeeded, .escalated].map(\.rawValue)

    private func isCall(_ node: CELNode) -> Bool {
        guard case .select(let step) = node.kind, case .global("steps") = step.operand.kind,
            case .call? = self.steps.step(named: step.field)?.verb
        else {
            return false
        }
        return true
    }

    /// Returns a node's type.
    ///
    /// It is called only for suspicious comparisons, because it needs another type check.
    private func type(of node: CELNode) -> CELType {
        var variables: [String: CELType] = [:]
        for local in self.locals {
            let type = local.source.map { self.type(of: $0, variables) } ?? .dyn
            variables[local.name] = local.isElement ? type.element : type
        }
        return self.type(of: node, variables)
    }

    private func type(of node: CELNode, _ variables: [String: CELType]) -> CELType {
        let text = String(decoding: Array(self.expression.text.utf8)[node.range], as: UTF8.self)
        guard let part = CELExpression.parse(text).0 else {
            return .dyn
        }
        return part.check(in: self.scope.adding(variables).environment(for: part)).0
    }
}

extension CELType {
    fileprivate var element: CELType {
        if case .list(let element) = self { element } else { .dyn }
    }
}

extension Diagnostic {
    static func strangeWord(_ word: String, for field: String, among known: [String], at span: SourceSpan) -> Self {
        let help = "its possible values are \(known.map { "'\($0)'" }.joined(separator: ", "))"
        let error = Self.waivableError(Code(453), "'\(field)' is never '\(word)'", at: span, help: help)
        return Self(
            code: error.code,
            severity: error.severity,
            message: error.message,
            span: span,
            notes: error.notes,
            help: help,
            typo: DidYouMean.typo(for: word, among: known)
        )
    }

    static func hiddenValue(_ name: String, at span: SourceSpan) -> Self {
        .waivableError(
            Code(467),
            "this '\(name)' shadows the outer variable, which keeps its value",
            at: span,
            help: "rename it; outside a loop, read the loop's values with steps.ID.items"
        )
    }

    static func notInterpolated(_ expression: String, at span: SourceSpan) -> Self {
        .waivableError(
            Code(452),
            "this is sent as literal text, not as the value of '\(expression)'",
            at: span,
            help: "write ${{ \(expression) }}"
        )
    }
}
