// Selfheal
// SPDX-License-Identifier: Apache-2.0

import ClusterWatch
import RunCore
import RunPlan
import RunPorts
import RunVocabulary
import SelfhealConfiguration
import Synchronization

/// Sends nothing that would take away a quorum, or writes from partitions, by what members and brokers say right before; and of what nobody has asked
/// for, nothing that would take down too many of a kind.
struct Margins: Safeguard {
    let probes: any ProbeRunner
    let inventory: Inventory
    let absences: Absences
    /// How many partitions would refuse writes without a broker; nothing when that cannot be told.
    let partitionsKept: @Sendable (Node) async -> Int?
    /// Above which share of a kind being down, in percent, nothing more of it is taken down; nothing where people answer for that.
    var panicThreshold: Int?
    /// How long a member has to answer.
    var timeout = Milliseconds.seconds(3)

    func send(_ act: Act, by body: () async -> CommandReport) async -> CommandReport {
        await self.send(act, to: act.changedNodes(in: self.inventory)[...], by: body)
    }

    private func send(_ act: Act, to nodes: ArraySlice<Node>, by body: () async -> CommandReport) async -> CommandReport
    {
        guard let node = nodes.first else {
            return await body()
        }
        return await self.send(act, to: node) { await self.send(act, to: nodes.dropFirst(), by: body) }
    }

    private func send(_ act: Act, to node: Node, by body: () async -> CommandReport) async -> CommandReport {
        guard act.effectClass.takesDown else {
            let report = await body()
            if act.effectClass == .starts, !report.wasNeverSent {
                self.absences.comesBack(node.name)
            }
            return report
        }
        // Of two acts at once the second counts on nothing that the first may take away.
        let (others, underWay) = self.absences.begin(node.name)
        var isGone = false
        defer { self.absences.end(node.name, isGone: isGone) }
        if let margin = QuorumMargin(taking: node, in: self.inventory) {
            let reports = await self.ask(margin.voters, areControllers: !node.roles.contains("zookeeper"))
            if let reason = margin.refusal(seeing: reports, besides: others) {
                return CommandReport(.notSent(reason: reason))
            }
        }
        if let threshold = self.panicThreshold,
            let margin = CompanyMargin(taking: node, in: self.inventory, threshold: threshold)
        {
            let reports = await self.probes.observe(margin.company, in: self.inventory)
            if let reason = margin.refusal(seeing: reports, besides: others) {
                return CommandReport(.notSent(reason: reason))
            }
        }
        // Without a monitor that tells of partitions they are asked about where nobody has agreed to take brokers down.
        if node.tellsOfPartitions || node.isBroker && self.panicThreshold != nil,
            let reason = await self.refusal(ofTaking: node, besides: underWay)
        {
            return CommandReport(.notSent(reason: reason))
        }
        let report = await body()
        isGone = !report.wasNeverSent && act.effectClass != .restarts
        return report
    }

    /// What voters say of their quorum themselves, and only where they do not, what monitors say: those may tell of a port, or of an exporter.
    private func ask(_ voters: [NodeName], areControllers: Bool) async -> [ProbeReport] {
        let question: ProbeOrder.Question = areControllers ? .kafka([.quorum]) : .zookeeper([.srvr])
        let order = ProbeOrder(question: question, targets: voters, timeout: self.timeout)
        async let seen = self.probes.observe(voters, in: self.inventory)
        let said = await self.probes.probe(order, in: self.inventory)
        return await said.filter { $0.facts["answered"] == .bool(true) && $0.facts["serving"] != nil } + seen
    }

    private func refusal(ofTaking broker: Node, besides others: Set<NodeName>) async -> String? {
        let count = await self.partitionsKept(broker)
        // What cannot be told holds back nothing: without a controller nobody knows, and brokers may have to be stopped then.
        if count != nil || broker.tellsOfPartitions,
            let other = others.sorted().first(where: { self.inventory[$0]?.isBroker ?? false })
        {
            return "\(other) is being taken down, and which replicas are in sync without it shows only afterwards"
        }
        guard let count, count > 0 else {
            return nil
        }
        return
            "without \(broker.name) there would be too few replicas in sync for writes to \(count.counted("partition")) (min.insync.replicas)"
    }
}

/// The nodes that acts of any run are taking down at this moment, or have just taken down.
final class Absences: Sendable {
    private struct State {
        var underWay: [NodeName: Int] = [:]
        /// When a command that stops a node came to its end: the node may go on answering for a moment.
        var gone: [NodeName: ContinuousClock.Instant] = [:]
    }

    /// For so long a node that we stopped counts as gone whatever it answers.
    private static let memory = Duration.seconds(10)

    private let state = Mutex(State())

    /// Takes a node in; says which others are absent, and which of them are being taken down at this moment.
    func begin(_ node: NodeName) -> (all: Set<NodeName>, underWay: Set<NodeName>) {
        let now = ContinuousClock.now
        return self.state.withLock { state in
            state.gone = state.gone.filter { now - $0.value < Self.memory }
            let underWay = Set(state.underWay.keys).subtracting([node])
            state.underWay[node, default: 0] += 1
            return (underWay.union(state.gone.keys).subtracting([node]), underWay)
        }
    }

    func end(_ node: NodeName, isGone: Bool = false) {
        self.state.withLock { state in
            let left = (state.underWay[node] ?? 1) - 1
            state.underWay[node] = left > 0 ? left : nil
            if isGone {
                state.gone[node] = .now
            }
        }
    }

    /// It is started.
    func comesBack(_ node: NodeName) {
        self.state.withLock { $0.gone[node] = nil }
    }
}

extension Node {
    fileprivate var isBroker: Bool {
        self.tellsOfPartitions || self.roles.contains("kafka_broker")
    }

    /// Whether it is watched as a broker that tells how partitions are.
    fileprivate var tellsOfPartitions: Bool {
        self.allMonitors.contains { if case .kafka = $0.probe { true } else { false } }
            && !self.roles.contains("kraft_controller")
    }
}

extension RunBinding {
    /// Whether a trigger started it, and not for a mass failure that people agreed to have healed.
    var isUnattended: Bool {
        self.requestedBy == Engine.watchName && !(self.plan.isForMassFailure && self.plan.asksWhetherToBegin)
    }
}
