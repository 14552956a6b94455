// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CurlTransfer
import KafkaAssessment
package import LiveProbes
import Monitoring
import Probes
package import RootCauses
import RunCore
package import RunPlan
package import RunVocabulary
import SSHClient
package import SelfhealConfiguration
import SystemIO
import WatchSettings

/// Probes nodes and their peers, and applies the diagnosis rules.
///
/// It changes nothing. It opens its own connections, so that a run's commands never wait behind it.
package struct Diagnoser: Sendable {
    /// The nodes that a diagnosis is about.
    package struct Subjects: Sendable {
        /// The nodes to diagnose even if they are up.
        package var named: [NodeName]
        /// The nodes to diagnose if they fail.
        package var suspects: [NodeName]

        package init(named: [NodeName] = [], suspects: [NodeName] = []) {
            self.named = named
            self.suspects = suspects
        }

        /// The nodes that a run's parameters name, and those that its runbook selects.
        package init(of binding: RunBinding) {
            let names = binding.parameters.values.map { NodeName($0.text) }.filter { binding.inventory[$0] != nil }
            self.named = Set(names).sorted()
            self.suspects = binding.plan.selectedNodes(parameters: binding.parameters, in: binding.inventory)
        }
    }

    private static let nodeLimit = 20
    /// The maximum number of other nodes that are probed for the quorum, rack and datacenter facts.
    private static let peerLimit = 300
    private static let nothing = "Nothing to diagnose"
    private static let tooLate = "the run began its first command before the checks had finished"

    private let configuration: SelfhealConfiguration
    private let rules: DiagnosisRules
    private let kafkaMemory: KafkaMemory
    private let hasBegunChanges: @Sendable () async -> Bool

    /// Creates a diagnoser that discards the results which arrive once `hasBegunChanges` returns `true`.
    ///
    /// Facts from before and after a run's command describe no real state: a refused connection and a listening process
    /// look like a firewall.
    package init(
        _ configuration: SelfhealConfiguration,
        rules: DiagnosisRules,
        kafkaMemory: KafkaMemory,
        hasBegunChanges: @escaping @Sendable () async -> Bool = { false }
    ) {
        self.hasBegunChanges = hasBegunChanges
        self.configuration = configuration
        self.rules = rules
        self.kafkaMemory = kafkaMemory
    }

    /// Diagnoses the nodes.
    ///
    /// - Throws: An error if this process cannot create its clients.
    package func diagnose(_ subjects: Subjects) async throws -> Diagnosis {
        let inventory = self.configuration.spanningInventory
        try DescriptorLimit.raise(forNodes: inventory.nodes.count)
        let prober = try SocketProber()
        let client: SSHClient
        do {
            client = try SSHClient()
        } catch {
            await prober.shutdown()
            throw error
        }
        let transfer = CurlTransfer()
        let runner = LiveProbeRunner(
            prober: prober,
            client: client,
            transfer: transfer,
            observationTimeout: self.configuration.watch.timeout,
            requests: RequestLedger(storeDirectory: self.configuration.storeDirectory),
            learned: LearnedFacts(storeDirectory: self.configuration.storeDirectory),
            kafkaMemory: self.kafkaMemory,
            secrets: self.configuration.secrets
        )
        let checks = NodeChecks(
            runner: runner,
            prober: prober,
            client: client,
            inventory: inventory,
            timeout: self.configuration.watch.timeout,
            configPaths: self.configuration.diagnosis.configPaths
        )
        async let assessed = self.unlessChanged { await self.assessments(of: subjects, runner, in: inventory) }
        var (diagnosis, facts) = await self.examine(subjects, with: checks)
        let assessments = await assessed ?? []
        diagnosis.nodes = facts.map { node, facts in
            let own = assessments.first { $0.assessment.observations.servers.contains { $0.name == node.name } }
            let advice = StartAdvice(node: node, inventory: inventory, assessment: own?.assessment)
            return self.rules.findings(about: node, from: facts.merging(advice.facts) { $1 })
        }
        let findings = assessments.filter(\.isMonitored).flatMap { $0.assessment.sentences.prefix(Self.nodeLimit) }
        if !findings.isEmpty {
            diagnosis.notes = findings.map { "Kafka: \($0)" } + diagnosis.notes.filter { !$0.hasPrefix(Self.nothing) }
        }
        await transfer.shutdown()
        await client.shutDown()
        await prober.shutdown()
        return diagnosis
    }

    /// Returns a diagnosis that has only its notes, and the facts of the nodes to diagnose.
    private func examine(
        _ subjects: Subjects,
        with checks: NodeChecks
    ) async -> (Diagnosis, [(node: Node, facts: [String: Fact])]) {
        let inventory = checks.inventory
        var diagnosis = Diagnosis(at: SystemWallClock().now, nodes: [])
        var health = PeerHealth(in: inventory)
        let monitored = Set(subjects.named + subjects.suspects).filter { inventory[$0]?.allMonitors.isEmpty == false }
        health.observed = await checks.observe(monitored.sorted())
        guard await !self.hasBegunChanges() else {
            diagnosis.notes = ["No node was diagnosed: \(Self.tooLate)."]
            return (diagnosis, [])
        }
        let failing = subjects.suspects.filter { health.isFailing($0) && !subjects.named.contains($0) }
        let all = (subjects.named + failing).compactMap { inventory[$0] }
        guard !all.isEmpty else {
            diagnosis.notes = ["\(Self.nothing): \(monitored.count.counted("monitored node")), none failing."]
            return (diagnosis, [])
        }
        let nodes = Array(all.prefix(Self.nodeLimit))
        if all.count > nodes.count {
            let others = all.dropFirst(nodes.count).map(\.name).abbreviatedList
            diagnosis.notes.append("Only the first \(nodes.count) nodes were diagnosed. Left out: \(others).")
        }
        let peers = health.peers(of: nodes)
        if peers.count > Self.peerLimit {
            diagnosis.notes.append("Only the closest \(Self.peerLimit) of \(peers.count) other nodes were probed.")
        }
        let (closest, observed) = (Array(peers.prefix(Self.peerLimit)), health.observed)
        async let others = self.unlessChanged { await checks.observe(closest) }
        let evidence = await withTaskGroup(of: (NodeName, [String: Fact]?).self) { group in
            for node in nodes {
                let problem = observed[node.name]?["problem"]?.text ?? ""
                group.addTask {
                    (node.name, await self.unlessChanged { await checks.facts(of: node, monitorProblem: problem) })
                }
            }
            return await group.reduce(into: [NodeName: [String: Fact]]()) { $0[$1.0] = $1.1 }
        }
        let peerFacts = await others
        health.observed.merge(peerFacts ?? [:]) { first, _ in first }
        let lacking = peerFacts == nil ? PeerHealth.unknownPeerFacts(because: Self.tooLate) : [:]
        let facts: [(node: Node, facts: [String: Fact])] = nodes.compactMap { node in
            evidence[node.name].map { (node, health.facts(of: node).merging($0) { $1 }.merging(lacking) { $1 }) }
        }
        if case let late = nodes.map(\.name).filter({ evidence[$0] == nil }), !late.isEmpty {
            diagnosis.notes.append("Not diagnosed, because \(Self.tooLate): \(late.abbreviatedList).")
        }
        return (diagnosis, facts)
    }

    /// Assesses the Kafka clusters of the subjects, and says for each whether the daemon does so too.
    private func assessments(
        of subjects: Subjects,
        _ runner: LiveProbeRunner,
        in inventory: Inventory
    ) async -> [(assessment: KafkaAssessment, isMonitored: Bool)] {
        let servers = (subjects.named + subjects.suspects).compactMap { inventory[$0] }.filter(\.isKafkaServer).map {
            (node: $0, monitor: $0.symptomMonitors?.first { $0.probe == .kafka(ask: [.assessment]) })
        }
        var results: [(assessment: KafkaAssessment, isMonitored: Bool)] = []
        var assessed: Set<NodeName> = []
        for (node, monitor) in servers.filter({ $0.monitor != nil }) + servers where !assessed.contains(node.name) {
            let timeout = monitor?.timeout ?? self.configuration.watch.timeout
            let assessment = await runner.assessment(beside: node, in: inventory.cluster(of: node), timeout)
            assessed.formUnion(assessment.observations.servers.map(\.name))
            results.append((assessment, monitor != nil))
        }
        return results
    }

    /// Returns the result of a check, or `nil` if it may show the effects of the run.
    private func unlessChanged<Result: Sendable>(_ check: @Sendable () async -> Result) async -> Result? {
        let result = await check()
        return await self.hasBegunChanges() ? nil : result
    }
}
