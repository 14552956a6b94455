// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunVocabulary

/// One shard of the search, which owns the states whose run fingerprints map to it.
///
/// A state is a pair of numbers: a run state (the machine and its pending requests) and a cluster state. The
/// transitions of each run state (``EnabledTransitions``) and each cluster state (``ClusterStateTable``) are computed
/// once, as is the machine's response to each event (`edges`, `answers`). After that, a search step is a table lookup.
/// A transition into another shard is sent to it in a batch (``FrontierBatch``) between two layers.
struct SearchShard: Sendable {
    /// One possible transition of a state, stored without references.
    struct Choice: Sendable {
        enum Step: Sendable {
            case stay
            case edge(Int)
            case answer(visibility: Int, lie: FalseReport?)
        }

        struct FalseReport: Sendable {
            var node: Int
            var seen: UInt16
        }

        var move: Move
        /// The fault budget used after the transition.
        var price: UInt16
        var clusterState: UInt32
        var findings: Int32
        var step: Step
    }

    /// The cached data of a run state.
    struct Place: Sendable {
        var drafts: Range<Int>
        var visibilities: Int
        var edges: Int
        var readNodes: UInt16
        /// Whether a later step can observe the order in which brokers and quorum nodes changed.
        var ordersKafka: Bool
        /// The number of its relevance mask.
        var keeping: Int
        var isOver: Bool
        /// Whether the state exists only if certain nodes are up, so that it is no deadlock if they never are.
        var needsNodes: Bool
    }

    private struct Next: Sendable {
        var state: SearchState
        var price: UInt16
        var choice: UInt16
    }

    let setting: SearchSetting
    var maker: EventMaker
    /// This shard's index, out of `partCount`.
    let number: Int
    let partCount: Int
    private(set) var runStates: [RunSearchState] = []
    private var numbers: [StateFingerprint: UInt32] = [:]
    private(set) var places: ContiguousArray<Place> = []
    private(set) var drafts: ContiguousArray<EnabledTransitions.Draft> = []
    private(set) var visibilities: ContiguousArray<EnabledTransitions.Visibility> = []
    /// The target of each move: a run state number, with the ``marked`` and ``foreign`` flags.
    private var edges: ContiguousArray<UInt32> = []
    private var answers = AnswerTable()
    /// The number of each answer's digest, by probe and visible cluster state.
    private var shown = AnswerTable()
    /// The numbering of answer digests and of probes.
    private var digests: [StateFingerprint: UInt32] = [:]
    private var questions: [EnabledTransitions.Question: UInt32] = [:]
    private var findingsOfEdges: [Int: [Finding]] = [:]
    private var findingsOfAnswers: [StateFingerprint: [Finding]] = [:]
    var clusterStates: ClusterStateTable
    var mail: FrontierOutbox
    private(set) var store = StateStore<SearchState>()
    var queue = SearchQueue()
    var choices: ContiguousArray<Choice> = []
    private var nexts: ContiguousArray<Next> = []
    private var seenSteps: Set<StepKey> = []
    private var seenActs: [StepKey: Set<NodeName?>] = [:]
    private(set) var transitions = 0
    private(set) var violations: [Property: Explorer.Violation] = [:]
    private(set) var reached: Set<StepName> = []
    /// The steps that decided an action, and their enclosing steps.
    private(set) var acting: Set<StepName> = []
    private(set) var decisions = Decisions()
    private(set) var outcomes: Set<RunOutcome> = []
    private(set) var ending = Explorer.Ending.complete
    private(set) var machineSteps = 0
    /// The number of expanded states by total injected faults.
    ///
    /// States that were reached more cheaply before their turn are not counted.
    private(set) var statesByFaults: [Int] = []

    private static let unknown = AnswerTable.unknown
    /// The flag for a move that violates a property.
    private static let marked: UInt32 = 1 << 31
    /// The flag for a run state of another shard, numbered in the order in which this shard found it.
    private static let foreign: UInt32 = 1 << 30

    init(_ setting: SearchSetting, number: Int, of partCount: Int) {
        self.setting = setting
        self.maker = EventMaker(setting)
        self.number = number
        self.partCount = partCount
        self.clusterStates = ClusterStateTable(setting)
        self.mail = FrontierOutbox(partCount)
    }

    // MARK: Search

    mutating func begin(with runState: RunSearchState, in clusterStates: [AbstractCluster]) {
        let first = self.intern(runState)
        guard first & Self.foreign == 0 else {
            return
        }
        for clusterState in clusterStates {
            let place = self.store.count * self.partCount + self.number
            let state = self.state(first, self.clusterStates.number(of: clusterState))
            // Each initial failure counts as a step, so that the counterexample with the healthiest initial state is
            // shown.
            self.add(
                state,
                price: 0,
                parent: place,
                choice: 0,
                depth: self.setting.rules.unhealthiness(in: clusterState)
            )
        }
    }

    /// The number of states to expand between two memory checks.
    private static let timeLimit = 4_096

    /// Expands all of this shard's states in one layer.
    mutating func expand(_ layer: SearchQueue.Layer, while shouldContinue: (Int) -> Bool) {
        guard self.queue.next == layer else {
            return
        }
        // The total is checked after each layer, so one shard must not exceed the limit within a single layer.
        let limit = min(self.setting.assumptions.stateLimit, StateStore<SearchState>.stateLimit / self.partCount)
        for (position, index) in self.queue.takeNext().enumerated() {
            guard self.store.count < limit else {
                self.ending = .stateLimit
                return
            }
            guard position % Self.timeLimit != 0 || shouldContinue(self.store.count * self.partCount) else {
                self.ending = .memoryLimit
                return
            }
            self.expand(Int(index), layer)
        }
    }

    private mutating func expand(_ index: Int, _ layer: SearchQueue.Layer) {
        let state = self.store.key(at: index)
        let price = self.store.price(at: index)
        if price != 0, self.setting.assumptions.isReduced,
            self.store.contains(state, where: { $0 != price && FaultBudget.isCovered($0, price) })
        {
            // The state has since been reached with fewer faults, which covers all of its successors.
            return
        }
        while self.statesByFaults.count <= layer.budget {
            self.statesByFaults.append(0)
        }
        self.statesByFaults[layer.budget] += 1
        self.fill(from: state, price)
        if self.choices.isEmpty, !self.places[Int(state.runState)].isOver, !self.places[Int(state.runState)].needsNodes
        {
            let finding = Finding(property: .everyPathEnds, text: "the run is deadlocked")
            self.record([finding], index, 0, price: price, layer)
        }
        precondition(self.choices.count <= StateStore<SearchState>.choiceLimit, "a desk waits for too many answers")
        self.transitions += self.choices.count
        self.nexts.removeAll(keepingCapacity: true)
        let place = index * self.partCount + self.number
        for choice in self.choices.indices {
            let price = self.choices[choice].price
            let runState = self.follow(self.choices[choice], from: state, index, choice, layer)
            let clusterState = self.choices[choice].clusterState
            if runState & Self.foreign != 0 {
                let unexpected = runState & ~Self.foreign
                self.mail.post(
                    to: unexpected,
                    clusterState,
                    self.clusterStates[clusterState],
                    parent: place,
                    price: price,
                    choice
                )
            } else {
                let next = self.state(runState, clusterState)
                self.store.prefetch(next)
                self.nexts.append(Next(state: next, price: price, choice: UInt16(choice)))
            }
        }
        for next in self.nexts {
            self.add(next.state, price: next.price, parent: place, choice: Int(next.choice), depth: layer.depth + 1)
        }
    }

    /// Pairs a run state with the relevant part of a cluster state.
    private mutating func state(_ runState: UInt32, _ clusterState: UInt32) -> SearchState {
        let keeping = self.places[Int(runState)].keeping
        return SearchState(runState: runState, clusterState: self.clusterStates.settled(clusterState, keeping))
    }

    private mutating func add(_ state: SearchState, price: UInt16, parent: Int, choice: Int, depth: Int) {
        let isReduced = self.setting.assumptions.isReduced
        let index = self.store.add(state, price: price, parent: parent, choice: choice) { old, new in
            isReduced ? FaultBudget.isCovered(old, new) : old == new
        }
        if let index {
            self.queue.add(index, SearchQueue.Layer(budget: FaultBudget.total(price), depth: depth))
        }
    }

    /// Adds the states that another shard has found for this one.
    mutating func receive(_ mail: FrontierBatch, from other: Int, depth: Int) {
        for (fingerprint, runState) in mail.runStates {
            let number = self.numbers[fingerprint] ?? self.take(runState, fingerprint)
            self.mail.know(number, from: other)
        }
        for clusterState in mail.clusterStates {
            self.mail.know(clusterState: self.clusterStates.number(of: clusterState), from: other)
        }
        for letter in mail.letters {
            let (runState, clusterState) = self.mail.read(letter, from: other)
            let parent = Int(letter.parent)
            self.add(
                self.state(runState, clusterState),
                price: letter.price,
                parent: parent,
                choice: Int(letter.choice),
                depth: depth
            )
        }
    }

    private mutating func record(
        _ findings: [Finding],
        _ state: Int,
        _ choice: Int,
        price: UInt16,
        _ layer: SearchQueue.Layer
    ) {
        let weight = SearchQueue.Layer(budget: FaultBudget.total(price), depth: layer.depth)
        for finding in findings {
            if let known = self.violations[finding.property], known.weight <= weight {
                continue
            }
            self.violations[finding.property] = Explorer.Violation(
                property: finding.property,
                text: finding.text,
                state: state * self.partCount + self.number,
                choice: choice,
                weight: weight
            )
        }
    }

    // MARK: Steps

    /// Takes a transition, and returns the resulting run state, with ``foreign`` set if another shard owns it.
    private mutating func follow(
        _ choice: Choice,
        from state: SearchState,
        _ index: Int,
        _ number: Int,
        _ layer: SearchQueue.Layer
    ) -> UInt32 {
        if choice.findings >= 0 {
            self.record(self.clusterStates.findings[Int(choice.findings)], index, number, price: choice.price, layer)
        }
        if choice.price & FaultBudget.faultsAndLies == 0, !self.setting.harm.properties.isEmpty {
            let findings = self.setting.harm.findings(
                of: choice.move,
                by: self.runStates[Int(state.runState)],
                in: self.clusterStates[state.clusterState]
            )
            self.record(findings, index, number, price: choice.price, layer)
        }
        switch choice.step {
        case .stay: return state.runState
        case .edge(let edge):
            if self.setting.checksTrueState, case .began(let ask) = choice.move {
                let findings = self.truthFindings(state.runState, ask, self.clusterStates[choice.clusterState])
                self.record(findings, index, number, price: choice.price, layer)
            }
            var step = self.edges[edge]
            if step == Self.unknown {
                step = self.walk(choice.move, from: state) { $0.findingsOfEdges[edge] = $1 }
                self.edges[edge] = step
            }
            if step & Self.marked != 0 {
                self.record(self.findingsOfEdges[edge] ?? [], index, number, price: choice.price, layer)
            }
            return step & ~Self.marked
        case .answer(let visibility, let lie):
            let key = self.key(of: choice.move, at: state, visibility, lie)
            var step = self.answers.step(for: key)
            if step == Self.unknown {
                step = self.walk(choice.move, from: state) { $0.findingsOfAnswers[key] = $1 }
                self.answers.set(step, for: key)
            }
            if step & Self.marked != 0 {
                self.record(self.findingsOfAnswers[key] ?? [], index, number, price: choice.price, layer)
            }
            return step & ~Self.marked
        }
    }

    /// Returns the cache key of an answer: the run state, the request, and the digest of the reports.
    private mutating func key(
        of move: Move,
        at state: SearchState,
        _ visibility: Int,
        _ lie: Choice.FalseReport?
    ) -> StateFingerprint {
        guard case .answer(let ask, let variant, _) = move else {
            preconditionFailure("only looks are answered")
        }
        let view = self.view(of: self.clusterStates[state.clusterState], variant, self.visibilities[visibility], lie)
        var shown = self.shown.step(for: view)
        if shown == Self.unknown {
            // Many cluster states look the same to a run, so compute the digest once per probe and view.
            let digest = self.setting.assumptions.isReduced ? self.digest(of: move, at: state) : view
            shown = self.digests[digest] ?? UInt32(self.digests.count)
            self.digests[digest] = shown
            self.shown.set(shown, for: view)
        }
        var key = StateFingerprint()
        key.mix(UInt64(state.runState) << 32 | UInt64(ask))
        key.mix(UInt64(shown))
        return key
    }

    /// Returns the part of the cluster state that a probe's answer reveals.
    private func view(
        of clusterState: AbstractCluster,
        _ variant: Int,
        _ visibility: EnabledTransitions.Visibility,
        _ lie: Choice.FalseReport?
    ) -> StateFingerprint {
        var nodes = clusterState.nodes
        var view = StateFingerprint()
        view.mix(UInt64(visibility.question) << 32 | UInt64(variant))
        if let lie {
            if visibility.isShared {
                view.mix(UInt64(lie.node + 1) << 16 | UInt64(lie.seen))
            } else {
                nodes[lie.node] = lie.seen
            }
        }
        let words = unsafeBitCast(visibility.seen(of: nodes), to: SIMD4<UInt64>.self)
        for word in 0..<4 {
            view.mix(words[word])
        }
        return view
    }

    /// Returns the digest of the answer's live parts.
    private mutating func digest(of move: Move, at state: SearchState) -> StateFingerprint {
        let runState = self.runStates[Int(state.runState)]
        guard
            case .answer(_, let reports) = self.maker.event(
                for: move,
                at: runState,
                self.clusterStates[state.clusterState]
            )
        else {
            preconditionFailure("only looks are answered")
        }
        return self.setting.view.digest(of: reports, from: runState.machine.ahead(self.setting.view))
    }

    /// Runs the machine to compute the move's result.
    private mutating func walk(
        _ move: Move,
        from state: SearchState,
        keep: (inout SearchShard, [Finding]) -> Void
    ) -> UInt32 {
        var runState = self.runStates[Int(state.runState)]
        let event = self.maker.event(for: move, at: runState, self.clusterStates[state.clusterState])
        if case .ended(let ask, let report, _) = event, case .inDoubt = report.ending,
            let act = runState.asks[ask].act, act.effectClass.isMutating
        {
            self.decisions.leftInDoubt.formUnion(self.setting.properties.places.steps(act.step))
            self.decisions.hasUnsafeDoubt = self.decisions.hasUnsafeDoubt || act.repeating != .safe
        }
        do {
            try runState.handle(event, self.setting.properties)
        } catch {
            preconditionFailure("the verifier gave the machine an event that cannot be: \(error.message)")
        }
        self.machineSteps += 1
        if case .guess(let question)? = runState.deferred?.need {
            self.decisions.guessed.insert(question.expression)
        }
        self.observe(runState)
        let number = self.intern(runState)
        guard !runState.findings.isEmpty else {
            return number
        }
        keep(&self, runState.findings)
        return number | Self.marked
    }

    private func truthFindings(_ runState: UInt32, _ ask: Int, _ clusterState: AbstractCluster) -> [Finding] {
        guard case .act(let act) = self.runStates[Int(runState)].asks[ask] else {
            return []
        }
        let machine = self.runStates[Int(runState)].machine
        return self.setting.properties.truthFindings(act, machine, self.setting.rules, clusterState)
    }

    private mutating func intern(_ runState: RunSearchState) -> UInt32 {
        let fingerprint = self.setting.fingerprint(of: runState)
        if let number = self.numbers[fingerprint] {
            return number
        }
        let owner = Int(fingerprint.high >> 32) % self.partCount
        guard owner != self.number else {
            return self.take(runState, fingerprint)
        }
        var kept = runState
        kept.settle()
        let number = self.mail.introduce(kept, fingerprint, to: owner) | Self.foreign
        self.numbers[fingerprint] = number
        return number
    }

    private mutating func take(_ runState: RunSearchState, _ fingerprint: StateFingerprint) -> UInt32 {
        let number = UInt32(self.runStates.count)
        precondition(number < Self.foreign, "a run cannot be in so many states")
        self.numbers[fingerprint] = number
        var runState = runState
        runState.settle()
        for ask in runState.asks {
            guard case .visibility(_, let order) = ask,
                self.setting.oracle.answering(ask, of: runState.machine).isCutShort(order)
            else {
                continue
            }
            self.decisions.cutShort.formUnion(
                runState.machine.runningSteps.suffix(1).map(self.setting.properties.places.step)
            )
        }
        self.decisions.doubted.formUnion(runState.machine.doubts.map(\.step.stepName))
        let card = EnabledTransitions(of: runState, self.setting)
        let place = Place(
            drafts: self.drafts.count..<self.drafts.count + card.drafts.count,
            visibilities: self.visibilities.count,
            edges: self.edges.count,
            readNodes: card.readNodes,
            ordersKafka: card.ordersKafka,
            keeping: self.clusterStates.keeping(card.keeps),
            isOver: card.outcome != nil,
            needsNodes: card.drafts.first?.needsUp ?? 0 != 0
        )
        self.runStates.append(runState)
        self.places.append(place)
        self.drafts.append(contentsOf: card.drafts)
        for (var visibility, question) in zip(card.visibilities, card.questions) {
            visibility.question = self.questions[question] ?? UInt32(self.questions.count)
            self.questions[question] = visibility.question
            self.visibilities.append(visibility)
        }
        self.edges.append(contentsOf: repeatElement(Self.unknown, count: card.slots))
        return number
    }

    private mutating func observe(_ runState: RunSearchState) {
        let places = self.setting.properties.places
        for note in runState.notes {
            self.decisions.take(note, places)
            if case .entered(let key, _, _) = note, self.seenSteps.insert(key).inserted {
                self.reached.insert(places.step(key))
            }
        }
        for case .act(let act) in runState.asks where self.seenActs[act.step, default: []].insert(act.target).inserted {
            self.decisions.sent.insert(
                Decisions.SentAction(
                    step: places.step(act.step),
                    enclosingSteps: places.steps(act.step),
                    node: act.target.flatMap(self.setting.rules.index),
                    effect: act.effectOnNode(in: self.setting.binding.inventory),
                    shortensRetention: act.shortensRetention
                )
            )
            self.acting.formUnion(places.steps(act.step) + [places.step(act.step)])
            if act.step.isUndo {
                self.decisions.undone.insert(places.step(act.step))
            }
            if act.controlsOtherService(in: self.setting.binding.inventory) {
                self.decisions.otherServices.formUnion(act.services(in: self.setting.binding.inventory).map(\.name))
            }
        }
        if let outcome = runState.outcome {
            self.outcomes.insert(outcome)
        }
    }
}
