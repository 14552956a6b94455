// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
import RunSimulator
import RunVocabulary
import RunbookSource

/// Simulates a runbook before it is allowed to start without approval.
///
/// Its own tests are used if it has any. Otherwise it must end by itself without harming data in a cluster like the
/// configured one: once healthy, and once with the first node of each selection down.
package enum TrialRun {
    /// The number of nodes per role.
    ///
    /// More would reveal nothing new.
    private static let nodesPerRole = 5
    private static let people = 5
    private static let limit = Milliseconds.minutes(24 * 60)

    /// Returns the reason that the runbook's tests do not allow automatic starts, or `nil` if they do.
    package static func objection(toTests report: TestReport) -> String? {
        if let mistake = report.files.flatMap(\.mistakes).first {
            return "its tests cannot be run: \(mistake.message)"
        }
        let failed = report.cases.first { !$0.isPassed }
        return failed.map { "its test '\($0.name.value)' fails; run 'selfheal test' for details" }
    }

    /// Returns the reason that a runbook without tests may not start automatically, or `nil`.
    package static func objection(to plan: Plan, in inventory: Inventory) -> String? {
        let clusterState = self.clusterState(like: inventory, for: plan)
        if inventory.members != nil, let problem = clusterState.cluster.inventory.clusterModelProblem {
            return "it has no tests, and \(problem)"
        }
        for isBroken in [false, true] {
            // A runbook must be harmless by itself, and not only because a guard rail stops it.
            var scenario = clusterState.withoutGuardRails
            if isBroken {
                let faults = Set(self.firstNodes(of: plan, in: clusterState.cluster)).sorted()
                scenario.faults = faults.isEmpty ? [] : [Scenario.Fault(at: .zero, .kill, faults)]
            }
            let (result, diagnostics) = Simulation.run(
                plan,
                in: scenario,
                seed: 1,
                given: self.examples(for: plan, clusterState)
            )
            guard let result else {
                let reason = diagnostics.first { $0.severity == .error }?.message ?? "no reason given"
                return "it cannot be simulated: \(reason)"
            }
            let place = isBroken ? "with a node down" : "with a healthy cluster"
            if let harm = result.harms.first {
                return "a simulation \(place) caused harm: \(harm.text)"
            }
            if case .unfinished(let waits) = result.ending {
                return "a simulation \(place) did not finish: it is waiting for \(waits.joined(separator: ", "))"
            }
        }
        return nil
    }

    // MARK: The simulated cluster

    private static func clusterState(like inventory: Inventory, for plan: Plan) -> Scenario {
        var scenario = Scenario(name: "trial", span: .wholeFile(plan.source))
        scenario.start = .at(.minutes(1))
        scenario.until = self.limit
        scenario.cluster.name = inventory.clusterName
        scenario.cluster.id = inventory.clusterID.isEmpty ? scenario.cluster.id : inventory.clusterID
        scenario.cluster.originals = [inventory]
        scenario.cluster.roles = inventory.roles ?? []
        let named = Set(plan.selections.flatMap { $0.nodes ?? [] })
            .union(
                plan.parameters.flatMap { one in one.kind.holdsNodes ? one.defaultValue.map(one.nodeNames) ?? [] : [] }
            )
        let labelled = plan.allSelections.flatMap { $0.labels ?? [] }.map(\.name)
        var counts: [[String]: Int] = [:]
        let foreign = plan.allSelections.filter { $0.cluster != nil }
        for var node in inventory.nodes {
            let cluster = node.cluster == inventory.home ? nil : inventory.name(ofCluster: node.cluster)
            let kind = node.roles + [cluster ?? ""] + labelled.map { node.labels[$0] ?? "" }
            counts[kind, default: 0] += 1
            guard named.contains(node.name) || counts[kind, default: 0] <= self.nodesPerRole,
                cluster == nil || foreign.contains(where: { $0.role.map(node.roles.contains) ?? true })
            else {
                continue
            }
            node.datacenter = node.datacenter.isEmpty ? cluster ?? "" : node.datacenter
            var attributes = Scenario.NodeAttributes()
            attributes.cluster = cluster
            attributes.labels = node.labels
            attributes.ports = node.ports
            attributes.isMonitored = !node.allMonitors.isEmpty
            scenario.cluster.attributes[node.name] = attributes
            if node.has(.zookeeper) {
                var member = Scenario.Member(name: node.name)
                member.isVoter = node.isVoter
                member.datacenter = node.datacenter
                scenario.cluster.members.append(member)
            } else if node.has(.kafkaBroker) {
                var broker = Scenario.Broker(name: node.name)
                broker.datacenter = node.datacenter
                broker.isController = node.has(.kraftController)
                scenario.cluster.brokers.append(broker)
            } else {
                var host = Scenario.Host(name: node.name, roles: node.roles)
                host.datacenter = node.datacenter
                host.isVoter = node.isVoter
                let modeled = [RoleTraits.zookeeper, .kafkaBroker].map(\.service)
                host.service = (node.services + inventory.services).first { !modeled.contains($0.name) }?.name
                scenario.cluster.hosts.append(host)
            }
        }
        scenario.people = self.people(for: plan)
        return scenario
    }

    /// Returns enough approvers for every gate, each with all the required roles.
    private static func people(for plan: Plan) -> [Scenario.Person] {
        let approvers = plan.states.flatMap(\.state.addressees)
        let roles = Set(approvers.compactMap { if case .role(let role) = $0 { role } else { nil } }).sorted()
        let named = Set(approvers.compactMap { if case .person(let name) = $0 { name } else { nil } }).sorted()
        let others = (1...self.people).map { PersonName("somebody-\($0)") }
        return (named + others).map { Scenario.Person(name: $0, roles: roles, answer: .grant) }
    }

    private static func firstNodes(of plan: Plan, in cluster: Scenario.Cluster) -> [NodeName] {
        plan.selections.compactMap { selection -> NodeName? in
            if let named = selection.nodes?.first(where: { cluster.nodeNames.contains($0) }) {
                return named
            }
            return switch selection.role {
            case RoleTraits.zookeeper.name: cluster.members.first?.name
            case RoleTraits.kafkaBroker.name: cluster.brokers.first?.name
            case RoleTraits.kraftController.name where cluster.brokers.contains(where: \.isController):
                cluster.brokers.first(where: \.isController)?.name
            case let role?: cluster.hosts.first { $0.roles.contains(role) }?.name
            case nil: nil
            }
        }
    }

    /// Returns an example value for each parameter that an alert label would supply.
    private static func examples(for plan: Plan, _ clusterState: Scenario) -> [String: String] {
        var values: [String: String] = [:]
        for parameter in plan.parameters where parameter.defaultValue == nil {
            switch parameter.kind {
            case .string: values[parameter.name] = clusterState.cluster.nodeNames.first?.text ?? "example"
            case .int: values[parameter.name] = "1"
            case .bool: values[parameter.name] = "true"
            case .duration: values[parameter.name] = "1m"
            case .choice(let choices): values[parameter.name] = choices.first
            case .secret: break
            case .list: values[parameter.name] = "example"
            case .node, .nodes:
                values[parameter.name] = parameter.candidates(in: clusterState.cluster.inventory).first?.text
            }
        }
        return values
    }
}
