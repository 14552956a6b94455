// Selfheal
// SPDX-License-Identifier: Apache-2.0

import KafkaAssessment
package import LiveProbes
import MonitorProbes
package import Monitoring
import RunActions
package import RunPlan
import RunPorts
package import RunVocabulary

/// Executes the checks of ``Admission`` on a live cluster, for the engine and for the dry run.
package struct AdmissionProbes: Sendable {
    let runner: any ProbeRunner
    let inventory: Inventory
    /// The time that a node has to answer.
    var timeout = Milliseconds.seconds(3)
    /// The number of partitions that would refuse writes without a broker, or `nil` if that is unknown.
    let partitionsKept: @Sendable (Node) async -> Int?
    var assessment: @Sendable (Node) async -> KafkaAssessment? = { _ in nil }
    var coordinator: @Sendable () async -> CoordinatorState? = { nil }

    package func run(_ checks: Admission.Checks) async -> Admission.Observations {
        var observations = Admission.Observations()
        guard !checks.isEmpty else {
            return observations
        }
        observations.coordinator = checks.readsCoordinator ? await self.coordinator() : nil
        if let node = checks.assessed.flatMap({ self.inventory[$0] }) {
            let isNeeded = checks.assessesOnlyIfDown ? await self.isDown(node) : true
            observations.assessment = isNeeded ? await self.assessment(node) : nil
        }
        async let monitored = self.runner.observe(checks.monitored, in: self.inventory)
        async let ports = self.ask(Admission.Checks.portProbe, of: checks.ports)
        for (role, voters) in checks.voters {
            observations.voters[role] = await self.ask(voters, as: role)
        }
        observations.monitored = await monitored
        observations.ports = await ports
        for broker in checks.brokers.compactMap({ self.inventory[$0] }) {
            observations.partitionsKept[broker.name] = await self.partitionsKept(broker)
        }
        return observations
    }

    private func isDown(_ node: Node) async -> Bool {
        let question =
            node.has(.kafkaBroker)
            ? Admission.Checks.portProbe : node.has(.zookeeper) ? .zookeeper([.srvr]) : .kafka([.quorum])
        return await self.ask(question, of: [node.name]).contains {
            ($0.facts["open"] ?? $0.facts["answered"]) == .bool(false)
        }
    }

    private func ask(_ voters: [NodeName], as role: RoleTraits) async -> [ProbeReport] {
        if let question = role.voterQuestion {
            return await self.ask(question, of: voters)
        }
        guard let monitor = role.monitor else {
            return []
        }
        return await withTaskGroup(of: ProbeReport.self) { group in
            for voter in voters {
                group.addTask {
                    await self.runner.healthCheck(at: voter, by: monitor.name, in: self.inventory, within: nil)
                }
            }
            return await group.reduce(into: []) { $0.append($1) }
        }
    }

    private func ask(_ question: ProbeRequest.Question, of nodes: [NodeName]) async -> [ProbeReport] {
        let order = ProbeRequest(question: question, targets: nodes, timeout: self.timeout)
        return nodes.isEmpty ? [] : await self.runner.probe(order, in: self.inventory)
    }
}

extension AdmissionProbes {
    private static let assessmentTimeout = Milliseconds.seconds(12)

    package init(_ runner: LiveProbeRunner, in inventory: Inventory, timeout: Milliseconds) {
        self.init(runner: runner, inventory: inventory, timeout: timeout) {
            await runner.partitionsKept(by: $0, in: inventory.cluster(of: $0))
        } assessment: {
            await runner.assessment(beside: $0, in: inventory.cluster(of: $0), Self.assessmentTimeout)
        }
    }
}
