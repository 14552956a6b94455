// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunPlan
package import RunVocabulary
import RunbookSource

/// A simulated cluster with elections, start times, replica catch-up and faults.
///
/// It is a value without a clock, and its driver advances the time. All random durations come from one generator, so
/// the same seed and the same inputs give the same behaviour.
package struct SimulatedCluster: Sendable {
    /// An event in the cluster, recorded for the timeline.
    ///
    /// The run does not see it.
    package struct Note: Hashable, Sendable {
        package var at: Instant
        package var text: String
        /// Data was lost or forked, or writes were stopped.
        package var isHarm: Bool
    }

    enum Change: Hashable, Sendable {
        case ensemble(Ensemble.Plan)
        case memberStarted(index: Int, life: Int)
        case hostStarted(index: Int, life: Int)
        case brokerStarted(index: Int, life: Int)
        case brokerCaughtUp(index: Int, life: Int)
        case sessionExpires(index: Int)
        case retentionCheck
    }

    enum Place: Hashable, Sendable {
        case member(Int)
        case broker(Int)
        case host(Int)
    }

    package private(set) var now = Instant(milliseconds: 0)
    package let inventory: Inventory
    let cluster: Scenario.Cluster
    let durations: Scenario.Durations
    var generator: SplitMix64
    var ensemble: Ensemble { didSet { self.revision += 1 } }
    var group: BrokerGroup { didSet { self.revision += 1 } }
    var hosts: [SimulatedProcess] { didSet { self.revision += 1 } }
    var declaredQuorums: [DeclaredQuorum] { didSet { self.revision += 1 } }
    /// A counter that changes whenever a probe result might change.
    private(set) var revision = 0
    var commandOverrides: [Scenario.CommandOverride]
    /// The positions of the entries of the scenario that have given a result.
    var usedEntries: Set<SourceSpan> = []
    /// How many commands each step has run on each target.
    var attempts: [CommandSite: Int] = [:]
    /// Whether the plan has cleanups, whose commands a scenario names `cleanup/STEP`.
    var hasCleanup = false
    let answers: [Scenario.Answer]
    let scripts: [Scenario.Script]
    let controllerSeats: [(place: Place, id: Int)]
    var retention = Retention()
    /// Whether controllers without the metadata log have elected a leader, who then truncates the others.
    var isMetadataForked = false
    /// Whether restored controllers have elected a leader among themselves.
    var isMetadataStale = false
    /// If false, a host that is started waits until its driver lets it run.
    var startsHostsAtOnce = true
    private(set) var queue = EventQueue<Change>()
    private var notes: [Note] = []

    /// Creates a cluster.
    ///
    /// The `cutOff` nodes start out partitioned, so the others lead and replicate without them.
    package init(_ scenario: Scenario, seed: UInt64, cutOff: [NodeName] = []) {
        self.inventory = scenario.cluster.inventory
        self.cluster = scenario.cluster
        self.durations = scenario.durations
        self.generator = SplitMix64(seed: seed)
        self.ensemble = Ensemble(scenario.cluster)
        self.group = BrokerGroup(scenario.cluster)
        self.hosts = scenario.cluster.hosts.map { SimulatedProcess($0.process == .up ? .up : .down) }
        self.declaredQuorums = DeclaredQuorum.all(in: scenario.cluster)
        self.commandOverrides = scenario.commandOverrides
        self.answers = scenario.answers
        self.scripts = scenario.scripts
        self.controllerSeats = ControllerQuorum.seats(in: scenario.cluster)
        self.cutLogs()
        for place in cutOff.compactMap({ self.place(of: $0) }) {
            self.change(place) { $0.isCut = true }
        }
        self.group.updateMetadata()
        self.ensemble.begin()
        self.settle()
        self.notes = []
    }

    // MARK: Time

    /// The time of the next scheduled change.
    package var nextMoment: Instant? {
        self.queue.nextMoment
    }

    /// Applies all changes that are due by `moment`.
    package mutating func advance(to moment: Instant) {
        while let next = self.queue.nextMoment, next <= moment, let due = self.queue.take() {
            self.now = max(self.now, due.moment)
            self.happen(due.event)
        }
        self.now = max(self.now, moment)
    }

    /// Removes and returns the notes since the last call, in order.
    package mutating func takeNotes() -> [Note] {
        defer { self.notes = [] }
        return self.notes
    }

    /// Removes and returns the scheduled changes, for a driver that controls their timing.
    mutating func takePlanned() -> [Change] {
        var changes: [Change] = []
        while let next = self.queue.take() {
            changes.append(next.event)
        }
        return changes
    }

    mutating func happen(_ change: Change) {
        switch change {
        case .memberStarted(let index, let life):
            if self.ensemble.members[index].process.life == life {
                self.ensemble.members[index].process.enter(.up)
                self.note("\(self.ensemble.members[index].name) is running")
            }
        case .hostStarted(let index, let life):
            if self.hosts[index].life == life {
                self.hosts[index].enter(.up)
                self.note("\(self.cluster.hosts[index].name) is running")
            }
        case .brokerStarted(let index, let life):
            if self.group.brokers[index].process.life == life {
                self.finishStart(ofBroker: index)
            }
        case .brokerCaughtUp(let index, let life):
            if self.group.brokers[index].process.life == life {
                self.group.brokers[index].catchingUp = nil
                if self.missingQuorum == nil, self.group.catchUp(index) {
                    self.note("\(self.group.brokers[index].name) has caught up: \(self.replicationText)")
                }
            }
        case .sessionExpires(let index): self.group.brokers[index].hasStaleSession = false
        case .retentionCheck: self.checkRetention()
        case .ensemble(let plan):
            var (notes, harms): ([String], [String]) = ([], [])
            switch plan {
            case .election(let round): self.ensemble.elect(round: round, &notes, &harms)
            case .join(let index, let life, let term):
                self.ensemble.join(index, life: life, term: term, &notes, &harms)
            }
            self.record(notes, harms)
        }
        self.settle()
    }

    // MARK: Consequences

    mutating func plan(_ change: Change, after length: DurationDistribution) {
        self.queue.add(change, at: self.now + self.generator.length(in: length))
    }

    mutating func note(_ text: String) {
        self.notes.append(Note(at: self.now, text: text, isHarm: false))
    }

    /// Applies the consequences of changed processes and connections.
    mutating func settle() {
        var notes: [String] = []
        for plan in self.ensemble.settle(&notes) {
            self.plan(.ensemble(plan), after: self.durations.election)
        }
        self.record(notes, [])
        self.settleControllers()
        self.settleRestoredControllers()
        self.settleDeclaredQuorums()
        self.settleBrokers()
        self.planRetentionCheck()
    }

    mutating func record(_ notes: [String], _ harms: [String]) {
        self.notes += notes.map { Note(at: self.now, text: $0, isHarm: false) }
        self.notes += harms.map { Note(at: self.now, text: $0, isHarm: true) }
    }

    // MARK: Processes

    func place(of node: NodeName) -> Place? {
        if let index = self.ensemble.members.firstIndex(where: { $0.name == node }) {
            return .member(index)
        }
        if let index = self.group.brokers.firstIndex(where: { $0.name == node }) {
            return .broker(index)
        }
        return self.cluster.hosts.firstIndex { $0.name == node }.map { .host($0) }
    }

    func process(at place: Place) -> SimulatedProcess {
        switch place {
        case .member(let index): self.ensemble.members[index].process
        case .broker(let index): self.group.brokers[index].process
        case .host(let index): self.hosts[index]
        }
    }

    func isCut(_ node: NodeName) -> Bool {
        self.place(of: node).map { self.process(at: $0).isCut } ?? false
    }

    mutating func change(_ place: Place, _ body: (inout SimulatedProcess) -> Void) {
        switch place {
        case .member(let index): body(&self.ensemble.members[index].process)
        case .broker(let index): body(&self.group.brokers[index].process)
        case .host(let index): body(&self.hosts[index])
        }
    }

    mutating func start(_ place: Place) {
        guard self.process(at: place).phase == .down else {
            return
        }
        self.change(place) { $0.enter(.starting) }
        let life = self.process(at: place).life
        switch place {
        case .member(let index):
            self.plan(.memberStarted(index: index, life: life), after: self.durations.startMember)
        case .broker(let index): self.beginStart(ofBroker: index)
        case .host(let index) where self.startsHostsAtOnce && self.isQuorumMember(host: index):
            self.plan(.hostStarted(index: index, life: life), after: self.durations.startMember)
        // The model knows nothing about this service, so only its command takes time.
        case .host where self.startsHostsAtOnce: self.change(place) { $0.enter(.up) }
        case .host: break
        }
    }

    mutating func stop(_ place: Place) {
        self.change(place) { $0.enter(.down) }
        if case .broker(let index) = place {
            self.group.brokers[index].blockedThreads = 0
        }
    }

    mutating func wipe(_ place: Place) {
        self.stop(place)
        self.change(place) { $0.wasWiped = true }
        switch place {
        case .member(let index): self.ensemble.members[index].tree = nil
        case .broker(let index):
            self.group.empty(index)
            self.group.brokers[index].isDiskEmpty = true
            self.group.brokers[index].isDiskFull = false
        case .host: break
        }
        if self.controllers.voter(at: place) != nil {
            self.change(place) { $0.hasLostLog = true }
        }
    }

    // MARK: Faults

    package mutating func inject(_ kind: Scenario.FaultKind, _ nodes: [NodeName]) {
        for place in nodes.compactMap({ self.place(of: $0) }) {
            if case .broker(let index) = place, kind == .kill || kind == .wipe {
                self.leaveSession(ofBroker: index)
            }
            switch kind {
            case .kill: self.stop(place)
            case .wipe: self.wipe(place)
            case .cut: self.change(place) { $0.isCut = true }
            case .hang: self.change(place) { $0.isFrozen = $0.phase == .up }
            case .heal:
                self.change(place) {
                    $0.isCut = false
                    $0.isFrozen = false
                    $0.isIsolated = false
                }
            case .start: self.start(place)
            case .isolate: self.change(place) { $0.isIsolated = true }
            case .fillDisk:
                if case .broker(let index) = place {
                    self.group.brokers[index].isDiskFull = true
                }
            case .failDirectory:
                if case .broker(let index) = place {
                    self.group.failDirectory(of: index)
                }
            }
        }
        self.settle()
    }
}

extension Scenario.Cluster {
    /// The configuration that such a cluster would have.
    package var inventory: Inventory {
        let members = self.members.enumerated().map { index, member in
            var node = Node(name: member.name, host: member.name.text, roles: [RoleTraits.zookeeper.name])
            node.id = index + 1
            node.isVoter = member.isVoter
            node.datacenter = member.datacenter
            node.ports = ["client": 2181, "admin": 8080]
            node.dataDir = "/var/lib/zookeeper"
            node.monitor = RoleTraits.zookeeper.monitor?.probe
            return node
        }
        let controllerMonitor: ProbeSpecification =
            self.plantedDefects.contains(.monitorsControllerPort) ? .tcp(port: "controller") : .kafka(ask: [.quorum])
        let brokers = self.brokers.enumerated().map { index, broker in
            var node = Node(name: broker.name, host: broker.name.text, roles: [RoleTraits.kafkaBroker.name])
            node.id = index + 1
            node.datacenter = broker.datacenter
            node.ports = ["broker": 9092]
            node.dataDir = "/var/lib/kafka"
            node.monitor = RoleTraits.kafkaBroker.monitor?.probe
            if broker.isController, !self.plantedDefects.contains(.omitsCombinedControllers) {
                node.roles.append(ControllerQuorum.role)
                node.ports["controller"] = 9093
                node.monitors = [
                    NodeMonitor(name: "broker", probe: .tcp(port: "broker")),
                    NodeMonitor(name: "controller", probe: controllerMonitor),
                ]
            }
            return node
        }
        let seats = ControllerQuorum.seats(in: self)
        let hosts = self.hosts.enumerated().map { index, host in
            var node = Node(name: host.name, host: host.name.text, roles: host.roles)
            node.datacenter = host.datacenter
            node.isVoter = host.isVoter
            node.dataDir = "/var/lib/\(host.roles.first ?? host.name.text)"
            if let seat = seats.first(where: { $0.place == .host(index) }) {
                node.id = seat.id
                node.ports = ["controller": 9093]
                node.dataDir = "/var/lib/kafka"
                node.monitor = controllerMonitor
            }
            return node
        }
        let others = hosts.enumerated().map { $1.configuredIfRetired(id: members.count + $0 + 1) }
        var services = [RoleTraits.zookeeper, .kafkaBroker].compactMap(\.service)
        for service in self.hosts.compactMap(\.service) + self.roles.compactMap(\.service) + self.derivedServices
        where !services.contains(service) {
            services.append(service)
        }
        var inventory = Inventory(
            clusterName: self.name,
            clusterID: self.id,
            nodes: (members + brokers + others).map { $0.configured(by: self.attributes[$0.name] ?? .init()) },
            services: services.map { service in
                let verbs = ServiceVerb.allCases.map { ($0.rawValue, ["systemctl", $0.rawValue, service]) }
                return Service(name: service, commands: Dictionary(uniqueKeysWithValues: verbs))
            }
        )
        inventory.originals = self.originals
        inventory.roles = self.roles.isEmpty ? nil : self.roles
        return inventory
    }
}
