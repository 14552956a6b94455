// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Ignores one last newline in comparisons with a program's output, which ``CELHostFunctions/outputNames`` identifies.
extension CELEvaluator {
    /// Returns the operands of a binary operator, without their last newlines if it compares output.
    func compared(
        _ left: CELValue,
        _ right: CELValue,
        of symbol: CELOperator,
        in node: CELNode
    ) -> (CELValue, CELValue) {
        switch symbol {
        case .add, .subtract, .multiply, .divide, .remainder: return (left, right)
        case .equal, .notEqual, .less, .lessOrEqual, .greater, .greaterOrEqual, .contained:
            guard left.hasLastNewline || right.hasLastNewline, self.readsOutput(within: node.range) else {
                return (left, right)
            }
            return (left.droppingLastNewline, right.droppingLastNewline)
        }
    }

    /// Returns the arguments with which a false `endsWith` or `matches` on output is tried again, or `nil`.
    func argumentsWithoutNewline(_ arguments: [CELValue], of call: CELCall, in node: CELNode) -> [CELValue]? {
        guard arguments.count == 2, arguments.contains(where: \.hasLastNewline),
            call.name == "endsWith" || call.name == "matches", self.readsOutput(within: node.range)
        else {
            return nil
        }
        // A suffix that is only a newline asks about the newline itself.
        let suffix = arguments[1].droppingLastNewline
        let dropsBoth = call.name == "endsWith" && suffix != .string("")
        return [arguments[0].droppingLastNewline, dropsBoth ? suffix : arguments[1]]
    }

    private func readsOutput(within range: Range<Int>) -> Bool {
        self.source.reads(anyOf: self.hostFunctions.outputNames, within: range, of: self.source)
    }
}

extension CELExpression {
    /// Whether it reads a field or a variable with one of these names.
    package func reads(anyOf names: Set<String>) -> Bool {
        self.root.reads(anyOf: names, within: self.root.range, of: nil)
    }
}

extension CELNode {
    /// A macro's variable counts if the whole expression `root` reads one of the names.
    fileprivate func reads(anyOf names: Set<String>, within range: Range<Int>, of root: CELNode?) -> Bool {
        switch self.kind {
        case .global(let name): return range.overlaps(self.range) && names.contains(name)
        case .local:
            return range.overlaps(self.range) && root.map { $0.reads(anyOf: names, within: $0.range, of: nil) } == true
        case .select(let selection), .optionalSelect(let selection):
            if range.overlaps(selection.fieldRange), names.contains(selection.field) {
                return true
            }
        default: break
        }
        return self.children.contains { $0.reads(anyOf: names, within: range, of: root) }
    }
}

extension CELValue {
    /// A text without its last LF or CR LF, or a list of such texts.
    package var droppingLastNewline: CELValue {
        switch self {
        case .string(let text) where self.hasLastNewline: .string(String(text.dropLast()))
        case .list(let elements): .list(elements.map(\.droppingLastNewline))
        default: self
        }
    }

    fileprivate var hasLastNewline: Bool {
        switch self {
        case .string(let text): text.utf8.last == UInt8(ascii: "\n")
        case .list(let elements): elements.contains(where: \.hasLastNewline)
        default: false
        }
    }
}
