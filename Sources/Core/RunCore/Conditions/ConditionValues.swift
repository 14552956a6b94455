// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// Describes the values that decide a condition, as in `2 of 3 members serving` or `zk1: mode = follower`.
///
/// It descends from the root to the operands that determine the result. Each statement is a fact, so it needs no change
/// under a negation. ``ValuePairs`` gives it its wording.
struct ConditionValues {
    private struct Statement: Hashable {
        /// The node or element that it is about.
        var subject: String?
        var text: String
    }

    private static let statementLimit = 4
    private static let nameLimit = 6
    private static let valueLength = 60
    private static let problemLength = 120
    /// The fields that hold output, whose start is shown only to explain a failure.
    private static let outputFields: Set<String> = ["stdout", "stderr", "body", "headers", "text", "json"]

    /// The boolean fields that are shown by their name alone, as in `zk1: not serving`.
    static let states: Set<String> = ["serving", "open", "trusted"]

    private let condition: CELExpression
    /// Whether the condition should have been true, so that the expected values are of interest.
    private let isFailure: Bool

    /// Returns the description, or `nil` if the condition is unknown or reads nothing that can be shown.
    ///
    /// `subject` is a node that the reader already knows the text to be about.
    static func text(
        of condition: CELExpression,
        _ variables: [String: CELValue],
        isRequired: Bool,
        about subject: String? = nil,
        functions: CELHostFunctions = HostFunctions.table
    ) -> String? {
        var inspector = CELInspector(condition, CELActivation(variables), hostFunctions: functions)
        guard case .bool(let result)? = inspector.value(of: condition.root) else {
            return nil
        }
        let values = ConditionValues(condition: condition, isFailure: isRequired && !result)
        let statements = values.explain(condition.root, result, &inspector).map {
            Statement(subject: $0.subject == subject ? nil : $0.subject, text: $0.text)
        }
        return statements.isEmpty ? nil : Self.joined(statements).printable
    }

    // MARK: Conditions

    private func explain(_ node: CELNode, _ result: Bool, _ inspector: inout CELInspector) -> [Statement] {
        switch node.kind {
        case .not(let operand): return self.explain(operand, !result, &inspector)
        case .all(let operands), .any(let operands):
            // In `size(x) == 0 || …`, the first operand only excuses an empty list.
            let deciding = operands.filter { inspector.value(of: $0) == .bool(result) }
            let telling = deciding.filter { result || !$0.isTestForEmptySelection }
            return (telling.isEmpty ? deciding : telling).flatMap { self.explain($0, result, &inspector) }
        case .bind(let binding):
            inspector.enter(binding)
            return self.explain(binding.body, result, &inspector)
        case .conditional(let condition, let yes, let no):
            let choice = inspector.value(of: condition) == .bool(true)
            let branch = choice ? yes : no
            return self.explain(branch.isConstant ? condition : branch, branch.isConstant ? choice : result, &inspector)
        case .macro(let macro) where [.all, .exists, .existsOne].contains(macro.name):
            return self.explain(macro, result, &inspector)
        case .call(let call) where call.name == "has_quorum":
            guard case .list(let nodes)? = call.arguments.first.flatMap({ inspector.value(of: $0) }) else {
                return []
            }
            let voters = nodes.filter { $0.field("voter") == .bool(true) }
            let quorum = result ? "" : ", quorum is \(Inventory.quorum(voters: voters.count))"
            let absent = call.arguments.dropFirst().first.flatMap { inspector.value(of: $0) }
            let counted = voters.filter { absent == nil || $0.field("name") != absent }
            let tally = counted.map { (element: $0, result: $0.field("serving")) }
            let noun = counted.count < voters.count ? "other member" : "member"
            return [Statement(text: Self.count(tally, "serving", noun: noun, remark: quorum))]
        case .binary(let operation, let left, let right):
            return self.compare(left, operation, right, result, &inspector)
        case .has(let selection):
            return [Statement(text: ValuePairs.presence(of: selection.field, result))]
        default: return self.values(in: node, &inspector)
        }
    }

    private func explain(_ macro: CELMacro, _ result: Bool, _ inspector: inout CELInspector) -> [Statement] {
        guard let predicate = macro.predicate else {
            return []
        }
        if predicate.isTestOfState || macro.name == .all && result && predicate.children.count > 1,
            let text = self.count(macro, &inspector)
        {
            return [Statement(text: text)]
        }
        var found: [Bool: [Statement]] = [:]
        var isEmpty = true
        inspector.eachElement(of: macro) { inspector, element in
            isEmpty = false
            guard case .bool(let holds)? = inspector.value(of: predicate), holds == result || macro.name == .existsOne
            else {
                return
            }
            let name = element.isNamed ? element.displayName : nil
            var statements = self.explain(predicate, holds, &inspector)
            if !holds, !statements.isEmpty, let problem = element.problem {
                statements[statements.count - 1].text += " (\(problem.plainLine.cut(to: Self.problemLength)))"
            }
            found[holds, default: []] += statements.map { Statement(subject: $0.subject ?? name, text: $0.text) }
        }
        return isEmpty
            ? [Statement(text: self.emptiness(of: macro, isAboutVoters: false))]
            : found[true] ?? found[false] ?? []
    }

    private func compare(
        _ left: CELNode,
        _ operation: CELOperator,
        _ right: CELNode,
        _ result: Bool,
        _ inspector: inout CELInspector
    ) -> [Statement] {
        if case .macro(let macro)? = left.sized?.kind, case .call(let call) = right.kind, call.name == "quorum",
            let quorum = inspector.value(of: right)
        {
            let isReached = result == [.greater, .greaterOrEqual].contains(operation)
            let remark = isReached ? "" : ", quorum is \(quorum.text)"
            if let text = self.count(macro, noun: "member", remark: remark, &inspector) {
                return [Statement(text: text)]
            }
        }
        var statements = self.values(in: left, &inspector)
        let isSimple = ValuePairs.name(of: left) != nil || left.sized != nil
        if self.isFailure, isSimple, statements.count == 1, !right.reads(Self.outputFields),
            let required = result ? operation.negated : operation, let expected = inspector.value(of: right),
            let expectation = ValuePairs.expectation(required, expected, of: right)
        {
            // `x = 0, expected != 0` would add nothing.
            let isPlain = required == .notEqual
            statements[0].text += isPlain ? "" : ", expected \(expectation)"
            return statements
        }
        statements += self.values(in: right, &inspector)
        return statements
    }

    // MARK: Values

    /// Returns the named values that a node is computed from.
    private func values(in node: CELNode, _ inspector: inout CELInspector) -> [Statement] {
        guard !node.isConstant else {
            return []
        }
        if case .macro(let macro) = (node.sized ?? node).kind {
            if macro.name == .filter, let text = self.count(macro, &inspector) {
                return [Statement(text: text)]
            }
            return self.values(in: macro.target, &inspector)
        }
        if let operand = node.sized, let name = ValuePairs.name(of: operand), let size = inspector.value(of: node) {
            return [Statement(text: ValuePairs.size(of: name, size))]
        }
        if case .bind(let binding) = node.kind {
            inspector.enter(binding)
            return self.values(in: binding.body, &inspector)
        }
        guard let name = ValuePairs.name(of: node), let value = inspector.value(of: node) else {
            return node.children.flatMap { self.values(in: $0, &inspector) }
        }
        if value.isText, node.reads(Self.outputFields), !self.isFailure {
            return []
        }
        var subject: String?
        if let owner = node.owner.flatMap({ inspector.value(of: $0) }), owner.isNamed {
            subject = owner.displayName
        }
        guard case .bool(let holds) = value, Self.states.contains(name) || name == "answered" else {
            return [Statement(subject: subject, text: ValuePairs.statement(name, value, of: node))]
        }
        return [Statement(subject: subject, text: holds ? name : name == "answered" ? "no answer" : "not \(name)")]
    }

    private func emptiness(of macro: CELMacro, isAboutVoters: Bool) -> String {
        ValuePairs.emptiness(of: ValuePairs.name(of: macro.target), isAboutVoters: isAboutVoters)
    }

    /// Returns a short text of a node's value; literals and parameters keep their control characters, as escapes.
    static func shown(_ value: CELValue, of node: CELNode) -> String {
        switch value {
        case .string(let whole) where node.isConstant || node.readsParameters: return self.shown(whole)
        case .string(let whole):
            let quoted = QuotedText(whole)
            return self.shown(quoted.text) + quoted.remark
        case .list(let elements):
            return "[\(self.names(elements.map { self.shown($0, of: node) }))]"
        case .record: return value.displayName
        case .unknown: return "unknown"
        case .optional(let inner): return inner.map { self.shown($0, of: node) } ?? "missing"
        default: return (node.readsParameters ? value.text : value.text.plainOutput).cut(to: self.valueLength)
        }
    }

    private static func shown(_ whole: String) -> String {
        let text = String(whole.prefix(1_000)).maskingCredentials.cut(to: self.valueLength)
        let isWord = text.allSatisfy { $0.isLetter || $0.isNumber || "_-.".contains($0) }
        return text.isEmpty ? "\"\"" : isWord ? text : CELValue.string(text).cel
    }

    // MARK: Counts

    private func count(
        _ macro: CELMacro,
        noun: String = "node",
        remark: String = "",
        _ inspector: inout CELInspector
    ) -> String? {
        guard let predicate = macro.predicate else {
            return nil
        }
        // A test for voters narrows the whole, so that observers are not counted as missing.
        var clauses = if case .all(let operands) = predicate.kind { operands } else { [predicate] }
        let voterTest = clauses.count > 1 ? clauses.first(where: \.isTestForVoter) : nil
        clauses.removeAll { $0 === voterTest }
        var tally: [(element: CELValue, result: CELValue?)] = []
        inspector.eachElement(of: macro) { inspector, element in
            if voterTest.flatMap({ inspector.value(of: $0) }) != .bool(false) {
                tally.append((element, inspector.value(of: predicate)))
            }
        }
        guard !tally.isEmpty else {
            return self.emptiness(of: macro, isAboutVoters: voterTest != nil)
        }
        let words = ValuePairs.test(clauses, of: macro, in: self.condition)
        return Self.count(tally, words, noun: noun, remark: remark)
    }

    /// Counts the elements with a true result, and names those that need attention.
    private static func count(
        _ tally: [(element: CELValue, result: CELValue?)],
        _ words: String,
        noun: String,
        remark: String
    ) -> String {
        let matching = tally.filter { $0.result == .bool(true) }.map(\.element)
        let others = tally.filter { $0.result == .bool(false) }.map(\.element)
        let unknown = tally.filter { $0.result != .bool(true) && $0.result != .bool(false) }.map(\.element)
        var notes: [String] = []
        if ["serving", "open", "up"].contains(words) {
            let failing = others.filter(\.isNamed).map { element in
                let text = element.problem?.cut(to: self.problemLength) ?? "not \(words)"
                return Statement(subject: element.displayName, text: text)
            }
            notes += failing.isEmpty ? [] : [self.joined(failing)]
        } else if !matching.isEmpty, !others.isEmpty || !unknown.isEmpty, matching.allSatisfy(\.isNamed) {
            notes.append(self.names(matching.map(\.displayName)))
        }
        if !unknown.isEmpty {
            notes.append("\(self.names(unknown.map(\.displayName))): unknown")
        }
        let whole = tally.count.counted(self.noun(for: tally.map(\.element), orElse: noun))
        return "\(matching.count) of \(whole) \(words)\(remark)"
            + (notes.isEmpty ? "" : " (\(notes.joined(separator: "; ")))")
    }

    /// Returns the word for these elements, which for nodes comes from a role that they share.
    private static func noun(for elements: [CELValue], orElse fallback: String) -> String {
        guard elements.allSatisfy(\.isNamed) else {
            return "item"
        }
        let words = [("zookeeper", "member"), ("kafka_broker", "broker"), ("kraft_controller", "controller")]
        let shared = words.filter { role, _ in
            elements.allSatisfy { element in
                guard case .list(let roles)? = (element.field("target") ?? element).field("roles") else {
                    return false
                }
                return roles.contains(.string(role))
            }
        }
        return shared.count == 1 ? shared[0].1 : fallback
    }

    // MARK: Text

    /// Joins the statements about each subject, and then the subjects about which the same is said.
    private static func joined(_ statements: [Statement]) -> String {
        var seen: Set<Statement> = []
        var subjects: [(name: String?, texts: [String])] = []
        var positions: [String: Int] = [:]
        for statement in statements where seen.insert(statement).inserted {
            if let position = statement.subject.flatMap({ positions[$0] }) {
                subjects[position].texts.append(statement.text)
            } else {
                statement.subject.map { positions[$0] = subjects.count }
                subjects.append((statement.subject, [statement.text]))
            }
        }
        var groups: [(names: [String], text: String)] = []
        var isCut = false
        for (name, texts) in subjects {
            let text = texts.prefix(self.statementLimit).joined(separator: ", ")
            if let name, let position = groups.firstIndex(where: { $0.text == text && !$0.names.isEmpty }) {
                groups[position].names.append(name)
            } else if groups.count < self.statementLimit {
                groups.append((name.map { [$0] } ?? [], text))
            } else {
                isCut = true
            }
        }
        let parts = groups.map { $0.names.isEmpty ? $0.text : "\(self.names($0.names)): \($0.text)" }
        return (parts + (isCut ? ["and more"] : [])).joined(separator: "; ")
    }

    private static func names(_ names: [String]) -> String {
        names.prefix(self.nameLimit).joined(separator: ", ")
            + (names.count > self.nameLimit ? " and \(names.count - self.nameLimit) more" : "")
    }
}

extension CELNode {
    /// The record whose field it reads, also through a conversion.
    fileprivate var owner: CELNode? {
        switch self.kind {
        case .select(let selection), .optionalSelect(let selection): selection.operand
        case .call(let call): (call.receiver ?? call.arguments.first)?.owner
        default: nil
        }
    }

    /// The operand of a function whose result has the operand's name, such as `int(x)`.
    var converted: CELNode? {
        guard case .call(let call) = self.kind,
            ["int", "double", "string", "trim", "orValue", "lowerAscii"].contains(call.name)
        else {
            return nil
        }
        return call.receiver ?? call.arguments.first
    }

    /// The parts of `steps.STEP.FIELD`, which may be inside a conversion.
    var stepField: (step: String, field: String)? {
        switch self.kind {
        case .select(let selection), .optionalSelect(let selection):
            guard case .select(let step) = selection.operand.kind, case .global("steps") = step.operand.kind else {
                return nil
            }
            return (step.field, selection.field)
        default: return self.converted?.stepField
        }
    }

    /// Whether it only asks for the state of a node, as `n.serving` or `n.health == 'down'` do.
    fileprivate var isTestOfState: Bool {
        switch self.kind {
        case .not(let operand): operand.isTestOfState
        case .binary(.equal, let left, let right): left.isTestOfState && right.isConstant
        default: self.fieldOfElement.map { ConditionValues.states.contains($0) || $0 == "health" } ?? false
        }
    }

    /// The field of a macro's element that it reads.
    var fieldOfElement: String? {
        guard case .select(let selection) = self.kind, case .local = selection.operand.kind else {
            return nil
        }
        return selection.field
    }

    fileprivate var isTestForVoter: Bool {
        if case .select(let selection) = self.kind { selection.field == "voter" } else { false }
    }

    fileprivate var isTestForEmptySelection: Bool {
        guard case .binary(.equal, let left, let right) = self.kind, case .literal(.int(0)) = right.kind,
            case .global? = left.sized?.kind
        else {
            return false
        }
        return true
    }

    fileprivate var readsParameters: Bool {
        if case .global("parameters") = self.kind { true } else { self.children.contains(where: \.readsParameters) }
    }

    func reads(_ fields: Set<String>) -> Bool {
        switch self.kind {
        case .select(let selection) where fields.contains(selection.field),
            .optionalSelect(let selection) where fields.contains(selection.field):
            true
        default: self.children.contains { $0.reads(fields) }
        }
    }
}

extension CELValue {
    /// The short name of a node, a result or a loop's element.
    ///
    /// A result is named by its target, because its fields are too long for a message.
    var displayName: String {
        self.ownName ?? "item"
    }

    /// The ``displayName``, or `nil` for a list, and for a record without a name.
    var ownName: String? {
        switch self {
        case .record(let record) where record.identity != nil: self.text
        case .record, .map: (self.field("target") ?? self.field("name"))?.ownName
        case .list: nil
        default: self.text.plainLine.cut(to: 40).printable
        }
    }

    /// Whether it is a node or a node's result.
    fileprivate var isNamed: Bool {
        guard case .record(let record) = self.field("target") ?? self else {
            return false
        }
        return record.identity?.isEmpty == false
    }

    fileprivate var isText: Bool {
        switch self {
        case .bool, .int, .uint, .double, .duration, .timestamp: false
        default: true
        }
    }

    fileprivate var problem: String? {
        if self.isNamed || self.field("answered") != nil, case .string(let text)? = self.field("problem"), !text.isEmpty
        {
            return text
        }
        return nil
    }

    fileprivate func field(_ name: String) -> CELValue? {
        switch self {
        case .record(let record): record[name]
        case .map(let map): map[name]
        default: nil
        }
    }
}

extension String {
    fileprivate func cut(to length: Int) -> String {
        self.dropFirst(length).isEmpty ? self : "\(self.prefix(length))…"
    }
}
