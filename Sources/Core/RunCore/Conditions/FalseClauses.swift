// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// Quotes the false clauses of a condition for ``Wording/expressions``; released versions wrote this text, so it must not change.
///
/// An example is `'r.cluster_id == cluster.id' does not hold for zk1 (r.cluster_id is "a", cluster.id is "b")`.
struct FalseClauses {
    /// A condition of up to this many bytes is quoted whole.
    static let quoteLimit = 60
    private static let clauseLimit = 3
    /// The number of nodes or elements that are shown for one clause.
    private static let elementLimit = 3
    private static let clauseLength = 120
    private static let operandLength = 40
    private static let valueLength = 60
    /// Enough to fill every line and to know that there are more.
    private static let searchLimit = Self.clauseLimit * (Self.elementLimit + 1)

    private var found: [(clause: CELFalseClause, subject: CELValue?)] = []

    /// Adds the clauses that are false for these variables.
    ///
    /// `subject` is the result that the condition is about, if any.
    mutating func add(of condition: CELExpression, _ variables: [String: CELValue], about subject: CELValue? = nil) {
        let clauses = condition.falseClauses(
            CELActivation(variables),
            hostFunctions: HostFunctions.table,
            limit: Self.searchLimit - self.found.count
        )
        self.found += clauses.map { ($0, $0.element ?? subject) }
    }

    /// The description, or `nil` if no clause was false.
    ///
    /// A short condition is quoted whole before its clauses, because tests of runbooks match on that text.
    func text(of condition: Expression) -> String? {
        var clauses: [String] = []
        for entry in self.found where !clauses.contains(entry.clause.text) {
            clauses.append(entry.clause.text)
        }
        let quotesWhole = condition.text.utf8.count <= Self.quoteLimit && clauses != [condition.text]
        let verb = quotesWhole ? "is false" : "does not hold"
        let lines = clauses.prefix(Self.clauseLimit).map { clause in
            var cases: [String] = []
            for entry in self.found where entry.clause.text == clause {
                let text = Self.describe(entry.clause, about: entry.subject)
                cases += cases.contains(text) ? [] : [text]
            }
            let more = cases.count > Self.elementLimit ? " and more" : ""
            let list = cases.prefix(Self.elementLimit).joined(separator: ", ") + more
            let link = list.isEmpty ? "" : list.hasPrefix("(") ? " " : " for "
            return "'\(Self.cut(clause, to: Self.clauseLength))' \(verb)\(link)\(list)"
        }
        let whole = quotesWhole ? "'\(condition.text)' does not hold: " : ""
        return lines.isEmpty ? nil : whole + lines.joined(separator: "; ")
    }

    private static func describe(_ clause: CELFalseClause, about subject: CELValue?) -> String {
        var details = clause.operands.map { operand in
            let value = if case .string = operand.value { operand.value.cel } else { Self.name(of: operand.value) }
            return "\(Self.cut(operand.text, to: Self.operandLength)) is \(Self.cut(value, to: Self.valueLength))"
        }
        if case .record(let record)? = subject, case .string(let problem)? = record["problem"], !problem.isEmpty {
            details.append(Self.cut(problem, to: Self.clauseLength))
        }
        let name = subject.map { Self.cut(Self.name(of: $0), to: Self.valueLength) } ?? ""
        let values = details.isEmpty ? "" : "(\(details.joined(separator: ", ")))"
        return [name, values].filter { !$0.isEmpty }.joined(separator: " ")
    }

    /// A result is named by its target, because its fields are too long for a message.
    private static func name(of value: CELValue) -> String {
        switch value {
        case .record(let record):
            record.identity ?? record["target"].map { NodeValue.name(in: $0)?.text ?? "" } ?? value.text
        case .list(let elements): "[\(elements.map(Self.name).joined(separator: ", "))]"
        default: value.text
        }
    }

    private static func cut(_ text: String, to length: Int) -> String {
        (text.count > length ? "\(text.prefix(length))…" : text).printable
    }
}

extension RunContext {
    /// Says which clauses of a false condition are false, and with which values.
    ///
    /// Runs of the first release quote the whole condition instead, because their approval digests may cover that text.
    func quotation(ofFalse condition: Expression, with extra: NamedValues) -> String {
        var clauses = FalseClauses()
        if self.binding.digestVersion != nil {
            clauses.add(of: condition.cel, self.variables(of: condition.cel, with: extra))
        }
        return clauses.text(of: condition) ?? "'\(condition.text)' does not hold"
    }

    /// The same for a wait, whose condition may be about each result; `nil` if no clause is false.
    func quotation(ofFalse until: Expression, on results: [CELValue]) -> String? {
        guard self.binding.digestVersion != nil else {
            return nil
        }
        var clauses = FalseClauses()
        var variables = self.variables(of: until.cel, with: ["results": .list(results)])
        for result in until.cel.freeNames.contains("result") ? results : [nil] as [CELValue?] {
            variables["result"] = result
            clauses.add(of: until.cel, variables, about: result)
        }
        return clauses.text(of: until)
    }
}
