// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan

/// Removes the last newline from `stdout` in an argument or an environment variable, as a shell does.
extension RunContext {
    /// Returns a value without the last newline of each output that it has as it is.
    ///
    /// An output that is passed to a function keeps its newline, because the author may be handling it there.
    func trimmingOutputs(in value: CELValue, of expression: CELExpression, with extra: NamedValues) -> CELValue {
        func trimmed(_ node: CELNode) -> CELValue {
            let part = expression.part(node)
            return self.trimmingOutputs(in: self.evaluate(part, with: extra), of: part, with: extra)
        }
        switch (expression.root.kind, value) {
        case (_, .string(let text)) where !text.utf8.contains(UInt8(ascii: "\n")): return value
        case (.binary(.add, let left, let right), .string):
            guard case .string(let first) = trimmed(left), case .string(let second) = trimmed(right) else {
                return value
            }
            return .string(first + second)
        case (.conditional(let condition, let yes, let no), .string):
            guard case .bool(let isMet) = self.evaluate(expression.part(condition), with: extra) else { return value }
            return trimmed(isMet ? yes : no)
        case (_, .string) where self.isOutput(expression.root): return value.droppingLastNewline
        case (.macro(let macro), .list) where macro.name == .map && macro.body.map(self.isOutput) == true:
            return value.droppingLastNewline
        default: return value
        }
    }

    /// Whether an expression is `stdout`, or a variable that is set to nothing else.
    private func isOutput(_ node: CELNode) -> Bool {
        guard case .global(let name) = node.kind else {
            return node.isStandardOutput
        }
        let assigned = self.expressions(assignedTo: name)
        return !assigned.isEmpty && assigned.allSatisfy(\.root.isStandardOutput)
    }
}

extension CELNode {
    fileprivate var isStandardOutput: Bool {
        if case .select(let selection) = self.kind { selection.field == "stdout" } else { false }
    }
}
