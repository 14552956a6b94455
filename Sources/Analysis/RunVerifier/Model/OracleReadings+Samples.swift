// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan

/// Derives the answers that the verifier tries from a descriptor's samples.
extension OracleReadings {
    /// The fields of the sampled kinds that take every value which a condition can tell apart.
    ///
    /// A name that another kind has too is left out, because fields are known only by name and that kind may not vary it.
    static let variedFields = Set(sampled.flatMap(\.fields).filter(\.isVaried).map(\.name))
        .subtracting(ProbeDescriptor.all.filter { !sampled.contains($0) }.flatMap(\.fields).map(\.name))

    static let variedNumbers = Set(sampled.flatMap(\.fields).filter(\.isNumber).map(\.name))

    /// Each sample with each number that the conditions can tell apart, without results that the plan cannot distinguish.
    static func samples(of descriptor: ProbeDescriptor, _ boundaryValues: BoundaryValues) -> [Answer] {
        let fields = descriptor.fields.filter { boundaryValues.dependsOn($0.name) }
        var results = descriptor.samples.results
        for field in fields where field.isNumber {
            let numbers = self.numbers(for: field, boundaryValues)
            let varied = results.flatMap { result in
                result[field.name] == nil ? [result] : numbers.map { result.merging([field.name: $0]) { $1 } }
            }
            // More than the limit are reported as untried.
            results = Array(self.distinct(varied, in: fields).prefix(Oracle.combinationLimit + 1))
        }
        return self.distinct(results, in: fields).map { result in
            let shown = fields.filter(\.isScriptable).map { field in
                result[field.name] == .strings([])
                    ? "no \(field.name)" : "\(field.name) \(result[field.name]?.text ?? "unknown")"
            }
            return (result["problem"]?.text ?? (shown.isEmpty ? "answers" : shown.joined(separator: " and ")), result)
        }
    }

    private static func distinct(_ results: [[String: Fact]], in fields: [ProbeField]) -> [[String: Fact]] {
        var seen: Set<[Fact?]> = []
        return results.filter { result in seen.insert(fields.map { result[$0.name] }).inserted }
    }

    private static func numbers(for field: ProbeField, _ boundaryValues: BoundaryValues) -> [Fact] {
        // A number that is read but not compared, such as a sort key, needs two values.
        let isCompared = !boundaryValues.comparisons(of: [field.name]).isEmpty
        let numbers = isCompared ? self.sides(of: field.name, boundaryValues) : [0, 1]
        guard field.type == .int else {
            return numbers.map { .double($0) }
        }
        return BoundaryValues.Term(numbers: Set(numbers)).wholeNumbers.map {
            .int(min(max($0, field.range.lowerBound), field.range.upperBound))
        }
    }
}

extension ProbeField {
    fileprivate var isNumber: Bool {
        self.type == .int || self.type == .double
    }

    fileprivate var isVaried: Bool {
        self.isNumber || self.type == .bool || self.type == .list(.string) || !self.words.isEmpty
    }
}
