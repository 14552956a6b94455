// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
import RunPlan
import RunVocabulary

/// What the machines of one run share: what they are bound to, what is known of the world, and the effects they ask for.
///
/// A step machine reads and asks through the context and never reaches into another machine.
struct RunContext: Hashable, Sendable {
    let pinned: SharedBinding
    /// The moment of the event being handled.
    var now = Instant(milliseconds: 0)
    var startedAt = Instant(milliseconds: 0)
    /// The scopes of the sequences around the step being handled, outermost first.
    var scopes: [Scope] = []
    /// The step that last failed, and why; what `run.step` and `run.reason` say.
    var failedStep = ""
    var reason = ""
    /// The event being handled is a person's cancel, which alone stops a called runbook that undoes.
    var isCancelling = false
    /// What happened and can be undone, in the order in which it happened.
    var undoable: [UndoEntry] = []
    /// Acts that ended in doubt and were not settled since; what of them is left when the run is over, people must settle.
    private(set) var leftInDoubt: [RunMachine.Doubt] = []
    /// What we asked of the world, what it said, and which of our own commands may change it.
    private var touched = FactFreshness()
    /// By the place of each node in the inventory; empty as long as none was seen.
    private var observations: [Observation?] = []
    private var selections: [ResolvedSelection] = []
    private var lastRequest = 0
    private var lastNotice = 0
    private var effects: [RunEffect] = []
    /// Worked out when the first gate opens: most runs have none.
    private var bindingDigest: String?

    init(binding: RunBinding, digest: String? = nil) {
        self.pinned = SharedBinding(binding)
        self.bindingDigest = digest
    }

    var binding: RunBinding {
        self.pinned.binding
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

    /// Keeps in mind how the last act of a step on a target came out.
    mutating func leave(_ step: StepKey, on target: NodeName?, inDoubt reason: String?) {
        if !self.leftInDoubt.isEmpty {
            self.leftInDoubt.removeAll { $0.step == step && $0.target == target }
        }
        if let reason {
            self.leftInDoubt.append(RunMachine.Doubt(step: step, target: target, reason: reason))
        }
    }

    /// A run that came out well has found out what became of it, or made it good.
    mutating func forgetDoubts() {
        self.leftInDoubt = []
    }

    // MARK: Asking the world

    mutating func ask(for effect: RunEffect) {
        switch effect {
        case .observe(let request, _): self.touched.ask(request, at: self.now)
        case .act(let act) where act.effectClass.changesTheWorld: self.touched.act()
        default: break
        }
        self.add(effect)
    }

    /// Takes back what the event being handled has brought about, and says whether it had: whoever is asked for something does it.
    @discardableResult
    mutating func withdraw(_ effect: RunEffect) -> Bool {
        self.effects.lastIndex(of: effect).map { self.effects.remove(at: $0) } != nil
    }

    mutating func note(_ note: RunNote) {
        self.add(.note(note))
    }

    /// Room for as many is made at once, which is what most events come to.
    private static let usualEffects = 8

    private mutating func add(_ effect: RunEffect) {
        if self.effects.isEmpty {
            self.effects.reserveCapacity(Self.usualEffects)
        }
        self.effects.append(effect)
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

    /// What a vote for this step must quote: another plan, target, parameter or message gives another digest, and so does another value of
    /// anything that was worked out before, such as a list of targets.
    mutating func approvalDigest(
        of step: StepKey,
        message: Template,
        _ touches: [ApprovalScope.Touch],
        of reach: ApprovalScope,
        isInMainRegion: Bool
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
            isInMainRegion: isInMainRegion,
            canUndo: reach.canUndo
        )
        switch self.binding.digestVersion {
        case nil: return subject.firstReleaseDigest
        case .structured: return subject.structuredDigest(omitting: reach.generatedText)
        }
    }

    // MARK: Facts

    struct Observation: Hashable, Sendable {
        let seen: NodeSnapshot
        /// When it was asked for: an answer may take long, and tells nothing of what was done while it was under way.
        let asked: FactFreshness.Question
        /// The node as expressions see it since.
        let value: CELValue

        static func == (left: Self, right: Self) -> Bool {
            left.seen.facts == right.seen.facts && left.asked == right.asked
        }

        func hash(into hasher: inout Hasher) {
            hasher.combine(self.seen.facts)
            hasher.combine(self.asked)
        }
    }

    /// Takes facts that are as young as this moment.
    mutating func observe(_ reports: [ProbeReport]) {
        self.observe(reports, asked: self.touched.question(at: self.now))
    }

    /// Takes the answer to a question.
    ///
    /// - Returns: whether it may decide something: none of our own commands was asked for, began or ended since it was asked. Every
    ///   further look takes a further command, so looking again comes to an end.
    mutating func observe(_ reports: [ProbeReport], answering request: RequestID) -> Bool {
        let asked = self.touched.close(request, orAt: self.now)
        self.observe(reports, asked: asked)
        return !self.touched.hasChanged(since: asked)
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

    /// Makes everything seen so far stale, because we have touched the world.
    mutating func worldChanged() {
        self.touched.change()
    }

    // MARK: Acts under way

    /// Whether no command of another lane is under way: no look can be sure to show what that one does.
    func isAlone(_ lane: FactFreshness.Lane) -> Bool {
        self.touched.isAlone(lane)
    }

    /// One of those that are waited for.
    var actUnderWay: FactFreshness.Lane? {
        self.touched.actUnderWay
    }

    mutating func place(_ lane: FactFreshness.Lane, _ standing: FactFreshness.Standing?) {
        self.touched.place(lane, standing)
    }

    /// Whether a lane that waits for its turn may have it now; asked once for each time that this comes true.
    mutating func hasFreeTurn() -> Bool {
        self.touched.hasFreeTurn()
    }

    private func observation(at place: Int) -> Observation? {
        self.observations.isEmpty ? nil : self.observations[place]
    }

    /// What was last found out about a node, if that was fresh enough to decide upon when the last act was asked for.
    func factsAtLastAct(of node: NodeName) -> [String: Fact]? {
        guard let place = self.pinned.place(of: node), !self.wasStaleAtLastAct(place) else {
            return nil
        }
        return self.observation(at: place)?.seen.facts
    }

    /// The node with this place in the inventory, as expressions see it now.
    func value(ofNodeAt place: Int) -> CELValue {
        self.observation(at: place)?.value ?? self.pinned.unseenNodes[place]
    }

    /// The nodes whose facts `expression` reads and that were last seen too long ago to decide upon, sorted.
    func staleNodes(for expression: Expression) -> [NodeName] {
        self.nodes(for: expression) { self.isStale($0) }
    }

    /// The nodes that `expression` reads and that were last seen with this `serving`; `nil` selects those of which it is unknown.
    func nodes(readBy expression: Expression, whoseServingIs serving: Fact?) -> [NodeName] {
        self.nodes(for: expression) { self.observation(at: $0)?.seen.facts["serving"] == serving }
    }

    /// The nodes whose facts were too old, or were not known, when the last act was asked for.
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

    /// Those of the nodes that `expression` reads, sorted: as they are in the inventory.
    private func nodes(for expression: Expression, where isMeant: (Int) -> Bool) -> [NodeName] {
        var places: [Int] = []
        for name in expression.reads {
            if let entry = self.variable(name) {
                NodeValue.eachNode(in: entry.value) { node in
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

    /// The nodes of a selection, worked out once per run: the inventory is pinned.
    func nodes(selectedBy name: String) -> [NodeName] {
        self.selection(name)?.nodes ?? []
    }

    /// Whether every node that it names is there.
    func isWhole(selection name: String) -> Bool {
        self.selection(name)?.missing.isEmpty ?? true
    }

    /// The nodes that it names, by itself or by a parameter, and the inventory does not have.
    ///
    /// What a parameter without a value would name cannot be told yet.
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

    /// Works out which nodes each selection means; done once, when the run starts.
    mutating func resolveSelections() {
        self.selections = self.resolve(self.plan.selections)
    }

    func resolve(_ selections: [Selection]) -> [ResolvedSelection] {
        selections.map { selection in
            let datacenter = selection.datacenter.map { self.text(of: $0) }
            let named = selection.nodes.map { $0 + (selection.computedNodes ?? []).map { NodeName(self.text(of: $0)) } }
            let nodes = self.inventory.nodes
            let places = nodes.indices.filter { place in
                (selection.role.map { nodes[place].roles.contains($0) } ?? true)
                    && (datacenter.map { nodes[place].datacenter == $0 } ?? true)
                    && (named?.contains(nodes[place].name) ?? true)
            }
            return ResolvedSelection(
                name: selection.name,
                places: places,
                nodes: places.map { nodes[$0].name },
                missing: (named ?? []).filter { self.inventory.position(of: $0) == nil }
            )
        }
    }
}

/// The nodes that a selection means in one run.
struct ResolvedSelection: Hashable, Sendable {
    let name: String
    /// Those of the inventory, by their places in it.
    let places: [Int]
    /// The same by name.
    let nodes: [NodeName]
    /// Those that it names, by itself or by a parameter, and the inventory does not have.
    let missing: [NodeName]
}

// MARK: - What the verifier reads

extension RunContext {
    /// Mixes what may decide something later: no counters, no absolute times, and no facts that would be looked up anew.
    func mix(into fingerprint: inout StateFingerprint, _ view: PlanRelevance, _ live: PlanRelevance.Live) {
        self.mixUndoable(into: &fingerprint, view)
        if view.readsReason {
            fingerprint.mix(self.failedStep)
            fingerprint.mix(self.reason)
        }
        if view.readsElapsed {
            fingerprint.mix(UInt64(bitPattern: self.now.elapsed(since: self.startedAt).count))
        }
        // What the run knows of nodes is judged by properties, too, where it acts.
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
            // Whole seconds: the milliseconds between two answers must not tell two runs apart.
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
