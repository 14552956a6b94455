// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary
import RunbookCompiler

/// Compares batches with the site's roles, because a batch that covers the model may be a small part of the site.
struct RollingBatches: Sendable {
    /// Brokers and quorums are left out, because they go one at a time however many there are.
    private let roleSizes: [String: Int]
    /// The first batch of each step that has batches.
    private var counts: [StepName: TargetCount] = [:]
    /// Those that start and check, and those that return, the nodes of one batch before they begin the next.
    private var starting: Set<StepName> = []
    private var returning: Set<StepName> = []

    init(_ binding: RunBinding, roleSizes: [String: Int]) {
        let members = binding.inventory.nodes.filter {
            $0.has(.kafkaBroker) || !binding.inventory.quorums(of: $0).isEmpty
        }
        self.roleSizes = roleSizes.filter { role, _ in !members.contains { $0.roles.contains(role) } }
        for (_, state) in binding.plan.states {
            switch state.action {
            case .run(let run):
                self.counts[state.step] =
                    run.batch.ramp?.first ?? run.batch.computedSize.map(binding.count) ?? run.batch.size
            case .forEach(let loop): self.counts[state.step] = loop.computedSerial.map(binding.count) ?? loop.serial
            default: continue
            }
            if binding.plan.holds(in: state, { [.starts, .restarts].contains($0.action.acting?.effect) }),
                binding.plan.holds(in: state, { $0.returnEvidence != nil || $0.action.verb == "wait" })
            {
                self.starting.insert(state.step)
            }
            if binding.plan.holds(in: state, { $0.returns != nil }) {
                self.returning.insert(state.step)
            }
        }
    }

    /// Whether these nested steps bring each batch back before the next, which the model is too small to show.
    func excuse(_ steps: [StepName], in group: OutageRules.Group, isDrain: Bool) -> Bool {
        let rolling = isDrain ? self.returning : self.starting
        return self.exceedOnlyModel(steps, in: group)
            && steps.contains { rolling.contains($0) && self.counts[$0] != .number(1) }
    }

    /// Whether the batches of these nested steps are too large for the model, but not for the site.
    func exceedOnlyModel(_ steps: [StepName], in group: OutageRules.Group) -> Bool {
        guard let size = self.roleSizes[group.role] else {
            return false
        }
        func isTooMany(of size: Int) -> Bool {
            let width = steps.compactMap { self.counts[$0] }.reduce(1) { min(size, $0 * $1.resolved(of: size)) }
            return TakedownRule.isTooMany(width, of: size)
        }
        return isTooMany(of: group.nodes.nonzeroBitCount) && !isTooMany(of: size)
    }
}

extension RunBinding {
    /// Returns the value of a count that is just one parameter or setting; any other may be all nodes.
    fileprivate func count(_ expression: Expression) -> TargetCount {
        guard case .select(let field) = expression.cel.root.kind, case .global(let root) = field.operand.kind else {
            return .percent(100)
        }
        let value: Fact? =
            switch root {
            case "parameters": self.parameters[field.field]
            case "settings": self.plan.allSettings.first { $0.setting.name == field.field }?.setting.value
            default: nil
            }
        return value.flatMap { TargetCount(text: $0.text, least: 1) } ?? .percent(100)
    }
}
