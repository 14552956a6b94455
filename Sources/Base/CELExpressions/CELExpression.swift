// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Synchronization

/// A parsed Common Expression Language (CEL) expression.
///
/// Two expressions are equal if their texts are equal.
package struct CELExpression: Sendable {
    /// Boxed, because expressions are copied more often than they are read.
    private let parsed: Parsed

    private final class Parsed: Sendable {
        let text: String
        let root: CELNode
        let slotCount: Int
        let references: [CELReference]
        let names: [String]
        /// The address of the retained ``pathTree``, or zero before its first use.
        ///
        /// `AtomicLazyReference` would work, but is slower than evaluating many expressions.
        private let pathTreeAddress = Atomic<UInt>(0)

        /// Built on first use, because most expressions are checked but never evaluated.
        var pathTree: CELPathTree {
            if let known = UnsafeRawPointer(bitPattern: self.pathTreeAddress.load(ordering: .acquiring)) {
                return Unmanaged<CELPathTree>.fromOpaque(known).takeUnretainedValue()
            }
            let fresh = Unmanaged.passRetained(CELPathTree(self.root, names: self.names, slotCount: self.slotCount))
            let (isFirst, known) = self.pathTreeAddress.compareExchange(
                expected: 0,
                desired: UInt(bitPattern: fresh.toOpaque()),
                ordering: .acquiringAndReleasing
            )
            if !isFirst, let known = UnsafeRawPointer(bitPattern: known) {
                fresh.release()
                return Unmanaged<CELPathTree>.fromOpaque(known).takeUnretainedValue()
            }
            return fresh.takeUnretainedValue()
        }

        deinit {
            if let known = UnsafeRawPointer(bitPattern: self.pathTreeAddress.load(ordering: .acquiring)) {
                Unmanaged<CELPathTree>.fromOpaque(known).release()
            }
        }

        init(text: String, root: CELNode, slotCount: Int) {
            self.text = text
            self.root = root
            self.slotCount = slotCount
            var references: [CELReference] = []
            root.collectReferences(into: &references)
            self.references = references
            let first = references.first?.root
            self.names =
                references.dropFirst().allSatisfy { $0.root == first }
                ? first.map { [$0] } ?? [] : Set(references.map(\.root)).sorted()
        }
    }

    package var text: String { self.parsed.text }
    /// An identity shared by all live copies of one expression.
    ///
    /// Equal texts that were parsed separately have different identities.
    package var identity: ObjectIdentifier { ObjectIdentifier(self.parsed) }
    /// The syntax tree.
    package var root: CELNode { self.parsed.root }
    /// The maximum number of macro variables in scope at once.
    var slotCount: Int { self.parsed.slotCount }

    private init(text: String, root: CELNode, slotCount: Int) {
        self.parsed = Parsed(text: text, root: root, slotCount: slotCount)
    }

    /// Returns one of its nodes, outside any macro, as an expression that keeps the whole text.
    package func part(_ node: CELNode) -> CELExpression {
        CELExpression(text: self.text, root: node, slotCount: self.slotCount)
    }

    /// The expression, or `nil` and at least one problem.
    package static func parse(_ text: String) -> (CELExpression?, [CELProblem]) {
        var parser = CELParser(text)
        let (root, problems) = parser.parse()
        guard let root else {
            return (nil, problems)
        }
        return (CELExpression(text: text, root: root, slotCount: parser.slotCount), problems)
    }

    /// Returns the result type and any problems.
    ///
    /// Each mistake is reported once, and not again for the enclosing expressions.
    package func check(
        in environment: CELEnvironment,
        expecting expected: CELType? = nil
    ) -> (CELType, [CELProblem]) {
        var checker = CELChecker(environment: environment, text: self.text, slotCount: self.slotCount)
        return checker.check(self.root, expecting: expected)
    }

    /// Returns the ranges of the comparisons that order two strings.
    package func textOrderings(in environment: CELEnvironment) -> [Range<Int>] {
        var checker = CELChecker(environment: environment, text: self.text, slotCount: self.slotCount)
        _ = checker.check(self.root, expecting: nil)
        return checker.textOrderings
    }

    /// Evaluates the expression to a value, which may be unknown.
    ///
    /// A prior check is not required: an ill-typed expression throws. Each node visited, and each element or 16 bytes
    /// produced, costs 1. Evaluation stops at `costLimit`.
    package func evaluate(
        _ activation: CELActivation,
        hostFunctions: CELHostFunctions = .none,
        costLimit: Int = CELLimits.defaultCost
    ) throws(CELEvaluationError) -> CELValue {
        var evaluator = CELEvaluator(
            of: self.root,
            activation: activation,
            hostFunctions: hostFunctions,
            slots: Array(repeating: .null, count: self.slotCount),
            costLimit: costLimit
        )
        return try evaluator.evaluate(self.root)
    }

    /// The form of the expression for callers that resolve whole paths instead of names.
    package var pathTree: CELPathTree { self.parsed.pathTree }

    /// The paths that the expression reads, in source order, including duplicates.
    package var referencedPaths: [CELReference] { self.parsed.references }

    /// The names the expression needs from its environment, sorted.
    package var freeNames: [String] { self.parsed.names }

    /// The functions the expression calls, innermost first.
    package var calls: [CELCallSite] {
        var calls: [CELCallSite] = []
        self.root.collectCalls(into: &calls)
        return calls
    }
}

extension CELExpression: Hashable {
    package static func == (left: Self, right: Self) -> Bool {
        left.parsed === right.parsed || left.text == right.text
    }

    package func hash(into hasher: inout Hasher) {
        hasher.combine(self.text)
    }
}

extension CELExpression: CustomStringConvertible {
    package var description: String { self.text }
}
