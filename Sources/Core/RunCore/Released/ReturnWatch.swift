// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunPlan
import RunVocabulary

/// Probes the nodes that a run has restarted, until each is seen back or its time is up.
///
/// ```
///     watched ──seen serving, after an outage or the settling time──▶ back
///        ├── serving all along, and a voter or a broker ──▶ unconfirmed ──an operator──▶ watched
///        └── its time is up ──▶ overdue ──a step needs it──▶ watched, for one more probe
/// ```
///
/// It runs beside the steps, so that a hold ends as soon as its node is back.
struct ReturnWatch: Hashable, Sendable {
    /// The answer to a step that needs some nodes back.
    enum Verdict: Hashable, Sendable {
        case back
        case pending
        case unconfirmed([NodeName])
        case missing(reason: String)
    }

    fileprivate struct Sighting: Hashable, Sendable {
        enum State: Hashable, Sendable {
            case watched
            case unconfirmed
            case overdue
        }

        let since: Instant
        var until: Instant
        var state: State
        /// Whether the old process may be the one that answers.
        var needsOutage = false
        /// Whether its command has failed, and the runbook has gone on: then only the run's ending needs it back.
        var isTolerated = false
        /// Whether nothing needs it back, because it was not serving before either; seeing it only ends its hold.
        var isOptional = false
        /// Whether the open probe was sent after the command, and is about this node.
        var isAsked = false
        var problem = "it was not probed"
    }

    fileprivate enum Phase: Hashable, Sendable {
        case resting(until: Instant?)
        case observing(RequestID)
        /// The monitors have answered, and the brokers that serve are asked for their replicas.
        case askingBrokers(RequestID)
    }

    /// The shortest time that a node gets to come back; a longer `timeout` of its step applies instead.
    static let patience = Milliseconds.minutes(5)
    /// The time for which a command that returns early may leave the old process running.
    static let settlingTime = Milliseconds.seconds(15)
    fileprivate static let interval = Milliseconds.seconds(1)
    /// The interval once no outage is left to be seen, and the settling time is over.
    fileprivate static let slowInterval = Milliseconds.seconds(3)

    /// It has exactly the nodes that have an awaited ``FlaggedStop``.
    fileprivate var sightings: [NodeName: Sighting] = [:]
    fileprivate var phase = Phase.resting(until: nil)
    /// The restarted nodes that no monitor saw serving before, and no `verify` or `wait` afterwards.
    fileprivate(set) var unverified: Set<NodeName> = []
    /// Whether a verdict may have changed since the steps last handled an event.
    fileprivate var hasNews = false

    var wakeAt: Instant? {
        if case .resting(let moment) = self.phase, !self.watched.isEmpty { moment } else { nil }
    }

    fileprivate var watched: [NodeName] {
        self.sightings.filter { $0.value.state == .watched }.keys.sorted()
    }

    mutating func forget(_ node: NodeName) {
        self.hasNews = self.sightings.removeValue(forKey: node) != nil || self.hasNews
    }

    fileprivate mutating func end(_ node: NodeName, as state: Sighting.State) {
        self.sightings[node]?.state = state
        self.hasNews = true
    }
}

// MARK: - Watching

extension RunContext {
    private var watch: ReturnWatch {
        _read { yield self.third.returns?.value ?? ReturnWatch() }
        _modify {
            var watch = self.third.returns.take()?.value ?? ReturnWatch()
            defer { self.third.returns = CopyOnWriteBox(watch) }
            yield &watch
        }
    }

    /// Begins to watch a node; `lane` is `nil` if its command did not succeed.
    mutating func expectReturn(of node: NodeName, after lane: TargetCommandMachine?, of step: StepMachine) {
        let now = self.now
        guard let lane else {
            self.watch.sightings[node] = .init(since: now, until: now, state: .overdue, isTolerated: true)
            return
        }
        let act = lane.lastAct?.value
        let time = max(act?.timeout ?? .zero, ReturnWatch.patience)
        var sighting = ReturnWatch.Sighting(since: now, until: now + time, state: .watched)
        sighting.needsOutage =
            lane.report?.value.servingBefore?.contains(node) == true && step.planned.acting?.verify == nil
            && act?.awaitsNewProcess(in: self.inventory) != true
        self.watch.sightings[node] = sighting
        self.watch.unverified.remove(node)
    }

    mutating func expectReturn(ofInherited node: NodeName) {
        let now = self.now
        self.watch.sightings[node] = .init(since: now, until: now + ReturnWatch.settlingTime, state: .watched)
    }

    mutating func watchWithoutWaiting(for node: NodeName) {
        let now = self.now
        self.watch.sightings[node] = .init(
            since: now,
            until: now + ReturnWatch.patience,
            state: .watched,
            isTolerated: true,
            isOptional: true
        )
    }

    mutating func noteUnverified(_ node: NodeName) {
        self.watch.unverified.insert(node)
    }

    /// Records that the author's `wait` has passed for these nodes.
    mutating func trustWait(for nodes: [NodeName]) {
        for node in self.third.returns == nil ? [] : nodes {
            self.watch.unverified.remove(node)
            self.seeBack(node, byMonitor: false)
        }
    }

    /// Records an operator's word that the nodes which served all along have restarted.
    mutating func confirmRestarts() {
        let now = self.now
        for (node, sighting) in self.watch.sightings where sighting.state == .unconfirmed {
            self.watch.sightings[node] = .init(since: now, until: now + ReturnWatch.patience, state: .watched)
        }
    }

    /// Stops watching, because an operator has cancelled the run.
    mutating func abandonReturns(by person: PersonName) {
        for node in self.watch.watched {
            self.watch.sightings[node]?.problem = "\(person) cancelled the wait"
            self.watch.end(node, as: .overdue)
        }
    }

    /// Takes the answer to the watch's probe from an event.
    mutating func watchReturns(_ event: RunEvent) {
        switch (event, self.watch.phase) {
        case (.resumed, _): self.watch.phase = .resting(until: nil)
        case (.observed(let answered, let reports, _), .observing(let request)) where answered == request:
            self.discardAnswer(to: request)
            self.judge(monitors: reports)
        case (.probed(let answered, let reports, _), .askingBrokers(let request)) where answered == request:
            self.judge(brokers: reports)
        default: break
        }
    }

    /// Sends the next probe if it is due.
    mutating func probeReturns() {
        guard case .resting(let moment) = self.watch.phase, moment ?? self.now <= self.now,
            case let nodes = self.watch.watched, !nodes.isEmpty
        else {
            return
        }
        let request = self.nextRequest()
        self.watch.phase = .observing(request)
        for node in nodes {
            self.watch.sightings[node]?.isAsked = true
        }
        self.ask(for: .observe(request, nodes: nodes))
    }

    /// Returns `true` once after each change that a waiting step must see.
    mutating func takeReturnNews() -> Bool {
        guard self.third.returns?.value.hasNews == true else {
            return false
        }
        self.watch.hasNews = false
        return true
    }

    private mutating func judge(monitors reports: [ProbeReport]) {
        var brokers: [NodeName] = []
        for report in reports {
            guard let name = report.target, let node = self.inventory[name],
                let sighting = self.watch.sightings[name], sighting.isAsked, sighting.state == .watched
            else {
                continue
            }
            let serving = report.facts["serving"]
            if serving != .bool(true) {
                // A probe that got no answer does not show that the process has ended.
                self.watch.sightings[name]?.needsOutage = sighting.needsOutage && serving != .bool(false)
                let problem = report.facts["problem"]?.text ?? ""
                self.keepWaiting(for: name, because: problem.isEmpty ? "it is not serving" : problem)
            } else if sighting.needsOutage, self.now < sighting.since + ReturnWatch.settlingTime {
                self.watch.sightings[name]?.problem = "the old process may still be serving"
            } else if sighting.needsOutage, node.has(.kafkaBroker) || !self.inventory.quorums(of: node).isEmpty {
                self.watch.end(name, as: .unconfirmed)
            } else if node.has(.kafkaBroker) {
                brokers.append(name)
            } else {
                self.seeBack(name, byMonitor: true)
            }
        }
        guard !brokers.isEmpty else {
            return self.rest()
        }
        let request = self.nextRequest()
        self.watch.phase = .askingBrokers(request)
        let order = ProbeRequest(question: .kafka([.metadata, .replication]), targets: brokers, timeout: .seconds(10))
        self.ask(for: .probe(request, order))
    }

    private mutating func judge(brokers reports: [ProbeReport]) {
        for report in reports {
            guard let name = report.target, let sighting = self.watch.sightings[name], sighting.isAsked else {
                continue
            }
            let speaksKafka = self.inventory[name]?.allMonitors.contains {
                if case .kafka = $0.probe { true } else { false }
            }
            switch (report.facts["serving"], report.facts["lagging_replicas"]) {
            case (.bool(true), .int(0)): self.seeBack(name, byMonitor: true)
            case (.bool(true), .int(let count)):
                self.keepWaiting(for: name, because: "replicas out of sync: \(count)")
            case (.bool(false), _) where report.facts["cluster_id"] != nil:
                self.keepWaiting(for: name, because: "the cluster does not list it")
            // Without a kafka monitor, the configuration may lack the credentials to read its replicas.
            case _ where speaksKafka == false && self.now >= sighting.until:
                self.seeBack(name, byMonitor: true)
                self.noteUnverified(name)
            default: self.keepWaiting(for: name, because: "its replicas cannot be read")
            }
        }
        self.rest()
    }

    private mutating func keepWaiting(for node: NodeName, because problem: String) {
        self.watch.sightings[node]?.problem = String(problem.prefix(200))
        if let sighting = self.watch.sightings[node], self.now >= sighting.until {
            self.watch.end(node, as: .overdue)
        }
    }

    private mutating func rest() {
        let now = self.now
        let isEarly = self.watch.sightings.values.contains { now < $0.since + ReturnWatch.settlingTime }
        let next = self.watch.watched.isEmpty ? nil : now + (isEarly ? ReturnWatch.interval : ReturnWatch.slowInterval)
        self.watch.phase = .resting(until: next)
    }
}

// MARK: - Waiting

extension RunContext {
    /// Returns the restarted nodes that must be back before a step takes a target down: those with one of its roles.
    func awaitedPeers(of target: NodeName?, _ step: StepMachine) -> [NodeName] {
        guard let watch = self.third.returns?.value, !watch.sightings.isEmpty,
            step.planned.effect(on: target, self)?.takesDown == true
        else {
            return []
        }
        let affected = self.nodes(affectedOn: target, by: step)
        // A node that is already out costs no more capacity, and two missing ones must not block each other's repair.
        let serving = affected.filter { !self.ledger[$0].isKeptDown && watch.sightings[$0] == nil }
        let roles = Set(serving.flatMap { self.inventory[$0]?.roles ?? [] })
        return watch.sightings.filter { node, sighting in
            !sighting.isTolerated && !affected.contains(node)
                && !roles.isDisjoint(with: self.inventory[node]?.roles ?? [])
        }.keys.sorted()
    }

    /// All nodes that the run has meant to start and has not seen back.
    var awaitedNodes: [NodeName] {
        self.third.returns?.value.sightings.filter { !$0.value.isOptional }.keys.sorted() ?? []
    }

    /// Gives the overdue nodes among these one more probe.
    mutating func probeAgain(_ nodes: [NodeName]) {
        for node in nodes where self.watch.sightings[node]?.state == .overdue {
            self.watch.sightings[node]?.state = .watched
            self.watch.sightings[node]?.isAsked = false
        }
    }

    func verdict(onReturnOf nodes: [NodeName]) -> ReturnWatch.Verdict {
        let sightings = nodes.compactMap { node in self.watch.sightings[node].map { (node: node, sighting: $0) } }
        guard !sightings.contains(where: { $0.sighting.state == .watched }) else {
            return .pending
        }
        let overdue = sightings.filter { $0.sighting.state == .overdue }
        guard let (node, sighting) = overdue.first else {
            return sightings.isEmpty ? .back : .unconfirmed(sightings.map(\.node))
        }
        let others = overdue.dropFirst().map(\.node)
        let age = self.now.elapsed(since: sighting.since).rounded
        return .missing(
            reason: "\(node) was not seen back within \(age) (\(sighting.problem))"
                + (others.isEmpty ? "" : "; also missing: \(others.abbreviatedList)")
        )
    }

    /// Whether the run's ending must wait for nodes, which it has then probed again if they could still change it.
    mutating func beginsLastWait(after outcome: RunOutcome) -> Bool {
        let nodes = self.awaitedNodes
        guard !nodes.isEmpty, outcome != .cancelled || self.isRollingBack else {
            return false
        }
        if outcome.isEarly {
            // The report of a failure must not wait for long.
            let end = self.now + ReturnWatch.settlingTime
            for (node, sighting) in self.watch.sightings {
                self.watch.sightings[node]?.until = min(sighting.until, end)
            }
        } else {
            self.probeAgain(nodes)
        }
        return self.verdict(onReturnOf: nodes) == .pending
    }

    /// Ends the watch of a run that would succeed, and returns the reason that it must not.
    mutating func closeReturns() -> String? {
        for (node, sighting) in self.third.returns?.value.sightings.sorted(by: { $0.key < $1.key }) ?? []
        where sighting.state == .unconfirmed || sighting.isOptional {
            self.seeBack(node, byMonitor: true)
            self.noteUnverified(node)
        }
        if case .missing(let reason) = self.verdict(onReturnOf: self.awaitedNodes) {
            return reason
        }
        return nil
    }
}
