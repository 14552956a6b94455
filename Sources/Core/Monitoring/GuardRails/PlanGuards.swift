// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunCore
package import RunPlan
import RunVocabulary
package import WatchSettings

/// Describes the guard rails that the engine checks before each command that takes a node down.
package enum PlanGuards {
    package static func lines(for preview: PlanPreview, of binding: RunBinding, _ watch: MonitorSettings) -> [String] {
        let (inventory, panicThreshold) = (binding.inventory, watch.panicThreshold)
        var lines: [String] = []
        var isPeer = false
        for step in preview.steps {
            guard let effect = step.state.action.acting?.effect, effect.takesDown else {
                continue
            }
            let (names, isCertain) = self.targets(of: step)
            let nodes = names.compactMap { inventory[$0] }.filter {
                step.state.action.guess?.effect(on: $0, in: inventory).takesDown ?? true
            }
            var roles: Set<RoleTraits> = []
            for margin in nodes.flatMap({ QuorumMargin.all(taking: $0, in: inventory) })
            where margin.hasListedMargin && roles.insert(margin.role).inserted {
                let quorum = Inventory.quorum(voters: margin.voters.count)
                let spare = margin.voters.count - quorum
                let taken = names.count { margin.voters.contains($0) }
                let stop = isCertain && effect != .restarts && taken > spare ? ", so it stops after \(spare)" : ""
                lines.append(
                    "'\(step.state.words)' keeps at least \(quorum) of \(margin.voters.count) voters serving\(stop)"
                )
            }
            if nodes.contains(where: { $0.has(.kafkaBroker) }) {
                lines.append("'\(step.state.words)' stops no broker that partitions need to accept writes")
                if !binding.plan.isForMassFailure, effect == .restarts {
                    lines.append("'\(step.state.words)' restarts no running broker while the quorum is lost")
                }
            }
            isPeer =
                isPeer
                || nodes.contains { PeerGroupMargin(taking: $0, in: inventory, threshold: panicThreshold) != nil }
        }
        if isPeer {
            lines.append(
                "if triggered, the run stops no node when more than \(panicThreshold) % of its peer group "
                    + "would be down"
            )
        }
        if binding.plan.alerts?.contains(where: \.isJob) == true, let limits = watch.touch.unattended.text,
            preview.steps.contains(where: {
                $0.state.action.acting.map { $0.effect.isMutating && ![.changes, .starts].contains($0.effect) } == true
            })
        {
            let start = binding.plan.hasSchedule ? "if scheduled" : "as a job"
            lines.append("\(start), \(limits), not counting the effects 'changes' and 'starts' for the defaults")
        }
        if binding.plan.hasRepairTriggers, let limits = watch.touch.unattended.text {
            let unless = binding.plan.isForMassFailure ? " without approval" : ""
            lines.append("if triggered\(unless), \(limits)")
            lines.append(
                "if triggered\(unless), the run does not start and stops no node while most nodes are unreachable"
            )
            lines.append(
                "circuit breaker: within \(watch.breakerWindow), a trigger needs approval after "
                    + "\(watch.startsBeforeAsking.counted("run")) for the same problem, is refused after "
                    + "\(watch.startsBeforeRefusing), and pauses after "
                    + "\(watch.failuresBeforeHolding.counted("failure")) in a row"
            )
        }
        return lines
    }

    private static func targets(of step: PlanPreview.Step) -> (names: [NodeName], isCertain: Bool) {
        switch step.targets {
        case .nodes(let nodes): (nodes, true)
        case .computed(_, _, let candidates): (candidates, false)
        case nil: ([], false)
        }
    }
}
