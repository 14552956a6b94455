// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// The numbers and words that a plan compares the fields of results with, found in the trees of what it decides by.
///
/// Nothing is evaluated but arithmetic. A parameter, a setting or a variable stands for all that it may be, whichever runbook has it; what
/// is decided by a value that is not found here shows as untried.
struct BoundaryValues: Sendable {
    /// What a part of an expression is made of.
    struct Term: Sendable {
        var fields: Set<String> = []
        var numbers: Set<Double> = []
        var words: [String] = []
        /// Whether it is by their order that its parts are compared.
        var isOrder = false
        /// Whether a text in it is read as a number.
        var isParsed = false
        /// Whether it is the size of something in it that counts.
        var isCounted = false
        /// Whether something is done to a field that cannot be undone to what it is compared with.
        var isUnsolved = false
        /// The term is `factor` times its field, and `summand` more.
        var factor = 1.0
        var summand = 0.0
    }

    /// Of the results of arithmetic on names that have several values.
    fileprivate static let numberLimit = 16

    private var comparisons: [Term] = []
    private var named: [String: Term] = [:]
    private var fields: Set<String> = []
    /// The fields in `has(…)`.
    private var testedFields: Set<String> = []

    init(_ binding: RunBinding) {
        self.name(binding.parameters, binding.plan.settings)
        let states = binding.plan.states.map(\.state)
        // Twice: in a loop a variable may be read further up than it is set.
        for state in states + states {
            self.nameWhatIsGiven(by: state.action)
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

    /// Each comparison, and each call of a function, in which one of the fields has a part.
    func comparisons(of fields: Set<String>) -> [Term] {
        self.comparisons.filter { !$0.fields.isDisjoint(with: fields) }
    }

    /// Those of one expression.
    func comparisons(in expression: Expression) -> [Term] {
        var own = self
        own.comparisons = []
        _ = own.term(expression.cel.root)
        return own.comparisons
    }

    /// All of those in one; nothing where there is none.
    func everything(about fields: String...) -> Term? {
        let comparisons = self.comparisons(of: Set(fields))
        return comparisons.isEmpty ? nil : Term(joining: comparisons)
    }

    // MARK: Names

    private mutating func nameWhatIsGiven(by action: PlanAction) {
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
        case .probe, .wait, .run, .request, .approve, .notify, .choose, .parallel, .pause, .finish: break
        }
    }

    private mutating func name(_ parameters: [String: Fact], _ settings: [PlanSetting]?) {
        for (name, fact) in parameters {
            self.name("parameters.\(name)", Term(fact))
        }
        for setting in settings ?? [] {
            self.name("settings.\(setting.name)", Term(setting.value))
        }
    }

    private mutating func name(_ name: String, _ term: Term) {
        self.named[name] = Term(joining: [self.named[name] ?? Term(), term])
    }

    // MARK: Trees

    /// What is true or false is made of nothing: the comparisons in it are kept on the way.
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
        var term = self.term(operand, locals)
        term.fields.insert(field)
        self.fields.insert(field)
        return term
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

    /// Numbers are worked out; what is done to a field is kept, so that it can be undone to what the field is compared with.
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
            // Lists and texts are added, too, and stay what they were.
            term.isUnsolved = term.isUnsolved || symbol != .add || term.isParsed
        }
        return term
    }

    /// With its numbers as values of the other's field; a quotient of whole numbers is above a number only from the next one on.
    fileprivate func solved(for other: Self) -> Self {
        var term = self
        let numbers = abs(other.factor) < 1 ? self.numbers.flatMap { [$0, $0 + 1] } : Array(self.numbers)
        term.numbers = Set(numbers.map { ($0 - other.summand) / other.factor }.filter(\.isFinite))
        return term
    }

    /// Sorted and rounded down; what an `Int64` cannot hold is left out.
    var wholeNumbers: [Int64] {
        Set(self.numbers.compactMap { Int64(exactly: $0.rounded(.down)) }).sorted()
    }
}

extension CELOperator {
    /// Whether it compares by order; nothing for arithmetic.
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
