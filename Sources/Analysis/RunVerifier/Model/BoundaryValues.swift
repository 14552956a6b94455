// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// Extracts the numbers and strings that a plan's deciding expressions compare result fields with.
///
/// Only arithmetic is evaluated. A parameter, setting or variable stands for all its possible values in any runbook. A
/// branch that depends on a value that is not found here is reported as untried.
struct BoundaryValues: Sendable {
    /// The fields and constants of a subexpression.
    struct Term: Sendable {
        var fields: Set<String> = []
        var numbers: Set<Double> = []
        var words: [String] = []
        /// Whether its parts are compared by order.
        var isOrder = false
        /// Whether a string in it is parsed as a number.
        var isParsed = false
        /// Whether it uses the size of a value.
        var isCounted = false
        /// Whether a field passes through an operation that cannot be inverted.
        var isUnsolved = false
        /// The term equals `factor` times its field plus `summand`.
        var factor = 1.0
        var summand = 0.0
    }

    /// The maximum number of results of arithmetic on names with several values.
    fileprivate static let numberLimit = 16

    private var comparisons: [Term] = []
    private var named: [String: Term] = [:]
    private var fields: Set<String> = []
    /// The fields in `has(…)`.
    private var testedFields: Set<String> = []
    /// The outputs that calls return, and those that other steps read from a text, each as `STEP.NAME`.
    private var returned: Set<String> = []
    private var parsed: Set<String> = []

    init(_ binding: RunBinding) {
        self.name(binding.parameters, binding.plan.settings)
        let states = binding.plan.states.map(\.state)
        for state in states {
            self.returned.formUnion(state.action.callOutputs?.declared.map { "\(state.step).\($0.name)" } ?? [])
            self.parsed.formUnion(state.outputs?.map { "\(state.step).\($0.name)" } ?? [])
        }
        // Make two passes, because in a loop a variable may be read before the step that sets it.
        for state in states + states {
            self.recordDefinitions(by: state.action)
        }
        self.comparisons = []
        for expression in states.flatMap({ $0.conditions + $0.lists }) {
            _ = self.term(expression.cel.root)
        }
    }

    func reads(anyOf fields: Set<String>) -> Bool {
        !self.fields.isDisjoint(with: fields)
    }

    /// Whether the plan reads the field or tests that it is present.
    func dependsOn(_ field: String) -> Bool {
        self.fields.contains(field) || self.testedFields.contains(field)
    }

    /// Returns the comparisons and function calls that involve any of the fields.
    func comparisons(of fields: Set<String>) -> [Term] {
        self.comparisons.filter { !$0.fields.isDisjoint(with: fields) }
    }

    func comparisons(in expression: Expression) -> [Term] {
        var own = self
        own.comparisons = []
        _ = own.term(expression.cel.root)
        return own.comparisons
    }

    /// Merges all comparisons of the fields into one term, or returns `nil` if there are none.
    func everything(about fields: String...) -> Term? {
        let comparisons = self.comparisons(of: Set(fields))
        return comparisons.isEmpty ? nil : Term(joining: comparisons)
    }

    // MARK: Names

    private mutating func recordDefinitions(by action: PlanAction) {
        switch action {
        case .call(let action):
            for argument in action.arguments {
                self.name("parameters.\(argument.name)", self.term(argument.value.cel.root))
            }
            let defaults = action.parameters.compactMap { one in one.defaultValue.map { (one.name, $0) } }
            self.name(Dictionary(defaults) { $1 }, action.settings)
        case .set(let values):
            for value in values {
                self.name(value.name, self.term(value.value.cel.root))
            }
        case .forEach(let action): self.name(action.name, self.term(action.elements.cel.root))
        case .probe, .wait, .run, .request, .approve, .confirm, .notify, .choose, .parallel, .pause, .finish: break
        }
    }

    private mutating func name(_ parameters: [String: Fact], _ settings: [PlanSetting]?) {
        let values: [(String, Fact)] =
            parameters.map { ("parameters.\($0.key)", $0.value) }
            + (settings ?? []).map { ("settings.\($0.name)", $0.value) }
        for (name, fact) in values {
            self.name(name, Term(fact))
            if case .span(let span) = fact {
                self.name("\(name).getSeconds", Term(numbers: [Double(span.count / 1_000)]))
            }
        }
    }

    private mutating func name(_ name: String, _ term: Term) {
        self.named[name] = Term(joining: [self.named[name] ?? Term(), term])
    }

    // MARK: Trees

    /// Analyzes a subexpression and records its comparisons.
    ///
    /// A Boolean subexpression yields an empty term.
    private mutating func term(_ node: CELNode, _ locals: [String: Term] = [:]) -> Term {
        switch node.kind {
        case .literal(let value): return Term(value)
        case .global(let name): return self.named[name] ?? Term()
        case .local(let name, _): return locals[name] ?? Term()
        case .select(let selection), .optionalSelect(let selection):
            return self.select(selection.field, of: selection.operand, locals)
        case .index(let operand, let index), .optionalIndex(let operand, let index):
            if case .literal(.string(let field)) = index.kind {
                return self.select(field, of: operand, locals)
            }
            let (whole, key) = (self.term(operand, locals), self.term(index, locals))
            self.comparisons += key.fields.isEmpty ? [] : [Term(joining: [whole, key])]
            return whole
        case .negate(let operand): return Term(numbers: [0]).applying(.subtract, self.term(operand, locals))
        case .binary(let symbol, let left, let right):
            let (left, right) = (self.term(left, locals), self.term(right, locals))
            guard let isOrder = symbol.isOrder else {
                return left.applying(symbol, right)
            }
            var comparison = Term(joining: [left.solved(for: right), right.solved(for: left)])
            comparison.isOrder = isOrder
            self.comparisons.append(comparison)
            return Term()
        case .call(let call):
            if case .select(let value)? = node.children.first?.kind, case .global(let root) = value.operand.kind,
                let seconds = self.named["\(root).\(value.field).\(call.name)"]
            {
                return seconds
            }
            var term = Term(joining: node.children.map { self.term($0, locals) })
            term.isParsed = term.isParsed || ["int", "uint", "double"].contains(call.name)
            term.isUnsolved = term.isUnsolved || call.name.hasPrefix("math.")
            term.isCounted = term.isCounted || call.name == "size"
            self.comparisons.append(term)
            return term
        case .macro(let macro):
            let target = self.term(macro.target, locals)
            var inner = locals
            inner[macro.second?.name ?? macro.variable] = target
            _ = macro.predicate.map { self.term($0, inner) }
            let body = macro.body.map { self.term($0, inner) }
            return macro.name == .sortBy ? target : body ?? target
        case .bind(let binding):
            return self.term(binding.body, locals.merging([binding.name: self.term(binding.value, locals)]) { $1 })
        case .has(let selection):
            self.testedFields.insert(selection.field)
            return Term(joining: [self.term(selection.operand, locals)])
        case .list, .map, .optionalElement, .conditional, .not, .all, .any, .path, .invalid:
            return Term(joining: node.children.map { self.term($0, locals) })
        }
    }

    private mutating func select(_ field: String, of operand: CELNode, _ locals: [String: Term]) -> Term {
        if case .global(let name) = operand.kind, name == "parameters" || name == "settings" {
            return self.named["\(name).\(field)"] ?? Term()
        }
        if case .global("steps") = operand.kind {
            return Term()
        }
        // The output of a call stands for its expression, which a `set` step of the same plan has named.
        var computed: Term?
        if case .select(let outputs) = operand.kind, outputs.field == "outputs",
            case .select(let step) = outputs.operand.kind, self.returned.contains("\(step.field).\(field)")
        {
            computed = self.named[field] ?? Term()
            guard self.parsed.contains("\(step.field).\(field)") else {
                return computed ?? Term()
            }
        }
        var term = self.term(operand, locals)
        term.fields.insert(field)
        self.fields.insert(field)
        return computed.map { Term(joining: [term, $0]) } ?? term
    }
}

extension BoundaryValues.Term {
    fileprivate init(_ value: CELValue) {
        switch value {
        case .int(let number): self.init(numbers: [Double(number)])
        case .uint(let number): self.init(numbers: [Double(number)])
        case .double(let number): self.init(numbers: [number])
        case .string(let word): self.init(words: [word])
        default: self.init()
        }
    }

    fileprivate init(_ fact: Fact) {
        switch fact {
        case .int(let number): self.init(numbers: [Double(number)])
        case .double(let number): self.init(numbers: [number])
        case .string(let word): self.init(words: [word])
        case .strings(let words): self.init(words: words)
        case .bool, .span, .moment, .samples, .unknown: self.init()
        }
    }

    init(joining terms: [Self]) {
        self.init()
        for term in terms {
            if self.fields.isEmpty {
                (self.factor, self.summand) = (term.factor, term.summand)
            }
            let isOtherwise = !term.fields.isEmpty && (self.factor, self.summand) != (term.factor, term.summand)
            self.isUnsolved = self.isUnsolved || term.isUnsolved || isOtherwise
            self.fields.formUnion(term.fields)
            self.numbers.formUnion(term.numbers)
            for word in term.words where !self.words.contains(word) {
                self.words.append(word)
            }
            self.isParsed = self.isParsed || term.isParsed
            self.isCounted = self.isCounted || term.isCounted
        }
    }

    private var constant: Double? {
        self.fields.isEmpty && self.numbers.count == 1 ? self.numbers.first : nil
    }

    /// Applies an operator.
    ///
    /// Constants are folded, and operations on a field are recorded so that they can be inverted.
    fileprivate func applying(_ symbol: CELOperator, _ other: Self) -> Self {
        if self.fields.isEmpty, other.fields.isEmpty, !self.numbers.isEmpty, !other.numbers.isEmpty {
            let results = self.numbers.flatMap { left in other.numbers.map { symbol.apply(left, $0) } }
            return Self(numbers: Set(results.filter(\.isFinite).sorted().prefix(BoundaryValues.numberLimit)))
        }
        var term = self.fields.isEmpty ? other : self
        switch (symbol, self.constant, other.constant) {
        case _ where term.fields.isEmpty: return Self(joining: [self, other])
        case (.add, let number?, _), (.add, _, let number?): term.summand += number
        case (.subtract, _, let number?): term.summand -= number
        case (.subtract, let number?, _): (term.factor, term.summand) = (-term.factor, number - term.summand)
        case (.multiply, let number?, _), (.multiply, _, let number?):
            (term.factor, term.summand) = (term.factor * number, term.summand * number)
        case (.divide, _, let number?): (term.factor, term.summand) = (term.factor / number, term.summand / number)
        default:
            term = Self(joining: [self, other])
            // Adding lists or strings does not make the term unsolvable.
            term.isUnsolved = term.isUnsolved || symbol != .add || term.isParsed
        }
        return term
    }

    /// Solves for the other term's field.
    ///
    /// An integer quotient exceeds a number only from the next multiple on.
    fileprivate func solved(for other: Self) -> Self {
        var term = self
        let numbers = abs(other.factor) < 1 ? self.numbers.flatMap { [$0, $0 + 1] } : Array(self.numbers)
        term.numbers = Set(numbers.map { ($0 - other.summand) / other.factor }.filter(\.isFinite))
        return term
    }

    /// The numbers rounded down and sorted, without those outside the `Int64` range.
    var wholeNumbers: [Int64] {
        Set(self.numbers.compactMap { Int64(exactly: $0.rounded(.down)) }).sorted()
    }
}

extension CELOperator {
    /// Whether the operator compares by order, or `nil` for arithmetic.
    fileprivate var isOrder: Bool? {
        switch self {
        case .less, .lessOrEqual, .greater, .greaterOrEqual: true
        case .equal, .notEqual, .contained: false
        case .add, .subtract, .multiply, .divide, .remainder: nil
        }
    }

    fileprivate func apply(_ left: Double, _ right: Double) -> Double {
        switch self {
        case .add: left + right
        case .subtract: left - right
        case .multiply: left * right
        case .divide: left / right
        default: left.truncatingRemainder(dividingBy: right)
        }
    }
}
