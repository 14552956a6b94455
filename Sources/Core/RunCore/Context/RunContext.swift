// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunActions
import RunPlan
import RunVocabulary

/// The state that the machines of one run share: the binding, the known facts and the requested effects.
///
/// A step machine reads and requests only through the context, and never accesses another machine.
struct RunContext: Hashable, Sendable {
    let pinned: SharedBinding
    /// Whether reasons are as short as possible, because no one reads them.
    let isTerse: Bool
    /// The names of the iterations that have begun, by the prefix of their keys; empty if the run is terse.
    var iterationNames: [String: StepLabel.Iteration] = [:]
    /// The moment of the event being handled.
    var now = Instant(milliseconds: 0)
    var startedAt = Instant(milliseconds: 0)
    /// The scopes of the sequences around the step being handled, outermost first.
    var scopes: [Scope] = []
    /// The last failed step and its reason, which are `run.step` and `run.reason`.
    var failedStep = ""
    var reason = ""
    /// Whether the daemon has reported that the run's trigger has resolved, which is `run.trigger_resolved`.
    var isTriggerResolved = false
    /// Whether the current event is an operator's cancel, which is the only way to stop a called runbook during its
    /// undo.
    var isCancelling = false
    /// Whether expressions yield sealed references, which is true only in the copy that ``sealing`` returns.
    var isSealing = false
    /// Set only while a verifier's or simulator's event is handled.
    var guesser: Guesser?
    /// The actions that can be undone, in execution order.
    var undoable: [UndoEntry] = []
    /// Whether an operator has cancelled the run with an undo.
    var isRollingBack = false
    /// The causes for the list being handled.
    var rollbackCauses: RollbackCauses = []
    /// Set by a list that starts an undo, for the runbook that must complete the rollback.
    var hasBegunRollback = false
    /// The last ``UndoEntry/position``.
    var lastUndoPosition = 0
    /// Whether an operator has cancelled the run, which then no longer pauses before each command.
    var wasCancelled = false
    /// The steps whose cleanup did not succeed.
    var undoneCleanup: [StepKey] = []
    var ledger = NodeLedger()
    private var changeLog = CopyOnWriteBox(ChangeLog())
    /// Whether the work on each node is recorded; it is not in the proof of a runbook that never rolls back.
    var logsChanges = true
    /// `nil` in a proof and a dry run, which take a start for the node's return.
    var obligations: CopyOnWriteBox<Obligations>?
    /// Whether a change may have reached its target.
    var hasChanged = false
    /// The changes that follow from each step that has begun, until its first one is sent.
    var foreseenChanges: [StepKey: Set<Action.CertainChange>] = [:]
    /// The nodes that an operator lets the run change although they have left the inventory.
    var acceptedDepartures: Set<NodeName> = []
    /// The risks to data that an approver or an operator has accepted.
    var acceptedRisks: Set<DataRisk.ID> = []
    /// Whether an operator lets the run take out the last node of a role beside those that are left drained.
    var acceptsEarlierDrains = false
    /// The steps whose deletion has reached a node's data through a symbolic link.
    var linkedWipes: Set<StateID> = []
    /// The loops that had no elements, at most one for each step of the plan.
    var emptyLoops: [EmptyLoop] = []
    var remarks = CommandRemarks()
    /// The number of commands that a guard rail has refused, by which a loop notices one in any nested step.
    var guardRailRefusals = 0
    /// The number of changes that were sent, by which a loop notices one in any nested step.
    var changeCount = 0
    var failedHosts = FailedHosts()
    /// The steps that were reported as slow, each with whether a node was out of service.
    var slowSteps: [StateID: Bool] = [:]
    /// Whether the steps that are being stopped let their running changes end.
    var sparesChanges = false
    /// `nil` unless the run is paused.
    var pause: CopyOnWriteBox<PauseMachine>?
    /// Set only while the steps handle the end of a pause.
    var endedPause: CopyOnWriteBox<PauseMachine.Ending>?
    var grants: [CopyOnWriteBox<Grant>] = []
    /// `nil` unless the run is live or a retry.
    var work: CopyOnWriteBox<WorkLog>?
    /// `nil` unless this is a dry run.
    var dryRun: CopyOnWriteBox<DryRunState>?
    /// The actions that ended in doubt and are unresolved.
    ///
    /// An operator must resolve any that remain when the run ends.
    private(set) var leftInDoubt: [RunMachine.Doubt] = []
    /// The doubts for whose settlement a cleanup is waiting.
    var doubtsBeforeCleanup: [RunMachine.Doubt] = []
    /// The reason that a step's cleanup did not succeed, by the step's key.
    var cleanupProblems: [StepKey: String] = [:]
    /// Tracks pending probes and our own commands, to determine which facts are fresh.
    private var touched = FactFreshness()
    /// The observations by inventory index.
    ///
    /// Empty until the first one.
    private var observations: [Observation?] = []
    private(set) var selections: [ResolvedSelection] = []
    private var lastRequest = 0
    private var lastNotice = 0
    private var effects: [RunEffect] = []
    /// Computed when the first gate opens, because most runs have none.
    private var bindingDigest: String?

    init(binding: RunBinding, digest: String? = nil, isTerse: Bool = false) {
        self.pinned = SharedBinding(binding)
        self.isTerse = isTerse
        self.bindingDigest = digest
        self.work = binding.retry == nil ? nil : CopyOnWriteBox(WorkLog(of: binding))
    }

    var binding: RunBinding {
        self.pinned.binding
    }

    var changes: ChangeLog {
        _read { yield self.changeLog.value }
        _modify { yield &self.changeLog.value }
    }

    var plan: Plan {
        self.pinned.binding.plan
    }

    var inventory: Inventory {
        self.pinned.binding.inventory
    }

    func step(_ id: StateID) -> PlannedStep {
        self.pinned[id]
    }

    func isEmpty(_ region: RegionID) -> Bool {
        self.pinned.isEmpty(region)
    }

    // MARK: Doubt

    /// Records whether a step's last action on a target ended in doubt.
    mutating func leave(_ step: StepKey, on target: NodeName?, inDoubt reason: String?) {
        if !self.leftInDoubt.isEmpty {
            self.leftInDoubt.removeAll { $0.step == step && $0.target == target }
        }
        if let reason {
            self.leftInDoubt.append(RunMachine.Doubt(step: step, target: target, reason: reason))
        }
    }

    /// Clears the doubts, because a successful run has resolved or compensated for them.
    mutating func clearDoubts() {
        self.leftInDoubt = []
    }

    // MARK: Requesting effects

    mutating func ask(for effect: RunEffect) {
        switch effect {
        case .observe(let request, _): self.touched.ask(request, at: self.now)
        case .act(let act) where act.effectClass.isMutating: self.touched.act()
        default: break
        }
        self.add(effect)
    }

    /// Withdraws an effect that the current event requested, so that it is not executed.
    ///
    /// Returns whether it was pending.
    @discardableResult
    mutating func withdraw(_ effect: RunEffect) -> Bool {
        self.effects.lastIndex(of: effect).map { self.effects.remove(at: $0) } != nil
    }

    mutating func note(_ note: RunNote) {
        self.add(.note(note))
    }

    /// The initial capacity, which is enough for most events.
    private static let usualEffects = 8

    private mutating func add(_ effect: RunEffect) {
        if self.effects.isEmpty {
            self.effects.reserveCapacity(Self.usualEffects)
        }
        self.effects.append(effect)
    }

    var effectCount: Int {
        self.effects.count
    }

    mutating func takeEffects() -> [RunEffect] {
        defer { self.effects = [] }
        return self.effects
    }

    mutating func nextRequest() -> RequestID {
        self.lastRequest += 1
        return RequestID(self.lastRequest)
    }

    mutating func nextNotice() -> NoticeID {
        self.lastNotice += 1
        return NoticeID("\(self.binding.run)-n\(self.lastNotice)")
    }

    /// Returns the digest that a vote for this step must quote.
    ///
    /// It changes with the plan, targets, parameters, message, and any value computed earlier.
    mutating func approvalDigest(
        of step: StepKey,
        message: Template,
        _ touches: [ApprovalScope.Touch],
        of reach: ApprovalScope,
        inputs: [ApprovalInput]
    ) -> String {
        let binding = self.bindingDigest ?? self.binding.digest
        self.bindingDigest = binding
        var variables: [String: CELValue] = [:]
        for entry in self.scopes.flatMap(\.variables.entries) {
            variables[entry.name] = entry.value
        }
        let subject = ApprovalSubject(
            binding: binding,
            step: step,
            message: message,
            messageValues: message.cel.interpolations.map { self.evaluate($0.expression) },
            variables: variables.sorted { $0.key < $1.key }.map { (name: $0.key, value: $0.value) },
            touches: touches,
            inputs: inputs
        )
        return subject.digest(omitting: reach.generatedText)
    }

    // MARK: Facts

    struct Observation: Hashable, Sendable {
        let seen: NodeSnapshot
        /// The time of the request.
        ///
        /// A slow answer may not reflect actions that ran while it was in flight.
        let asked: FactFreshness.Question
        /// The node's value for expressions after this observation.
        let value: CELValue

        static func == (left: Self, right: Self) -> Bool {
            left.seen.facts == right.seen.facts && left.asked == right.asked
        }

        func hash(into hasher: inout Hasher) {
            hasher.combine(self.seen.facts)
            hasher.combine(self.asked)
        }
    }

    /// Records facts as observed at the current time.
    mutating func observe(_ reports: [ProbeReport]) {
        self.observe(reports, asked: self.moment)
    }

    /// Records the answer to a probe request.
    ///
    /// - Returns: Whether decisions may use it, because none of our commands was requested, began or ended since the
    ///   request. Each repeated probe needs another command, so the repetition terminates.
    mutating func observe(_ reports: [ProbeReport], answering request: RequestID) -> Bool {
        let asked = self.touched.close(request, orAt: self.now)
        self.observe(reports, asked: asked)
        return !self.touched.hasChanged(since: asked)
    }

    /// Closes a probe request whose facts no expression will read.
    mutating func discardAnswer(to request: RequestID) {
        _ = self.touched.close(request, orAt: self.now)
    }

    private mutating func observe(_ reports: [ProbeReport], asked: FactFreshness.Question) {
        if self.observations.isEmpty {
            self.observations = Array(repeating: nil, count: self.pinned.nodeNames.count)
        }
        for report in reports {
            guard let place = report.target.flatMap({ self.pinned.place(of: $0) }) else {
                continue
            }
            let seen = NodeSnapshot(facts: report.facts, at: asked.at)
            let value = NodeValue.value(ofNodeAt: place, in: self.pinned.binding.inventory.nodes, seen: seen)
            self.observations[place] = Observation(seen: seen, asked: asked, value: value)
        }
    }

    /// The present, for a later ``hasChanged(since:)``.
    var moment: FactFreshness.Question {
        self.touched.question(at: self.now)
    }

    func hasChanged(since moment: FactFreshness.Question) -> Bool {
        self.touched.hasChanged(since: moment)
    }

    /// Marks all facts as stale, because we have changed the cluster.
    mutating func invalidateFacts() {
        self.touched.change()
    }

    // MARK: Actions in progress

    /// Whether no other lane has a command in progress, whose effect a probe might miss.
    func isAlone(_ lane: FactFreshness.Lane) -> Bool {
        self.touched.isAlone(lane)
    }

    /// One of the lanes with an action in progress.
    var actionInProgress: FactFreshness.Lane? {
        self.touched.actionInProgress
    }

    mutating func place(_ lane: FactFreshness.Lane, _ status: FactFreshness.Status?) {
        self.touched.place(lane, status)
    }

    /// Whether a queued lane may now take its turn.
    ///
    /// It returns `true` once each time that this becomes true.
    mutating func hasFreeTurn() -> Bool {
        self.touched.hasFreeTurn()
    }

    private func observation(at place: Int) -> Observation? {
        self.observations.isEmpty ? nil : self.observations[place]
    }

    /// Returns a node's facts if they were fresh when the last action was requested.
    func factsAtLastAct(of node: NodeName) -> [String: Fact]? {
        guard let place = self.pinned.place(of: node), !self.wasStaleAtLastAct(place) else {
            return nil
        }
        return self.observation(at: place)?.seen.facts
    }

    /// Returns the last facts of the nodes that `expression` reads.
    func facts(readBy expression: Expression) -> [ProbeReport] {
        self.nodes(for: expression) { _ in true }.compactMap { node in
            self.pinned.place(of: node).flatMap(self.observation).map {
                ProbeReport(target: node, facts: $0.seen.facts)
            }
        }
    }

    /// A copy in which the facts of all nodes are unknown.
    var withoutObservations: RunContext {
        var context = self
        context.observations = []
        return context
    }

    /// A copy for messages, in which the nodes that the run has not probed are as its trigger saw them.
    ///
    /// It is `nil` once the run has changed something.
    var withTriggerFacts: RunContext? {
        guard let facts = self.binding.triggerFacts, !self.hasChanged else {
            return nil
        }
        let unseen = facts.filter { self.pinned.place(of: NodeName($0.key)).flatMap(self.observation) == nil }
        var context = self
        context.observe(
            unseen.map { ProbeReport(target: NodeName($0.key), facts: $0.value) },
            asked: self.touched.question(at: self.startedAt)
        )
        return context
    }

    /// Returns the current value of the node at this inventory index.
    func value(ofNodeAt place: Int) -> CELValue {
        self.observation(at: place)?.value ?? self.pinned.unobservedNodes[place]
    }

    /// Returns the sorted nodes that `expression` reads and whose facts are stale.
    func staleNodes(for expression: Expression) -> [NodeName] {
        self.nodes(for: expression) { self.isStale($0) }
    }

    /// The nodes that `expression` reads and that were last seen with this `serving`; `nil` selects those of which it is unknown.
    func nodes(readBy expression: Expression, whoseServingIs serving: Fact?) -> [NodeName] {
        self.nodes(for: expression) { self.observation(at: $0)?.seen.facts["serving"] == serving }
    }

    /// Returns the nodes whose facts were stale or unknown when the last action was requested.
    func nodesStaleAtLastAct(for expression: Expression) -> [NodeName] {
        self.nodes(for: expression) { self.wasStaleAtLastAct($0) }
    }

    private func wasStaleAtLastAct(_ place: Int) -> Bool {
        guard let observation = self.observation(at: place) else {
            return true
        }
        return self.touched.hadChangedAtLastAct(since: observation.asked)
            || self.now.elapsed(since: observation.asked.at) > self.fresh
    }

    private func isStale(_ place: Int) -> Bool {
        self.observation(at: place).map { self.isStale($0) } ?? true
    }

    private func isStale(_ observation: Observation) -> Bool {
        if self.touched.hasChanged(since: observation.asked) {
            return true
        }
        return self.now.elapsed(since: observation.asked.at) > self.fresh
    }

    /// Returns the matching nodes that `expression` reads, in inventory order.
    private func nodes(for expression: Expression, where isMeant: (Int) -> Bool) -> [NodeName] {
        var places: [Int] = []
        for name in expression.reads {
            if let value = self.variable(name)?.value ?? self.output(at: name) {
                NodeValue.eachNode(in: value) { node in
                    if let place = NodeValue.place(of: node, in: self), isMeant(place) {
                        places.append(place)
                    }
                }
            } else if let selection = self.selection(name) {
                for place in selection.places where isMeant(place) {
                    places.append(place)
                }
            }
        }
        guard !places.isEmpty else {
            return []
        }
        places.sort()
        var nodes: [NodeName] = []
        for (index, place) in places.enumerated() where index == 0 || places[index - 1] != place {
            nodes.append(self.pinned.nodeNames[place])
        }
        return nodes
    }

    /// Returns a selection's nodes.
    ///
    /// They are resolved once per run, because the inventory is pinned.
    func nodes(selectedBy name: String) -> [NodeName] {
        self.selection(name)?.nodes ?? []
    }

    /// Whether all nodes that the selection names are in the inventory.
    func isWhole(selection name: String) -> Bool {
        self.selection(name).map { $0.missing.isEmpty && $0.unknownLabel == nil } ?? true
    }

    /// Returns the nodes that a selection names, directly or through a parameter, and that the inventory lacks.
    ///
    /// Parameters without a value are ignored.
    func unknownNodes(selectedBy name: String) -> [NodeName] {
        guard let selection = self.plan.selections.first(where: { $0.name == name }) else {
            return []
        }
        let isOpen = (selection.computedNodes ?? []).contains { self.exactText(of: $0) == nil }
        return (self.selection(name)?.missing ?? []).filter { node in
            !isOpen || selection.nodes?.contains(node) ?? false
        }
    }

    func selection(_ name: String) -> ResolvedSelection? {
        (self.frame?.value.selections ?? self.selections).first { $0.name == name }
    }

    /// Resolves the selections once, when the run starts.
    mutating func resolveSelections() {
        self.selections = self.resolve(self.plan.selections)
    }

    func scope(of selection: Selection) -> ClusterScope {
        self.inventory.scope(ofCluster: selection.cluster.map { self.text(of: $0) }, role: selection.role)
    }

    func resolve(_ selections: [Selection]) -> [ResolvedSelection] {
        selections.map { selection in
            if self.isUndecided(selection) {
                return ResolvedSelection(name: selection.name, places: [], nodes: [], missing: [], isUndecided: true)
            }
            if let parameter = selection.parameter {
                let nodes = self.parameter(parameter).map(NodeValue.names) ?? []
                let places = nodes.compactMap { self.pinned.place(of: $0) }
                return ResolvedSelection(name: selection.name, places: places, nodes: nodes, missing: [])
            }
            let labels = (selection.labels ?? []).map { (name: $0.name, value: self.exactText(of: $0.value)) }
            let datacenter = selection.datacenter.map { self.text(of: $0) }
            let named = selection.nodes.map { $0 + (selection.computedNodes ?? []).map { NodeName(self.text(of: $0)) } }
            let scope = self.scope(of: selection)
            let nodes = self.inventory.nodes
            let places = nodes.indices.filter { place in
                (selection.role.map { nodes[place].roles.contains($0) } ?? true)
                    && (datacenter.map { nodes[place].datacenter == $0 } ?? true)
                    && (named?.contains(nodes[place].name) ?? true) && scope.contains(nodes[place])
                    && labels.allSatisfy { $0.value != nil && nodes[place].labels[$0.name] == $0.value }
                    && (selection.hasService == nil || self.inventory.hasService(nodes[place]))
            }
            return ResolvedSelection(
                name: selection.name,
                places: places,
                nodes: places.map { nodes[$0].name },
                missing: (named ?? []).filter { self.inventory.position(of: $0) == nil },
                unknownLabel: labels.first { $0.value == nil }?.name
            )
        }
    }
}

/// The nodes of a selection in one run.
struct ResolvedSelection: Hashable, Sendable {
    let name: String
    /// The inventory indices of the nodes.
    let places: [Int]
    /// The names of the nodes.
    let nodes: [NodeName]
    /// The nodes that it names, directly or through a parameter, and that the inventory lacks.
    let missing: [NodeName]
    /// A label whose wanted value is unknown, which makes the selection unknown.
    var unknownLabel: String?
    /// Whether it depends on a value that a dry run does not know.
    var isUndecided = false
}

// MARK: - Verifier support

extension RunContext {
    /// Adds the state that can affect later decisions to a fingerprint.
    ///
    /// Counters, absolute times and facts that would be probed again are omitted.
    func mix(into fingerprint: inout StateFingerprint, _ view: PlanRelevance, _ live: PlanRelevance.Live) {
        self.mixUndoable(into: &fingerprint, view)
        self.ledger.mix(into: &fingerprint, canAct: live.canAct)
        self.mixCleanup(into: &fingerprint, view)
        self.failedHosts.mix(into: &fingerprint)
        if view.readsReason {
            fingerprint.mix(self.failedStep)
            fingerprint.mix(self.reason)
        }
        if self.isTriggerResolved, view.reads(anyOf: ["trigger_resolved"], from: live) {
            fingerprint.mix("trigger_resolved")
        }
        if view.readsElapsed, !view.guessesTime {
            fingerprint.mix(UInt64(bitPattern: self.now.elapsed(since: self.startedAt).count))
        }
        // Invariants also read the run's node facts when it acts.
        guard live.readsNodes || live.canAct else {
            return
        }
        var (low, high): (UInt64, UInt64) = (0, 0)
        for place in self.observations.indices {
            guard let observation = self.observations[place] else {
                continue
            }
            let isStale = self.isStale(observation)
            guard !isStale || view.readsStaleFacts else {
                continue
            }
            var part = StateFingerprint()
            part.mix(self.pinned.nodeNames[place].text)
            // Round to whole seconds, so that milliseconds between answers do not distinguish states.
            let age = (self.now.elapsed(since: observation.asked.at).count + 500) / 1_000
            part.mix(UInt64(bitPattern: isStale ? -1 : age))
            part.mix(observation.seen, live)
            low &+= part.low
            high &+= part.high
        }
        fingerprint.mix(low)
        fingerprint.mix(high)
    }
}
