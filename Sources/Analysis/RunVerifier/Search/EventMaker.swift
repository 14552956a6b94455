// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunSimulator
import RunVocabulary

/// Converts a move into an event for the run.
///
/// A node's answer usually depends on few of its bits, so the facts are cached.
struct EventMaker: Sendable {
    private let rules: ClusterModel
    private let oracle: Oracle
    private let checksPorts: Bool
    private var known: [Visibility: [String: Fact]] = [:]

    init(_ setting: SearchSetting) {
        self.rules = setting.rules
        self.oracle = setting.oracle
        self.checksPorts = setting.assumptions.isConfigured
    }

    mutating func event(
        for move: Move,
        at runState: RunSearchState,
        _ clusterState: AbstractCluster
    ) -> RunSearchState.Event {
        switch move {
        case .started: .started
        case .resumed: .resumed
        case .cancelled: .cancelled
        case .triggerResolved: .triggerResolved
        case .answer(let ask, let variant, let lie): self.answer(ask, variant, lie, runState, clusterState)
        case .began(let ask): .began(ask)
        case .ended(let ask, let ending):
            .ended(ask, self.report(runState.asks[ask], ending), hasHappened: ending.takesEffect)
        case .printed(let ask, let text):
            .ended(ask, self.report(runState.asks[ask], .done, printing: text), hasHappened: true)
        case .exited(let ask, let status):
            .ended(
                ask,
                self.hiding(CommandReport(.exited(status: status)), of: runState.asks[ask].act),
                hasHappened: runState.asks[ask].act?.isDone(with: status) ?? false
            )
        case .granted(let ask, let inputs): .granted(ask, inputs: runState.inputs(at: ask, self.oracle)[inputs])
        case .denied(let ask): .denied(ask)
        case .answered(let ask, let decision): .answered(ask, decision)
        case .notified(let ask, let isDelivered): .notified(ask, isDelivered: isDelivered)
        case .timer: .timer
        case .limit(let index): .limit(index)
        case .deadline(let index): .deadline(index)
        case .settled(let index, let happened): .settled(index, happened: happened)
        case .guessed(let truth): .guessed(truth)
        case .nodesUp: .nodesUp
        case .fault, .progress: preconditionFailure("what happens in the world is no event of the run")
        }
    }

    private mutating func answer(
        _ ask: Int,
        _ variant: Int,
        _ lie: Move.FalseReport?,
        _ runState: RunSearchState,
        _ clusterState: AbstractCluster
    ) -> RunSearchState.Event {
        // Nested in the next call, this would copy the cache of facts.
        let reports = self.reports(runState.asks[ask], of: runState.machine, variant, lie, clusterState)
        return .answer(ask, self.hiding(reports, variant, ask, runState))
    }

    private func report(
        _ ask: RunSearchState.PendingRequest,
        _ ending: Move.Ending,
        printing text: Int = 0
    ) -> CommandReport {
        guard let act = ask.act else {
            preconditionFailure("only acts end")
        }
        let report = ending.report(on: act)
        if text == 0, act.setting.file != nil, report.ending == .exited(status: 0) {
            return CommandReport(report.ending, standardOutput: FileOperation.changedText)
        }
        guard ending != .failed, text != self.oracle.opaqueText else {
            return self.hiding(report, of: act)
        }
        return text == 0 ? report : CommandReport(report.ending, standardOutput: self.oracle.texts[text])
    }

    /// Makes a command's output opaque, in a search with guesses.
    private func hiding(_ report: CommandReport, of act: Action?) -> CommandReport {
        var report = report
        if let act, self.oracle.opaqueText != nil, act.setting.file == nil {
            report.opaqueSource = OpaqueSource(resultOf: act.step, on: act.target)
        }
        return report
    }

    /// Makes the fields of a probe's answers that the model lacks opaque, in a search with guesses.
    private func hiding(
        _ reports: [ProbeReport],
        _ variant: Int,
        _ ask: Int,
        _ runState: RunSearchState
    ) -> [ProbeReport] {
        guard let opaque = self.oracle.opaqueText, case .visibility(let request, let order) = runState.asks[ask] else {
            return reports
        }
        let oracle = self.oracle.answering(runState.asks[ask], of: runState.machine)
        let text = variant / oracle.combinations(for: order.question, targets: order.targets.count)
        let hidesText = text == opaque && self.oracle.hasText(order.question)
        let fields = self.oracle.opaqueFields.union(hidesText ? LackedData.outputFields : [])
        guard !fields.isEmpty, let step = runState.machine.step(awaiting: request) else {
            return reports
        }
        return reports.map { report in
            // Other brokers supply `registered` for a silent one.
            let own = report.facts.count - (report.facts["registered"] == nil ? 0 : 1)
            let hasAnswered = own > 1 && report.facts["answered"] != .bool(false)
            let read = hasAnswered ? fields : fields.intersection(LackedData.diskFields).intersection(report.facts.keys)
            let hidden = OpaqueSource(resultOf: step, on: report.target).facts(read)
            return ProbeReport(target: report.target, facts: report.facts.merging(hidden) { $1 })
        }
    }

    private mutating func reports(
        _ ask: RunSearchState.PendingRequest,
        of machine: RunMachine,
        _ variant: Int,
        _ lie: Move.FalseReport?,
        _ clusterState: AbstractCluster
    ) -> [ProbeReport] {
        switch ask {
        case .observe(_, let nodes):
            return nodes.enumerated().map { position, name in
                guard let index = self.rules.index(of: name) else {
                    return ProbeReport(target: name, facts: ClusterModel.silence)
                }
                let node = self.seen(index, position, lie, clusterState)
                return ProbeReport(target: name, facts: self.observedFacts(of: index, node, clusterState))
            }
        case .visibility(_, let order):
            let oracle = self.oracle.answering(ask, of: machine)
            let options = oracle.options(for: order.question)
            let alternatives = oracle.combinations(for: order.question, targets: order.targets.count)
            // The variants beyond the combinations choose a text, or for the kafka probe whether partitions are being reassigned.
            let hasText = self.oracle.hasText(order.question)
            let text = hasText ? self.oracle.texts[variant / alternatives] : ""
            guard !order.targets.isEmpty else {
                let facts =
                    oracle.facts(variant % alternatives, saying: text, for: order.question) ?? ClusterModel.silence
                return [ProbeReport(target: nil, facts: facts)]
            }
            var rest = variant % alternatives
            return order.targets.enumerated().map { position, name in
                let option = rest % options
                rest /= options
                var said = oracle.facts(option, saying: text, for: order.question)
                if !hasText, variant >= alternatives {
                    said?["reassigning"] = .int(1)
                }
                return self.report(name, order.question, said, position, lie, clusterState)
            }
        case .act, .running, .inquiry, .gate, .notice: return []
        }
    }

    private mutating func report(
        _ name: NodeName,
        _ question: ProbeRequest.Question,
        _ said: [String: Fact]?,
        _ position: Int,
        _ lie: Move.FalseReport?,
        _ clusterState: AbstractCluster
    ) -> ProbeReport {
        guard let index = self.rules.index(of: name) else {
            return ProbeReport(target: name, facts: ClusterModel.silence)
        }
        if self.checksPorts, let facts = question.missingPortFacts(on: self.rules.inventory.nodes[index]) {
            return ProbeReport(target: name, facts: facts)
        }
        let node = self.seen(index, position, lie, clusterState)
        if !node.isCut, node.phase != .up, question.isServed(by: self.rules.inventory.nodes[index]) {
            return ProbeReport(target: name, facts: ProbeRequest.Question.refusedFacts)
        }
        var facts = self.facts(of: index, asking: question, node, clusterState)
        if let said, !node.isCut {
            switch question {
            case .ssh, .http, .generic: facts = said
            case .tcp, .zookeeper, .kafka:
                if facts["serving"] == .bool(true) {
                    facts.merge(said.filter { $0.key != "reassigning" || facts[$0.key] != nil }) { $1 }
                }
            }
        }
        return ProbeReport(target: name, facts: facts)
    }

    /// A cache key: the probe and the part of the cluster state that its answer can reveal.
    private struct Visibility: Hashable {
        let question: UInt64
        var clusterState = AbstractCluster()

        func hash(into hasher: inout Hasher) {
            hasher.combine(self.question ^ self.clusterState.spread)
        }
    }

    /// The maximum number of cached answers.
    private static let knownLimit = 10_000

    private mutating func answer(to visibility: Visibility, _ make: (ClusterModel) -> [String: Fact]) -> [String: Fact]
    {
        if let facts = self.known[visibility] {
            return facts
        }
        let facts = make(self.rules)
        if self.known.count >= Self.knownLimit {
            self.known.removeAll(keepingCapacity: true)
        }
        self.known[visibility] = facts
        return facts
    }

    private mutating func observedFacts(
        of index: Int,
        _ node: NodeState,
        _ clusterState: AbstractCluster
    ) -> [String: Fact] {
        var visibility = Visibility(question: UInt64(index) << 32 | UInt64(node.visible))
        let controllers = self.rules.controllers.contains(index) ? self.rules.controllers : []
        for other in controllers + self.rules.declaredVoters(for: index) {
            visibility.clusterState.nodes[other] = clusterState[other].visible
        }
        return self.answer(to: visibility) { $0.observedFacts(of: index, node, clusterState) }
    }

    private mutating func facts(
        of index: Int,
        asking question: ProbeRequest.Question,
        _ node: NodeState,
        _ clusterState: AbstractCluster
    ) -> [String: Fact] {
        var visibility = Visibility(question: UInt64(index) << 32 | UInt64(node.visible))
        switch question {
        case .zookeeper(let asked):
            let followers = node.role == .leading ? UInt64(self.rules.followers(clusterState)) : 0
            visibility = Visibility(
                question: visibility.question | followers << 16 | 1 << 40 | Self.mask(
                    asked,
                    ZooKeeperProbeSpec.allCases
                )
                    << 44
            )
        case .kafka(let asked):
            visibility = Visibility(
                question: visibility.question | 2 << 40 | Self.mask(asked, KafkaProbeSpec.allCases) << 44
            )
            // A broker also reports on other nodes.
            visibility.clusterState.nodes = clusterState.nodes & SIMD16(repeating: NodeState.visibleBits)
        case .tcp, .http, .ssh, .generic:
            return self.rules.facts(of: index, asking: question, node, clusterState)
        }
        return self.answer(to: visibility) { $0.facts(of: index, asking: question, node, clusterState) }
    }

    /// Returns a bit mask of the elements of `all` that are in `asked`.
    private static func mask<Question: Equatable>(_ asked: [Question], _ all: [Question]) -> UInt64 {
        var mask: UInt64 = 0
        for (place, question) in all.enumerated() where asked.contains(question) {
            mask |= 1 << UInt64(place)
        }
        return mask
    }

    private func seen(
        _ index: Int,
        _ position: Int,
        _ lie: Move.FalseReport?,
        _ clusterState: AbstractCluster
    ) -> NodeState {
        guard let lie, lie.target == position else {
            return clusterState[index]
        }
        return self.rules.appearances(of: index, in: clusterState)[lie.appearance].state
    }
}

extension PropertyRules {
    /// Checks the invariants on the true cluster state before an action is sent, regardless of what the run observed.
    func truthFindings(
        _ act: Action,
        _ machine: RunMachine,
        _ rules: ClusterModel,
        _ clusterState: AbstractCluster
    ) -> [Finding] {
        let reports = rules.kinds.indices.map { index in
            ProbeReport(
                target: rules.name(index),
                facts: rules.observedFacts(of: index, clusterState[index], clusterState)
            )
        }
        return self.truthFindings(act, machine, seeing: reports) { rules.problem(in: clusterState) }
    }

    func truthFindings(
        _ act: Action,
        _ machine: RunMachine,
        seeing reports: [ProbeReport],
        problem: () -> String
    ) -> [Finding] {
        self.nevers.filter { $0.isAboutTruth && self.places.steps(act.step).contains($0.step) }.compactMap { never in
            switch machine.verdict(on: never.condition, seeing: reports) {
            case .holds: nil
            case .fails:
                Finding(
                    property: never.property,
                    text: "the condition was false in the actual cluster: \(problem())"
                )
            case .unknown(let reason): Finding(property: never.property, text: "the condition is unknown: \(reason)")
            }
        }
    }
}
