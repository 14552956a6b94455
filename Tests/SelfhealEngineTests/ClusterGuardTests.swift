// Selfheal
// SPDX-License-Identifier: Apache-2.0

import Monitoring
import RunActions
import RunCore
import RunPlan
import RunTestSupport
import RunVocabulary
import Testing
import WatchSettings

@testable import SelfhealEngine

/// Tests that guard rails, locks and freezes follow the cluster of the node that a run changes.
@Suite struct ClusterGuardTests {
    private static let now = Instant(milliseconds: 0)

    /// Two ensembles of three, beside an empty default cluster.
    private static let clusters = ([nil, "a", "b"] as [String?]).map { home in
        let nodes = (home == nil ? [] : [1, 2, 3]).map { number in
            var node = Node(name: NodeName("\(home ?? "")\(number)"), host: "host", roles: ["zookeeper"])
            node.cluster = home
            return node
        }
        var inventory = Inventory(clusterName: home ?? "site", clusterID: "", nodes: nodes, services: [])
        inventory.home = home
        return inventory
    }

    /// Returns a run that reads cluster `b` and has one action, with that action.
    private static func run(_ place: String, effect: String = "stops") throws -> (binding: RunBinding, act: Action) {
        let plan = try PlanFixture.plan(
            """
            runbook: one
            targets:
              a1: { nodes: [a1], cluster: a }
              a2: { nodes: [a2], cluster: a }
              b1: { nodes: [b1], cluster: b }
            locks: [cluster]
            steps:
              - id: act
                run: { \(place), command: ["true"], effect: \(effect) }
                timeout: 20s
            """
        )
        let inventory = Self.clusters[0].spanning(Self.clusters)
        let binding = RunBinding(run: "r", plan: plan, parameters: [:], inventory: inventory, requestedBy: "ada")
        var machine = RunMachine(binding: binding)
        let effects = try machine.handle(.started(at: Self.now))
        return (binding, try #require(effects.compactMap { if case .act(let act) = $0 { act } else { nil } }.first))
    }

    @Test(arguments: [(["a2"], false), (["b1", "b2", "b3"], true)])
    func `two ensembles of three are not one of six`(down: [String], isAdmitted: Bool) throws {
        let (binding, act) = try Self.run("targets: a1")
        var admission = Admission(binding, isUnattended: false, panicThreshold: 40)
        #expect(admission.checks(for: act, records: NodeClaims()).voters == [.zookeeper: ["a1", "a2", "a3"]])
        var observations = Admission.Observations()
        observations.monitored = binding.inventory.nodes.map { node in
            ProbeReport(target: node.name, facts: ["serving": .bool(!down.contains(node.name.text))])
        }
        var records = NodeClaims()
        var ticket = records.announce(act, in: binding.inventory, at: Self.now)
        let evidence = Admission.Evidence(now: Self.now, limits: BlastRadiusLimits(), observations: observations)
        let refusal = admission.admit(&ticket, given: evidence, records: &records)?.reason
        #expect((refusal == nil) == isAdmitted)
    }

    // Counted over both clusters, the first case would be at 33 % and the second at 67 %.
    @Test(arguments: [(["a2"], false), (["b1", "b2", "b3"], true)])
    func `the panic threshold counts only the nodes of the target's cluster`(down: [String], isAdmitted: Bool) throws {
        let (original, act) = try Self.run("targets: a1")
        var binding = original
        for index in binding.inventory.nodes.indices {
            binding.inventory.nodes[index].roles = ["web"]
            binding.inventory.nodes[index].monitor = .tcp(port: "main")
        }
        var admission = Admission(binding, isUnattended: true, panicThreshold: 40)
        var observations = Admission.Observations()
        observations.monitored = binding.inventory.nodes.map { node in
            ProbeReport(target: node.name, facts: ["serving": .bool(!down.contains(node.name.text))])
        }
        var records = NodeClaims()
        var ticket = records.announce(act, in: binding.inventory, at: Self.now)
        let evidence = Admission.Evidence(now: Self.now, limits: BlastRadiusLimits(), observations: observations)
        let refusal = admission.admit(&ticket, given: evidence, records: &records)?.reason
        #expect((refusal == nil) == isAdmitted)
        #expect(admission.checks(for: act, records: NodeClaims()).monitored == ["a1", "a2", "a3"])
    }

    @Test(arguments: [BlastRadiusLimits(perRun: 1), BlastRadiusLimits(together: SharedBlastRadiusLimits(targets: 1))])
    func `each cluster has its own blast-radius limits`(limits: BlastRadiusLimits) throws {
        let binding = try Self.run("targets: a1").binding
        var admission = Admission(binding, isUnattended: false, panicThreshold: 40)
        admission.nodesElsewhere = ["c1"]
        var records = NodeClaims()
        records.add(["c1": LastChange(at: Self.now, by: .manual)])
        var admitted: [Bool] = []
        for target in ["a1", "b1", "a2"] {
            var ticket = records.announce(try Self.run("targets: \(target)").act, in: binding.inventory, at: Self.now)
            let evidence = Admission.Evidence(now: Self.now, limits: limits, observations: nil)
            admitted.append(admission.admit(&ticket, given: evidence, records: &records) == nil)
        }
        #expect(admitted == [true, true, false])
    }

    @Test func `a command on a node takes the lock and obeys the freeze of that node's cluster`() throws {
        let (binding, act) = try Self.run("targets: a1")
        #expect(binding.clusterLocks.map(\.name) == ["cluster", "a/cluster"])
        #expect(RunClusters(of: binding).homes(changedBy: act, in: binding.inventory) == ["a"])
    }

    @Test func `a local command concerns every cluster that the run selects from`() throws {
        let (binding, act) = try Self.run("local: true", effect: "changes")
        #expect(binding.clusterLocks.map(\.name) == ["cluster", "a/cluster", "b/cluster"])
        #expect(RunClusters(of: binding).homes(changedBy: act, in: binding.inventory) == [nil, "a", "b"])
    }
}
