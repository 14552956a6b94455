// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// A result from which a monitor cannot tell what it is meant to.
struct ProbeFailure {
    private static let wordsLimit = 600
    private static let causeLimit = 100

    /// The probe's own words.
    let words: String
    let kind: ProbeFailureKind

    init(_ facts: [String: Fact]) {
        self.words = String(Self.words(in: facts).prefix(Self.wordsLimit))
        self.kind = ProbeFailureKind(in: facts)
    }

    private static func words(in facts: [String: Fact]) -> String {
        if case .string(let problem)? = facts["problem"], !problem.isEmpty {
            return problem
        } else if case .int(let status)? = facts["status"], status >= 400 {
            return "status \(status)"
        }
        for case (_, .unknown(let reason)) in facts.sorted(by: { $0.key < $1.key }) {
            return reason
        }
        return HealthModel.reason(in: facts)
    }

    /// Returns the first clause without names, addresses and numbers, which is equal for all nodes with the same cause.
    func cause(on node: Node) -> String {
        let own = Set([node.name.text, node.host, node.ssh?.address].compactMap { $0?[...] })
        let words = self.words.prefix { $0 != ";" }.split { !($0.isLetter || $0.isNumber || "._-+/".contains($0)) }
        let general = words.filter { !own.contains($0) && !$0.contains { $0.isNumber || $0 == "/" } }
        return String(general.joined(separator: " ").prefix(Self.causeLimit))
    }
}
