// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan

/// Gives a cut list its true size, with an unknown value in the place of each omitted entry.
extension CutList {
    static let omission = CELUnknown(
        "a probe keeps only the first \(Self.limit) entries of a list; use slice(0, \(Self.limit))"
    )

    /// More than the partitions of any cluster.
    private static let mostOmitted: Int64 = 2_000_000

    static func value(of kept: [String], lacking omitted: Int64) -> CELValue {
        guard (0...Self.mostOmitted).contains(omitted) else {
            return .unknown(Self.omission)
        }
        let rest = [CELValue](repeating: .unknown(Self.omission), count: Int(omitted))
        return .list(kept.map(CELValue.string) + rest)
    }

    /// Returns the elements for a message, with a count in the place of the omitted ones.
    static func shown(_ elements: [CELValue]) -> [CELValue] {
        let kept = elements.filter { $0.uncertainty != Self.omission }
        return kept.count == elements.count ? elements : kept + [.string("and \(elements.count - kept.count) more")]
    }
}
