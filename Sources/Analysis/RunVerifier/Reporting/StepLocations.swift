// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunCore
import RunPlan
import RunVocabulary

/// Which step a key means, and where that stands: its line, and of a runbook that is called its name, for that is another file.
///
/// A runbook that is called may use the names of its caller. So its steps go by the calls that lead to them: `restart/look`.
struct StepLocations: Sendable {
    struct Spot: Hashable, Sendable {
        var runbook: String?
        var line: Int
    }

    /// With those names, for whoever judges a run; no machine can walk it.
    private(set) var plan: Plan
    private var spots: [StepName: Spot] = [:]
    private var calls: Set<StepName> = []

    init(_ plan: Plan) {
        self.plan = plan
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
        }
    }

    subscript(key: StepKey) -> Spot? {
        self.spots[self.step(key)]
    }

    /// The step itself, or the one that it undoes.
    func step(_ key: StepKey) -> StepName {
        self.calls.isEmpty ? key.stepName : self.names(key).last ?? key.stepName
    }

    /// The step and those that it stands in, outermost first; what undoes a step is none of them.
    func steps(_ key: StepKey) -> [StepName] {
        key.isUndo ? [] : self.names(key)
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
    /// What the keys of all steps begin with that are in the same iteration of the loop: `start[2]/`.
    func iteration(of loop: StepName) -> String {
        let count = (self.names.firstIndex(of: loop) ?? -1) + 1
        return self.text.split(separator: "/").prefix(count).map { "\($0)/" }.joined()
    }

    /// The same of the innermost loop around it; empty outside of loops.
    var iteration: String {
        let parts = self.text.split(separator: "/").dropLast()
        // Branches have names, and no name begins with a digit.
        let last = parts.lastIndex { $0.drop { $0 != "[" }.dropFirst().first?.isNumber ?? false }
        return last.map { parts[...$0].map { "\($0)/" }.joined() } ?? ""
    }

    /// Whether it undoes the step after which it is called.
    var isUndo: Bool {
        self.text.hasPrefix("undo/")
    }

    /// The key of the step that it undoes, or its own.
    var undone: Substring {
        self.text.dropFirst(self.isUndo ? "undo/".count : 0)
    }

    /// Whether it belongs to the list at the very end, which cleans up.
    var isFinal: Bool {
        self.text.hasPrefix("finally/")
    }
}
