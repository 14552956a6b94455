// Selfheal
// SPDX-License-Identifier: Apache-2.0

package import RunActions
package import RunCore
package import RunPlan
package import RunVocabulary

/// The engine's list of who has taken each node out of service, and which commands have changed it lately.
///
/// Operators and the journals of runs write it. The guard rails, the monitors and the console read it. A run claims a
/// node with the command that takes it down, and gives it up when it has seen the node back.
package struct NodeClaims: Sendable {
    /// The reason that an operator's request changes nothing.
    package struct Refusal: Error, Hashable, Sendable {
        package let text: String
    }

    /// One announced action.
    package struct Ticket: Sendable {
        let act: Action
        let nodes: [Node]
        /// The nodes that other actions were taking down when this one was announced.
        let inProgress: Set<NodeName>
        /// Those nodes, and the nodes that were stopped a moment before.
        let absent: Set<NodeName>
        /// The change that was counted for it, and the time of the target's previous change.
        fileprivate(set) var counted: (target: NodeName, at: Instant, previous: LastChange?)?

        /// Returns a ticket for the rules that need no probes, which does not announce the action.
        static func unannounced(_ act: Action) -> Self {
            Self(act: act, nodes: [], inProgress: [], absent: [])
        }
    }

    private struct Claim: Sendable {
        /// The run's hold, without nodes, and with the time at which it claimed this one.
        let hold: Hold
        let identity: String?
        /// The ``RunBinding/forcedAt`` of its run.
        let forcedAt: Instant?
    }

    /// The limits on stored holds, which must fit in one value of the store.
    package static let holdLimit = 200
    package static let nodeLimit = 10_000
    /// A hold that brings the number of held nodes above this does not follow a rename.
    private static let identityLimit = 2_000
    /// A stopped node may keep answering for a moment, so it counts as absent for this long whatever it answers.
    private static let stopMemory = Milliseconds.seconds(10)

    /// The holds of operators and of ended runs, oldest first; only they are stored.
    ///
    /// No two active ones share a node, and each has a node or a runbook.
    package private(set) var stored: [Hold]
    /// The nodes that ended runs have left drained, oldest first; they are stored apart, and no two share a node.
    package internal(set) var drains: [Hold]
    /// The unfinished commands that drain or return one of those nodes; they follow from the journals.
    var trafficChanges: [RunID: [Action]] = [:]
    /// The unfinished runs that have each node down, or are about to take it down, in the order of their claims.
    ///
    /// They follow from the journals. No list is empty, and none has a run twice.
    private var claims: [NodeName: [Claim]] = [:]
    /// The unfinished starts of nodes that have no monitor and were stopped on purpose; they follow from the journals.
    private var starts: [RunID: [EffectID: NodeName]] = [:]
    /// The run whose hold has paused each run, until that run continues or ends.
    private var waiting: [RunID: RunID] = [:]
    /// The number of announced and unfinished actions that take each node down, which is never zero.
    private var inProgress: [NodeName: Int] = [:]
    /// The time at which each node was stopped, until it is started or ``stopMemory`` has passed.
    private var stopped: [NodeName: Instant] = [:]
    /// Each target's last change that was admitted and may have been sent; it follows from the journals.
    package private(set) var lastChanges: [NodeName: LastChange] = [:]
    /// The configured nodes, whose names all holds and claims have; `nil` if they are not known.
    private var inventory: Inventory?

    package init(stored: [Hold] = [], drains: [Hold] = []) {
        (self.stored, self.drains) = (stored, drains)
    }

    // MARK: Reading

    /// Returns the holds that have an effect, oldest first; an active hold hides a lapsed one on the same node.
    package func holds(at moment: Instant) -> [Hold] {
        var running: [RunID?: Hold] = [:]
        for (node, claims) in self.claims {
            for claim in claims {
                running[claim.hold.run, default: claim.hold].nodes.insert(node)
                running[claim.hold.run]?.claimTimes?[node.text] = claim.hold.since
                if let since = running[claim.hold.run]?.since, claim.hold.since < since {
                    running[claim.hold.run]?.since = claim.hold.since
                }
            }
        }
        let active =
            self.stored.filter { $0.isActive(at: moment) } + running.values.sorted { $0.run ?? "" < $1.run ?? "" }
        let lapsed = self.stored.filter { !$0.isActive(at: moment) }.map { hold in
            var hold = hold
            hold.nodes = active.reduce(hold.nodes) { $0.subtracting($1.nodes) }
            return hold
        }
        return (active + lapsed.filter { !$0.nodes.isEmpty }).sorted { $0.since < $1.since }
    }

    /// Returns the holds on one node that a run must consider, the active ones first.
    ///
    /// If two runs claim a node, the later one waits, unless it has overridden the earlier one's hold.
    func holds(on node: NodeName, for binding: RunBinding, at moment: Instant) -> [Hold] {
        let name = self.name(of: node, in: binding)
        var claims = self.claims[name] ?? []
        if let own = claims.firstIndex(where: { $0.hold.run == binding.run }) {
            let since = claims[own].hold.since
            claims = claims[..<own] + claims[(own + 1)...].filter { $0.forcedAt.map { since <= $0 } ?? false }
        }
        let stored = self.stored.filter { $0.nodes.contains(name) }
        return stored.filter { $0.isActive(at: moment) } + claims.map(\.hold)
            + stored.filter { !$0.isActive(at: moment) }
    }

    /// Returns the time at which a run has claimed a node, or `nil` if it has no claim on it.
    func claimTime(of node: NodeName, by binding: RunBinding) -> Instant? {
        self.claims[self.name(of: node, in: binding)]?.first { $0.hold.run == binding.run }?.hold.since
    }

    // MARK: Names

    /// Takes the configured nodes, and moves the holds on a node that is gone to the one node with its identity.
    package mutating func adopt(_ inventory: Inventory) {
        self.inventory = inventory
        (self.stored, self.drains) = (self.stored.map(self.renaming), self.drains.map(self.renaming))
        for (old, claims) in self.claims {
            if let new = self.successor(of: old, claims.first?.identity) {
                self.claims[old] = nil
                self.claims[new, default: []] += claims
            }
        }
    }

    private func renaming(_ hold: Hold) -> Hold {
        var hold = hold
        for (old, identity) in hold.identities ?? [:] where hold.nodes.contains(NodeName(old)) {
            if let new = self.successor(of: NodeName(old), identity) {
                hold.nodes.remove(NodeName(old))
                hold.nodes.insert(new)
                hold.identities?[old] = nil
                hold.identities?[new.text] = identity
            }
        }
        return hold
    }

    /// Keeps the runbooks of a renamed cluster silenced.
    package mutating func moveSilences(from former: String, to cluster: String) {
        for index in self.stored.indices where self.stored[index].cluster == former {
            self.stored[index].cluster = cluster
        }
    }

    private func successor(of name: NodeName, _ identity: @autoclosure () -> String?) -> NodeName? {
        guard let inventory = self.inventory, inventory[name] == nil, let identity = identity() else {
            return nil
        }
        let same = inventory.nodes.filter { $0.identity == identity }
        return same.count == 1 ? same[0].name : nil
    }

    /// Returns the present name of a node of a run, which keeps the inventory that it started with.
    func name(of node: NodeName, in binding: RunBinding) -> NodeName {
        self.successor(of: node, binding.inventory[node]?.identity) ?? node
    }

    func identifying(_ hold: Hold) -> Hold {
        var hold = hold
        if self.stored.reduce(hold.nodes.count, { $0 + $1.nodes.count }) <= Self.identityLimit {
            let identities = hold.nodes.compactMap { name in self.inventory?[name].map { (name.text, $0.identity) } }
            hold.identities = identities.isEmpty ? nil : Dictionary(uniqueKeysWithValues: identities)
        }
        return hold
    }

    // MARK: Operators

    /// Places an operator's hold, which replaces their own earlier one and any that has lapsed.
    package mutating func place(_ requested: Hold) throws(Refusal) {
        let hold = self.identifying(requested)
        let now = hold.since
        for other in self.stored where other.by != hold.by && other.isActive(at: now) {
            let shared = other.nodes.intersection(hold.nodes).min()
            if shared != nil || hold.runbook != nil && (other.runbook, other.cluster) == (hold.runbook, hold.cluster) {
                throw Refusal(text: "\(other.text(for: shared, at: now)); end that maintenance first")
            }
        }
        var stored = self.stored(without: hold.nodes) + [hold]
        stored.removeAll { other in
            let isReplaced = other != hold && (other.runbook, other.cluster) == (hold.runbook, hold.cluster)
            return other.runbook != nil && (isReplaced || !other.isActive(at: now))
        }
        guard Self.fits(stored) else {
            throw Refusal(
                text: "the limit is \(Self.holdLimit) holds on \(Self.nodeLimit) nodes; see 'selfheal maintenance list'"
            )
        }
        self.stored = stored
    }

    /// Releases nodes from the holds of operators and of ended runs, and returns what has ended.
    package mutating func release(_ nodes: Set<NodeName>, at moment: Instant) throws(Refusal) -> [Hold] {
        // A run's claim hides an operator's expired hold, which still keeps that run from starting the node.
        let hidden = self.stored.filter { $0.run == nil && !$0.isActive(at: moment) }.map { hold in
            var hold = hold
            hold.nodes = hold.nodes.filter { self.claims[$0] != nil }
            return hold
        }
        // The end of an operator's maintenance does not say that the node is back in its load balancer.
        let maintained = self.stored.filter { $0.isActive(at: moment) }.flatMap(\.nodes)
        let returned = self.endDrains(of: nodes.subtracting(maintained), before: moment)
        let ended =
            returned
            + (self.holds(at: moment) + hidden).compactMap { hold -> Hold? in
                var hold = hold
                hold.nodes.formIntersection(nodes)
                return hold.nodes.isEmpty ? nil : hold
            }
        guard let first = ended.first else {
            throw Refusal(text: "there is no hold on \(nodes.sorted().abbreviatedList)")
        }
        if let run = first.run, ended.allSatisfy({ $0.until == nil }) {
            throw Refusal(
                text: "\(first.text(at: moment)); wait for its end, or cancel it with 'selfheal cancel \(run)'"
            )
        }
        self.stored = self.stored(without: nodes)
        return ended.filter { $0.until != nil }
    }

    /// Ends the silence of a runbook in one cluster, or all its silences for `nil`, and returns what has ended.
    package mutating func release(runbook: String, in cluster: String?, at moment: Instant) throws(Refusal) -> [Hold] {
        let ended = self.stored.filter {
            $0.runbook == runbook && $0.isActive(at: moment) && (cluster == nil || $0.cluster == cluster)
        }
        guard !ended.isEmpty else {
            throw Refusal(text: "'\(runbook)' is not silenced\(cluster.map { " in cluster \($0) alone" } ?? "")")
        }
        self.stored.removeAll(where: ended.contains)
        return ended
    }

    /// Removes the lapsed holds from nodes that are back in service.
    package mutating func forgetLapsedHolds(on nodes: Set<NodeName>, at moment: Instant) {
        self.stored = self.stored(without: nodes) { !$0.isActive(at: moment) }
    }

    // MARK: Runs

    /// Whether this event of a run, or one of its effects, changes the records.
    package func isAffected(by event: RunEvent, causing effects: [RunEffect], of binding: RunBinding) -> Bool {
        if case .started = event, binding.retry != nil {
            return true
        }
        if case .ended(let effect, _, _) = event, self.starts[binding.run]?[effect] != nil {
            return true
        }
        return self.concernsDrains(effects, of: binding)
            || effects.contains { effect in
                switch effect {
                case .act(let act), .inquire(let act): self.unmonitoredNode(startedBy: act, in: binding) != nil
                case .note(.tookDown), .note(.returned): true
                case .note(.unpaused): self.waiting[binding.run] != nil
                case .finish: self.waiting[binding.run] != nil || !self.nodes(claimedBy: binding.run).isEmpty
                default: false
                }
            }
    }

    /// Follows a run's journal.
    package mutating func follow(_ event: RunEvent, causing effects: [RunEffect], of binding: RunBinding) {
        if case .started = event, let earlier = binding.retry?.run {
            // The lapsed hold stays stored, so that the takeover can be derived again after a crash.
            for node in self.stored.filter({ $0.run == earlier }).flatMap(\.nodes) {
                self.claim(node, for: binding, at: event.moment)
            }
        }
        if case .ended(let effect, let report, let moment) = event {
            self.endStart(effect, of: binding.run, with: report, at: moment)
        }
        var stopped: [NodeName] = []
        for effect in effects {
            self.followDrains(effect, of: binding, at: event.moment)
            switch effect {
            case .act(let act), .inquire(let act):
                if let node = self.unmonitoredNode(startedBy: act, in: binding) {
                    self.starts[binding.run, default: [:]][act.effect] = node
                }
            case .note(.summary(let summary)):
                stopped = summary.retired.map { self.name(of: $0, in: binding) }
            case .note(.tookDown(let node, _)):
                // A mirror that is stopped once more stays idle.
                if !binding.isStandby(node)
                    || !self.stored.contains(where: { $0.isStandby == true && $0.nodes.contains(node) })
                {
                    self.claim(node, for: binding, at: event.moment)
                }
            case .note(.returned(let node)):
                let name = self.name(of: node, in: binding)
                if let earlier = binding.retry?.run {
                    // A command that was not sent leaves the node as the earlier run did.
                    if case .ended(_, let report, _) = event, report.wasNeverSent,
                        self.stored.contains(where: { $0.run == earlier && $0.nodes.contains(name) })
                    {
                        continue
                    }
                    self.stored = self.stored(without: [name]) { $0.run == earlier }
                }
                self.withdrawClaim(of: binding.run, on: name)
            case .note(.unpaused): self.waiting[binding.run] = nil
            case .finish(let outcome, _):
                // A retry holds the mirror that the earlier run has stopped.
                let standby = binding.inventory.nodes.map(\.name).filter {
                    binding.isStandby($0) && (!outcome.isEarly || stopped.contains($0))
                }
                self.lapse(binding.run, at: event.moment, intending: stopped + standby, standby: standby)
            default: break
            }
        }
    }

    /// Returns the target of a start, if an earlier run has stopped it on purpose and no monitor can see it return.
    private func unmonitoredNode(startedBy act: Action, in binding: RunBinding) -> NodeName? {
        guard act.effectClass == .starts, let node = act.target, binding.inventory[node]?.allMonitors.isEmpty == true
        else {
            return nil
        }
        let name = self.name(of: node, in: binding)
        return self.stored.contains { $0.isIntended == true && $0.nodes.contains(name) } ? name : nil
    }

    private mutating func endStart(_ effect: EffectID, of run: RunID, with report: CommandReport, at moment: Instant) {
        guard let node = self.starts[run]?.removeValue(forKey: effect) else {
            return
        }
        self.starts = self.starts.filter { !$0.value.isEmpty }
        if report.ending == .exited(status: 0) {
            self.stored = self.stored(without: [node]) { $0.isIntended == true && $0.since <= moment }
        }
    }

    /// Takes the holds and claims that were read from the store, in which the journals come one after the other.
    package mutating func restore(from loaded: NodeClaims) {
        (self.stored, self.drains, self.trafficChanges) = (loaded.stored, loaded.drains, loaded.trafficChanges)
        self.claims = loaded.claims.mapValues { $0.sorted { $0.hold.since < $1.hold.since } }
        if let inventory = self.inventory {
            self.adopt(inventory)
        }
    }

    /// Ends the hold of a run that will start no more nodes, and means to leave the `stopped` ones down.
    package mutating func lapse(
        _ run: RunID,
        at moment: Instant,
        intending stopped: [NodeName] = [],
        standby: [NodeName] = []
    ) {
        self.waiting[run] = nil
        guard var hold = self.holds(at: moment).first(where: { $0.run == run && $0.until == nil }) else {
            return
        }
        for node in hold.nodes {
            self.withdrawClaim(of: run, on: node)
        }
        (hold.until, hold.claimTimes, hold.runDeadline) = (moment, nil, nil)
        hold.isIntended = hold.nodes.isSubset(of: stopped) ? true : nil
        hold.isStandby = hold.nodes.isSubset(of: standby) ? true : nil
        self.stored = self.stored(without: hold.nodes) { $0.run != nil } + [self.identifying(hold)]
        while !Self.fits(self.stored), let oldest = self.stored.firstIndex(where: { !$0.isActive(at: moment) }) {
            self.stored.remove(at: oldest)
        }
    }

    /// Records that a run pauses for another one's hold, and returns whether that one in turn waits for it.
    mutating func wait(_ run: RunID, for holder: RunID) -> Bool {
        self.waiting[run] = holder
        return sequence(first: holder) { [waiting] in waiting[$0] }.prefix(self.waiting.count + 1).contains(run)
    }

    private func nodes(claimedBy run: RunID) -> [NodeName] {
        self.claims.filter { $0.value.contains { $0.hold.run == run } }.map(\.key)
    }

    private mutating func claim(_ node: NodeName, for binding: RunBinding, at moment: Instant) {
        let name = self.name(of: node, in: binding)
        guard self.claims[name]?.contains(where: { $0.hold.run == binding.run }) != true else {
            return
        }
        var hold = Hold(nodes: [], by: binding.requestedBy, reason: binding.plan.runbook, since: moment, until: nil)
        hold.run = binding.run
        hold.claimTimes = [:]
        hold.runDeadline = binding.plan.deadline
        hold.isFullStop = binding.plan.assumptions?.fullStop == nil ? nil : true
        let claim = Claim(hold: hold, identity: binding.inventory[node]?.identity, forcedAt: binding.forcedAt)
        self.claims[name, default: []].append(claim)
    }

    private mutating func withdrawClaim(of run: RunID, on node: NodeName) {
        let rest = self.claims[node]?.filter { $0.hold.run != run } ?? []
        self.claims[node] = rest.isEmpty ? nil : rest
    }

    private func stored(without nodes: Set<NodeName>, where isChosen: (Hold) -> Bool = { _ in true }) -> [Hold] {
        self.stored.compactMap { hold in
            var hold = hold
            for node in isChosen(hold) ? hold.nodes.intersection(nodes) : [] {
                hold.nodes.remove(node)
                hold.identities?[node.text] = nil
            }
            return hold.nodes.isEmpty && hold.runbook == nil ? nil : hold
        }
    }

    static func fits(_ holds: [Hold]) -> Bool {
        holds.count <= self.holdLimit && holds.reduce(0) { $0 + $1.nodes.count } <= self.nodeLimit
    }

    // MARK: Commands

    /// Adds changes that were read from journals; adding the same changes twice has no effect.
    package mutating func add(_ changes: [NodeName: LastChange]) {
        self.lastChanges.merge(changes) { max($0, $1) }
    }

    /// Registers an action before its checks run, so that a concurrent action does not count on a node that this one takes down.
    package mutating func announce(_ act: Action, in inventory: Inventory, at moment: Instant) -> Ticket {
        self.stopped = self.stopped.filter { moment.elapsed(since: $0.value) < Self.stopMemory }
        let inProgress = Set(self.inProgress.keys)
        let nodes = act.changedNodes(in: inventory)
        for node in nodes where act.effectClass.takesDown {
            self.inProgress[node.name, default: 0] += 1
        }
        let together = act.affectsMachine || !act.dependents.isEmpty ? nodes.map(\.name) : []
        let absent = inProgress.union(self.stopped.keys).union(together)
        return Ticket(act: act, nodes: nodes, inProgress: inProgress, absent: absent)
    }

    mutating func count(_ ticket: inout Ticket, changing target: NodeName, by origin: Rules.Origin, at moment: Instant)
    {
        ticket.counted = (
            target, moment, self.lastChanges.updateValue(LastChange(at: moment, by: origin), forKey: target)
        )
    }

    mutating func close(_ ticket: Ticket, wasSent: Bool, at moment: Instant) {
        let effect = ticket.act.effectClass
        for node in ticket.nodes.map(\.name) {
            if effect.takesDown {
                let left = (self.inProgress[node] ?? 1) - 1
                self.inProgress[node] = left > 0 ? left : nil
            }
            if wasSent, effect == .starts {
                self.stopped[node] = nil
            } else if wasSent, effect.takesDown, effect != .restarts {
                self.stopped[node] = moment
            }
        }
        if !wasSent, let counted = ticket.counted, self.lastChanges[counted.target]?.at == counted.at {
            self.lastChanges[counted.target] = counted.previous
        }
    }
}
