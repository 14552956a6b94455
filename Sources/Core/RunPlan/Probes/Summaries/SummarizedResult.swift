// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions

/// One node's result as a ``ProbeSummary`` reads it; an unknown fact is `nil`.
struct SummarizedResult: Sendable {
    let name: String
    let isVoter: Bool
    let node: CELValue
    /// The fields on which two results of this node disagree, and which are therefore unknown.
    var disputed: Set<String> = []
    /// Whether the summary's list of nodes, if it has one, includes this node.
    var isListed = true
    private let record: CELRecord
    private let inputs: Set<String>

    init?(_ record: CELRecord, inputs: Set<String>) {
        guard case .record(let node)? = record["target"], let name = node.identity else {
            return nil
        }
        (self.name, self.isVoter, self.node) = (name, node["voter"] == .bool(true), .record(node))
        (self.record, self.inputs) = (record, inputs)
    }

    private subscript(field: String) -> CELValue? {
        precondition(self.inputs.contains(field), "'\(field)' is not among the summary's inputs")
        return self.disputed.contains(field) ? nil : self.record[field]
    }

    func flag(_ field: String) -> Bool? { if case .bool(let flag)? = self[field] { flag } else { nil } }
    func number(_ field: String) -> Int64? { if case .int(let number)? = self[field] { number } else { nil } }
    func text(_ field: String) -> String? { if case .string(let text)? = self[field] { text } else { nil } }

    func texts(_ field: String) -> [String] {
        if case .list(let elements)? = self[field] { elements.map(\.text) } else { [] }
    }

    var isRunning: Bool { self.flag("answered") == true }
    var isDown: Bool { self.flag("answered") == false }
    var isSilent: Bool { self.flag("answered") == nil }
    var isServing: Bool { self.flag("serving") == true }

    /// Returns a clause such as "zk2 is down (epoch 4)".
    func state(_ details: [String] = []) -> String {
        let state =
            if self.isServing { "is serving" } else if self.isRunning { "runs but is not serving" } else if self.isDown
            { "is down" } else { "does not answer" }
        let details = (details + [self.text("problem") ?? ""]).filter { !$0.isEmpty }
        return "\(self.name) \(state)" + (details.isEmpty ? "" : " (\(details.joined(separator: ", ")))")
    }
}

extension [String] {
    /// The first ten clauses as sentences, and the number of the others.
    var sentences: String {
        let limit = 10
        let more = self.count > limit ? ["There are \(self.count - limit) more"] : []
        return (self.prefix(limit) + more).map { $0.hasSuffix(".") ? $0 : "\($0)." }.joined(separator: " ")
    }
}
