// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary

/// The rules that probe before a command takes a node down.
extension Rules {
    struct Quorum: Rule {
        let name = "quorum"
        let text =
            "A command is refused if it would cost a quorum, or restart a running broker while the quorum is "
            + "lost."

        private func lostQuorum(_ act: Action, on node: Node, of binding: RunBinding) -> LostQuorumRule? {
            binding.plan.isForMassFailure
                ? nil : LostQuorumRule(for: act, on: node, in: binding.inventory.cluster(of: node))
        }

        func addChecks(for nodes: [Node], _ act: Action, of run: Admission, to checks: inout Admission.Checks) {
            let binding = run.holdRules.binding
            for node in nodes {
                for margin in QuorumMargin.all(taking: node, in: binding.inventory.cluster(of: node)) {
                    checks.add(margin.voters, as: margin.role)
                    checks.monitored += margin.voters
                }
                if let rule = self.lostQuorum(act, on: node, of: binding) {
                    checks.add(rule.voters, as: rule.role)
                    checks.ports.append(node.name)
                }
            }
        }

        func answer(to command: PendingCommand) -> Answer {
            command.refusingTakedown { node, seen in
                let absent = command.ticket.absent.subtracting([node.name])
                for margin in QuorumMargin.all(taking: node, in: command.run.inventory.cluster(of: node)) {
                    if let reason = margin.refusal(
                        direct: seen.voters[margin.role, default: []],
                        monitored: seen.monitored,
                        besides: absent,
                        held: command.heldNodes
                    ) {
                        return reason
                    }
                }
                return self.lostQuorum(command.act, on: node, of: command.run.holdRules.binding).flatMap {
                    $0.refusal(voters: seen.voters[$0.role, default: []], ports: seen.ports)
                }
            }
        }
    }

    struct Peers: Rule {
        let name = "peer group"
        let text = "A command is refused if it would take more than `panic_threshold` percent of a role down."

        func addChecks(for nodes: [Node], _ act: Action, of run: Admission, to checks: inout Admission.Checks) {
            let binding = run.holdRules.binding
            for node in nodes {
                checks.monitored +=
                    PeerGroupMargin(taking: node, in: binding.inventory.cluster(of: node), threshold: 0)?.company ?? []
            }
        }

        func answer(to command: PendingCommand) -> Answer {
            command.refusingTakedown { node, seen in
                PeerGroupMargin(
                    taking: node,
                    in: command.run.inventory.cluster(of: node),
                    threshold: command.run.panicThreshold
                )?
                .refusal(seeing: seen.monitored, besides: command.ticket.absent.union(command.heldNodes))
            }
        }
    }

    struct EarlierDrain: Rule {
        let name = "earlier drain"
        let text =
            "A run pauses and asks before it drains or takes down the last node of a role, if an earlier run has left "
            + "another one drained."
        let pauseCause = PauseCause.drain

        func answer(to command: PendingCommand) -> Answer {
            let (binding, now) = (command.run.holdRules.binding, command.evidence.now)
            let roles = command.records.weakenedRoles(by: command.act, of: binding)
            guard !roles.isEmpty else { return .pass }
            let own = command.records.holds(at: now).filter { $0.run == binding.run }.flatMap(\.nodes)
            let reports = command.evidence.observations?.monitored ?? []
            let down = Set(reports.filter { $0.facts["serving"] == .bool(false) }.compactMap(\.target))
            // A peer whose monitors have no result cannot be counted on.
            let unseen = reports.filter { $0.facts["serving"] != .bool(true) }.compactMap(\.target)
            let out = command.heldNodes.union(own).union(unseen)
            guard let role = roles.first(where: { !down.contains($0.node) && out.isSuperset(of: $0.others) }) else {
                return .pass
            }
            let drained = role.drain.nodes.sorted()
            return .ask(
                "\(role.node) is the last node\(role.name.map { " of the role '\($0)'" } ?? "") in service, because "
                    + "\(role.drain.text(at: now)). Take it out anyway? If \(drained.abbreviatedList) "
                    + "\(drained.count == 1 ? "is" : "are") back in service, say so with '\(Hold.release(of: drained[0]))'"
            )
        }
    }

    struct Partitions: Rule {
        let name = "partitions"
        let text =
            "A command is refused if it would take down a broker that partitions need to accept writes, or while another "
            + "broker is being taken down. The brokers of `assume.full_stop` are exempt in a manual run, and in an "
            + "approved `mass_failure` runbook."

        private func covers(_ node: Node, in run: Admission) -> Bool {
            node.isBroker && (run.isUnattended || !run.holdRules.binding.fullStopNodes.contains(node.name))
        }

        func addChecks(for nodes: [Node], _ act: Action, of run: Admission, to checks: inout Admission.Checks) {
            checks.brokers += nodes.filter { self.covers($0, in: run) }.map(\.name)
        }

        func answer(to command: PendingCommand) -> Answer {
            command.refusingTakedown { node, seen in
                self.covers(node, in: command.run)
                    ? self.refusal(node, kept: seen.partitionsKept[node.name], command) : nil
            }
        }

        /// An unknown count refuses nothing: without a controller it is always unknown, and brokers may have to be stopped then.
        private func refusal(_ broker: Node, kept count: Int?, _ command: PendingCommand) -> String? {
            let others = command.ticket.inProgress.sorted().compactMap { command.run.inventory[$0] }.filter {
                $0.cluster == broker.cluster
            }
            if let other = others.first(where: { $0.name != broker.name && $0.isBroker }) {
                return "\(other.name) is being stopped, so the in-sync replicas are unknown until that has finished"
            }
            guard let count, count > 0 else {
                return nil
            }
            let advice = broker.id == nil ? "; if it is not in sync for them, give its 'id' in the configuration" : ""
            return
                "without \(broker.name), \(count.counted("partition")) would have too few in-sync replicas to "
                + "accept writes (min.insync.replicas)\(advice)"
        }
    }
}

extension Node {
    /// Whether it has the role of a broker, or a kafka monitor without being a dedicated controller.
    fileprivate var isBroker: Bool {
        self.has(.kafkaBroker)
            || !self.has(.kraftController)
                && self.allMonitors.contains { if case .kafka = $0.probe { true } else { false } }
    }
}

extension RunBinding {
    /// The nodes that the runbook means to have down together.
    fileprivate var fullStopNodes: [NodeName] {
        guard let names = self.plan.assumptions?.fullStop else {
            return []
        }
        var plan = self.plan
        plan.selections.removeAll { !names.contains($0.name) }
        return Array(plan.selectedNodes(parameters: self.parameters, in: self.inventory))
    }
}
