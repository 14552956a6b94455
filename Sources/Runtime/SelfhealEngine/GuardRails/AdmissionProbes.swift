// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import LiveProbes
package import Monitoring
import RunCore
package import RunPlan
import RunPorts
package import RunVocabulary

/// Carries out the checks of ``Admission`` on a live cluster, for the engine and for the dry run.
package struct AdmissionProbes: Sendable {
    let runner: any ProbeRunner
    let inventory: Inventory
    /// The time that a node has to answer.
    var timeout = Milliseconds.seconds(3)
    /// The number of partitions that would refuse writes without a broker, or `nil` if that is unknown.
    let partitionsKept: @Sendable (Node) async -> Int?

    package func run(_ checks: Admission.Checks) async -> Admission.Observations {
        var observations = Admission.Observations()
        guard !checks.isEmpty else {
            return observations
        }
        async let monitored = self.runner.observe(checks.monitored, in: self.inventory)
        async let ports = self.ask(Admission.Checks.portQuestion, of: checks.ports)
        for (kind, voters) in checks.voters {
            observations.voters[kind] = await self.ask(kind.question, of: voters)
        }
        observations.monitored = await monitored
        observations.ports = await ports
        for broker in checks.brokers.compactMap({ self.inventory[$0] }) {
            observations.partitionsKept[broker.name] = await self.partitionsKept(broker)
        }
        return observations
    }

    private func ask(_ question: ProbeRequest.Question, of nodes: [NodeName]) async -> [ProbeReport] {
        let order = ProbeRequest(question: question, targets: nodes, timeout: self.timeout)
        return nodes.isEmpty ? [] : await self.runner.probe(order, in: self.inventory)
    }
}

extension AdmissionProbes {
    package init(_ runner: LiveProbeRunner, in inventory: Inventory, timeout: Milliseconds) {
        self.init(runner: runner, inventory: inventory, timeout: timeout) {
            await runner.partitionsKept(by: $0, in: inventory)
        }
    }
}
