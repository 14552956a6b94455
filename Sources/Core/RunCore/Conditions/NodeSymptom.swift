// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan

/// The latest value of one symptom of a node.
struct NodeSymptom: Hashable, Sendable {
    let name: String
    var fact: Fact

    /// Returns a node's symptoms before its monitors have reported.
    static func unobserved(on node: Node) -> [NodeSymptom] {
        node.symptoms.map {
            NodeSymptom(name: $0.name, fact: .unknown("the symptoms of \(node.name) have not been probed yet"))
        }
    }

    /// The symptom in words, or `nil` if it is absent or unknown.
    var text: String? {
        switch self.fact {
        case .bool(true): self.name
        case .string(let text) where !text.isEmpty: "\(self.name) (\(text))"
        default: nil
        }
    }
}
