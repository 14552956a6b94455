// Selfheal
// SPDX-License-Identifier: Apache-2.0

import RunActions
import RunCore
import RunPlan
import RunSimulator
import RunVocabulary

/// The transitions that a run state enables, before the cluster state is taken into account.
struct EnabledTransitions: Sendable {
    /// One possible transition, stored without references.
    struct Draft: Sendable {
        enum Kind: Sendable {
            /// A transition whose target is a fixed edge of the run state.
            case edge(slot: Int)
            /// A probe answer, whose target depends on the cluster state.
            case answer(visibility: Int)
            /// A probe answer that is wrong about one node.
            ///
            /// It stands for all the possible wrong answers.
            case lies(visibility: Int, node: Int)
        }

        var kind: Kind
        var move: Move
        /// The fault budget that it consumes.
        var price: UInt16 = 0
        /// Whether an earlier engine crash already pays for it.
        var isPaidByCrash = false
        /// A node that must be partitioned, or must not be, for this transition.
        var needs: (node: Int, isCut: Bool)?
        /// A bit mask of the nodes that must be up.
        var needsUp: UInt16 = 0
        /// The effect of our action on the cluster when the transition is taken.
        var completes: (effect: EffectClass, number: UInt16, node: Int)?
    }

    /// A probe, and the parts of its answer that are live where it is sent.
    struct Question: Hashable, Sendable {
        /// `nil` for a monitor observation.
        var words: ProbeRequest.Question?
        var targets: [NodeName]
        var live: ObjectIdentifier
        /// The step, on which the possible answers depend.
        var step: StepName?
    }

    /// The part of the cluster state that an answer reveals.
    struct Visibility: Sendable {
        /// The search's number for the probe.
        var question: UInt32 = 0
        /// The bits of each node that the answer reveals.
        var mask = SIMD16<UInt16>(repeating: 0)
        /// Whether nodes appear in other nodes' answers, so that a wrong answer coexists with a true one.
        var isShared = false
        /// Whether the leader's identity matters.
        ///
        /// Otherwise leading and following both count as serving.
        var showsLeader = true
        /// The members' role bits.
        ///
        /// Other nodes use those bits differently.
        var roles = SIMD16<UInt16>(repeating: 0)

        /// The number of possible answers of each target.
        var options = 1
        /// The number of answer combinations for one output text.
        var alternatives = 1
        var targets: [Int?] = []

        /// Whether this combination is distinct from the earlier ones.
        ///
        /// All answers of a partitioned node look the same.
        func isHeard(_ variant: Int, in clusterState: AbstractCluster) -> Bool {
            var rest = variant % self.alternatives
            for target in self.targets {
                if rest % self.options != 0, let target, clusterState[target].isCut {
                    return false
                }
                rest /= self.options
            }
            return true
        }

        /// Returns the node bits that the answer depends on.
        func seen(of nodes: SIMD16<UInt16>) -> SIMD16<UInt16> {
            let seen = nodes & self.mask
            guard !self.showsLeader else {
                return seen
            }
            let roles = seen & self.roles
            return (seen ^ roles) | (roles | roles &>> 1) & NodeState.followingBit
        }
    }

    private(set) var drafts: [Draft] = []
    private(set) var visibilities: [Visibility] = []
    /// The probe of each pending answer.
    private(set) var questions: [Question] = []
    private(set) var slots = 0
    let outcome: RunOutcome?
    /// A bit mask of the nodes that can affect the pending requests.
    private(set) var readNodes: UInt16 = 0
    /// The part of the cluster state that is still relevant.
    private(set) var keeps = RelevanceMask.everything
    /// Whether a later step can observe the order in which brokers and quorum nodes changed.
    let ordersKafka: Bool
    private let showsLeader: Bool
    /// Whether any expression reads a leader's facts about its followers.
    private let showsFollowers: Bool
    /// Whether an expression can still read an output text.
    private let readsTexts: Bool
    /// Whether a condition can still read `reassigning`.
    private let readsReassigning: Bool
    private let live: PlanRelevance.Live

    init(of runState: RunSearchState, _ setting: SearchSetting) {
        self.outcome = runState.outcome
        let live = runState.machine.ahead(setting.view)
        self.live = live
        self.ordersKafka = runState.outcome == nil && setting.readsMetadata(from: live)
        self.showsFollowers = setting.view.reads(anyOf: ClusterModel.leaderFields, from: live)
        self.showsLeader = self.showsFollowers || setting.view.reads(anyOf: ["mode"], from: live)
        self.readsReassigning = setting.view.reads(anyOf: ["reassigning"], from: live)
        self.readsTexts = setting.view.reads(anyOf: LackedData.outputFields, from: live)
        let rules = setting.rules
        guard runState.outcome == nil else {
            // Elections continue after the run, and may reveal its effects only then.
            self.readNodes = rules.mask(rules.members)
            self.keeps = setting.keeping(nil)
            return
        }
        if let need = runState.deferred?.need {
            self.add(need, rules)
            self.keeps = setting.keeping(live)
            return
        }
        guard runState.hasBegun else {
            self.addEdge(.started)
            return
        }
        for (index, ask) in runState.asks.enumerated() {
            self.readNodes |= self.add(ask, index, of: runState, setting)
        }
        self.addClocks(runState, setting)
        for index in runState.machine.doubts.indices {
            self.addEdge(.settled(index, happened: true))
            self.addEdge(.settled(index, happened: false))
        }
        if setting.assumptions.crashes > 0 {
            self.addEdge(.resumed, price: FaultBudget.crash)
        }
        if setting.assumptions.cancels > 0 {
            self.addEdge(.cancelled, price: FaultBudget.cancel)
        }
        if !runState.machine.isTriggerResolved, setting.view.reads(anyOf: ["trigger_resolved"], from: live) {
            self.addEdge(.triggerResolved)
        }
        if !setting.assumptions.isReduced {
            self.readNodes = rules.mask(rules.kinds.indices)
        }
        self.keeps = setting.keeping(runState.machine.ahead(setting.view))
    }

    private mutating func add(_ need: DeferredEvent.Need, _ rules: ClusterModel) {
        switch need {
        case .guess(let question):
            for truth in question.options {
                self.addEdge(.guessed(truth))
            }
        case .nodesUp(let names):
            let nodes = names.compactMap(rules.index)
            self.addEdge(.nodesUp)
            self.drafts[0].needsUp = rules.mask(nodes)
            self.readNodes = rules.neighbours(of: nodes, asksCluster: false)
        }
    }

    private mutating func addClocks(_ runState: RunSearchState, _ setting: SearchSetting) {
        let clocks = runState.clocks
        if let timer = clocks.timers.first {
            let isGate = runState.asks.contains {
                if case .gate(let gate) = $0 { gate.deadline == timer && gate.kind == .approval } else { false }
            }
            if !isGate || setting.assumptions.approvals.contains(.expired) {
                self.addEdge(.timer)
            }
        }
        for index in clocks.limits.indices {
            self.addEdge(.limit(index))
        }
        for (index, deadline) in clocks.deadlines.enumerated() {
            switch setting.deadlinePolicy.chance(of: deadline, runState.machine) {
            case .never: break
            case .always: self.addEdge(.deadline(index))
            case .afterCrash:
                self.addEdge(.deadline(index), price: FaultBudget.crash)
                self.drafts[self.drafts.count - 1].isPaidByCrash = true
            }
        }
    }

    private mutating func addEdge(
        _ move: Move,
        price: UInt16 = 0,
        needs: (node: Int, isCut: Bool)? = nil,
        completes: (effect: EffectClass, number: UInt16, node: Int)? = nil
    ) {
        self.drafts.append(
            Draft(kind: .edge(slot: self.slots), move: move, price: price, needs: needs, completes: completes)
        )
        self.slots += 1
    }

    // MARK: Pending requests

    /// Adds a request's transitions, and returns a bit mask of the nodes that it reads.
    private mutating func add(
        _ ask: RunSearchState.PendingRequest,
        _ index: Int,
        of runState: RunSearchState,
        _ setting: SearchSetting
    ) -> UInt16 {
        let rules = setting.rules
        let readsTexts = self.readsTexts
        func texts(of state: @autoclosure () -> PlanState?) -> [Int] {
            readsTexts ? setting.oracle.textIndices(for: state()) : [0]
        }
        switch ask {
        case .visibility(let request, let order):
            let targets = order.targets.map { rules.index(of: $0) }
            let asksCluster = if case .kafka = order.question { true } else { false }
            var others = asksCluster ? rules.brokers + rules.controllers + rules.members : []
            if case .zookeeper = order.question, self.showsFollowers {
                others = rules.members
            }
            let oracle = setting.oracle.answering(ask, of: runState.machine)
            let options = oracle.options(for: order.question)
            let alternatives = oracle.combinations(for: order.question, targets: order.targets.count)
            var tried =
                setting.oracle.hasText(order.question) ? texts(of: runState.machine.state(awaiting: request)) : [0]
            if case .kafka(let asked) = order.question, asked.contains(.replication), self.readsReassigning {
                tried = [0, 1]
            }
            // The output of site programs is not modelled, so only the node's reachability matters.
            let shown =
                switch order.question {
                case .zookeeper, .kafka: NodeState.visibleBits
                case .tcp, .http: NodeState.processBits
                case .ssh where setting.oracle.asksAboutDisk(order.question): NodeState.cutBit | NodeState.diskFullBit
                case .generic(let call) where call.descriptor == .kraftLog: NodeState.cutBit | NodeState.logBits
                case .generic where order.question.followsProcess: NodeState.processBits
                case .ssh, .generic: NodeState.cutBit
                }
            let mayLie = options == 1 || asksCluster
            self.questions.append(
                Question(
                    words: order.question,
                    targets: order.targets,
                    live: ObjectIdentifier(self.live),
                    step: runState.machine.state(awaiting: request)?.step
                )
            )
            self.addProbe(
                index,
                targets,
                (options, alternatives, tried),
                shown,
                reminderFor: others,
                mayLie: mayLie,
                setting
            )
            // A broker's answer reveals only whether ZooKeeper has a quorum.
            for member in asksCluster ? rules.members.filter({ !targets.contains($0) }) : [] {
                self.visibilities[self.visibilities.count - 1].mask[member] = NodeState.roleBits
            }
            return rules.neighbours(of: targets.compactMap { $0 }, asksCluster: asksCluster)
        case .observe(_, let nodes):
            let targets = nodes.map { rules.index(of: $0) }
            self.questions.append(Question(words: nil, targets: nodes, live: ObjectIdentifier(self.live)))
            let controllers = targets.contains { $0.map(rules.hasQuorumMonitor) ?? false } ? rules.controllers : []
            let others = controllers + targets.compactMap { $0 }.flatMap(rules.declaredVoters)
            self.addProbe(
                index,
                targets,
                (1, 1, [0]),
                NodeState.visibleBits,
                reminderFor: others,
                mayLie: true,
                setting
            )
            for node in (targets.compactMap { $0 } + others) where rules.kinds[node] != .member {
                self.visibilities[self.visibilities.count - 1].mask[node] = NodeState.monitoredBits
            }
            return rules.neighbours(of: targets.compactMap { $0 }, asksCluster: false)
        case .act:
            self.addEdge(.began(ask: index))
            return setting.checksTrueState ? rules.mask(rules.kinds.indices) : 0
        case .running(let act, let isStopping):
            return self.addEndings(
                act,
                index,
                isStopping,
                texts(of: runState.machine.state(ofRunning: act.step)),
                setting
            )
        case .inquiry(let act, _, let hasHappened?):
            let target = act.target.flatMap { rules.index(of: $0) }
            let ending: Move.Ending = hasHappened ? .doneBefore : .neverSent
            self.addEdge(.ended(ask: index, ending), needs: target.map { ($0, false) })
            if let target {
                self.addEdge(.ended(ask: index, .unheard), needs: (target, true))
            }
            return rules.neighbours(of: target.map { [$0] } ?? [], asksCluster: false)
        case .inquiry(let act, let isStopping, nil):
            self.addEdge(.ended(ask: index, .neverSent))
            let read = self.addEndings(
                act,
                index,
                isStopping,
                texts(of: runState.machine.state(ofRunning: act.step)),
                setting
            )
            if act.repeating != .guarded {
                self.addEnding(.doubtful, act, index, setting)
                self.addEnding(.doubtfulAndDone, act, index, setting)
            }
            return read
        case .gate(let gate) where gate.kind != .approval:
            // The assumptions about approvers do not apply.
            for answer in gate.answers where !answer.takesInputs {
                self.addEdge(.answered(ask: index, answer))
            }
            for inputs in gate.kind == .manualStep ? runState.inputs(at: index, setting.oracle).indices : 0..<0 {
                self.addEdge(.granted(ask: index, inputs: inputs))
            }
            return 0
        case .gate:
            if setting.assumptions.approvals.contains(.granted) {
                for inputs in runState.inputs(at: index, setting.oracle).indices {
                    self.addEdge(.granted(ask: index, inputs: inputs))
                }
            }
            if setting.assumptions.approvals.contains(.denied) {
                self.addEdge(.denied(ask: index))
            }
            return 0
        case .notice:
            self.addEdge(.notified(ask: index, isDelivered: true))
            if setting.assumptions.faults > 0 {
                self.addEdge(.notified(ask: index, isDelivered: false), price: FaultBudget.fault)
            }
            return 0
        }
    }

    private mutating func addProbe(
        _ index: Int,
        _ targets: [Int?],
        _ answers: (options: Int, alternatives: Int, texts: [Int]),
        _ shown: UInt16,
        reminderFor others: [Int],
        mayLie: Bool,
        _ setting: SearchSetting
    ) {
        var visibility = Visibility()
        visibility.isShared = !others.isEmpty
        visibility.showsLeader = self.showsLeader
        for node in targets.compactMap({ $0 }) + others {
            visibility.mask[node] = shown
            visibility.roles[node] = setting.rules.kinds[node] == .member ? NodeState.roleBits : 0
        }
        let variants = answers.texts.flatMap { ($0 * answers.alternatives)..<(($0 + 1) * answers.alternatives) }
        if variants.count > 1 {
            visibility.targets = targets
            visibility.options = answers.options
            visibility.alternatives = answers.alternatives
        }
        self.visibilities.append(visibility)
        let number = self.visibilities.count - 1
        for variant in variants {
            self.drafts.append(
                Draft(kind: .answer(visibility: number), move: .answer(ask: index, variant: variant, lie: nil))
            )
        }
        guard mayLie, setting.assumptions.lies > 0 else {
            return
        }
        for (position, target) in targets.enumerated() {
            if let target {
                let lie = Move.FalseReport(target: position, appearance: 0)
                self.drafts.append(
                    Draft(
                        kind: .lies(visibility: number, node: target),
                        move: .answer(ask: index, variant: 0, lie: lie),
                        price: FaultBudget.lie
                    )
                )
            }
        }
    }

    private mutating func addEndings(
        _ act: Action,
        _ index: Int,
        _ isStopping: Bool,
        _ texts: [Int],
        _ setting: SearchSetting
    ) -> UInt16 {
        let target = act.target.flatMap { setting.rules.index(of: $0) }
        if let target {
            self.addEdge(.ended(ask: index, .unreachable), needs: (target, true))
        }
        let needs = target.map { (node: $0, isCut: false) }
        self.addEnding(.done, act, index, setting, needs: needs)
        for text in texts.dropFirst() {
            self.addEnding(.done, act, index, setting, needs: needs)
            self.drafts[self.drafts.count - 1].move = .printed(ask: index, text: text)
        }
        for status in self.live.readsStatus(of: act.step.stepName) ? setting.oracle.otherStatuses(of: act) : [] {
            let isDone = act.isDone(with: status)
            self.addEnding(
                isDone ? .done : .failed,
                act,
                index,
                setting,
                price: isDone ? 0 : FaultBudget.fault,
                needs: needs
            )
            self.drafts[self.drafts.count - 1].move = .exited(ask: index, status: status)
        }
        if isStopping {
            self.addEnding(.stopped, act, index, setting, needs: needs)
        }
        if setting.assumptions.faults > 0 {
            let bad: [Move.Ending] =
                act.effectClass.isMutating
                ? [.failed, .timedOut, .timedOutAfterwards, .doubtfulAndDone, .doubtful]
                : [.failed, .timedOut, .doubtful]
            for ending in bad {
                self.addEnding(ending, act, index, setting, price: FaultBudget.fault, needs: needs)
            }
        }
        let nodes = setting.neighbours(of: act)
        let kafka = setting.kafkaNodes
        return self.ordersKafka && act.effectClass.takesDown && nodes & kafka != 0 ? nodes | kafka : nodes
    }

    private mutating func addEnding(
        _ ending: Move.Ending,
        _ act: Action,
        _ index: Int,
        _ setting: SearchSetting,
        price: UInt16 = 0,
        needs: (node: Int, isCut: Bool)? = nil
    ) {
        var completes: (effect: EffectClass, number: UInt16, node: Int)?
        if ending.takesEffect, let node = act.target.flatMap({ setting.rules.index(of: $0) }) {
            let effect = act.effectOnNode(in: setting.binding.inventory)
            completes = (effect, UInt16(EffectClass.allCases.firstIndex(of: effect) ?? 0), node)
        }
        self.addEdge(.ended(ask: index, ending), price: price, needs: needs, completes: completes)
    }
}
