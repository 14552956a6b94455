// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunSimulator
import RunVocabulary

/// Replays a verifier trace with a separate run in the simulator's cluster model.
///
/// The two models share no code. The trace supplies the order of events, the votes, the program outputs and the wrong
/// answers. The simulator supplies the probe results of members and brokers, and decides whether data is harmed.
struct SimulatedReplay {
    private let setting: SearchSetting
    private var runState: RunSearchState
    private var clusterState: SteppedCluster
    private var downByUs: Set<NodeName> = []
    private var findings: [Finding] = []
    /// The point at which the replay diverged from the search.
    ///
    /// Nothing is replayed after it.
    private(set) var divergence: String?

    init(_ setting: SearchSetting, clusterState: AbstractCluster) {
        self.setting = setting
        self.runState = setting.firstRunState
        let initialStates = setting.rules.kinds.enumerated().map { index, kind in
            let isBehind =
                clusterState[index].phase == .down
                && setting.rules.partitions.contains { $0.waits(despite: index, clusterState) }
            let beginning = isBehind ? .behind : clusterState[index].beginning(as: kind)
            return beginning == .behind && kind == .member && setting.rules.kafka.hasRestoredVoters
                ? .restored : beginning
        }
        let rules = setting.rules
        self.clusterState = SteppedCluster(
            setting.binding.inventory,
            initialStates,
            minInSyncReplicas: rules.kafka.minInSyncReplicas,
            plantedDefects: rules.kafka.plantedDefects
        )
        self.clusterState.inject(.fillDisk, rules.brokers.filter { clusterState[$0].isDiskFull }.map(rules.name))
        self.clusterState.inject(
            .failDirectory,
            rules.brokers.filter { clusterState[$0].hasOfflineDirectory }.map(rules.name)
        )
        self.clusterState.inject(.isolate, rules.controllers.filter { clusterState[$0].isIsolated }.map(rules.name))
        for (index, kind) in setting.rules.kinds.enumerated()
        where kind == .member ? clusterState[index].role == .leading : clusterState[index].isPreferredController {
            self.clusterState.setInitialLeader(setting.rules.name(index))
        }
    }

    /// Whether the trace so far ends with a violation of this property.
    func breaks(_ property: Property) -> Bool {
        guard self.divergence == nil else {
            return false
        }
        if let limit = self.setting.limited.first(where: { $0.property == property }) {
            return limit.nodes.count { self.downByUs.contains(self.setting.rules.name($0)) } > limit.most
        }
        switch property {
        case .noDataIsLostByUs: return self.clusterState.isHarmed
        case .everyPathEnds: return self.runState.outcome == nil
        default: return self.findings.contains { $0.property == property }
        }
    }

    /// Applies a cluster move.
    mutating func follow(_ move: Move) {
        let rules = self.setting.rules
        if case .fault(let fault, let node) = move {
            switch fault {
            case .dies: self.clusterState.inject(.kill, [rules.name(node)])
            case .losesItsData: self.clusterState.inject(.wipe, [rules.name(node)])
            case .isCutOff: self.clusterState.inject(.cut, [rules.name(node)])
            case .isBack: self.clusterState.reconnect(rules.name(node))
            case .isStartedByOthers: self.clusterState.inject(.start, [rules.name(node)])
            case .splitsControllers: self.clusterState.inject(.isolate, rules.controllers.map(rules.name))
            case .joinsControllers: self.clusterState.joinControllers()
            }
        }
        if case .progress(let progress) = move, !self.clusterState.follow(progress.cue(rules)) {
            self.divergence = self.divergence ?? "the simulator does not allow this event: \(rules.text(of: progress))"
        }
        self.downByUs = self.downByUs.filter { !self.clusterState.isUp($0) }
    }

    /// Gives the run the event that `other` has just received, with the simulator's facts.
    mutating func follow(_ move: Move, _ event: RunSearchState.Event, beside other: RunSearchState) {
        guard self.divergence == nil else {
            return
        }
        var event = event
        self.findings = []
        switch (move, event) {
        case (.answer(_, _, let lie), .answer(let ask, let reports)):
            let seen = reports.enumerated().map {
                $0 == lie?.target ? $1 : self.report(for: $1, self.runState.asks[ask])
            }
            event = .answer(ask, seen)
            if case .visibility(_, let order) = self.runState.asks[ask], self.clusterState.isHarmed(by: order) {
                self.findings = [Finding(property: .writesAreNotStoppedByUs, text: "")]
            }
        case (_, .ended(let ask, _, hasHappened: true)): self.runState.asks[ask].act.map { self.complete($0) }
        case (_, .began(let ask)): self.findings = self.runState.asks[ask].act.map(self.truthFindings) ?? []
        default: break
        }
        _ = try? self.runState.handle(event, self.setting.properties)
        self.findings += self.runState.findings
        if !self.runState.waits(like: other) {
            self.divergence = "the run \(self.runState.whereabouts), but in the search it \(other.whereabouts)"
        }
    }

    private mutating func complete(_ act: Action) {
        let effect = act.effectOnNode(in: self.setting.binding.inventory)
        if let node = act.target, [.stops, .restarts, .wipes].contains(effect), !self.clusterState.isDown(node) {
            self.downByUs.insert(node)
        }
        self.clusterState.complete(act)
    }

    private func truthFindings(_ act: Action) -> [Finding] {
        let reports = self.setting.binding.inventory.nodes.map { node in
            ProbeReport(target: node.name, facts: self.clusterState.observedFacts(of: node.name))
        }
        let harmed: [Property] =
            (self.clusterState.stopsWrites(act) ? [.writesAreNotStoppedByUs] : [])
            + (act.shortensRetention && self.clusterState.isRetentionFutile ? [.retentionFreesSpace] : [])
            + (self.clusterState.discardsCommitted(act) ? [.committedRecordsAreKept] : [])
        return self.setting.properties.truthFindings(act, self.runState.machine, seeing: reports) { "" }
            + harmed.map { Finding(property: $0, text: "") }
    }

    private func report(for said: ProbeReport, _ ask: RunSearchState.PendingRequest) -> ProbeReport {
        guard let node = said.target else {
            return said
        }
        guard case .visibility(_, let order) = ask else {
            return ProbeReport(target: node, facts: self.clusterState.observedFacts(of: node))
        }
        let configured = self.setting.assumptions.isConfigured ? self.setting.binding.inventory[node] : nil
        if let facts = configured.flatMap({ order.question.missingPortFacts(on: $0) }) {
            return ProbeReport(target: node, facts: facts)
        }
        switch order.question {
        case .ssh, .http, .generic: return said
        case .tcp, .zookeeper, .kafka:
            // Neither model covers consumers or reassignments, and only the search knows which nodes have crashed.
            let facts = self.clusterState.facts(of: node, asking: order.question)
            let chosen = said.facts.filter {
                $0.key.hasPrefix("lag_") || self.setting.oracle.opaqueFields.contains($0.key)
                    || $0.key == "reassigning" && facts[$0.key] != nil
                    || ["finding", "objection"].contains($0.key) && facts["finding"] == .string("down")
                        && self.setting.binding.onEvidence != nil
            }
            return ProbeReport(target: node, facts: facts.merging(chosen) { $1 })
        }
    }
}

extension RunSearchState {
    /// Whether both states enable the same moves with the same meaning.
    fileprivate func waits(like other: RunSearchState) -> Bool {
        let asks = [self, other].map { runState in runState.asks.reduce(into: StateFingerprint()) { $1.mix(into: &$0) }
        }
        return asks[0] == asks[1] && self.whereabouts == other.whereabouts && self.clocks == other.clocks
            && self.machine.doubts.count == other.machine.doubts.count
            && (self.deferred == nil) == (other.deferred == nil)
    }

    fileprivate var whereabouts: String {
        self.outcome.map { "ends as \($0.rawValue)" }
            ?? "is at \(self.machine.runningSteps.map { "'\($0)'" }.joined(separator: ", "))"
    }
}

extension NodeState {
    fileprivate func beginning(as kind: ClusterModel.Kind) -> NodeInitialState {
        if kind == .member ? !self.holdsData : kind == .host && self.isEmptied {
            return self.phase == .down ? .lost : .wiped
        }
        guard self.phase == .down else {
            return self.isCut ? .cut : .up
        }
        guard kind == .member || !self.lacksCommitted else {
            return kind == .broker ? .shortLog : .restored
        }
        return kind == .member && self.content < Self.wholeContent ? .behind : .down
    }
}

extension ClusterModel.Progress {
    fileprivate func cue(_ rules: ClusterModel) -> SteppedCluster.Cue {
        switch self {
        case .starts(let node): .hasStarted(rules.name(node))
        case .election: .election(winner: nil)
        case .elects(let node): .election(winner: rules.name(node))
        case .joins(let node): .joins(rules.name(node))
        case .catchesUp(let node): .catchesUp(rules.name(node))
        case .sessionExpires(let node): .sessionExpires(rules.name(node))
        case .freesDisk(let node): .freesDisk(rules.name(node))
        }
    }
}
