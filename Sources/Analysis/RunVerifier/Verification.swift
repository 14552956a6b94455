// Selfheal
// SPDX-License-Identifier: Apache-2.0

import CELExpressions
package import RunCore
package import RunPlan
import RunSimulator
import RunVocabulary

/// The verification of one runbook on one inventory under a set of assumptions.
package struct Verification: Sendable {
    /// The reason that verification cannot start, with the fix.
    package struct Refusal: Error, Hashable, Sendable {
        package let message: String
        package let help: String
    }

    package let binding: RunBinding
    package let assumptions: Assumptions
    package let preview: PlanPreview
    /// The binding with the runbook's own deadlines.
    let actual: RunBinding
    let rules: ClusterModel
    let clusterStates: [AbstractCluster]
    private let deadlinePolicy: DeadlinePolicy

    /// The maximum number of initial states.
    ///
    /// More are refused instead of truncated.
    private static let initialStateLimit = 20_000

    package init(
        _ plan: Plan,
        parameters: [String: Fact],
        inventory: Inventory,
        assumptions: Assumptions
    ) throws(Refusal) {
        let plan = try plan.summarizingCalls()
        guard inventory.nodes.count <= AbstractCluster.capacity else {
            throw Refusal(
                message:
                    "\(inventory.nodes.count) nodes are too many to verify; the limit is "
                    + "\(AbstractCluster.capacity)",
                help:
                    "use smaller selections, such as '--nodes brokers=3'; most errors already show with three nodes"
            )
        }
        if let problem = inventory.clusterModelProblem {
            throw Refusal(
                message: problem,
                help: "verify without '--config', or move each cluster's steps into a runbook that is verified alone"
            )
        }
        if let problem = plan.problem(withNodesIn: parameters, inventory) {
            throw Refusal(message: problem, help: "name one of them with '--param'")
        }
        var actual = RunBinding(
            run: "verified",
            plan: plan,
            parameters: parameters,
            inventory: inventory,
            requestedBy: "somebody-else"
        )
        actual.onEvidence = assumptions.kafka.onEvidence
        if let refusal = actual.emptinessRefusals.first {
            throw Refusal(
                message: "the run would not start: \(refusal.message)",
                help: "give other values with '--param', or other nodes with '--nodes' or '--config'"
            )
        }
        self.actual = actual
        self.preview = PlanPreview(of: actual)
        self.deadlinePolicy = DeadlinePolicy(self.preview, plan, assumptions)
        var binding = actual
        binding.plan = Self.stretched(plan)
        if assumptions.guesses {
            binding.inventory = LackedData(plan, isConfigured: assumptions.isConfigured).marking(inventory)
        }
        self.binding = binding
        self.assumptions = assumptions
        self.rules = ClusterModel(inventory, kafka: assumptions.kafkaWithDisks)
        try Self.checkDisks(actual, self.rules, assumptions)
        self.clusterStates = try Self.clusterStates(actual, self.rules, assumptions)
    }

    /// Refuses a state of a disk that the model would ignore, because the property about it would hold vacuously.
    private static func checkDisks(
        _ binding: RunBinding,
        _ rules: ClusterModel,
        _ assumptions: Assumptions
    ) throws(Refusal) {
        for (name, states) in assumptions.begin.sorted(by: { $0.key < $1.key }) {
            for index in self.nodes(named: name, binding, rules)
            where states.contains(.restored) && rules.kinds[index] != .member && !rules.keepsLog(index)
                || states.contains(.shortLog) && rules.kinds[index] != .broker
            {
                throw Refusal(
                    message: "\(rules.name(index)) cannot begin in the states that are given for '\(name)'",
                    help:
                        "only ZooKeeper members and dedicated controllers can be 'restored', and only brokers 'short_log'"
                )
            }
        }
    }

    package var initialStates: Int {
        self.clusterStates.count
    }

    /// Explores every state, calling `shouldContinue` periodically with about the number of states so far.
    ///
    /// The result does not depend on the degree of parallelism. `onViolation` is called during the search, once for
    /// each violated property.
    package func explore(
        with runner: ParallelRunner? = nil,
        while shouldContinue: @escaping @Sendable (Int) -> Bool = { _ in true },
        onViolation: ((EarlyViolation) -> Void)? = nil
    ) -> Exploration {
        Exploration(of: self.explored(with: runner, while: shouldContinue, onViolation: onViolation))
    }

    func explored(
        with runner: ParallelRunner? = nil,
        while shouldContinue: @escaping @Sendable (Int) -> Bool = { _ in true },
        onViolation: ((EarlyViolation) -> Void)? = nil
    ) -> Explorer {
        var explorer = Explorer(self.binding, self.assumptions, deadlinePolicy: self.deadlinePolicy)
        explorer.explore(
            from: self.clusterStates,
            with: runner ?? Explorer.alone,
            while: shouldContinue,
            onViolation: onViolation.map(self.reporter)
        )
        return explorer
    }

    // MARK: Time

    /// Extends all deadlines far beyond other times, because their expiry is a nondeterministic choice and not a clock
    /// event.
    private static func stretched(_ plan: Plan) -> Plan {
        var plan = plan
        plan.deadline = plan.deadline.map { _ in Self.never }
        for region in plan.regions.indices {
            for state in plan.regions[region].states.indices {
                plan.regions[region].states[state].deadline =
                    plan.regions[region].states[state].deadline.map { _ in Self.farAway }
                if case .call(var action) = plan.regions[region].states[state].action {
                    action.regions.deadline = action.regions.deadline.map { _ in Self.farAway }
                    plan.regions[region].states[state].action = .call(action)
                }
            }
        }
        return plan
    }

    private static let farAway = Milliseconds(10_000_000_000)
    private static let never = Milliseconds(10_000_000_000_000)

    // MARK: Initial states

    private static func clusterStates(
        _ binding: RunBinding,
        _ rules: ClusterModel,
        _ assumptions: Assumptions
    ) throws(Refusal) -> [AbstractCluster] {
        let choices = self.choices(binding, rules, assumptions)
        let count = choices.reduce(1) { $0 * $1.count }
        guard count <= Self.initialStateLimit else {
            throw Refusal(
                message:
                    "the nodes have \(count) possible initial states; the limit is \(Self.initialStateLimit)",
                help: "allow fewer initial states, such as '--begin brokers=up', or assume fewer nodes"
            )
        }
        var clusterStates: [AbstractCluster] = []
        var picks = [Int](repeating: 0, count: choices.count)
        for _ in 0..<count {
            if let clusterState = rules.clusterState(zip(choices, picks).map { $0[$1] }),
                !clusterStates.contains(clusterState)
            {
                clusterStates.append(clusterState)
            }
            for position in picks.indices {
                picks[position] += 1
                guard picks[position] == choices[position].count else {
                    break
                }
                picks[position] = 0
            }
        }
        guard !clusterStates.isEmpty else {
            throw Refusal(
                message: "the assumptions allow no initial state",
                help: "only a minority of the voters can be 'behind'"
            )
        }
        clusterStates = try self.addingKafkaStates(to: clusterStates, binding, rules, assumptions)
        if BoundaryValues(binding).reads(anyOf: ["controller", "quorum_leader"]) {
            for nodes in [rules.brokers, rules.controllers.filter { !rules.brokers.contains($0) }] {
                clusterStates = clusterStates.flatMap { rules.withEachController($0, among: nodes) }
            }
        }
        clusterStates = clusterStates.flatMap(rules.withEachLeader)
        return assumptions.isReduced && !assumptions.isConfigured
            ? MemberSymmetry.representatives(of: clusterStates, binding.plan, rules) : clusterStates
    }

    /// Adds the initial states with a full disk, an offline log directory, or controllers that run without a leader.
    private static func addingKafkaStates(
        to clusterStates: [AbstractCluster],
        _ binding: RunBinding,
        _ rules: ClusterModel,
        _ assumptions: Assumptions
    ) throws(Refusal) -> [AbstractCluster] {
        if let disk = assumptions.kafka.fullDisk {
            let full = clusterStates.flatMap { clusterState in
                disk.states.flatMap { rules.withEachBroker(clusterState, $0, isFull: true) }
            }
            guard !full.isEmpty else {
                throw Refusal(
                    message: "'--full-disk' needs an initial state with a quorum and with every broker up",
                    help: "verify a runbook that selects brokers, and let '--begin' allow 'up' for them"
                )
            }
            return full
        }
        var all = clusterStates
        if BoundaryValues(binding).reads(anyOf: ["offline_replicas"]) {
            all += clusterStates.flatMap { rules.withEachBroker($0, .offline, isFull: false) }
        }
        let stated = assumptions.begin.keys.flatMap { self.nodes(named: $0, binding, rules) }
        if !stated.contains(where: rules.controllers.contains) {
            all += clusterStates.compactMap(rules.withIsolatedControllers)
        }
        return all
    }

    /// The nodes of a selection, or else the node of that name.
    static func nodes(named name: String, _ binding: RunBinding, _ rules: ClusterModel) -> [Int] {
        var runState = RunSearchState(binding)
        _ = try? runState.handle(.started, PropertyRules(binding.plan))
        let names =
            binding.plan.selection(named: name) == nil ? [NodeName(name)] : runState.machine.nodes(selectedBy: name)
        return names.compactMap(rules.index)
    }

    /// Returns the voters of the quorum that a run for one node does not concern, if there are ZooKeeper and KRaft.
    ///
    /// A real cluster has only one of them, and failures of both would multiply the initial states.
    private static func otherQuorum(_ binding: RunBinding) -> [NodeName] {
        let members = binding.inventory.nodes.filter { $0.has(.zookeeper) }.map(\.name)
        let controllers = binding.inventory.nodes.filter { $0.roles == [RoleTraits.kraftController.name] }.map(\.name)
        guard !members.isEmpty, binding.plan.triggers.contains(where: { $0.forEach != nil }) else {
            return []
        }
        return binding.parameters.values.contains { controllers.contains(NodeName($0.text)) } ? members : controllers
    }

    /// Returns each node's possible initial states.
    ///
    /// Nodes that a trigger reads may be in any state, and the others are healthy. Without a trigger, the members of
    /// ZooKeeper and of declared quorums may be in any state.
    private static func choices(
        _ binding: RunBinding,
        _ rules: ClusterModel,
        _ assumptions: Assumptions
    ) -> [[Assumptions.InitialState]] {
        var runState = RunSearchState(binding)
        _ = try? runState.handle(.started, PropertyRules(binding.plan))
        let spared = self.otherQuorum(binding)
        let triggering = binding.plan.triggers.flatMap { trigger in
            let read = trigger.condition.cel.freeNames.compactMap(binding.plan.selection)
            let others = read.filter { !RoleTraits.quorumNames.contains($0.role ?? "") }
            // A trigger on the symptoms of other nodes names a quorum only to wait for it.
            let names = (trigger.readsSymptoms && !others.isEmpty ? others : read).map(\.name)
            return (names + (trigger.forEach?.nodes.cel.freeNames ?? [])).flatMap {
                runState.machine.nodes(selectedBy: $0)
            }
        }.filter { !spared.contains($0) }
        let readsLogs = binding.plan.states.contains { $0.state.action.probes.contains { $0.descriptor == .kraftLog } }
        var choices = rules.kinds.enumerated().map { index, kind -> [Assumptions.InitialState] in
            let isMember = kind == .member || !rules.declaredVoters(for: index).isEmpty
            let isSuspect = triggering.isEmpty ? isMember : triggering.contains(rules.name(index))
            guard isSuspect else {
                return [.up]
            }
            switch kind {
            case .member: return [.up, .down, .lost, .cut]
            case .host where readsLogs && rules.keepsLog(index): return [.up, .down, .lost, .wiped, .cut]
            case .broker, .host: return [.up, .down, .cut]
            }
        }
        // The states of a single node override those of its selection.
        let stated = assumptions.begin.sorted { $0.key < $1.key }
        let isSelection = { (name: String) in binding.plan.selection(named: name) != nil }
        for (name, initialStates) in stated.filter({ isSelection($0.key) }) + stated.filter({ !isSelection($0.key) }) {
            for index in self.nodes(named: name, binding, rules) {
                choices[index] = initialStates
            }
        }
        return choices
    }
}
