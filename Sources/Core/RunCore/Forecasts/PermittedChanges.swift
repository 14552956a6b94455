// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// The changes that can follow an approval without another one, whatever the later probes find.
///
/// Unlike the approval's scope, it looks inside calls, and leaves out the branches that known values exclude.
struct PermittedChanges {
    private(set) var work: [ForecastWork] = []
    /// Whether another approval precedes every change of the gate's list.
    private(set) var needsAnotherApproval = false

    /// If the run `asksAgain`, that question describes `finally`, and only its risks to data count here.
    init(at gate: Gate, of machine: RunMachine, asksAgain: Bool) {
        let (plan, preview) = (machine.binding.plan, machine.preview(at: gate, coversAllRuns: true))
        func reach(from starts: [StateID]) -> [StateID: Int] {
            preview.positions(from: starts, by: \.nextWithoutApproval)
        }
        let path = machine.calls(around: gate)
        var positions = reach(
            from: path.compactMap { id in
                if case .state(let index) = plan[id].routes.succeeded {
                    StateID(region: id.region, index: index)
                } else {
                    nil
                }
            }
        )
        let ahead = positions.keys.map { plan[$0] }
        guard ahead.contains(where: \.isChange) || !ahead.contains(where: { $0.action.verb == "approve" }) else {
            self.needsAnotherApproval = true
            return
        }
        positions.merge(reach(from: gate.touches.filter { $0.ending == .cleanup }.map(\.state))) { $1 }
        for region in [plan.onFailure, plan.finally].compactMap({ $0 }) where path.last?.region == Plan.main {
            let steps = reach(from: [StateID(region: region, index: 0)]).filter {
                !asksAgain || region != plan.finally || plan[$0.key].action.effect?.endangersData == true
            }
            positions.merge(steps) { $1 }
        }
        for (id, position) in positions.sorted(by: { $0.value < $1.value }) {
            let (step, touch) = (preview.steps[position], gate.touches.first { $0.state == id })
            let nodes = touch?.nodes ?? step.targets?.candidates
            if step.state.isChange, !step.isUndo, nodes != [] {
                let effect = touch?.effect ?? step.state.action.acting?.effect ?? .changes
                self.work.append(ForecastWork(effect, on: nodes ?? [], at: id, in: plan))
            }
        }
    }
}

extension RunMachine {
    /// Returns a gate's step, and then the calls directly around it that can return without another approval.
    fileprivate func calls(around gate: Gate) -> [StateID] {
        var steps: [StateID] = []
        self.eachStep { steps += gate.step.isPart(of: $0.key) ? [$0.state] : [] }
        let plan = self.binding.plan
        let calls = zip(steps, steps.dropFirst()).reversed().prefix { outer, inner in
            plan[outer].action.verb == "call"
                && !plan[inner.region].states[(inner.index + 1)...].contains {
                    $0.action.verb == "approve" && $0.when == nil
                }
        }
        return steps.suffix(1) + calls.map(\.0)
    }
}
