// Selfheal
// SPDX-License-Identifier: Apache-2.0

/// Identifies one visit of a step, including the iterations of enclosing loops and any repeat number.
///
/// `start_members[2]/start_member` is the step `start_member` for the third element of `start_members`, and `check#2`
/// is the second visit of `check`. An undo or a cleanup has the key of its step after `undo/` or `cleanup/`.
///
/// Journals and receipts store the text, and only this file takes it apart.
package struct StepKey: Name {
    /// One level of a key: a step, an iteration or branch of a step, or a list such as `finally`.
    package struct Part: Hashable, Sendable {
        package let text: Substring

        /// The name of its step or list.
        package var name: Substring {
            Substring(self.text.utf8.prefix { $0 != UInt8(ascii: "[") && $0 != UInt8(ascii: "#") })
        }

        /// The number or element of its iteration, or the name of its branch.
        package var turn: Substring? {
            guard self.text.hasSuffix("]"), let bracket = self.text.firstIndex(of: "[") else {
                return nil
            }
            return self.text[bracket...].dropFirst().dropLast()
        }

        /// The number of its iteration; no branch has a number for a name.
        package var index: Int? {
            self.turn.flatMap { Int($0) }
        }

        /// The visit of the step itself, if this is one of its iterations or branches.
        package var withoutTurn: Part {
            Part(text: self.text.prefix { $0 != "[" })
        }

        /// The part without the `#retryN` of a retry that an operator chose.
        package var firstAttempt: Part {
            Part(text: self.text.firstRange(of: "#retry").map { self.text[..<$0.lowerBound] } ?? self.text)
        }
    }

    package static let undoPrefix = "undo/"
    package static let cleanupPrefix = "cleanup/"

    package let text: String

    package init(_ text: String) {
        self.text = text
    }

    package init(_ parts: some Sequence<Part>) {
        self.text = parts.map(\.text).joined(separator: "/")
    }

    /// Creates the key of the call or iteration whose steps have this prefix.
    package init(around list: some StringProtocol) {
        self.text = String(list.dropLast())
    }

    // MARK: Parts

    /// Its levels, outermost first.
    package var parts: [Part] {
        self.text.utf8.split(separator: UInt8(ascii: "/")).map { Part(text: Substring($0)) }
    }

    /// The step names without iterations and visits.
    ///
    /// For `start[2]/begin#2` they are `start` and `begin`.
    package var names: [StepName] {
        self.parts.map { StepName(String($0.name)) }
    }

    /// The step's name in its own runbook.
    ///
    /// The verifier reads it on every machine step.
    package var stepName: StepName {
        let text = self.text.utf8
        let marks = text.withContiguousStorageIfAvailable { bytes in
            bytes.contains { $0 == UInt8(ascii: "/") || $0 == UInt8(ascii: "[") || $0 == UInt8(ascii: "#") }
        }
        guard marks ?? true else {
            return StepName(self.text)
        }
        let start = text.lastIndex(of: UInt8(ascii: "/")).map { text.index(after: $0) } ?? text.startIndex
        return StepName(String(Part(text: Substring(text[start...])).name))
    }

    /// Its ``names`` as one text, which names a step of the plan.
    package var path: String {
        self.parts.map(\.name).joined(separator: "/")
    }

    /// The prefix that the keys of all steps in its list share.
    package var list: Substring {
        self.text.utf8.lastIndex(of: UInt8(ascii: "/")).map { self.text[...$0] } ?? ""
    }

    /// The keys of the iterations, branches, calls and lists around it, outermost first.
    package var enclosing: [StepKey] {
        let bytes = self.text.utf8
        return bytes.indices.filter { bytes[$0] == UInt8(ascii: "/") }.map { StepKey(String(self.text[..<$0])) }
    }

    /// The key of its innermost iteration or branch, which may be itself, or `nil` if it has none.
    package var iteration: StepKey? {
        self.text.utf8.lastIndex(of: UInt8(ascii: "]")).map { StepKey(String(self.text[...$0])) }
    }

    /// The number, element or name of the iteration or branch that it is, or `nil` for the key of a step.
    package var turn: Substring? {
        self.parts.last?.turn
    }

    /// The key of the loop or `parallel` step, if this is one of its iterations or branches.
    package var withoutTurn: StepKey {
        let parts = self.parts
        return StepKey(parts.dropLast() + parts.suffix(1).map(\.withoutTurn))
    }

    /// The key without the `#retryN` of a retry that an operator chose.
    package var firstAttempt: StepKey {
        guard let mark = self.text.lastIndex(of: "#"), self.text[mark...].hasPrefix("#retry") else {
            return self
        }
        return StepKey(String(self.text[..<mark]))
    }

    package var firstVisit: StepKey {
        StepKey(self.list + self.stepName.text)
    }

    // MARK: Kinds

    package var isUndo: Bool {
        self.isIn(Self.undoPrefix)
    }

    /// Whether the key belongs to a cleanup.
    ///
    /// In a plan without cleanups, the prefix can be that of a call named `cleanup`.
    package func isCleanup(inPlanWithCleanup hasCleanup: Bool) -> Bool {
        hasCleanup && self.isIn(Self.cleanupPrefix)
    }

    /// The step's name in a scenario, which is `cleanup/NAME` for a cleanup.
    package func scenarioName(inPlanWithCleanup hasCleanup: Bool) -> StepName {
        self.isCleanup(inPlanWithCleanup: hasCleanup)
            ? StepName(Self.cleanupPrefix + self.stepName.text) : self.stepName
    }

    /// The key of the step that an undo or a cleanup with this key reverses.
    package var reversedStep: StepKey {
        StepKey(self.parts.dropFirst())
    }

    /// The key of the step that it cleans up after, or else its own.
    package var withoutCleanup: StepKey {
        self.isIn(Self.cleanupPrefix) ? self.reversedStep : self
    }

    /// The key of the step that it undoes, or else its own.
    package var withoutUndo: StepKey {
        self.isUndo ? self.reversedStep : self
    }

    /// Whether the step is in an `on_failure` or `finally` list.
    package var isFailureHandling: Bool {
        self.parts.dropLast().contains { $0.text == "on_failure" || $0.text == "finally" }
    }

    // MARK: Relations

    /// Whether it is a step of the list with this prefix, or a step inside one of those.
    package func isIn(_ list: some StringProtocol) -> Bool {
        self.text.utf8.starts(with: list.utf8)
    }

    /// Whether it is the given visit of a step, or a step inside it.
    package func isPart(of step: StepKey) -> Bool {
        self.continues(step, with: "/[")
    }

    /// Whether it is the given step, a later visit of it, or a step inside one of those.
    package func isWithin(_ step: StepKey) -> Bool {
        self.continues(step, with: "/[#")
    }

    private func continues(_ step: StepKey, with marks: String) -> Bool {
        guard self.isIn(step.text) else {
            return false
        }
        return self.text.utf8.dropFirst(step.text.utf8.count).prefix(1).allSatisfy(marks.utf8.contains)
    }

    /// Whether both steps are in one loop, and this one in an earlier iteration.
    ///
    /// The branches of a `parallel` step are ordered like numbers: by their length, and then by their bytes.
    package func isInIteration(before other: StepKey) -> Bool {
        let (own, others) = (self.text.utf8, other.text.utf8)
        let common = zip(own, others).prefix { $0 == $1 }.count
        guard let bracket = Array(own.prefix(common)).lastIndex(of: UInt8(ascii: "[")) else {
            return false
        }
        let first = own.dropFirst(bracket).prefix { $0 != UInt8(ascii: "]") }
        let second = others.dropFirst(bracket).prefix { $0 != UInt8(ascii: "]") }
        return first.count < second.count || first.count == second.count && first.lexicographicallyPrecedes(second)
    }
}
