// Selfheal
// SPDX-License-Identifier: Apache-2.0

extension CELStandardFunction {
    static let patterns: [CELStandardFunction] = [
        // The parser compiles constant patterns, so only dynamic patterns reach this body.
        CELStandardFunction([
            .method("matches", [.string, .string], .bool), .function("matches", [.string, .string], .bool),
        ]) { arguments, cost throws(CELEvaluationError) in
            guard case .string(let text) = arguments[0], case .string(let pattern) = arguments[1] else {
                return nil
            }
            return .bool(try compile(pattern, captures: false, &cost).isFound(in: text, &cost))
        },
        CELStandardFunction([.function("regex.extract", [.string, .string], .optional(.string))]) {
            arguments,
            cost throws(CELEvaluationError) in try captures(arguments, limit: 1, &cost).map { .optional($0.first) }
        },
        CELStandardFunction([.function("regex.extractAll", [.string, .string], .list(.string))]) {
            arguments,
            cost throws(CELEvaluationError) in try captures(arguments, limit: .max, &cost).map { .list($0) }
        },
    ]

    private static func captures(
        _ arguments: [CELValue],
        limit: Int,
        _ cost: inout CELCost
    ) throws(CELEvaluationError) -> [CELValue]? {
        guard case .string(let text) = arguments[0], case .string(let pattern) = arguments[1] else {
            return nil
        }
        let compiled = try self.compile(pattern, captures: true, &cost)
        return try compiled.captures(in: text, limit: limit, &cost).map { .string($0) }
    }

    private static func compile(
        _ pattern: String,
        captures: Bool,
        _ cost: inout CELCost
    ) throws(CELEvaluationError) -> CELPattern {
        let compiled: CELPattern
        do throws(CELPattern.Problem) {
            compiled = try CELPattern(pattern, captures: captures)
        } catch {
            throw CELEvaluationError(
                .invalidArgument,
                "'\(pattern.prefix(64))' is no regular expression: \(error.message)"
            )
        }
        try cost.spend(compiled.instructions.count / 4)
        return compiled
    }
}
