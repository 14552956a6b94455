// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Infers the type of every node and reports type errors.
///
/// Typing is gradual: `dyn` is accepted everywhere. A node with a reported problem gets the type `error`, which is
/// compatible with every type, so one mistake produces one problem.
struct CELChecker {
    let environment: CELEnvironment
    /// Whether any variable has a dotted name such as `a.b`.
    private let hasQualifiedNames: Bool
    private let text: String
    var problems: [CELProblem] = []
    /// The comparisons that order two strings.
    var textOrderings: [Range<Int>] = []
    /// The types of macro variables by slot.
    var slots: [CELType]
    /// The names of the macro variables in scope, for suggestions.
    var locals: [String] = []

    init(environment: CELEnvironment, text: String, slotCount: Int) {
        self.environment = environment
        self.hasQualifiedNames = environment.variables.keys.contains { $0.utf8.contains(UInt8(ascii: ".")) }
        self.text = text
        self.slots = Array(repeating: .error, count: slotCount)
    }

    mutating func check(_ root: CELNode, expecting expected: CELType?) -> (CELType, [CELProblem]) {
        let type = self.type(of: root)
        if let expected, type != .error, !type.fits(expected) {
            self.report(
                .wrongType,
                "'\(self.snippet(root.range))' is \(type.resolved), but \(expected) is needed",
                at: root.range,
                help: self.helpForList(of: type, expected, root) ?? self.help(toMake: expected, of: type, root)
            )
        }
        guard !self.problems.isEmpty else {
            return (type.resolved, [])
        }
        let sorted = self.problems.enumerated().sorted {
            ($0.element.range.lowerBound, $0.offset) < ($1.element.range.lowerBound, $1.offset)
        }
        return (type.resolved, sorted.prefix(CELLimits.problems).map(\.element))
    }

    /// Returns help text on converting `type` to the expected type.
    private func help(toMake expected: CELType, of type: CELType, _ root: CELNode) -> String {
        let text = self.snippet(root.range)
        if let field = Self.field(of: type, that: expected) {
            return "write \(text).\(field)"
        }
        switch (expected, type) {
        case (.bool, .int), (.bool, .uint), (.bool, .double): return "compare it, such as \(text) > 0"
        case (.bool, .string): return "compare it, such as \(text) == 'ready'"
        case (.bool, .duration): return "compare it, such as \(text) > duration('30s')"
        case (.bool, .list): return "test its elements, such as size(\(text)) > 0 or \(text).all(x, …)"
        case (.string, .int), (.string, .uint), (.string, .double), (.string, .bool): return "write string(\(text))"
        case (.duration, _): return "write a duration, such as 30s or duration('30s')"
        default: return "write an expression that yields \(expected)"
        }
    }

    /// Returns help text for a single value where a list is expected, or for a list with extra brackets.
    private func helpForList(of type: CELType, _ expected: CELType, _ root: CELNode) -> String? {
        if case .list(let elements) = root.kind, elements.count == 1, case .list(let element) = type,
            element.fits(expected)
        {
            return "write \(self.snippet(elements[0].range)), without the brackets"
        }
        guard case .list(let element) = expected else {
            return nil
        }
        if type.fits(element) {
            return "write [\(self.snippet(root.range))] to make a list of one element"
        }
        // A result is not a node, but has a field that holds its node.
        if let field = Self.field(of: type, that: element) {
            return "write [\(self.snippet(root.range)).\(field)]"
        }
        guard case .list(let own) = type, let field = Self.field(of: own, that: element) else {
            return nil
        }
        if case .list(let elements) = root.kind, elements.count == 1 {
            return "write [\(self.snippet(elements[0].range)).\(field)]"
        }
        return "write \(self.snippet(root.range)).map(x, x.\(field))"
    }

    /// The one field of a record that has the needed type.
    private static func field(of type: CELType, that needed: CELType) -> String? {
        guard case .record(let record) = type, needed.isRecord || needed == .bool else {
            return nil
        }
        let fields = record.fields.filter { $0.type == needed }
        return fields.count == 1 ? fields[0].name : nil
    }

    /// Reports a problem and returns the `error` type, which suppresses follow-up problems.
    @discardableResult
    mutating func report(
        _ kind: CELProblem.Kind,
        _ message: String,
        at range: Range<Int>,
        help: String? = nil,
        typo: CELProblem.Typo? = nil,
        unresolved: CELProblem.Unresolved? = nil
    ) -> CELType {
        var problem = CELProblem(kind, message, at: range, help: help, typo: typo)
        problem.unresolved = unresolved
        self.problems.append(problem)
        return .error
    }

    func snippetBytes(_ range: Range<Int>) -> [UInt8] {
        Array(self.text.utf8.dropFirst(range.lowerBound).prefix(range.count))
    }

    /// A part of the expression, short enough for a message.
    func snippet(_ range: Range<Int>) -> String {
        let text = String(decoding: self.snippetBytes(range), as: UTF8.self)
        return text.unicodeScalars.count <= 48 ? text : String(text.prefix(45)) + "…"
    }

    mutating func type(of node: CELNode) -> CELType {
        switch node.kind {
        case .literal(let value): Self.type(of: value)
        case .global(let name): self.type(ofGlobal: name, at: node.range)
        case .local(_, let slot): self.slots[slot]
        case .select(let selection): self.type(of: selection)
        case .optionalSelect(let selection): self.type(ofField: selection, isOptional: true)
        case .has(let selection): self.typeOfPresence(selection)
        case .index(let operand, let index): self.type(ofElement: index, of: operand)
        case .optionalIndex(let operand, let index): self.type(ofElement: index, of: operand, isOptional: true)
        case .optionalElement(let operand): self.typeOfContent(operand)
        case .list(let elements): self.type(ofList: elements)
        case .map(let items): self.type(ofMap: items)
        case .not(let operand): self.require(.bool, of: operand, for: "'!'")
        case .negate(let operand): self.type(ofNegated: operand, in: node)
        case .binary(let symbol, let left, let right): self.type(of: symbol, left, right, in: node)
        case .all(let operands): self.type(ofLogical: operands, "'&&'")
        case .any(let operands): self.type(ofLogical: operands, "'||'")
        case .conditional(let condition, let yes, let no): self.type(ofConditional: condition, yes, no)
        case .call(let call): self.type(of: call, in: node)
        case .macro(let macro): self.type(of: macro)
        case .bind(let binding): self.type(of: binding)
        case .path, .invalid: .error
        }
    }

    private static func type(of literal: CELValue) -> CELType {
        switch literal {
        case .null: .null
        case .bool: .bool
        case .int: .int
        case .uint: .uint
        case .double: .double
        case .string: .string
        case .bytes: .bytes
        default: .dyn
        }
    }

    // MARK: Names and fields

    /// The maximum number of known names to list in the message for an unknown name.
    private static let maxListedNames = 12

    private mutating func type(ofGlobal name: String, at range: Range<Int>) -> CELType {
        if let type = self.environment.variables[name] {
            return type
        }
        if CELValue.typeNames.contains(name) {
            return .type
        }
        let names = self.environment.variables.keys.sorted() + self.locals
        let isFunction = !CELStandardFunction.overloads(named: name).isEmpty || self.hasHostFunction(name)
        let known =
            names.prefix(Self.maxListedNames).joined(separator: ", ") + (names.count > Self.maxListedNames ? ", …" : "")
        let fields = self.fields(named: name)
        return self.report(
            .unknownName,
            "unknown name '\(name)'",
            at: range,
            help: isFunction
                ? "it is a function; write \(name)(…)"
                : fields.count > 1
                    ? "did you mean \(fields.map { "'\($0)'" }.joined(separator: " or "))?"
                    : names.isEmpty ? nil : "available names: \(known)",
            typo: isFunction || fields.count > 1
                ? nil
                : fields.first.map { CELProblem.Typo(written: name, meant: $0) }
                    ?? Suggestion.typo(for: name, among: names + ["true", "false", "null"]),
            unresolved: .name(name)
        )
    }

    /// Returns the paths of fields with this name, such as `parameters.settle` for `settle`.
    private func fields(named name: String) -> [String] {
        let variables = self.environment.variables.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
        return (variables + zip(self.locals, self.slots)).compactMap { owner, type in
            guard case .record(let record) = type, record.type(of: name) != nil else {
                return nil
            }
            return "\(owner).\(name)"
        }
    }

    private func hasHostFunction(_ name: String) -> Bool {
        self.environment.functions.contains { $0.name == name }
    }

    /// `a.b.c` is one variable if there is one with that name, else the field `c` of `a.b`.
    private mutating func type(of selection: CELSelection) -> CELType {
        if self.hasQualifiedNames, let name = selection.qualifiedName, let type = self.environment.variables[name] {
            return type
        }
        return selection.typeName == nil ? self.type(ofField: selection) : .type
    }

    private mutating func typeOfPresence(_ selection: CELSelection) -> CELType {
        _ = self.type(ofField: selection)
        return .bool
    }

    /// Returns the type of a selected field.
    ///
    /// A field of an optional is also optional.
    private mutating func type(ofField selection: CELSelection, isOptional: Bool = false) -> CELType {
        let operand = self.type(of: selection.operand)
        if case .optional(let content) = operand {
            return Self.optional(self.type(ofField: selection, in: content))
        }
        let type = self.type(ofField: selection, in: operand)
        return isOptional ? Self.optional(type) : type
    }

    private mutating func type(ofField selection: CELSelection, in operand: CELType) -> CELType {
        switch operand {
        case .record(let record):
            if let type = record.type(of: selection.field) {
                return type
            }
            return self.report(
                .unknownField,
                "'\(record.name)' has no field '\(selection.field)'",
                at: selection.fieldRange,
                help: Self.list(record),
                typo: Suggestion.typo(for: selection.field, among: record.fields.map(\.name)),
                unresolved: .field(selection.field, record: record.name)
            )
        case .map(let key, let value):
            if key.fits(.string) {
                return value
            }
            return self.report(
                .wrongType,
                "the keys of '\(self.snippet(selection.operand.range))' are \(key.resolved), so it has no field '\(selection.field)'",
                at: selection.fieldRange,
                help: "write [key] instead"
            )
        case .dyn, .error, .parameter:
            return operand == .error ? .error : .dyn
        default:
            return self.report(
                .unknownField,
                "\(operand.resolved) has no fields, so '\(selection.field)' cannot be selected",
                at: selection.fieldRange,
                help: self.helpForField(selection, of: operand)
            )
        }
    }

    private static func list(_ record: CELRecordType) -> String? {
        guard !record.fields.isEmpty else {
            return nil
        }
        let names = record.fields.prefix(8).map { "'\($0.name)'" }.joined(separator: ", ")
        return "it has \(names)\(record.fields.count > 8 ? ", …" : "")"
    }

    private func helpForField(_ selection: CELSelection, of operand: CELType) -> String? {
        if let function = [selection.field, Suggestion.synonym(of: selection.field)].lazy.compactMap(\.self).first(
            where: {
                CELStandardFunction.named($0, isMethod: true) != nil
            })
        {
            return "it is a function; write .\(function)(…)"
        }
        if case .list(let element) = operand, element.isRecord || element.isOpen {
            return "write .map(x, x.\(selection.field)) for that field of every element"
        }
        return nil
    }

    private mutating func type(ofElement index: CELNode, of operand: CELNode, isOptional: Bool = false) -> CELType {
        let container = self.type(of: operand)
        let key = self.type(of: index)
        if case .optional(let content) = container {
            return Self.optional(self.type(ofElement: index, key, of: operand, content))
        }
        let type = self.type(ofElement: index, key, of: operand, container)
        return isOptional ? Self.optional(type) : type
    }

    private mutating func type(
        ofElement index: CELNode,
        _ key: CELType,
        of operand: CELNode,
        _ container: CELType
    ) -> CELType {
        switch container {
        case .list(let element):
            if !key.fits(.int) {
                self.report(
                    .wrongType,
                    "a list is indexed by int, but '\(self.snippet(index.range))' is \(key.resolved)",
                    at: index.range
                )
            }
            return element
        case .map(let keys, let value):
            if !key.isComparable(with: keys) {
                self.report(
                    .wrongType,
                    "the keys are \(keys.resolved), but '\(self.snippet(index.range))' is \(key.resolved)",
                    at: index.range
                )
            }
            return value
        case .dyn, .error, .parameter:
            return container == .error ? .error : .dyn
        default:
            var help = container.isRecord ? "select a field with '.'" : nil
            if container.isRecord, case .literal(.string(let field)) = index.kind {
                help = "write \(self.snippet(operand.range)).\(field)"
            }
            return self.report(
                .wrongType,
                "\(container.resolved) cannot be indexed",
                at: operand.range,
                help: help
            )
        }
    }

    // MARK: Literals

    private mutating func type(ofList elements: [CELNode]) -> CELType {
        var joined = CELType.unresolved
        for element in elements {
            joined = joined.joined(with: self.type(of: element)) ?? .dyn
        }
        return .list(joined)
    }

    private mutating func type(ofMap items: [CELMapItem]) -> CELType {
        var keys = CELType.unresolved
        var values = CELType.unresolved
        for item in items {
            let key = self.type(of: item.key)
            switch key {
            case .bool, .int, .uint, .string, .dyn, .error, .parameter:
                keys = keys.joined(with: key) ?? .dyn
            default:
                self.report(
                    .wrongType,
                    "\(key.resolved) cannot be a map key",
                    at: item.key.range,
                    help: "keys are strings, integers or booleans"
                )
                keys = .error
            }
            let value = item.isOptional ? self.typeOfContent(item.value) : self.type(of: item.value)
            values = values.joined(with: value) ?? .dyn
        }
        return .map(keys, values)
    }
}
