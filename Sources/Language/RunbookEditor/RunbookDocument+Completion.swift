// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import KeyTables
import RunbookCompiler
import RunbookLanguage
import RunbookSource

/// A completion item.
package struct Completion: Hashable, Sendable {
    package enum Kind: Hashable, Sendable {
        case key
        case verb
        case word
        case step
        case selection
        case parameter
        case variable
        case field
        case function
        /// A text with placeholders.
        case snippet
    }

    package let label: String
    package let kind: Kind
    /// A type or a signature.
    package var detail: String?
    package var documentation: String?
    /// The text that replaces the word before the cursor.
    package var text: String
    /// Required keys and what is nearest come first.
    package var rank = 1
}

extension RunbookDocument {
    /// Returns the completions at an offset, and the byte range that they replace.
    package func completions(at offset: Int) -> (items: [Completion], replacing: Range<Int>) {
        let context = CursorContext(file: self.file, utf8Offset: offset)
        let word = context.typed.suffix(while: \.isWordPart)
        let replaced = (offset - word.utf8.count)..<offset
        guard self.kind != nil || context.path.isEmpty else {
            return ([], replaced)
        }
        guard !context.isComment, let rule = self.rule(at: context.path) else {
            return ([], replaced)
        }
        if context.mayBeKey {
            let keys = self.keys(rule, context)
            if !keys.isEmpty {
                return (keys, replaced)
            }
        }
        return (self.values(rule, context), replaced)
    }

    func rule(at path: [CursorContext.Component]) -> ValueType? {
        var rule = self.grammar.root
        for component in path {
            let next =
                switch component {
                case .key(let name): self.grammar.value(of: name, in: rule)
                // A scalar in place of a list counts as a list of one.
                case .element: self.grammar.elements(of: rule)
                }
            guard let next else {
                return nil
            }
            rule = next
        }
        return rule
    }

    private func keys(_ rule: ValueType, _ context: CursorContext) -> [Completion] {
        let present = Set(context.siblings.keys)
        var excluded = self.grammar.excludedKeys(in: rule, besides: present)
        let verbs = Set(self.grammar.isNamed("step", rule) ? self.grammar.verbs : [])
        if let verb = present.first(where: verbs.contains) {
            excluded.formUnion(StepKeys.withoutEffect(beside: verb))
        } else if !verbs.isEmpty, present.contains("steps") {
            // Without a verb it is a group, unless it is a loop that has yet to get its `for_each`.
            let own = self.grammar.group(in: rule).map { self.grammar.keys(of: $0).map(\.name) } ?? []
            excluded.formUnion(self.grammar.keys(of: rule).map(\.name).filter { !own.contains($0) && $0 != "for_each" })
        } else if !verbs.isEmpty, present.contains("then") {
            excluded.formUnion(StepKeys.withoutEffect(beside: "if").union(verbs.subtracting(["if"])))
        }
        let isGroup = present.contains("steps") && present.isDisjoint(with: verbs)
        let group = isGroup ? self.grammar.group(in: rule) : nil
        let dash = context.lacksDash ? "- " : ""
        return self.grammar.keys(of: rule).filter { !present.contains($0.name) && !excluded.contains($0.name) }
            .map { key in
                let isCollection = self.grammar.isCollection(key.type)
                return Completion(
                    label: key.name,
                    kind: verbs.contains(key.name) ? .verb : .key,
                    documentation: (group.flatMap { self.grammar.key(key.name, of: $0) } ?? key).description,
                    text: dash + (isCollection ? "\(key.name):" : "\(key.name): "),
                    rank: key.isRequired || key.name == "then" && present.contains("if") ? 0 : 1
                )
            }
    }

    // MARK: Values

    private func values(_ rule: ValueType, _ context: CursorContext) -> [Completion] {
        let references = self.grammar.references(of: rule)
        var items = self.grammar.words(of: rule).map { Completion(label: $0, kind: .word, text: $0, rank: 0) }
        if references.contains(.step) {
            let step = self.step(around: context)
            let here = step?.keys["id"]
            let beside = step.flatMap { self.lastIndex?.steps(beside: here, line: $0.line) }
            items += self.routeWords(rule, context)
            items += self.named(.step, as: .step).filter { step in
                step.label != here && beside?.contains(step.label) ?? true
            }
        }
        if references.contains(.selection) {
            items += self.named(.selection, as: .selection)
        }
        if references.contains(.expression) {
            items += self.expression(context.typed.withoutOpeningQuote, context)
        } else if references.contains(.text), let open = context.typed.rangeBehindLast("${{") {
            let expression = context.typed[open...]
            items += expression.contains("}}") ? [] : self.expression(String(expression), context)
        }
        return items
    }

    /// Returns the innermost step or group around the cursor.
    private func step(around context: CursorContext) -> CursorContext.Element? {
        let ends = context.path.indices.filter { context.path[$0] == .element }
        return zip(ends, context.elements).reversed().first { end, _ in
            self.rule(at: Array(context.path[...end])).map { self.grammar.isNamed("step", $0) } ?? false
        }?.1
    }

    private func routeWords(_ rule: ValueType, _ context: CursorContext) -> [Completion] {
        guard self.grammar.isRoute(rule) else {
            return []
        }
        // The parser refuses `continue` where it would skip a guard, or all remaining steps.
        let isUnknown = context.path.last == .key("if_unknown")
        let mayContinue = self.step(around: context).map { !isUnknown || $0.keys["if"] != nil } ?? false
        return RunbookGrammar.routeWords.filter { mayContinue || $0.word != "continue" }.map {
            Completion(label: $0.word, kind: .word, documentation: $0.meaning, text: $0.word, rank: 0)
        }
    }

    private func named(_ kind: RunbookIndex.Symbol.Kind, as completion: Completion.Kind) -> [Completion] {
        (self.lastIndex?.names(kind) ?? []).map { Completion(label: $0, kind: completion, text: $0, rank: 0) }
    }

    private func expression(_ text: String, _ context: CursorContext) -> [Completion] {
        guard let names = self.names else {
            return []
        }
        let place = self.place(context)
        let cursor = ExpressionCursor(text: text) { names.environment(at: place, for: $0) }
        guard !cursor.isInText else {
            return []
        }
        if let receiver = cursor.receiver {
            return self.members(of: receiver, cursor, names, place)
        }
        var items = cursor.locals.reversed().map {
            Completion(label: $0.name, kind: .variable, detail: "\($0.type)", text: $0.name, rank: 0)
        }
        let environment = names.environment(at: place)
        for (name, type) in environment.variables.sorted(by: { $0.key < $1.key }) {
            let isSelection = self.lastIndex?.names(.selection).contains(name) ?? false
            items.append(
                Completion(label: name, kind: isSelection ? .selection : .variable, detail: "\(type)", text: name)
            )
        }
        let functions = (environment.functions + CELFunctionDeclaration.standard).filter { !$0.isMethod }
        return items + Self.functions(functions)
    }

    /// Returns the scope position of an expression, whose key is the innermost one on its path.
    private func place(_ context: CursorContext) -> NameScopes.Place {
        let keys = context.path.compactMap { if case .key(let key) = $0 { key } else { nil } }
        guard let step = self.step(around: context) else {
            return RunbookGrammar.place(ofSection: keys.first ?? "")
        }
        let key = keys.last ?? ""
        // A step that was typed after the last analysis has the scope of the one above it.
        guard let id = step.keys["id"], self.lastIndex?.definition(of: .init(kind: .step, name: id)) != nil else {
            return .line(step.line, key: key)
        }
        return .step(id, key: key)
    }

    private func members(
        of receiver: String,
        _ cursor: ExpressionCursor,
        _ names: NameScopes,
        _ place: NameScopes.Place
    ) -> [Completion] {
        // The name is not typed yet, so use the full environment.
        if ["steps", "parameters", "settings"].contains(receiver) {
            guard case .record(let record) = names.environment(at: place).variables[receiver] else {
                return []
            }
            return record.fields.map {
                Completion(
                    label: $0.name,
                    kind: receiver == "steps" ? .step : .parameter,
                    detail: "\($0.type)",
                    text: $0.name,
                    rank: 0
                )
            }
        }
        guard let type = cursor.receiverType else {
            return []
        }
        var items: [Completion] = []
        if case .record(let record) = type {
            items = record.fields.map {
                Completion(label: $0.name, kind: .field, detail: "\($0.type)", text: $0.name, rank: 0)
            }
        }
        if type.isIterable {
            items += CELMacro.Name.allCases.map { macro in
                Completion(
                    label: macro.rawValue,
                    kind: .function,
                    detail: "\(macro.rawValue)(x, …)",
                    text: "\(macro.rawValue)("
                )
            }
        }
        let methods = CELFunctionDeclaration.standard.filter { $0.isMethod && type.mayBe($0.parameters[0]) }
        return items + Self.functions(methods)
    }

    private static func functions(_ declarations: [CELFunctionDeclaration]) -> [Completion] {
        var seen: Set<String> = []
        return declarations.filter { seen.insert($0.name).inserted }.map {
            Completion(label: $0.name, kind: .function, detail: $0.description, text: "\($0.name)(", rank: 2)
        }
    }
}

extension CELType {
    fileprivate var isIterable: Bool {
        switch self {
        case .list, .map, .dyn: true
        default: false
        }
    }

    /// Whether a value of this type may be passed as `parameter`, judging by its outermost type.
    fileprivate func mayBe(_ parameter: CELType) -> Bool {
        switch (self, parameter) {
        case (_, .dyn), (.dyn, _), (.list, .list), (.map, .map): true
        case (.record, .parameter(let name)): !name.hasPrefix("N") && !name.hasPrefix("O")
        case (.int, .parameter), (.uint, .parameter), (.double, .parameter): true
        case (_, .parameter(let name)): !name.hasPrefix("N") && !name.hasPrefix("R")
        default: self == parameter
        }
    }
}

extension Character {
    fileprivate var isWordPart: Bool {
        self == "_" || self == "-" || self.isASCII && (self.isLetter || self.isNumber)
    }
}

extension String {
    fileprivate func suffix(while isIncluded: (Character) -> Bool) -> Substring {
        var start = self.endIndex
        while start > self.startIndex, isIncluded(self[self.index(before: start)]) {
            start = self.index(before: start)
        }
        return self[start...]
    }

    fileprivate var withoutOpeningQuote: String {
        self.hasPrefix("\"") || self.hasPrefix("'") ? String(self.dropFirst()) : self
    }

    fileprivate func rangeBehindLast(_ mark: String) -> String.Index? {
        var found: String.Index?
        var start = self.startIndex
        while start < self.endIndex {
            if self[start...].hasPrefix(mark) {
                found = self.index(start, offsetBy: mark.count)
            }
            start = self.index(after: start)
        }
        return found
    }
}
