// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunVocabulary
import RunbookCompiler

/// Maps step keys to steps and their source positions, which include the runbook's name for a called runbook.
///
/// A called runbook may reuse its caller's step names, so its steps are qualified by their calls, as in
/// `restart/check`. A cleanup is a step of its own, such as `cleanup/drain`.
struct StepLocations: Sendable {
    struct Spot: Hashable, Sendable {
        var runbook: String?
        var line: Int
    }

    /// The plan with qualified step names.
    ///
    /// It is only for property checks and cannot be executed.
    private(set) var plan: Plan
    private var spots: [StepName: Spot] = [:]
    private var calls: Set<StepName> = []
    private let hasCleanup: Bool

    init(_ plan: Plan) {
        self.plan = plan
        self.hasCleanup = plan.hasCleanup
        for region in [Plan.main, plan.onFailure, plan.finally].compactMap({ $0 }) {
            self.add(region, behind: "", of: nil)
        }
    }

    private mutating func add(_ region: RegionID, behind prefix: String, of runbook: String?) {
        for (index, state) in self.plan[region].states.enumerated() {
            let name = StepName(prefix + state.step.text)
            self.plan.regions[region.index].states[index].step = name
            self.spots[name] = Spot(runbook: runbook, line: state.place.line)
            for inside in state.action.regions {
                if case .call(let action) = state.action {
                    self.calls.insert(name)
                    self.add(inside, behind: "\(name)/", of: action.runbook)
                } else {
                    self.add(inside, behind: prefix, of: runbook)
                }
            }
            if let undo = state.undo {
                self.add(undo, behind: prefix, of: runbook)
            }
            if let cleanup = state.cleanup {
                self.add(cleanup, behind: StepKey.cleanupPrefix + prefix, of: runbook)
            }
        }
    }

    subscript(key: StepKey) -> Spot? {
        self.spots[self.step(key)]
    }

    /// Returns the steps at which a comment waives a rule.
    ///
    /// A called runbook cannot waive an approval for its caller, at whose `call` step `check` reports RB0401.
    func steps(waiving rule: SharedRule, _ waivers: Waivers) -> Set<StepName> {
        let spots = self.spots.filter { $1.runbook == nil || rule != .approvalFirst }
        return Set(spots.filter { waivers.waive(rule, in: $1.runbook ?? self.plan.runbook, line: $1.line) }.keys)
    }

    /// Returns the key's step, or for an undo the step that it undoes.
    func step(_ key: StepKey) -> StepName {
        if let owner = self.owner(ofCleanup: key) {
            return StepName(StepKey.cleanupPrefix + self.step(owner).text)
        }
        return self.calls.isEmpty ? key.stepName : self.names(key).last ?? key.stepName
    }

    /// Returns the step that a cleanup belongs to, or `nil` for another key.
    func owner(ofCleanup key: StepKey) -> StepKey? {
        key.isCleanup(inPlanWithCleanup: self.hasCleanup) ? key.reversedStep : nil
    }

    /// Whether the step belongs to `finally` or is a cleanup.
    func isFinal(_ key: StepKey) -> Bool {
        key.isIn("finally/") || self.owner(ofCleanup: key) != nil
    }

    /// Returns the step and its enclosing steps, outermost first.
    ///
    /// An undo or a cleanup belongs to none.
    func steps(_ key: StepKey) -> [StepName] {
        key.isUndo || self.owner(ofCleanup: key) != nil ? [] : self.names(key)
    }

    private func names(_ key: StepKey) -> [StepName] {
        var prefix = ""
        return key.names.map { part in
            let name = prefix.isEmpty ? part : StepName(prefix + part.text)
            prefix = self.calls.contains(name) ? "\(name)/" : prefix
            return name
        }
    }
}

extension StepKey {
    /// Returns the key prefix of the current iteration of `loop`, such as `start[2]/`.
    func iteration(of loop: StepName) -> String {
        let count = (self.names.firstIndex(of: loop) ?? -1) + 1
        return self.parts.prefix(count).map { "\($0.text)/" }.joined()
    }

    /// The key prefix of the innermost loop's iteration, or an empty string outside loops.
    var iterationList: String {
        let parts = self.parts.dropLast()
        return parts.lastIndex { $0.index != nil }.map { "\(StepKey(parts[...$0]))/" } ?? ""
    }
}
