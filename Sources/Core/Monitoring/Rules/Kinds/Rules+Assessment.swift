// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment
import RunActions
import RunCore
import RunPlan
import RunVocabulary

/// The rules that assess a Kafka cluster before one of its servers is started or restarted.
extension Rules {
    struct Evidence: Rule {
        let name = "evidence"
        let text =
            "In an [unattended repair](../kafka/unattended.md), the start or restart of a Kafka server or a "
            + "ZooKeeper member is refused unless a fresh assessment has no objection."

        func answer(to command: PendingCommand) -> Answer {
            guard command.act.consent?.isMissing == true, let node = command.run.assessedNode(of: command.act) else {
                return .pass
            }
            return .refuse(
                if: self.objection(to: command, on: node).map {
                    "\(node.name) was not \(command.act.effectClass == .starts ? "started" : "restarted") without an approval, "
                        + "because \($0). To repair it, start the runbook manually"
                }
            )
        }

        private func objection(to command: PendingCommand, on node: Node) -> String? {
            guard let assessment = command.evidence.observations?.assessment else {
                return "its cluster could not be assessed"
            }
            let isStart = command.act.effectClass == .starts
            // The start of a running service changes nothing.
            guard let finding = command.finding(of: node, in: assessment) else {
                return isStart ? nil : "it has no fault"
            }
            guard !isStart || !finding.kind.isRunning else {
                return nil
            }
            return finding.objection ?? (finding.repair == nil ? "another fault must be repaired first" : nil)
        }
    }

    struct Reassessment: Rule {
        let name = "reassessment"
        let text =
            "After a wait for a lock that the run had yielded, the restart of a Kafka server or a ZooKeeper member is "
            + "refused unless a fresh assessment finds a fault that a restart repairs."

        func answer(to command: PendingCommand) -> Answer {
            guard command.act.consent?.hasWaitedForLock == true, command.act.effectClass == .restarts,
                let node = command.run.assessedNode(of: command.act)
            else {
                return .pass
            }
            let refusal = "\(node.name) was not restarted after the wait for another run, because"
            guard let assessment = command.evidence.observations?.assessment else {
                return .refuse(if: "\(refusal) its cluster could not be assessed")
            }
            let finding = command.finding(of: node, in: assessment)
            switch finding?.kind {
            case .hung, .unregistered, .sickLeader, .crashed: return .pass
            case nil, .lagging: return .refuse(if: "\(refusal) it is serving")
            default: return .refuse(if: finding.map { "\(refusal) \($0.evidence)" })
            }
        }
    }

    struct RiskToData: Rule {
        let name = "risk to data"
        let text =
            "A run pauses before a start that could make a stale Kafka replica lead or erase a voter's copy, unless an "
            + "approver has seen that very risk."

        func answer(to command: PendingCommand) -> Answer {
            guard let node = command.run.assessedNode(of: command.act),
                let assessment = command.evidence.observations?.assessment,
                let risks = command.finding(of: node, in: assessment)?.immediateRisks,
                !command.act.acceptedRisks.isSuperset(of: risks.map(\.id))
            else {
                return .pass
            }
            let risk = risks.map(\.text).joined(separator: "; ")
            let advice =
                risks.contains(where: \.erasesVoter)
                ? "be sure that its data is backed up, as runbook restart_service does before it asks"
                : node.has(.kafkaBroker) ? "bring back the other brokers first if you can" : "back up the copies first"
            return .ask(
                "\(risk). Going on with the start of \(node.name) accepts that loss, so \(advice)",
                risks: risks.map(\.id)
            )
        }
    }
}

extension Admission {
    /// Returns the Kafka server that an action starts or restarts.
    ///
    /// A run may always bring back what it has taken down.
    func assessedNode(of act: Action) -> Node? {
        guard let consent = act.consent, let node = act.target.flatMap({ self.inventory[$0] }), node.isKafkaServer
        else {
            return nil
        }
        switch act.effectOnNode(in: self.inventory) {
        case .restarts where consent.isMissing: return node
        case .starts, .restarts: return self.changed[node.name, default: []].contains(where: \.takesDown) ? nil : node
        default: return nil
        }
    }
}

extension PendingCommand {
    /// Returns the finding about the service that the command controls.
    fileprivate func finding(of node: Node, in assessment: KafkaAssessment) -> KafkaFinding? {
        let isMember = self.act.services(in: self.run.inventory).contains { $0.name == RoleTraits.zookeeper.service }
        return assessment.finding(of: node.name, preferringMember: isMember)
    }
}
