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
        var starts: [StateID] = []
        if let id = machine.question(of: gate)?.state, case .state(let index) = plan[id].routes.succeeded {
            starts = [StateID(region: id.region, index: index)]
        }
        let ahead = preview.positions(from: starts, by: \.nextWithoutApproval).keys.map { plan[$0] }
        guard ahead.contains(where: \.isChange) || !ahead.contains(where: { $0.action.verb == "approve" }) else {
            self.needsAnotherApproval = true
            return
        }
        starts += [plan.onFailure, plan.finally].compactMap { $0.map { StateID(region: $0, index: 0) } }
        starts += gate.touches.filter { $0.ending == .cleanup }.map(\.state)
        let positions = preview.positions(from: starts, by: \.nextWithoutApproval)
        for touch in gate.touches {
            for id in plan.changes(withoutApprovalIn: touch.state) {
                guard let step = positions[id].map({ preview.steps[$0] }),
                    case let nodes = touch.nodes ?? step.targets?.candidates, nodes != []
                else {
                    continue
                }
                let effect = touch.effect ?? step.state.action.acting?.effect ?? .changes
                if !asksAgain || touch.ending != .finally || effect.endangersData {
                    self.work.append(ForecastWork(effect, on: nodes ?? [], at: id, in: plan))
                }
            }
        }
    }
}

extension Plan {
    /// Returns a step if it is a change, or else the changes inside it that no gate precedes.
    func changes(withoutApprovalIn id: StateID) -> [StateID] {
        guard !self[id].isChange else {
            return [id]
        }
        return self[id].action.regions.filter { !self[$0].states.isEmpty }.flatMap { region in
            self[region].states.reachable(from: 0, by: \.nextWithoutApproval).sorted().flatMap {
                self.changes(withoutApprovalIn: StateID(region: region, index: $0))
            }
        }
    }
}
