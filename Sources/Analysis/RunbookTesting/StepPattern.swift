// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunPlan
import RunVocabulary

/// A pattern for a step in a test, optionally qualified by its enclosing steps.
///
/// An omitted iteration, branch, visit or retry matches any.
struct StepPattern {
    /// `start[2]#3#retry1`.
    private struct Part {
        let name: Substring
        let turn: Substring?
        let visit: Substring?
        let retry: Substring?

        init(_ text: Substring) {
            let mark = text.firstRange(of: "#retry")
            self.retry = mark.map { text[$0.upperBound...] }
            let words = text[..<(mark?.lowerBound ?? text.endIndex)].split(
                separator: "#",
                maxSplits: 1,
                omittingEmptySubsequences: false
            )
            self.name = words[0].prefix { $0 != "[" }
            self.turn = words[0].hasSuffix("]") ? words[0].dropFirst(self.name.count + 1).dropLast() : nil
            self.visit = words.dropFirst().first
        }

        func fits(_ other: Part) -> Bool {
            self.name == other.name && (self.turn == nil || self.turn == other.turn)
                && (self.visit == nil || self.visit == other.visit ?? "1")
                && (self.retry == nil || self.retry == other.retry)
        }

        /// Whether the text is a number in the canonical form that step keys use.
        private static func isNumber(_ text: Substring, from least: Int) -> Bool {
            Int(text).map { $0 >= least && "\($0)" == text } ?? false
        }

        func regions(of state: PlanState) -> [RegionID] {
            guard case .parallel(let action) = state.action, let turn = self.turn else {
                return state.regions
            }
            return action.branches.filter { $0.name == turn }.map(\.body)
        }

        func mayFit(_ state: PlanState) -> Bool {
            guard self.name == state.step.text, self.visit.map({ Self.isNumber($0, from: 1) }) ?? true else {
                return false
            }
            guard self.retry.map({ state.asks != nil && Self.isNumber($0, from: 1) }) ?? true else {
                return false
            }
            switch state.action {
            case .forEach: return self.turn.map { Self.isNumber($0, from: 0) } ?? true
            case .parallel(let action):
                return self.turn.map { turn in action.branches.contains { $0.name == turn } } ?? true
            default: return self.turn == nil
            }
        }
    }

    private let parts: [Part]

    init(_ text: String) {
        self.parts = text.split(separator: "/").map(Part.init)
    }

    /// Whether a step key matches.
    ///
    /// Outer steps may be omitted from the pattern.
    func fits(_ key: StepKey) -> Bool {
        let others = Self(key.text).parts
        return self.parts.count <= others.count
            && zip(self.parts.reversed(), others.reversed()).allSatisfy { $0.fits($1) }
    }

    /// Whether the plan has these steps, each directly inside the previous one.
    func mayFit(_ plan: Plan) -> Bool {
        var (candidates, isKnown) = (plan.states.map(\.state), false)
        for part in self.parts {
            let found = candidates.filter(part.mayFit)
            isKnown = !found.isEmpty
            let regions =
                switch RegionRole(rawValue: String(part.name)) {
                case _ where isKnown: found.flatMap(part.regions).map { plan[$0] }
                // An undo or a cleanup has the key of its step.
                case let role? where role == .undo || role == .cleanup:
                    plan.regions.contains { $0.role == role } ? plan.regions : []
                case let list? where list == .onFailure || list == .finally: plan.regions.filter { $0.role == list }
                default: [PlanRegion]()
                }
            candidates = regions.flatMap(\.states)
        }
        return isKnown
    }
}
